/* A function library: its source text, and the functions that the text registers. All cores share
 * it, and count their references. It holds nothing of an interpreter. */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "core/list.h"
#include "core/ring.h"
#include "shards/execution/script_store/program.h"

/* A reference to a function is a reference to its library. */
struct gf_function {
    struct gf_program program;
    struct gf_bytes description; /* data NULL: none */
    struct gf_library *library;
};

/* Only the atomic fields change. */
struct gf_library {
    struct gf_bytes name;
    struct gf_bytes text;
    size_t size;                   /* bytes of its block */
    struct gf_function *functions; /* in the order of registration */
    uint32_t functions_count;
    /* Every run writes the count, so it shares no cache line with what runs read. */
    _Alignas(GF_CACHE_LINE) _Atomic uint32_t references;
};

/* gf_library_create - copies all texts, and ignores the code of the functions. The caller has the
 * first reference. */
struct gf_library *gf_library_create(struct gf_bytes name, struct gf_bytes text,
                                     const struct gf_lua_function *functions, uint32_t count);

static inline struct gf_library *gf_library_acquire(struct gf_library *library)
{
    atomic_fetch_add_explicit(&library->references, 1, memory_order_relaxed);
    return library;
}

/* gf_library_release - on any core. */
void gf_library_release(struct gf_library *library);

static inline struct gf_function *gf_function_of(struct gf_program *program)
{
    return gf_container(program, struct gf_function, program);
}
