/* See passing.h. The cores look at each other's figures without a lock, so two may be granted the
 * last of the budget at once. */
#include "shards/storage/memory/passing.h"

#include "core/core.h"
#include "core/extent.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/memory/usage.h"
#include "shards/worker.h"

#define BUDGET_PART 16 /* of maxmemory */
#define SMALL_PART 256 /* of the budget: so little passes the line, in a quarter more */
#define OVERDRAWN_PART 8
#define ROOM_PART 4 /* of the free memory: that much may pass, too */
#define REQUEST_STUCK_NS 250000000u
#define LOOK_NS 200000u
#define UNSENT_NS 20000000u
#define UNSENT_PART 8 /* of the replies: with less being sent, they wait for something else */
#define SLOW_NS UINT64_C(1000000000)
#define STUCK_NS UINT64_C(3000000000)

struct view {
    int64_t size, waiting_size, requests_size, replies_size, sending_size, small_size;
    uint64_t oldest_ns; /* UINT64_MAX: nobody waits */
    uint64_t still_ns;  /* for which the line has not moved */
};

static struct view view_of(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    struct view view = {.oldest_ns = UINT64_MAX, .still_ns = UINT64_MAX};

    for (uint16_t core = 0; core < server->cores_count; core++) {
        const struct gf_passing *it = &server->workers[core].maxmemory.passing;

        view.size += gf_figure_load(&it->size);
        view.waiting_size += gf_figure_load(&it->waiting_size);
        view.requests_size += gf_figure_load(&it->requests_size);
        view.small_size += gf_figure_load(&it->small_size);
        view.sending_size += gf_figure_load(&it->sending_size);
        view.replies_size += gf_figure_load(&it->replies_size);
        view.oldest_ns = gf_lesser(view.oldest_ns, gf_figure_load(&it->oldest_ns) ?: UINT64_MAX);
        view.still_ns = gf_lesser(view.still_ns,
                                  gf_less(worker->core->now_ns, gf_figure_load(&it->granted_ns)));
    }
    view.size += view.replies_size;
    view.still_ns = gf_lesser(view.still_ns, gf_less(worker->core->now_ns, view.oldest_ns));
    return view;
}

bool gf_passing_awaits_replies(const struct gf_worker *worker)
{
    struct view view = view_of(worker);

    return view.still_ns > SLOW_NS && view.replies_size > view.size / 2;
}

int64_t gf_passing_size(const struct gf_worker *worker)
{
    struct view view = worker->settings.cold_size > 0 ? view_of(worker) : (struct view){0};

    return view.size - view.requests_size;
}

int64_t gf_passing_requests_size(const struct gf_worker *worker)
{
    int64_t size = 0;

    for (uint16_t core = 0; core < worker->server->cores_count; core++)
        size += gf_figure_load(&worker->server->workers[core].maxmemory.passing.requests_size);
    return size;
}

void gf_passing_add_replies(struct gf_worker *worker, int64_t size)
{
    atomic_fetch_add_explicit(&worker->maxmemory.passing.replies_size, size, memory_order_relaxed);
}

static void figure_add(_Atomic int64_t *figure, int64_t size)
{
    gf_figure_store(figure, gf_figure_load(figure) + size);
}

void gf_passing_add_sending(struct gf_worker *worker, int64_t size)
{
    figure_add(&worker->maxmemory.passing.sending_size, size);
}

static bool is_small(const struct gf_worker *worker, const struct gf_reservation *it)
{
    return it->size + it->wanted_size <= gf_usage_limit(worker) / BUDGET_PART / SMALL_PART;
}

/* The log's copies of earlier long requests evict nothing, so they may still be beyond the
 * limit. */
static bool is_over(const struct gf_worker *worker, int64_t budget)
{
    return gf_usage_exempt(worker) - gf_usage_room(worker) > budget / 2 &&
           gf_server_memory_of(worker->server, GF_MEMORY_LOG) > budget / 2 &&
           gf_usage_outsize(worker->server) > 0;
}

/* No request waits for the log while one that has begun is in line. The words of that one are
 * outsize like the log's copies, and stay until the line moves. */
static bool awaits_log(const struct gf_worker *worker, const struct gf_reservation *it,
                       const struct view *view)
{
    return it->is_request && it->size == 0 &&
           (view->waiting_size == 0 || view->requests_size == 0) &&
           is_over(worker, gf_usage_limit(worker) / BUDGET_PART);
}

/* A large block goes back to the system in steps, which the line takes while it waits. */
static bool awaits_freed_blocks(int64_t budget)
{
    return (int64_t)gf_extent_free_size() > budget / 2 && gf_extent_settle();
}

/* Of others, who will give it back by themselves. A job does not count on requests: it may be
 * one. */
static int64_t running_size(const struct gf_reservation *it, const struct view *view)
{
    bool are_unsent = view->oldest_ns != UINT64_MAX && view->still_ns > UNSENT_NS &&
                      view->sending_size < view->replies_size / UNSENT_PART;

    return view->size - view->waiting_size - (are_unsent ? view->replies_size : 0) -
           (gf_reservation_is_waiting(it) ? 0 : it->size) -
           (it->is_request ? 0 : view->requests_size);
}

