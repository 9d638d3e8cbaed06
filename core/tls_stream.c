/* See tls_stream.h. Each event notes what has happened, and stream_advance does what follows. */
#include "core/tls_stream.h"

#include <stdatomic.h>
#include <string.h>

#include "core/core.h"
#include "core/tls_session.h"

#define PIECE_SIZE (64u << 10) /* plain bytes that are encrypted in one go */
#define WIDE_PIECE_SIZE (512u << 10)
#define RECORD_OVERHEAD 64u        /* bytes, about */
#define EARLY_SIZE_MAX (64u << 10) /* then the socket rests until the handshake has gone on */
#define FLIGHT_SIZE 4096u          /* bytes that one step may send; more take another step */
#define FAREWELL_NS 1000000000u

/* OpenSSL allocates on other threads, too, so its memory is booked by these measured sizes. */
#define HANDSHAKE_SIZE (56 << 10)
#define SESSION_SIZE (16 << 10)

struct stream {
    struct gf_driver driver;
    struct gf_tls *tls; /* borrowed; NULL with a shared key */
    int handle;
    int32_t booked_size;
    struct gf_tls_session session; /* the task's, while is_stepping */

    /* The owner's operations in flight; borrowed. */
    struct gf_recv_op *reader;
    struct gf_send_op *writer;
    struct gf_op *closer;
    struct gf_op *progress;
    bool reader_stops;
    bool lingers;
    bool is_wide;
    size_t piece_size; /* plain bytes of the writer in `leaving` */

    /* The socket. */
    bool is_receiving;
    bool is_stopping_recv;
    bool has_ended; /* no more bytes will come */
    bool is_closing;
    bool is_closed;
    int error;
    struct gf_buf early;   /* has come before the handshake was over */
    struct gf_buf leaving; /* not empty while a send is in flight */
    struct gf_bytes part;
    struct gf_recv_op recv;
    struct gf_send_op send;
    struct gf_op close;

    /* The handshake. */
    struct gf_ration *ration; /* borrowed; NULL: the steps run on the thread for tasks */
    bool is_stepping;
    bool has_stepped;
    _Atomic bool is_abandoned; /* a step that still waits is not worth running */
    struct gf_buf step_in;
    struct gf_task_op step;
    uint64_t waited_ns; /* for the client, until ... */
    uint64_t since_ns;  /* ... the last step ended */

    struct gf_timer timer; /* limits the wait for the client, in the handshake and at the close */
    struct gf_op later;
};

static void stream_advance(struct stream *stream);

static struct stream *stream_of(struct gf_driver *driver)
{
    return gf_container(driver, struct stream, driver);
}

static enum gf_tls_state state_of(const struct stream *stream)
{
    return stream->is_stepping ? GF_TLS_HANDSHAKE : stream->session.state;
}

static void stream_book(struct stream *stream, int32_t size)
{
    gf_memory_add(GF_MEMORY_BUFFERS, size - stream->booked_size);
    stream->booked_size = size;
}

static void stream_advance_later(struct stream *stream)
{
    if (!gf_op_is_deferred(&stream->later))
        gf_core_defer(gf_core_here(), GF_PHASE_WORK, &stream->later);
}

static void later_done(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    stream_advance(gf_container(op, struct stream, later));
}

/* ---- the handshake --------------------------------------------------------------------------- */

static void step_run(struct gf_task_op *task)
{
    struct stream *stream = gf_container(task, struct stream, step);

    if (atomic_load_explicit(&stream->is_abandoned, memory_order_relaxed))
        gf_tls_session_end(&stream->session, NULL);
    else
        gf_tls_session_step(&stream->session, stream->tls);
}

/* What the step has not used goes back, in front of what has come meanwhile. */
static int step_return_input(struct stream *stream)
{
    struct gf_buf later = stream->early;
    int error = GF_OK;

    if (stream->session.in.size > 0) {
        gf_buf_consume(&stream->step_in, stream->step_in.size - stream->session.in.size);
        stream->early = stream->step_in;
        stream->step_in = later;
        if (later.size > 0)
            error = gf_buf_append(&stream->early, (struct gf_bytes){later.data, later.size});
    }
    stream->session.in.size = 0;
    gf_buf_deinit(&stream->step_in);
    return error;
}

