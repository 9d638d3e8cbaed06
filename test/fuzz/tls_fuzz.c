/* A TLS stream between its owner and an OpenSSL client, with all events in any order.
 *
 * The input is a list of letters, one for each event (see `event_play`). A digit sets the size of
 * the events behind it. The socket, the clock and the thread for tasks are played here.
 *
 * Both ends get each other's bytes in order, and all of them unless the connection was harmed.
 * While the owner has nothing in flight, the stream has nothing either. A close always ends.
 */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <string.h>

#include "core/core.h"
#include "core/tls_stream.h"
#include "fuzz/fuzz.h"

#define HANDLE 7
#define PERIOD 251u /* of the bytes that both ends send */
#define EVENT_SIZE_MAX 70000u
#define REKEYS_ALLOWED 20u
#define PARTS 3u
#define CHAIN_LENGTH 20 /* so that the server's first flight takes several steps */
#define ROUND "utsp9dc" /* all that happens by itself */
#define HANDSHAKE ROUND ROUND ROUND ROUND

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES(HANDSHAKE),
    GF_BYTES("utsutsc9dtsc3w9d3ouscSupuB4w2d9d"),
    GF_BYTES("vutsutsc9dtsc9wd9osssscSupuBxd"),
    GF_BYTES("utstscc9wwwdddddddpt3oSuspu"),
    GF_BYTES("3oSututstsc1dt2dt9dtspsuC"),
    GF_BYTES("utstsc9dts1kw9dSupsuBkwd5os"),
    GF_BYTES("utstsc9dts5wwIdupuB5wwJd"),
    GF_BYTES("utstsc9dtsc9oXu"),
    GF_BYTES("utsTTuTTu"),
    GF_BYTES("utstsc9dt3wgd3oue"),
    GF_BYTES("uCuTutr"),
    GF_BYTES("uCupt"),
    {0},
};

static struct gf_tls *tls;
static SSL_CTX *clients;
static BIO *pem; /* the key, and the chain */
static char pattern[PERIOD + EVENT_SIZE_MAX];

static struct world {
    struct gf_core core;
    struct gf_core *cores[1];
    struct gf_driver driver;
    uint64_t now_ns;
    size_t size; /* of an event */
    bool is_harmed;
    uint32_t rekeys_count;
    SSL *client;
    size_t client_sent, client_received;

    /* What the stream has in flight. */
    struct gf_recv_op *recv;
    bool recv_stops;
    struct gf_send_op *send;
    struct gf_task_op *task;
    struct gf_op *close;
    bool is_closed;

    struct gf_driver *stream; /* NULL once it is closed */
    struct gf_recv_op reader;
    struct gf_send_op writer;
    struct gf_op closer;
    struct gf_bytes parts[PARTS];
    bool reads, writes, closes, is_inside;
    char reflex; /* the event with which the owner answers the next piece */
    size_t owner_sent, owner_received, writer_size;
} w;

/* ---- the driver below ------------------------------------------------------------------------ */

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters) */

static void fake_recv_start(struct gf_driver *driver, int handle, struct gf_recv_op *op)
{
    GF_ASSERT(!w.recv && !w.close);
    w.recv = op;
    w.recv_stops = false;
}

static void fake_recv_stop(struct gf_driver *driver, struct gf_recv_op *op)
{
    w.recv_stops = true;
}

static void fake_send(struct gf_driver *driver, int handle, struct gf_send_op *op)
{
    GF_ASSERT(!w.send && !w.close && op->parts_count == 1);
    w.send = op;
}

static void fake_close(struct gf_driver *driver, int handle, bool linger, struct gf_op *op)
{
    GF_ASSERT(!w.close);
    w.close = op;
}

static void fake_task_start(struct gf_driver *driver, struct gf_task_op *op)
{
    GF_ASSERT(!w.task && !w.close);
    w.task = op;
}

static int fake_file_read(struct gf_driver *driver, const char *path, char **ret_data,
                          size_t *ret_size)
{
    char *data;

    *ret_size = (size_t)BIO_get_mem_data(pem, &data);
    *ret_data = memcpy(gf_alloc(GF_MEMORY_OTHER, *ret_size), data, *ret_size);
    return GF_OK;
}

static uint32_t fake_run(struct gf_driver *driver, uint64_t timeout_ns)
{
    return 0;
}

static uint64_t fake_clock(struct gf_driver *driver)
{
    return w.now_ns;
}

/* NOLINTEND(misc-unused-parameters) */

static const struct gf_driver_ops fake_ops = {
    .recv_start = fake_recv_start,
    .recv_stop = fake_recv_stop,
    .send = fake_send,
    .close = fake_close,
    .task_start = fake_task_start,
    .file_read = fake_file_read,
    .run = fake_run,
    .now_ns = fake_clock,
    .wall_us = fake_clock,
};

static void recv_end(int result)
{
    struct gf_recv_op *op = w.recv;

    w.recv = NULL;
    if (op)
        op->op.done(&op->op, result);
}

