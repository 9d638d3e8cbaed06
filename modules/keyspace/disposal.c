/* Notes the type around each call. See disposal.h. */
#include "modules/keyspace/disposal.h"

#include <stdatomic.h>

/* tidy: allow mutable - a handler gets no argument */
static _Thread_local const struct gf_type *volatile freeing;

/* tidy: allow mutable - it follows from crashes, which are of the whole process */
static _Atomic uint32_t leaked_types;

static bool is_leaked(const struct gf_type *type)
{
    return atomic_load_explicit(&leaked_types, memory_order_relaxed) >> type->id & 1;
}

void gf_disposal_free(const struct gf_type *type, void *value)
{
    freeing = type;
    if (!is_leaked(type))
        type->free(value);
    freeing = NULL;
}

bool gf_disposal_free_slice(const struct gf_type *type, void *value, uint64_t budget)
{
    bool is_gone;

    freeing = type;
    is_gone = is_leaked(type) || type->free_slice(value, budget);
    freeing = NULL;
    return is_gone;
}

const struct gf_type *gf_disposal_type(void)
{
    return freeing;
}

void gf_disposal_leak(uint32_t types)
{
    atomic_store(&leaked_types, types);
}

bool gf_disposal_leaks(void)
{
    return atomic_load(&leaked_types) != 0;
}
