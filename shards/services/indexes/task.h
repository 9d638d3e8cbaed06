/* Work on a fiber that no request owns: indexing, and the parts of a query.
 *
 * The tasks of a core take turns, and share one slice in each turn of the core. A task pauses in
 * its budget's steps, and in the functions below that wait.
 *
 * On close: a core turns until its tasks have ended.
 */
#pragma once

#include "core/driver.h"
#include "core/fiber.h"
#include "core/timer.h"
#include "modules/budget.h"
#include "shards/base/partitions/lock.h"
#include "shards/storage/cold/fetch.h"

struct gf_keyspace;
struct gf_object;
struct gf_partition;
struct gf_worker;

/* A key of database 0 that a task reads. The caller sets the first three fields. */
struct gf_task_key {
    struct gf_bytes key;
    uint16_t partition;                 /* one of this core */
    uint64_t now_ms;                    /* of this turn; a wait renews it */
    const struct gf_object *object;     /* NULL: there is no such key */
    const struct gf_keyspace *keyspace; /* where it was looked for; only to be compared */

    struct gf_task *task;
    struct gf_claim claim;
    uint64_t hash;
    struct gf_object *copy; /* `object`, if its value is on disk; owned */
    bool is_locked;
    bool is_cold; /* the value must be fetched first */
};

/* Embedded in its owner, who zeroes it and sets the first paragraph. */
struct gf_task {
    void (*main)(struct gf_task *task);    /* on the fiber */
    void (*done)(struct gf_task *task);    /* after it, on the core's stack; may free the task */
    void (*resumed)(struct gf_task *task); /* after each pause: may close the budget; or NULL */
    bool is_urgent;                        /* its slices grow with the time that others take */
    bool is_background; /* it gets short slices, and a third of a busy core at most */

    struct gf_budget budget; /* unlimited at the start */
    struct gf_pace pace;
    struct gf_worker *worker;
    uint64_t duration_ns; /* of its finished slices */

    struct gf_link link; /* gf_tasks.ready or .background */
    struct gf_fiber *fiber;
    struct gf_timer timer;
    struct gf_task_key *open_key;
    void (*call)(void *context); /* to run on the core's stack */
    void *call_context;
    struct gf_fetch fetch;
    uint32_t prefetched_count; /* keys of a fetch that has not started */
};

struct gf_tasks {
    struct gf_worker *worker;
    struct gf_fibers fibers;
    struct gf_list ready;
    struct gf_list background; /* ready, too */
    struct gf_op turn;
    uint32_t live_count;
    uint64_t end_ns;        /* of the slice that runs */
    uint64_t left_ns;       /* when the last slice ended with work left; or 0 */
    uint64_t background_ns; /* when the last slice in the background ended */
};

void gf_tasks_init(struct gf_tasks *tasks, struct gf_worker *worker);
void gf_tasks_deinit(struct gf_tasks *tasks);

/* gf_task_start - `main` begins in the core's next phase of work. Without memory for a stack only
 * `done` runs, and the budget says so. */
void gf_task_start(struct gf_worker *worker, struct gf_task *task);

/* gf_task_wake - ends a gf_task_wait. It does no harm at any other time before `done`. */
void gf_task_wake(struct gf_task *task);

/* The rest is called on the task's fiber. */

/* gf_task_wait - until gf_task_wake, or for `patience_ns` unless that is 0. It may return early, so
 * call it in a loop. */
void gf_task_wait(struct gf_task *task, uint64_t patience_ns);

/* gf_task_await - a short gf_task_wait. Returns whether the budget is still open. */
bool gf_task_await(struct gf_task *task);

/* gf_task_open - finds a key, once no command holds it. The object stays as it is until
 * gf_task_close: writers wait while the task pauses. A task opens one key at a time.
 * A value on disk is fetched and copied, and stays there.
 * Returns false, with nothing to close, if the budget has ended during the wait. */
bool gf_task_open(struct gf_task *task, struct gf_task_key *key);
void gf_task_close(struct gf_task *task);

/* gf_task_prefetch - names the key that is read next, and then those behind it, for as long as this
 * returns true. If the first is on disk, all are read together. `keyspace` is at hand, or NULL. */
bool gf_task_prefetch(struct gf_task *task, const struct gf_keyspace *keyspace,
                      struct gf_bytes key);

/* gf_task_fetch - waits for those values, as gf_task_open does. false: the budget has ended.
 * gf_task_fetch_end - drops them. So do the next fetch, and the end of the task. */
bool gf_task_fetch(struct gf_task *task);
void gf_task_fetch_end(struct gf_task *task);

/* gf_task_visit - calls `visit`, which must not pause, once the partition is neither lent nor
 * locked as a whole. Returns false if the budget has ended before. */
typedef void gf_task_visitor(void *context, struct gf_partition *partition);
bool gf_task_visit(struct gf_task *task, uint16_t partition, gf_task_visitor *visit, void *context);
