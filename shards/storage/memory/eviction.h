/* Evicting keys of one core: which keyspaces may lose keys now, and how many such keys there are.
 *
 * modules/keyspace/evict.h chooses the keys; maxmemory.h says when, and pressure.h which core.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_keyspace;
struct gf_partition;
struct gf_worker;

/* gf_eviction_include - keys that are on their way into a partition of this core may go, too.
 *
 * databases  as many as the partition has, each perhaps NULL; borrowed. NULL: there are no more
 */
void gf_eviction_include(struct gf_worker *worker, uint16_t partition,
                         struct gf_keyspace *const *databases);

/* gf_eviction_takes_all - the policy is one of allkeys-*, and no database is spared. */
bool gf_eviction_takes_all(const struct gf_worker *worker);

/* gf_eviction_keeps - this key of database 0 stays, for the sake of a feed or a link. */
bool gf_eviction_keeps(const struct gf_worker *worker, struct gf_bytes key);

/* gf_eviction_spares - maxmemory-spared-databases names it, or it is hidden. */
bool gf_eviction_spares(const struct gf_worker *worker, uint32_t db);

/* gf_eviction_count - count this core's keys that the policy may evict, locked ones included, and
 * publish the number in gf_maxmemory.keys. */
void gf_eviction_count(struct gf_worker *worker);
/* gf_eviction_count_active - the same, but only active partitions are counted anew (activity.h). */
void gf_eviction_count_active(struct gf_worker *worker);

void gf_eviction_tick(struct gf_worker *worker);

/* gf_eviction_count_in - those of one keyspace, served or followed. It may be NULL. */
uint64_t gf_eviction_count_in(const struct gf_worker *worker, uint32_t db,
                              const struct gf_keyspace *keyspace);

/* gf_eviction_has_keys - the node has some, as far as its cores have counted. */
bool gf_eviction_has_keys(const struct gf_worker *worker);

/* gf_eviction_coldness_ms - gf_object_coldness_ms of the value in memory that would be evicted
 * next; or 0. */
uint64_t gf_eviction_coldness_ms(struct gf_worker *worker);

/* gf_eviction_data_size - bytes of this core's data, in memory and on disk. */
int64_t gf_eviction_data_size(const struct gf_worker *worker);

/* gf_eviction_step - evict about `size` bytes, or fewer: the work is bounded, and ends at a value
 * that is freed in slices. false: no key was found this time. */
bool gf_eviction_step(struct gf_worker *worker, int64_t size);

/* gf_eviction_set_access - makes partitions note accesses as the policy needs them. It passes over
 * those that are lent; call it again when they are back. */
void gf_eviction_set_access(const struct gf_worker *worker, struct gf_partition *const *partitions,
                            const uint16_t *ids, uint32_t count);

void gf_eviction_apply_settings(struct gf_worker *worker);
