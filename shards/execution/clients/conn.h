/* One client: bytes in, requests out, answers back in order.
 *
 * Happy path: a receive brings bytes; all whole requests in them are parsed, up to
 * GF_CONN_AHEAD at a time, their buckets and objects prefetched, and run; the answers collect in
 * `out` and leave in one send at the end of the turn. An unfinished request is kept in `in`.
 *
 * Order: an answer goes straight to `out` only when nothing is in `requests`; otherwise it waits in
 * a request of its own, behind the ones before it.
 *
 * Stopping: a command that must see all others finished (`held`: commands over several cores,
 * CLIENT PAUSE, admin commands that ask other cores), or one that finds the ring to its core full,
 * stops the parsing; what has arrived stays in `in`, and beyond GF_CONN_IN_HIGH the socket is not
 * read any more. gf_conn_release goes on.
 *
 * Failure: a protocol error answers and closes after the answer is sent. An output above
 * client-output-buffer-limit, an unfinished request above client-query-buffer-limit, or one that
 * makes no progress for client-request-timeout, closes at once; so does a client that does not take
 * its last answers for that long.
 *
 * The client's end (it closed, or shut down sending): what came before it is run and answered.
 *
 * On close: the receive and send in flight end first (the driver's close waits for them), then the
 * requests on other cores come back and are dropped; the connection is freed when the last is home.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/driver.h"
#include "core/list.h"
#include "protocol/parser.h"
#include "protocol/reply_budget.h"
#include "shards/base/partitions/attention.h"
#include "shards/execution/clients/conn_hooks.h"
#include "shards/execution/clients/conn_order.h"
#include "shards/execution/clients/conn_session.h"
#include "shards/storage/log/durable.h"

struct gf_core;
struct gf_transaction;
struct gf_subscriber;
struct gf_tracking;
struct gf_upstream;
struct gf_waiter;
struct gf_worker;

#define GF_CONN_AHEAD 16             /* requests parsed ahead of the one that runs */
#define GF_CONN_REQUESTS_MAX 1024    /* in flight on other cores */
#define GF_CONN_IN_HIGH (64 * 1024)  /* unparsed bytes when stopped, then no reading */
#define GF_CONN_IN_LARGE (32 * 1024) /* bytes of one request: memory is made for it ahead */
#define GF_CONN_SEND_PARTS 16

enum gf_conn_state {
    GF_CONN_OPEN,
    GF_CONN_DRAINING, /* no more requests; closes when `out` is sent */
    GF_CONN_CLOSING,  /* the driver's close is in flight */
    GF_CONN_CLOSED,   /* the handle is gone; waits for requests on other cores */
};

/* Invariants (gf_conn_check walks them):
 *   full, draining and paused are three of the reasons to be held: one at most, and only then
 *   `requests` has requests_count members, the first of which is not answered yet
 *   a connection that is being moved has nothing in flight
 *   `leaving` holds bytes while, and only while, it is on its way
 */
