/* Writing questions and answers. They are read with a gf_loader (modules/keyspace/dump.h).
 *
 * Unlike a gf_saver, a wire counts against a budget and can fail: check gf_work_ok at the end.
 */
#pragma once

#include "modules/keyspace/dump.h"
#include "modules/query/work.h"

struct gf_search_wire {
    struct gf_work *work;
    struct gf_buf *buf;
};

void gf_search_put_u64(struct gf_search_wire *wire, uint64_t value);
void gf_search_put_double(struct gf_search_wire *wire, double value);
void gf_search_put_bytes(struct gf_search_wire *wire, struct gf_bytes bytes);

struct gf_loader gf_search_loader(struct gf_bytes bytes);

/* gf_search_loaded - fails the work unless all bytes were read and valid. Returns gf_work_ok. */
bool gf_search_loaded(struct gf_work *work, const struct gf_loader *loader);

/* gf_search_load_keys - reads pairs of a part and a key up to the end. Returns the keys of one
 * part, and counts them in `count`, which must be 0. */
struct gf_bytes *gf_search_load_keys(struct gf_work *work, struct gf_loader *question,
                                     uint32_t own_part, uint32_t *count);
