/* The shares of the limit of open files. */
#include <criterion/criterion.h>

#include "shards/execution/clients/file_budget.h"

/* Clients are refused with a reason before a ceiling stops them, and files remain above it. */
Test(file_budget, leaves_files_under_every_limit)
{
    for (uint64_t limit = 64; limit < 5000; limit += 37) {
        for (uint32_t cores = 1; cores <= 64; cores *= 2) {
            for (uint32_t peers = 0; peers <= 4; peers += 2) {
                struct gf_file_budget budget = gf_file_budget_of(limit, cores, peers, 64);

                cr_assert_gt(budget.clients_max, 0);
                cr_assert_leq(budget.clients_max, budget.connections_max);
                cr_assert_lt(budget.connections_max, budget.accept_ceiling);
                cr_assert_leq(budget.accept_ceiling, budget.connect_ceiling);
                cr_assert_leq(budget.connect_ceiling + 16, limit);
            }
        }
    }
}

Test(file_budget, takes_an_endless_limit)
{
    cr_assert_gt(gf_file_budget_of(UINT64_MAX, 2, 2, 64).accept_ceiling, 1u << 30);
}
