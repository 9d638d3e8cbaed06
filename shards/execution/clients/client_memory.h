/* maxmemory-clients: one limit for the buffers of all clients of the node.
 *
 * A connection is counted when its buffers grow beyond the usual: its output takes several chunks
 * or waits behind a send, or a large request arrives. The tick counts the others, and the queues of
 * MULTI. Each core publishes its sum and its largest client. While the node is over the limit, a
 * core closes its own clients that are about as large as the largest of any core.
 *
 * Sending does not lower the count, so that a plain request pays nothing. Instead, each core counts
 * its clients again every few milliseconds, for as long as one of them holds a buffer.
 *
 * Replies that other cores have built are counted only when they are home. So under a limit, a
 * connection begins with few requests in flight, and gets more while its replies are small.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/list.h"
#include "core/timer.h"

struct gf_conn;
struct gf_worker;

struct gf_client_memory {
    struct gf_list conns;        /* gf_conn.counted_link: those that hold a buffer */
    _Atomic size_t size;         /* bytes that they hold; read by every core */
    _Atomic size_t largest_size; /* of one that may be closed; read by every core */
    struct gf_timer recount;
};

void gf_client_memory_init(struct gf_worker *worker);

/* gf_client_memory_apply - maxmemory-clients or maxmemory has changed. */
void gf_client_memory_apply(struct gf_worker *worker);

/* gf_client_memory_count - the connection's buffers may have grown. It stays open for now. */
void gf_client_memory_count(struct gf_conn *conn);

/* gf_client_memory_enforce - the same, but closes it if the node is over the limit and no client
 * holds much more. Returns whether it did. */
bool gf_client_memory_enforce(struct gf_conn *conn);

/* These set gf_conn.requests_max: for a new connection or limit; after a reply of so many bytes. */
void gf_client_memory_reset_window(struct gf_conn *conn);
void gf_client_memory_fit_window(struct gf_conn *conn, size_t reply_size);

/* gf_client_memory_forget - the connection leaves this core. */
void gf_client_memory_forget(struct gf_conn *conn);
