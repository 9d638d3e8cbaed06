/* Two linked sites for a suite of tests. It calls setup and teardown. */
#pragma once

#include <criterion/criterion.h>

#include "modules/sites/cell.h"
#include "support/site_fixture.h"

#define KEY GF_BYTES("k")

static struct site_fixture a, b;
static struct gf_buf message, receipt;

static inline void setup(void)
{
    site_fixture_init(&a, 0);
    site_fixture_init(&b, 1);
}

static inline void teardown(void)
{
    site_fixture_deinit(&a);
    site_fixture_deinit(&b);
    gf_buf_deinit(&message);
    gf_buf_deinit(&receipt);
}

static inline void pass(uint64_t time_ms)
{
    site_advance(&a, time_ms);
    site_advance(&b, time_ms);
}

static inline void run(struct site_fixture *site, const char *line)
{
    const char *reply = site_run(site, "%s", line);

    cr_assert(strchr("+:$*", reply[0]), "%s: %s", line, reply);
    pass(1);
}

/* Elements from before the link. */
static inline void fill(struct site_fixture *site, bool is_hash, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        char text[GF_I64_TEXT_MAX];
        struct gf_bytes name = gf_bytes_of_u64(text, i);
        struct gf_bytes words[] = {gf_bytes_of(is_hash ? "HSET" : "SADD"), KEY, name, name};

        (void)exec_run_words(&site->exec, words, GF_COUNT(words), NULL);
    }
}

/* Both sites have this write, and have forgotten its stamps. */
static inline void given(const char *line)
{
    run(&a, line);
    site_settle(&a, &b);
    pass(GF_SITE_KEEP_MS);
}

static inline void both_answer(const char *line, const char *answer)
{
    site_settle(&a, &b);
    EXEC_EXPECT(&a.exec, line, answer);
    cr_expect_eq(site_digest(&a, GF_SITE_DATA), site_digest(&b, GF_SITE_DATA), "%s", line);
}

static inline struct gf_site_merged deliver(void)
{
    message.size = receipt.size = 0;
    cr_assert(gf_site_read(site_key(&a, KEY), &message, &receipt));
    return gf_site_merge(site_key(&b, KEY), gf_site_bytes(&message));
}
