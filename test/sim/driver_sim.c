/* Operations over the simulated network.
 *
 * What is in flight on a handle is kept in a `port`, the socket's user. Happy path: readable or
 * writable on the socket schedules an event; when it fires, the operation joins `ready` and the
 * core is woken; the next run delivers what is ready, in any order.
 *
 * On close: reader and writer in flight end first, each with a done of its own; then the close
 * joins `ready`, and the handle is gone when its done runs.
 */
#include "sim/driver_sim.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/hash.h"
#include "sim/clock.h"
#include "sim/driver_sim_op.h"

#define SEND_DONE_DELAY_NS (10 * SIM_MS) /* the contract's bound */
#define SEND_DONE_DELAY_SIZE 32768
#define ACCEPT_REST_NS (100 * SIM_MS)
#define LAG_ONE_IN 8      /* turns */
#define LAG_DELAYS_MAX 16 /* of the network: enough for a reply and the next request */

struct gf_memory_account *sim_driver_enter(struct sim_driver *driver)
{
    bool is_visited = driver->running && !driver->driver.ops->run; /* core/visit.h */

    SIM_CHECK(driver->world, driver->world->running == driver->task || is_visited);
    if (!driver->core)
        driver->core = gf_core_here();
    SIM_CHECK(driver->world, gf_core_here() == driver->core);
    return gf_memory_account_use(NULL);
}

void sim_driver_leave(struct gf_memory_account *account)
{
    gf_memory_account_use(account);
}

void sim_op_ready(struct sim_driver *driver, struct gf_op *op)
{
    SIM_CHECK(driver->world, op->state != 0);
    if (op->state & SIM_OP_READY)
        return;
    if (op->state & SIM_OP_LATE) {
        gf_list_remove(&op->link);
        op->state &= ~(uint32_t)SIM_OP_LATE;
    }
    op->state |= SIM_OP_READY;
    gf_list_push_back(&driver->ready, &op->link);
    if (driver->task)
        sim_task_wake(driver->task);
}

void sim_op_start(struct sim_driver *driver, struct gf_op *op, enum sim_op_state kind, int handle)
{
    SIM_CHECK(driver->world, op->state == 0);
    SIM_CHECK(driver->world, op->done != NULL);
    SIM_CHECK(driver->world, gf_link_is_free(&op->link));
    op->state = kind;
    op->handle = handle;
    driver->in_flight++;
}

/* Runs a done; what it allocates is the core's. */
static void op_call(struct sim_driver *driver, struct gf_op *op, int result)
{
    gf_memory_account_use(driver->core ? &driver->core->memory : NULL);
    op->done(op, result);
    gf_memory_account_use(NULL);
}

void sim_op_done(struct sim_driver *driver, struct gf_op *op, int result)
{
    SIM_CHECK(driver->world, gf_link_is_free(&op->link));
    sim_note(driver->world, "done", op->handle, result);
    op->state = 0;
    driver->in_flight--;
    op_call(driver, op, result);
}

/* ---- Ports ---- */

static void port_reader_fire(struct sim_event *event)
{
    struct port *port = gf_container(event, struct port, reader_event);

    if (port->reader)
        sim_op_ready(port->driver, port->reader);
}

static void port_reader_wake(struct port *port)
{
    struct sim_world *world = port->socket->world;
    uint64_t delay_ns = sim_delay(world);

    if (!port->reader || (port->reader->state & SIM_OP_READY) ||
        sim_is_scheduled(&port->reader_event))
        return;
    if (port->rests_until_ns > world->now_ns)
        delay_ns += port->rests_until_ns - world->now_ns;
    sim_schedule(world, &port->reader_event, delay_ns);
}

static void port_readable(struct sim_socket *socket)
{
    port_reader_wake(socket->user);
}

static void port_writer_wake(struct port *port)
{
    if (port->writer && !(port->writer->state & (SIM_OP_READY | SIM_OP_LATE)) &&
        !sim_is_scheduled(&port->writer_event))
        sim_schedule(port->socket->world, &port->writer_event, sim_delay(port->socket->world));
}

