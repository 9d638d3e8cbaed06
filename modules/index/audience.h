/* The documents that users with the same rights may read, remembered from query to query.
 *
 * A write only adds a line to a ring of recent changes, however many audiences there are. Queries
 * do the rest: they test the keys of changed documents, and of those never tested. An audience that
 * has missed more changes than the ring holds starts over. Several queries may update one audience,
 * because they pause only between documents. Once it is current, it stays as it is until the index
 * changes.
 *
 * It is a cache: the least recently used audiences go, and a query can do without.
 */
#pragma once

#include "modules/index/docset.h"

struct gf_index;

struct gf_audience {
    struct gf_docset docs;
    uint64_t length; /* the sum over `docs`, as it was after `changes_count` changes */

    struct gf_audience *next; /* owned; was used earlier */
    struct gf_index *index;
    uint64_t rights;
    uint64_t changes_count;
    uint32_t untested; /* the documents from this number on; or GF_NO_DOC */
    uint32_t holders_count;
};

/* Those of one index. Zeroed: none. */
struct gf_audiences {
    struct gf_audience *first;       /* owned */
    struct gf_audience_change *ring; /* owned */
    uint32_t ring_capacity;
    uint32_t ring_count;    /* the last so many changes are in the ring */
    uint64_t changes_count; /* since there is a ring */
    size_t size;            /* bytes held; see held.h */
};

/* gf_audience_acquire - release it before the index changes. Returns NULL if the index is too small
 * to need one, or there is no room.
 *
 * rights     the same number means the same readable keys
 */
struct gf_audience *gf_audience_acquire(struct gf_index *index, uint64_t rights);
/* gf_audience_release - accepts NULL. */
void gf_audience_release(struct gf_audience *audience);

struct gf_audience_update {
    bool (*may_read)(void *context, uint32_t doc); /* must not pause */
    void *context;
    uint64_t tests_max;
    struct gf_budget *budget;
};

/* gf_audience_update - returns whether it is current. Otherwise the next update goes on. */
bool gf_audience_update(struct gf_audience *audience, struct gf_audience_update update);

/* gf_audiences_note - a document has come or gone, or has another length. It may pause. */
void gf_audiences_note(struct gf_index *index, uint32_t doc, uint32_t old_length,
                       struct gf_pace *pace);

void gf_audiences_deinit(struct gf_audiences *audiences, struct gf_pace *pace);
