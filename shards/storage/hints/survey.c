/* See survey.h. */
#include "shards/storage/hints/survey.h"

#include "core/alloc.h"
#include "modules/keyspace/cursor.h"
#include "modules/sites/sites.h"
#include "modules/streams/stream.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/hints/feed_hint.h"
#include "shards/storage/hints/feed_stream.h"
#include "shards/storage/hints/hints.h"
#include "shards/worker.h"

#define TICK_KEYS 512 /* of one destination: about 0.2 ms */
#define LIMIT_DEFAULT (UINT64_C(256) << 20)
#define MAXMEMORY_PART 16u
#define PUBLISH_PART 32        /* of the limit: a smaller change waits for the tick */
#define PUBLISH_SIZE_MAX 8192u /* ... since keys are evicted for hints that the ledger misses */
#define SEQUENCE_HIGH_MIN (1u << 21) /* go-fish 0.3.0 answers times, which are far lower */
#define BACKLOG_PART 4               /* of the limit: to which a feed that flows may grow */
#define FLOW_NS UINT64_C(300000000)
#define OUTRUN_TICKS 3u
#define STUCK_NS UINT64_C(1500000000)
#define AWAY_NS UINT64_C(3000000000)
#define WANTED_NS UINT64_C(2000000000) /* a write that waits asks again far sooner */
#define FAILING_AWAY_NS UINT64_C(500000000)

/* The last sight of one destination's hints in one partition, which may be lent at a tick. */
struct sight {
    uint64_t keys_count;
    uint64_t size;
    uint64_t horizon_ms; /* no hint is older */
    uint64_t confirmed;  /* gf_survey_confirmed */
};

/* Through one partition. */
struct walk {
    uint64_t cursor;
    struct sight sum;
};

struct tally {
    struct gf_worker *worker;
    uint32_t index;
    uint32_t place; /* of the walk, in gf_worker.owned */
    struct walk walk;
    int64_t published;        /* this core's part of gf_server.hint_sizes */
    int64_t unpublished;      /* what edits have added since */
    int64_t node_size;        /* at the last tick */
    int64_t backlog_size;     /* at the last tick without a wait for it: it may stay so large */
    uint32_t outrun_ticks;    /* in a row, at which it was larger */
    uint64_t moved_ns;        /* when that was last under the limit, had fallen, or could lag */
    uint64_t delivered_count; /* at the last tick */
    uint64_t delivered_ns;    /* when that last rose, or this core had no hints */
};

struct gf_survey {
    uint64_t sequence;
    struct tally tallies[GF_DESTINATIONS_MAX];
    struct sight sights[][GF_DESTINATIONS_MAX]; /* by partition */
};

/* ---- the limit ------------------------------------------------------------------------------- */

uint64_t gf_survey_usual_limit(const struct gf_worker *worker)
{
    return worker->settings.maxmemory / MAXMEMORY_PART ?: LIMIT_DEFAULT;
}

uint64_t gf_survey_limit(const struct gf_worker *worker)
{
    return worker->settings.hints_max_size ?: gf_survey_usual_limit(worker);
}

uint64_t gf_survey_backlog_limit(const struct gf_worker *worker)
{
    bool has_one = worker->settings.maxmemory != 0 && worker->settings.hints_max_size == 0;

    return has_one ? gf_survey_limit(worker) / BACKLOG_PART : 0;
}

static int64_t node_size(const struct gf_worker *worker, uint32_t index)
{
    return atomic_load_explicit(&worker->server->hint_sizes[index], memory_order_relaxed);
}

uint32_t gf_survey_above(const struct gf_worker *worker, uint64_t size)
{
    uint32_t set = 0;

    for (uint32_t rest = gf_hints_defined(worker); rest != 0;) {
        uint32_t index = gf_destinations_pop(&rest);
        int64_t held = node_size(worker, index);

        set |= (uint32_t)(held > 0 && (uint64_t)held > size) << index;
    }
    return set;
}

uint32_t gf_survey_full(const struct gf_worker *worker)
{
    return gf_survey_above(worker, gf_survey_limit(worker));
}

static bool is_flowing(const struct gf_worker *worker, uint32_t index)
{
    return worker->core->now_ns < gf_figure_load(&worker->server->hints_flowed_ns[index]) + FLOW_NS;
}

