/* MONITOR: connections that are shown every command of every core.
 *
 * While there are none, commands pay nothing. Otherwise the core writes one line per command:
 * directly to its own monitors, and as a message (publish.h) to each other core that has some.
 *
 * Failure: a monitor that does not read is closed by its output limit, like any client. If a core
 * is so far behind that lines are lost, monitors are closed rather than left with a gap.
 *
 * Order: a connection's commands are shown in order, because no connection moves to another core
 * while there is a monitor (handover.h). If there were monitors already, a new one may see commands
 * from just before its OK.
 *
 * On close or RESET: the monitor leaves at once. Each core notices that with its next line or
 * tick.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_publish_leg;
struct gf_worker;

/* gf_monitor_remove - end MONITOR for the connection. Does nothing if it is no monitor. */
void gf_monitor_remove(struct gf_conn *conn);

/* gf_monitor_feed - a command of `conn` is shown to the monitors of all cores. */
void gf_monitor_feed(struct gf_conn *conn, const struct gf_bytes *words, uint32_t words_count);

void gf_monitor_tick(struct gf_worker *worker);

/* gf_monitor_deliver - a line of another core, or the news that some are lost. */
void gf_monitor_deliver(struct gf_worker *worker, const struct gf_publish_leg *leg);
