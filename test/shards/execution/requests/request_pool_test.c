/* The generations of requests. */
#include "shards/execution/requests/request_pool.h"

#include <criterion/criterion.h>

#include "shards/execution/blocking/waiter.h"
#include "shards/execution/requests/request.h"
#include "support/pair_fixture.h"
#include "support/random.h"

TestSuite(request_pool, .init = pair_start, .fini = pair_end, .timeout = 60);

/* A count that is too low lets a partition move under a request; one too high stops all moves. */
Test(request_pool, counts_the_older_requests_that_are_not_retired)
{
    struct gf_worker *worker = node_enter(&node, 0);
    struct test_random chance = {27};
    struct gf_request *requests[8] = {0};
    uint64_t generations[8] = {0}; /* 0: none, or retired */
    uint64_t generation = worker->requests_generation;
    bool is_right = true;

    for (uint32_t step = 0; step < 5000; step++) {
        uint64_t i = test_random_below(&chance, GF_COUNT(requests));
        uint64_t action = test_random_below(&chance, 4);
        uint64_t older = 0;

        if (!requests[i]) {
            requests[i] = gf_request_acquire_for(worker, &(struct gf_caller){.resp = 2});
            generations[i] = generation;
        } else if (action == 0) {
            generation += test_random_below(&chance, 2);
            gf_requests_begin_generation(worker, generation);
        } else if (action == 1) {
            gf_request_retire(worker, requests[i]);
            generations[i] = 0;
        } else {
            gf_request_release(worker, requests[i]);
            requests[i] = NULL;
            generations[i] = 0;
        }
        for (i = 0; i < GF_COUNT(requests); i++)
            older += generations[i] != 0 && generations[i] != generation;
        is_right &= worker->requests_older == older;
    }
    cr_expect(is_right);
    for (size_t i = 0; i < GF_COUNT(requests); i++) {
        if (requests[i])
            gf_request_release(worker, requests[i]);
    }
    cr_expect(worker->requests_older == 0 && worker->requests_retired == 0);
}

Test(request_pool, request_at_another_core_is_older_until_it_is_answered)
{
    struct gf_worker *worker = node_worker(&node, 0);
    struct node_client client;

    node_client_open(&client, &node, 0);
    node_client_format(&client, "SET %s v\r\n", far);
    while (worker->requests_live == 0)
        node_turn(&node, 0);
    gf_requests_begin_generation(worker, 2);
    cr_expect_eq(worker->requests_older, 1);
    node_client_expect(&client, "+OK\r\n");
    cr_expect_eq(worker->requests_older, 0);
    node_client_close(&client);
}
