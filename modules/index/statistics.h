/* The figures of an index, which add up over cores and nodes, and the reply of FT.INFO. */
#pragma once

#include "modules/index/index.h"
#include "protocol/reply.h"

enum gf_index_figure {
    GF_INDEX_DOCS,
    GF_INDEX_TERMS,   /* of TEXT fields; a term counts once in each field and part */
    GF_INDEX_RECORDS, /* pairs of a document and a term, number or position */
    GF_INDEX_FAILURES,
    GF_INDEX_DOCS_SIZE, /* bytes, as are the next two */
    GF_INDEX_INVERTED_SIZE,
    GF_INDEX_VECTORS_SIZE,
    GF_INDEX_UNSCANNED, /* the server's: keys that the first scan has yet to see */
    GF_INDEX_CURSORS,   /* the server's */
    GF_INDEX_PENDING,   /* the server's: keys that are known to wait for the index */
    GF_INDEX_UNLINKED,  /* distinct vectors that wait for their graphs */
    GF_INDEX_FIGURES,
};

/* Zeroed at first. It has no pointers, and any bytes are valid. */
struct gf_index_statistics {
    uint64_t figures[GF_INDEX_FIGURES];
    char failure[96];     /* the last one; it ends at a zero byte, if it has one */
    char failed_key[160]; /* the same; clear it for a user who may not read all keys */
};

void gf_index_add_statistics(const struct gf_index *index, struct gf_index_statistics *sum);
void gf_index_statistics_add(struct gf_index_statistics *sum,
                             const struct gf_index_statistics *part);

/* gf_index_reply_info - answers FT.INFO. */
void gf_index_reply_info(struct gf_reply *reply, const struct gf_schema *schema,
                         const struct gf_index_statistics *statistics);
