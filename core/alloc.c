/* Blocks from mimalloc, and the account of the thread that takes or returns them.
 *
 * A block is booked with the size it really occupies, asked from the allocator both when it is
 * taken and when it is returned, so that no header is needed and the two always agree.
 *
 * An account has one writer, its core's thread: a relaxed load and a relaxed store book a block,
 * and a locked read-modify-write (20 times as dear) is not needed. Readers may see a figure that
 * is a few blocks old.
 *
 * What clients make large (values, requests, replies, batches of the log) is an extent
 * (core/extent.h): the allocator would keep its memory, and its share of what is resident could not
 * be bounded.
 *
 * mimalloc keeps the memory of an empty page for a delay, and after that until the thread happens
 * to use the same segment again, which may be never; mi_collect does not release it either. Without
 * a delay it makes a system call for every page that becomes empty. So each thread counts the bytes
 * that it has freed and not taken again, and the delay is switched off while a thread frees beyond
 * its allowance (gf_memory_keep).
 *
 * With GF_SYSTEM_ALLOC all blocks come from the C library, where a sanitizer can watch them.
 */
#include "core/alloc.h"

#include <stdbool.h>
#include <string.h>
#include <sys/prctl.h>

#ifdef GF_SYSTEM_ALLOC
#include <malloc.h>
#include <stdlib.h>
#else
#include <mimalloc.h>
#endif

#include "core/assert.h"
#include "core/defrag.h"
#include "core/extent.h"
#include "core/pages.h"
#include "core/reserve.h"

#define BLOCK_SIZE_MIN 16  /* smaller blocks would not be 16-byte aligned */
#define BLOCK_ALIGNMENT 16 /* what mimalloc and glibc give from BLOCK_SIZE_MIN on */
#define JUNK 0xa5
#define JUNK_SIZE_MAX 4096 /* bytes at the start of a block */

/* The account of this thread's core; NULL books nothing. Thread-local and not an argument because a
 * block may be returned anywhere, by code that knows no core. */
static _Thread_local struct gf_memory_account *account_here;

#define SHED_SIZE_MIN (1 << 20)
#define SHED_TICKS 3 /* every other thread has a whole tick in between */

/* What this thread has freed in the allocator. By kind, so that buffers which come and go do not
 * hide that the data shrinks. */
struct slack {
    int64_t size[GF_MEMORY_KINDS_COUNT];     /* bytes freed and not taken again, up to ... */
    int64_t size_max[GF_MEMORY_KINDS_COUNT]; /* ... the allowance; 0: there is no limit */
    int64_t alarm[GF_MEMORY_KINDS_COUNT]; /* a free that brings `size` above it calls slack_alarm */
    bool is_releasing;                    /* this thread has switched the delay off */
    int64_t shed_size;   /* bytes of data beyond the allowance, since the last tick */
    uint32_t shed_ticks; /* for so many more, this thread leaves the delay off */
};

static _Thread_local struct slack slack_here;

#ifdef GF_SYSTEM_ALLOC

#define BLOCK_SIZE_MAX ((size_t)1 << 39) /* sanitizers end the process above 2^40 bytes */

static void *block_take(size_t size)
{
    return size <= BLOCK_SIZE_MAX ? malloc(size) : NULL;
}

static void *block_take_zero(size_t size)
{
    return size <= BLOCK_SIZE_MAX ? calloc(1, size) : NULL;
}

static void *block_take_aligned(size_t size, size_t alignment)
{
    void *block = NULL;

    if (size > BLOCK_SIZE_MAX)
        return NULL;
    return posix_memalign(&block, alignment, size) == 0 ? block : NULL;
}

static void *block_resize(void *block, size_t size)
{
    return size <= BLOCK_SIZE_MAX ? realloc(block, size) : NULL;
}

static void block_return(void *block)
{
    free(block);
}

static size_t block_size(const void *block)
{
    return malloc_usable_size((void *)block);
}

static bool size_is_extent(enum gf_memory_kind kind, size_t size)
{
    (void)kind;
    (void)size;
    return false;
}

static void release_switch(bool on)
{
    (void)on;
}

/* A sanitizer has its own malloc. That of glibc is never set up then, and two threads that trim it
 * at the same moment crash in setting it up. */
void gf_memory_purge(void)
{
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
    (void)malloc_trim(0);
#endif
}

void gf_memory_start(void)
{
}

#else

#define PLAIN_ALIGNMENT_MAX 64u

/* mimalloc 2.1.2 renamed the delay, and multiplies it for the memory of arenas. */
#define MIMALLOC_PURGES (MI_MALLOC_VERSION >= 212)
#if MIMALLOC_PURGES
#define OPTION_DELAY mi_option_purge_delay
#else
#define OPTION_DELAY mi_option_decommit_delay
#endif

