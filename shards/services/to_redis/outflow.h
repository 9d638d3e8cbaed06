/* An outflow: the work for one replica, as straight code on a fiber of the replica's core.
 *
 * Happy path: the code reads through `bridge`, appends to `out`, and steps `pace`. That sends
 * `out`, lets others run, and waits while the replica is slow.
 *
 * Failure: the first one is logged, and closes the replica's connection. From then on no wait
 * waits, all replies are empty, and output is dropped. So the code runs to its end.
 *
 * On close: the same. The outflow frees itself when its code has ended and the bridge is closed.
 */
#pragma once

#include "core/fiber.h"
#include "core/pace.h"
#include "core/timer.h"
#include "shards/services/outbound/bridge.h"
#include "shards/services/to_redis/audit.h"
#include "shards/services/to_redis/key_queue.h"
#include "shards/services/to_redis/roster.h"

/* What a client has said with REPLCONF, and how it has asked. */
struct gf_outflow_terms {
    char ip[GF_ADDRESS_TEXT_MAX]; /* or empty */
    uint16_t port;
    uint32_t rdb_version; /* the best that it loads; 0: not known */
    bool has_told_port;   /* a server without a plain TCP port tells 0 */
    bool is_valkey;
    bool takes_eof;
    bool takes_psync2;
    bool is_file; /* it wants only the snapshot */
    bool omits_keys;
    bool omits_libraries;
    bool is_psync;
};

struct gf_outflow {
    struct gf_worker *worker;
    struct gf_conn *conn; /* the replica's; NULL once it closes */
    struct gf_outflow_terms terms;
    struct gf_bridge bridge;
    bool has_met_tree;         /* from then on, fetch.c asks for the type of each key first */
    struct gf_key_queue trees; /* that were left out, and still exist */
    bool has_met_marks;
    struct gf_key_queue marked_streams; /* that were last sent without marks of IDMP or XNACK */

    struct gf_chain out;
    struct gf_pace pace;
    bool has_sent;      /* so it is too late for an error reply */
    uint64_t *checksum; /* continued over what is sent; or NULL; borrowed */
    uint64_t offset;    /* bytes sent; it begins again behind the snapshot */
    uint64_t pinged_ns;

    struct gf_audit audit;
    bool has_acked;
    uint64_t acked_offset;
    uint64_t heard_size; /* bytes that the replica has sent */
    struct gf_replica status;
    struct gf_roster_entry *entry; /* shows `status` */

    void (*run)(struct gf_outflow *outflow);
    struct gf_fibers fibers;
    struct gf_fiber *fiber; /* NULL before and after `run` */
    struct gf_op wake;
    struct gf_timer timer;
};

/* gf_outflow_create - `run` begins in a later turn. NULL: the node has GF_REPLICAS_MAX. */
struct gf_outflow *gf_outflow_create(struct gf_conn *conn, const struct gf_outflow_terms *terms,
                                     void (*run)(struct gf_outflow *outflow));

/* gf_outflow_leave - the replica's connection closes. */
void gf_outflow_leave(struct gf_outflow *outflow);

void gf_outflow_wake(struct gf_outflow *outflow);
void gf_outflow_fail(struct gf_outflow *outflow, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static inline bool gf_outflow_is_on(const struct gf_outflow *outflow)
{
    return outflow->conn != NULL;
}

/* gf_outflow_is_for_server - the replica introduces itself as a Redis or Valkey does. */
static inline bool gf_outflow_is_for_server(const struct gf_outflow *outflow)
{
    const struct gf_outflow_terms *terms = &outflow->terms;

    return terms->is_psync && terms->takes_psync2 && terms->has_told_port && !terms->is_file;
}

/* gf_outflow_bar - this replica would only fail again. For 30 s, gf_outflow_is_barred says so. */
void gf_outflow_bar(const struct gf_outflow *outflow);
bool gf_outflow_is_barred(const struct gf_outflow *outflow);

/* ---- on the fiber ---------------------------------------------------------------------------- */

/* gf_outflow_wait - until gf_outflow_wake, or for some milliseconds. Returns gf_outflow_is_on. */
bool gf_outflow_wait(struct gf_outflow *outflow);

/* gf_outflow_await_replica - the same, but it fails if the replica has long been silent. */
bool gf_outflow_await_replica(struct gf_outflow *outflow);

/* gf_outflow_ping - once a second, if the replica is online. Only between two commands. */
void gf_outflow_ping(struct gf_outflow *outflow);

/* gf_outflow_flush - sends `out`, and waits until the replica has taken most of it. */
void gf_outflow_flush(struct gf_outflow *outflow);
