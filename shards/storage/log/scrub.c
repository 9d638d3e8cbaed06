/* The leader's pass, and the follower's check of each step. See scrub.h. */
#include "shards/storage/log/scrub.h"

#include <endian.h>
#include <inttypes.h>
#include <string.h>

#include "core/alloc.h"
#include "core/log.h"
#include "modules/keys/digest.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/stub.h"
#include "raft/refresh.h"
#include "shards/base/placement/directory.h"
#include "shards/storage/log/record_page.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/worker.h"

#define END_CURSOR (UINT64_C(1) << (64 - GF_CURSOR_SHIFT))
#define SCAN_KEYS 64u
#define STEP_COST 16u    /* of a DIGEST itself, in the unit of GF_DIGEST_COST_MAX */
#define REST_NS 200000u  /* between two slices */
#define TICK_SLICES 16u  /* in the background */
#define WAITS_MAX 10000u /* slices; what is locked or moves for longer waits for the next pass */
#define MARGIN_MS 1000u  /* what expires so soon is left out: the clocks of cores differ a little */

/* The bytes of a DIGEST: these numbers, little-endian. Whole keys need only the first three. */
union step {
    struct {
        uint64_t digest;
        uint64_t from; /* cursor of the first key */
        uint64_t to;   /* ... and behind the last */
        struct gf_digest_part part;
    };
    uint64_t numbers[9];
};

#define WHOLE_SIZE offsetof(union step, part)

_Static_assert(sizeof(union step) == sizeof((union step){0}.numbers), "all of a step is logged");

/* Of one core. */
struct gf_scrub {
    struct gf_worker *worker;
    struct gf_timer rest;
    struct gf_fetch fetch; /* of the next cold values */
    uint64_t ended_ns;     /* the last pass */
    bool is_asked;
    bool has_read;        /* in this tick */
    uint32_t slices_left; /* until the next tick, unless it is asked */
    uint32_t left;        /* partitions; it is at owned[left - 1] */
    uint32_t waits;
    uint32_t arrival_waits; /* of the whole pass */
    struct gf_entry_walk walk;
    struct gf_digest_part part; /* the next one of the large value at `walk` ... */
    uint64_t parts_left;        /* ... which may grow faster than it is read; 0: there is none */
};

/* ---- on both sides --------------------------------------------------------------------------- */

struct sum {
    struct gf_keyspace *keyspace;
    const union step *step;
    struct gf_digest digest;
    struct gf_digest_part next; /* behind the step's part */
    uint64_t total;
};

static uint64_t cursor_of(const struct gf_keyspace_context *context, const struct gf_object *object)
{
    return gf_cursor_of(gf_keyspace_hash(context->hash_seed, gf_object_key(object)));
}

static bool sum_visit(void *context, struct gf_object *object)
{
    struct sum *sum = context;
    struct gf_object *opened;

    if (cursor_of(sum->digest.context, object) >= sum->step->to)
        return false;
    sum->next = sum->step->part;
    opened = gf_stub_open(sum->keyspace, object);
    sum->total += gf_digest_key(&sum->digest, opened, &sum->next);
    gf_stub_close(sum->keyspace, object, opened);
    return true;
}

/* `keyspace` and `pace` may be NULL. */
static struct sum sum_of(struct gf_keyspace *keyspace, const union step *step, uint64_t now_ms,
                         struct gf_pace *pace)
{
    struct sum sum = {.keyspace = keyspace, .step = step, .digest.now_ms = now_ms + MARGIN_MS};
    uint64_t cursor = step->from;

    if (!keyspace)
        return sum;
    sum.digest.context = gf_keyspace_context_of(keyspace);
    do {
        cursor =
            gf_keyspace_scan_while(keyspace, cursor, SCAN_KEYS, sum.digest.now_ms, sum_visit, &sum);
        gf_pace_step(pace, GF_DIGEST_COST_MAX);
    } while (cursor != 0 && cursor < step->to);
    return sum;
}

/* ---- on a follower --------------------------------------------------------------------------- */

