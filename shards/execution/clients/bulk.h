/* Holds the reply to a bulk write until the indexes have it. So no query needs to wait for it.
 *
 * A *bulk write* is a transaction, script or command over several keys, from its second megabyte
 * on. SWAPDB is one, too. Its client gets a slot, which all cores of the node see. Whoever puts off
 * a part of the work *joins* the slot, and leaves it when that is done. Until then the client's
 * output stays here.
 *
 *   HELD    the output of all connections with the client's id waits
 *   OPEN    circuits are exempt: a transaction over nodes needs their answers to free its locks
 *   FORCED  the write may have been acknowledged, so queries wait for it as for any other
 *
 * A write whose slot is forced, or belongs to another client, is an ordinary one.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_conn;
struct gf_run;
struct gf_server;

#define GF_BULK_SLOTS 64u /* a set of them is a uint64_t */

enum gf_bulk_state { GF_BULK_HELD, GF_BULK_OPEN, GF_BULK_FORCED };

/* What one transaction or script has written. All its commands have the same time. */
struct gf_bulk_tally {
    uint64_t client;
    uint64_t now_ms;
    uint64_t size;
};

/* Of one core. Zeroed = empty. */
struct gf_bulk {
    uint64_t client; /* whose bulk write runs at this moment; or 0 */
    struct gf_bulk_tally tallies[GF_BULK_SLOTS];
};

/* gf_bulk_weigh - before a write runs. It sets `client`, which the caller clears afterwards. */
void gf_bulk_weigh(struct gf_bulk *bulk, const struct gf_run *run);

/* The rest may be called on any core. */

/* gf_bulk_join - adds the client's slot to `slots`, and makes it HELD. false: it cannot have one.
 * gf_bulk_leave - empties `slots`. */
bool gf_bulk_join(struct gf_server *server, uint64_t client, uint64_t *slots);
void gf_bulk_leave(struct gf_server *server, uint64_t *slots);
bool gf_bulk_is_any_forced(const struct gf_server *server, uint64_t slots);

/* gf_bulk_share - adds to `slots` those that another has joined. Their states stay. */
void gf_bulk_share(struct gf_server *server, uint64_t joined, uint64_t *slots);

/* gf_bulk_is_pending - the client has a slot that is not forced. Only then gf_bulk_set acts. */
bool gf_bulk_is_pending(const struct gf_server *server, uint64_t client);
void gf_bulk_set(struct gf_server *server, uint64_t client, enum gf_bulk_state state);

/* gf_bulk_holds - its output must wait. Nobody tells when that is over. */
bool gf_bulk_holds(const struct gf_conn *conn);

/* gf_bulk_close - one of gf_conn_hooks.leave. */
void gf_bulk_close(struct gf_conn *conn);
