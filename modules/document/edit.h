/* Changing a document: any number of edits in one pass, into a new block.
 *
 * A node takes one edit. Edits inside a node that is replaced or removed have no effect.
 * Packed floats that are edited become an ordinary array, with the same values.
 */
#pragma once

#include "modules/document/build.h"

enum gf_doc_action {
    GF_DOC_REPLACE, /* the node becomes the new value */
    GF_DOC_REMOVE,  /* the node, which is not the root, leaves its parent */
    GF_DOC_INSERT,  /* `count` new children go before child `index`; new text behind a string */
    GF_DOC_TRIM,    /* only `count` children from `index` on remain */
};

struct gf_doc_edit {
    struct gf_doc_node node;
    enum gf_doc_action action;
    uint32_t index;
    uint32_t count;
    uint32_t offset; /* of the new bytes in gf_doc_edits.bytes */
    uint32_t size;
};

struct gf_doc_edits {
    const struct gf_doc_edit *list; /* in the order of gf_doc_start */
    size_t count;
    const char *bytes;
    uint32_t depth; /* of the deepest new value */
};

static inline struct gf_bytes gf_doc_edit_bytes(const struct gf_doc_edits *edits,
                                                const struct gf_doc_edit *edit)
{
    return (struct gf_bytes){.data = edits->bytes + edit->offset, .size = edit->size};
}

/* gf_doc_edit - appends the edited document. Returns how many edits had an effect; or 0 if the
 * result would be too deep. */
size_t gf_doc_edit(struct gf_doc_output *out, struct gf_doc_node root, struct gf_doc_edits edits);