struct gf_conn {
    struct gf_worker *worker;         /* home; never changes                                  */
    struct gf_link link;              /* worker->conns                                        */
    struct gf_link monitor_link;      /* gf_pubsub.monitors                                    */
    struct gf_link cork_link;         /* worker->corked: `out` waits for answers behind it    */
    struct gf_subscriber *subscriber; /* what it is subscribed to (pubsub.h); or NULL      */
    struct gf_tracking *tracking;     /* how it caches what it reads (tracking.h); or NULL    */
    struct gf_redirect_target *redirect_target; /* others' invalidations come here; or NULL */
    bool tracks; /* the command that is being admitted: remember its keys */
    enum gf_conn_state state;
    uint32_t attention;       /* enum gf_attention                                    */
    struct gf_driver *driver; /* its core's, a circuit's, or session.tls; borrowed */
    int handle;
    bool receiving;      /* recv is in flight                                    */
    bool sending;        /* `leaving` is on its way: to the disk, to the client  */
    bool stopping_recv;  /* recv was asked to stop                               */
    bool held;           /* no request may start; gf_conn_release ends it        */
    bool full;           /* held because too many requests are on other cores    */
    bool draining;       /* held until `requests` is empty                       */
    bool in_waitaof;     /* held by WAIT, WAITAOF, FAILOVER, ...                 */
    bool paused;         /* held by CLIENT PAUSE                                 */
    bool moving;         /* being handed to another core                         */
    bool uncorked;       /* `out` has waited long enough                         */
    uint8_t still_ticks; /* at which its output was `draining_size` */
    bool ended;          /* the client has sent all it will; closes when `in` ran */
    bool broken;         /* its socket has failed: answers are dropped */
    bool is_in_doubt;    /* a reply is cut because its write may have happened   */
    uint32_t pins;       /* fanouts that will come back to it       */
    struct gf_session session;
    struct gf_user *limits; /* its user, unless that may do everything; borrowed */
    struct gf_parser parser;
    struct gf_intake *intake; /* while a long word arrives; or NULL; owned */
    struct gf_buf in;         /* bytes of an unfinished request, or of a stopped conn */
    uint64_t in_since_ns;     /* last progress of the unfinished request, or of DRAINING */
    size_t draining_size;     /* bytes of output left when they were last looked at   */
    struct gf_reply reply;    /* writes to `out`                                      */
    struct gf_chain out;      /* answers not yet handed to a send                     */
    struct gf_chain leaving;  /* answers in the send that is in flight                */
    size_t shared_size;       /* with cold-size: of the strings that `leaving` has pointed at */
    uint64_t position;        /* of the log: answers in `out` wait for it (durable.h)   */
    struct gf_settle settle;  /* `leaving` waits for the disk, before it is sent        */
    uint64_t out_since_ns;    /* since when the output is over its soft limit; 0 = not */
    struct gf_list requests;  /* gf_request.link, in order                            */
    struct gf_conn_order order;
    uint32_t requests_count;
    uint32_t batched_count;             /* keys of its commands in batches (batching.h) */
    uint32_t requests_max;              /* then reading stops; client_memory.h may lower it */
    struct gf_transaction *transaction; /* between MULTI and EXEC; or NULL; owned           */
    struct gf_list watches;             /* gf_watch.link: WATCH; owned                          */
    struct gf_waiter *waiter;           /* a blocking command that is not answered yet; or NULL   */
    bool blocked;                       /* it waits for its keys                                 */
    struct gf_op *executing;            /* of an EXEC that gf_conn_release resumes; or NULL */
    uint32_t round;                     /* of gf_balance, in which it was placed; 0: never */
    bool has_hopped;                    /* one of its commands has needed another core */
    uint16_t away_core;                 /* the other core its commands keep going to ...        */
    uint16_t away_count;                /* ... this many times in a row                         */
    uint16_t jobs_core;                 /* that runs its jobs (scripts/job.h) ... */
    uint32_t jobs_count;                /* ... so many of which are under way */
    struct gf_job *last_job; /* of that core: the latest that has its turn to come; or NULL */
    struct gf_recv_op recv;
    struct gf_send_op send;
    struct gf_bytes parts[GF_CONN_SEND_PARTS];
    struct gf_op flush;  /* deferred to the send phase                           */
    struct gf_op resume; /* deferred: go on parsing `in`                         */
    struct gf_op closed; /* the driver's close                                   */

    struct gf_link counted_link; /* it holds buffers (client_memory.h) ... */
    size_t counted_size;         /* ... of so many bytes, when it was last counted */
    uint64_t indexed_write_ns;   /* its last write beside a backlog (indexes/backlog.h); or 0 */
    struct gf_link lobby_link;   /* it has no place as a client (lobby.h) */
    uint8_t lobby_state;         /* enum gf_lobby_state */
    struct gf_barrier *barrier;  /* `out` waits for invalidations; or NULL; owned */
    struct gf_export *exporting; /* since its first REPLCONF; or NULL; owned */

    /* In a cluster (one_leader/, routing/). */
    struct gf_remote *remote;     /* what it has on other nodes; or NULL */
    struct gf_proposal *proposal; /* what its running command wants all nodes to run; or NULL */
    struct gf_upstream *upstream; /* its connection to the leader; or NULL   */
    uint8_t upstream_state;       /* enum gf_client_state: what it has there */
    struct gf_link wait_link;     /* it is held for the log, or for another node */
};

/* gf_conn_open - a new client on this core. Takes the handle. */
struct gf_conn *gf_conn_open(struct gf_worker *worker, int handle,
                             const struct gf_session *session);
struct gf_conn *gf_conn_open_on(struct gf_worker *worker, struct gf_driver *driver, int handle,
                                const struct gf_session *session);

/* gf_conn_adopt - the same for a client handed over with bytes it had sent; takes `in`. */
struct gf_conn *gf_conn_adopt(struct gf_worker *worker, int handle,
                              const struct gf_session *session, struct gf_buf *in, uint32_t round);