static void port_writable(struct sim_socket *socket)
{
    port_writer_wake(socket->user);
}

static void port_writer_fire(struct sim_event *event);

static void port_close_fire(struct sim_event *event)
{
    struct port *port = gf_container(event, struct port, close_event);

    sim_op_ready(port->driver, port->closing);
}

static struct port *port_create(struct sim_socket *socket)
{
    struct port *port = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*port));

    port->socket = socket;
    port->reader_event.fire = port_reader_fire;
    port->writer_event.fire = port_writer_fire;
    port->close_event.fire = port_close_fire;
    socket->user = port;
    socket->readable = port_readable;
    socket->writable = port_writable;
    return port;
}

/* The port behind a handle, for a new operation of this driver. */
static struct port *port_take(struct sim_driver *driver, int handle)
{
    struct port *port = sim_handle_find(driver->machine, handle)->user;

    SIM_CHECK(driver->world, !port->closing);
    /* One core at a time. */
    SIM_CHECK(driver->world, !(port->reader || port->writer) || port->driver == driver);
    port->driver = driver;
    return port;
}

/* ---- Accept and receive ---- */

static int sim_driver_listen(struct gf_driver *base, const char *host, uint16_t port,
                             enum gf_listen_mode mode)
{
    struct sim_driver *driver = sim_driver_of(base);
    bool shared = mode == GF_LISTEN_SHARED; /* it has no listen_undo, so a trial must serve */
    struct gf_memory_account *account = sim_driver_enter(driver);
    /* Every address is this machine's, if it is one of IPv4. */
    int handle = strchr(host, ':') ? GF_EINVAL : sim_listen(driver->machine, port, shared);

    if (handle >= 0)
        port_create(sim_handle_find(driver->machine, handle));
    sim_note(driver->world, "listen", port, handle);
    sim_driver_leave(account);
    return handle;
}

static void reader_start(struct sim_driver *driver, int handle, struct gf_op *op,
                         enum sim_op_state kind)
{
    struct gf_memory_account *account = sim_driver_enter(driver);
    struct port *port = port_take(driver, handle);

    SIM_CHECK(driver->world, port->reader == NULL);
    sim_op_start(driver, op, kind, handle);
    port->reader = op;
    port_reader_wake(port);
    sim_driver_leave(account);
}

static void sim_driver_accept_start(struct gf_driver *base, int handle, struct gf_accept_op *op)
{
    reader_start(sim_driver_of(base), handle, &op->op, SIM_OP_ACCEPT);
}

static void sim_driver_recv_start(struct gf_driver *base, int handle, struct gf_recv_op *op)
{
    reader_start(sim_driver_of(base), handle, &op->op, SIM_OP_RECV);
}

static void sim_driver_recv_stop(struct gf_driver *base, struct gf_recv_op *op)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct gf_memory_account *account = sim_driver_enter(driver);

    if (op->op.state != 0 && !(op->op.state & SIM_OP_STOPPING)) {
        struct port *port = sim_handle_find(driver->machine, op->op.handle)->user;

        SIM_CHECK(driver->world, port->reader == &op->op);
        op->op.state |= SIM_OP_STOPPING;
        port_reader_wake(port);
    }
    sim_driver_leave(account);
}

static void reader_end(struct sim_driver *driver, struct port *port, int result)
{
    struct gf_op *op = port->reader;

    port->reader = NULL;
    sim_cancel(driver->world, &port->reader_event);
    if (port->closing && !port->writer)
        sim_schedule(driver->world, &port->close_event, sim_delay(driver->world));
    sim_op_done(driver, op, result);
}

