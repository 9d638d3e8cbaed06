/* What one index has yet to learn of one partition: marked keys, and the rest of a walk. */
#pragma once

#include "modules/shapes/dict.h"

struct gf_instance;
struct gf_lookout;
struct gf_partition;

struct gf_marks {
    struct gf_instance *instance;
    struct gf_lookout *lookout; /* which fills them */
    uint16_t partition;

    /* These go with the partition when it is lent. */
    bool has_overflowed;    /* these two lack keys */
    struct gf_dict changed; /* by writes */
    struct gf_dict bulk;    /* by bulk writes (clients/bulk.h) ... */
    uint64_t bulk_slots;    /* ... whose replies wait for these keys, and for `postponed` */
    uint64_t keys_count;    /* of the keyspace, when a pass last took the changes */

    /* These stay on the instance's core. */
    struct gf_dict pending;      /* scanned, expired, or left out for lack of memory */
    struct gf_dict foreseen;     /* of writes that wait, maybe for a loan to end */
    struct gf_dict postponed;    /* from `bulk`: indexed between queries */
    struct gf_dict deferred;     /* by a preview, until the partition is served */
    struct gf_dict backfill;     /* scanned while `is_backfilling` */
    uint64_t deferred_size;      /* bytes that `deferred` may take in the index */
    uint64_t swap_slots;         /* of the SWAPDBs whose replies wait for the backfill */
    const struct gf_dict *taken; /* the keys that the pass works through now; or NULL */
    uint64_t stamp;              /* gf_indexes.stamp when the scan began */
    uint64_t walk;               /* of the lookout: it brings the keys ... */
    uint64_t cursor;             /* ... from here on */
    bool is_hidden;              /* the index hides the partition, because it is a preview */
    bool is_backfilling;         /* no pass waits for the walk, or for the keys that it brings */
    bool lacks_fields;           /* the index has been extended, and no walk has begun since */
    bool defers_all;             /* a document of this preview has kept the core for too long */
    bool is_void;                /* they lack keys, and must begin anew */
    bool is_fresh; /* they have begun anew: the partition's documents must go before others come */
};

void gf_marks_init(struct gf_marks *marks, struct gf_instance *instance,
                   struct gf_lookout *lookout);

/* gf_marks_of - those of a partition of the instance's core. */
struct gf_marks *gf_marks_of(const struct gf_instance *instance, uint16_t partition);

/* gf_marks_deinit - when the lookout has forgotten them. `pace` may be NULL. */
void gf_marks_deinit(struct gf_marks *marks, struct gf_pace *pace);

/* gf_marks_add - to one of the sets that stay on the instance's core. Without memory the marks
 * become void. */
void gf_marks_add(struct gf_marks *marks, struct gf_dict *keys, struct gf_bytes key);

/* gf_marks_stamp - the writer reads the key with this hash anew. */
void gf_marks_stamp(struct gf_marks *marks, uint64_t hash);

/* gf_marks_add_changed - on the core that has the partition, in the middle of a write. */
void gf_marks_add_changed(struct gf_marks *marks, struct gf_bytes key);

/* gf_marks_scanned - where the keys of a walk go: `pending` or `backfill`. */
struct gf_dict *gf_marks_scanned(struct gf_marks *marks);

/* gf_marks_end_backfill - from now on, readers wait for what is left of it, and no reply does. */
void gf_marks_end_backfill(struct gf_marks *marks);

/* gf_marks_are_scanning - a walk has yet to bring keys. gf_marks_progress - from 0 to 1. */
bool gf_marks_are_scanning(const struct gf_marks *marks);
double gf_marks_progress(const struct gf_marks *marks);

/* The rest is called while the partition is on its own core. */

/* gf_marks_begin - all keys of the lookout's keyspace are to be indexed anew. */
void gf_marks_begin(struct gf_marks *marks);

/* gf_marks_scan - a whole walk is to bring the keys, but the documents stay meanwhile. */
void gf_marks_scan(struct gf_marks *marks);

/* gf_marks_are_valid - they tell all that the index lacks. gf_marks_are_done - that is nothing,
 * apart from a backfill. */
bool gf_marks_are_valid(const struct gf_marks *marks, const struct gf_partition *partition);
bool gf_marks_are_done(const struct gf_marks *marks, const struct gf_partition *partition);

/* gf_marks_may_have_seen - valid marks may have had the key since gf_indexes.stamp was `stamp`. */
bool gf_marks_may_have_seen(const struct gf_marks *marks, struct gf_bytes key, uint64_t hash,
                            uint64_t stamp);
