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
 * No hook runs inside a call of this header.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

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

struct gf_stream *gf_stream_open(struct gf_worker *worker, uint32_t seat,
                                 const struct gf_stream_hooks *hooks, void *owner);

bool gf_stream_is_open(const struct gf_stream *stream);

/* gf_stream_out - of an open one. What is appended to the result leaves at the end of the turn. */
struct gf_chain *gf_stream_out(struct gf_stream *stream);
size_t gf_stream_unsent(const struct gf_stream *stream);

/* gf_stream_hold - of an open one: little more is received, until it is called with false. */
void gf_stream_hold(struct gf_stream *stream, bool holds);

/* gf_stream_close - in any state; accepts NULL. What has not left is dropped. */
void gf_stream_close(struct gf_stream *stream);
