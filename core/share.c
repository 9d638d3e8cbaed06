/* Counts the holders of a shared block. See share.h. */
#include "core/share.h"

#include <stdatomic.h>

#include "core/alloc.h"
#include "core/assert.h"

struct gf_share {
    _Atomic size_t holders; /* the readers, and the owner until it abandons the block */
    char *block;
};

struct gf_share *gf_share_create(char *block)
{
    struct gf_share *share = gf_alloc_try(GF_MEMORY_OTHER, sizeof(*share));

    if (!share)
        return NULL;
    atomic_init(&share->holders, 1);
    share->block = block;
    return share;
}

/* Acquire: what the last reader has read comes before what the owner writes next. */
bool gf_share_has_readers(const struct gf_share *share)
{
    return atomic_load_explicit(&share->holders, memory_order_acquire) > 1;
}

void gf_share_destroy(struct gf_share *share)
{
    GF_ASSERT(!gf_share_has_readers(share));
    gf_free(GF_MEMORY_OTHER, share);
}

static void share_leave(struct gf_share *share)
{
    if (atomic_fetch_sub_explicit(&share->holders, 1, memory_order_acq_rel) > 1)
        return;
    /* The owner has unbooked the block already, and gf_free does so again. */
    gf_memory_add(GF_MEMORY_DATA, (int64_t)gf_alloc_size(share->block));
    gf_free(GF_MEMORY_DATA, share->block);
    gf_free(GF_MEMORY_OTHER, share);
}

void gf_share_abandon(struct gf_share *share)
{
    gf_memory_add(GF_MEMORY_DATA, -(int64_t)gf_alloc_size(share->block));
    share_leave(share);
}

const char *gf_share_acquire(struct gf_share *share, size_t size)
{
    atomic_fetch_add_explicit(&share->holders, 1, memory_order_relaxed);
    gf_memory_add(GF_MEMORY_BUFFERS, (int64_t)size);
    return share->block;
}

void gf_share_release(struct gf_share *share, size_t size)
{
    share_leave(share);
    gf_memory_add(GF_MEMORY_BUFFERS, -(int64_t)size);
}
