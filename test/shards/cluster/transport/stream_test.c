/* Both ends of streams, with the test at the other end of their relay. */
#include "shards/cluster/transport/circuit.h"

#include <criterion/criterion.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/random.h"
#include "shards/cluster/peers/wire.h"
#include "support/relay_fixture.h"

#define SEAT 1
#define GRANT GF_RELAY_GRANT_SIZE
#define STREAMS 3

static const char zeros[GF_RELAY_PIECE_MAX];
static int fd;

/* What the node has sent. */
static struct {
    size_t size;
    uint32_t grants_count;
    bool is_closed;
} seen[STREAMS];

TestSuite(seat_stream, .init = relay_start, .fini = relay_end, .timeout = 120);

static struct gf_wire *wire_open(void)
{
    int fds[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    fd = fds[1];
    return gf_wire_open(&relays.peers, (struct gf_socket){.handle = fds[0]});
}

/* Returns the kind of the next frame; 0: the relay has ended. */
static int frame_take(void)
{
    static char body[GF_RELAY_PIECE_MAX];
    uint64_t header;
    uint32_t number, size;
    uint8_t kind;

    if (!relay_read(fd, &header, sizeof(header)))
        return 0;
    kind = (uint8_t)header;
    number = (uint32_t)header >> 8;
    size = (uint32_t)(header >> 32);
    cr_assert(number < STREAMS && size <= sizeof(body) && relay_read(fd, body, size));
    seen[number].size += kind == GF_RELAY_REQUESTS || kind == GF_RELAY_REPLIES ? size : 0;
    seen[number].grants_count += kind == GF_RELAY_MORE_REQUESTS || kind == GF_RELAY_MORE_REPLIES;
    seen[number].is_closed |= kind == GF_RELAY_CLOSED || kind == GF_RELAY_RESET;
    return kind;
}

#define TAKE_UNTIL(condition)                                                                      \
    while (!(condition))                                                                           \
    cr_assert_neq(frame_take(), 0)

/* ---- the serving end ------------------------------------------------------------------------- */

static void seat_accept(void)
{
    gf_relays_leave(relays.worker);
    gf_relays_stop(relays.worker);
    gf_relays_start_seats(relays.worker);
    relays.peers.accept_seat(relays.worker, wire_open(), SEAT);
}

static void create(uint32_t number, const char *requests)
{
    relay_write_frame(fd, GF_RELAY_CREATE, number, (struct gf_bytes){zeros, GF_RELAY_TERMS_SIZE});
    TAKE_UNTIL(seen[number].grants_count == 1);
    relay_write_frame(fd, GF_RELAY_REQUESTS, number, gf_bytes_of(requests));
}

/* All that the node had to send has come when a second stream has its answer. */
static void other_stream_ask(void)
{
    for (int i = 0; i < 20; i++) {
        size_t size = seen[1].size;

        relay_write_frame(fd, GF_RELAY_REQUESTS, 1, GF_BYTES("PING\n"));
        TAKE_UNTIL(seen[1].size == size + strlen("+PONG\r\n"));
    }
}

Test(seat_stream, replies_wait_for_credit_and_hold_up_no_other_stream)
{
    size_t size = strlen(":600000\r\n$600000\r\n\r\n") + 600000;

    seat_accept();
    create(0, "SETRANGE k 599999 x\nGET k\n");
    create(1, "");
    for (size_t granted = GRANT; granted < size; granted += GRANT) {
        TAKE_UNTIL(seen[0].size >= granted);
        other_stream_ask();
        cr_assert_eq(seen[0].size, granted);
        relay_write_frame(fd, GF_RELAY_MORE_REPLIES, 0, GF_BYTES(""));
    }
    TAKE_UNTIL(seen[0].size == size);
    close(fd);
}

/* Sends empty lines behind a blocked command, until no credit comes any more. */
static void input_fill(void)
{
    static char lines[GF_RELAY_PIECE_MAX];
    size_t sent = strlen("BLPOP list 0\n");

    memset(lines, '\n', sizeof(lines));
    seat_accept();
    create(0, "BLPOP list 0\n");
    create(1, "");
    while (sent < (size_t)seen[0].grants_count * GRANT) {
        size_t left = (size_t)seen[0].grants_count * GRANT - sent;
        size_t size = left < sizeof(lines) ? left : sizeof(lines);

        relay_write_frame(fd, GF_RELAY_REQUESTS, 0, (struct gf_bytes){lines, size});
        sent += size;
        other_stream_ask();
        cr_assert_leq(sent, GF_CONN_IN_HIGH + 2 * GRANT);
    }
}

Test(seat_stream, blocked_connection_gives_credit_again_when_it_goes_on)
{
    uint32_t grants_count;

    input_fill();
    grants_count = seen[0].grants_count;
    create(2, "RPUSH list x\n");
    TAKE_UNTIL(seen[0].grants_count > grants_count && seen[0].size > 0);
    cr_expect_not(seen[0].is_closed);
    close(fd);
}

Test(seat_stream, requests_without_credit_end_the_relay)
{
    input_fill();
    relay_write_frame(fd, GF_RELAY_REQUESTS, 0, GF_BYTES("\n"));
    cr_expect_eq(frame_take(), 0);
    close(fd);
}

static void all_block(const char *request)
{
    seat_accept();
    for (uint32_t i = 0; i < STREAMS; i++) {
        create(i, request);
        RELAY_UNTIL(relays.worker->waiting.clients == i + 1);
    }
}

static void pops_block(void)
{
    all_block("BLPOP list 0\n");
}

/* The node makes no turn, so the frame stays in its socket. */
static void signal_leave_unread(enum gf_relay_frame kind)
{
    cr_assert_eq(write(fd, &(uint64_t){kind}, GF_RELAY_HEADER_SIZE), GF_RELAY_HEADER_SIZE);
}

/* The sizes of the elements tell who has got which. */
#define POPPED_SIZE(element) strlen("*2\r\n$4\r\nlist\r\n$1\r\n" element "\r\n")

static void pusher_open(struct node_client *pusher)
{
    node_client_open(pusher, &relays.node, 0);
    node_client_send(pusher, "PING\n");
    node_client_expect(pusher, "+PONG\r\n");
}

Test(seat_stream, nothing_is_popped_for_one_whose_hang_up_is_unread)
{
    struct node_client pusher;

    pops_block();
    pusher_open(&pusher);
    node_client_send(&pusher, "RPUSH list a bb ccc\n");
    signal_leave_unread(GF_RELAY_CLOSE);
    TAKE_UNTIL(seen[1].size > 0 && seen[2].size > 0);
    cr_expect_eq(seen[1].size, POPPED_SIZE("a"));
    cr_expect_eq(seen[2].size, POPPED_SIZE("bb"));
    node_client_close(&pusher);
    close(fd);
}

Test(seat_stream, nothing_is_popped_for_one_whose_hang_up_takes_several_turns_to_read)
{
    static uint64_t pings[5000];
    struct node_client pusher;

    pops_block();
    pusher_open(&pusher);
    node_client_send(&pusher, "RPUSH list a bb ccc\n");
    for (size_t i = 0; i < GF_COUNT(pings); i++)
        pings[i] = GF_RELAY_PING;
    cr_assert_eq(write(fd, pings, sizeof(pings)), sizeof(pings));
    signal_leave_unread(GF_RELAY_CLOSE);
    TAKE_UNTIL(seen[1].size > 0 && seen[2].size > 0);
    cr_expect_eq(seen[1].size, POPPED_SIZE("a"));
    cr_expect_eq(seen[2].size, POPPED_SIZE("bb"));
    node_client_close(&pusher);
    close(fd);
}

Test(seat_stream, pops_on_a_quiet_relay_come_before_the_next_command)
{
    struct node_client pusher;

    pops_block();
    pusher_open(&pusher);
    node_client_send(&pusher, "RPUSH list a bb ccc\nLLEN list\n");
    node_client_expect(&pusher, ":3\r\n:0\r\n");
    node_client_close(&pusher);
    close(fd);
}

static bool input_always_waits(struct gf_driver *driver, const struct gf_input *input)
{
    (void)driver;
    (void)input;
    return true;
}

static struct gf_input_sizes one_byte_each_turn(struct gf_driver *driver,
                                                const struct gf_input *input)
{
    (void)driver;
    (void)input;
    return (struct gf_input_sizes){(uint32_t)relays.worker->core->turns, 1};
}

static uint64_t ticking_ns;

static uint64_t ticking_now_ns(struct gf_driver *driver)
{
    (void)driver;
    return ++ticking_ns;
}

static void relay_make_busy(void)
{
    struct gf_core *core = relays.worker->core;
    static struct gf_driver_ops ops;

    ticking_ns = gf_core_clock_ns(core);
    ops = *core->driver->ops;
    ops.input_waits = input_always_waits;
    ops.input_sizes = one_byte_each_turn;
    ops.now_ns = ticking_now_ns;
    core->driver->ops = &ops;
}

Test(seat_stream, pops_on_a_relay_that_is_never_quiet_wait_for_one_turn_together)
{
    struct node_client pusher;

    pops_block();
    pusher_open(&pusher);
    relay_make_busy();
    node_client_play(&pusher, "RPUSH list a bb ccc\n");
    cr_expect_eq(relays.worker->waiting.clients, STREAMS);
    relay_turn();
    cr_expect_eq(relays.worker->waiting.clients, 0);
    node_client_close(&pusher);
    close(fd);
}

static void busy_relay_expect(const char *blocking, const char *requests, const char *replies)
{
    struct node_client pusher;

    all_block(blocking);
    pusher_open(&pusher);
    relay_make_busy();
    node_client_send(&pusher, requests);
    node_client_expect(&pusher, replies);
    node_client_close(&pusher);
    close(fd);
}

Test(seat_stream, pops_on_a_busy_relay_come_before_the_next_command)
{
    busy_relay_expect("BLPOP list 0\n", "RPUSH list a bb\nDBSIZE\nLLEN list\nLPOP list\n",
                      ":2\r\n:0\r\n:0\r\n$-1\r\n");
}

Test(seat_stream, moves_on_a_busy_relay_come_before_the_next_command)
{
    busy_relay_expect("BLMOVE list {list}2 LEFT LEFT 0\n", "RPUSH list a bb\nLPOP list\n",
                      ":2\r\n$-1\r\n");
}

Test(seat_stream, pop_with_a_count_on_a_busy_relay_takes_nothing_of_a_later_push)
{
    busy_relay_expect("BLMPOP 0 1 list LEFT COUNT 9\n",
                      "RPUSH list a\nRPUSH list b\nRPUSH list c\nRPUSH list d\nLLEN list\n",
                      ":1\r\n:1\r\n:1\r\n:1\r\n:1\r\n");
}

Test(seat_stream, pushes_that_wait_for_a_busy_relay_share_its_next_reading)
{
    busy_relay_expect("BLPOP list 0\n", "RPUSH list a\nRPUSH list b\nRPUSH list c\nLLEN list\n",
                      ":1\r\n:1\r\n:1\r\n:0\r\n");
    cr_expect_eq(relays.worker->core->inputs.ended_count, 2);
}

Test(seat_stream, other_circuits_have_no_grants)
{
    fd = relay_accepted();
    relay_write_frame(fd, GF_RELAY_MORE_REPLIES, 0, GF_BYTES(""));
    cr_expect_eq(frame_take(), 0);
    close(fd);
}

/* ---- the calling end ------------------------------------------------------------------------- */

struct user {
    struct gf_circuit *stream; /* NULL: it has ended */
    bool is_open;
    size_t size;
};

static void user_writable(void *owner)
{
    ((struct user *)owner)->is_open = true;
}

static void user_received(void *owner, struct gf_bytes bytes)
{
    ((struct user *)owner)->size += bytes.size;
}

static void user_ended(void *owner, bool may_have_run)
{
    (void)may_have_run;
    ((struct user *)owner)->stream = NULL;
}

static void user_open(struct user *user)
{
    static const struct gf_circuit_hooks hooks = {user_received, user_ended};

    *user = (struct user){0};
    user->stream =
        gf_circuit_open_stream(gf_relay_to_seat(relays.worker, SEAT), &hooks, user_writable, user);
}

/* As after its handshake. The test hands it what arrives. */
static struct gf_relay *seat_call(void)
{
    struct gf_relay *relay = gf_relay_to_seat(relays.worker, SEAT);

