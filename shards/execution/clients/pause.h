/* CLIENT PAUSE on one core: requests that it applies to wait until it is over. So do expiry and
 * eviction in the background.
 *
 * A cluster shares its pause as a setting, so it reaches each node that may come to take writes:
 *
 *   "epoch until_ms all|write"
 *
 * Each UNPAUSE begins a new epoch. Pauses of one epoch add up, in whichever order they arrive.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/timer.h"

#define GF_PAUSE_OPTION "client-pause-status"
#define GF_PAUSE_STATUS_MAX 64u

struct gf_command;
struct gf_conn;
struct gf_worker;

struct gf_pause {
    bool writes_only;  /* WRITE: reads go on                         */
    uint64_t until_ms; /* Unix time; 0 = no pause                    */
    uint64_t epoch;    /* of the setting, when it was last applied */
    struct gf_timer timer;
    struct gf_worker *worker;
};

/* gf_pause_start - on this core, until `until_ms`; a pause already on is never made shorter, and
 * ALL stays ALL. */
void gf_pause_start(struct gf_worker *worker, uint64_t until_ms, bool writes_only);

/* gf_pause_end - now (UNPAUSE, or time is up): everybody goes on. */
void gf_pause_end(struct gf_worker *worker);

/* gf_pause_applies - whether a request with these flags (EXEC has those of all its commands, too)
 * must wait: with ALL every command, be it PING or QUIT, but HEALTH and
 * CLIENT UNPAUSE (which waits in Redis, too, where nothing but time ends such a pause). What is
 * refused anyhow (unknown, wrong arity, not authenticated) does not wait. */
bool gf_pause_applies(const struct gf_worker *worker, const struct gf_command *command,
                      uint32_t flags);

/* gf_pause_hold - hold the connection until gf_pause_end. */
void gf_pause_hold(struct gf_conn *conn);

/* gf_pause_spares - no pause holds this request, because UNPAUSE may depend on it. */
bool gf_pause_spares(const struct gf_conn *conn, const struct gf_command *command);

/* The values of the setting that give all nodes this core's pause, and that end it. */
void gf_pause_format(const struct gf_worker *worker, char ret_status[GF_PAUSE_STATUS_MAX]);
void gf_pause_format_end(const struct gf_worker *worker, char ret_status[GF_PAUSE_STATUS_MAX]);

void gf_pause_apply_settings(struct gf_worker *worker);
