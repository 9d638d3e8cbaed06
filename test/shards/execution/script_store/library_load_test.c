/* A library whose text never ends, beside other clients. */
#include "shards/execution/script_store/library_load.h"

#include <criterion/criterion.h>

#include "shards/execution/script_store/catalog.h"
#include "support/pair_fixture.h"

TestSuite(library_load, .timeout = 120);

Test(library_load, gives_the_core_back_and_outlives_its_client)
{
    struct node_client loader;
    struct node_client other;
    struct gf_library_load *endless;

    node_start(&node, 1, NULL);
    node_client_open(&loader, &node, 0);
    node_client_open(&other, &node, 0);
    node_client_send(&loader, "FUNCTION LOAD \"#!lua name=a\\nwhile true do end\"\r\n");
    while (gf_catalog_is_quiet(node_worker(&node, 0)))
        node_turn_all(&node, 1);
    endless = gf_container(gf_list_peek_front(&node_worker(&node, 0)->catalog->loads),
                           struct gf_library_load, link);
    while (endless->duration_limit_ns == 0)
        node_turn_all(&node, 1);
    endless->duration_limit_ns = UINT64_MAX; /* however slow this machine is */
    node_client_close(&loader);

    node_client_send(&other, "FUNCTION LOAD \"#!lua name=a\\n"
                             "redis.register_function('f', function() end)\"\r\n");
    node_client_expect(&other, "$1\r\na\r\n");
    cr_assert_not(gf_catalog_is_quiet(node_worker(&node, 0)));

    endless->duration_limit_ns = 0;
    while (!gf_catalog_is_quiet(node_worker(&node, 0)))
        node_turn_all(&node, 1);
    node_client_close(&other);
    node_end(&node);
}
