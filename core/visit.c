/* The lock on a sleeping core, and the driver that its visitors see. See visit.h. */
#include "core/visit.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "core/alloc.h"
#include "core/buf.h"
#include "core/core.h"

/* A call of the driver, with its arguments. */
struct call {
    void (*make)(struct gf_driver *driver, const struct call *call);
    void *op;
    int handle;
    size_t number;                  /* a port, a size or a flag */
    char host[GF_ADDRESS_TEXT_MAX]; /* the caller's text may be gone by then */
};

struct gf_visits {
    pthread_mutex_t lock; /* of the visitor; the owner takes it only to wait for that one */
    _Atomic bool is_open;
    bool was_opened;                  /* the owner's */
    struct gf_core *visitor;          /* or NULL */
    const struct gf_driver_ops *real; /* of the owner's driver */
    struct gf_driver_ops noting;      /* take their place during a visit */
    struct gf_buf calls;              /* struct call, in their order; owned */
};

/* ---- the driver during a visit --------------------------------------------------------------- */

static void call_note(const struct call *call)
{
    gf_buf_add(&gf_core_here()->visits->calls,
               (struct gf_bytes){.data = (const char *)call, .size = sizeof(*call)});
}

/* Defines NAME_note for the table, and NAME_make for the owner. */
#define NOTED(name, parameters, fields, ...)                                                       \
    static void name##_make(struct gf_driver *driver, const struct call *call)                     \
    {                                                                                              \
        driver->ops->name(driver, __VA_ARGS__);                                                    \
    }                                                                                              \
    static void name##_note(struct gf_driver *driver, LIST parameters)                             \
    {                                                                                              \
        (void)driver;                                                                              \
        call_note(&(struct call){.make = name##_make, LIST fields});                               \
    }
#define LIST(...) __VA_ARGS__
#define NOTED_ON_HANDLE(name, type)                                                                \
    NOTED(name, (int handle, struct type *op), (.handle = handle, .op = op), call->handle, call->op)

/* clang-format off */
NOTED_ON_HANDLE(accept_start, gf_accept_op)
NOTED_ON_HANDLE(recv_start, gf_recv_op)
NOTED_ON_HANDLE(send, gf_send_op)
NOTED_ON_HANDLE(file_read_at, gf_file_op)
NOTED_ON_HANDLE(file_write_at, gf_file_op)
NOTED(recv_stop, (struct gf_recv_op *op), (.op = op), call->op)
NOTED(connect_stop, (struct gf_op *op), (.op = op), call->op)
NOTED(file_remove_start, (struct gf_remove_op *op), (.op = op), call->op)
NOTED(task_start, (struct gf_task_op *op), (.op = op), call->op)
NOTED(recv_limit, (size_t size), (.number = size), call->number)
NOTED(close, (int handle, bool linger, struct gf_op *op),
      (.handle = handle, .number = linger, .op = op), call->handle, call->number, call->op)
/* clang-format on */

static void connect_make(struct gf_driver *driver, const struct call *call)
{
    driver->ops->connect(driver, call->host, (uint16_t)call->number, call->op);
}

static void connect_note(struct gf_driver *driver, const char *host, uint16_t port,
                         struct gf_op *op)
{
    struct call call = {.make = connect_make, .op = op, .number = port};

    (void)driver;
    memcpy(call.host, host, strnlen(host, sizeof(call.host) - 1));
    call_note(&call);
}

static void wake_by_visitor(struct gf_driver *driver, struct gf_driver *peer)
{
    struct gf_core *visited = gf_core_here();
    struct gf_core *visitor = visited->visits->visitor;

    (void)driver;
    gf_core_enter(visitor);
    visitor->driver->ops->wake(visitor->driver, peer);
    gf_core_enter(visited);
}

/* Asks as the visitor, so that the input which the visitor is handling does not count as
 * waiting. */
static bool input_waits_for_visitor(struct gf_driver *driver, const struct gf_input *input)
{
    struct gf_core *visited = gf_core_here();
    struct gf_core *visitor = visited->visits->visitor;
    bool waits;

    (void)driver;
    gf_core_enter(visitor);
    waits = visitor->driver->ops->input_waits(visitor->driver, input);
    gf_core_enter(visited);
    return waits;
}

/* The other calls do their work at once, and use nothing that a waiting driver uses. */
static void noting_init(struct gf_visits *visits, const struct gf_driver_ops *real)
{
    struct gf_driver_ops *ops = &visits->noting;

    visits->real = real;
    *ops = *real;
    ops->accept_start = accept_start_note;
    ops->recv_start = recv_start_note;
    ops->recv_stop = recv_stop_note;
    ops->recv_limit = real->recv_limit ? recv_limit_note : NULL;
    ops->send = send_note;
    ops->connect = connect_note;
    ops->connect_stop = real->connect_stop ? connect_stop_note : NULL;
    ops->close = close_note;
    ops->file_read_at = file_read_at_note;
    ops->file_write_at = file_write_at_note;
    ops->file_remove_start = file_remove_start_note;
    ops->task_start = real->task_start ? task_start_note : NULL;
    ops->wake = wake_by_visitor;
    ops->input_waits = input_waits_for_visitor;
    ops->run = NULL;
}

/* ---- the owner ------------------------------------------------------------------------------- */

struct gf_visits *gf_visits_create(void)
{
    struct gf_visits *visits = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*visits));

    pthread_mutex_init(&visits->lock, NULL);
    return visits;
}

