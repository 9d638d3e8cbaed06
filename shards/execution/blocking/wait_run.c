/* Running a blocking command where its keys are. See waiters.h.
 *
 * The client's request stays at home. Each attempt is a stand-in: a request of the core that makes
 * the attempt, without a connection. It waits for locks, runs in slices and waits for the disk like
 * any request; on several cores it is a job. It takes the ticket only at the moment when the
 * command runs, so a stand-in that waits never delays a timeout. Its wait_step says what it is to
 * do, and afterwards what follows.
 */
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/stub.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/blocking/wait_line.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/run/slice.h"
#include "shards/server.h"
#include "shards/worker.h"

#define NS_PER_MS UINT64_C(1000000)

static bool is_spent(const struct gf_waiter *waiter)
{
    return (atomic_load(&waiter->ticket) & GF_TICKET_SPENT) != 0;
}

/* A stand-in for this key would run at once. */
static bool is_free_here(const struct gf_worker *worker, const struct gf_wait_place *place)
{
    const struct gf_claim claim = {
        .partitions = &place->partition,
        .hashes = &place->hash,
        .count = 1,
        .reads = (place->waiter->command->flags & GF_READ) != 0,
    };

    return place->core == worker->core->id && gf_locks_would(&worker->locks, &claim);
}

/* A waiter that is in line came before all who only queue for the key's lock. */
static bool may_pass_locks(const struct gf_worker *worker, const struct gf_wait_place *place)
{
    return !gf_locks_key_is_held(&worker->locks, place->partition, place->hash) && place->line;
}

/* ---- stand-ins ----------------------------------------------------------------------------- */

static void stand_in_aim(struct gf_request *request, const struct gf_wait_place *place)
{
    request->wait_index = gf_wait_place_index(place);
    request->partition = place->partition;
    request->key_hash = place->hash;
}

/* It claims the key of `place`, and no other. */
static struct gf_request *stand_in_create(struct gf_worker *worker,
                                          const struct gf_wait_place *place, enum gf_wait_step step)
{
    struct gf_waiter *waiter = place->waiter;
    struct gf_request *request = gf_request_acquire_for(worker, &waiter->caller);

    gf_shutdown_more(worker);
    request->waiter = gf_waiter_acquire(waiter);
    request->wait_step = step;
    request->command = waiter->command;
    request->words = waiter->words;
    request->words_count = waiter->words_count;
    request->partitions = &request->partition;
    request->hashes = &request->key_hash;
    request->partitions_count = 1;
    stand_in_aim(request, place);
    return request;
}

static void stand_in_ran(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_waiter *waiter = request->waiter;

    request->waiter = NULL;
    if (request->wait_step == GF_WAIT_ANSWERED) {
        gf_request_move_reply(request, &waiter->request->reply);
        waiter->request->duration_ns = request->duration_ns;
    }
    gf_wait_step(worker, waiter, request->wait_step, request->wait_index);
    gf_waiter_release(waiter);
    gf_waiters_after(worker);
}

/* ---- the command itself -------------------------------------------------------------------- */

/* Takes the ticket. A client that has hung up gets nothing, though its core may not know yet. The
 * socket is asked first: by the time its handle is somebody else's, the ticket is spent. */
static bool ticket_take(struct gf_worker *worker, struct gf_waiter *waiter, bool all_keys)
{
    struct gf_driver *driver = worker->core->driver;
    uint32_t ticket = atomic_load(&waiter->ticket) & (GF_TICKET_LATE | GF_TICKET_SPENT);
    bool hung_up = ticket == GF_TICKET_LATE && !waiter->is_lazy && waiter->handle >= 0 &&
                   driver->ops->hung_up(driver, waiter->handle);

    if (!gf_waiter_take(waiter, all_keys))
        return false;
    waiter->hung_up = hung_up;
    return true;
}

/* Returns false: its home has ended the wait meanwhile, and is told that it may now. */
static bool ticket_give_back(struct gf_request *request)
{
    uint32_t before = atomic_fetch_and(&request->waiter->ticket, ~(uint32_t)GF_TICKET_TAKEN);

    if (before & GF_TICKET_ENDING)
        request->wait_step = GF_WAIT_RELEASED;
    return !(before & GF_TICKET_ENDING);
}

static void ticket_close(struct gf_request *request)
{
    atomic_fetch_or(&request->waiter->ticket, GF_TICKET_CLOSED);
    request->wait_step = GF_WAIT_ANSWERED;
}

