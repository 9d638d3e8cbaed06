/* One connection: requests going out, and what is still owed for them, oldest first.
 *
 * Requests are put into `out`; gf_conn_flush hands all of them to the driver, and what is made
 * while they are on their way waits for the next one. So a turn of the loop costs one system call,
 * however many connections have something to say.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "bench/load/scanner.h"
#include "core/buf.h"
#include "core/driver.h"

/* A request that was made and not answered yet. */
struct gf_pending {
    uint64_t due_ns; /* when it should have been sent, from the start of the run */
    uint64_t key;
    bool is_read;
    bool is_counted; /* due after the warm-up */
};

struct gf_conn {
    int fd;                /* the driver's handle; -1 when closed, or on its way there */
    bool is_dirty;         /* has something to send, is in the list of those that do */
    bool is_sending;       /* `sending` is on its way */
    struct gf_buf out;     /* requests made since */
    struct gf_buf sending; /* the ones before */
    struct gf_bytes part;  /* all of `sending` */
    /* Their `done` are set by the owner, who gets what is received. */
    struct gf_recv_op recv;
    struct gf_send_op send; /* calls gf_conn_sent first */
    struct gf_op close;
    void *owner;
    struct gf_pending *pending; /* owned ring of pending_capacity, a power of two, or 0 */
    uint32_t pending_capacity;
    uint32_t pending_head; /* ever pushed */
    uint32_t pending_tail; /* ever popped */
    struct gf_scanner scanner;
};

/* gf_conn_open - connect, and wait for it: the driver would not say why it failed. `conn` is zeroed
 * before, but for what the owner sets. Returns 0, or an errno. */
int gf_conn_open(struct gf_conn *conn, struct gf_driver *driver, const char *host, uint16_t port);

/* gf_conn_close - of an open one; close.done follows. What is pending stays until gf_conn_deinit,
 * which accepts a zeroed one, and one that was never opened. */
void gf_conn_close(struct gf_conn *conn, struct gf_driver *driver);
void gf_conn_deinit(struct gf_conn *conn);

/* A value to SET. */
struct gf_value {
    const char *data;
    uint32_t size; /* bytes */
};

/* gf_conn_get, gf_conn_set - put a request behind the others; gf_conn_flush sends. */
void gf_conn_get(struct gf_conn *conn, const struct gf_pending *pending);
void gf_conn_set(struct gf_conn *conn, const struct gf_pending *pending, struct gf_value value);

/* gf_conn_request - the same for an encoded request. Returns the copy that will be sent, which the
 * caller may change until it makes the next request. */
char *gf_conn_request(struct gf_conn *conn, const struct gf_pending *pending,
                      const struct gf_buf *request);

/* gf_conn_wait - the same for a WAIT for one replica. Its answer is not counted. */
void gf_conn_wait(struct gf_conn *conn);

/* gf_conn_flush - begin to send what was made, unless something is on its way. gf_conn_sent - that
 * has arrived. Returns whether more was made meanwhile. */
void gf_conn_flush(struct gf_conn *conn, struct gf_driver *driver);
bool gf_conn_sent(struct gf_conn *conn);

/* gf_conn_pop - take the oldest pending request; false when there is none. */
bool gf_conn_pop(struct gf_conn *conn, struct gf_pending *ret_pending);
