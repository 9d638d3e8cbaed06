/* Any frames at either end of a relay that carries streams (transport/circuit.h): the connections
 * stay valid, every stream ends once, and nothing is left behind.
 *
 * The first byte chooses the end: an odd one serves ("s"), an even one calls ("d"). Each step after
 * it has three bytes, of which the low four bits count:
 *
 *   what     enum gf_relay_frame, so "A" is CREATE; or enum action
 *   number   of the stream
 *   detail   which body the frame has, and where its header is split
 */
#include "fuzz/fuzz.h"

#include <sys/socket.h>
#include <unistd.h>

#include "core/error.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/cluster/transport/state.h"
#include "shards/execution/clients/conn.h"
#include "shards/server.h"
#include "shards/shutdown.h"
#include "shards/worker.h"

#define INPUT_MAX 300
#define SEAT 1
#define STREAMS 4
#define TURNS_MAX 2000
#define TEXT(literal)                                                                              \
    {                                                                                              \
        .data = (literal), .size = sizeof(literal) - 1                                             \
    }

enum action {
    RAW = 0,   /* "@": the next 8 bytes of the input arrive as they are */
    USE = 13,  /* "M": the caller opens the stream; or it sends, and an odd detail holds it */
    DROP = 14, /* "N": the caller closes it */
    TURN = 15, /* "O" */
};

const struct gf_bytes fuzz_seeds[] = {
    TEXT("sA00C01O00F00E00O00A00C06O00C01"),
    TEXT("sA00C02C03O00O00O00L00O00C03C06O00L00O00E00"),
    TEXT("sA00A10A20C04C14O00E00C25O00C27C21"),
    TEXT("sA00A10C04C00C00C00O00C00C00C00O00C15O00C00"),
    TEXT("sA00A10C08C19O00C19E00@00\6\0\0\0\0\0\0\0"),
    TEXT("dM00O00K00M02O00G01H00N00O00I00M00O00K00J00"),
    TEXT("dM00M10O00K00K10M01G00G00G00G00M02O00G00G11I10"),
    TEXT("dM00O00K00M00M00M00M00M00O00O00K00O00N00G01J00"),
    {0},
};

static const char zeros[GF_RELAY_PIECE_MAX];
static const struct gf_bytes bodies[] = {
    {zeros, sizeof(zeros)},
    TEXT("PING\n"),
    TEXT("SETRANGE k 399999 x\n"),
    TEXT("GET k\n"),
    TEXT("BLPOP list 0\n"),
    TEXT("RPUSH list x\n"),
    TEXT("QUIT\n"),
    TEXT("*1\r\n$9"),
    TEXT("SUBSCRIBE c\n"),
    TEXT("PUBLISH c m\n"),
    TEXT(""),
};

struct stream {
    struct gf_circuit *circuit; /* or NULL */
    bool is_open;
};

static struct run {
    struct gf_server server;
    struct gf_driver_ops ops; /* with a clock that stands still */
    struct gf_worker *worker;
    struct gf_identity identity;
    struct gf_peers peers;
    struct gf_relay *relay;
    int fd;                         /* the other end of its socket */
    struct stream streams[STREAMS]; /* of the caller */
} run;

static void turn(void)
{
    struct gf_list *conns = &run.worker->conns;
    char sent[GF_RELAY_PIECE_MAX];

    (void)gf_core_turn(run.worker->core, false);
    while (read(run.fd, sent, sizeof(sent)) > 0)
        continue;
    gf_waiters_check(run.worker);
    for (struct gf_link *link = gf_list_peek_front(conns); link; link = gf_list_next(conns, link))
        gf_conn_check(gf_container(link, struct gf_conn, link));
}

static void stream_writable(void *owner)
{
    struct stream *stream = owner;

    GF_ASSERT(stream->circuit);
    stream->is_open = true;
}

static void stream_received(void *owner, struct gf_bytes bytes)
{
    (void)bytes;
    GF_ASSERT(((struct stream *)owner)->is_open);
}

static void stream_ended(void *owner, bool may_have_run)
{
    struct stream *stream = owner;

    (void)may_have_run;
    GF_ASSERT(stream->circuit);
    *stream = (struct stream){0};
}

static void stream_use(struct stream *stream, uint8_t detail)
{
    static const struct gf_circuit_hooks hooks = {stream_received, stream_ended};

    if (!stream->circuit) {
        stream->circuit = gf_circuit_open_stream(gf_relay_to_seat(run.worker, SEAT), &hooks,
                                                 stream_writable, stream);
    } else if (stream->is_open) {
        gf_chain_append(gf_circuit_out(stream->circuit), bodies[detail % GF_COUNT(bodies)]);
        gf_circuit_hold(stream->circuit, detail % 2);
    }
}

/* false: the relay refuses them. */
static bool bytes_give(const void *data, size_t size)
{
    return !gf_relay_receive(run.relay, (struct gf_bytes){data, size});
}

