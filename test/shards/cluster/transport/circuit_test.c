/* Circuits from end to end: over the relay to the node itself, and over a socket. */
#include "shards/cluster/transport/circuit.h"

#include <criterion/criterion.h>
#include <sys/socket.h>
#include <unistd.h>

#include "shards/base/placement/directory.h"
#include "support/relay_fixture.h"

static struct relay_user a, b;

TestSuite(circuit, .init = relay_start, .fini = relay_end, .timeout = 120);

static struct gf_relay *loop(void)
{
    return gf_relay_to_self(relays.worker);
}

Test(circuit, waiting_request_holds_up_only_its_own_circuit)
{
    relay_open(&a, relays.relay, NULL, "BLPOP list 0\nPING\n");
    (void)relay_call_give_back();
    RELAY_UNTIL(relays.worker->waiting.alive > 0);
    relay_open(&b, relays.relay, NULL, "ECHO b\nRPUSH list x\n");
    relay_expect(&b, "$1\r\nb\r\n:1\r\n");
    relay_expect(&a, "*2\r\n$4\r\nlist\r\n$1\r\nx\r\n+PONG\r\n");
    cr_expect_eq(a.replies_count, 2);
    cr_expect_eq(gf_relays_count(relays.worker), 2);
}

Test(circuit, released_one_serves_its_next_owner_on_new_terms)
{
    struct gf_circuit_terms terms = {.client = 5, .db = 3, .flags = GF_CIRCUIT_RESP3};

    relay_open(&a, loop(), &terms, "SET k v\nCLIENT ID\nGET missing\n");
    relay_expect(&a, "+OK\r\n:5\r\n_\r\n");
    gf_circuit_release(a.circuit);
    relay_open(&b, loop(), NULL, "CLIENT ID\nGET k\n");
    relay_expect(&b, ":1\r\n$-1\r\n");
    cr_expect(b.circuit == a.circuit && loop()->served.count == 1);
}

Test(circuit, idle_ones_are_bounded)
{
    static struct relay_user users[300];

    for (size_t i = 0; i < GF_COUNT(users); i++)
        relay_open(&users[i], loop(), NULL, "PING\n");
    for (size_t i = 0; i < GF_COUNT(users); i++) {
        relay_expect(&users[i], "+PONG\r\n");
        gf_circuit_release(users[i].circuit);
    }
    RELAY_UNTIL(loop()->circuits.count < GF_COUNT(users));
    cr_expect(loop()->circuits.count == 256 && loop()->served.count == 256);
}

Test(circuit, reuse_that_crosses_a_close_has_not_run)
{
    struct gf_link *conn;

    relay_open(&a, loop(), NULL, "PING\n");
    relay_expect(&a, "+PONG\r\n");
    gf_circuit_release(a.circuit);
    relay_open(&a, loop(), NULL, "SET k v\n");
    gf_relay_pump(loop());
    conn = gf_list_peek_front(&relays.worker->conns);
    gf_conn_close(gf_container(conn, struct gf_conn, link), false);
    RELAY_UNTIL(!a.circuit);
    cr_expect_not(a.may_have_run);
    relay_open(&b, loop(), NULL, "EXISTS k\n");
    relay_expect(&b, ":0\r\n");
}

Test(circuit, closed_one_keeps_its_number_until_the_other_end_has_closed)
{
    relay_open(&a, loop(), NULL, "BLPOP list 0\n");
    RELAY_UNTIL(relays.worker->waiting.alive > 0);
    gf_circuit_close(a.circuit);
    relay_open(&b, loop(), NULL, "RPUSH list x\nLLEN list\n");
    cr_expect_eq(gf_circuit_number(b.circuit), 1);
    relay_expect(&b, ":1\r\n:1\r\n");
    RELAY_UNTIL(loop()->circuits.count == 1);
    cr_expect_eq(a.replies_count, 0);
    relay_open(&a, loop(), NULL, "");
    cr_expect_eq(gf_circuit_number(a.circuit), 0);
}

Test(circuit, finished_one_gets_its_replies_and_a_blocked_command_gives_up)
{
    relay_open(&a, loop(), NULL, "INCR n\nBLPOP list 0\n");
    gf_circuit_finish(a.circuit);
    RELAY_UNTIL(!a.circuit);
    relay_expect(&a, ":1\r\n");
    cr_expect_not(a.may_have_run);
}

