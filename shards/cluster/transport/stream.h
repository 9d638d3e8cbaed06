/* A stream: the bytes of one connection to another node of a cluster with one leader. Over there it
 * is an ordinary connection whose session is `from_peer` and `authenticated`. Neither
 * protected-mode nor maxclients applies to it.
 *
 * Happy path: it is a circuit on the core's relay to that node. Nothing is sent before the node has
 * taken it, so a node that hangs gets no request of a new client.
 *
 * Back-pressure: each direction has credit (state.h), so an end that does not read holds up only
 * its own stream.
 *
 * A node of release 0.2.0 has no relays, and gets a socket for each stream (stream_v2.c).
 *
 * No hook runs inside a call of this header.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/assert.h"
#include "core/buf.h"

struct gf_stream;
struct gf_worker;

struct gf_stream_hooks {
    /* It has opened, or what it was given has left. */
    void (*writable)(void *owner);
    /* Borrowed until this returns. Empty bytes are a sign of life. */
    void (*received)(void *owner, struct gf_bytes bytes);
    /* The stream is gone. One that does not open ends within about two election timeouts, unless
     * one of the nodes is busy. */
    void (*ended)(void *owner);
};

struct gf_stream_ops {
    struct gf_chain *(*out)(struct gf_stream *stream);
    size_t (*unsent)(const struct gf_stream *stream);
    void (*hold)(struct gf_stream *stream, bool holds);
    void (*close)(struct gf_stream *stream);
    bool (*is_moving_up)(const struct gf_stream *stream); /* may be NULL */
    bool (*has_hung_up)(const struct gf_stream *stream);  /* the same */
};

/* The first member of both kinds. */
struct gf_stream {
    const struct gf_stream_ops *ops;
    struct gf_worker *worker;
    const struct gf_stream_hooks *hooks;
    void *owner;
    bool is_open;
};

struct gf_stream *gf_stream_open(struct gf_worker *worker, uint32_t seat,
                                 const struct gf_stream_hooks *hooks, void *owner);

/* gf_stream_out - of an open one. What is appended to the result leaves at the end of the turn. */
static inline struct gf_chain *gf_stream_out(struct gf_stream *stream)
{
    GF_ASSERT(stream->is_open);
    return stream->ops->out(stream);
}

static inline size_t gf_stream_unsent(const struct gf_stream *stream)
{
    return stream->ops->unsent(stream);
}

/* gf_stream_hold - of an open one: little more is received, until it is called with false. */
static inline void gf_stream_hold(struct gf_stream *stream, bool holds)
{
    stream->ops->hold(stream, holds);
}

/* gf_stream_close - in any state; accepts NULL. What has not left is dropped. */
static inline void gf_stream_close(struct gf_stream *stream)
{
    if (stream)
        stream->ops->close(stream);
}

/* ---- only of sockets ------------------------------------------------------------------------- */

struct gf_stream *gf_stream_open_v2(struct gf_worker *worker, uint32_t seat,
                                    const struct gf_stream_hooks *hooks, void *owner);

/* gf_stream_is_moving_up - it waits only for the handshakes of earlier ones. */
static inline bool gf_stream_is_moving_up(const struct gf_stream *stream)
{
    return stream->ops->is_moving_up && stream->ops->is_moving_up(stream);
}

/* gf_stream_has_hung_up - the other end has closed, which a held socket does not receive. */
static inline bool gf_stream_has_hung_up(const struct gf_stream *stream)
{
    return stream->ops->has_hung_up && stream->ops->has_hung_up(stream);
}
