/* Each sketch keeps the error that docs/structures.md states, on a million items. */
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/assert.h"
#include "core/random.h"
#include "support/exec_fixture.h"

#define ITEMS 1000000u
#define BATCH 1000u
#define DIFFERENT 100000u /* items of a skewed stream */

static struct exec_fixture fixture;
static uint64_t seed = 1;
static uint64_t numbers[ITEMS];
static uint32_t counts[DIFFERENT];
static double answers[ITEMS];

static void setup(void)
{
    exec_fixture_init(&fixture);
}

static void teardown(void)
{
    exec_fixture_deinit(&fixture);
}

TestSuite(sketch_error, .init = setup, .fini = teardown);

/* Sends numbers[first .. first + count) in batches, each followed by `behind` unless that is NULL.
 * The integers that come back go to the same places of `answers`. */
static void send(const char *command, const char *key, uint32_t first, uint32_t count,
                 const char *behind)
{
    static char texts[BATCH][GF_I64_TEXT_MAX];
    static struct gf_bytes words[3 + 2 * BATCH];

    for (uint32_t at = first; at < first + count; at += BATCH) {
        uint32_t size = 0, index = at;
        const char *answer;

        words[size++] = gf_bytes_of(command);
        words[size++] = gf_bytes_of(key);
        if (strcmp(command, "CF.INSERT") == 0)
            words[size++] = GF_BYTES("ITEMS");
        for (uint32_t i = 0; i < BATCH; i++) {
            words[size++] = (struct gf_bytes){texts[i], gf_u64_format(texts[i], numbers[at + i])};
            if (behind)
                words[size++] = gf_bytes_of(behind);
        }
        answer = exec_run_words(&fixture, words, size, NULL);
        cr_assert_neq(answer[0], '-', "%s", answer);
        while ((answer = strchr(answer + 1, ':')))
            answers[index++] = (double)strtoll(answer + 1, NULL, 10);
    }
}

static void numbers_count_from(uint64_t first)
{
    for (uint32_t i = 0; i < ITEMS; i++)
        numbers[i] = first + i;
}

static uint32_t ones_among(uint32_t count)
{
    uint32_t ones = 0;

    for (uint32_t i = 0; i < count; i++)
        ones += answers[i] == 1;
    return ones;
}

static double uniform(void)
{
    return (double)(gf_random_next(&seed) >> 11) * 0x1p-53;
}

/* Item i comes about as often as 1 / (i + 1): Zipf's law. */
static void numbers_skew(void)
{
    for (uint32_t i = 0; i < ITEMS; i++)
        counts[numbers[i] = (uint64_t)pow(DIFFERENT, uniform()) - 1]++;
}

static double number_after(const char *answer, const char *text)
{
    cr_assert(strstr(answer, text), "%s", answer);
    return strtod(strstr(answer, text) + strlen(text), NULL);
}

Test(sketch_error, cuckoo_filter_forgets_nothing_and_errs_by_its_layers)
{
    double layers;

    EXEC_EXPECT(&fixture, "CF.RESERVE k 500000 EXPANSION 2", "+OK\r\n");
    numbers_count_from(0);
    send("CF.INSERT", "k", 0, ITEMS, NULL);
    cr_assert_eq(ones_among(ITEMS), ITEMS);
    layers = number_after(exec_run(&fixture, "CF.DEBUG k"), "filters:");
    cr_expect_eq(layers, 2);

    numbers_count_from(ITEMS);
    send("CF.MEXISTS", "k", 0, ITEMS / 4, NULL);
    cr_expect_lt(ones_among(ITEMS / 4), ITEMS / 4.0 * layers * 2 * 2 / 255);

    for (uint32_t i = ITEMS / 4; i < ITEMS; i++) {
        char text[GF_I64_TEXT_MAX];
        struct gf_bytes words[] = {
            GF_BYTES("CF.DEL"), GF_BYTES("k"), {text, gf_u64_format(text, i)}};

        if (i % 8 == 0 && exec_run_words(&fixture, words, GF_COUNT(words), NULL)[1] != '1')
            cr_assert_fail("%u is lost", i);
    }
    EXEC_EXPECT(&fixture, "CF.COMPACT k", "+OK\r\n");
    numbers_count_from(0);
    send("CF.MEXISTS", "k", 0, ITEMS, NULL);
    for (uint32_t i = ITEMS / 4; i < ITEMS; i += 8)
        answers[i] = 1;
    cr_expect_eq(ones_among(ITEMS), ITEMS);
}