static void step_done(struct gf_op *op, int result)
{
    struct stream *stream = gf_container(op, struct stream, step.op);
    struct gf_core *core = gf_core_here();
    uint64_t left_ns =
        stream->waited_ns < GF_TLS_PATIENCE_NS ? GF_TLS_PATIENCE_NS - stream->waited_ns : 0;

    stream->is_stepping = false;
    stream->has_stepped = true;
    stream->since_ns = core->now_ns;
    if (step_return_input(stream) != GF_OK || result != GF_OK)
        gf_tls_session_end(&stream->session, gf_error_text(GF_ENOMEM));
    if (stream->session.out.size == 0)
        gf_buf_deinit(&stream->session.out);
    if (stream->session.state == GF_TLS_HANDSHAKE && !stream->closer)
        gf_timer_start(core, &stream->timer, left_ns);
    stream_book(stream, state_of(stream) == GF_TLS_HANDSHAKE ? HANDSHAKE_SIZE : SESSION_SIZE);
    stream_advance(stream);
}

static void step_start(struct stream *stream, struct gf_core *core)
{
    stream->is_stepping = true;
    if (stream->ration)
        gf_ration_push(stream->ration, &stream->step);
    else
        core->driver->ops->task_start(core->driver, &stream->step);
}

static void handshake_advance(struct stream *stream, struct gf_core *core)
{
    struct gf_tls_session *session = &stream->session;

    if (stream->early.size == 0 && !session->needs_room && !stream->has_ended)
        return;
    gf_timer_stop(core, &stream->timer);
    if (stream->early.size == 0 && !session->needs_room) {
        gf_tls_session_end(session, stream->tls && !session->psk.is_client
                                        ? "the client has left during the handshake"
                                        : NULL);
    } else if (gf_buf_try_reserve(&session->out, FLIGHT_SIZE) != GF_OK) {
        gf_tls_session_end(session, gf_error_text(GF_ENOMEM));
    } else {
        stream->waited_ns += core->now_ns - stream->since_ns;
        stream->step_in = stream->early;
        stream->early = (struct gf_buf){0};
        session->in = (struct gf_bytes){stream->step_in.data, stream->step_in.size};
        step_start(stream, core);
    }
}

/* ---- receiving ------------------------------------------------------------------------------- */

static void records_deliver(struct stream *stream, struct gf_bytes bytes)
{
    struct gf_tls_session *session = &stream->session;
    char plain[GF_TLS_RECORD_SIZE];
    bool has_record = false;

    session->in = bytes;
    while (session->in.size > 0 && session->state == GF_TLS_OPEN && !stream->closer) {
        size_t size = gf_tls_session_read(session, plain);

        stream->reader->data = plain;
        if (size > 0)
            stream->reader->op.done(&stream->reader->op, (int)size);
        stream->reader->data = NULL;
        has_record |= size > 0;
    }
    session->in.size = 0;
    if (!has_record && stream->progress && session->state == GF_TLS_OPEN && !stream->closer)
        stream->progress->done(stream->progress, GF_OK);
}

/* A client that leaves before it has got any answer cannot finish its handshake. */
static void input_end(struct stream *stream, int error)
{
    stream->has_ended = true;
    if (error != GF_OK)
        stream->error = error;
    if (!stream->has_stepped)
        atomic_store(&stream->is_abandoned, true);
}

static void socket_recv_done(struct gf_op *op, int result)
{
    struct stream *stream = gf_container(op, struct stream, recv.op);
    struct gf_bytes bytes = {.data = stream->recv.data, .size = result > 0 ? (size_t)result : 0};

    if (result <= 0) {
        stream->is_receiving = stream->is_stopping_recv = false;
        if (result != GF_ECANCELED)
            input_end(stream, result);
    } else if (GF_LIKELY(state_of(stream) != GF_TLS_HANDSHAKE)) {
        records_deliver(stream, bytes);
    } else if (gf_buf_append(&stream->early, bytes) != GF_OK) {
        input_end(stream, GF_ENOMEM);
    }
    stream_advance(stream);
}

static bool wants_input(const struct stream *stream)
{
    if (!stream->reader || stream->has_ended)
        return false;
    if (state_of(stream) == GF_TLS_HANDSHAKE)
        return stream->early.size < EARLY_SIZE_MAX;
    return state_of(stream) == GF_TLS_OPEN && !stream->reader_stops;
}