static bool size_is_extent(enum gf_memory_kind kind, size_t size)
{
    return size >= GF_EXTENT_SIZE_MIN && size <= GF_EXTENT_SIZE_MAX && kind != GF_MEMORY_OTHER;
}

static void *block_take(size_t size)
{
    return mi_malloc(size);
}

static void *block_take_zero(size_t size)
{
    return mi_zalloc(size);
}

/* mimalloc 2.0 takes a larger block unless a free one is at hand, so the accounts would depend on
 * what was freed before. Its plain blocks of whole cache lines are aligned anyway. */
static void *block_take_aligned(size_t size, size_t alignment)
{
    void *block =
        alignment <= PLAIN_ALIGNMENT_MAX && size % alignment == 0 ? mi_malloc(size) : NULL;

    if (block && (uintptr_t)block % alignment == 0)
        return block;
    mi_free(block);
    return mi_malloc_aligned(size, alignment);
}

static void *block_resize(void *block, size_t size)
{
    return mi_realloc(block, size);
}

static void block_return(void *block)
{
    mi_free(block);
}

static size_t block_size(const void *block)
{
    return mi_usable_size(block);
}

/* tidy: allow mutable - mimalloc has one delay for the whole process */
static struct {
    _Atomic uint32_t threads; /* that have switched it off */
    long ms;                  /* while none has; written before the first thread begins */
} delay = {.ms = GF_MEMORY_KEPT_MS};

static void release_switch(bool on)
{
    if (on) {
        atomic_fetch_add(&delay.threads, 1);
    } else if (atomic_fetch_sub(&delay.threads, 1) == 1) {
        mi_option_set(OPTION_DELAY, delay.ms);
        atomic_thread_fence(memory_order_seq_cst); /* another thread may have begun meanwhile */
    }
    if (atomic_load(&delay.threads) > 0)
        mi_option_set(OPTION_DELAY, 0);
}

void gf_memory_purge(void)
{
    release_switch(true);
    mi_collect(true);
    release_switch(false);
}

/* Each piece that goes back is a system call, up to a hundred in a row: while millions of blocks
 * are freed, others would wait for 10 ms (bench/beside). Later, the pieces have grown together. The
 * environment's MIMALLOC_PURGE_DELAY (before 2.1.2: MIMALLOC_DECOMMIT_DELAY) has precedence. */
void gf_memory_start(void)
{
#if MIMALLOC_PURGES
    mi_option_set_default(mi_option_arena_purge_mult, 1);
#endif
    mi_option_set_default(OPTION_DELAY, GF_MEMORY_KEPT_MS);
    delay.ms = mi_option_get(OPTION_DELAY);
    /* With pages of 16 or 64 KiB, a huge one has 32 or 512 MiB. No chunk is that large, and the
     * kernel would put one behind the first small block of each thread. */
    if (gf_system_page_size() > GF_PAGE_SIZE)
        (void)prctl(PR_SET_THP_DISABLE, 1ul, 0ul, 0ul, 0ul); /* a wish */
}

#endif

static size_t size_round(size_t size)
{
    return size < BLOCK_SIZE_MIN ? BLOCK_SIZE_MIN : size;
}

struct gf_memory_account *gf_memory_account_use(struct gf_memory_account *account)
{
    struct gf_memory_account *before = account_here;

    account_here = account;
    return before;
}

void gf_memory_add(enum gf_memory_kind kind, int64_t bytes)
{
    struct gf_memory_account *account = account_here;
    int64_t held;

    if (!account)
        return;
    held = atomic_load_explicit(&account->bytes[kind], memory_order_relaxed);
    atomic_store_explicit(&account->bytes[kind], held + bytes, memory_order_relaxed);
}

/* While the thread is releasing, every free asks whether it still has to. */
static void slack_set_releasing(bool is_releasing)
{
    if (slack_here.is_releasing != is_releasing)
        release_switch(is_releasing);
    slack_here.is_releasing = is_releasing;
    for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++)
        slack_here.alarm[kind] = is_releasing ? 0 : slack_here.size_max[kind];
}

/* Another thread may have allocated the data. Its pages are then freed only when that thread next
 * looks at them, and with the delay of that moment. No purge gets at them afterwards. */
static void slack_shed(int64_t size)
{
    slack_here.shed_size += size;
    if (slack_here.shed_size < SHED_SIZE_MIN)
        return;
    if (slack_here.shed_ticks == 0)
        release_switch(true);
    slack_here.shed_ticks = SHED_TICKS;
}

void gf_memory_release_at_once(bool on)
{
    release_switch(on);
}

void gf_memory_tick(void)
{
    slack_here.shed_size = 0;
    if (slack_here.shed_ticks > 0 && --slack_here.shed_ticks == 0)
        release_switch(false);
}

