/* The start of a node that keeps its data: cores read their logs, and then serve.
 *
 *     read the log, run its entries (replay.h)
 *     wait until every core has; run what counts of commands over several cores
 *     from now on, changes are written; wait until every core is that far: the node serves
 *
 * A core whose log leaves no command over several cores undecided does not wait. It serves
 * single-key commands for its own keys while the others still read. That is safe: no other log can
 * change its data, and the replay state that other cores inspect stays unchanged. All other
 * commands are answered LOADING until the node serves.
 *
 * The first start has nothing to read. It accepts clients only when it is ready, milliseconds
 * later, so they never see LOADING.
 *
 * If the data moves to new logs (move.h), the steps are:
 *
 *     read the logs of all former cores, run the entries of the own partitions
 *     wait, as above
 *     write everything to a new log (compact.h); wait until it is on the disk, on every core
 *     the first core says in the data directory that the new logs are the data; the old ones go
 *
 * A log that does not read ends the process.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/timer.h"

struct gf_bytes;
struct gf_charter;
struct gf_command;
struct gf_move_copy;
struct gf_replicas_options;
struct gf_worker;

/* Of one core. */
struct gf_loading {
    /* Lets clients in; may be called twice. Set when the worker is made. */
    void (*accept_clients)(struct gf_worker *worker);
    uint16_t former;           /* the former core whose log is read; all of them: the own one */
    bool told;                 /* the journal has said that it was opened, or could not be    */
    bool left;                 /* the server stops: it will not be open any more              */
    bool moves;                /* what was read is on its way to a new log                    */
    uint8_t shares;            /* libraries and users that are on their way to other cores    */
    struct gf_op next;         /* another log                                                 */
    struct gf_timer meet;      /* while cores wait for each other                             */
    uint64_t commands;         /* of the log, that have run again                             */
    _Atomic bool serves;       /* commands with one key of its own; read by every core        */
    struct gf_move_copy *copy; /* while a cluster member copies its logs; owned */
};

/* gf_loading_start - open the log; its owner has been set, but for what reading needs. */
void gf_loading_start(struct gf_worker *worker);
void gf_loading_stop(struct gf_worker *worker);

/* For a member of a cluster, in place of gf_loading_start; `changed` as in gf_replicas_options.
 * gf_loading_member_opened - from durable.owner.opened. Returns whether the log is open.
 * gf_loading_logs_opened - on core 0: from now on, a log that is missing was lost. */
void gf_loading_open_member(struct gf_worker *worker, const struct gf_charter *charter,
                            struct gf_op *changed);
bool gf_loading_member_opened(struct gf_worker *worker, int error, const char *reason);
void gf_loading_logs_opened(struct gf_worker *worker);

/* gf_loading_leave - the server stops: what is still being read is not needed any more.
 * gf_loading_has_left - nor is it being read any more. */
void gf_loading_leave(struct gf_worker *worker);
bool gf_loading_has_left(const struct gf_worker *worker);

/* gf_loading_admits - meanwhile: this command, whose words are as many as it wants, has one key,
 * and the core that owns it serves. A write, or any command of a limited user, also needs the core
 * that reads the shared settings. */
bool gf_loading_admits(const struct gf_worker *worker, const struct gf_command *command,
                       const struct gf_bytes *words, bool is_limited);
