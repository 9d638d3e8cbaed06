/* When a disk begins to count as slow, and when it ceases to. */
#include "shards/cluster/tenure/slow_disk.h"

#include <criterion/criterion.h>

#define TIMEOUT_MS 500u

static struct gf_slow_disk disk;
static uint64_t now_ms;

/* Returns after how many timeouts the verdict has followed; `limit` if it has not. */
static uint32_t show(bool looks_slow, uint32_t limit)
{
    uint32_t timeouts = 0;

    for (; timeouts < limit && disk.is_slow != looks_slow; timeouts++) {
        now_ms += TIMEOUT_MS;
        gf_slow_disk_follow(&disk, looks_slow, now_ms, TIMEOUT_MS);
    }
    return timeouts;
}

static void stay(uint32_t timeouts)
{
    now_ms += (uint64_t)timeouts * TIMEOUT_MS;
    gf_slow_disk_follow(&disk, disk.is_slow, now_ms, TIMEOUT_MS);
}

static void begin(void)
{
    disk = (struct gf_slow_disk){0};
    stay(1);
}

Test(slow_disk, short_spells_do_not_count)
{
    begin();
    for (int i = 0; i < 100; i++) {
        (void)show(true, 1);
        cr_assert_not(disk.is_slow);
        stay(1);
    }
}

Test(slow_disk, each_relapse_doubles_the_hold_until_it_is_forgiven)
{
    static const uint32_t holds[] = {10, 20, 40, 80, 160, 320, 320};

    begin();
    for (size_t i = 0; i < sizeof(holds) / sizeof(holds[0]); i++) {
        cr_expect_eq(show(true, 1000), 2);
        cr_expect_eq(show(false, 1000), holds[i]);
    }
    stay(1201);
    cr_expect_eq(show(true, 1000), 2);
    cr_expect_eq(show(false, 1000), 10);
}