static uint32_t feeds_outrun(const struct gf_worker *worker)
{
    const struct gf_survey *survey = worker->hints->survey;
    uint64_t limit = gf_survey_backlog_limit(worker);
    uint32_t rest = 0, set = 0;

    if (survey && limit != 0)
        rest = gf_survey_above(worker, limit) & GF_ALL_FEEDS;
    while (rest != 0) {
        uint32_t index = gf_destinations_pop(&rest);

        if (is_flowing(worker, index) &&
            node_size(worker, index) > survey->tallies[index].backlog_size)
            set |= 1u << index;
    }
    return set;
}

bool gf_survey_link_is_held(const struct gf_worker *worker)
{
    const struct gf_destination *site = gf_hints_destination(worker, GF_SITE_INDEX);

    return site && site->hold_ms != 0 && site->hold_ms > gf_core_now_ms(worker->core);
}

uint32_t gf_survey_held(const struct gf_worker *worker)
{
    return gf_survey_full(worker) | feeds_outrun(worker) |
           (uint32_t)gf_survey_link_is_held(worker) << GF_SITE_INDEX;
}

uint32_t gf_survey_stuck(const struct gf_worker *worker)
{
    const struct gf_survey *survey = worker->hints->survey;
    uint32_t set = 0;

    for (uint32_t i = 0; survey && i < GF_DESTINATIONS_MAX; i++) {
        const struct gf_destination *it = gf_hints_destination(worker, i);
        uint64_t patience_ns = it && it->version > 1 ? AWAY_NS + STUCK_NS : STUCK_NS;

        set |= (uint32_t)(worker->core->now_ns > survey->tallies[i].moved_ns + patience_ns) << i;
    }
    return set & gf_survey_full(worker);
}

void gf_survey_note_want(struct gf_worker *worker, uint32_t needed)
{
    if (needed >> GF_SITE_INDEX & 1 && gf_survey_full(worker) >> GF_SITE_INDEX & 1)
        gf_figure_store(&worker->server->site_wanted_ns, worker->core->now_ns);
}

bool gf_survey_site_may_lag(const struct gf_worker *worker)
{
    return !worker->hints->figures[GF_SITE_INDEX].error[0] &&
           worker->core->now_ns > gf_figure_load(&worker->server->site_wanted_ns) + WANTED_NS &&
           !gf_maxmemory_is_exceeded(worker);
}

bool gf_survey_site_is_away(const struct gf_worker *worker)
{
    const struct gf_hints *hints = worker->hints;
    const struct tally *tally = hints->survey ? &hints->survey->tallies[GF_SITE_INDEX] : NULL;
    uint64_t patience_ns = hints->figures[GF_SITE_INDEX].error[0] ? FAILING_AWAY_NS : AWAY_NS;

    return tally && (worker->core->now_ns > tally->delivered_ns + patience_ns ||
                     worker->core->now_ns > tally->moved_ns + AWAY_NS);
}

static void tally_publish(struct tally *tally, int64_t size)
{
    struct gf_worker *worker = tally->worker;

    atomic_fetch_add_explicit(&worker->server->hint_sizes[tally->index], size - tally->published,
                              memory_order_relaxed);
    if (size < tally->published ||
        node_size(worker, tally->index) <= (int64_t)(gf_survey_limit(worker) / BACKLOG_PART))
        gf_figure_store(&worker->server->hints_flowed_ns[tally->index], worker->core->now_ns);
    tally->published = size;
    tally->unpublished = 0;
    if (gf_survey_held(worker) != 0)
        worker->attention |= GF_ATTENTION_HINTS;
    else
        worker->attention &= ~(uint32_t)GF_ATTENTION_HINTS;
}

static struct gf_survey *survey_of(struct gf_worker *worker)
{
    size_t count = worker->server->router.partitions_count;
    struct gf_survey *survey = worker->hints->survey;

    if (survey)
        return survey;
    survey = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*survey) + count * sizeof(survey->sights[0]));
    for (uint32_t i = 0; i < GF_DESTINATIONS_MAX; i++)
        survey->tallies[i] = (struct tally){.worker = worker,
                                            .index = i,
                                            .moved_ns = worker->core->now_ns,
                                            .delivered_ns = worker->core->now_ns};
    survey->sequence = (gf_worker_seed(worker) >> (GF_SEQUENCE_BITS + 2) | SEQUENCE_HIGH_MIN)
                       << GF_SEQUENCE_BITS;
    return worker->hints->survey = survey;
}

