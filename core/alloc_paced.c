/* Only the part of an extent that has been used before needs clearing. */
#include "core/alloc_paced.h"

#include <string.h>

#include "core/extent.h"

#define CLEARED_AT_ONCE 65536u /* bytes */

void *gf_alloc_zero_paced(enum gf_memory_kind kind, size_t size, struct gf_pace *pace)
{
    char *block = gf_alloc_try(kind, size);

    if (!block)
        return NULL;
    if (gf_extent_holds(block) && gf_extent_clean_offset(block) < size)
        size = gf_extent_clean_offset(block);
    for (; size > CLEARED_AT_ONCE; size -= CLEARED_AT_ONCE) {
        memset(block + size - CLEARED_AT_ONCE, 0, CLEARED_AT_ONCE);
        gf_pace_step(pace, CLEARED_AT_ONCE / GF_PACE_STEP_SIZE);
    }
    return memset(block, 0, size);
}