static __attribute__((noinline)) void slack_alarm(enum gf_memory_kind kind)
{
    int64_t size_max = slack_here.size_max[kind];
    bool is_over = size_max > 0 && slack_here.size[kind] > size_max;

    if (is_over && kind == GF_MEMORY_DATA)
        slack_shed(slack_here.size[kind] - size_max);
    if (is_over)
        slack_here.size[kind] = size_max;
    if (is_over != slack_here.is_releasing)
        slack_set_releasing(is_over);
}

void gf_memory_keep(enum gf_memory_kind kind, size_t size)
{
    slack_here.size_max[kind] = (int64_t)size;
    slack_set_releasing(false);
}

static void *refusal(void)
{
    gf_reserve_note_refusal();
    return NULL;
}

/* Book a block just taken from the allocator, if there was memory for it. */
static inline void *block_booked(enum gf_memory_kind kind, void *block)
{
    int64_t size;
    int64_t slack;

    if (GF_UNLIKELY(block == NULL))
        return refusal();
    size = (int64_t)block_size(block);
    slack = slack_here.size[kind] - size;
    slack_here.size[kind] = slack > 0 ? slack : 0;
    gf_memory_add(kind, size);
    return block;
}

/* The reverse, before the block goes back. */
static inline void block_unbook(enum gf_memory_kind kind, const void *block)
{
    int64_t size = (int64_t)block_size(block);

    gf_memory_add(kind, -size);
    slack_here.size[kind] += size;
    if (GF_UNLIKELY(slack_here.size[kind] > slack_here.alarm[kind]))
        slack_alarm(kind);
}

/* What is in a new block is nobody's to count on. Fresh memory is all zeros, which hides that
 * somebody does: builds that check structures see something else. */
static void *block_spoiled(void *block, size_t size)
{
#ifdef GF_VERIFY_ENABLED
    if (block)
        memset(block, JUNK, size < JUNK_SIZE_MAX ? size : JUNK_SIZE_MAX);
#else
    (void)size;
#endif
    return block;
}

/* The second attempt at a block that must not fail. */
static __attribute__((noinline)) void *block_draw(enum gf_memory_kind kind, size_t size,
                                                  size_t alignment)
{
    void *block;

    gf_reserve_open();
    block = block_take_aligned(size_round(size), alignment);
    gf_reserve_close();
    if (!block)
        gf_reserve_give_up(size);
    return block_booked(kind, block_spoiled(block, size));
}

static void outsize_add(int64_t bytes)
{
    if (account_here)
        atomic_fetch_add_explicit(&account_here->outsize, bytes, memory_order_relaxed);
}

/* The mark says that the extent is in the `outsize` of an account. */
static void extent_book(enum gf_memory_kind kind, void *extent)
{
    size_t size = gf_extent_size(extent);
    size_t size_min = account_here ? account_here->outsize_min : 0;
    bool is_outsize = kind != GF_MEMORY_DATA && size_min > 0 && size >= size_min;

    gf_extent_mark(extent, is_outsize);
    if (is_outsize)
        outsize_add((int64_t)size);
    gf_memory_add(kind, (int64_t)size);
}

static void extent_unbook(enum gf_memory_kind kind, size_t size, bool is_outsize)
{
    gf_memory_add(kind, -(int64_t)size);
    if (is_outsize)
        outsize_add(-(int64_t)size);
}

/* A booked extent, or a block of the allocator when there are no addresses for one. */
static __attribute__((noinline)) void *large_take(enum gf_memory_kind kind, size_t size,
                                                  size_t alignment)
{
    void *extent = gf_extent_take(size);

    if (!extent)
        return block_booked(kind, block_spoiled(block_take_aligned(size, alignment), size));
    extent_book(kind, extent);
    return extent;
}

static inline __attribute__((always_inline)) void *any_take(enum gf_memory_kind kind, size_t size)
{
    if (GF_UNLIKELY(size_is_extent(kind, size)))
        return large_take(kind, size, BLOCK_ALIGNMENT);
    return block_booked(kind, block_spoiled(block_take(size_round(size)), size));
}

void *gf_alloc_try(enum gf_memory_kind kind, size_t size)
{
    return any_take(kind, size);
}

void *gf_alloc(enum gf_memory_kind kind, size_t size)
{
    void *block = any_take(kind, size);

    return GF_LIKELY(block != NULL) ? block : block_draw(kind, size, BLOCK_ALIGNMENT);
}

void *gf_alloc_zero(enum gf_memory_kind kind, size_t size)
{
    void *block = block_booked(kind, block_take_zero(size_round(size)));

    return GF_LIKELY(block != NULL) ? block
                                    : memset(block_draw(kind, size, BLOCK_ALIGNMENT), 0, size);
}

