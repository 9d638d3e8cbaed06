/* core/alloc: every byte is booked where it is taken, and unbooked where it is returned. */
#include "core/alloc.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "core/extent.h"
#include "support/random.h"

static struct gf_memory_account account;

static void setup(void)
{
    gf_memory_account_use(&account);
}

TestSuite(alloc, .init = setup, .timeout = 10);

static int64_t held(const struct gf_memory_account *of, enum gf_memory_kind kind)
{
    return atomic_load(&of->bytes[kind]);
}

/* maxmemory is compared with these figures: they must be what blocks really occupy. */
Test(alloc, a_block_is_booked_with_its_real_size)
{
    void *block = gf_alloc(GF_MEMORY_DATA, 1000);

    cr_expect(gf_alloc_size(block) >= 1000);
    cr_expect(eq(i64, held(&account, GF_MEMORY_DATA), (int64_t)gf_alloc_size(block)));
    cr_expect(eq(i64, held(&account, GF_MEMORY_BUFFERS), 0));
    gf_free(GF_MEMORY_DATA, block);
    cr_expect(eq(i64, held(&account, GF_MEMORY_DATA), 0));
}

/* Callers keep int128 and pointers with tags in these blocks. */
Test(alloc, blocks_are_aligned_whatever_their_size)
{
    for (size_t size = 0; size < 200; size++) {
        void *block = gf_alloc_zero(GF_MEMORY_OTHER, size);

        cr_assert(block != NULL);
        cr_assert(eq(u64, (uint64_t)(uintptr_t)block % 16, 0), "size %zu", size);
        for (size_t i = 0; i < size; i++)
            cr_assert(eq(chr, ((char *)block)[i], 0));
        gf_free(GF_MEMORY_OTHER, block);
    }
    for (size_t alignment = 1; alignment <= 4096; alignment *= 2) {
        void *block = gf_alloc_aligned(GF_MEMORY_OTHER, 100, alignment);

        cr_assert(eq(u64, (uint64_t)(uintptr_t)block % alignment, 0));
        memset(block, 1, 100);
        gf_free(GF_MEMORY_OTHER, block);
    }
    cr_expect(eq(i64, held(&account, GF_MEMORY_OTHER), 0));
}

/* What is freed of them goes back to the system at once: a log takes and frees many megabytes a
 * second, and maxmemory counts what is resident. */
Test(alloc, large_aligned_blocks_are_extents_like_others)
{
    char *plain = gf_alloc(GF_MEMORY_LOG, 100000);
    char *aligned = gf_alloc_aligned(GF_MEMORY_LOG, 100000, 4096);

    cr_expect(eq(int, gf_extent_holds(aligned), gf_extent_holds(plain)));
    cr_expect(eq(u64, (uint64_t)(uintptr_t)aligned % 4096, 0));
    gf_free(GF_MEMORY_LOG, aligned);
    gf_free(GF_MEMORY_LOG, plain);
    cr_expect(eq(i64, held(&account, GF_MEMORY_LOG), 0));
}

Test(alloc, an_aligned_block_grows_with_what_it_holds)
{
    size_t sizes[] = {100, 5000, 20000, 50000, 3000000, 4000000, 10000};
    char *block = NULL;
    size_t used = 0;

    for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
        if (used > sizes[i])
            used = 0;
        block = gf_realloc_aligned(GF_MEMORY_LOG, block, used, sizes[i], 4096);
        cr_assert(eq(u64, (uint64_t)(uintptr_t)block % 4096, 0));
        cr_assert(ge(u64, gf_alloc_size(block), sizes[i]));
        for (size_t at = 0; at < used; at++)
            cr_assert(eq(chr, block[at], 'x'));
        used = sizes[i];
        memset(block, 'x', used);
    }
    gf_free(GF_MEMORY_LOG, block);
    cr_expect(eq(i64, held(&account, GF_MEMORY_LOG), 0));
}

/* Where the system counts what could be touched, extents are opened many megabytes at a time: when
 * that is refused, there may still be memory for one block. */
