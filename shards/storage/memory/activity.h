/* Which partitions of a core are *active*. Periodic work looks only at those.
 *
 * A partition is active if it has been used lately, or if something in it may have expired. Some
 * others take turns, so a change that no command has made is found, too. On a core with few
 * partitions, all are always active.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

struct gf_activity *gf_activity_create(const struct gf_worker *worker);
void gf_activity_destroy(struct gf_activity *activity);

/* gf_activity_renew - finds the partitions that were used since the last call.
 *
 * keeps_active   those that are active stay so, because their work has not ended
 */
void gf_activity_renew(struct gf_worker *worker, bool keeps_active);

/* gf_activity_stir_all - any partition may have changed: all are active beyond the next renewal. */
void gf_activity_stir_all(struct gf_worker *worker);

/* gf_activity_next - the first active one from this index of gf_worker.owned on; or owned_count. */
uint32_t gf_activity_next(const struct gf_worker *worker, uint32_t index);
uint32_t gf_activity_count(const struct gf_worker *worker);
