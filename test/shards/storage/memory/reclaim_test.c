/* Blocks that a visitor has allocated, and that their owner frees. A cache would evict keys for the
 * pages that stay. */
#include "shards/storage/memory/reclaim.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <string.h>

#include "core/pages.h"
#include "support/pair_fixture.h"

#define BLOCKS_COUNT 32000
#define BLOCK_SIZE 1000
#define PAGES_COUNT (BLOCKS_COUNT * 1024 / GF_PAGE_SIZE)

static void *blocks[BLOCKS_COUNT];

/* Returns the bytes that go back to the system. */
static int64_t visitor_tick(void)
{
    int64_t before = (int64_t)node.driver->ops->resident_size(node.driver);

    gf_reclaim_visited(node_enter(&node, 0));
    (void)node_enter(&node, 1);
    return before - (int64_t)node.driver->ops->resident_size(node.driver);
}

static void setup(void)
{
    gf_memory_start();
    node_start(&node, 2, NULL);
    node_worker(&node, 0)->core->has_visited = true;
    (void)node_enter(&node, 1);
    for (size_t i = 0; i < BLOCKS_COUNT; i++)
        blocks[i] = memset(gf_alloc(GF_MEMORY_DATA, BLOCK_SIZE), 1, BLOCK_SIZE);
    (void)visitor_tick();
}

static void teardown(void)
{
    node_end(&node);
}

TestSuite(reclaim, .init = setup, .fini = teardown, .timeout = 60);

static void *owner_run(void *argument)
{
    size_t spared_every = *(const size_t *)argument;

    (void)gf_memory_account_use(&node_worker(&node, 1)->core->memory);
    for (size_t i = 0; i < BLOCKS_COUNT; i++) {
        if (spared_every > 0 && i % spared_every == 0)
            continue;
        gf_free(GF_MEMORY_DATA, blocks[i]);
        blocks[i] = NULL;
    }
    return NULL;
}

static void owner_free(size_t spared_every)
{
    pthread_t thread;

    cr_assert_eq(pthread_create(&thread, NULL, owner_run, &spared_every), 0);
    cr_assert_eq(pthread_join(thread, NULL), 0);
}

Test(reclaim, each_purge_needs_a_loss_of_its_own)
{
    const int64_t *peak = &node_worker(&node, 0)->maxmemory.visited_peak;

    cr_expect_gt(*peak, BLOCKS_COUNT * BLOCK_SIZE / 2);
    owner_free(0);
    (void)visitor_tick();
    cr_expect_lt(*peak, BLOCKS_COUNT * BLOCK_SIZE / 16);
}

/* A sanitizer has an allocator of its own. */
#if !defined(__SANITIZE_THREAD__) && !defined(__SANITIZE_ADDRESS__)
Test(reclaim, new_keys_do_not_hide_what_was_freed)
{
    static void *pages[PAGES_COUNT];

    for (size_t i = 0; i < PAGES_COUNT; i++)
        pages[i] = gf_pages_take(node.server.pages);
    gf_memory_add(GF_MEMORY_DATA, (int64_t)PAGES_COUNT * GF_PAGE_SIZE);
    owner_free(0);
    cr_expect_gt(visitor_tick(), BLOCKS_COUNT * BLOCK_SIZE / 2);
    gf_memory_add(GF_MEMORY_DATA, -(int64_t)PAGES_COUNT * GF_PAGE_SIZE);
    for (size_t i = 0; i < PAGES_COUNT; i++)
        gf_pages_give(node.server.pages, pages[i]);
}

Test(reclaim, last_elements_of_a_big_value_bring_its_pages_back)
{
    node_worker(&node, 1)->maxmemory.retired = 1;
    owner_free(32);
    (void)visitor_tick();
    owner_free(0);
    node_worker(&node, 1)->maxmemory.retired = 0;
    cr_expect_gt(visitor_tick(), BLOCKS_COUNT * BLOCK_SIZE / 2);
}
#endif