uint64_t gf_survey_sequence(struct gf_worker *worker)
{
    return survey_of(worker)->sequence;
}

uint64_t gf_survey_sequence_end(struct gf_worker *worker)
{
    return survey_of(worker)->sequence++;
}

void gf_survey_add(struct gf_worker *worker, struct gf_partition *partition, uint32_t index,
                   int64_t size)
{
    struct tally *tally = &survey_of(worker)->tallies[index];
    int64_t step = (int64_t)gf_lesser(gf_survey_limit(worker) / PUBLISH_PART, PUBLISH_SIZE_MAX);

    partition->hint_sizes[index] += size;
    tally->unpublished += size;
    if (tally->unpublished > step || tally->unpublished < -step)
        tally_publish(tally, tally->published + tally->unpublished);
}

/* ---- the walk -------------------------------------------------------------------------------- */

static uint64_t hint_since_ms(const struct tally *tally, const struct gf_object *hint)
{
    struct gf_feed_record record = {.time_ms = UINT64_MAX};
    struct gf_key_edit edit;

    if (tally->index == GF_SITE_INDEX)
        return gf_site_unconfirmed_since(hint).time_ms;
    gf_key_edit_init(&edit, &(struct gf_edit_cause){.worker = tally->worker}, gf_object_key(hint));
    (void)gf_feed_hint_peek(&edit, tally->index, &record); /* else it has no age */
    gf_key_edit_deinit(&edit);
    return record.time_ms;
}

static bool hint_visit(void *context, struct gf_object *hint)
{
    struct tally *tally = context;
    struct sight *sum = &tally->walk.sum;
    uint64_t since_ms = hint_since_ms(tally, hint);

    sum->keys_count++;
    sum->size += gf_hint_memory(tally->worker, hint);
    sum->horizon_ms = since_ms < sum->horizon_ms ? since_ms : sum->horizon_ms;
    if (tally->index == GF_SITE_INDEX) {
        uint64_t since = gf_site_unconfirmed_since(hint).sequence;

        sum->confirmed =
            gf_sequences_are_related(since, sum->confirmed) ? gf_lesser(since, sum->confirmed) : 0;
    }
    return true;
}

/* Returns how many hints it has visited. */
static uint64_t partition_walk(struct tally *tally, uint16_t id, struct gf_keyspace *keyspace)
{
    struct gf_worker *worker = tally->worker;
    struct walk *walk = &tally->walk;
    uint64_t before = walk->sum.keys_count;

    if (walk->cursor == 0)
        walk->sum = (struct sight){.horizon_ms = gf_core_now_ms(worker->core),
                                   .confirmed = gf_survey_sequence(worker)};
    walk->cursor = gf_keyspace_scan_while(keyspace, walk->cursor, TICK_KEYS, 0, hint_visit, tally);
    if (walk->cursor == 0)
        worker->hints->survey->sights[id][tally->index] = walk->sum;
    if (walk->cursor == 0 && walk->sum.keys_count > 0)
        worker->partitions[id]->hint_sizes[tally->index] =
            (int64_t)(walk->sum.size / walk->sum.keys_count * gf_keyspace_count(keyspace));
    return walk->sum.keys_count - before;
}

static void tally_walk(struct tally *tally)
{
    struct gf_worker *worker = tally->worker;
    uint64_t visited = 0;

    for (uint32_t i = 0; i < worker->owned_count && visited < TICK_KEYS; i++) {
        uint16_t id = worker->owned[tally->place];
        struct gf_keyspace *keyspace = gf_hints_keyspace(worker, id, tally->index);

        if (keyspace)
            visited += partition_walk(tally, id, keyspace);
        if (tally->walk.cursor != 0 && (keyspace || gf_locks_is_away(&worker->locks, id)))
            return;
        tally->walk = (struct walk){0};
        tally->place = (tally->place + 1) % worker->owned_count;
    }
}

/* ---- the sums -------------------------------------------------------------------------------- */