static void input_advance(struct stream *stream, struct gf_driver *driver)
{
    if (wants_input(stream) == stream->is_receiving || stream->is_stopping_recv)
        return;
    if (stream->is_receiving) {
        stream->is_stopping_recv = true;
        driver->ops->recv_stop(driver, &stream->recv);
    } else {
        stream->is_receiving = true;
        driver->ops->recv_start(driver, stream->handle, &stream->recv);
    }
}

/* ---- sending --------------------------------------------------------------------------------- */

static struct gf_bytes part_take(struct gf_send_op *writer, size_t size_max)
{
    struct gf_bytes *part = writer->parts;
    struct gf_bytes taken = {part->data, part->size < size_max ? part->size : size_max};

    part->data += taken.size;
    part->size -= taken.size;
    if (part->size == 0) {
        writer->parts++;
        writer->parts_count--;
    }
    return taken;
}

/* Small parts share a record. */
static struct gf_bytes record_take(struct gf_send_op *writer, char joined[GF_TLS_RECORD_SIZE])
{
    size_t size = 0;

    if (writer->parts_count == 1 || writer->parts->size >= GF_TLS_RECORD_SIZE)
        return part_take(writer, GF_TLS_RECORD_SIZE);
    while (writer->parts_count > 0 && size < GF_TLS_RECORD_SIZE) {
        struct gf_bytes part = part_take(writer, GF_TLS_RECORD_SIZE - size);

        memcpy(joined + size, part.data, part.size);
        size += part.size;
    }
    return (struct gf_bytes){.data = joined, .size = size};
}

/* About how many bytes the records of the next piece have. */
static size_t piece_room(const struct gf_send_op *writer, size_t size_max)
{
    size_t size = 0;

    for (uint32_t i = 0; i < writer->parts_count; i++)
        size += writer->parts[i].size;
    size = size < size_max ? size : size_max;
    return size + (size / GF_TLS_RECORD_SIZE + 1) * RECORD_OVERHEAD;
}

static void piece_encrypt(struct stream *stream)
{
    size_t size_max = stream->is_wide ? WIDE_PIECE_SIZE : PIECE_SIZE;
    size_t room = piece_room(stream->writer, size_max);
    char joined[GF_TLS_RECORD_SIZE];

    while (stream->writer->parts_count > 0 && stream->piece_size < size_max) {
        struct gf_bytes record = record_take(stream->writer, joined);

        if (stream->piece_size == 0 && stream->writer->parts_count > 0) /* or it grows in steps */
            (void)gf_buf_try_reserve(&stream->session.out, room);
        gf_tls_session_write(&stream->session, record);
        stream->piece_size += record.size;
    }
}

static void output_advance(struct stream *stream, struct gf_driver *driver)
{
    enum gf_tls_state state = state_of(stream);

    if (stream->is_stepping || stream->leaving.size > 0 || stream->error != GF_OK)
        return;
    if (stream->writer && (state == GF_TLS_OPEN || state == GF_TLS_HALF_CLOSED))
        piece_encrypt(stream);
    if (stream->session.out.size == 0)
        return;
    stream->leaving = stream->session.out;
    stream->session.out = (struct gf_buf){0};
    stream->part = (struct gf_bytes){.data = stream->leaving.data, .size = stream->leaving.size};
    stream->send.parts = &stream->part;
    stream->send.parts_count = 1;
    stream->send.sent = 0;
    driver->ops->send(driver, stream->handle, &stream->send);
}

static void socket_send_done(struct gf_op *op, int result)
{
    struct stream *stream = gf_container(op, struct stream, send.op);

    if (result < 0)
        stream->error = result;
    else if (stream->writer)
        stream->writer->sent += stream->piece_size;
    stream->piece_size = 0;
    gf_buf_deinit(&stream->leaving);
    stream_advance(stream);
}

/* ---- the ends of the owner's operations ------------------------------------------------------ */

static int error_of(const struct stream *stream)
{
    return stream->error == GF_OK && state_of(stream) == GF_TLS_ENDED ? GF_EIO : stream->error;
}

static bool writer_is_over(const struct stream *stream)
{
    return stream->writer && (error_of(stream) != GF_OK ||
                              (stream->writer->parts_count == 0 && stream->leaving.size == 0));
}

static bool input_is_over(const struct stream *stream)
{
    return stream->has_ended || state_of(stream) != GF_TLS_OPEN;
}

/* The stream's own output, such as a ticket, counts as a part of the owner's last operation. */
static bool reader_is_over(const struct stream *stream)
{
    return stream->reader && !stream->is_receiving && state_of(stream) != GF_TLS_HANDSHAKE &&
           (input_is_over(stream) || stream->writer || stream->leaving.size == 0);
}

