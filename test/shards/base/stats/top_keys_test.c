/* The heaviest keys are found in fixed memory. */
#include <criterion/criterion.h>

#include "core/random.h"
#include "shards/base/stats/top_keys.h"

/* They come late, into a full table, and the lightest has one in 300 of the weight. */
Test(top_keys, heavy_keys_stand_out_of_many_light_ones)
{
    static struct gf_top_keys top;
    struct gf_top_key found[3];
    uint64_t seed = 1;

    for (uint32_t i = 0; i < 100000; i++) {
        uint64_t heavy = i / 100 % 3 + 1;

        gf_top_keys_add(&top, gf_random_next(&seed), GF_BYTES("light"), 10);
        if (i >= 10000 && i % 100 == 0)
            gf_top_keys_add(&top, heavy, GF_BYTES("heavy"), 10 * heavy);
    }

    cr_assert_eq(gf_top_keys_list(&top, found, 3), 3);
    for (uint64_t i = 0; i < 3; i++) {
        cr_expect_eq(found[i].hash, 3 - i);
        cr_expect_leq(found[i].weight, 3000 * (3 - i));
        cr_expect_geq(found[i].weight, 2500 * (3 - i));
    }
}