Test(sketch_error, count_min_is_never_too_low_and_seldom_much_too_high)
{
    uint32_t too_low = 0, too_high = 0;

    EXEC_EXPECT(&fixture, "CMS.INITBYPROB k 0.001 0.01", "+OK\r\n");
    numbers_skew();
    send("CMS.INCRBY", "k", 0, ITEMS, "1");
    numbers_count_from(0);
    send("CMS.QUERY", "k", 0, DIFFERENT, NULL);
    for (uint32_t i = 0; i < DIFFERENT; i++) {
        too_low += answers[i] < counts[i];
        too_high += answers[i] > counts[i] + 0.001 * ITEMS;
    }
    cr_expect_eq(too_low, 0);
    cr_expect_leq(too_high, 0.01 * DIFFERENT);
}

Test(sketch_error, top_k_finds_the_most_frequent_with_their_counts)
{
    EXEC_EXPECT(&fixture, "TOPK.RESERVE k 50 2000 5 0.9", "+OK\r\n");
    numbers_skew();
    send("TOPK.ADD", "k", 0, ITEMS, NULL);
    numbers_count_from(0);
    send("TOPK.QUERY", "k", 0, BATCH, NULL);
    cr_expect_eq(ones_among(45), 45);
    cr_expect_eq(ones_among(60), 50);
    send("TOPK.COUNT", "k", 0, BATCH, NULL);
    for (uint32_t i = 0; i < 50; i++)
        cr_expect(answers[i] <= counts[i] && answers[i] >= 0.99 * counts[i], "item %u", i);
}

/* The share of the numbers below the digest's quantile is within 0.5 % of all, and within a tenth
 * of the tail's share. */
static void quantiles_check(const char *key)
{
    static const double fractions[] = {0.0001, 0.001, 0.01, 0.1,   0.3,
                                       0.5,    0.9,   0.99, 0.999, 0.9999};

    for (size_t i = 0; i < GF_COUNT(fractions); i++) {
        double fraction = fractions[i], bound = fmin(0.005, fmin(fraction, 1 - fraction) / 10);
        double value, below = 0;
        char line[64];

        snprintf(line, sizeof(line), "TDIGEST.QUANTILE %s %g", key, fraction);
        value = number_after(exec_run(&fixture, line), ",");
        for (uint32_t k = 0; k < ITEMS; k++)
            below += (double)numbers[k] < value;
        cr_expect_lt(fabs(below / ITEMS - fraction), bound, "%s: %g", line, below / ITEMS);
        snprintf(line, sizeof(line), "TDIGEST.CDF %s %.17g", key, value);
        cr_expect_lt(fabs(number_after(exec_run(&fixture, line), ",") - fraction), 2.0 / ITEMS);
    }
}

static void digests_check(void)
{
    fixture.resp = 3;
    (void)exec_run(&fixture, "TDIGEST.CREATE a");
    (void)exec_run(&fixture, "TDIGEST.CREATE b");
    send("TDIGEST.ADD", "a", 0, ITEMS / 2, NULL);
    send("TDIGEST.ADD", "b", ITEMS / 2, ITEMS / 2, NULL);
    EXEC_EXPECT(&fixture, "TDIGEST.MERGE merged 2 a b", "+OK\r\n");
    quantiles_check("merged");
    send("TDIGEST.ADD", "a", ITEMS / 2, ITEMS / 2, NULL);
    quantiles_check("a");
    cr_expect_lt(number_after(exec_run(&fixture, "MEMORY USAGE a"), ":"), 5000);
}

Test(sketch_error, t_digest_of_a_long_tail)
{
    for (uint32_t i = 0; i < ITEMS; i++)
        numbers[i] = (uint64_t)(1e9 / sqrt(1 - uniform()));
    digests_check();
}

Test(sketch_error, t_digest_of_ascending_values)
{
    numbers_count_from(0);
    digests_check();
}
