/* A server in the background, or under somebody who watches it.
 *
 *   parent: fork ---> waits ------------------------> ends: with status 0, or the child's
 *              '--> child: starts ---> is ready ---'---> goes on without a terminal
 *
 * So a script that starts it knows whether it runs, and sees why it does not.
 *
 * A supervisor keeps the process that it started: there is no child then. systemd is told how it is
 * in datagrams to the socket that NOTIFY_SOCKET names (sd_notify(3)), upstart by stopping once.
 */
#pragma once

#include <stdbool.h>

enum gf_supervisor {
    GF_SUPERVISOR_NONE,
    GF_SUPERVISOR_AUTO, /* whichever the environment speaks of, if any */
    GF_SUPERVISOR_SYSTEMD,
    GF_SUPERVISOR_UPSTART,
};

struct gf_daemon {
    int parent;                    /* waits at the other end of this pipe; -1: there is none */
    enum gf_supervisor supervisor; /* who is there: not AUTO */
};

/* gf_daemon_open_streams - before any file is opened: who starts services may have closed the
 * standard streams, and what takes their numbers would get what is written to them. */
void gf_daemon_open_streams(void);

/* gf_daemon_start - look for the supervisor that is `wanted`; a warning when it is not there.
 * Without one, and with `detach`, the process goes on as a child; this one waits until that is
 * ready, and ends. Before there are threads. */
void gf_daemon_start(struct gf_daemon *daemon, enum gf_supervisor wanted, bool detach);

/* gf_daemon_ready - who waits for it is told, and the standard streams are let go. What only stderr
 * is told, a panic, goes to `errors` from then on: a descriptor, or -1. */
void gf_daemon_ready(struct gf_daemon *daemon, int errors);

/* gf_daemon_supervisor - "systemd", "upstart" or "no"; `daemon` may be NULL. */
const char *gf_daemon_supervisor(const struct gf_daemon *daemon);

/* For the supervisor, from any thread; `daemon` may be NULL. The last two may wait for a moment
 * when the supervisor is busy.
 *
 * gf_daemon_loading - it gets on: `how_far` is for people. A start that says this at least every
 *                     minute may take longer than the supervisor would wait.
 * gf_daemon_serving - all clients are served. Once.
 * gf_daemon_stopping - it will end. */
void gf_daemon_loading(const struct gf_daemon *daemon, const char *how_far);
void gf_daemon_serving(const struct gf_daemon *daemon);
void gf_daemon_stopping(const struct gf_daemon *daemon);