/* Returns false: it has found much, and asks for slices. */
static bool command_run(struct gf_worker *worker, struct gf_request *request, struct gf_wait *wait,
                        struct gf_staged_entry **staged)
{
    const struct gf_waiter *waiter = request->waiter;
    struct gf_reply reply;
    struct gf_run run;

    if (waiter->hung_up)
        return true;
    if (waiter->run_words) {
        request->words = waiter->run_words;
        request->words_count = waiter->run_words_count;
    }
    gf_request_make_run(worker, request, &reply, &run);
    run.wait = wait;
    run.staged = staged;
    run.may_postpone = gf_command_may_postpone(request->command);
    gf_run_command(worker, &run);
    if (run.postponed)
        return false;
    request->duration_ns = run.duration_ns;
    gf_request_wait_for(request, run.position);
    if (!wait->waits)
        gf_timing_book(worker, request->command, run.duration_ns);
    return true;
}

/* ---- on all keys --------------------------------------------------------------------------- */

/* The step that begins such a run; or none, if one is under way. A claim on several keys keeps
 * others from all of them while it waits. So, as long as a long command runs anywhere, the keys are
 * awaited one by one first. */
static enum gf_wait_step all_begin(const struct gf_worker *worker, struct gf_waiter *waiter,
                                   uint32_t *index)
{
    if (atomic_fetch_or(&waiter->ticket, GF_TICKET_ALL_KEYS) & GF_TICKET_ALL_KEYS)
        return GF_WAIT_NOTHING;
    if (!gf_slices_anywhere(worker))
        return GF_WAIT_RUN;
    *index = 0;
    return GF_WAIT_AWAIT;
}

void gf_waiter_want_all(struct gf_worker *worker, struct gf_waiter *waiter, uint32_t index)
{
    enum gf_wait_step step = all_begin(worker, waiter, &index);

    gf_wait_step(worker, waiter, step, index);
}

/* Queues for the lock of one key. */
static void key_claim(struct gf_worker *worker, struct gf_wait_place *place, enum gf_wait_step step)
{
    bool takes = (place->waiter->command->flags & GF_WRITE) != 0;

    if (takes && !is_free_here(worker, place) && gf_slices_anywhere(worker))
        atomic_fetch_or(&place->waiter->ticket, GF_TICKET_LATE);
    gf_request_arrive(worker, stand_in_create(worker, place, step));
}

void gf_waiter_mark(struct gf_worker *worker, struct gf_wait_place *place)
{
    gf_request_arrive(worker, stand_in_create(worker, place, GF_WAIT_MARK));
}

void gf_waiter_await(struct gf_worker *worker, struct gf_wait_place *place)
{
    struct gf_waiter *waiter = place->waiter;

    if (atomic_load(&waiter->ticket) & GF_TICKET_CLOSED)
        return;
    if (waiter->places_count > 1 && !is_free_here(worker, place) &&
        !(atomic_fetch_or(&waiter->ticket, GF_TICKET_ASIDE) & GF_TICKET_ASIDE))
        gf_wait_step_everywhere(worker, waiter, GF_WAIT_YIELD, waiter->places_count);
    key_claim(worker, place, GF_WAIT_AWAIT);
}

static void await_run(const struct gf_worker *worker, struct gf_request *request)
{
    const struct gf_waiter *waiter = request->waiter;
    uint32_t next = request->wait_index + 1;

    while (next < waiter->places_count && is_free_here(worker, &waiter->places[next]))
        next++;
    request->wait_step = next < waiter->places_count ? GF_WAIT_AWAIT : GF_WAIT_RUN;
    if (next < waiter->places_count)
        request->wait_index = next;
}

/* All keys are of this core. A move passes nobody at its destination, where an earlier request of
 * its own client may wait. */
static bool all_may_pass_locks(const struct gf_worker *worker, const struct gf_wait_place *place)
{
    const struct gf_waiter *waiter = place->waiter;

    if (!waiter->pops || !may_pass_locks(worker, place))
        return false;
    for (uint32_t i = 0; i < waiter->places_count; i++) {
        const struct gf_wait_place *other = &waiter->places[i];

        if (other->hash != place->hash && !is_free_here(worker, other) &&
            !may_pass_locks(worker, other))
            return false;
    }
    return true;
}

