/* Commands that run at once on the keys of sleeping cores.
 *
 * The home core takes such a core (core/visit.h), and keeps it while it dispatches one connection.
 * It runs a command on one key as that key's owner. For a command over several cores, it
 * borrows the partitions, runs the command as if all its keys were here, and writes to the owners'
 * logs itself. Nothing else happens on any of these cores meanwhile. So the command needs no lock
 * and no message, and is atomic.
 *
 * Where an answer or a lock must wait for a disk, nothing is borrowed. Nor is anything in a
 * spread cluster with keyspace events.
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

/* What one command has taken. */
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

/* gf_borrow_take - core `id`, if it is at hand or sleeps; otherwise NULL. Only during a dispatch.
 *
 * gf_borrow_give_back - all cores that are taken: when the dispatch ends, and before a command that
 * may keep this core for long. */
struct gf_worker *gf_borrow_take(struct gf_worker *worker, uint16_t id);
void gf_borrow_give_back(struct gf_worker *worker);

/* gf_borrow_is_on - commands may run as the owners of their keys: the connections are gathered, and
 * no answer waits for another core's disk, or for its events to other nodes. */
bool gf_borrow_is_on(const struct gf_worker *worker);

/* gf_borrow_begin - with true, the plan's partitions are here until gf_borrow_end. Otherwise
 * nothing has happened. */
bool gf_borrow_begin(struct gf_borrow *borrow, struct gf_conn *conn, const struct gf_plan *plan);
void gf_borrow_end(struct gf_borrow *borrow);
