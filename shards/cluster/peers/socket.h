/* A connection to another node, with its TLS. With nothing in flight it may change its core. */
#pragma once

#include "core/core.h"

struct gf_worker;

struct gf_socket {
    int handle;
    struct gf_driver *tls; /* owned (core/tls_stream.h); NULL: plain text */
};

/* gf_socket_driver - for receiving, sending and closing. */
static inline struct gf_driver *gf_socket_driver(struct gf_socket socket,
                                                 const struct gf_core *core)
{
    return socket.tls ? socket.tls : core->driver;
}

/* gf_socket_deinit - after its close. Logs and counts a failure of its TLS. */
void gf_socket_deinit(struct gf_socket socket, struct gf_worker *worker);
