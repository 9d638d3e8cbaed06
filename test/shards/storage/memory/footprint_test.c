/* How many cores a limit can afford. */
#include "shards/storage/memory/footprint.h"

#include <criterion/criterion.h>

#include "core/error.h"
#include "shards/base/settings/settings.h"

static struct gf_settings settings;

static void setup(void)
{
    gf_settings_init(&settings);
    settings.durability = GF_DURABILITY_NONE;
}

static void teardown(void)
{
    gf_settings_deinit(&settings);
}

TestSuite(footprint, .init = setup, .fini = teardown, .timeout = 10);

Test(footprint, a_large_limit_or_none_has_all_cores)
{
    cr_expect_eq(gf_footprint_cores(&settings, 64), 64);
    settings.maxmemory = UINT64_C(1) << 30;
    cr_expect_eq(gf_footprint_cores(&settings, 64), 64);
}

/* A small container on a large machine must start, and have room for keys. */
Test(footprint, a_small_limit_gets_as_many_cores_as_leave_it_room)
{
    uint16_t before = 1;
    char why[256];

    for (uint64_t mib = 6; mib <= 256; mib++) {
        uint16_t cores;

        settings.maxmemory = mib << 20;
        cores = gf_footprint_cores(&settings, 64);
        cr_assert_geq(cores, before);
        cr_assert_leq(cores, 1 + mib / 4);
        cr_assert_eq(gf_footprint_check(&settings, cores, why, sizeof(why)), GF_OK, "%s", why);
        before = cores;
    }
    cr_expect_eq(before, 64);
}