static void send_end(int error)
{
    struct gf_send_op *op = w.send;

    w.send = NULL;
    if (op && error == GF_OK)
        BIO_write(SSL_get_rbio(w.client), op->parts->data, (int)op->parts->size);
    if (op)
        op->op.done(&op->op, error != GF_OK ? error : (int)op->parts->size);
}

static void socket_deliver(void)
{
    static char piece[EVENT_SIZE_MAX];
    int size = w.recv ? BIO_read(SSL_get_wbio(w.client), piece, (int)w.size) : 0;

    if (size <= 0)
        return;
    w.recv->data = piece;
    w.recv->op.done(&w.recv->op, size);
    memset(piece, 0, (size_t)size);
}

static void socket_stop(void)
{
    if (w.recv_stops || w.close)
        recv_end(GF_ECANCELED);
    if (w.close && !w.is_closed) {
        w.is_closed = true;
        send_end(GF_ECANCELED);
        w.close->done(w.close, GF_OK);
    }
}

static void task_end(void)
{
    struct gf_task_op *op = w.task;

    if (!op)
        return;
    w.task = NULL;
    gf_core_enter(NULL);
    op->run(op);
    gf_core_enter(&w.core);
    op->op.done(&op->op, GF_OK);
}

/* ---- the owner ------------------------------------------------------------------------------- */

static void owner_send(void)
{
    const size_t sizes[PARTS] = {1, w.size, 1 + w.size / 3};

    w.writer_size = 0;
    for (uint32_t i = 0; i < PARTS; i++) {
        w.parts[i] = (struct gf_bytes){pattern + w.owner_sent % PERIOD, sizes[i]};
        w.owner_sent += sizes[i];
        w.writer_size += sizes[i];
    }
    w.writes = true;
    w.writer.parts = w.parts;
    w.writer.parts_count = PARTS;
    w.stream->ops->send(w.stream, HANDLE, &w.writer);
}

static void owner_play(char event)
{
    if (w.closes)
        return;
    w.is_inside = true;
    if (event == 'o' && !w.writes) {
        owner_send();
    } else if (event == 'S') {
        w.stream->ops->recv_stop(w.stream, &w.reader);
    } else if (event == 'B' && !w.reads) {
        w.reads = true;
        w.stream->ops->recv_start(w.stream, HANDLE, &w.reader);
    } else if (event == 'C' || event == 'X') {
        w.closes = true;
        w.stream->ops->close(w.stream, HANDLE, event == 'C', &w.closer);
    }
    w.is_inside = false;
}

static void stream_check_idle(void)
{
    GF_ASSERT(!w.recv && !w.send && !w.task && gf_list_empty(&w.core.deferred[GF_PHASE_WORK]));
    GF_ASSERT(gf_timers_deadline(w.core.timers) == UINT64_MAX);
}

static void owner_op_ended(bool has_failed)
{
    GF_ASSERT(!w.is_inside && (!has_failed || w.is_harmed || w.closes));
    if (!w.reads && !w.writes && !w.closes && !w.is_harmed)
        stream_check_idle();
}

static void reader_done(struct gf_op *op, int result)
{
    GF_ASSERT(op == &w.reader.op && w.reads && !w.is_inside);
    if (result <= 0) {
        w.reads = false;
        owner_op_ended(result != GF_ECANCELED);
        return;
    }
    GF_ASSERT(memcmp(w.reader.data, pattern + w.owner_received % PERIOD, (size_t)result) == 0);
    w.owner_received += (size_t)result;
    owner_play(w.reflex);
    w.reflex = '\0';
}

static void writer_done(struct gf_op *op, int result)
{
    GF_ASSERT(op == &w.writer.op && w.writes && (result < 0 || w.writer.sent == w.writer_size));
    w.writes = false;
    owner_op_ended(result < 0);
}

static void closer_done(struct gf_op *op, int result)
{
    GF_ASSERT(op == &w.closer && result == GF_OK && !w.reads && !w.writes);
    stream_check_idle();
    w.stream->ops->destroy(w.stream);
    w.stream = NULL;
}

/* ---- the client ------------------------------------------------------------------------------ */

static void client_play(char event)
{
    bool is_open = SSL_is_init_finished(w.client);
    char plain[SSL3_RT_MAX_PLAIN_LENGTH];
    size_t size;

    while (event == 'c' && SSL_read_ex(w.client, plain, sizeof(plain), &size) == 1) {
        GF_ASSERT(memcmp(plain, pattern + w.client_received % PERIOD, size) == 0);
        w.client_received += size;
    }
    if (event == 'w' && is_open &&
        SSL_write_ex(w.client, pattern + w.client_sent % PERIOD, w.size, &size) == 1)
        w.client_sent += size;
    if (event == 'k' && is_open && SSL_key_update(w.client, SSL_KEY_UPDATE_REQUESTED) == 1)
        SSL_do_handshake(w.client);
    if (event == 'n' && is_open && SSL_renegotiate(w.client) == 1)
        SSL_do_handshake(w.client);
    if (event == 'x' && is_open)
        SSL_shutdown(w.client);
    if (event == 'g')
        BIO_write(SSL_get_wbio(w.client), pattern + 20, (int)w.size);
    ERR_clear_error();
}

