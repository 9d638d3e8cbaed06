/* Pages, and what their chunks take from the system. */
#include "core/pages.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#define PAGES 2000u /* of four chunks */

/* A start takes pages in a hurry, and they are like any others afterwards. */
Test(pages, taken_in_a_hurry_are_given_back_one_by_one)
{
    struct gf_pages *pages = gf_pages_create();
    static void *taken[PAGES];

    for (uint32_t i = 0; i < PAGES; i++) {
        gf_pages_hurry(pages, i < PAGES / 2);
        taken[i] = gf_pages_take(pages);
        cr_assert_not_null(taken[i]);
        memset(taken[i], (int)i, GF_PAGE_SIZE);
    }
    gf_pages_check(pages);
    cr_assert_eq(gf_pages_used_size(pages), PAGES * (size_t)GF_PAGE_SIZE);
    for (uint32_t i = 0; i < PAGES; i += 2)
        gf_pages_give(pages, taken[i]);
    while (gf_pages_trim(pages))
        gf_pages_check(pages);
    for (uint32_t i = 1; i < PAGES; i += 2) {
        cr_assert_eq(*(unsigned char *)taken[i], (unsigned char)i);
        gf_pages_give(pages, taken[i]);
    }
    gf_pages_check(pages);
    gf_pages_destroy(pages);
}

/* Bytes with memory behind them, in the chunks that these pages lie in. */
static size_t chunks_resident_size(void *const taken[PAGES])
{
    size_t page_size = (size_t)sysconf(_SC_PAGESIZE), size = 0;
    unsigned char is_resident[GF_PAGES_CHUNK_COUNT];
    char *before = NULL;

    for (uint32_t i = 0; i < PAGES; i++) {
        char *chunk = (char *)taken[i] - (uintptr_t)taken[i] % GF_PAGES_CHUNK_SIZE;

        if (chunk == before)
            continue;
        cr_assert_eq(mincore(chunk, GF_PAGES_CHUNK_SIZE, is_resident), 0);
        for (size_t page = 0; page < GF_PAGES_CHUNK_SIZE / page_size; page++)
            size += (is_resident[page] & 1) * page_size;
        before = chunk;
    }
    return size;
}

/* maxmemory relies on the figure, also where a page in use holds a larger page of the system. */
Test(pages, held_is_what_the_system_has_given)
{
    struct gf_pages *pages = gf_pages_create();
    static void *taken[PAGES];

    cr_assert_eq(prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0), 0);
    for (uint32_t i = 0; i < PAGES; i++)
        taken[i] = memset(gf_pages_take(pages), 1, GF_PAGE_SIZE);
    for (uint32_t i = 0; i < PAGES; i++)
        if (i % 67 != 0)
            gf_pages_give(pages, taken[i]);
    while (gf_pages_trim(pages))
        continue;
    cr_assert_eq(gf_pages_held_size(pages), chunks_resident_size(taken));
    cr_assert_lt(gf_pages_held_size(pages), PAGES / 3 * (size_t)GF_PAGE_SIZE);
    for (uint32_t i = 0; i < PAGES; i += 67) {
        cr_assert_null(memchr(taken[i], 0, GF_PAGE_SIZE));
        gf_pages_give(pages, taken[i]);
    }
    gf_pages_destroy(pages);
}

#define CHUNKS 256u /* half a GiB */
#define CHUNK_RUNS_MAX (GF_PAGES_CHUNK_COUNT / GF_RUN_LONG_PAGES)
#define CHUNK_RUNS                                                                                 \
    ((GF_PAGES_CHUNK_COUNT - GF_PAGES_HEADER_COUNT) / gf_pages_round(GF_RUN_LONG_PAGES))
#define MAPPINGS_PER_GIB_MAX 48u /* of the first reservations, which are the smallest */

/* Counts only the mappings that hold one of the chunks: sanitizers make others. */
static uint32_t mappings_per_gib(void *runs[CHUNKS][CHUNK_RUNS_MAX])
{
    FILE *maps = fopen("/proc/self/maps", "r");
    uint32_t count = 0;
    char line[8192];

    cr_assert_not_null(maps);
    while (fgets(line, sizeof(line), maps)) {
        char *dash;
        uintptr_t begin = strtoull(line, &dash, 16);
        uintptr_t end = strtoull(dash + 1, NULL, 16);
        bool holds = false;

        for (uint32_t i = 0; i < CHUNKS; i++)
            holds |= (uintptr_t)runs[i][0] >= begin && (uintptr_t)runs[i][0] < end;
        count += holds;
    }
    fclose(maps);
    return count * ((1u << 30) / GF_PAGES_CHUNK_SIZE) / CHUNKS;
}

/* Linux allows 65,530 mappings: with one for each chunk, a server would end at 128 GiB. */
Test(pages, need_few_mappings_however_they_are_given_back)
{
    const uint32_t kept[] = {CHUNK_RUNS, 0, CHUNK_RUNS, CHUNK_RUNS / 2};
    static void *runs[CHUNKS][CHUNK_RUNS_MAX];
    struct gf_pages *pages = gf_pages_create();

    for (uint32_t i = 0; i < CHUNKS; i++) {
        for (uint32_t j = 0; j < CHUNK_RUNS; j++) {
            runs[i][j] = gf_pages_take_run(pages, GF_RUN_LONG_PAGES);
            cr_assert_eq(madvise(runs[i][j], GF_RUN_LONG_SIZE, MADV_DONTNEED), 0);
        }
    }
    cr_expect_leq(mappings_per_gib(runs), MAPPINGS_PER_GIB_MAX, "%u", mappings_per_gib(runs));
    for (uint32_t i = 0; i < CHUNKS; i++)
        for (uint32_t j = kept[i % 4]; j < CHUNK_RUNS; j++)
            gf_pages_give_run(pages, runs[i][j], GF_RUN_LONG_PAGES);
    while (gf_pages_trim(pages))
        continue;
    cr_expect_leq(mappings_per_gib(runs), MAPPINGS_PER_GIB_MAX, "%u", mappings_per_gib(runs));
    for (uint32_t i = 0; i < CHUNKS; i++)
        for (uint32_t j = 0; j < kept[i % 4]; j++)
            gf_pages_give_run(pages, runs[i][j], GF_RUN_LONG_PAGES);
    gf_pages_destroy(pages);
}
