/* Memory, and who holds how much of it. The only includer of mimalloc.
 *
 * Every block is accounted to a kind, on the core that allocates or frees it: a block may be freed
 * on another core (a lent partition does), so one core's figure can be negative and only the sum
 * over all cores means something.
 *
 * Anything whose size a client chose goes through gf_alloc_try and is refused, or has memory set
 * aside for it first (core/reserve.h). The other allocations draw on that reserve when the system
 * refuses them, and end the process when it is used up.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#ifndef __cplusplus
#include <stdatomic.h>
#endif

/*          name      what it holds */
#define GF_MEMORY_KINDS(X)                                                                         \
    X(DATA, data, "keys, values and their tables")                                                 \
    X(BUFFERS, buffers, "what clients send and have not read")                                     \
    X(LOG, log, "log entries not yet on disk")                                                     \
    X(SNAPSHOT, snapshot, "pre-images and snapshot blocks")                                        \
    X(OTHER, other, "everything else")

enum gf_memory_kind {
#define GF_MEMORY_KIND(name, lower, text) GF_MEMORY_##name,
    GF_MEMORY_KINDS(GF_MEMORY_KIND)
#undef GF_MEMORY_KIND
        GF_MEMORY_KINDS_COUNT
};

/* One core's account. Written by that core only (relaxed), read by any. */
struct gf_memory_account;
#ifndef __cplusplus /* which has no _Atomic; a module need not look inside */
struct gf_memory_account {
    _Alignas(64) _Atomic int64_t bytes[GF_MEMORY_KINDS_COUNT];
    _Atomic int64_t spare;   /* bytes of free blocks in pages of this core, booked nowhere; a recent
                            * figure */
    _Atomic int64_t outsize; /* of `bytes`: in single blocks that hold no data ... */
    size_t outsize_min;      /* ... and had at least this size when they were taken; 0: none has */
};
#endif

/* gf_memory_account_use - book this thread's allocations to `account` from now on; NULL books them
 * to a throw-away account. Returns the account used before. */
struct gf_memory_account *gf_memory_account_use(struct gf_memory_account *account);

/* gf_memory_add - book bytes that came from elsewhere (slab pages); negative when they go back. */
void gf_memory_add(enum gf_memory_kind kind, int64_t bytes);

/* gf_alloc - `size` bytes of anything, 16-byte aligned; panics when there is no memory. size 0 is
 * allowed. */
void *gf_alloc(enum gf_memory_kind kind, size_t size);
void *gf_alloc_zero(enum gf_memory_kind kind, size_t size);

/* gf_alloc_try - the same, but NULL when there is no memory: for sizes that a client chose. */
void *gf_alloc_try(enum gf_memory_kind kind, size_t size);

/* gf_alloc_aligned - alignment a power of two up to 4096, or a system page. Freed with gf_free. */
void *gf_alloc_aligned(enum gf_memory_kind kind, size_t size, size_t alignment);
/* gf_realloc_aligned - a block as gf_alloc_aligned gives it, which begins with the first `used`
 * bytes of `block`; NULL is fine for that. */
void *gf_realloc_aligned(enum gf_memory_kind kind, void *block, size_t used, size_t size,
                         size_t alignment);

/* gf_realloc_try - grow or shrink; NULL when there is no memory (the block is then untouched). */
void *gf_realloc_try(enum gf_memory_kind kind, void *block, size_t size);

/* gf_realloc_reserved - the same, but it draws on the reserve before it gives up. */
void *gf_realloc_reserved(enum gf_memory_kind kind, void *block, size_t size);

/* gf_alloc_zero_try - `size` zeroes, or NULL. gf_realloc_zero_try - grow a block, the first `used`
 * bytes of which hold something; the others are zeroes. Of a large block only what is touched takes
 * time. */
void *gf_alloc_zero_try(enum gf_memory_kind kind, size_t size);
void *gf_realloc_zero_try(enum gf_memory_kind kind, void *block, size_t used, size_t size);

/* gf_free - give back a block of that kind. gf_free(kind, NULL) is a no-op. Any thread. */
void gf_free(enum gf_memory_kind kind, void *block);

/* gf_memory_purge - give what this thread has freed back to the system. Without it that happens
 * when the thread next allocates or frees something, GF_MEMORY_KEPT_MS later; from
 * gf_memory_start on: once, before the first thread begins. */
#define GF_MEMORY_KEPT_MS 10000
void gf_memory_purge(void);
void gf_memory_start(void);

/* gf_memory_keep - the allocator may keep `size` bytes of this kind that this thread has freed;
 * what the thread frees beyond that goes back to the system at once. 0, the default: any amount.
 * Call it regularly: after a free beyond the limit all threads release at once, until this thread
 * frees within the limit or calls this. */
void gf_memory_keep(enum gf_memory_kind kind, size_t size);

/* gf_memory_tick - after much data beyond that limit, all threads go on releasing at once for three
 * ticks of this one. So a thread that has allocated the data can still give its pages back. */
void gf_memory_tick(void);

/* gf_alloc_size - bytes the block really occupies, at least what was asked for. */
size_t gf_alloc_size(const void *block);
