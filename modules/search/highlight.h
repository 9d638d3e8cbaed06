/* HIGHLIGHT and SUMMARIZE: the words of a query in the text of a reply.
 *
 * The text is split into words again, so the index needs no byte offsets.
 */
#pragma once

#include "modules/search/selection_parts.h"

/* Zeroed but for `selection`: neither option was given. */
struct gf_highlight {
    struct gf_selection *selection;
    bool is_wanted;
    struct gf_text_fields marked; /* by HIGHLIGHT */
    struct gf_bytes open_tag, close_tag;
    struct gf_text_fields shortened; /* by SUMMARIZE */
    struct gf_bytes separator;
    uint64_t fragments_count, fragment_words;
    struct gf_stemmer stemmer;
    struct gf_buf text; /* owned; the last result */
};

void gf_highlight_deinit(struct gf_highlight *highlight);

/* gf_highlight_option - reads the next option if it is one of the two. Returns whether it was. */
bool gf_highlight_option(struct gf_highlight *highlight, struct gf_args *args);

/* gf_highlight_apply - the value of the field with this name or identifier, as the options want it.
 * It is valid until the next call. */
struct gf_bytes gf_highlight_apply(struct gf_highlight *highlight, struct gf_bytes name,
                                   struct gf_bytes value);
