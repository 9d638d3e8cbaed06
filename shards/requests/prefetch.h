/* Prefetching for a batch of commands, from a pipeline or from other cores.
 *
 * The whole batch is known before its first command runs, so its cache misses can overlap. Each
 * round goes over all commands: first the keys' buckets, then their objects, then the way to the
 * element that a command names in a large value.
 *
 * Nothing is prefetched while anything is locked, because a partition may be lent to another core.
 */
#pragma once

#include <stdint.h>

struct gf_message;
struct gf_worker;

/* gf_prefetch_ahead - for the first `count` of worker->ahead, in database `db`. */
void gf_prefetch_ahead(struct gf_worker *worker, uint32_t db, uint32_t count);

/* gf_prefetch_requests - for what came by the rings, requests that are home again included. */
void gf_prefetch_requests(struct gf_worker *worker, struct gf_message **messages, uint32_t count);
