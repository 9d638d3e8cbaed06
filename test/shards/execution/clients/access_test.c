/* Which nodes are left out when the passwords in their options differ. */
#include "shards/execution/clients/access.h"

#include <criterion/criterion.h>

#include "shards/base/partitions/view.h"

TestSuite(access, .timeout = 30);

/* Two letters for each node: its passwords; "??": not known. Returns a bit for each node. */
static uint32_t left_out(const char *passwords)
{
    struct gf_view view = {0};
    uint32_t seats = 0;

    for (const char *at = passwords; *at; at += 2, view.seats_count++) {
        for (int i = 0; i < 2; i++)
            view.seats[view.seats_count].status.passwords[i] = at[i] == '?' ? 0 : (uint64_t)at[i];
    }
    for (; view.self < view.seats_count; view.self++)
        seats |= (uint32_t)gf_access_lacks_common_password(&view) << view.self;
    return seats;
}

Test(access, nodes_with_a_common_password_all_stay)
{
    cr_expect_eq(left_out("aaaaab"), 0);
    cr_expect_eq(left_out("abbbba"), 0);
    cr_expect_eq(left_out("????bb"), 0, "the others run an older release");
}

Test(access, one_password_opens_all_nodes_that_stay)
{
    cr_expect_eq(left_out("aaaabb"), 0x4);
    cr_expect_eq(left_out("aabbbb"), 0x1);
    cr_expect_eq(left_out("aaabbb"), 0x4);
    cr_expect_eq(left_out("aabbcc"), 0x6);
}
