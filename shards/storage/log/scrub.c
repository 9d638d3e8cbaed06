/* The leader's pass, and the follower's check of each step. See scrub.h. */
#include "shards/storage/log/scrub.h"

#include <endian.h>
#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "modules/keys/digest.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "shards/base/placement/directory.h"
#include "shards/storage/log/dispute.h"
#include "shards/storage/log/record_page.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/storage/log/supply.h"
#include "shards/worker.h"

#define END_CURSOR (UINT64_C(1) << (64 - GF_CURSOR_SHIFT))
#define SCAN_KEYS 64u
#define STEP_COST 16u    /* of a DIGEST itself, in the unit of GF_DIGEST_COST_MAX */
#define REST_NS 200000u  /* between two slices */
#define TICK_SLICES 16u  /* in the background */
#define WAITS_MAX 10000u /* slices; what is locked or moves for longer waits for the next pass */
#define MARGIN_MS 1000u  /* what expires so soon is left out: the clocks of cores differ a little */

#define SOON_TIMEOUTS 10u /* election timeouts, for a hand-over to end */

/* The bytes of a DIGEST: these numbers, little-endian. Whole keys need only the first three. */
union step {
    struct {
        uint64_t digest;
        uint64_t from; /* cursor of the first key */
        uint64_t to;   /* ... and behind the last */
        struct gf_digest_part part;
    };
    struct {
        uint64_t zeros[4]; /* to release 0.3.0, this is the right digest of no keys */
        uint64_t pass;
        uint64_t deviation;
    } verdict;
    struct {
        uint64_t zeros[6];
        uint64_t wish; /* 0 in a verdict */
        uint64_t from;
        uint64_t to;
    } supplied;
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
    uint64_t extra_ns;     /* when a pass is due, whatever the interval; or 0 */
    bool has_alarm;
    bool is_asked;
    bool has_read;        /* in this tick */
    uint32_t slices_left; /* until the next tick, unless it is asked */
    uint32_t left;        /* partitions; it is at owned[left - 1] ... */
    uint32_t disputed;    /* ... unless it is at this one; or GF_NO_PARTITION */
    uint32_t waits;
    uint32_t arrival_waits; /* of the whole pass */
    struct gf_entry_walk walk;
    struct gf_digest_part part; /* the next one of the large value at `walk` ... */
    uint64_t parts_left;        /* ... which may grow faster than it is read; 0: there is none */
    uint32_t attempts;          /* to supply that value */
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
    opened = sum->next.form != 0 && gf_object_is_long_stub(object)
                 ? object
                 : gf_stub_open(sum->keyspace, object);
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
    sum.digest.registry = gf_worker_of(gf_core_here())->plugins->registry;
    sum.digest.stubs = gf_worker_of(gf_core_here())->heap->stubs;
    do {
        cursor =
            gf_keyspace_scan_while(keyspace, cursor, SCAN_KEYS, sum.digest.now_ms, sum_visit, &sum);
        gf_pace_step(pace, GF_DIGEST_COST_MAX);
    } while (cursor != 0 && cursor < step->to);
    return sum;
}

/* Of the pass over a partition. */
static bool is_first(const union step *step, uint32_t db)
{
    return step->from == 0 && db == 0;
}

static bool is_last(const struct gf_worker *worker, const union step *step, uint32_t db)
{
    return step->to == END_CURSOR && db + 1 == worker->settings.databases;
}

/* ---- on a follower --------------------------------------------------------------------------- */

static void step_compare(struct gf_worker *worker, uint16_t partition, const union step *step,
                         const struct gf_entry_seen *seen)
{
    struct gf_keyspace *keyspace = worker->replay.partitions[partition]->databases[seen->db];
    struct gf_opinion *opinion = gf_repair_opinion(worker, partition);
    const struct gf_supply_range range = {partition, seen->db, step->from, step->to, GF_WISH_ALL};
    uint64_t found[2] = {htole64(step->from)};

    if (worker->cold && keyspace)
        gf_replay_await_range(worker, keyspace, step->from, step->to, seen->now_ms + MARGIN_MS,
                              step->part.form != 0);
    found[1] = htole64(sum_of(keyspace, step, seen->now_ms, worker->replay.pace).total);
    if (is_first(step, seen->db))
        *opinion = (struct gf_opinion){.pass = gf_opinion_pass_of(seen->now_ms)};
    if (gf_supply_is_due(&worker->replay, &range))
        opinion->pass = 0;
    if (found[1] != htole64(step->digest))
        opinion->deviation =
            (uint32_t)gf_hash64(found, sizeof(found), opinion->deviation + seen->db) | 1;
    opinion->is_complete = is_last(worker, step, seen->db);
    gf_repair_note_step(worker, partition, seen->db, found[1] != htole64(step->digest));
}

