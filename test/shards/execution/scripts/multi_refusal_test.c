/* Commands whose waiting claims are refused: they begin again, or answer BUSY. */
#include <criterion/criterion.h>

#include "support/pair_fixture.h"

#define BUSY                                                                                       \
    "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.\r\n"
#define ABORTED "+OK\r\n+QUEUED\r\n-EXECABORT Transaction discarded because of: " BUSY
#define TURNS 200 /* enough for a command to get as far as it can */

TestSuite(multi_refusal, .init = pair_start, .fini = pair_end, .timeout = 60);

/* The commands may name `far` and then `near`. */
struct example {
    const char *commands;
    const char *answers;
};

static void refuse_behind(struct node_lock *lock)
{
    node_turn_all(&node, TURNS);
    gf_locks_refuse(&node_enter(&node, lock->core)->locks, &lock->claim, GF_CLAIM_BUSY_SCRIPT);
}

Test(multi_refusal, backing_off_frees_the_earlier_cores_and_changes_no_answer)
{
    static const struct example examples[] = {
        {"MSET %s 1 %s 2\r\nDBSIZE\r\n", "+OK\r\n:2\r\n"},
        {"RENAME %s %s\r\n", "+OK\r\n"},
        {"DBSIZE\r\n", ":1\r\n"},
        {"MULTI\r\nDBSIZE\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n"},
        {"FLUSHALL\r\n", "+OK\r\n"},
    };
    struct node_lock first, second;
    struct node_client client;

    for (uint16_t core = 0; core < 2; core++) {
        node_client_open(&client, &node, core);
        for (size_t i = 0; i < GF_COUNT(examples); i++) {
            node_lock_open(&node, &first, far);
            node_client_format(&client, examples[i].commands, far, near);
            node_turn_all(&node, TURNS);
            node_lock(&node, &second, near);
            cr_assert_not(second.held, "%s", examples[i].commands);
            (void)gf_locks_back_off(&node_enter(&node, 1)->locks, GF_LOCK_ANY_KEY);
            node_turn_all(&node, TURNS);
            node_unlock(&node, &second);
            node_unlock(&node, &first);
            node_client_expect(&client, examples[i].answers);
        }
        node_client_close(&client);
    }
}

Test(multi_refusal, busy_is_answered_and_nothing_is_changed)
{
    static const struct example examples[] = {
        {"SET %s 1\r\n", "-" BUSY},
        {"SUNION %s\r\n", "-" BUSY},
        {"MSET %s 1 %s 2\r\n", "-" BUSY},
        {"MSETNX %s 1 %s 2\r\n", "-" BUSY},
        {"SCAN 0 COUNT 1000\r\n", "-" BUSY},
        {"FLUSHALL\r\n", "-" BUSY},
        {"MULTI\r\nSET %s 1\r\nEXEC\r\n", ABORTED},
        {"MULTI\r\nMSET %s 1 %s 2\r\nEXEC\r\n", ABORTED},
    };
    struct node_client client;
    struct node_lock lock;

    for (uint16_t core = 0; core < 2; core++) {
        node_client_open(&client, &node, core);
        node_lock_open(&node, &lock, far);
        for (size_t i = 0; i < GF_COUNT(examples); i++) {
            node_client_format(&client, examples[i].commands, far, near);
            refuse_behind(&lock);
            node_client_expect(&client, examples[i].answers);
        }
        node_unlock(&node, &lock);
        node_client_send(&client, "DBSIZE\r\n");
        node_client_expect(&client, ":0\r\n");
        node_client_close(&client);
    }
}

Test(multi_refusal, a_blocking_command_goes_on_waiting)
{
    struct node_client client;
    struct node_lock lock;

    node_client_open(&client, &node, 0);
    node_lock_open(&node, &lock, far);
    node_client_format(&client, "RPUSH %s a\r\nBRPOPLPUSH %s %s 0\r\n", near, near, far);
    refuse_behind(&lock);
    refuse_behind(&lock);
    node_unlock(&node, &lock);
    node_client_expect(&client, ":1\r\n$1\r\na\r\n");
    node_client_close(&client);
}
