/* What one index has yet to learn of one partition: marked keys, and the rest of a scan.
 *
 * The marks observe the partition's keyspace of database 0. Whatever replaces it (a flush,
 * SWAPDB, a move, a rebuild) needs no call: the writer finds another one there, and begins anew.
 */
#pragma once

#include "modules/shapes/dict.h"

struct gf_instance;
struct gf_keyspace;
struct gf_partition;

struct gf_marks {
    struct gf_instance *instance;
    struct gf_keyspace *keyspace; /* that is observed; or NULL */
    uint16_t partition;

    /* These go with the partition when it is lent. */
    bool has_overflowed;    /* `changed` lacks keys */
    struct gf_dict changed; /* by writes */

    /* These are the writer's. */
    struct gf_dict pending;      /* scanned, expired, or left out for lack of memory */
    const struct gf_dict *taken; /* the keys that the pass works through now; or NULL */
    uint64_t stamp;              /* gf_indexes.stamp when the scan began */
    uint64_t cursor;
    bool is_scanning;
    bool is_void; /* the partition's documents must go, and a new scan begin */
};

void gf_marks_init(struct gf_marks *marks, struct gf_instance *instance, uint16_t partition);

/* gf_marks_of - those of a partition of the instance's core. */
struct gf_marks *gf_marks_of(const struct gf_instance *instance, uint16_t partition);

/* gf_marks_deinit - after gf_marks_observe with NULL. `pace` may be NULL. */
void gf_marks_deinit(struct gf_marks *marks, struct gf_pace *pace);

/* gf_marks_add_pending - without memory the marks become void. */
void gf_marks_add_pending(struct gf_marks *marks, struct gf_bytes key);

/* gf_marks_stamp - the writer reads the key with this hash anew. */
void gf_marks_stamp(struct gf_marks *marks, uint64_t hash);

/* The callbacks of the instance's observer. */
void gf_marks_changed(void *state, struct gf_bytes key);
void gf_marks_ended(void *state);

/* The rest is called while the partition is on its own core. */

/* gf_marks_observe - this keyspace from now on, which is to be scanned. It may be NULL. */
void gf_marks_observe(struct gf_marks *marks, struct gf_keyspace *keyspace);

/* gf_marks_are_valid - they tell all that the index lacks. gf_marks_are_done - that is nothing. */
bool gf_marks_are_valid(const struct gf_marks *marks, const struct gf_partition *partition);
bool gf_marks_are_done(const struct gf_marks *marks, const struct gf_partition *partition);

/* gf_marks_may_have_seen - valid marks may have had the key since gf_indexes.stamp was `stamp`. */
bool gf_marks_may_have_seen(const struct gf_marks *marks, struct gf_bytes key, uint64_t hash,
                            uint64_t stamp);

/* gf_marks_scan - looks at about `count` more keys. Those that the index covers become pending. */
void gf_marks_scan(struct gf_marks *marks, uint32_t count);