static void verdict_play(struct gf_worker *worker, uint16_t partition, const union step *step)
{
    worker->apply.scrub->has_alarm |= step->verdict.deviation != 0;
    gf_repair_note_verdict(worker, partition, (uint32_t)step->verdict.pass,
                           (uint32_t)step->verdict.deviation);
}

bool gf_scrub_has_alarm(const struct gf_worker *worker)
{
    return worker->apply.scrub->has_alarm;
}

bool gf_scrub_take_alarm(struct gf_worker *worker)
{
    bool has_alarm = worker->apply.scrub->has_alarm;

    worker->apply.scrub->has_alarm = false;
    return has_alarm;
}

bool gf_scrub_replay(struct gf_worker *worker, uint16_t partition,
                     const struct gf_entry_reader *reader)
{
    const struct gf_partition *data = worker->replay.partitions[partition];
    struct gf_bytes bytes = reader->value.bytes;
    union step step = {0};

    if (bytes.size != WHOLE_SIZE && bytes.size != sizeof(step))
        return false;
    memcpy(step.numbers, bytes.data, bytes.size);
    for (size_t i = 0; i < GF_COUNT(step.numbers); i++)
        step.numbers[i] = le64toh(step.numbers[i]);
    if (!worker->replay.compares || !worker->durable.replicas)
        return true;
    if (step.to == 0 && step.supplied.wish != 0)
        gf_supply_take(&worker->replay,
                       &(struct gf_supply_range){partition, reader->seen.db, step.supplied.from,
                                                 step.supplied.to, step.supplied.wish});
    else if (!gf_repair_may_compare(worker, partition) || reader->seen.db >= data->databases_count)
        gf_repair_opinion(worker, partition)->pass = 0;
    else if (step.to == 0)
        verdict_play(worker, partition, &step);
    else
        step_compare(worker, partition, &step, &reader->seen);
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

static void step_append(struct gf_worker *worker, uint16_t partition,
                        const struct gf_entry_seen *seen, union step step)
{
    struct gf_page page = gf_page_bare(worker, partition);
    size_t size = step.to == 0 || step.part.form != 0 ? sizeof(step) : WHOLE_SIZE;

    for (size_t i = 0; i < GF_COUNT(step.numbers); i++)
        step.numbers[i] = htole64(step.numbers[i]);
    gf_entry_add_bytes(page.entry, page.state, seen, GF_ENTRY_DIGEST,
                       (struct gf_bytes){(const char *)step.numbers, size});
}

/* Returns the part behind the step's. */
static struct gf_digest_part step_log(const struct gf_scrub *scrub,
                                      const struct gf_partition *partition, union step step)
{
    const struct gf_entry_seen seen = {.now_ms = gf_core_now_ms(scrub->worker->core),
                                       .db = scrub->walk.db};
    struct sum sum = sum_of(partition->databases[seen.db], &step, seen.now_ms, NULL);

    step.digest = sum.total;
    step_append(scrub->worker, partition->id, &seen, step);
    gf_dispute_note_step(scrub->worker, partition->id, seen.now_ms, is_first(&step, seen.db),
                         is_last(scrub->worker, &step, seen.db));
    return sum.next;
}

static struct gf_supply_range range_of(const struct gf_scrub *scrub, uint16_t partition,
                                       uint64_t to)
{
    return (struct gf_supply_range){partition, scrub->walk.db, scrub->walk.cursor, to,
                                    gf_dispute_wish(scrub->worker, partition)};
}

static void range_supply(const struct gf_scrub *scrub, uint16_t partition, uint64_t to)
{
    const struct gf_supply_range range = range_of(scrub, partition, to);
    const struct gf_entry_seen seen = {.now_ms = gf_core_now_ms(scrub->worker->core),
                                       .db = range.db};

    if (range.wish != 0 && gf_supply_values(scrub->worker, &range))
        step_append(scrub->worker, partition, &seen,
                    (union step){.supplied = {.wish = range.wish, .from = range.from, .to = to}});
}

/* Returns false while pieces are left. No SUPPLIED follows: a copy that sets the key aside between
 * two pieces has not got it. */
static bool large_supply(struct gf_scrub *scrub, uint16_t partition, const struct gf_object *object)
{
    const struct gf_supply_range range = range_of(scrub, partition, scrub->walk.cursor + 1);

    if (range.wish == 0 || gf_supply_large(scrub->worker, &range, object, &scrub->attempts))
        return true;
    gf_dispute_note_step(scrub->worker, partition, 0, false, false);
    return false;
}

static bool has_work(const struct gf_scrub *scrub)
{
    return scrub->left > 0 || scrub->disputed != GF_NO_PARTITION;
}

static bool is_urgent(const struct gf_scrub *scrub)
{
    return scrub->is_asked || scrub->disputed != GF_NO_PARTITION;
}

static uint16_t partition_of(const struct gf_scrub *scrub)
{
    return scrub->disputed != GF_NO_PARTITION ? (uint16_t)scrub->disputed
                                              : scrub->worker->owned[scrub->left - 1];
}

static void walk_begin(struct gf_scrub *scrub)
{
    gf_fetch_end(&scrub->fetch);
    scrub->walk = (struct gf_entry_walk){0};
    scrub->parts_left = scrub->attempts = 0;
    scrub->disputed = gf_disputes_next_pass(scrub->worker);
}

static void partitions_leave(struct gf_scrub *scrub, uint32_t left)
{
    walk_begin(scrub);
    scrub->left = left;
    scrub->is_asked &= left > 0;
    scrub->ended_ns = scrub->worker->core->now_ns;
}

static void partition_end(struct gf_scrub *scrub)
{
    if (scrub->left > 0 && partition_of(scrub) == scrub->worker->owned[scrub->left - 1])
        partitions_leave(scrub, scrub->left - 1);
    else
        walk_begin(scrub);
}

static void walk_move(struct gf_scrub *scrub, uint64_t cursor)
{
    scrub->waits = 0;
    scrub->parts_left = scrub->attempts = 0;
    scrub->walk.cursor = cursor % END_CURSOR;
    if (cursor == END_CURSOR && ++scrub->walk.db == scrub->worker->settings.databases)
        partition_end(scrub);
}

/* Returns whether the value has more parts. */
static bool part_log(struct gf_scrub *scrub, const struct gf_partition *partition,
                     const struct gf_object *object)
{
    uint64_t from = scrub->walk.cursor;

    if (scrub->parts_left == 0) {
        if (!large_supply(scrub, partition->id, object))
            return true;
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
    if (scrub->has_read && !is_urgent(scrub)) {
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
    uint16_t id = partition_of(scrub);
    const struct gf_partition *partition = worker->partitions[id];
    uint64_t from = scrub->walk.cursor;
    struct plan plan;

    if (!gf_serving_has(worker->durable.serving, id)) {
        if (scrub->is_asked && is_coming(worker, id) && ++scrub->arrival_waits <= WAITS_MAX)
            return GF_DIGEST_COST_MAX;
        partition_end(scrub);
        return 1;
    }
    if (id != scrub->disputed && from == 0 && scrub->walk.db == 0 &&
        gf_dispute_is_open(worker, id)) {
        partition_end(scrub); /* a new pass would void the opinions on the last one */
        return 1;
    }
    if (gf_locks_is_away(&worker->locks, id) ||
        (gf_dispute_wish(worker, id) != 0 && gf_supply_must_wait(worker, id)))
        return GF_DIGEST_COST_MAX;
    plan = plan_make(scrub, partition);
    if (plan.to > from) {
        range_supply(scrub, id, plan.to);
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
    return worker->record.on && worker->view.role == GF_ROLE_LEADER && !worker->view.lacks_disks &&
           worker->shutdown.since_ms == 0 && gf_journal_room(worker->durable.journal) == SIZE_MAX &&
           !gf_journal_outruns_follower(worker->durable.journal);
}

bool gf_scrub_log_verdict(struct gf_worker *worker, uint16_t partition, uint32_t pass,
                          uint32_t deviation)
{
    union step step = {.numbers = {0}};

    if (!may_log(worker) || gf_locks_is_away(&worker->locks, partition))
        return false;
    step.verdict.pass = pass;
    step.verdict.deviation = deviation;
    gf_core_advance(worker->core);
    step_append(worker, partition, &(struct gf_entry_seen){.now_ms = gf_core_now_ms(worker->core)},
                step);
    return true;
}

static void slice_schedule(struct gf_scrub *scrub)
{
    if (has_work(scrub) && (is_urgent(scrub) || scrub->slices_left > 0) &&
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
    for (uint64_t cost = 0; cost < GF_DIGEST_COST_MAX && has_work(scrub);)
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
    if (has_work(scrub) && !worker->record.on)
        partitions_leave(scrub, 0);
    if (scrub->disputed == GF_NO_PARTITION && gf_disputes_next_pass(worker) != GF_NO_PARTITION)
        walk_begin(scrub);
    if (!has_work(scrub) && interval_ns > 0 &&
        worker->core->now_ns >= scrub->ended_ns + interval_ns && may_log(worker))
        partitions_leave(scrub, worker->owned_count);
    if (!has_work(scrub) && scrub->extra_ns != 0 && worker->core->now_ns >= scrub->extra_ns &&
        may_log(worker)) {
        scrub->extra_ns = 0;
        partitions_leave(scrub, worker->owned_count);
    }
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

void gf_scrub_soon(struct gf_worker *worker)
{
    uint64_t delay_ns = SOON_TIMEOUTS * worker->settings.cluster_election_timeout * 1000000u;

    if (worker->apply.scrub)
        worker->apply.scrub->extra_ns = worker->core->now_ns + delay_ns;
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
                          .disputed = GF_NO_PARTITION,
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