static void accept_deliver(struct sim_driver *driver, struct port *port)
{
    struct gf_op *op = port->reader;
    struct gf_link *link;

    if (op->state & SIM_OP_STOPPING) {
        reader_end(driver, port, GF_ECANCELED);
        return;
    }
    if (gf_list_empty(&port->socket->backlog))
        return;
    if (sim_one_in(driver->world, 100)) {
        port->rests_until_ns = driver->world->now_ns + ACCEPT_REST_NS;
        op_call(driver, op, GF_EMFILE);
    } else {
        struct sim_socket *socket;

        link = gf_list_pop_front(&port->socket->backlog);
        socket = gf_container(link, struct sim_socket, link);
        port_create(socket);
        sim_note(driver->world, "accept", op->handle, sim_handle_open(driver->machine, socket));
        op_call(driver, op, socket->handle);
    }
    if (port->reader == op)
        port_reader_wake(port);
}

static size_t piece_draw(struct sim_world *world)
{
    const struct sim_climate *climate = &world->climate;

    return climate->is_wide ? climate->piece_max : sim_size(world, climate->piece_max);
}

/* Hands over one piece in a block that is gone when done has returned. */
static void recv_piece(struct sim_driver *driver, struct port *port)
{
    struct gf_recv_op *op = gf_container(port->reader, struct gf_recv_op, op);
    size_t size = piece_draw(driver->world);
    char *block;

    if (size > port->socket->in.arrived)
        size = port->socket->in.arrived;
    block = gf_alloc(GF_MEMORY_OTHER, size);
    GF_ASSERT(sim_read(port->socket, block, size) == (int)size);
    op->data = block;
    port->delivered += (uint32_t)size;
    sim_note(driver->world, "recv", op->op.handle, (int64_t)size);
    op_call(driver, &op->op, (int)size);
    memset(block, 0xdd, size);
    gf_free(GF_MEMORY_OTHER, block);
}

static void recv_deliver(struct sim_driver *driver, struct port *port)
{
    struct sim_socket *socket = port->socket;
    struct gf_op *op = port->reader;
    bool stopping = op->state & SIM_OP_STOPPING;

    /* What had arrived before the stop comes first, or not. */
    if (stopping && sim_one_in(driver->world, 2)) {
        reader_end(driver, port, GF_ECANCELED);
        return;
    }
    if (socket->in.broken) {
        reader_end(driver, port, GF_EIO);
    } else if (socket->in.arrived > 0) {
        recv_piece(driver, port);
        if (port->reader == op &&
            (socket->in.arrived > 0 || socket->in.ended || (op->state & SIM_OP_STOPPING)))
            port_reader_wake(port);
    } else if (sim_at_end(socket)) {
        reader_end(driver, port, 0);
    } else if (stopping) {
        reader_end(driver, port, GF_ECANCELED);
    }
}

/* ---- Send and connect ---- */

static void send_copy(struct sim_driver *driver, struct port *port, struct gf_send_op *op)
{
    size_t size = 0;

    for (uint32_t i = 0; i < op->parts_count; i++) {
        SIM_CHECK(driver->world, op->parts[i].size > 0);
        size += op->parts[i].size;
    }
    port->copy_size = size;
    port->copy = gf_alloc(GF_MEMORY_OTHER, size);
    for (uint32_t i = 0, at = 0; i < op->parts_count; at += op->parts[i++].size)
        memcpy(port->copy + at, op->parts[i].data, op->parts[i].size);
}

/* The sender promised to leave every byte alone until done. Compares those from `begin` up to
 * `end`. */
static void send_verify(struct sim_driver *driver, const struct port *port, size_t begin,
                        size_t end)
{
    struct gf_send_op *op = gf_container(port->writer, struct gf_send_op, op);
    size_t at = 0;

    for (uint32_t i = 0; i < op->parts_count; i++) {
        size_t from = at > begin ? at : begin;
        size_t to = at + op->parts[i].size < end ? at + op->parts[i].size : end;

        SIM_CHECK(driver->world, at + op->parts[i].size <= port->copy_size);
        SIM_CHECK(driver->world,
                  from >= to ||
                      memcmp(port->copy + from, op->parts[i].data + (from - at), to - from) == 0);
        at += op->parts[i].size;
    }
    SIM_CHECK(driver->world, at == port->copy_size);
}

