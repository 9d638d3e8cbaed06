/* Commands that run at once on the keys of sleeping cores.
 *
 * The home core takes such a core (core/visit.h), and keeps it while it dispatches one connection.
 * It runs a command on one key as that key's owner. For a command or EXEC over several cores, it
 * borrows the partitions, runs the command as if all its keys were here, and writes to the owners'
 * logs itself. Nothing else happens on any of these cores meanwhile. So the command needs no lock
 * and no message, and is atomic.
 *
 * While the connections are gathered (balance.h), the other cores are awake only for moments, and
 * a command waits for that to pass. If it took locks or joined a batch instead, it would keep them
 * awake for the next command, and so on for as long as the load lasts.
 *
 * Where an answer or a lock must wait for a disk, nothing is borrowed.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/core.h"
#include "shards/execution/requests/borrowing.h"

struct gf_conn;
struct gf_plan;
struct gf_worker;

#define GF_BORROW_CORES_MAX 16u /* with more, some core is awake as a rule */

enum gf_borrow_result {
    GF_BORROW_DONE,
    GF_BORROW_LATER, /* a core is awake, or has a lock, for a moment: dispatch it again */
    GF_BORROW_NEVER, /* it must take the other way */
};

/* What one command or EXEC has taken. */
struct gf_borrow {
    struct gf_worker *worker;
    const struct gf_plan *plan;
    bool is_logged;    /* it may write, within one epoch of all logs */
    bool lends_events; /* a key of another core is watched, cached, or waited for */
    bool is_tracked;   /* its client caches what it reads */
    int64_t data_size; /* of this core, at the beginning */
    uint32_t owners_count;
    struct gf_worker *owners[GF_BORROW_CORES_MAX];
};

void gf_borrow_init(struct gf_worker *worker);

/* gf_borrow_take - core `id`, if it is at hand or sleeps; otherwise NULL. Only during a dispatch.
 *
 * gf_borrow_give_back - all cores that are taken: when the dispatch ends, and before a command that
 * may keep this core for long. */
struct gf_worker *gf_borrow_take(struct gf_worker *worker, uint16_t id);
void gf_borrow_give_back(struct gf_worker *worker);

/* gf_borrow_is_on - commands may run as the owners of their keys: the connections are gathered, and
 * no answer waits for another core's disk or keyspace events. */
bool gf_borrow_is_on(const struct gf_worker *worker);

/* gf_borrow_is_usual - the other cores sleep, or are expected to in a moment. */
bool gf_borrow_is_usual(const struct gf_worker *worker);

/* gf_borrow_may_wait - a core could not be taken. Returns whether to try again in the next turn. */
bool gf_borrow_may_wait(struct gf_conn *conn);

/* gf_borrow_begin - with DONE, the plan's partitions are here until gf_borrow_end. Otherwise
 * nothing has happened.
 *
 * flags      of the command's row; of a transaction, only GF_WRITE
 */
enum gf_borrow_result gf_borrow_begin(struct gf_borrow *borrow, struct gf_conn *conn,
                                      const struct gf_plan *plan, uint32_t flags);
void gf_borrow_end(struct gf_borrow *borrow);