/* A node that loads has seen these steps before, or has no time for them, unless one differed. */
static bool may_compare(const struct gf_worker *worker, uint16_t partition)
{
    return worker->replay.compares && worker->durable.replicas &&
           worker->replay.logs[partition].state == GF_REPLAY_WHOLE &&
           gf_repair_is_sound(worker, partition) &&
           (gf_repair_is_marked(worker, partition) ||
            !gf_refresh_status(worker->durable.replicas, partition).is_loading);
}

bool gf_scrub_replay(struct gf_worker *worker, uint16_t partition,
                     const struct gf_entry_reader *reader)
{
    const struct gf_partition *data = worker->replay.partitions[partition];
    uint64_t index = worker->replay.logs[partition].index;
    struct gf_bytes bytes = reader->value.bytes;
    uint32_t db = reader->seen.db;
    union step step = {0};

    if (bytes.size != WHOLE_SIZE && bytes.size != sizeof(step))
        return false;
    if (!may_compare(worker, partition) || db >= data->databases_count)
        return true;
    memcpy(step.numbers, bytes.data, bytes.size);
    for (size_t i = 0; i < GF_COUNT(step.numbers); i++)
        step.numbers[i] = le64toh(step.numbers[i]);
    if (worker->cold && data->databases[db])
        gf_replay_await_range(worker, data->databases[db], step.from, step.to,
                              reader->seen.now_ms + MARGIN_MS);
    if (sum_of(data->databases[db], &step, reader->seen.now_ms, worker->replay.pace).total ==
        step.digest) {
        worker->counters.copy_comparisons +=
            step.to == END_CURSOR && db + 1 == worker->settings.databases;
        return true;
    }
    gf_repair_mark(worker, partition);
    worker->counters.copy_comparisons++;
    worker->counters.copy_differences++;
    gf_log_line(GF_LOG_WARNING,
                "cluster: partition %u differs from its leader's at entry %" PRIu64
                ", in database %u; this node asks for a fresh copy",
                partition, index, db);
    gf_repair_suspect(worker, partition, index);
    return true;
}

/* ---- on a leader ----------------------------------------------------------------------------- */

/* How far the next step goes. */
struct plan {
    const struct gf_worker *worker;
    const struct gf_keyspace_context *context;
    uint64_t to;
    uint64_t cost;
    const struct gf_object *large; /* at `to`; or NULL */
    bool is_cold;                  /* the value at `to` has to be read */
};

static bool plan_visit(void *context, struct gf_object *object)
{
    struct plan *plan = context;
    uint64_t cursor = cursor_of(plan->context, object);
    uint64_t cost;

    if (cursor >= plan->to)
        return false;
    if (gf_fetch_is_needed(plan->worker, object)) {
        plan->to = cursor;
        plan->is_cold = true;
        return false;
    }
    cost = gf_digest_cost(plan->context, object);
    plan->cost += cost;
    if (cost > GF_DIGEST_COST_MAX) {
        plan->to = cursor;
        plan->large = object;
    }
    return plan->cost < GF_DIGEST_COST_MAX;
}

static struct plan plan_make(const struct gf_scrub *scrub, const struct gf_partition *partition)
{
    const struct gf_worker *worker = scrub->worker;
    struct gf_keyspace *keyspace = partition->databases[scrub->walk.db];
    struct plan plan = {
        .worker = worker, .context = &partition->context, .to = END_CURSOR, .cost = STEP_COST};
    uint64_t locked, end;

    if (!keyspace)
        return plan;
    if (gf_locks_next_held(&worker->locks, partition->id, scrub->walk.cursor << GF_CURSOR_SHIFT,
                           &locked))
        plan.to = gf_cursor_of(locked);
    end = gf_keyspace_scan_while(keyspace, scrub->walk.cursor, SCAN_KEYS,
                                 gf_core_now_ms(worker->core) + MARGIN_MS, plan_visit, &plan);
    if (end != 0 && end < plan.to) {
        plan.to = end;
        plan.cost += GF_DIGEST_COST_MAX / 2; /* it may have passed many expired keys */
    }
    return plan;
}

