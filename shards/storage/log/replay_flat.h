/* Loads a flat log (move.h) that was written with another number of partitions. */
#pragma once

#include <stdbool.h>

#include "core/bytes.h"

struct gf_worker;

/* gf_replay_flat - loads the keys of an entry that now belong to this core. Returns false as
 * gf_replay_entry does. */
bool gf_replay_flat(struct gf_worker *worker, struct gf_bytes entry);