static void writer_end(struct stream *stream, int error)
{
    struct gf_send_op *writer = stream->writer;
    int size = writer->sent < INT32_MAX ? (int)writer->sent : INT32_MAX;

    stream->writer = NULL;
    writer->op.done(&writer->op, error != GF_OK ? error : size);
}

static void reader_end(struct stream *stream, int result)
{
    struct gf_recv_op *reader = stream->reader;

    stream->reader = NULL;
    reader->op.done(&reader->op, result);
}

/* ---- closing --------------------------------------------------------------------------------- */

static void socket_close_done(struct gf_op *op, int result)
{
    struct stream *stream = gf_container(op, struct stream, close);

    (void)result; /* the handle is gone either way */
    stream->is_closed = true;
    stream_advance(stream);
}

static void closer_end(struct stream *stream)
{
    if (stream->writer)
        writer_end(stream, GF_ECANCELED);
    if (stream->reader)
        reader_end(stream, GF_ECANCELED);
    gf_core_defer_cancel(gf_core_here(), &stream->later);
    stream->closer->done(stream->closer, GF_OK);
}

/* close_notify would tell the client that nothing is missing, so a send that is cut gets none. */
static void close_advance(struct stream *stream, struct gf_core *core)
{
    if (stream->is_closing) {
        if (stream->is_closed && !stream->is_stepping)
            closer_end(stream);
        return;
    }
    if (stream->lingers && !stream->writer && !stream->is_stepping) {
        gf_tls_session_end(&stream->session, NULL);
        output_advance(stream, core->driver);
        if (stream->leaving.size > 0 && !gf_timer_is_idle(&stream->timer))
            return;
    }
    gf_timer_stop(core, &stream->timer);
    stream->is_closing = true;
    core->driver->ops->close(core->driver, stream->handle, stream->lingers, &stream->close);
}

static void timer_fired(struct gf_timer *timer)
{
    struct stream *stream = gf_container(timer, struct stream, timer);

    if (!stream->closer)
        gf_tls_session_end(&stream->session, "the handshake takes too long");
    stream_advance(stream);
}

/* The end of an operation comes last, because its owner may give the stream to another core. */
static void stream_advance(struct stream *stream)
{
    struct gf_core *core = gf_core_here();

    if (GF_UNLIKELY(stream->early.size > 0) && state_of(stream) != GF_TLS_HANDSHAKE) {
        records_deliver(stream, (struct gf_bytes){stream->early.data, stream->early.size});
        gf_buf_deinit(&stream->early);
    }
    if (gf_op_is_deferred(&stream->later))
        gf_core_defer_cancel(core, &stream->later);
    if (stream->closer) {
        close_advance(stream, core);
        return;
    }
    if (!stream->is_stepping && stream->session.state == GF_TLS_HANDSHAKE)
        handshake_advance(stream, core);
    output_advance(stream, core->driver);
    input_advance(stream, core->driver);
    if (writer_is_over(stream)) {
        if (reader_is_over(stream))
            stream_advance_later(stream);
        writer_end(stream, error_of(stream));
    } else if (reader_is_over(stream)) {
        reader_end(stream, input_is_over(stream) ? error_of(stream) : GF_ECANCELED);
    }
}

/* ---- the driver ------------------------------------------------------------------------------ */

static void stream_recv_start(struct gf_driver *driver, int handle, struct gf_recv_op *op)
{
    struct stream *stream = stream_of(driver);

    GF_ASSERT(handle == stream->handle && !stream->reader && !stream->closer);
    stream->reader = op;
    stream->reader_stops = false;
    stream_advance_later(stream);
}

static void stream_recv_stop(struct gf_driver *driver, struct gf_recv_op *op)
{
    struct stream *stream = stream_of(driver);

    if (stream->reader != op)
        return;
    stream->reader_stops = true;
    stream_advance_later(stream);
}

/* If it cannot begin, the core stays awake for a turn: the socket may report an earlier send
 * late. */
static void stream_send(struct gf_driver *driver, int handle, struct gf_send_op *op)
{
    struct stream *stream = stream_of(driver);

    GF_ASSERT(handle == stream->handle && !stream->writer && !stream->closer);
    stream->writer = op;
    op->sent = 0;
    output_advance(stream, gf_core_here()->driver);
    if (stream->piece_size == 0 || error_of(stream) != GF_OK)
        stream_advance_later(stream);
}

