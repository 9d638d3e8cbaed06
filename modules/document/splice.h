/* One edit as a change in place: a range of bytes is replaced, and the heads before it are mended.
 *
 * The result is that of gf_doc_edit. Most single edits can be made so.
 */
#pragma once

#include "modules/document/edit.h"
#include "modules/document/tables.h"

#define GF_DOC_SPLICE_HEADS_MAX 16

struct gf_doc_splice {
    size_t offset; /* in the block */
    size_t old_size;
    struct gf_bytes bytes; /* borrowed from the edit, or from the plan's room */
    uint32_t heads_count;
    struct gf_doc_head {
        uint32_t offset;
        uint8_t size; /* the same as before */
        char bytes[GF_DOC_HEAD_SIZE_MAX];
    } heads[GF_DOC_SPLICE_HEADS_MAX];
};

/* Each one fits the block as those before it leave it. */
struct gf_doc_splices {
    const struct gf_doc_splice *list; /* borrowed */
    size_t count;
};

/* gf_doc_splice_plan - fills `splice`, and changes nothing. False: gf_doc_edit must do it.
 *
 * room       an empty output, which also gives the budget. If the head of a small value gets
 *            another size, the splice replaces that whole value, which is written here.
 */
bool gf_doc_splice_plan(struct gf_doc_splice *splice, struct gf_doc_node root,
                        struct gf_doc_edits edits, const struct gf_doc_tables *tables,
                        struct gf_doc_output *room);

/* gf_doc_splice_mend - writes the heads. The caller replaces the range. */
void gf_doc_splice_mend(const struct gf_doc_splice *splice, char *block);

/* gf_doc_splice_copy - writes the changed block to an empty output instead. */
void gf_doc_splice_copy(const struct gf_doc_splice *splice, struct gf_bytes block,
                        struct gf_doc_output *out);