void gf_waiter_run_all(struct gf_worker *worker, struct gf_wait_place *place)
{
    struct gf_waiter *waiter = place->waiter;
    struct gf_moment outer = worker->events.moments.kept;
    struct gf_request *request;
    struct gf_plan plan;

    if (atomic_load(&waiter->ticket) & GF_TICKET_CLOSED)
        return;
    /* A late push may have woken it, and later rows may have changed its other keys. */
    if (!gf_locks_has_placed(&worker->locks, place->partition, &place->hash))
        (void)gf_moment_keep(worker, (struct gf_moment){0});
    request = stand_in_create(worker, &waiter->places[0], GF_WAIT_RUN);
    gf_plan_init(&plan, worker, waiter->command);
    (void)gf_plan_keys(&plan, waiter->words, waiter->words_count);
    request->hashes = NULL;
    request->partitions_count = 0;
    if (gf_plan_spans(&plan, waiter->command->flags)) {
        worker->request_hooks->start_command(request, &plan);
    } else {
        gf_request_set_partitions(request, plan.partitions, gf_plan_hashes(&plan),
                                  plan.partitions_count);
        if (all_may_pass_locks(worker, place))
            gf_request_run_here(worker, request);
        else
            gf_request_arrive(worker, request);
    }
    gf_plan_deinit(&plan);
    (void)gf_moment_keep(worker, outer);
}

/* Returns whether its home has to set the timer. A lazy waiter keeps one that fires soon enough. */
static bool retry_note(const struct gf_worker *worker, struct gf_waiter *waiter, uint32_t retry_ms)
{
    uint64_t at_ns = worker->core->now_ns + retry_ms * NS_PER_MS;
    uint64_t told_ns = atomic_load(&waiter->retry_at_ns);

    if (waiter->is_lazy && (retry_ms == 0 || (told_ns != 0 && told_ns <= at_ns + NS_PER_MS)))
        return false;
    atomic_store(&waiter->retry_at_ns, at_ns);
    atomic_store(&waiter->retry_ms, retry_ms);
    return retry_ms > 0;
}

/* The command found nothing: the waiter is in line at all its keys from now on. */
static void all_wait(struct gf_worker *worker, struct gf_request *request,
                     const struct gf_wait *wait)
{
    struct gf_waiter *waiter = request->waiter;

    if (wait->words) {
        struct gf_bytes *words = gf_words_copy(wait->words, wait->words_count);

        gf_free(GF_MEMORY_OTHER, (struct gf_bytes *)wait->words);
        gf_free(GF_MEMORY_BUFFERS, waiter->run_words);
        waiter->run_words = words;
        waiter->run_words_count = wait->words_count;
    }
    for (uint32_t i = 0; i < waiter->places_count; i++) {
        if (waiter->places[i].source)
            gf_wait_line_join(worker, &waiter->places[i], false);
    }
    if (!waiter->has_waited && !waiter->pops)
        waiter->timeout_ms = wait->timeout_ms;
    if (retry_note(worker, waiter, wait->retry_ms) || !waiter->has_waited)
        request->wait_step = GF_WAIT_BLOCKED;
    waiter->has_waited = true;
    (void)ticket_give_back(request);
}

static void all_end(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_waiter *waiter = request->waiter;

    if (waiter->run.wait.waits) {
        all_wait(worker, request, &waiter->run.wait);
        return;
    }
    ticket_close(request);
    for (uint32_t i = 0; i < waiter->places_count; i++)
        gf_wait_line_leave(worker, &waiter->places[i]);
}

/* All its partitions are here. Returns as command_run. */
static bool all_run(struct gf_worker *worker, struct gf_request *request,
                    struct gf_staged_entry **staged)
{
    struct gf_waiter *waiter = request->waiter;
    bool done;

    if (!ticket_take(worker, waiter, true))
        return true;
    waiter->run.wait = (struct gf_wait){.over = atomic_load(&waiter->ticket) & GF_TICKET_OVER,
                                        .again = waiter->has_waited};
    done = command_run(worker, request, &waiter->run.wait, staged);
    if (done || !waiter->is_lazy)
        all_end(worker, request);
    return done;
}

void gf_waiter_refuse(struct gf_worker *worker, struct gf_request *request,
                      enum gf_message_id error)
{
    GF_ASSERT(request->wait_step == GF_WAIT_RUN);
    request->wait_step = GF_WAIT_NOTHING;
    request->state = GF_REQUEST_DONE;
    if (!ticket_take(worker, request->waiter, true))
        return;
    gf_request_refuse(worker, request, error);
    request->waiter->run.wait = (struct gf_wait){0};
    all_end(worker, request);
}

static struct gf_wait *stand_in_wait_in_slices(const struct gf_request *request)
{
    return request->waiter && request->waiter->is_lazy ? &request->waiter->run.wait : NULL;
}

