/* Observes and walks database 0 of one partition for all indexes, and fills their marks.
 *
 * Whatever replaces that keyspace (a flush, SWAPDB, a move, a rebuild) needs no call: the next
 * writer finds another one there, and all indexes begin anew.
 *
 * The reply to SWAPDB is held (clients/bulk.h), so that build can be a backfill (instance.h). An
 * observer does not hear of a hash before the walk has found it, so key events mark writes
 * meanwhile.
 *
 * During a preview (ownership/preview.h) it observes the keys that are about to be served. They
 * keep their keyspace in the hand-over, so nothing begins anew then.
 *
 * Any writer that needs a walk takes it further, for all. An index that comes in the middle of one
 * waits for the next. So does an index that cannot keep up, for the rest of its keys.
 */
#pragma once

#include "modules/keyspace/observer.h"

struct gf_marks;
struct gf_server;
struct gf_worker;

struct gf_lookout {
    struct gf_worker *worker;
    uint16_t place;               /* of its partition in gf_worker.owned */
    struct gf_keyspace *keyspace; /* that is observed; or NULL */
    struct gf_coverage *coverage; /* held; or NULL */
    struct gf_observer observer;
    uint64_t serial; /* of the newest instance that it knows */
    uint64_t walk;   /* the number of the walk that is under way or next; from 1 */
    uint64_t cursor; /* of that walk */

    /* These go with the partition when it is lent. */
    uint64_t swap_slots;   /* of the SWAPDBs that no marks know of yet */
    bool may_have_preview; /* else no instance hides the partition, or defers its keys */
    bool is_swapping;      /* until their backfills end; counts in gf_server.index_swaps_count */
    /* What the last has brought, if that can be backfilled. It is only compared. */
    const struct gf_keyspace *swapped;
};

/* gf_lookout_of - that of a partition, which may be borrowed. */
struct gf_lookout *gf_lookout_of(const struct gf_server *server, uint16_t id);

void gf_lookout_deinit(struct gf_lookout *lookout);

/* gf_lookout_swap - on the core that has the partition: SWAPDB is about to bring this keyspace,
 * which may be NULL. */
void gf_lookout_swap(struct gf_lookout *lookout, const struct gf_keyspace *keyspace);

/* gf_lookout_hear - on that core, too: a command has changed this key of database 0. */
void gf_lookout_hear(struct gf_lookout *lookout, struct gf_bytes key);

/* gf_lookout_foresee - on its own core, even while the partition is lent: a write waits there. */
void gf_lookout_foresee(struct gf_lookout *lookout, struct gf_bytes key);

/* The rest is called while the partition is on its own core. */

void gf_lookout_tick(struct gf_lookout *lookout);

/* gf_lookout_is_current - it observes the keyspace that the partition has, or is to get. */
bool gf_lookout_is_current(const struct gf_lookout *lookout);

/* gf_lookout_is_ahead - what it observes is not served. */
bool gf_lookout_is_ahead(const struct gf_lookout *lookout);

/* gf_lookout_renew - takes the present keyspace and coverage. Returns how many marks have begun. */
uint32_t gf_lookout_renew(struct gf_lookout *lookout);

/* gf_lookout_walk - looks at about `count` more keys, for the writer of `driver`.
 * Returns how often an index has covered one. */
uint32_t gf_lookout_walk(struct gf_lookout *lookout, const struct gf_marks *driver, uint32_t count);
