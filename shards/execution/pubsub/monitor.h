/* MONITOR: connections that are shown every command of every core.
 *
 * Each core knows how many monitors every core has. While there are none, commands pay nothing.
 * Otherwise the core writes one line per command: directly to its own monitors, and into a batch
 * for each other core that has some. One batch per core is under way at a time, and new lines
 * collect in the next.
 *
 *   core A   line -> out of A's monitors
 *            line -> batches[B].lines  --lent-->  core B: out of B's monitors  --back-->  core A
 *
 * Failure: a monitor that does not read is closed by its output limit, like any client. If a core
 * is so far behind that its next batch would exceed GF_MONITOR_BATCH_MAX, lines are lost; its
 * monitors are closed rather than left with a gap.
 *
 * Order: a connection's commands are shown in order, because no connection moves to another core
 * while there is a monitor (handover.h). If there were monitors already, a new one may see commands
 * from just before its OK.
 *
 * On close or RESET: the monitor leaves its core's list at once. A fanout tells the other cores.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "core/driver.h"
#include "core/list.h"
#include "shards/base/partitions/message.h"

struct gf_conn;
struct gf_worker;

#define GF_MONITOR_BATCH_MAX (64u * 1024 * 1024) /* bytes of lines waiting for one other core */

/* Lines for the monitors of one other core. */
struct gf_monitor_batch {
    struct gf_message message;
    struct gf_chain lent;  /* the other core's while `away` */
    struct gf_chain lines; /* this core's: collected since */
    bool away;
    bool lent_lost; /* lines are missing behind `lent` */
    bool lost;      /* lines are missing behind `lines` */
};

struct gf_monitors {
    struct gf_worker *worker;
    struct gf_list conns;  /* gf_conn.monitor_link: this core's; borrowed */
    uint32_t total;        /* monitors of all cores, as far as known here */
    uint32_t fanouts_live; /* announcements that a monitor has left */
    uint32_t batches_away;
    uint32_t *counts;                 /* monitors by core; owned                     */
    struct gf_monitor_batch *batches; /* by core; owned; NULL until needed           */
    struct gf_chain line;             /* scratch: the line being written             */
    struct gf_op flush;               /* deferred: lend the batches                  */
};

void gf_monitors_init(struct gf_worker *worker);
void gf_monitors_deinit(struct gf_worker *worker);

/* gf_monitors_quiet - whether this core has no batch or announcement under way. */
bool gf_monitors_quiet(const struct gf_worker *worker);

/* gf_monitor_remove - end MONITOR for the connection. Does nothing if it is no monitor. */
void gf_monitor_remove(struct gf_conn *conn);

/* gf_monitor_feed - a command of `conn` is shown to the monitors of all cores. */
void gf_monitor_feed(struct gf_conn *conn, const struct gf_bytes *words, uint32_t words_count);
