/* Running one command on this core: check memory and disk, fill in gf_exec, call the command,
 * record its changes for the log, and count it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "modules/module.h"
#include "shards/base/partitions/command_run.h"

struct gf_ahead;
struct gf_conn;
struct gf_worker;

/* gf_run_command - run the command now. Its partitions are free and belong to this core, or are
 * lent to it. The command is refused if memory or disk has no room for it. */
void gf_run_command(struct gf_worker *worker, struct gf_run *run);

/* gf_run_set_untouched - while `untouched` is set, the keys that `run` may use keep their access
 * times and counts (CLIENT NO-TOUCH). */
void gf_run_set_untouched(struct gf_worker *worker, const struct gf_run *run, bool untouched);

/* gf_execute - runs an admitted request at once, and answers in order. The plain commands behind it
 * follow, as long as their keys are free and at hand.
 *
 * owner      has its keys, and they are free: the connection's core, or one that is taken
 *            (borrow.h). Then no request is under way, and the command is not strict
 * ahead      `count` requests; more than one only of gf_worker.ahead. Without `located`,
 *            gf_exec.keyspace is NULL
 * Returns    how many have run
 */
uint32_t gf_execute(struct gf_conn *conn, struct gf_worker *owner, const struct gf_ahead *ahead,
                    const struct gf_bytes *words, uint32_t count);

/* gf_may_drop_indexes - it is a flush, and there are indexes. It must run as a job of scripts/,
 * which can wait until all cores and nodes have dropped them. */
bool gf_may_drop_indexes(const struct gf_worker *worker, const struct gf_command *command);

/* gf_worker_has_room - a GROWS command with `size` bytes of words may run; evicts a little when it
 * may not yet. */
bool gf_worker_has_room(struct gf_worker *worker, size_t size);

/* gf_worker_has_room_to_queue - the same for words that are kept for EXEC and cannot be evicted. */
bool gf_worker_has_room_to_queue(struct gf_worker *worker, size_t size);