void gf_waiter_run_held(struct gf_request *request, struct gf_slice *slice,
                        struct gf_staged_entry **staged)
{
    struct gf_worker *worker = slice->worker;
    struct gf_reply reply;
    struct gf_run run;

    GF_ASSERT(request->wait_step == GF_WAIT_RUN);
    request->wait_step = GF_WAIT_NOTHING;
    if (all_run(worker, request, staged))
        return;
    gf_request_make_run(worker, request, &reply, &run);
    run.wait = stand_in_wait_in_slices(request);
    run.staged = staged;
    run.slice = slice;
    run.postponed = true;
    gf_run_command(worker, &run);
    request->duration_ns += run.duration_ns;
    if (run.wait)
        all_end(worker, request);
}

/* ---- on one key ---------------------------------------------------------------------------- */

/* A pop takes from the first of its keys that has a value. The keys before this one were missing
 * when the waiter lined up there. A later value was served to it, or its line is `filled`.
 * That is not known yet of a value that the rows of an EXEC bring together with this one.
 * The caller has the ticket, which keeps the lines alive. */
static bool is_first_value(const struct gf_worker *worker, const struct gf_wait_place *place)
{
    const struct gf_wait_place *earlier = place->waiter->places;

    if (earlier < place && atomic_load(&worker->server->feeding_count) > 0)
        return false;
    for (; earlier < place; earlier++) {
        if (atomic_load(&earlier->line->filled) || (place->line && place->line->swapped))
            return false;
    }
    return true;
}

/* What has emptied an earlier key in another partition is not committed (wait_line.h). A run on all
 * keys commits it together with the pop. The caller has the ticket. */
static bool needs_joint(const struct gf_worker *worker, const struct gf_wait_place *place)
{
    const struct gf_wait_place *earlier = place->waiter->places;

    if (!gf_record_is_replicated(&worker->record))
        return false;
    for (; earlier < place; earlier++) {
        if (earlier->partition != place->partition &&
            atomic_load(&earlier->line->missing_at) > gf_durable_settled_on(worker, earlier->core))
            return true;
    }
    return false;
}

/* A run on all keys reads the value before it takes the ticket, so it can still go on waiting. */
static bool is_cold(const struct gf_worker *worker, const struct gf_wait_place *place)
{
    return worker->cold && gf_object_is_stub(gf_wait_place_value(worker, place));
}

/* "BLPOP a b c 0" becomes "BLPOP b b b 0". */
static void words_narrow(const struct gf_wait_place *place)
{
    struct gf_waiter *waiter = place->waiter;
    size_t size = waiter->words_count * sizeof(*waiter->words);

    GF_ASSERT(!waiter->run_words);
    waiter->run_words = memcpy(gf_alloc(GF_MEMORY_BUFFERS, size), waiter->words, size);
    waiter->run_words_count = waiter->words_count;
    for (uint32_t i = 0; i < waiter->places_count; i++)
        waiter->run_words[waiter->places[i].word] = gf_wait_place_key(place);
}

/* The key has a value. Returns as command_run. */
static bool one_run(struct gf_worker *worker, struct gf_request *request,
                    struct gf_wait_place *place)
{
    struct gf_waiter *waiter = request->waiter;
    uint32_t lined_up = place->line ? waiter->places_count : gf_wait_place_index(place);
    struct gf_wait wait = {.over = true};

    if (waiter->on_one_key && !ticket_take(worker, waiter, false))
        return true;
    if (!waiter->on_one_key || !is_first_value(worker, place) || needs_joint(worker, place) ||
        is_cold(worker, place)) {
        if (!waiter->on_one_key || ticket_give_back(request))
            request->wait_step = all_begin(worker, waiter, &request->wait_index);
        return true;
    }
    ticket_close(request);
    gf_wait_step_everywhere(worker, waiter, GF_WAIT_LEAVE, lined_up);
    if (waiter->places_count > 1)
        words_narrow(place);
    return command_run(worker, request, &wait, NULL);
}

/* A failover can keep the writes to one of its keys, and lose those to another. */
static bool spans_logs(const struct gf_worker *worker, const struct gf_waiter *waiter)
{
    uint32_t i = 1;

    if (!gf_record_is_replicated(&worker->record) || !waiter->on_one_key)
        return false;
    while (i < waiter->places_count && waiter->places[i].partition == waiter->places[0].partition)
        i++;
    return i < waiter->places_count;
}

/* The stand-in's next step waits until this key is missing for certain. With `async`, only a pop
 * that may go on to another log does. That holds nobody up, whereas a joint locks the queue. */
