/* A tree: ordered paths, their history, leases, and the queues of locks.
 *
 * It has no clock. A lease lives until gf_rev_tree_expire or gf_rev_tree_revoke ends it, and then
 * it is gone for good. So a caller whose clock is behind can delay an end, but never undo one.
 */
#pragma once

#include "modules/keyspace/rewind.h"
#include "modules/revisions/paths.h"
#include "modules/streams/id_tree.h"

#define GF_REV_LEASE_SIZE 80u /* towards the limit; as fixed as GF_REV_ENTRY_OVERHEAD */
#define GF_REV_LEASE_MS_MAX (366 * INT64_C(86400000))
#define GF_REV_LIMIT_MAX (128u << 20)
#define GF_REV_CHANGE_STEPS 8u /* of gf_pace_step, to remove a path, a lease or a waiter */

struct gf_rev_lease {
    union {
        struct gf_id key;
        uint64_t id;
    };
    uint64_t granted_ms;
    uint64_t deadline_ms;
};

/* A change in the history, or a waiter in a queue. */
struct gf_rev_record {
    struct gf_id key;
    struct gf_rev_entry *entry; /* one reference */
};

/* All that a tree has beside its leases and entries. */
struct gf_rev_head {
    uint64_t start;      /* the revision at which it was empty and new */
    uint64_t oldest;     /* the history has all revisions after this one */
    uint64_t revision;   /* of the last change */
    uint64_t last_lease; /* the highest id so far */
    uint64_t size_limit;
    uint64_t history_limit;
};

/* Invariants (gf_rev_tree_check walks them):
 *   each lease of a path or waiter exists; only a lock has waiters, and its holder is none of them
 *   `history` has the revisions from oldest + 1 to revision, without a gap
 */
struct gf_rev_tree {
    struct gf_rewind rewind; /* first */
    struct gf_rev_head head;
    struct gf_rev_paths paths;
    struct gf_id_tree history;   /* gf_rev_record, by (revision, ticket) */
    struct gf_id_tree leases;    /* gf_rev_lease, by (id, 0) */
    struct gf_id_tree deadlines; /* only keys: (deadline, lease) */
    struct gf_id_tree queues;    /* gf_rev_record, by (the lock's handle, ticket) */
    struct gf_id_tree waits;     /* the tickets in `queues`, by (lease, the lock's handle) */
    uint64_t last_ticket;        /* keeps records in the order of their arrival */
    uint64_t size;               /* of paths, leases and waiters */
    uint64_t history_size;
    struct gf_tap *tap; /* while it is saved in pieces (part.h); or NULL */
};

/* When a change happens. pace is NULL, or the change may pause. */
struct gf_rev_moment {
    uint64_t now_ms;
    struct gf_pace *pace;
};

struct gf_rev_tree *gf_rev_tree_create(const struct gf_rev_head *head);
/* gf_rev_tree_destroy_slice - frees about `budget` entries. Returns whether the tree is gone. */
bool gf_rev_tree_destroy_slice(struct gf_rev_tree *tree, uint64_t budget);
void gf_rev_tree_destroy(struct gf_rev_tree *tree);

/* ---- paths and history ----------------------------------------------------------------------- */

/* gf_rev_tree_set - the next revision gives a path this entry, whose revisions are filled in.
 *
 * handle     of the path; 0 if it is new
 * Returns    false without memory. Otherwise it takes the entry.
 */
bool gf_rev_tree_set(struct gf_rev_tree *tree, uint32_t handle, struct gf_rev_entry *entry);

/* gf_rev_tree_delete - deletes the first `count` paths of a walk in one revision, and returns that;
 * 0 if there are none. Each lock among them then goes to its first waiter, in its own revision. */
uint64_t gf_rev_tree_delete(struct gf_rev_tree *tree, struct gf_rev_walk walk, uint64_t count,
                            struct gf_rev_moment moment);

/* gf_rev_tree_trim - drops the oldest revisions until the history fits. The last one stays. */
void gf_rev_tree_trim(struct gf_rev_tree *tree, struct gf_pace *pace);

/* gf_rev_tree_remember - takes an entry for the end of the history.
 * gf_rev_tree_forget - the history begins after the revision `oldest`. */
void gf_rev_tree_remember(struct gf_rev_tree *tree, struct gf_rev_entry *entry);
void gf_rev_tree_forget(struct gf_rev_tree *tree, uint64_t oldest, struct gf_pace *pace);

/* gf_rev_seek - the first record whose key is at least (major, minor); or NULL. */
static inline void *gf_rev_seek(const struct gf_id_tree *records, uint64_t major, uint64_t minor)
{
    return gf_id_cursor_at(records, gf_id_tree_seek(records, (struct gf_id){major, minor}));
}

/* gf_rev_record_next - the entry at a cursor, which then moves on; NULL at the end, or when the
 * first part of the record's key is above `last`. */
const struct gf_rev_entry *gf_rev_record_next(const struct gf_id_tree *records,
                                              struct gf_id_cursor *cursor, uint64_t last);

/* ---- leases ---------------------------------------------------------------------------------- */

/* gf_rev_tree_lease - or NULL. It moves when a lease is added or ends. */
struct gf_rev_lease *gf_rev_tree_lease(const struct gf_rev_tree *tree, uint64_t id);
void gf_rev_tree_grant(struct gf_rev_tree *tree, const struct gf_rev_lease *lease);
/* gf_rev_tree_renew - a deadline never moves back, although a script's clock may be behind. */
void gf_rev_tree_renew(struct gf_rev_tree *tree, struct gf_rev_lease *lease, uint64_t now_ms);
/* gf_rev_tree_revoke - ends a lease that exists. Returns as gf_rev_tree_delete. */
uint64_t gf_rev_tree_revoke(struct gf_rev_tree *tree, uint64_t id, struct gf_rev_moment moment);
/* gf_rev_tree_expire - ends the leases that are due, in the order of their deadlines. */
void gf_rev_tree_expire(struct gf_rev_tree *tree, struct gf_rev_moment moment);
/* gf_rev_tree_deadline_ms - the earliest one; UINT64_MAX without leases. */
uint64_t gf_rev_tree_deadline_ms(const struct gf_rev_tree *tree);

/* ---- the queues of locks --------------------------------------------------------------------- */

bool gf_rev_tree_is_queued(const struct gf_rev_tree *tree, uint32_t handle, uint64_t lease);
/* gf_rev_tree_enqueue - `entry` is what the lock will become. Returns as gf_rev_tree_set. */
bool gf_rev_tree_enqueue(struct gf_rev_tree *tree, uint32_t handle, struct gf_rev_entry *entry);
void gf_rev_tree_dequeue(struct gf_rev_tree *tree, uint32_t handle, uint64_t lease);

/* For a tree that is being loaded: these remove one thing, and nothing that depends on it. */
void gf_rev_tree_drop_path(struct gf_rev_tree *tree, uint32_t handle);
void gf_rev_tree_drop_lease(struct gf_rev_tree *tree, const struct gf_rev_lease *lease);

void gf_rev_tree_check(const struct gf_rev_tree *tree);
