/* The couriers of one core: one for each destination while the node takes writes, and the sweeper
 * while it has work. */
#pragma once

#include <stdbool.h>

struct gf_worker;

void gf_couriers_init(struct gf_worker *worker);
void gf_couriers_deinit(struct gf_worker *worker);

/* gf_couriers_tick - starts those that are missing. */
void gf_couriers_tick(struct gf_worker *worker);

/* gf_couriers_hurry - those of feeds end their rest, unless they have failed. */
void gf_couriers_hurry(struct gf_worker *worker);

/* gf_couriers_leave - the core is to stop, as soon as gf_couriers_are_quiet. */
void gf_couriers_leave(struct gf_worker *worker);
bool gf_couriers_are_quiet(const struct gf_worker *worker);
