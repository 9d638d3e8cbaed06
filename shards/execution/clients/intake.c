/* See intake.h. */
#include "shards/execution/clients/intake.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_hooks.h"
#include "shards/storage/memory/footprint.h"
#include "shards/worker.h"

#define WORD_SIZE_MIN (256 << 10)
#define LOOK_NS 50000000u
#define RUNNING_LOOKS 10u
#define TURN_LOOKS 20u             /* after which a further word goes to the end of the line */
#define LOOK_SIZE_MIN (256u << 10) /* that must arrive in that time */
#define LATE_LOOKS_MAX 20u         /* unread input may be a trickle, or for others on a relay */

struct gf_intake {
    struct gf_conn *conn;
    struct gf_reservation reservation;
    struct gf_timer look;
    size_t word_offset;   /* in its request */
    uint64_t looked_size; /* gf_session.bytes_in at the last look */
    uint32_t looks_left;  /* once its request is under way; 0 before */
    uint32_t turn_looks;  /* at which its words were arriving */
    uint32_t late_looks;  /* at which too little had been read, but more had arrived */
    bool is_queued;       /* its words have arrived, and wait for EXEC */
};

static bool has_unread_input(const struct gf_conn *conn)
{
    struct gf_driver *driver = conn->worker->core->driver;
    struct gf_input input;

    if (!conn->receiving || conn->handle < 0)
        return false;
    input = driver->ops->input(driver, conn->handle);
    return driver->ops->input_waits(driver, &input);
}

/* Its client is too slow, or its transaction goes on beyond its turn. */
static bool keeps_others_waiting(struct gf_intake *intake)
{
    const struct gf_conn *conn = intake->conn;

    if (intake->is_queued && intake->turn_looks >= TURN_LOOKS)
        return true;
    if (conn->session.bytes_in - intake->looked_size >= LOOK_SIZE_MIN ||
        (conn->held && (conn->worker->attention & GF_ATTENTION_MEMORY)))
        return false;
    return !has_unread_input(conn) || ++intake->late_looks > LATE_LOOKS_MAX;
}

static void look_fired(struct gf_timer *timer)
{
    struct gf_intake *intake = gf_container(timer, struct gf_intake, look);
    struct gf_conn *conn = intake->conn;

    if (intake->looks_left > 0) {
        if (--intake->looks_left == 0 || conn->requests_count == 0) {
            gf_intake_end(conn);
            return;
        }
    } else if (gf_intake_waits(conn)) {
        conn->in_since_ns = conn->worker->core->now_ns; /* its client has not stalled */
    } else if (keeps_others_waiting(intake)) {
        gf_passing_release(conn->worker, &intake->reservation);
        return;
    } else {
        intake->turn_looks++;
    }
    intake->looked_size = conn->session.bytes_in;
    gf_timer_start(conn->worker->core, timer, LOOK_NS);
}

static void reservation_done(struct gf_reservation *reservation)
{
    struct gf_intake *intake = gf_container(reservation, struct gf_intake, reservation);
    struct gf_core *core = intake->conn->worker->core;

    gf_timer_start(core, &intake->look, LOOK_NS);
    gf_core_defer_once(core, GF_PHASE_WORK, &intake->conn->resume);
}

static void intake_reserve(struct gf_intake *intake, const struct gf_parser_resume *word)
{
    struct gf_worker *worker = intake->conn->worker;

    intake->word_offset = word->offset;
    intake->is_queued = false;
    if (!gf_passing_reserve(worker, &intake->reservation, word->bulk_size))
        gf_footprint_narrow_receives(worker);
}

static void intake_begin(struct gf_conn *conn, const struct gf_parser_resume *word)
{
    struct gf_intake *intake = gf_alloc(GF_MEMORY_OTHER, sizeof(*intake));

    *intake = (struct gf_intake){
        .conn = conn,
        .reservation = {.done = reservation_done, .must_run = true, .is_request = true},
        .look.fired = look_fired,
        .looked_size = conn->session.bytes_in,
    };
    conn->intake = intake;
    intake_reserve(intake, word);
    gf_timer_start(conn->worker->core, &intake->look, LOOK_NS);
}

/* The intake is for an earlier word. */
static bool has_passed(const struct gf_conn *conn, bool is_arriving)
{
    if (conn->intake->looks_left > 0 || conn->intake->is_queued)
        return is_arriving;
    return conn->in.size == 0 ||
           (is_arriving && conn->intake->word_offset != conn->parser.resume.offset);
}

/* It has had its turn, for a request or a transaction that has not begun to run. */
static bool is_collecting(const struct gf_intake *intake)
{
    return intake->looks_left == 0 && intake->reservation.size > 0 &&
           !gf_reservation_is_waiting(&intake->reservation);
}

void gf_intake_follow(struct gf_conn *conn)
{
    const struct gf_parser_resume *word = &conn->parser.resume;
    bool is_arriving = conn->in.size > 0 && word->bulk_size >= WORD_SIZE_MIN &&
                       conn->in.size < word->offset + (size_t)word->bulk_size &&
                       conn->state == GF_CONN_OPEN;

    if (conn->intake && conn->intake->is_queued)
        gf_intake_dispatched(conn); /* EXEC may have come */
    if (conn->intake && has_passed(conn, is_arriving)) {
        if (is_arriving && is_collecting(conn->intake) && conn->intake->turn_looks < TURN_LOOKS)
            intake_reserve(conn->intake, word);
        else
            gf_intake_end(conn);
    }
    if (is_arriving && !conn->intake && conn->worker->settings.maxmemory != 0)
        intake_begin(conn, word);
}

/* A request that waits for EXEC, or for another core, still has its memory. One that has arrived
 * before its turn leaves the line now: later, nothing would make its connection receive again. */
void gf_intake_dispatched(struct gf_conn *conn)
{
    struct gf_intake *intake = conn->intake;

    intake->is_queued = is_collecting(intake) && conn->worker->conn_hooks->queued_size(conn) >=
                                                     (size_t)intake->reservation.size;
    if (intake->is_queued)
        return;
    if (conn->requests_count == 0 || intake->reservation.size == 0 || gf_intake_waits(conn))
        gf_intake_end(conn);
    else
        intake->looks_left = RUNNING_LOOKS;
}

void gf_intake_answered(struct gf_conn *conn)
{
    GF_ASSERT(conn->intake->looks_left == 0 || !gf_intake_waits(conn));
    if (conn->intake->looks_left > 0 && conn->requests_count == 0)
        gf_intake_end(conn);
}

bool gf_intake_waits(const struct gf_conn *conn)
{
    return conn->intake && gf_reservation_is_waiting(&conn->intake->reservation);
}

void gf_intake_end(struct gf_conn *conn)
{
    if (!conn->intake)
        return;
    gf_timer_stop(conn->worker->core, &conn->intake->look);
    gf_passing_release(conn->worker, &conn->intake->reservation);
    gf_free(GF_MEMORY_OTHER, conn->intake);
    conn->intake = NULL;
}