/* gf_conn_close - stop receiving, drop what is queued, close: by a reset if answers are lost.
 * after_reply: send `out` first. Safe to call more than once and from inside its own command. */
void gf_conn_close(struct gf_conn *conn, bool after_reply);

/* gf_conn_flush_later - something was added to `out`: it is sent at the end of the turn. */
void gf_conn_flush_later(struct gf_conn *conn);

/* gf_conn_hold - no further request of this connection starts until gf_conn_release; answers of
 * commands that finish later are written by their owner straight to conn->reply. */
void gf_conn_hold(struct gf_conn *conn);
void gf_conn_release(struct gf_conn *conn);
/* gf_conn_wake - releases it if it is in a list by its wait_link; gf_conn_wake_all - that list. */
void gf_conn_wake(struct gf_conn *conn);
void gf_conn_wake_all(struct gf_list *waiting);

/* gf_conn_drain - hold it until everything outstanding has been answered. */
void gf_conn_drain(struct gf_conn *conn);

/* gf_conn_pin, gf_conn_unpin - keep the struct while a fanout is under way; after the
 * unpin it may be gone. A closed connection must not be answered: see gf_conn_is_open. */
void gf_conn_pin(struct gf_conn *conn);
void gf_conn_unpin(struct gf_conn *conn);

static inline bool gf_conn_is_open(const struct gf_conn *conn)
{
    return conn->state == GF_CONN_OPEN;
}

static inline bool gf_conn_is_tunnel(const struct gf_conn *conn)
{
    return GF_UNLIKELY(conn->session.tunnel.hops > 0);
}

/* gf_conn_has_output - there is something for gf_conn_flush_later. */
static inline bool gf_conn_has_output(const struct gf_conn *conn)
{
    return !gf_chain_empty(&conn->out) || (gf_conn_is_tunnel(conn) && gf_tunnel_has_news(conn));
}

/* gf_conn_sees_one_core - its commands over all keys read those of its core only (cluster.h). */
static inline bool gf_conn_sees_one_core(const struct gf_conn *conn)
{
    return conn->session.on_core_port;
}

/* gf_conn_set_resp - 2 or 3, from now on. */
void gf_conn_set_resp(struct gf_conn *conn, uint8_t resp);

/* gf_conn_reserve_in - room for `size` more bytes in `in`; GF_EFULL above
 * client-query-buffer-limit or far above maxmemory, GF_ENOMEM when there is no memory. */
int gf_conn_reserve_in(struct gf_conn *conn, size_t size);

/* gf_conn_close_if_drained - the close that gf_conn_close(after_reply) put off, if it is time. */
void gf_conn_close_if_drained(struct gf_conn *conn);

/* gf_conn_forget - the handle is gone or given away: off the books, freed when nothing pins it. */
void gf_conn_forget(struct gf_conn *conn);

/* gf_conn_limit_output - closes it if too much output waits, or a reply was cut. true: it did. */
bool gf_conn_limit_output(struct gf_conn *conn);

/* gf_conn_may_buffer - gf_core.may_buffer: the hard output limit and the node's memory allow it. */
bool gf_conn_may_buffer(struct gf_core *core, uint8_t budget, size_t size);

enum gf_reply_limit gf_conn_budget(const struct gf_conn *conn);

/* gf_conns_tick - checks a bounded number of this core's connections for timeouts. */
void gf_conns_tick(struct gf_worker *worker);

/* gf_conn_uncork - its answers wait for no others any more. */
void gf_conn_uncork(struct gf_conn *conn);

/* Continuations of conn_send.c. */
void gf_conn_uncork_fired(struct gf_timer *timer);
void gf_conn_flush_done(struct gf_op *op, int result);

/* gf_conn_send_done - a send has completed. Returns whether it is open and has no output left.
 * If it failed on an open connection, the caller ends that. */
bool gf_conn_send_done(struct gf_conn *conn, int result);

/* gf_conn_start_receiving - reads the socket again after receiving was stopped. */
void gf_conn_start_receiving(struct gf_conn *conn);

/* gf_conn_output_size - bytes of answers not yet taken by the kernel. */
size_t gf_conn_output_size(const struct gf_conn *conn);

/* gf_conn_check - asserts the invariants; between two callbacks. */
void gf_conn_check(const struct gf_conn *conn);

/* gf_conn_note_owner - a request of the connection goes to the core `owner`. */
void gf_conn_note_owner(struct gf_conn *conn, uint16_t owner);
