/* A request of this room on its connection's core, from its arrival to its reply.
 *
 * Happy path: the connection is held. `main` runs on a fiber and writes `reply`. A client's request
 * waits in a queue first while the core runs search-max-queries of them.
 *
 * Failure: the client gets the error of the runner's work, and nothing of `reply`.
 *
 * On close: a request that has run for a while stops if its client leaves, the server stops or the
 * node gives up its lead. A short one is answered.
 */
#pragma once

#include "protocol/reply.h"
#include "shards/services/search/cores.h"
#include "shards/services/search/host.h"

struct gf_conn;
struct gf_exec;

struct gf_origin {
    struct gf_runner runner;
    struct gf_search_order order;    /* its words are in `words`, or in the cursor */
    struct gf_search_cores cores;    /* they answer the order */
    struct gf_search_plan *plan;     /* borrowed from `main`; or NULL */
    struct gf_search_cursor *cursor; /* borrowed (cursor.h); or NULL */
    void (*main)(struct gf_origin *origin);

    struct gf_conn *conn;
    struct gf_fanout_command *held; /* NULL: the request is another node's */
    struct gf_link link;            /* gf_searches.queue */
    uint64_t since_ns;
    uint64_t timeout_ms; /* 0: none */
    uint64_t untimed_ms; /* its age when the timeout began to count */
    bool outlives_client;
    bool may_scroll;  /* its plan allows a scroll */
    bool is_large;    /* it needs one, for its portions or for lack of memory */
    bool is_complete; /* nothing stops it any more */
    struct gf_reply reply;
    struct gf_chain out;
    struct gf_bytes words[]; /* copies, and their bytes */
};

uint64_t gf_origin_age_ms(const struct gf_origin *origin);

/* gf_origin_start - for a session command. `main` begins after this call has returned. */
struct gf_origin *gf_origin_start(struct gf_exec *x, void (*main)(struct gf_origin *origin));

/* gf_origin_start_served - the same for another node's request on a circuit. */
struct gf_origin *gf_origin_start_served(struct gf_conn *conn, const struct gf_bytes *words,
                                         uint32_t count, void (*main)(struct gf_origin *origin));
