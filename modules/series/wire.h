/* Small steps around savers and loaders, for values and for what commands tell each other. */
#pragma once

#include "core/buf.h"
#include "core/error.h"
#include "core/text.h"
#include "modules/keyspace/dump.h"

static inline struct gf_loader gf_series_loader(struct gf_bytes bytes)
{
    return (struct gf_loader){.at = bytes.data,
                              .end = bytes.size ? bytes.data + bytes.size : bytes.data};
}

/* gf_series_load_up_to - a larger number fails the loader, and gives 0. */
static inline int64_t gf_series_load_up_to(struct gf_loader *loader, int64_t max)
{
    uint64_t number = gf_load_u64(loader);

    if (number <= (uint64_t)max)
        return (int64_t)number;
    gf_loader_fail(loader);
    return 0;
}

static inline int64_t gf_series_load_time(struct gf_loader *loader)
{
    return gf_series_load_up_to(loader, INT64_MAX);
}

/* gf_series_flatten - moves the chain's bytes to the end of `buf`. false: there is no memory. */
static inline bool gf_series_flatten(struct gf_chain *chain, struct gf_buf *buf)
{
    bool has_room =
        !gf_chain_is_cut(chain) && gf_buf_try_reserve(buf, gf_chain_size(chain)) == GF_OK;

    gf_chain_seal(chain);
    for (const struct gf_chunk *chunk = chain->first; chunk && has_room; chunk = chunk->next)
        gf_buf_add(buf, gf_chunk_bytes(chunk));
    gf_chain_clear(chain);
    return has_room;
}
