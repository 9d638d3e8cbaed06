/* Which core this thread makes turns for. A file of its own, never to be inlined (visit.h). */
#include "core/core.h"

/* Written by gf_core_enter only. It is what gf_core_assert_here compares with, so it cannot be a
 * parameter. */
static _Thread_local struct gf_core *here;

struct gf_core *gf_core_here(void)
{
    return here;
}

void gf_core_enter(struct gf_core *core)
{
    here = core;
    gf_memory_account_use(core ? &core->memory : NULL);
}
