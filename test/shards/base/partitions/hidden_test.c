/* The numbers of hidden databases, in memory and in logs. */
#include <criterion/criterion.h>

#include "shards/base/partitions/hidden.h"

Test(hidden, a_log_does_not_depend_on_the_option)
{
    for (uint32_t databases = 1; databases <= 1024; databases *= 4) {
        for (uint32_t db = 0; db < databases + GF_HIDDEN_COUNT; db++) {
            uint32_t logged = gf_hidden_exchange(databases, db);

            cr_assert_eq(logged, db < databases ? db : 65536 + db - databases);
            cr_assert_eq(gf_hidden_exchange(databases, logged), db);
        }
    }
}

Test(hidden, a_database_that_is_gone_is_not_taken_for_one)
{
    for (uint32_t logged = 2; logged < 1024; logged++)
        cr_assert_geq(gf_hidden_exchange(2, logged), 2 + GF_HIDDEN_COUNT);
    cr_assert_geq(gf_hidden_exchange(2, GF_HIDDEN_LOGGED + GF_HIDDEN_COUNT), 2 + GF_HIDDEN_COUNT);
}