static void sim_driver_send(struct gf_driver *base, int handle, struct gf_send_op *op)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct gf_memory_account *account = sim_driver_enter(driver);
    struct port *port = port_take(driver, handle);

    SIM_CHECK(driver->world, port->writer == NULL);
    SIM_CHECK(driver->world, op->parts_count > 0);
    SIM_CHECK(driver->world, op->parts_count <= GF_SEND_PARTS_MAX);
    sim_op_start(driver, &op->op, SIM_OP_SEND, handle);
    op->sent = 0;
    driver->machine->sends_count++;
    port->writer = &op->op;
    send_copy(driver, port, op);
    port_writer_wake(port);
    sim_driver_leave(account);
}

/* All is sent, or it failed: the done may come at once or wait a while. */
static void send_over(struct sim_driver *driver, struct port *port, int result)
{
    struct gf_op *op = port->writer;

    op->result = result;
    if (result > 0 && result <= SEND_DONE_DELAY_SIZE && !sim_one_in(driver->world, 3)) {
        op->state |= SIM_OP_LATE;
        gf_list_push_back(&driver->late, &op->link);
        sim_schedule(driver->world, &port->writer_event,
                     sim_below(driver->world, SEND_DONE_DELAY_NS));
    } else {
        sim_op_ready(driver, op);
    }
}

/* Takes one piece of what is to be sent. */
static void port_writer_fire(struct sim_event *event)
{
    struct port *port = gf_container(event, struct port, writer_event);
    struct sim_driver *driver = port->driver;
    struct gf_op *op = port->writer;
    struct gf_send_op *send = gf_container(op, struct gf_send_op, op);
    size_t size = piece_draw(driver->world);
    int result;

    if (!op || (op->state & SIM_OP_READY))
        return;
    if ((op->state & SIM_OP_KIND) == SIM_OP_CONNECT ||
        (op->state & (SIM_OP_LATE | SIM_OP_STOPPING))) {
        sim_op_ready(driver, op);
        return;
    }
    if (size > port->copy_size - send->sent)
        size = port->copy_size - send->sent;
    send_verify(driver, port, send->sent, send->sent + size);
    result = sim_write(port->socket, port->copy + send->sent, size);
    sim_note(driver->world, "send", op->handle, result);
    if (result == 0)
        return; /* until it is writable */
    if (result > 0)
        send->sent += (size_t)result;
    if (result < 0)
        send_over(driver, port, result);
    else if (send->sent == port->copy_size)
        send_over(driver, port, (int)send->sent);
    else
        port_writer_wake(port);
}

static void writer_deliver(struct sim_driver *driver, struct port *port)
{
    struct gf_op *op = port->writer;

    if ((op->state & SIM_OP_KIND) == SIM_OP_SEND) {
        struct gf_send_op *send = gf_container(op, struct gf_send_op, op);

        send_verify(driver, port, 0, port->copy_size);
        gf_free(GF_MEMORY_OTHER, port->copy);
        port->copy = NULL;
        /* The driver may change the parts: nobody may count on them now. */
        for (uint32_t i = 0; i < send->parts_count; i++)
            send->parts[i] = (struct gf_bytes){.data = (const char *)16, .size = SIZE_MAX};
    }
    port->writer = NULL;
    sim_cancel(driver->world, &port->writer_event);
    if (port->closing && !port->reader)
        sim_schedule(driver->world, &port->close_event, sim_delay(driver->world));
    sim_op_done(driver, op, op->result);
}

/* host is 10.0.0.<machine>; a machine without a network knows only itself. A machine without a
 * process refuses, and one that is out of reach never answers. */
static void sim_driver_connect(struct gf_driver *base, const char *host, uint16_t port_number,
                               struct gf_op *op)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct gf_memory_account *account = sim_driver_enter(driver);
    struct sim_machine *from = driver->machine;
    struct sim_machine *to = from->network ? sim_network_reach(from, host) : from;

    if (to && to->open_count > 0) {
        struct port *port = port_create(sim_connect(driver->world, from, to, port_number));

        port->driver = driver;
        sim_op_start(driver, op, SIM_OP_CONNECT, sim_handle_open(from, port->socket));
        op->result = op->handle;
        port->writer = op;
        port_writer_wake(port);
    } else {
        sim_op_start(driver, op, SIM_OP_DEAD_END, -1);
        op->result = to ? GF_EIO : GF_ECANCELED;
        if (to)
            sim_op_ready(driver, op);
    }
    sim_driver_leave(account);
}

