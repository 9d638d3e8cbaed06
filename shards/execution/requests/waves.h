/* Between nodes, a push waits for the earlier writes of its pipeline. To save the round trips, the
 * pipeline runs in two *waves*:
 *
 *     as sent        SET j1   LPUSH q   SET j2   LPUSH q   LTRIM q   SET j3
 *     first wave     SET j1             SET j2                       SET j3
 *     second wave             LPUSH q            LPUSH q   LTRIM q
 *
 * The first wave *defers* the pushes, and what follows them on their keys. It keeps the replies
 * behind the first deferred command. It ends with the dispatch, or at a command that does not have
 * one key. When it is answered, the deferred bytes return to the front of the input. Each of those
 * commands then runs as usual, and the kept replies behind it follow its own.
 *
 * On close: deferred commands do not run, and no reply behind the first of them is sent.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_ahead;
struct gf_conn;
struct gf_request;

/* gf_waves_defer - to the second wave. false: there is no room.
 *
 * data       what gf_ahead.offset counts from
 */
bool gf_waves_defer(struct gf_conn *conn, struct gf_ahead *ahead, const char *data);

/* The rest is for a connection that has waves. */

bool gf_waves_are_first(const struct gf_conn *conn);

/* gf_waves_have_key - a command on it is deferred. */
bool gf_waves_have_key(const struct gf_conn *conn, uint64_t key_hash);

/* gf_waves_started - a command has run, or is under way. */
void gf_waves_started(struct gf_conn *conn);

/* gf_waves_close - the dispatch ends, and with it a first wave. */
void gf_waves_close(struct gf_conn *conn);

/* gf_waves_turn - before a dispatch of `in`. It begins the second wave, or holds the connection. */
void gf_waves_turn(struct gf_conn *conn);

/* gf_waves_keep - `request` leaves the pipeline. Returns whether its reply was taken. */
bool gf_waves_keep(struct gf_conn *conn, struct gf_request *request);

/* gf_waves_size - bytes of deferred commands and kept replies; 0 without waves. */
size_t gf_waves_size(const struct gf_conn *conn);

void gf_waves_destroy(struct gf_conn *conn);
