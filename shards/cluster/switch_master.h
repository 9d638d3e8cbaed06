/* Sentinel's message +switch-master, which sends clients to the new leader. */
#pragma once

#include <stdint.h>

struct gf_worker;

/* gf_switch_master_tell - the core's view is new; `former` was the last leader of the one before.
 * Each core tells its own subscribers, so none of them hears of a leader before its core does. */
void gf_switch_master_tell(struct gf_worker *worker, uint32_t former);