/* ---- a run ----------------------------------------------------------------------------------- */

static void event_play(char event)
{
    static const size_t sizes[] = {1, 2, 5, 40, 500, 4000, 16383, 16384, 16385, EVENT_SIZE_MAX};

    w.is_harmed |= event != '\0' && strchr("Terngx", event);
    w.is_harmed |= event == 'k' && ++w.rekeys_count > REKEYS_ALLOWED;
    if (event >= '0' && event <= '9')
        w.size = sizes[event - '0'];
    else if (event == 'u')
        (void)gf_core_turn(&w.core, false);
    else if (event == 'T')
        w.now_ns += GF_TLS_PATIENCE_NS / 3;
    else if (event == 't')
        task_end();
    else if (event == 's' || event == 'r')
        send_end(event == 's' ? GF_OK : GF_EIO);
    else if (event == 'd')
        socket_deliver();
    else if (event == 'p')
        socket_stop();
    else if (event == 'e')
        recv_end(w.size > 1 ? 0 : GF_EIO);
    else if (event == 'I' || event == 'J')
        w.reflex = event == 'I' ? 'S' : 'C';
    GF_ASSERT(ERR_peek_error() == 0); /* it would be taken for another connection's */
    owner_play(event);
    client_play(event);
}

static void events_play(struct gf_bytes events)
{
    for (size_t i = 0; i < events.size && w.stream; i++)
        event_play(events.data[i]);
}

static void certificate_make(void)
{
    struct gf_tls_options options = {.ticket_s = 300};
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *certificate = X509_new();
    char why[GF_TLS_WHY_MAX];

    X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
    X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
    X509_set_pubkey(certificate, key);
    X509_sign(certificate, key, EVP_sha256());
    pem = BIO_new(BIO_s_mem());
    PEM_write_bio_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL);
    for (int i = 0; i < CHAIN_LENGTH; i++)
        PEM_write_bio_X509(pem, certificate);
    X509_free(certificate);
    EVP_PKEY_free(key);
    for (int i = 0; i < GF_TLS_TEXTS_COUNT; i++)
        options.texts[i] = i == GF_TLS_CERT_FILE || i == GF_TLS_KEY_FILE ? "pem" : "";
    tls = gf_tls_create();
    GF_ASSERT(gf_tls_configure(tls, &options, &w.driver, why) == GF_OK);
}

static void world_begin(int version)
{
    struct gf_buf hello = {0};

    w = (struct world){.cores = {&w.core},
                       .driver.ops = &fake_ops,
                       .size = EVENT_SIZE_MAX,
                       .reader.op.done = reader_done,
                       .writer.op.done = writer_done,
                       .closer.done = closer_done};
    if (!tls) {
        for (size_t i = 0; i < sizeof(pattern); i++)
            pattern[i] = (char)(i % PERIOD);
        certificate_make();
        clients = SSL_CTX_new(TLS_client_method());
        SSL_CTX_set1_groups_list(clients, "X25519:P-256");
    }
    GF_ASSERT(gf_core_init(&w.core, 0, 1, w.cores) == GF_OK);
    w.core.driver = &w.driver;
    gf_core_enter(&w.core);
    w.client = SSL_new(clients);
    SSL_set_max_proto_version(w.client, version);
    SSL_set_bio(w.client, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_connect(w.client);
    GF_ASSERT(gf_buf_reserve(&hello, 4096) == GF_OK);
    hello.size = (size_t)BIO_read(SSL_get_wbio(w.client), hello.data, 4096);
    w.stream = gf_tls_stream_create(tls, HANDLE, &hello);
    owner_play('B');
}

/* Each new key costs the core as much as some tens of requests. */
static void rekeys_flood(void)
{
    for (uint32_t i = 0; i < 20 * REKEYS_ALLOWED; i++)
        event_play('k');
    events_play(GF_BYTES("9dp"));
    GF_ASSERT(!w.reads);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes events = {.data = (const char *)data, .size = size};

    world_begin(size > 0 && data[0] == 'v' ? TLS1_2_VERSION : TLS1_3_VERSION);
    events_play(events);
    if (gf_bytes_equal(events, GF_BYTES(HANDSHAKE)))
        rekeys_flood();
    for (size_t left = 20 + size; left > 0; left--)
        events_play(GF_BYTES("B" ROUND));
    if (!w.is_harmed && !w.closes) {
        GF_ASSERT(!w.writes && w.owner_received == w.client_sent);
        events_play(GF_BYTES("Cusc"));
        GF_ASSERT(w.client_received == w.owner_sent);
        GF_ASSERT(SSL_get_shutdown(w.client) == SSL_RECEIVED_SHUTDOWN);
    }
    events_play(GF_BYTES("CutTup")); /* the client reads no more */
    GF_ASSERT(!w.stream && atomic_load(&w.core.memory.bytes[GF_MEMORY_BUFFERS]) == 0);
    SSL_free(w.client);
    gf_core_enter(NULL);
    w.core.driver = NULL;
    gf_core_deinit(&w.core);
    return 0;
}