/* Returns the part behind the step's. */
static struct gf_digest_part step_log(const struct gf_scrub *scrub,
                                      const struct gf_partition *partition, union step step)
{
    const struct gf_entry_seen seen = {.now_ms = gf_core_now_ms(scrub->worker->core),
                                       .db = scrub->walk.db};
    struct sum sum = sum_of(partition->databases[seen.db], &step, seen.now_ms, NULL);
    struct gf_page page = gf_page_bare(scrub->worker, partition->id);
    size_t size = step.part.form != 0 ? sizeof(step) : WHOLE_SIZE;

    step.digest = sum.total;
    for (size_t i = 0; i < GF_COUNT(step.numbers); i++)
        step.numbers[i] = htole64(step.numbers[i]);
    gf_entry_add_digest(page.entry, page.state, &seen,
                        (struct gf_bytes){(const char *)step.numbers, size});
    return sum.next;
}

static void partitions_leave(struct gf_scrub *scrub, uint32_t left)
{
    gf_fetch_end(&scrub->fetch);
    scrub->left = left;
    scrub->walk = (struct gf_entry_walk){0};
    scrub->parts_left = 0;
    scrub->is_asked &= left > 0;
    scrub->ended_ns = scrub->worker->core->now_ns;
}

static void walk_move(struct gf_scrub *scrub, uint64_t cursor)
{
    scrub->waits = 0;
    scrub->parts_left = 0;
    scrub->walk.cursor = cursor % END_CURSOR;
    if (cursor == END_CURSOR && ++scrub->walk.db == scrub->worker->settings.databases)
        partitions_leave(scrub, scrub->left - 1);
}

/* Returns whether the value has more parts. */
static bool part_log(struct gf_scrub *scrub, const struct gf_partition *partition,
                     const struct gf_object *object)
{
    uint64_t from = scrub->walk.cursor;

    if (scrub->parts_left == 0) {
        scrub->part = gf_digest_first_part(object);
        scrub->parts_left = gf_digest_parts_max(&partition->context, object);
    } else if (!gf_digest_part_fits(&scrub->part, object)) {
        return false;
    }
    scrub->part =
        step_log(scrub, partition, (union step){.from = from, .to = from + 1, .part = scrub->part});
    return scrub->part.form != 0 && (scrub->part.offset > 0 || --scrub->parts_left > 0);
}

/* Its owner may be about to hand it over, and then leaves it out of its own pass. */
static bool is_coming(const struct gf_worker *worker, uint16_t id)
{
    const struct gf_directory *directory = worker->directory;
    const struct gf_map_partition *it = directory->map.partitions;

    return directory->self != GF_NO_NODE &&
           (it[id].owner == directory->self || it[id].target == directory->self);
}

/* In the background, a tick reads once: each follower has to read the same values. */
static void values_fetch(struct gf_scrub *scrub, struct gf_keyspace *keyspace)
{
    if (scrub->has_read && !scrub->is_asked) {
        scrub->slices_left = 0;
        return;
    }
    scrub->has_read = true;
    gf_fetch_end(&scrub->fetch);
    (void)gf_fetch_add_ahead(scrub->worker, &scrub->fetch, keyspace, scrub->walk.cursor);
    (void)gf_fetch_start(scrub->worker, &scrub->fetch); /* slice_schedule looks */
}

