/* From JSON text to a packed document.
 *
 *     struct gf_doc_output out = {.budget = budget};
 *
 *     if (gf_doc_parse(&out, text, NULL))
 *         use(gf_doc_root(gf_doc_output_bytes(&out)));
 *     gf_doc_output_deinit(&out);
 */
#pragma once

#include "modules/document/build.h"

struct gf_doc_parsing {
    enum gf_doc_floats floats; /* in */
    uint32_t depth;            /* out: of the value; 0 for a scalar */
    const char *mistake;       /* out: such as "expected value"; NULL if the budget has ended */
    size_t offset;             /* out: bytes of the text up to the mistake, and with it */
};

/* gf_doc_parse - appends the value to `out`. `parsing` may be NULL. */
bool gf_doc_parse(struct gf_doc_output *out, struct gf_bytes text, struct gf_doc_parsing *parsing);
