/* What the formats between nodes add to the numbers and texts of modules/keyspace/dump.h. */
#pragma once

#include "core/buf.h"
#include "core/text.h"
#include "modules/keyspace/dump.h"

/* gf_buf_take_chain - appends the chain's bytes, and empties it. */
static inline void gf_buf_take_chain(struct gf_buf *buf, struct gf_chain *chain)
{
    gf_chain_seal(chain);
    for (const struct gf_chunk *chunk = chain->first; chunk; chunk = chunk->next)
        gf_buf_add(buf, gf_chunk_bytes(chunk));
    gf_chain_clear(chain);
}

static inline struct gf_loader gf_loader_of(struct gf_bytes bytes)
{
    return (struct gf_loader){.at = bytes.data, .end = bytes.data + bytes.size};
}

/* gf_loader_is_done - all bytes were read, and were right. */
static inline bool gf_loader_is_done(const struct gf_loader *loader)
{
    return gf_loader_ok(loader) && loader->at == loader->end;
}

/* gf_load_up_to - a larger number fails the loader, and gives 0. */
static inline uint64_t gf_load_up_to(struct gf_loader *loader, uint64_t max)
{
    uint64_t value = gf_load_u64(loader);

    if (value <= max)
        return value;
    gf_loader_fail(loader);
    return 0;
}
