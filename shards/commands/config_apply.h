/* Makes a core's settings take effect, at the start and after CONFIG SET. */
#pragma once

#include <stdbool.h>

struct gf_worker;

/* gf_worker_apply_settings - derive what the hot path reads after `settings` changed. */
void gf_worker_apply_settings(struct gf_worker *worker);

/* gf_worker_set_authenticated - of all connections of this core. */
void gf_worker_set_authenticated(struct gf_worker *worker, bool authenticated);