static void await_missing(struct gf_worker *worker, struct gf_request *request,
                          const struct gf_wait_place *place, bool spans)
{
    bool is_last = gf_wait_place_index(place) + 1 == place->waiter->places_count;
    bool is_sync = worker->durable.sync && !request->caller.hasty;
    uint64_t position = 0;

    if (gf_record_is_replicated(&worker->record) && (is_sync || (spans && !is_last)))
        position = gf_wait_line_missing_at(worker, place);
    else if (is_sync)
        position = gf_durable_seen_key(worker, place->hash);
    if (position > request->position)
        request->position = position;
}

/* The waiter has not lined up at this key yet, or only behind others. It goes on to its next keys
 * as long as they are missing, here and free. Returns as command_run. */
static bool keys_walk(struct gf_worker *worker, struct gf_request *request,
                      struct gf_wait_place *place)
{
    struct gf_waiter *waiter = request->waiter;
    bool overdue = (atomic_load(&waiter->ticket) & GF_TICKET_OVER) != 0;
    bool spans = spans_logs(worker, waiter);

    while (waiter->is_scout || !gf_wait_place_value(worker, place)) {
        gf_wait_line_join(worker, place, false);
        await_missing(worker, request, place, spans);
        place++;
        if (place == waiter->places + waiter->places_count || !place->source) {
            request->wait_step = GF_WAIT_BLOCKED;
            return true;
        }
        stand_in_aim(request, place);
        if (!is_free_here(worker, place)) {
            request->wait_step = GF_WAIT_LOOK;
            return true;
        }
    }
    if (spans && request->position > worker->durable.settled) {
        request->wait_step = GF_WAIT_LOOK;
        return true;
    }
    if (place->line || overdue || !gf_wait_line_is_busy(worker, place))
        return one_run(worker, request, place);
    atomic_fetch_or(&waiter->ticket, GF_TICKET_LATE);
    gf_wait_line_join(worker, place, true);
    return true;
}

static bool look_run(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_waiter *waiter = request->waiter;
    struct gf_wait_place *place = &waiter->places[request->wait_index];

    place->looking = false;
    /* A line that stands still for it goes on when it leaves, or after the run on all keys. */
    if (atomic_load(&waiter->ticket) & (GF_TICKET_SPENT | GF_TICKET_ALL_KEYS))
        return true;
    if (!place->line || place->behind || waiter->is_scout)
        return keys_walk(worker, request, place);
    if (gf_wait_place_is_served_by(place, gf_wait_place_value(worker, place)))
        return one_run(worker, request, place);
    gf_wait_line_join(worker, place, false);
    return true;
}

void gf_waiter_look(struct gf_worker *worker, struct gf_wait_place *place, enum gf_wait_step step)
{
    if (is_spent(place->waiter))
        return;
    place->looking = true;
    if (may_pass_locks(worker, place))
        gf_request_run_here(worker, stand_in_create(worker, place, GF_WAIT_LOOK));
    else
        key_claim(worker, place, step);
}

/* A long command makes its key in one step, at its end. Until then the key is missing. */
static bool is_locked_and_missing(const struct gf_worker *worker, const struct gf_wait_place *place)
{
    return place->looking && (atomic_load(&place->waiter->ticket) & GF_TICKET_ALONE) &&
           gf_locks_free_names(&worker->locks, place->partition) &&
           !gf_wait_place_value(worker, place);
}

void gf_waiter_hurry(struct gf_worker *worker, struct gf_wait_place *place)
{
    if (is_spent(place->waiter))
        return;
    if ((may_pass_locks(worker, place) && place->behind) || is_locked_and_missing(worker, place))
        gf_request_run_here(worker, stand_in_create(worker, place, GF_WAIT_LOOK));
}

static bool stand_in_run(struct gf_worker *worker, struct gf_request *request)
{
    enum gf_wait_step step = request->wait_step;

    request->wait_step = GF_WAIT_NOTHING;
    if (step == GF_WAIT_AWAIT)
        await_run(worker, request);
    else if (step == GF_WAIT_MARK)
        gf_wait_line_unmark(worker, &request->waiter->places[request->wait_index]);
    else if (!(step == GF_WAIT_RUN ? all_run(worker, request, NULL) : look_run(worker, request)))
        return gf_request_run_again(worker, request);
    request->state = GF_REQUEST_DONE;
    return true;
}

const struct gf_stand_in_hooks gf_stand_in_hooks = {
    .run = stand_in_run,
    .refuse = gf_waiter_refuse,
    .ran = stand_in_ran,
    .wait_in_slices = stand_in_wait_in_slices,
    .ran_in_slices = all_end,
};
