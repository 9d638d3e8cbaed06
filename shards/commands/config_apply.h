/* Makes a core's settings take effect, at the start and after CONFIG SET. */
#pragma once

struct gf_worker;

/* gf_worker_apply_settings - derive what the hot path reads after `settings` changed. */
void gf_worker_apply_settings(struct gf_worker *worker);