static void sim_driver_connect_stop(struct gf_driver *base, struct gf_op *op)
{
    if (op->state == SIM_OP_DEAD_END)
        sim_op_ready(sim_driver_of(base), op);
}

/* ---- Close ---- */

static void sim_driver_close(struct gf_driver *base, int handle, bool linger, struct gf_op *op)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct gf_memory_account *account = sim_driver_enter(driver);
    struct port *port = port_take(driver, handle);

    sim_op_start(driver, op, SIM_OP_CLOSE, handle);
    port->closing = op;
    port->linger = linger;
    if (port->reader) {
        port->reader->state |= SIM_OP_STOPPING;
        port->rests_until_ns = 0;
        port_reader_wake(port);
    }
    if (port->writer && !(port->writer->state & (SIM_OP_READY | SIM_OP_LATE))) {
        port->writer->state |= SIM_OP_STOPPING;
        port->writer->result = GF_ECANCELED;
        port_writer_wake(port);
    }
    if (!port->reader && !port->writer)
        sim_schedule(driver->world, &port->close_event, sim_delay(driver->world));
    sim_driver_leave(account);
}

static void close_deliver(struct sim_driver *driver, struct port *port)
{
    struct gf_op *op = port->closing;

    SIM_CHECK(driver->world, !port->reader);
    SIM_CHECK(driver->world, !port->writer);
    sim_cancel(driver->world, &port->reader_event);
    sim_cancel(driver->world, &port->writer_event);
    sim_close(port->socket, port->linger);
    gf_free(GF_MEMORY_OTHER, port);
    sim_op_done(driver, op, GF_OK);
}

static void sim_driver_addresses(struct gf_driver *base, int handle, struct gf_address *ret_local,
                                 struct gf_address *ret_peer)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct sim_socket *socket = sim_handle_find(driver->machine, handle);

    *ret_local = socket->local;
    *ret_peer = socket->peer;
}

/* ---- Run ---- */

static void op_deliver(struct sim_driver *driver, struct gf_op *op)
{
    struct port *port;

    op->state &= ~(uint32_t)SIM_OP_READY;
    if ((op->state & SIM_OP_KIND) == SIM_OP_FILE || op->state == SIM_OP_TASK ||
        op->state == SIM_OP_DEAD_END) {
        sim_op_done(driver, op, op->result);
        return;
    }
    port = sim_handle_find(driver->machine, op->handle)->user;
    SIM_CHECK(driver->world, port->driver == driver);
    switch (op->state & SIM_OP_KIND) {
    case SIM_OP_ACCEPT:
        accept_deliver(driver, port);
        break;
    case SIM_OP_RECV:
        recv_deliver(driver, port);
        break;
    case SIM_OP_CLOSE:
        close_deliver(driver, port);
        break;
    default:
        writer_deliver(driver, port);
        break;
    }
}

static struct gf_op *ready_take(struct sim_driver *driver, uint32_t index)
{
    struct gf_link *link = gf_list_peek_front(&driver->ready);

    while (index-- > 0)
        link = gf_list_next(&driver->ready, link);
    gf_list_remove(link);
    return gf_container(link, struct gf_op, link);
}

static uint32_t list_count(const struct gf_list *list)
{
    uint32_t count = 0;

    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link))
        count++;
    return count;
}

/* What may be late comes when anything else does, mostly. */
static void late_expedite(struct sim_driver *driver)
{
    struct gf_link *link = gf_list_peek_front(&driver->late);

    while (link) {
        struct gf_op *op = gf_container(link, struct gf_op, link);

        link = gf_list_next(&driver->late, link);
        if (!sim_one_in(driver->world, 8))
            sim_op_ready(driver, op);
    }
}