/* Returns its cost. */
static uint64_t scrub_step(struct gf_scrub *scrub)
{
    struct gf_worker *worker = scrub->worker;
    uint16_t id = worker->owned[scrub->left - 1];
    const struct gf_partition *partition = worker->partitions[id];
    uint64_t from = scrub->walk.cursor;
    struct plan plan;

    if (!gf_serving_has(worker->durable.serving, id)) {
        if (scrub->is_asked && is_coming(worker, id) && ++scrub->arrival_waits <= WAITS_MAX)
            return GF_DIGEST_COST_MAX;
        partitions_leave(scrub, scrub->left - 1);
        return 1;
    }
    if (gf_locks_is_away(&worker->locks, id))
        return GF_DIGEST_COST_MAX;
    plan = plan_make(scrub, partition);
    if (plan.to > from) {
        (void)step_log(scrub, partition, (union step){.from = from, .to = plan.to});
        walk_move(scrub, plan.to);
        return plan.cost;
    }
    if (plan.is_cold)
        values_fetch(scrub, partition->databases[scrub->walk.db]);
    else if (plan.large ? !part_log(scrub, partition, plan.large) : ++scrub->waits > WAITS_MAX)
        walk_move(scrub, from + 1);
    return GF_DIGEST_COST_MAX;
}

static bool may_log(const struct gf_worker *worker)
{
    return worker->record.on && worker->view.role == GF_ROLE_LEADER &&
           gf_view_has_version(&worker->view, GF_SCRUB_VERSION) && !worker->view.lacks_disks &&
           worker->shutdown.since_ms == 0 && gf_journal_room(worker->durable.journal) == SIZE_MAX &&
           !gf_journal_outruns_follower(worker->durable.journal);
}

static void slice_schedule(struct gf_scrub *scrub)
{
    if (scrub->left > 0 && (scrub->is_asked || scrub->slices_left > 0) &&
        scrub->fetch.missing_count == 0 && gf_timer_is_idle(&scrub->rest))
        gf_timer_start(scrub->worker->core, &scrub->rest, REST_NS);
}

static void values_fetched(struct gf_fetch *fetch)
{
    slice_schedule(gf_container(fetch, struct gf_scrub, fetch));
}

static void slice_run(struct gf_timer *timer)
{
    struct gf_scrub *scrub = gf_container(timer, struct gf_scrub, rest);

    gf_core_advance(scrub->worker->core); /* a borrower may have seen a later time */
    if (!may_log(scrub->worker))
        return;
    for (uint64_t cost = 0; cost < GF_DIGEST_COST_MAX && scrub->left > 0;)
        cost += scrub_step(scrub);
    scrub->slices_left -= scrub->slices_left > 0;
    slice_schedule(scrub);
}

void gf_scrub_tick(struct gf_worker *worker)
{
    struct gf_scrub *scrub = worker->apply.scrub;
    uint64_t interval_ns = worker->settings.cluster_compare_interval * UINT64_C(1000000000);

    if (!scrub)
        return;
    if (scrub->left > 0 && !worker->record.on)
        partitions_leave(scrub, 0);
    if (scrub->left == 0 && interval_ns > 0 &&
        worker->core->now_ns >= scrub->ended_ns + interval_ns && may_log(worker))
        partitions_leave(scrub, worker->owned_count);
    scrub->slices_left = TICK_SLICES;
    scrub->has_read = false;
    slice_schedule(scrub);
}

void gf_scrub_now(struct gf_worker *worker)
{
    struct gf_scrub *scrub = worker->apply.scrub;

    partitions_leave(scrub, worker->owned_count);
    scrub->is_asked = true;
    scrub->arrival_waits = 0;
    slice_schedule(scrub);
}

uint32_t gf_scrub_left(const struct gf_worker *worker)
{
    return worker->apply.scrub ? worker->apply.scrub->left : 0;
}

void gf_scrub_start(struct gf_worker *worker)
{
    worker->apply.scrub = gf_alloc(GF_MEMORY_OTHER, sizeof(struct gf_scrub));
    *worker->apply.scrub =
        (struct gf_scrub){.worker = worker,
                          .rest.fired = slice_run,
                          .fetch = {.done = values_fetched, .is_background = true},
                          .ended_ns = worker->core->now_ns};
}

void gf_scrub_stop(struct gf_worker *worker)
{
    gf_timer_stop(worker->core, &worker->apply.scrub->rest);
    gf_fetch_end(&worker->apply.scrub->fetch);
    gf_free(GF_MEMORY_OTHER, worker->apply.scrub);
    worker->apply.scrub = NULL;
}
