/* The restore of gofish-backup, on a simulated machine. */
#pragma once

#include "core/buf.h"
#include "sim/network.h"

/* sim_restore - steps the world until /data is made from an origin and fragments of a log. */
void sim_restore(struct sim_machine *machine, struct gf_bytes origin, struct gf_bytes log);

/* sim_restore_chunks - the same for chunks of any kind, which sim_chunks_add has collected. */
void sim_restore_chunks(struct sim_machine *machine, struct gf_bytes chunks);
void sim_chunks_add(struct gf_buf *chunks, struct gf_bytes chunk);