static const struct sight *sight_renew(const struct tally *tally, uint16_t id)
{
    struct gf_worker *worker = tally->worker;
    struct sight *sight = &worker->hints->survey->sights[id][tally->index];
    const struct gf_keyspace *keyspace = gf_hints_keyspace(worker, id, tally->index);
    int64_t *size = &worker->partitions[id]->hint_sizes[tally->index];

    if (gf_locks_is_away(&worker->locks, id))
        return sight;
    if (!keyspace || *size < 0)
        *size = 0;
    if (!keyspace)
        *sight = (struct sight){
            .horizon_ms = gf_hints_is_served(worker, id) ? gf_core_now_ms(worker->core) : 0};
    sight->keys_count = keyspace ? gf_keyspace_count(keyspace) : 0;
    sight->size = (uint64_t)*size;
    return sight;
}

static void figures_renew(const struct tally *tally, struct gf_hint_figures *figures)
{
    figures->keys_count = figures->size = figures->oldest_ms = 0;
    for (uint32_t i = 0; i < tally->worker->owned_count; i++) {
        const struct sight *sight = sight_renew(tally, tally->worker->owned[i]);

        figures->keys_count += sight->keys_count;
        figures->size += sight->size;
        if (sight->keys_count > 0 && sight->horizon_ms != 0 &&
            (figures->oldest_ms == 0 || sight->horizon_ms < figures->oldest_ms))
            figures->oldest_ms = sight->horizon_ms;
    }
}

/* The clients of other nodes can keep a backlog up, so this core's get a tick now and then. */
static void backlog_follow(struct tally *tally)
{
    bool is_outrun = feeds_outrun(tally->worker) >> tally->index & 1;

    tally->outrun_ticks = is_outrun ? tally->outrun_ticks + 1 : 0;
    if (tally->outrun_ticks == OUTRUN_TICKS)
        tally->backlog_size = INT64_MAX;
    else if (!is_outrun)
        tally->backlog_size = tally->node_size;
}

static void tally_tick(struct tally *tally)
{
    struct gf_worker *worker = tally->worker;
    struct gf_hint_figures *figures = &worker->hints->figures[tally->index];
    int64_t size_before = tally->node_size;

    if (gf_hints_destination(worker, tally->index)) {
        tally_walk(tally);
        figures_renew(tally, figures);
    } else {
        *figures = (struct gf_hint_figures){0};
    }
    tally_publish(tally, (int64_t)figures->size);
    tally->node_size = node_size(worker, tally->index);
    backlog_follow(tally);
    if (tally->node_size < size_before || !(gf_survey_full(worker) >> tally->index & 1) ||
        (tally->index == GF_SITE_INDEX && gf_survey_site_may_lag(worker)))
        tally->moved_ns = worker->core->now_ns;
    if (figures->keys_count == 0 || figures->delivered_count != tally->delivered_count)
        tally->delivered_ns = worker->core->now_ns;
    tally->delivered_count = figures->delivered_count;
}

void gf_survey_stream(const struct gf_key_edit *edit, uint32_t index)
{
    const struct gf_stream *stream = gf_feed_stream_of(edit);

    gf_figure_store(&edit->cause.worker->server->stream_sizes[index],
                    stream ? (int64_t)(stream->size - stream->disk_size) : 0);
}

/* Clients trim and delete it, too. */
static void stream_tick(struct gf_worker *worker, uint32_t index)
{
    const struct gf_destination *feed =
        index == GF_SITE_INDEX ? NULL : gf_hints_destination(worker, index);
    const struct gf_router *router = &worker->server->router;
    uint16_t id = feed ? (uint16_t)gf_router_partition(router, feed->stream) : 0;
    const struct gf_edit_cause cause = {.worker = worker};
    struct gf_key_edit edit;

    if (router->owners[id] != worker->core->id || gf_locks_is_away(&worker->locks, id))
        return;
    if (!feed || !gf_hints_is_served(worker, id)) {
        gf_figure_store(&worker->server->stream_sizes[index], 0);
        return;
    }
    gf_key_edit_init(&edit, &cause, feed->stream);
    gf_survey_stream(&edit, index);
    gf_key_edit_deinit(&edit);
}

void gf_survey_tick(struct gf_worker *worker)
{
    if (!worker->destinations && !worker->hints->survey)
        return;
    for (uint32_t i = 0; i < GF_DESTINATIONS_MAX; i++) {
        tally_tick(&survey_of(worker)->tallies[i]);
        stream_tick(worker, i);
    }
}

uint64_t gf_survey_confirmed(const struct gf_worker *worker, uint16_t partition)
{
    const struct gf_survey *survey = worker->hints->survey;

    return survey ? survey->sights[partition][GF_SITE_INDEX].confirmed : 0;
}
