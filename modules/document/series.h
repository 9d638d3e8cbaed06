/* Several edits of one block as changes in place.
 *
 * Each edit is planned by itself, on the block as it is. The splices are then ordered from the back
 * to the front, so that their offsets stay good, and the heads that they share are summed up. The
 * block is a valid document after each of them.
 */
#pragma once

#include "modules/document/splice.h"

#define GF_DOC_SERIES_MAX 256u /* splices; ordering them is quadratic */

struct gf_doc_series {
    struct gf_doc_output splices; /* struct gf_doc_splice */
    struct gf_doc_output bytes;   /* the new bytes of all */
    uint64_t steps_at_start;      /* of the budget */
};

void gf_doc_series_init(struct gf_doc_series *series, struct gf_budget *budget);

/* gf_doc_series_deinit - leaves it empty. Also fine for a zeroed one. */
void gf_doc_series_deinit(struct gf_doc_series *series);

/* gf_doc_series_add - copies the edits' bytes. Insertions are into objects, and keep their order.
 * False: a new block is needed, or would be cheaper. */
bool gf_doc_series_add(struct gf_doc_series *series, struct gf_doc_node root,
                       struct gf_doc_edits edits, const struct gf_doc_tables *tables);

/* gf_doc_series_close - after the last edit. False: a new block is needed, because edits overlap,
 * two insertions begin with the same name, or a head would get another size. */
bool gf_doc_series_close(struct gf_doc_series *series, struct gf_doc_node root);

/* gf_doc_series_splices - of a closed one, in the order in which to apply them. */
static inline struct gf_doc_splices gf_doc_series_splices(const struct gf_doc_series *series)
{
    return (struct gf_doc_splices){(const void *)series->splices.buf.data,
                                   series->splices.buf.size / sizeof(struct gf_doc_splice)};
}