Test(alloc, an_aligned_block_grows_while_there_is_any_memory)
{
    char *warm = gf_alloc(GF_MEMORY_OTHER, 3000000); /* the allocator has more of that */
    char *block = gf_alloc_aligned(GF_MEMORY_LOG, 20000, 4096);
    struct rlimit limit = {.rlim_cur = 4096, .rlim_max = RLIM_INFINITY};

    /* mimalloc 3.0.1 maps a table when it first uses an address, and crashes if it cannot. */
    gf_free(GF_MEMORY_OTHER, gf_alloc(GF_MEMORY_OTHER, 3000000));
    memset(block, 'x', 20000);
    if (gf_extent_holds(block)) /* where there are any */
        cr_assert_eq(setrlimit(RLIMIT_DATA, &limit), 0);
    block = gf_realloc_aligned(GF_MEMORY_LOG, block, 20000, 3000000, 4096);
    cr_expect(eq(chr, block[19999], 'x'));
    gf_free(GF_MEMORY_LOG, block);
    gf_free(GF_MEMORY_OTHER, warm);
    cr_expect(eq(i64, held(&account, GF_MEMORY_LOG), 0));
}

/* A client may ask for more than there is; the server answers with an error and goes on. */
Test(alloc, an_impossible_size_is_refused_and_nothing_is_booked)
{
    char *block = gf_alloc_try(GF_MEMORY_DATA, 100);

    cr_assert(block != NULL);
    int64_t before = held(&account, GF_MEMORY_DATA);
    memset(block, 'x', 100);
    cr_expect(gf_alloc_try(GF_MEMORY_DATA, (size_t)1 << 60) == NULL);
    cr_expect(gf_realloc_try(GF_MEMORY_DATA, block, (size_t)1 << 60) == NULL);
    cr_expect(eq(i64, held(&account, GF_MEMORY_DATA), before));
    cr_expect(eq(chr, block[99], 'x'));
    gf_free(GF_MEMORY_DATA, block);
}

/* Internal allocations have no way to go on. */
Test(alloc, an_impossible_internal_size_ends_the_process, .signal = SIGABRT)
{
    (void)gf_alloc(GF_MEMORY_OTHER, (size_t)1 << 60);
}

/* Strings grow by APPEND: content stays, and the account follows in both directions. */
Test(alloc, realloc_keeps_content_and_account)
{
    struct test_random random = {.state = 9};
    unsigned char *block = NULL;
    size_t size = 0;

    for (int round = 0; round < 300; round++) {
        size_t resized = test_random_below(&random, 50000);
        size_t kept = size < resized ? size : resized;

        block = gf_realloc_try(GF_MEMORY_LOG, block, resized);
        cr_assert(block != NULL);
        for (size_t i = 0; i < kept; i++)
            cr_assert(block[i] == (unsigned char)i);
        for (size_t i = kept; i < resized; i++)
            block[i] = (unsigned char)i;
        size = resized;
        cr_assert(eq(i64, held(&account, GF_MEMORY_LOG), (int64_t)gf_alloc_size(block)));
    }
    gf_free(GF_MEMORY_LOG, block);
    cr_expect(eq(i64, held(&account, GF_MEMORY_LOG), 0));
}

/* Whatever was in the memory before: blocks come and go, and are full of ones when they go. */
Test(alloc, zeroes_are_behind_what_is_kept, .timeout = 60)
{
    struct test_random random = {.state = 5};
    unsigned char *blocks[8] = {0};
    size_t sizes[8] = {0};

    for (uint32_t step = 0; step < 400; step++) {
        uint64_t i = test_random_below(&random, 8);
        size_t before = blocks[i] ? sizes[i] : 0;
        size_t wrong = 0;
        size_t size = before + 1 + test_random_below(&random, step % 8 ? 40000 : 3000000);

        if (blocks[i] && test_random_below(&random, 3) == 0) {
            gf_free(GF_MEMORY_DATA, blocks[i]);
            blocks[i] = NULL;
            continue;
        }
        blocks[i] = blocks[i] ? gf_realloc_zero_try(GF_MEMORY_DATA, blocks[i], before, size)
                              : gf_alloc_zero_try(GF_MEMORY_DATA, size);
        for (size_t at = 0; at < size; at++)
            wrong += blocks[i][at] != (at < before);
        cr_assert_eq(wrong, 0);
        memset(blocks[i], 1, gf_alloc_size(blocks[i]));
        sizes[i] = size;
    }
    for (uint32_t i = 0; i < 8; i++)
        gf_free(GF_MEMORY_DATA, blocks[i]);
}