static void stream_close(struct gf_driver *driver, int handle, bool linger, struct gf_op *op)
{
    struct stream *stream = stream_of(driver);

    GF_ASSERT(handle == stream->handle && !stream->closer);
    stream->closer = op;
    stream->lingers = linger;
    atomic_store(&stream->is_abandoned, true);
    gf_timer_start(gf_core_here(), &stream->timer, FAREWELL_NS);
    stream_advance_later(stream);
}

static bool stream_hung_up(struct gf_driver *driver, int handle)
{
    driver = gf_core_here()->driver;
    return driver->ops->hung_up(driver, handle);
}

static void stream_destroy(struct gf_driver *driver)
{
    struct stream *stream = stream_of(driver);

    GF_ASSERT(stream->is_closed && stream->leaving.size == 0);
    stream_book(stream, 0);
    gf_tls_session_deinit(&stream->session);
    gf_buf_deinit(&stream->early);
    gf_free(GF_MEMORY_OTHER, stream);
}

static const struct gf_driver_ops stream_ops = {
    .name = "tls",
    .recv_start = stream_recv_start,
    .recv_stop = stream_recv_stop,
    .send = stream_send,
    .close = stream_close,
    .hung_up = stream_hung_up,
    .destroy = stream_destroy,
};

struct gf_driver *gf_tls_stream_create(struct gf_tls *tls, int handle, struct gf_buf *received)
{
    struct stream *stream = gf_alloc(GF_MEMORY_OTHER, sizeof(*stream));

    GF_ASSERT(received->size > 0 || !tls);
    *stream = (struct stream){
        .driver.ops = &stream_ops,
        .tls = tls,
        .handle = handle,
        .early = *received,
        .recv.op.done = socket_recv_done,
        .send.op.done = socket_send_done,
        .close.done = socket_close_done,
        .step = {.op.done = step_done, .run = step_run},
        .since_ns = gf_core_here()->now_ns,
        .timer.fired = timer_fired,
        .later.done = later_done,
    };
    *received = (struct gf_buf){0};
    return &stream->driver;
}

struct gf_driver *gf_tls_stream_create_psk(const struct gf_tls_psk *psk, struct gf_ration *ration,
                                           int handle, struct gf_buf *received)
{
    struct stream *stream = stream_of(gf_tls_stream_create(NULL, handle, received));

    stream->ration = ration;
    stream->session.psk = *psk;
    stream->session.needs_room = psk->is_client; /* for its hello */
    return &stream->driver;
}

struct gf_driver *gf_tls_stream_create_client(struct gf_tls *tls, int handle)
{
    const struct gf_tls_psk no_key = {.is_client = true};
    struct gf_driver *driver = gf_tls_stream_create_psk(&no_key, NULL, handle, &(struct gf_buf){0});

    stream_of(driver)->tls = tls;
    return driver;
}

void gf_tls_stream_set_wide(struct gf_driver *driver, bool is_wide)
{
    GF_ASSERT(stream_of(driver)->session.psk.context);
    stream_of(driver)->is_wide = is_wide;
}

void gf_tls_stream_watch(struct gf_driver *driver, struct gf_op *progress)
{
    stream_of(driver)->progress = progress;
}

size_t gf_tls_stream_piece_sent(struct gf_driver *driver)
{
    return stream_of(driver)->piece_size > 0 ? stream_of(driver)->send.sent : 0;
}

struct ssl_st *gf_tls_stream_dissolve(struct gf_driver *driver)
{
    struct stream *stream = stream_of(driver);
    struct ssl_st *ssl = gf_tls_session_release(&stream->session);

    GF_ASSERT(!stream->reader && !stream->writer && !gf_op_is_deferred(&stream->later));
    stream->is_closed = true;
    stream_destroy(driver);
    return ssl;
}

bool gf_tls_stream_is_in_handshake(struct gf_driver *driver)
{
    return state_of(stream_of(driver)) == GF_TLS_HANDSHAKE;
}

const char *gf_tls_stream_failure(struct gf_driver *driver)
{
    return stream_of(driver)->session.failure;
}

bool gf_tls_stream_names(struct gf_driver *driver, bool wants_uris, struct gf_buf *out)
{
    return state_of(stream_of(driver)) == GF_TLS_OPEN &&
           gf_tls_session_names(&stream_of(driver)->session, wants_uris, out);
}