    relay->wire = wire_open();
    return relay;
}

static const char *frame_give(struct gf_relay *relay, enum gf_relay_frame kind, uint32_t number,
                              struct gf_bytes body)
{
    uint64_t header = (uint64_t)body.size << 32 | number << 8 | kind;
    const char *fault = gf_relay_receive(relay, (struct gf_bytes){(char *)&header, sizeof(header)});

    return fault ? fault : gf_relay_receive(relay, body);
}

Test(seat_stream, held_one_gives_no_credit)
{
    struct gf_relay *relay = seat_call();
    struct user user;

    user_open(&user);
    while (frame_take() != GF_RELAY_CREATE)
        continue;
    cr_assert_not(user.is_open);
    cr_assert_null(frame_give(relay, GF_RELAY_MORE_REQUESTS, 0, GF_BYTES("")));
    gf_circuit_hold(user.stream, true);
    while (user.size < GRANT)
        cr_assert_null(
            frame_give(relay, GF_RELAY_REPLIES, 0, (struct gf_bytes){zeros, sizeof(zeros)}));
    gf_chain_append(gf_circuit_out(user.stream), GF_BYTES("PING\n"));
    TAKE_UNTIL(seen[0].size > 0);
    cr_expect_eq(seen[0].grants_count, 0);
    cr_expect_not_null(frame_give(relay, GF_RELAY_REPLIES, 0, GF_BYTES("x")));
    gf_circuit_hold(user.stream, false);
    cr_expect_eq(frame_take(), GF_RELAY_MORE_REPLIES);
    gf_circuit_close(user.stream);
    close(fd);
}

Test(seat_stream, reply_before_the_first_grant_ends_it)
{
    struct gf_relay *relay = seat_call();
    struct user user;

    user_open(&user);
    while (frame_take() != GF_RELAY_CREATE)
        continue;
    cr_assert_null(frame_give(relay, GF_RELAY_REPLIES, 0, GF_BYTES("x")));
    cr_expect_null(user.stream);
    cr_expect_eq(user.size, 0);
    cr_expect_eq(frame_take(), GF_RELAY_CLOSE);
    close(fd);
}

Test(seat_stream, new_link_gets_a_new_relay_and_the_old_one_ends_with_its_last_stream)
{
    struct gf_relay *relay = seat_call();
    struct user user;

    user_open(&user);
    relays.peers.contacts[SEAT].token++;
    cr_assert_neq(gf_relay_to_seat(relays.worker, SEAT), relay);
    relay_tick();
    cr_assert_eq(gf_relays_count(relays.worker), 1);
    gf_circuit_close(user.stream);
    relay_tick();
    cr_expect_eq(gf_relays_count(relays.worker), 0);
    close(fd);
}

Test(seat_stream, reset_drops_the_requests_that_have_not_left)
{
    struct gf_relay *relay = seat_call();
    struct user user;

    user_open(&user);
    while (frame_take() != GF_RELAY_CREATE)
        continue;
    cr_assert_null(frame_give(relay, GF_RELAY_MORE_REQUESTS, 0, GF_BYTES("")));
    gf_chain_append(gf_circuit_out(user.stream), GF_BYTES("INCR n\n"));
    gf_relay_pump(relay);
    gf_relays_reset(relays.worker, SEAT);
    cr_expect_null(user.stream);
    cr_expect_eq(frame_take(), 0);
    close(fd);
}

/* ---- any frames ------------------------------------------------------------------------------ */

static const char *random_frame_give(struct gf_relay *relay, uint64_t *seed)
{
    static const char *const texts[] = {"PING\n",  "GET k\n",        "SETRANGE k 399999 x\n",
                                        "QUIT\n",  "BLPOP list 0\n", "RPUSH list x\n",
                                        "*1\r\n$9"};
    static const uint8_t kinds[2][5] = {{GF_RELAY_REPLIES, GF_RELAY_REPLIES, GF_RELAY_MORE_REQUESTS,
                                         GF_RELAY_MORE_REQUESTS, GF_RELAY_RESET},
                                        {GF_RELAY_REQUESTS, GF_RELAY_REQUESTS,
                                         GF_RELAY_MORE_REPLIES, GF_RELAY_CREATE, GF_RELAY_CLOSE}};
    uint64_t dice = gf_random_next(seed);
    uint8_t kind = dice % 40 == 0 ? dice / 40 % 14 : kinds[relay->is_accepted][dice / 40 % 5];
    struct gf_bytes body = GF_BYTES("");

    if (kind == GF_RELAY_CREATE || kind == GF_RELAY_REUSE)
        body = (struct gf_bytes){zeros, GF_RELAY_TERMS_SIZE};
    else if (kind == GF_RELAY_REQUESTS || kind == GF_RELAY_REPLIES)
        body = (dice >> 16) % 3 == 0 ? (struct gf_bytes){zeros, sizeof(zeros)}
                                     : gf_bytes_of(texts[(dice >> 24) % GF_COUNT(texts)]);
    return frame_give(relay, kind, (uint32_t)(dice >> 32) % STREAMS, body);
}

static void output_discard(void)
{
    char bytes[4096];

    relay_turn();
    while (read(fd, bytes, sizeof(bytes)) > 0)
        continue;
}

Test(seat_stream, random_frames_leave_no_connection_behind)
{
    for (uint64_t round = 0, seed = 1; round < 300; round++) {
        struct gf_relay *relay;

        seat_accept();
        relay = gf_container(relays.worker->relays->all.head.prev, struct gf_relay, link);
        while (!random_frame_give(relay, &seed))
            output_discard();
        close(fd);
        RELAY_UNTIL(gf_list_empty(&relays.worker->conns));
        cr_assert_eq(relays.worker->streams_count, 0);
    }
}

Test(seat_stream, random_frames_leave_no_stream_without_its_end)
{
    for (uint64_t round = 0, seed = 1; round < 300; round++) {
        struct gf_relay *relay = seat_call();
        struct user users[STREAMS] = {0};

        do {
            struct user *user = &users[gf_random_next(&seed) % STREAMS];

            if (!user->stream)
                user_open(user);
            if (user->is_open) {
                gf_chain_append(gf_circuit_out(user->stream), (struct gf_bytes){zeros, 60000});
                gf_circuit_hold(user->stream, gf_random_next(&seed) % 2);
            }
            output_discard();
        } while (!random_frame_give(relay, &seed));
        gf_relay_retire(relay);
        gf_relay_destroy(relay);
        for (int i = 0; i < STREAMS; i++)
            cr_assert_null(users[i].stream);
        close(fd);
    }
}