/* A partition is lent with its blocks: only the sum of the accounts means something. */
Test(alloc, a_block_freed_elsewhere_leaves_the_sum_right)
{
    struct gf_memory_account other = {0};
    void *block = gf_alloc(GF_MEMORY_DATA, 64);

    cr_expect(gf_memory_account_use(&other) == &account);
    gf_free(GF_MEMORY_DATA, block);
    cr_expect(held(&other, GF_MEMORY_DATA) < 0);
    cr_expect(eq(i64, held(&other, GF_MEMORY_DATA) + held(&account, GF_MEMORY_DATA), 0));
}

/* Threads that are no core allocate, too. */
Test(alloc, without_an_account_nothing_is_booked)
{
    gf_memory_account_use(NULL);
    gf_free(GF_MEMORY_DATA, gf_alloc(GF_MEMORY_DATA, 64));
    gf_memory_add(GF_MEMORY_DATA, 4711);
    cr_expect(gf_memory_account_use(&account) == NULL);
    cr_expect(eq(i64, held(&account, GF_MEMORY_DATA), 0));
    gf_memory_add(GF_MEMORY_DATA, 4711);
    cr_expect(eq(i64, held(&account, GF_MEMORY_DATA), 4711));
}

/* Half-built structures free what they have. */
Test(alloc, freeing_nothing_is_fine)
{
    gf_free(GF_MEMORY_DATA, NULL);
    cr_expect(eq(sz, gf_alloc_size(NULL), 0));
    cr_expect(eq(i64, held(&account, GF_MEMORY_DATA), 0));
}

/* A sanitizer has an allocator of its own. */
#if !defined(__SANITIZE_THREAD__) && !defined(__SANITIZE_ADDRESS__)
#define BLOCKS_COUNT 64000
#define BLOCK_SIZE 1000

static int64_t resident_size(void)
{
    FILE *file = fopen("/proc/self/statm", "re");
    long pages = 0;

    cr_assert_not_null(file);
    cr_assert_eq(fscanf(file, "%*s %ld", &pages), 1);
    fclose(file);
    return pages * sysconf(_SC_PAGESIZE);
}

/* A few blocks stay, so that the allocator cannot drop whole segments. Then comes a tick. */
static void *free_most(void *argument)
{
    void **blocks = argument;

    gf_memory_keep(GF_MEMORY_DATA, 1 << 20);
    for (size_t i = 0; i < BLOCKS_COUNT; i++) {
        if (i % 4000 != 0)
            gf_free(GF_MEMORY_DATA, blocks[i]);
    }
    gf_memory_keep(GF_MEMORY_DATA, 1 << 20);
    gf_memory_tick();
    return NULL;
}

/* A visitor allocates for a sleeping core, which frees. A cache would evict for what stays. */
Test(alloc, data_that_another_thread_frees_returns_to_the_system)
{
    static void *blocks[BLOCKS_COUNT];
    pthread_t thread;
    int64_t full_size;

    gf_memory_start();
    for (size_t i = 0; i < BLOCKS_COUNT; i++)
        blocks[i] = memset(gf_alloc(GF_MEMORY_DATA, BLOCK_SIZE), 1, BLOCK_SIZE);
    full_size = resident_size();
    cr_assert_eq(pthread_create(&thread, NULL, free_most, blocks), 0);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    gf_free(GF_MEMORY_OTHER, gf_alloc(GF_MEMORY_OTHER, 20000)); /* it looks at its pages */
    gf_memory_purge();
    cr_expect_gt(full_size - resident_size(), BLOCKS_COUNT * BLOCK_SIZE / 4 * 3);
}
#endif
