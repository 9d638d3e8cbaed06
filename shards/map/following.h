/* Whether a core may change its data by itself. */
#pragma once

#include <stdbool.h>

struct gf_worker;

/* gf_worker_follows - only the entries of a leader may change this core's data. This switches
 * together with recording; the role in the view switches a little earlier or later. */
bool gf_worker_follows(const struct gf_worker *worker);
