/* The table of admission keeps its rules, and no way into the server goes around it. */
#include "shards/execution/dispatch/admission.h"

#include <criterion/criterion.h>
#include <string.h>

#include "modules/registry.h"
#include "modules/trait.h"
#include "support/node_fixture.h"

#define NOAUTH "-NOAUTH Authentication required.\r\n"

static struct node node;
static struct node_client client;

static void setup(void)
{
    node_start(&node, 2, NULL);
    node_client_open(&client, &node, 0);
}

static void teardown(void)
{
    node_client_close(&client);
    node_end(&node);
}

TestSuite(admission, .init = setup, .fini = teardown, .timeout = 60);

/* A check that nothing calls for on one of its paths would never run there. */
Test(admission, every_check_is_called_for_on_each_of_its_paths)
{
    const uint32_t of_conn = GF_ATTENTION_AUTH | GF_ATTENTION_REPLY | GF_ATTENTION_MONITORING |
                             GF_ATTENTION_NO_TOUCH | GF_ATTENTION_MULTI | GF_ATTENTION_SUBSCRIBED |
                             GF_ATTENTION_TRACKING | GF_ATTENTION_SCRIPTS | GF_ATTENTION_SENTINEL |
                             GF_ATTENTION_LARGE;

    for (uint32_t i = 0; i < gf_checks_count; i++) {
        const struct gf_check *check = &gf_checks[i];

        cr_expect_neq(check->paths, 0, "row %u", i);
        if (check->paths & ~GF_PATH_SCRIPT)
            cr_expect(check->attention || (check->oddities & ~GF_ODD_SCRIPT), "row %u", i);
        if (check->paths & GF_PATH_SCRIPT) /* a call has no connection */
            cr_expect((check->attention & ~of_conn) || (check->oddities & ~GF_ODD_CONTAINER),
                      "row %u", i);
    }
}

/* EXEC runs its queue unchecked, so MULTI must not be a way around a check. */
Test(admission, a_check_of_a_command_also_sees_it_in_a_transaction)
{
    for (uint32_t i = 0; i < gf_checks_count; i++) {
        if (gf_checks[i].paths & GF_PATH_CLIENT)
            cr_expect(gf_checks[i].paths & (GF_PATH_QUEUE | GF_PATH_EXEC), "row %u", i);
    }
}

Test(admission, nothing_that_calls_for_a_check_may_skip_it)
{
    const struct gf_registry *registry = node.server.plugins->registry;
    const struct gf_command *get = gf_registry_find(registry, GF_BYTES("GET"));

    cr_expect(gf_admit_may_skip(0, get, 2));
    cr_expect_not(gf_admit_may_skip(0, get, 3));
    cr_expect_not(gf_admit_may_skip(0, NULL, 1));
    for (uint32_t i = 0; i < gf_checks_count; i++)
        cr_expect_eq(gf_admit_may_skip(gf_checks[i].attention, get, 2), !gf_checks[i].attention);
    for (uint32_t i = 0; i < gf_registry_count(registry); i++) {
        const struct gf_command *row = gf_registry_at(registry, i);
        uint32_t count = (uint32_t)(row->arity < 0 ? -row->arity : row->arity);
        /* Checks ask for these, and no bit of attention calls for them. */
        bool is_checked = strcmp(row->group, "cluster") == 0 || strcmp(row->name, "DEBUG") == 0 ||
                          strcmp(row->name, "SENTINEL") == 0 ||
                          (row->traits & (GF_CONFIRMS_WRITES | GF_RUNS_TRANSACTION));

        if (is_checked || (row->flags & GF_HOME) || row->subcommands_count > 0)
            cr_expect_not(gf_admit_may_skip(0, row, count), "%s", row->name);
    }
}

/* Only the bit is set, so the answers show that the bit alone calls for the check. */
Test(admission, one_bit_stops_every_way_of_a_command)
{
    char here[16];
    char there[16];

    node_key(&node, 0, 0, here);
    node_key(&node, 1, 0, there);
    client.conn->attention |= GF_ATTENTION_AUTH;
    node_client_format(&client, "GET %s\r\nGET %s\r\n", here, there);
    node_client_format(&client, "DEL %s %s\r\nDEL %s %s\r\n", here, there, here, there);
    node_client_send(&client, "PUBLISH a b\r\nEVAL return 0\r\nBLPOP a 0\r\nOBJECT FREQ a\r\n");
    node_client_expect_times(&client, NOAUTH, 8);

    client.conn->attention &= ~(uint32_t)GF_ATTENTION_AUTH;
    node_client_send(&client, "MULTI\r\n");
    node_client_expect(&client, "+OK\r\n");
    client.conn->attention |= GF_ATTENTION_AUTH;
    node_client_send(&client, "GET a\r\nEXEC\r\n");
    node_client_expect(&client, NOAUTH "-EXECABORT Transaction discarded because of: NOAUTH "
                                       "Authentication required.\r\n");
}
