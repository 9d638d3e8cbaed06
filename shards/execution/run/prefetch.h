/* Prefetching for a batch of commands, from a pipeline or from other cores.
 *
 * The whole batch is known before its first command runs, so its cache misses can overlap. Each
 * round goes over all commands: first the keys' buckets, then their objects, then the way to the
 * element that a command names in a large value.
 *
 * Nothing is prefetched from a partition with a lock, because it may be lent to another core.
 */
#pragma once

#include <stdint.h>

struct gf_ahead;
struct gf_bytes;
struct gf_keyspace;
struct gf_request;
struct gf_worker;

/* gf_prefetch_keyspace - for gf_ahead.keyspace; `owner` is this core, or one that is taken. */
struct gf_keyspace *gf_prefetch_keyspace(const struct gf_worker *owner, uint32_t partition,
                                         uint32_t db);

/* gf_prefetch_commands - for those that have a keyspace; at most GF_CONN_AHEAD.
 *
 * words      what gf_parsed.words_first counts from
 */
void gf_prefetch_commands(const struct gf_worker *worker, const struct gf_ahead *commands,
                          uint32_t count, const struct gf_bytes *words);

/* gf_prefetch_requests - the same for at most GF_CONN_AHEAD requests on keys. */
void gf_prefetch_requests(struct gf_worker *worker, const struct gf_request *const *requests,
                          uint32_t count);