void *gf_alloc_aligned(enum gf_memory_kind kind, size_t size, size_t alignment)
{
    void *block = NULL;

    GF_ASSERT(alignment != 0);
    GF_ASSERT((alignment & (alignment - 1)) == 0);
    GF_ASSERT(alignment <= GF_PAGE_SIZE || alignment == gf_system_page_size());

    if (alignment < BLOCK_ALIGNMENT)
        alignment = BLOCK_ALIGNMENT;
    if (size_is_extent(kind, size))
        block = large_take(kind, size, alignment);
    else
        block = block_booked(kind,
                             block_spoiled(block_take_aligned(size_round(size), alignment), size));
    return GF_LIKELY(block != NULL) ? block : block_draw(kind, size, alignment);
}

void *gf_realloc_aligned(enum gf_memory_kind kind, void *block, size_t used, size_t size,
                         size_t alignment)
{
    void *resized = NULL;

    GF_ASSERT(used <= gf_alloc_size(block));
    GF_ASSERT(used <= size);

    if (used == 0) {
        gf_free(kind, block); /* first: the two need not be there at once */
        return gf_alloc_aligned(kind, size, alignment);
    }
    /* Extents begin with a page, and often grow where they are. */
    if (gf_extent_holds(block) && size_is_extent(kind, size))
        resized = gf_realloc_try(kind, block, size);
    if (resized)
        return resized;
    resized = gf_alloc_aligned(kind, size, alignment);
    memcpy(resized, block, used);
    gf_free(kind, block);
    return resized;
}

/* From an extent to none, or the other way. */
static void *block_convert(enum gf_memory_kind kind, void *block, size_t size)
{
    void *converted = gf_alloc_try(kind, size);
    size_t size_before = gf_alloc_size(block);

    if (converted) {
        memcpy(converted, block, size_before < size ? size_before : size);
        gf_free(kind, block);
    }
    return converted;
}

static void *extent_resize(enum gf_memory_kind kind, void *extent, size_t size)
{
    size_t size_before = gf_extent_size(extent);
    bool was_outsize = gf_extent_is_marked(extent);
    void *resized = gf_extent_resize(extent, size);

    if (!resized)
        return refusal();
    extent_unbook(kind, size_before, was_outsize);
    extent_book(kind, resized);
    return resized;
}

void *gf_alloc_zero_try(enum gf_memory_kind kind, size_t size)
{
    return gf_realloc_zero_try(kind, NULL, 0, size);
}

void *gf_realloc_zero_try(enum gf_memory_kind kind, void *block, size_t used, size_t size)
{
    size_t dirty = gf_alloc_size(block); /* all of it may have been copied */
    char *resized = gf_realloc_try(kind, block, size);

    if (!resized)
        return NULL;
    if (!gf_extent_holds(resized))
        dirty = size;
    else if (dirty < gf_extent_clean_offset(resized))
        dirty = gf_extent_clean_offset(resized);
    if (dirty > size)
        dirty = size;
    if (dirty > used)
        memset(resized + used, 0, dirty - used);
    return resized;
}

void *gf_realloc_try(enum gf_memory_kind kind, void *block, size_t size)
{
    int64_t size_before;
    void *resized;

    if (!block)
        return gf_alloc_try(kind, size);
    if (gf_extent_holds(block) != size_is_extent(kind, size))
        return block_convert(kind, block, size);
    if (size_is_extent(kind, size))
        return extent_resize(kind, block, size);
    size_before = (int64_t)block_size(block);
    resized = block_resize(block, size_round(size));
    if (GF_UNLIKELY(resized == NULL))
        return refusal();
    gf_memory_add(kind, -size_before);
    slack_here.size[kind] += size_before;
    return block_booked(kind, resized);
}

void *gf_realloc_reserved(enum gf_memory_kind kind, void *block, size_t size)
{
    void *resized = gf_realloc_try(kind, block, size);

    if (GF_LIKELY(resized != NULL))
        return resized;
    gf_reserve_open();
    resized = gf_realloc_try(kind, block, size);
    if (!resized && gf_extent_holds(block)) /* a larger slot may count for twice the size */
        resized = block_convert(kind, block, size);
    gf_reserve_close();
    return resized;
}

void gf_free(enum gf_memory_kind kind, void *block)
{
    if (!block)
        return;
    if (GF_UNLIKELY(gf_extent_holds(block))) {
        extent_unbook(kind, gf_extent_size(block), gf_extent_is_marked(block));
        gf_extent_give(block);
        return;
    }
    block_unbook(kind, block);
    block_return(block);
}

size_t gf_alloc_size(const void *block)
{
    if (!block)
        return 0;
    return GF_UNLIKELY(gf_extent_holds(block)) ? gf_extent_size(block) : block_size(block);
}
