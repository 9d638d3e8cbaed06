/* What is parsed ahead is parsed under the limits of its own turn in the pipeline. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/alloc.h"
#include "support/node_fixture.h"

static struct node node;

static void with_password(struct gf_settings *settings)
{
    gf_free(GF_MEMORY_OTHER, settings->requirepass);
    settings->requirepass = gf_alloc(GF_MEMORY_OTHER, sizeof("sesame"));
    strcpy(settings->requirepass, "sesame");
}

static void setup(void)
{
    node_start(&node, 2, with_password);
}

static void teardown(void)
{
    node_end(&node);
}

TestSuite(dispatch, .init = setup, .fini = teardown, .timeout = 60);

#define ELEVEN                                                                                     \
    "*11\r\n$4\r\nMGET\r\n"                                                                        \
    "$1\r\na\r\n$1\r\na\r\n$1\r\na\r\n$1\r\na\r\n$1\r\na\r\n$1\r\na\r\n$1\r\na\r\n"                \
    "$1\r\na\r\n$1\r\na\r\n$1\r\na\r\n"
#define NILS "*10\r\n$-1\r\n$-1\r\n$-1\r\n$-1\r\n$-1\r\n$-1\r\n$-1\r\n$-1\r\n$-1\r\n$-1\r\n"

Test(dispatch, behind_a_reset_the_limits_are_a_strangers)
{
    static const char *const texts[] = {
        "RESET\r\n" ELEVEN,                      /* a whole request */
        "RESET\r\n*11\r\n$4\r\nMGET\r\n",        /* the beginning of one */
        "GET a\r\nRESET\r\n" ELEVEN "GET a\r\n", /* amidst others */
        "*1\r\n$5\r\nreset\r\n" ELEVEN,
    };

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        struct node_client client;

        node_client_open(&client, &node, 0);
        node_client_send(&client, texts[i]); /* a client of a test was let in */
        if (i == 2)
            node_client_expect(&client, "$-1\r\n");
        node_client_expect(&client,
                           "+RESET\r\n-ERR Protocol error: unauthenticated multibulk length\r\n");
        node_client_expect_end(&client);
        node_client_close(&client);
    }
}

Test(dispatch, behind_the_password_they_are_a_friends)
{
    static const char *const texts[] = {"AUTH sesame\r\n" ELEVEN,
                                        "GET a\r\nPING\r\nAUTH sesame\r\n" ELEVEN};

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        struct node_client client;

        node_client_open(&client, &node, 0);
        node_client_send(&client, "RESET\r\n");
        node_client_expect(&client, "+RESET\r\n");
        node_client_send(&client, texts[i]);
        if (i == 1)
            node_client_expect(&client, "-NOAUTH Authentication required.\r\n"
                                        "-NOAUTH Authentication required.\r\n");
        node_client_expect(&client, "+OK\r\n" NILS);
        node_client_close(&client);
    }
}

Test(dispatch, a_setting_is_in_force_for_what_follows_it)
{
    struct node_client client;

    node_client_open(&client, &node, 0);
    node_client_send(&client, "AUTH sesame\r\nCONFIG SET proto-max-bulk-len 1mb\r\n"
                              "*2\r\n$4\r\nECHO\r\n$1048577\r\nx");
    node_client_expect(&client, "+OK\r\n+OK\r\n-ERR Protocol error: invalid bulk length\r\n");
    node_client_expect_end(&client);
    node_client_close(&client);
}

#define PUSH(key, element) "*3\r\n$5\r\nRPUSH\r\n$1\r\n" key "\r\n$1\r\n" element "\r\n"

/* Arrays, lines and empty requests in one batch, wherever the key lives. */
Test(dispatch, a_pipeline_may_stay_with_a_key_and_leave_it)
{
    static const char *const keys[] = {"a", "b", "c", "d"};

    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
        struct node_client client;
        char text[1000];

        node_client_open(&client, &node, 0);
        node_client_send(&client, "AUTH sesame\r\n");
        node_client_expect(&client, "+OK\r\n");
        snprintf(
            text, sizeof(text),
            PUSH("%1$s", "1") PUSH("%1$s", "2") PUSH("%1$s", "3") "\r\n" PUSH(
                "%1$s", "4") "*0\r\n" PUSH("%1$s", "5") PUSH("x", "6") PUSH("x", "7")
                PUSH("%1$s", "8") "*4\r\n$5\r\nRPUSH\r\n$1\r\n%1$s\r\n$1\r\n9\r\n$1\r\n0\r\n" PUSH(
                    "%1$s", "1") "LPOP %1$s\r\nLPOP %1$s\r\nLPOP %1$s\r\nLPOP %1$s\r\nDEL x\r\n",
            keys[i]);
        node_client_send(&client, text);
        node_client_expect(&client, ":1\r\n:2\r\n:3\r\n:4\r\n:5\r\n:1\r\n:2\r\n:6\r\n:8\r\n:9\r\n"
                                    "$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n$1\r\n4\r\n:1\r\n");
        node_client_close(&client);
    }
}

static uint64_t slow_ns;

static uint64_t slow_now_ns(struct gf_driver *driver)
{
    (void)driver;
    return slow_ns += 50000;
}

/* Each command reads the clock twice, and so takes 0.1 ms. */
Test(dispatch, a_pipeline_of_costly_commands_lets_others_have_a_turn)
{
    static struct gf_driver_ops ops;
    struct gf_driver *driver = node.server.cores[0].driver;
    struct node_client client;
    char key[16], text[16000], *end = text;

    node_client_open(&client, &node, 0);
    node_client_send(&client, "AUTH sesame\r\n");
    node_client_expect(&client, "+OK\r\n");
    ops = *driver->ops;
    slow_ns = ops.now_ns(driver);
    ops.now_ns = slow_now_ns;
    driver->ops = &ops;
    node_key(&node, 0, 0, key);
    for (uint32_t i = 0; i < 500; i++)
        end += snprintf(end, 32, "SMEMBERS %s\r\n", key);
    node_client_send(&client, text);
    node_turn(&node, 0);
    cr_assert_gt(client.conn->session.commands, 1);
    cr_assert_lt(client.conn->session.commands, 100);
    node_client_expect_times(&client, "*0\r\n", 500);
    node_client_close(&client);
}