static bool frame_give(uint8_t kind, uint32_t number, uint8_t detail)
{
    struct gf_bytes body = {zeros, kind <= GF_RELAY_REUSE ? GF_RELAY_TERMS_SIZE : 0};
    size_t split = detail % GF_RELAY_HEADER_SIZE;
    uint64_t header;

    if (kind == GF_RELAY_REQUESTS || kind == GF_RELAY_REPLIES)
        body = bodies[detail % GF_COUNT(bodies)];
    header = (uint64_t)body.size << 32 | number << 8 | kind;
    return bytes_give(&header, split) &&
           bytes_give((char *)&header + split, sizeof(header) - split) &&
           bytes_give(body.data, body.size);
}

static void steps_play(const uint8_t *at, const uint8_t *end)
{
    for (bool goes_on = true; goes_on && end - at >= 3;) {
        uint8_t what = at[0] % 16, number = at[1] % STREAMS, detail = at[2] % 16;

        at += 3;
        if (what == RAW && end - at >= GF_RELAY_HEADER_SIZE) {
            goes_on = bytes_give(at, GF_RELAY_HEADER_SIZE);
            at += GF_RELAY_HEADER_SIZE;
        } else if (what < USE) {
            goes_on = frame_give(what, number, detail);
        } else if (what == TURN || run.relay->is_accepted) {
            turn();
        } else if (what == USE) {
            stream_use(&run.streams[number], detail);
        } else {
            gf_circuit_close(run.streams[number].circuit);
            run.streams[number] = (struct stream){0};
        }
    }
}

static uint64_t stopped_now_ns(struct gf_driver *driver)
{
    (void)driver;
    return 1;
}

/* It has one core, and listens nowhere. */
static void node_start(void)
{
    static const struct gf_driver_options options = {.recv_buffer_size = 4096, .queue_size = 16};
    struct gf_settings settings;
    struct gf_driver *driver;
    char why[256];
    int error = gf_driver_epoll_create(&options, &driver);

    GF_ASSERT(error == GF_OK);
    run.ops = *driver->ops;
    run.ops.now_ns = stopped_now_ns;
    driver->ops = &run.ops;
    gf_settings_init(&settings);
    settings.cores = settings.partitions = 1;
    settings.durability = GF_DURABILITY_NONE;
    settings.bind[0] = '\0';
    error = gf_server_init(&run.server, &settings, driver, why, sizeof(why));
    GF_ASSERT(error == GF_OK);
    gf_settings_deinit(&settings);
    run.worker = run.server.workers;
    run.server.cores->driver = driver;
    gf_core_enter(run.server.cores);
    gf_core_read_clocks(run.server.cores);
    error = gf_worker_init(run.worker, run.server.cores, &run.server);
    GF_ASSERT(error == GF_OK);
}

/* As after its handshake. */
static void relay_start(bool serves)
{
    struct gf_wire *wire;
    int fds[2];
    int error = socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds);

    GF_ASSERT(error == 0);
    run.fd = fds[1];
    run.peers = (struct gf_peers){.worker = run.worker,
                                  .core = run.worker->core,
                                  .identity = &run.identity,
                                  .patience_ns = 1000000000};
    run.worker->peers = &run.peers;
    gf_relays_start_seats(run.worker);
    wire = gf_wire_open(&run.peers, (struct gf_socket){.handle = fds[0]});
    if (serves)
        run.peers.accept_seat(run.worker, wire, SEAT);
    else
        gf_relay_to_seat(run.worker, SEAT)->wire = wire;
    run.relay = gf_container(run.worker->relays->all.head.prev, struct gf_relay, link);
}

static void run_end(void)
{
    struct gf_worker *worker = run.worker;

    gf_relays_leave(worker);
    gf_listeners_stop(worker);
    close(run.fd);
    run.fd = -1;
    for (uint32_t i = 0;
         run.peers.busy_count > 0 || !gf_list_empty(&worker->conns) || !gf_relays_are_quiet(worker);
         i++) {
        GF_ASSERT(i < TURNS_MAX);
        turn();
    }
    GF_ASSERT(worker->streams_count == 0);
    for (uint32_t i = 0; i < STREAMS; i++)
        GF_ASSERT(!run.streams[i].circuit);
    gf_relays_stop(worker);
    worker->peers = NULL;
    for (uint32_t i = 0; !gf_listeners_stopped(worker) || !gf_shutdown_is_quiet(worker); i++) {
        GF_ASSERT(i < TURNS_MAX);
        turn();
    }
    gf_worker_deinit(worker);
    gf_core_enter(NULL);
    gf_server_deinit(&run.server);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || size > INPUT_MAX)
        return 0;
    memset(&run, 0, sizeof(run));
    node_start();
    relay_start(data[0] % 2);
    steps_play(data + 1, data + size);
    run_end();
    return 0;
}