/* Dones of what is ready, in any order. */
static uint32_t ready_deliver(struct sim_driver *driver)
{
    struct sim_world *world = driver->world;
    uint32_t delivered = 0;

    late_expedite(driver);
    for (uint32_t left = list_count(&driver->ready); left > 0; left--) {
        op_deliver(driver, ready_take(driver, (uint32_t)sim_below(world, left)));
        delivered++;
        if (sim_one_in(world, 16))
            break; /* the rest is the next run's */
    }
    return delivered;
}

/* The other cores and the network go on meanwhile, even if nothing is waited for. */
static void driver_wait(struct sim_driver *driver, uint64_t timeout_ns)
{
    struct sim_world *world = driver->world;
    uint64_t now_ns = world->now_ns;

    if (!driver->task)
        sim_world_step(world);
    else if (timeout_ns == 0 || !gf_list_empty(&driver->ready))
        sim_task_wait(driver->task, now_ns);
    else
        sim_task_wait(driver->task, timeout_ns == UINT64_MAX ? UINT64_MAX : now_ns + timeout_ns);
}

/* Simulated cores sleep nearly always, so visits would hide much of what they do at once. Unless
 * they are gathered, only one seed in four has any. */
static void visits_limit(const struct sim_driver *driver)
{
    uint64_t kind = driver->world->seed % 8;

    if (driver->core && driver->core->visit_count_max != UINT32_MAX && kind != 3 && kind != 6)
        driver->core->visit_count_max = 0;
}

/* The thread loses its CPU between `awake` and the first done. So it gets bytes that were sent
 * after the core has caught up with the others (core/multicast.h). */
static void driver_lag(struct sim_driver *driver)
{
    struct sim_world *world = driver->world;

    if (!world->kind.lags || !driver->task || !sim_one_in(world, LAG_ONE_IN))
        return;
    driver->task->stalled_until_ns =
        world->now_ns + sim_below(world, LAG_DELAYS_MAX * world->climate.delay_max_ns);
    sim_task_wait(driver->task, world->now_ns);
}

static uint32_t sim_driver_run(struct gf_driver *base, uint64_t timeout_ns)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct gf_memory_account *account = sim_driver_enter(driver);
    uint32_t delivered;

    SIM_CHECK(driver->world, !driver->running);
    visits_limit(driver);
    driver->running = true;
    driver_wait(driver, timeout_ns);
    driver->running = false;
    if (base->awake) {
        gf_memory_account_use(account);
        base->awake(base->awake_context);
        sim_clock_check(driver->world->clock, gf_core_here());
        if (driver->machine->cold.woken)
            driver->machine->cold.woken();
        gf_memory_account_use(NULL);
    }
    driver_lag(driver);
    delivered = ready_deliver(driver);
    if (driver->task && !gf_list_empty(&driver->ready))
        sim_task_wake(driver->task);
    sim_driver_leave(account);
    return delivered;
}

static void wake_fire(struct sim_event *event)
{
    sim_task_wake(gf_container(event, struct sim_driver, wake_event)->task);
}

static void sim_driver_wake(struct gf_driver *base, struct gf_driver *peer)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct sim_driver *other = sim_driver_of(peer);
    struct sim_world *world = driver->world;
    struct gf_memory_account *account = sim_driver_enter(driver);
    bool lost = world->plant == SIM_PLANT_LOST_WAKES && sim_one_in(world, 50);

    SIM_CHECK(world, other != driver);
    sim_note(world, "wake", driver->task->id, other->task->id);
    if (!sim_is_scheduled(&other->wake_event) && !lost)
        sim_schedule(world, &other->wake_event, sim_delay(world));
    sim_driver_leave(account);
}

/* ---- Start and end ---- */

static void sim_driver_destroy(struct gf_driver *base)
{
    struct sim_driver *driver = sim_driver_of(base);

    SIM_CHECK(driver->world, driver->in_flight == 0);
    SIM_CHECK(driver->world, gf_list_empty(&driver->ready));
    SIM_CHECK(driver->world, gf_list_empty(&driver->late));
    sim_cancel(driver->world, &driver->wake_event);
    gf_free(GF_MEMORY_OTHER, driver);
}

