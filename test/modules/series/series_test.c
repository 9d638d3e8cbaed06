/* The blocks of a series hold exactly its samples, in few bytes. */
#include "modules/series/series.h"

#include <criterion/criterion.h>
#include <math.h>

#include "core/random.h"
#include "modules/series/codec.h"
#include "modules/series/reader.h"

#define TIMES 4000

static uint64_t seed = 1;

static int64_t draw(int64_t limit)
{
    return (int64_t)(gf_random_next(&seed) % (uint64_t)limit);
}

static size_t packed_size(const struct gf_sample *samples, uint32_t count)
{
    struct gf_sample unpacked[GF_BLOCK_SAMPLES];
    char room[GF_CODEC_ROOM];
    struct gf_bytes packed = gf_codec_pack(samples, count, false, room);

    cr_assert(gf_codec_unpack(packed, count, unpacked));
    cr_assert(memcmp(samples, unpacked, count * sizeof(*samples)) == 0);
    return packed.size;
}

/* A rounding error or a stray value must not make the other values of its block dear. */
Test(series, decimals_take_the_bits_of_their_changes)
{
    struct gf_sample samples[GF_BLOCK_SAMPLES];

    for (uint32_t i = 0; i < GF_BLOCK_SAMPLES; i++)
        samples[i] =
            (struct gf_sample){1700000000000 + (int64_t)i * 5000, (double)(2000 + draw(16)) / 100};
    cr_expect_lt(packed_size(samples, GF_BLOCK_SAMPLES), GF_BLOCK_SAMPLES * 6 / 8);
    samples[7].value = nextafter(samples[7].value, 0);
    samples[99].value = 20 + M_PI / 100;
    cr_expect_lt(packed_size(samples, GF_BLOCK_SAMPLES), GF_BLOCK_SAMPLES * 7 / 8);
}

Test(series, numbers_of_any_width_come_back)
{
    struct gf_sample samples[GF_BLOCK_SAMPLES];

    for (uint32_t round = 0; round < 400; round++) {
        uint32_t count = 1 + (uint32_t)draw(round % 2 ? 40 : GF_BLOCK_SAMPLES);

        for (uint32_t i = 0; i < count; i++) {
            uint64_t bits = gf_random_next(&seed) >> draw(64);

            samples[i].time_ms =
                (i > 0 ? samples[i - 1].time_ms : 0) + 1 + draw(INT64_C(1) << draw(53));
            samples[i].value = (double)(int64_t)bits * (draw(2) ? 1 : -1);
            if (draw(1 + round % 50) == 0)
                memcpy(&samples[i].value, &bits, sizeof(bits));
        }
        cr_expect_leq(packed_size(samples, count), 1 + count * sizeof(*samples));
    }
}

/* Late samples split blocks, and removals cut them. The summaries must follow. */
Test(series, tallies_agree_with_an_array)
{
    static double values[TIMES]; /* 0: there is no sample */
    struct gf_series *series = gf_series_create();
    struct gf_series_reader reader;

    for (int64_t round = 0; round < 2 * (int64_t)TIMES; round++) {
        int64_t time_ms = round < TIMES / 2 ? 2 * round : draw(TIMES);
        struct gf_period period = {time_ms, gf_time_min(time_ms + draw(1500), TIMES - 1)};
        struct gf_tally expected = {0}, tally = {0};

        values[time_ms] = (double)(1 + draw(999));
        gf_series_put(series, (struct gf_sample){time_ms, values[time_ms]});
        if (round % 50 != 0)
            continue;
        for (int64_t at = period.from; at <= period.to; at++) {
            if (values[at] != 0)
                gf_tally_add(&expected, values[at]);
        }
        gf_series_reader_init(&reader, series, NULL, 0, NULL);
        gf_series_tally(&reader, period, false, &tally);
        cr_assert(tally.count == expected.count && tally.nan_count == 0 &&
                  tally.sum == expected.sum && tally.min == expected.min &&
                  tally.max == expected.max);
        if (round % 1500 != 0)
            continue;
        cr_assert_eq(gf_series_remove(series, period, NULL), expected.count);
        memset(values + period.from, 0, (size_t)(period.to - period.from + 1) * sizeof(*values));
    }
    gf_series_destroy(series);
}
