/* The phase that the node is in: loading, serving or stopping. Every room may ask.
 *
 * log/loading.h drives the start, and shards/shutdown.h drives the end.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_server;
struct gf_worker;

struct gf_shutdown {
    uint64_t since_ms; /* of the core's clock; 0 = not stopping */
    bool has_left;     /* its cluster                           */
    bool is_overdue;   /* its clients have had their time, and are closed */
    bool quiet;        /* this core has said that it is done    */
    bool written;      /* ... that its log is, as far as it can be */
};

/* gf_loading_is_on - some core does not serve yet. */
bool gf_loading_is_on(const struct gf_worker *worker);

/* gf_server_say_ready - every core serves. Said once: where data is kept, by the last core that has
 * read its log (loading.h). */
void gf_server_say_ready(const struct gf_server *server);

/* gf_shutdown_begin - any core, or the main thread. */
void gf_shutdown_begin(struct gf_server *server);

/* gf_shutdown_restart - the same; then the process starts a new server on the same directory. */
void gf_shutdown_restart(struct gf_server *server);

/* gf_shutdown_more - this core has something to do again, for one that is not done. */
void gf_shutdown_more(struct gf_worker *worker);

/* gf_shutdown_try_more - the same for work of its own. false: all cores are done. */
bool gf_shutdown_try_more(struct gf_worker *worker);