Test(circuit, large_value_takes_turns_with_small_requests_in_both_directions)
{
    const size_t size = 8u << 20;

    relays.worker->parser_limits.bulk_size_max = 1u << 20; /* holds only for clients */
    relay_open(&a, loop(), NULL, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$8388608\r\n");
    memset(gf_chain_reserve(gf_circuit_out(a.circuit), size), 'x', size);
    gf_chain_commit(gf_circuit_out(a.circuit), size);
    gf_chain_append(gf_circuit_out(a.circuit), GF_BYTES("\r\n"));
    relay_open(&b, loop(), NULL, "PING\n");
    relay_expect(&b, "+PONG\r\n");
    cr_expect_gt(gf_circuit_unsent(a.circuit), size / 2);
    relay_expect(&a, "+OK\r\n");

    gf_chain_append(gf_circuit_out(a.circuit), GF_BYTES("GET k\n"));
    RELAY_UNTIL(gf_chain_size(&loop()->looped) > GF_RELAY_PIECE_MAX);
    gf_chain_append(gf_circuit_out(b.circuit), GF_BYTES("PING\n"));
    relay_expect(&b, "+PONG\r\n");
    cr_expect_eq(a.replies_count, 1);
    RELAY_UNTIL(a.replies_count == 2);
    cr_expect_eq(a.replies.size, strlen("$8388608\r\n\r\n") + size);
    gf_buf_deinit(&a.replies);
}

Test(circuit, lost_connection_ends_both_ends_and_the_next_circuit_calls_again)
{
    int fd;

    relay_open(&a, relays.relay, NULL, "INCR n\nBLPOP list 0\n");
    fd = relay_call_give_back();
    relay_expect(&a, ":1\r\n");
    shutdown(fd, SHUT_RDWR);
    RELAY_UNTIL(!a.circuit && gf_list_empty(&relays.worker->conns));
    cr_expect(a.may_have_run && gf_relay_is_resting(relays.relay));
    cr_expect_not(gf_relay_is_overdue(relays.relay));
    relay_open(&b, relays.relay, NULL, "INCR n\n");
    (void)relay_call_give_back();
    relay_expect(&b, ":2\r\n");
}

Test(circuit, ends_unsent_while_the_node_leaves)
{
    gf_relays_leave(relays.worker);
    relay_open(&a, loop(), NULL, "PING\n");
    RELAY_UNTIL(!a.circuit);
    cr_expect(!a.may_have_run && a.replies_count == 0);
}

/* Returns the test's end of the relay, on which `a` has circuit 0 and `b` circuit 1. */
static int answer_by_hand(void)
{
    struct relay_call call;
    char frames[2 * (GF_RELAY_HEADER_SIZE + GF_RELAY_TERMS_SIZE)];

    relay_open(&a, relays.relay, NULL, "");
    relay_open(&b, relays.relay, NULL, "");
    relay_call_accept(&call);
    relay_call_answer(&call, &relays.identity.key);
    cr_assert(relay_read(call.fd, frames, sizeof(frames)));
    return call.fd;
}

Test(circuit, malformed_reply_ends_only_its_circuit)
{
    int fd = answer_by_hand();

    relay_write_frame(fd, GF_RELAY_REPLIES, 0, GF_BYTES("+OK\r\n$1\r\nab\r\n+OK\r\n"));
    relay_write_frame(fd, GF_RELAY_REPLIES, 1, GF_BYTES(":1\r\n"));
    relay_expect(&b, ":1\r\n");
    cr_expect(!a.circuit && a.may_have_run);
    relay_expect(&a, "+OK\r\n");
    close(fd);
}

Test(circuit, announced_size_takes_no_memory_and_has_a_limit)
{
    int fd = answer_by_hand();

    relay_write_frame(fd, GF_RELAY_REPLIES, 0, GF_BYTES("$500000000\r\nx"));
    relay_write_frame(fd, GF_RELAY_REPLIES, 1, GF_BYTES("$2000000000\r\nx"));
    RELAY_UNTIL(!b.circuit);
    cr_expect_not_null(a.circuit);
    cr_expect_lt(gf_server_memory_of(&relays.node.server, GF_MEMORY_BUFFERS), 1 << 20);
    close(fd);
}

Test(circuit, half_of_a_reply_does_not_reach_the_next_owner)
{
    int fd = answer_by_hand();

    relay_write_frame(fd, GF_RELAY_REPLIES, 0, GF_BYTES("+OK\r\n*2\r\n"));
    relay_expect(&a, "+OK\r\n");
    gf_circuit_release(a.circuit);
    relay_open(&a, relays.relay, NULL, "");
    cr_expect_eq(gf_circuit_number(a.circuit), 2);
    close(fd);
}

Test(circuit, silent_relay_is_pinged_and_then_fails)
{
    int fd = answer_by_hand();
    char header[GF_RELAY_HEADER_SIZE];

    for (int i = 0; i < 3; i++)
        relay_tick();
    cr_assert(relay_read(fd, header, sizeof(header)));
    cr_expect_eq(header[0], GF_RELAY_PING);
    relay_write_frame(fd, GF_RELAY_PONG, 0, GF_BYTES(""));
    RELAY_UNTIL(relays.relay->silent_ticks == 0);
    for (uint32_t i = 0; i <= GF_SILENCE_TIMEOUTS; i++) {
        cr_assert_not_null(a.circuit);
        relay_tick();
    }
    cr_expect(!a.circuit && a.may_have_run);
    close(fd);
}
