/* The text and SHA of one script. All cores share it, and count their references. */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "core/list.h"
#include "core/ring.h"
#include "shards/execution/script_store/program.h"

/* Only the atomic fields change. */
struct gf_script_text {
    struct gf_program program;
    struct gf_bytes text;  /* behind this struct */
    uint64_t text_hash;    /* gf_hash64 under the server's seed */
    _Atomic uint64_t used; /* gf_script_cache.clock at its last use on any core */
    char sha[GF_SHA_TEXT_SIZE];
    /* Every run writes the count, so it shares no cache line with what runs read. */
    _Alignas(GF_CACHE_LINE) _Atomic uint32_t references;
};

/* gf_script_text_create - copies the text. The caller has the first reference. */
struct gf_script_text *gf_script_text_create(struct gf_bytes text, uint64_t text_hash,
                                             uint32_t flags);

static inline struct gf_script_text *gf_script_text_acquire(struct gf_script_text *script)
{
    atomic_fetch_add_explicit(&script->references, 1, memory_order_relaxed);
    return script;
}

/* gf_script_text_release - on any core. Accepts NULL. */
void gf_script_text_release(struct gf_script_text *script);

static inline struct gf_script_text *gf_script_text_of(struct gf_program *program)
{
    return gf_container(program, struct gf_script_text, program);
}