static bool has_turn(const struct gf_worker *worker, const struct gf_reservation *it,
                     const struct view *view)
{
    int64_t budget = gf_usage_limit(worker) / BUDGET_PART;
    int64_t size = view->size + it->wanted_size;

    if (gf_ledger_is_overdrawn(worker)) /* any more would evict */
        budget = (budget + OVERDRAWN_PART - 1) / OVERDRAWN_PART;
    if (budget == 0 || (is_small(worker, it) && view->small_size + it->wanted_size <= budget / 4))
        return true;
    if (it->since_ns > view->oldest_ns || awaits_log(worker, it, view) ||
        awaits_freed_blocks(budget))
        return false;
    return size <= budget || running_size(it, view) <= 0 ||
           size <= gf_usage_room(worker) / ROOM_PART;
}

static void size_add(struct gf_passing *passing, struct gf_reservation *it, int64_t size)
{
    figure_add(&passing->size, size);
    figure_add(&passing->requests_size, it->is_request ? size : 0);
    it->size += size;
}

static void grant(struct gf_worker *worker, struct gf_reservation *it)
{
    struct gf_passing *passing = &worker->maxmemory.passing;

    if (is_small(worker, it)) {
        figure_add(&passing->small_size, it->wanted_size);
        it->small_size += it->wanted_size;
    } else {
        gf_figure_store(&passing->granted_ns, worker->core->now_ns);
    }
    size_add(passing, it, it->wanted_size);
}

static struct gf_reservation *first_of(const struct gf_passing *passing)
{
    struct gf_link *link = gf_list_peek_front(&passing->waiting);

    return link ? gf_container(link, struct gf_reservation, link) : NULL;
}

static void line_publish(struct gf_worker *worker, int64_t size)
{
    struct gf_passing *passing = &worker->maxmemory.passing;
    const struct gf_reservation *first = first_of(passing);

    gf_figure_store(&passing->oldest_ns, first ? first->since_ns : 0);
    figure_add(&passing->waiting_size, size);
    if (!first)
        gf_timer_stop(worker->core, &passing->look);
    else if (gf_timer_is_idle(&passing->look))
        gf_timer_start(worker->core, &passing->look, LOOK_NS);
}

/* Requests go one by one while values hold the budget, however long those take. */
static bool has_waited_enough(const struct gf_worker *worker, const struct gf_reservation *it,
                              const struct view *view)
{
    if (!it->is_request || view->requests_size > 0)
        return view->still_ns > STUCK_NS;
    if (view->size > 0 && !is_over(worker, gf_usage_limit(worker) / BUDGET_PART))
        return worker->core->now_ns - it->since_ns > REQUEST_STUCK_NS;
    return view->still_ns > REQUEST_STUCK_NS;
}

/* Returns whether the first in line has left it. */
static bool line_advance(struct gf_worker *worker, struct gf_reservation *it)
{
    struct view view = view_of(worker);
    bool is_stuck = has_waited_enough(worker, it, &view) || worker->shutdown.since_ms != 0;

    if (has_turn(worker, it, &view))
        it->is_refused = false;
    else if (is_stuck)
        it->is_refused = !it->must_run && view.replies_size > view.size / 2;
    else
        return false;
    gf_list_remove(&it->link);
    line_publish(worker, -it->size);
    if (!it->is_refused)
        grant(worker, it);
    it->done(it);
    return true;
}

static void look_fired(struct gf_timer *timer)
{
    struct gf_worker *worker = gf_container(timer, struct gf_worker, maxmemory.passing.look);
    struct gf_reservation *first;

    while ((first = first_of(&worker->maxmemory.passing)) && line_advance(worker, first))
        continue;
    line_publish(worker, 0);
}

/* A job that asks again goes first, so that one of several that grow comes to its end. */
bool gf_passing_reserve(struct gf_worker *worker, struct gf_reservation *reservation, int64_t size)
{
    struct gf_passing *passing = &worker->maxmemory.passing;
    const struct gf_reservation *first = first_of(passing);
    struct view view = view_of(worker);

    GF_ASSERT(!gf_reservation_is_waiting(reservation));
    if (reservation->since_ns == 0)
        reservation->since_ns = worker->core->now_ns ?: 1;
    reservation->wanted_size = size;
    reservation->is_refused = false;
    if (has_turn(worker, reservation, &view)) {
        grant(worker, reservation);
        return true;
    }
    if (first && reservation->since_ns < first->since_ns)
        gf_list_push_front(&passing->waiting, &reservation->link);
    else
        gf_list_push_back(&passing->waiting, &reservation->link);
    line_publish(worker, reservation->size);
    return false;
}

void gf_passing_release(struct gf_worker *worker, struct gf_reservation *reservation)
{
    struct gf_passing *passing = &worker->maxmemory.passing;

    if (reservation->since_ns == 0)
        return;
    if (gf_reservation_is_waiting(reservation)) {
        gf_list_remove(&reservation->link);
        line_publish(worker, -reservation->size);
    }
    size_add(passing, reservation, -reservation->size);
    figure_add(&passing->small_size, -reservation->small_size);
    *reservation = (struct gf_reservation){0};
    if (first_of(passing))
        gf_timer_start(worker->core, &passing->look, 0);
}

void gf_passing_init(struct gf_worker *worker)
{
    gf_list_init(&worker->maxmemory.passing.waiting);
    worker->maxmemory.passing.look.fired = look_fired;
}