void gf_visits_destroy(struct gf_visits *visits)
{
    if (!visits)
        return;
    pthread_mutex_destroy(&visits->lock);
    gf_buf_deinit(&visits->calls);
    gf_free(GF_MEMORY_OTHER, visits);
}

void gf_visits_open(struct gf_core *core)
{
    struct gf_visits *visits = core->visits;

    if (GF_UNLIKELY(visits->real != core->driver->ops))
        noting_init(visits, core->driver->ops);
    visits->was_opened = true;
    atomic_store_explicit(&visits->is_open, true, memory_order_release);
}

void gf_visits_close(struct gf_core *core)
{
    struct gf_visits *visits = core->visits;

    if (!visits->was_opened)
        return;
    visits->was_opened = false;
    /* First, so that a busy visitor cannot take the lock again and again. */
    atomic_store(&visits->is_open, false);
    pthread_mutex_lock(&visits->lock);
    pthread_mutex_unlock(&visits->lock);
    for (size_t place = 0; place < visits->calls.size; place += sizeof(struct call)) {
        const struct call *call = (const void *)(visits->calls.data + place);

        call->make(core->driver, call);
    }
    gf_buf_deinit(&visits->calls);
}

/* ---- the visitor ----------------------------------------------------------------------------- */

bool gf_visit_begin(struct gf_core *core, struct gf_core *peer)
{
    struct gf_visits *visits = peer->visits;

    if (core->visits->visitor || pthread_mutex_trylock(&visits->lock) != 0)
        return false;
    atomic_store_explicit(&peer->visits_count, atomic_load(&peer->visits_count) + 1,
                          memory_order_relaxed);
    if (!atomic_load(&visits->is_open)) {
        pthread_mutex_unlock(&visits->lock);
        return false;
    }
    core->has_visited = true;
    visits->visitor = core;
    peer->driver->ops = &visits->noting;
    return true;
}

bool gf_visit_needs_driver(const struct gf_core *peer)
{
    return peer->visits->calls.size > 0;
}

void gf_visit_end(struct gf_core *core, struct gf_core *peer)
{
    struct gf_visits *visits = peer->visits;

    GF_ASSERT(visits->visitor == core);
    peer->driver->ops = visits->real;
    visits->visitor = NULL;
    pthread_mutex_unlock(&visits->lock);
}
