/* The periodic work of a core: every GF_BACKGROUND_TICK_NS, a list of short jobs runs. */
#pragma once

struct gf_worker;

void gf_tick_start(struct gf_worker *worker);
void gf_tick_stop(struct gf_worker *worker);
