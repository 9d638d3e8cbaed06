/* Blocking commands: BLPOP, BZPOPMIN, BLMOVE, XREAD with BLOCK and the like.
 *
 * The connection's core makes a waiter (waiter.h) for each of them, and holds the connection. While
 * the command finds nothing, the waiter has a place in the line at each of its keys (wait_line.h).
 * When a key has changed, the key's core serves its line in order of arrival.
 *
 * The command runs in one of two ways (wait_run.c):
 *
 *   on one key    Pops (GF_POPS). The waiter looks at its keys in order, from core to core, and
 *                 lines up at each one that is missing. The core that has a value for it runs the
 *                 command on that key alone. Nothing is locked, so a hot queue never stands still.
 *   on all keys   All other commands, moves, and a pop of which several keys appeared at once.
 *                 That is an ordinary request, or a job if they are on several cores.
 *
 * The timer, CLIENT UNBLOCK and a disconnect end the wait on the connection's core, whatever is
 * locked elsewhere. The timer has three exceptions. A command never times out before it has seen
 * its keys. An XREAD that was woken in time still reads. A strict command, or one of a loaded
 * module, gets a last run, in which it words its own answer.
 *
 * A blocked client that shuts its socket for sending has disconnected. It still gets what another
 * core has just popped for it, but as in Redis, the rest of its pipeline does not run.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/execution/requests/waiting.h"

struct gf_conn;
struct gf_partition;
struct gf_request;
struct gf_worker;

/* Why a wait ends without a change of its keys; the later in this list wins. */
enum gf_wait_end {
    GF_WAIT_GOES_ON,
    GF_WAIT_AWAY,      /* a partition of its keys leaves this node */
    GF_WAIT_OVER,      /* the timeout, or CLIENT UNBLOCK TIMEOUT */
    GF_WAIT_UNBLOCKED, /* CLIENT UNBLOCK ERROR                   */
    GF_WAIT_DENIED,    /* its user has lost the right to it      */
    GF_WAIT_GONE,      /* the client has disconnected            */
};

void gf_waiters_init(struct gf_worker *worker);
void gf_waiters_deinit(struct gf_worker *worker);

/* ---- on the connection's core ---------------------------------------------------------------- */

/* gf_waiters_start - begin the request, which is the last one queued at its connection. Holds the
 * connection unless the answer is there at once.
 *
 * key_words  the index of each of its `count` keys among its words
 */
void gf_waiters_start(struct gf_request *request, const uint32_t *key_words, uint32_t count);

/* gf_waiters_unblock - end the wait of a connection that has one. false: it is being served
 * already. */
bool gf_waiters_unblock(struct gf_conn *conn, enum gf_wait_end end);

/* gf_waiters_send_away - ends the waits for keys that this node does not serve. Returns how many of
 * them are not over yet. */
uint32_t gf_waiters_send_away(struct gf_worker *worker);

/* gf_waiters_let_pass - pushes that were queued behind a blocked request do not wait with it. */
void gf_waiters_let_pass(struct gf_conn *conn);

/* gf_waiters_leave - the connection is being closed: its wait ends, if it has one. */
void gf_waiters_leave(struct gf_conn *conn);

/* ---- on the cores of the keys ---------------------------------------------------------------- */

/* gf_waiters_have_turns - a line of this core's partitions may not have been served to its end. */
bool gf_waiters_have_turns(const struct gf_worker *worker);

/* gf_waiters_serve - the slow half of gf_waiters_after. */
void gf_waiters_serve(struct gf_worker *worker);

/* gf_waiters_lend - partitions of this core have got another owner, and are about to leave.
 * gf_waiters_returned - one of them is back. */
void gf_waiters_lend(struct gf_worker *worker);
void gf_waiters_returned(struct gf_worker *worker, struct gf_partition *partition);

/* gf_waiters_needed_keys - keys whose deletion would end a wait, as it does that of XREADGROUP. */
uint64_t gf_waiters_needed_keys(const struct gf_partition *partition);

/* gf_waiters_check - asserts the invariants. gf_waiters_check_settled - when nothing is under way
 * on any core: nobody waits for a value that is there, and no line stands still. */
void gf_waiters_check(const struct gf_worker *worker);
void gf_waiters_check_settled(const struct gf_worker *worker);