/* The others are not run any more, either: sim/node.h takes them down before the next step. */
static void sim_driver_end(struct gf_driver *base, int status)
{
    struct sim_driver *driver = sim_driver_of(base);

    sim_note(driver->world, "the process ends", driver->task->id, status);
    driver->machine->ended = true;
    sim_task_end(driver->world->running); /* which may be a visitor */
}

void sim_driver_drop(struct gf_driver *base)
{
    if (!base)
        return;
    sim_cancel(sim_driver_of(base)->world, &sim_driver_of(base)->wake_event);
    sim_cancel(sim_driver_of(base)->world, &sim_driver_of(base)->tasks_event);
    gf_free(GF_MEMORY_OTHER, base);
}

void sim_driver_hang_up(struct sim_machine *machine)
{
    machine->processes++;
    for (int i = 0; i < SIM_HANDLES_MAX; i++) {
        struct sim_socket *socket = machine->handles[i];
        struct port *port = socket ? socket->user : NULL;

        if (!socket)
            continue;
        if (port) {
            sim_cancel(machine->world, &port->reader_event);
            sim_cancel(machine->world, &port->writer_event);
            sim_cancel(machine->world, &port->close_event);
            gf_free(GF_MEMORY_OTHER, port->copy);
            gf_free(GF_MEMORY_OTHER, port);
        }
        sim_close(socket, sim_one_in(machine->world, 2));
    }
}

static const struct gf_driver_ops sim_driver_ops = {
    .name = "simulator",
    .listen = sim_driver_listen,
    .accept_start = sim_driver_accept_start,
    .recv_start = sim_driver_recv_start,
    .recv_stop = sim_driver_recv_stop,
    .send = sim_driver_send,
    .connect = sim_driver_connect,
    .connect_stop = sim_driver_connect_stop,
    .look_up = sim_host_look_up,
    .close = sim_driver_close,
    .hung_up = sim_driver_hung_up,
    .input = sim_driver_input,
    .input_waits = sim_driver_input_waits,
    .input_sizes = sim_driver_input_sizes,
    .addresses = sim_driver_addresses,
    .file_read = sim_file_read,
    .file_replace = sim_file_replace,
    .file_open = sim_file_open,
    .file_size = sim_file_size,
    .file_allocate = sim_file_allocate,
    .file_read_at = sim_file_read_at,
    .file_read_now = sim_file_read_now,
    .file_write_at = sim_file_write_at,
    .file_close = sim_file_close,
    .file_rename = sim_file_rename,
    .file_remove = sim_file_remove,
    .file_remove_start = sim_file_remove_start,
    .dir_make = sim_dir_make,
    .dir_list = sim_dir_list,
    .dir_lock = sim_dir_lock,
    .disk_free = sim_disk_free,
    .task_start = sim_driver_task_start,
    .run = sim_driver_run,
    .wake = sim_driver_wake,
    .now_ns = sim_host_now_ns,
    .wall_us = sim_host_wall_us,
    .cpu_ns = sim_host_cpu_ns,
    .thread_cpu_ns = sim_host_cpu_ns,
    .random = sim_host_random,
    .resident_size = sim_host_resident_size,
    .end = sim_driver_end,
    .destroy = sim_driver_destroy,
};

struct gf_driver *sim_driver_create(struct sim_machine *machine, struct sim_task *task)
{
    struct gf_memory_account *account = gf_memory_account_use(NULL);
    struct sim_driver *driver = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*driver));

    gf_memory_account_use(account);
    driver->driver.ops = &sim_driver_ops;
    driver->world = machine->world;
    driver->machine = machine;
    driver->task = task;
    driver->wake_event.fire = wake_fire;
    gf_list_init(&driver->ready);
    gf_list_init(&driver->late);
    gf_list_init(&driver->tasks);
    return &driver->driver;
}
