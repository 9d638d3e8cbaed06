/* How much of maxmemory the node uses, as one core sees it. All sizes are in bytes. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_server;
struct gf_worker;

/* gf_usage_limit - maxmemory, where there is one. */
int64_t gf_usage_limit(const struct gf_worker *worker);

/* gf_usage_room - what the node may still take; negative when it holds too much. */
int64_t gf_usage_room(const struct gf_worker *worker);

/* gf_usage_buffers - of clients, of the log, and for followers. */
int64_t gf_usage_buffers(const struct gf_server *server);

/* gf_usage_holes - free blocks and pages of the heaps, at the last look of each core. */
int64_t gf_usage_holes(const struct gf_server *server);

/* gf_usage_unbooked - what is resident beside the accounts. */
int64_t gf_usage_unbooked(const struct gf_worker *worker);

/* gf_usage_exempt - of the buffers for which no key is evicted. */
int64_t gf_usage_exempt(const struct gf_worker *worker);

/* gf_usage_is_outsize - a buffer of this size evicts nothing. gf_usage_outsize - of all those. */
bool gf_usage_is_outsize(const struct gf_worker *worker, int64_t size);
int64_t gf_usage_outsize(const struct gf_server *server);

/* gf_usage_measure_outside - asks the system what is resident, and sets gf_maxmemory.outside. */
void gf_usage_measure_outside(struct gf_worker *worker);
