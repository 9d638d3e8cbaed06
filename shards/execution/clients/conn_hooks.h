/* What a connection needs from the rooms above it. shards/worker.c fills it in. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct gf_buf;
struct gf_conn;
struct gf_op;

struct gf_conn_hooks {
    /* Completions of gf_conn.recv, .resume and .send. */
    void (*received)(struct gf_op *op, int result);
    void (*resumed)(struct gf_op *op, int result);
    void (*sent)(struct gf_op *op, int result);

    /* Whether `out` must wait for invalidations of a client's cache. It is flushed again then. */
    bool (*holds_output)(struct gf_conn *conn);

    /* Bytes of the commands that it has queued for EXEC, and of its HTTP buffers. */
    size_t (*queued_size)(const struct gf_conn *conn);

    /* Appends its line of CLIENT LIST. */
    void (*describe)(struct gf_buf *out, struct gf_conn *conn);

    /* Part of gf_conn_check. */
    void (*check)(const struct gf_conn *conn);

    /* Called in order when the connection starts draining, and again when it starts closing. */
    void (*const *leave)(struct gf_conn *conn);
    size_t leave_count;
};
