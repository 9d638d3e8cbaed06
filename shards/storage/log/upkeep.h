/* What the log lets a core do to its data by itself, by expiry and eviction. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_worker;

/* gf_worker_follows - only the entries of a leader may change this core's data. This switches
 * together with recording; the role in the view switches a little earlier or later. */
bool gf_worker_follows(const struct gf_worker *worker);

/* gf_upkeep_log_time - a single node with expiring data logs EXPIRED. So its next start does not go
 * back behind this time, whatever the system's clock shows. Clusters have promise.h. */
void gf_upkeep_log_time(struct gf_worker *worker);

/* gf_upkeep_tick - does that while the server's clock is ahead of the system's. */
void gf_upkeep_tick(struct gf_worker *worker);

/* For memory/hooks.h, which describes them. */
bool gf_upkeep_has_log(const struct gf_worker *worker);
bool gf_upkeep_is_replaying(const struct gf_worker *worker);
void gf_upkeep_limit_log(struct gf_worker *worker, size_t size);
bool gf_upkeep_keeps_expired(const struct gf_worker *worker);
uint64_t gf_upkeep_expiry_limit_ms(const struct gf_worker *worker, uint16_t partition);
void gf_upkeep_announce(struct gf_worker *worker, uint16_t partition, uint64_t until_ms);
void gf_upkeep_expired(struct gf_worker *worker, uint16_t partition, uint64_t until_ms);
