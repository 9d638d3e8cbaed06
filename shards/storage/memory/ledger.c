/* The classes of memory, and the census of keys. See ledger.h. */
#include "shards/storage/memory/ledger.h"

#include "core/random.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/type.h"
#include "shards/base/settings/destinations.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/passing.h"
#include "shards/storage/memory/usage.h"
#include "shards/worker.h"

#define PROBE_KEYS 512u
#define PROBE_KEYS_EACH 16u  /* of one partition */
#define CENSUS_PARTITIONS 2u /* at one tick */
#define CENSUS_WEIGHT 4      /* a tick moves the figures by this part of the way */
#define CENSUS_TICKS 20u     /* after the last change */
#define CENSUS_KEY_PART 4    /* of the data: no single key that is drawn stands for more */
#define USUAL_COPIES 3u
#define SIZE_SAMPLES 2u
#define WRITES_NS 200000000u /* after the last one, their buffers may still grow */
#define COPY_COST 4     /* of a byte for a feed: in its hint, a reply, a request and the stream */
#define EXCUSED_PART 16 /* of maxmemory */
#define COLD_EXCUSED_PART 13   /* ... where each read may need a stack of its own */
#define WRITES_EXCUSED_PART 22 /* ... to which it may grow while writes come */
#define QUIET_PART 128         /* ... and by which the accounts may drift while none come */
#define QUEUED_PART 32         /* of maxmemory */
#define COPIED_PART 128        /* the same */
#define DELIVERY_PART 256      /* the same: with so many copies queued, couriers do not rest */

bool gf_ledger_may_evict(const struct gf_worker *worker, uint32_t db,
                         const struct gf_object *object)
{
    enum gf_eviction_policy policy = worker->maxmemory.evictor.policy;

    return policy != GF_NOEVICTION && !gf_eviction_spares(worker, db) &&
           gf_eviction_allows(policy, object) &&
           !(db == 0 && gf_eviction_keeps(worker, gf_object_key(object)));
}

/* The followed or else the served form; NULL if it may not be touched now. */
static const struct gf_partition *partition_at(const struct gf_worker *worker, uint64_t index)
{
    uint16_t id = worker->owned[index % worker->owned_count];

    if (!gf_locks_let_tidy(&worker->locks, id))
        return NULL;
    return worker->memory_hooks->followed(worker, id) ?: worker->partitions[id];
}

/* ---- whether any key can go ------------------------------------------------------------------ */

struct probe {
    const struct gf_worker *worker;
    uint32_t count;
    bool has_found;
};

static bool probe_visit(void *context, struct gf_object *object)
{
    struct probe *probe = context;

    probe->count++;
    probe->has_found |= gf_ledger_may_evict(probe->worker, 0, object);
    return !probe->has_found;
}

bool gf_ledger_keeps_database_0(struct gf_worker *worker)
{
    struct probe probe = {.worker = worker};

    if (!worker->destinations || worker->maxmemory.evictor.policy == GF_NOEVICTION)
        return false;
    for (uint32_t i = 0; i < worker->owned_count && probe.count < PROBE_KEYS; i++) {
        const struct gf_partition *partition =
            partition_at(worker, worker->maxmemory.ledger.next_probed);
        struct gf_keyspace *keyspace = partition ? partition->databases[0] : NULL;
        uint32_t count = PROBE_KEYS_EACH + PROBE_KEYS / worker->owned_count;

        if (keyspace)
            (void)gf_keyspace_scan_while(
                keyspace,
                gf_keyspace_count(keyspace) > count ? gf_cursor_of(gf_worker_seed(worker)) : 0,
                count, 0, probe_visit, &probe);
        if (probe.has_found || !partition) /* its keys are in use, so they may go later */
            return false;
        worker->maxmemory.ledger.next_probed++;
    }
    return true;
}

/* ---- the census ------------------------------------------------------------------------------ */

struct census {
    struct gf_worker *worker;
    double kept_size, staying_size;
};

/* A structure may be in the middle of a change while its key is locked. */
static size_t size_of(const struct gf_worker *worker, const struct gf_partition *partition,
                      const struct gf_object *object)
{
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, gf_object_key(object));

    if (!gf_object_is_structure(object) || !gf_locks_free_key(&worker->locks, partition->id, hash))
        return gf_object_memory(object);
    return gf_type_memory(partition->context.types[gf_object_type(object)], object, SIZE_SAMPLES,
                          NULL);
}

static void keyspace_count(struct census *census, const struct gf_partition *partition, uint32_t db)
{
    struct gf_worker *worker = census->worker;
    const struct gf_keyspace *keyspace = partition->databases[db];
    const struct gf_stub_store *store = worker->heap->stubs;
    const struct gf_object *objects[GF_DRAWN_MAX];
    uint64_t seed = gf_worker_seed(worker);
    uint32_t count = gf_keyspace_draw(keyspace, &seed, objects);
    double share_max = (double)gf_core_data_size(worker->core) / CENSUS_KEY_PART;

    for (uint32_t i = 0; i < count; i++) {
        size_t size = size_of(worker, partition, objects[i]);
        double share = (double)size * (double)gf_keyspace_count(keyspace) / count *
                       worker->owned_count / CENSUS_PARTITIONS;

        share = share < share_max ? share : share_max;
        if (!gf_ledger_may_evict(worker, db, objects[i]))
            census->kept_size += share;
        else if (store && !gf_object_is_stub(objects[i]) &&
                 !gf_stub_may_go(keyspace, objects[i], size))
            census->staying_size += share;
    }
}

static int64_t moved_towards(int64_t size, double goal)
{
    return size + ((int64_t)goal - size) / CENSUS_WEIGHT;
}

static void census_step(struct gf_worker *worker)
{
    struct gf_ledger *ledger = &worker->maxmemory.ledger;
    struct census census = {.worker = worker};

    if (ledger->census_changes != worker->key_counts.changes)
        ledger->census_left = CENSUS_TICKS;
    ledger->census_changes = worker->key_counts.changes;
    if (ledger->census_left == 0 || worker->owned_count == 0 ||
        worker->maxmemory.evictor.policy == GF_NOEVICTION ||
        worker->memory_hooks->is_replaying(worker))
        return;
    ledger->census_left--;
    for (uint32_t i = 0; i < CENSUS_PARTITIONS; i++) {
        const struct gf_partition *partition = partition_at(worker, gf_worker_seed(worker));

        for (uint32_t db = 0; partition && db < worker->settings.databases; db++) {
            if (partition->databases[db] && gf_keyspace_count(partition->databases[db]) > 0)
                keyspace_count(&census, partition, db);
        }
    }
    gf_figure_store(&ledger->kept_size,
                    moved_towards(gf_figure_load(&ledger->kept_size), census.kept_size));
    ledger->staying_size = moved_towards(ledger->staying_size, census.staying_size);
}

/* ---- the node -------------------------------------------------------------------------------- */

#define NODE_SUM(worker, field)                                                                    \
    __extension__({                                                                                \
        int64_t sum_ = 0;                                                                          \
        for (uint16_t core_ = 0; core_ < (worker)->server->cores_count; core_++)                   \
            sum_ +=                                                                                \
                (int64_t)gf_figure_load(&(worker)->server->workers[core_].maxmemory.ledger.field); \
        sum_;                                                                                      \
    })

uint64_t gf_ledger_written_size(const struct gf_worker *worker)
{
    return (uint64_t)NODE_SUM(worker, written_size);
}

static int64_t queued_size(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    int64_t size = 0;

    for (uint32_t i = 0; worker->destinations && i < GF_DESTINATIONS_MAX; i++)
        size += gf_figure_load(&server->hint_sizes[i]) + gf_figure_load(&server->stream_sizes[i]);
    return gf_at_least(size, 0);
}

struct gf_ledger_classes gf_ledger_classes(const struct gf_worker *worker)
{
    int64_t data = gf_at_least(gf_server_memory_of(worker->server, GF_MEMORY_DATA), 0);
    struct gf_ledger_classes it = {
        .fixed = gf_server_memory_of(worker->server, GF_MEMORY_OTHER) + gf_usage_unbooked(worker),
        .queued = gf_at_most(queued_size(worker), data),
        .passing = gf_usage_buffers(worker->server),
    };

    it.kept = data - it.queued;
    if (gf_eviction_has_keys(worker))
        it.kept = gf_at_most(NODE_SUM(worker, kept_size), it.kept);
    it.evictable = data - it.queued - it.kept;
    return it;
}

/* A node stores about so many bytes for each that its own partitions are given. */
static uint64_t copies_count(const struct gf_worker *worker)
{
    return worker->layout.mixes_leaders ? worker->settings.cluster_copies ?: USUAL_COPIES : 1;
}

static int64_t excused_size_max(const struct gf_worker *worker)
{
    return gf_usage_limit(worker) /
           (worker->settings.cold_size > 0 ? COLD_EXCUSED_PART : EXCUSED_PART);
}

/* Takes what it can use of `*funds`. Returns what is unpaid of `size`. */
static int64_t debt_pay(struct gf_debt *debt, int64_t size, int64_t *funds, bool is_paid)
{
    int64_t payment = gf_at_most(*funds, size - debt->paid_size);

    *funds -= gf_at_least(payment, 0);
    debt->paid_size = is_paid ? size : debt->paid_size + payment;
    return debt->unpaid_size = size - debt->paid_size;
}

bool gf_ledger_is_quiet(const struct gf_worker *worker)
{
    return worker->core->now_ns >= worker->maxmemory.ledger.written_ns + WRITES_NS;
}

/* All but the data and its holes counts as passing here: pools, stacks and the allocator's pages
 * grow with reads, too. A value that comes from disk passes until another one has gone there.
 * Reads also move the data and its holes a little. A long request takes its size off the excuse
 * while it arrives, or its copies would come on top. */
int64_t gf_ledger_excused_size(struct gf_worker *worker, int64_t room, bool is_paid)
{
    struct gf_ledger *ledger = &worker->maxmemory.ledger;
    const struct gf_server *server = worker->server;
    int64_t limit = gf_usage_limit(worker);
    uint64_t written = gf_ledger_written_size(worker);
    int64_t paid = (int64_t)(gf_less(written, ledger->seen_written_size) * copies_count(worker));
    int64_t passing = -room - gf_server_memory_of(server, GF_MEMORY_DATA) - gf_usage_holes(server) -
                      NODE_SUM(worker, file_live_size);
    int64_t left_size = ledger->used_size - paid;
    int64_t queued = debt_pay(&ledger->queued, queued_size(worker), &paid, is_paid);
    int64_t requests = gf_passing_requests_size(worker);
    int64_t size_max = gf_at_least(excused_size_max(worker) - requests, 0);
    int64_t drift = 0;

    if (written != ledger->seen_written_size || requests > 0)
        ledger->written_ns = worker->core->now_ns;
    ledger->seen_written_size = written;
    /* The rest of the excuse is for readers. Beside writes, it would add to what those overshoot,
     * so only what is in use stays, and each written byte takes one off that. */
    if (!gf_ledger_is_quiet(worker))
        size_max = gf_at_most(size_max, gf_at_least(left_size, limit / WRITES_EXCUSED_PART));
    else if (!is_paid)
        drift = limit / QUIET_PART;
    passing = debt_pay(&ledger->passing, passing, &paid, is_paid);
    ledger->excused_size =
        gf_at_most(passing + gf_at_most(queued, limit / QUEUED_PART) + drift, size_max);
    ledger->used_size = gf_at_most(ledger->excused_size, -room);
    return ledger->excused_size + gf_passing_size(worker);
}

bool gf_ledger_is_overdrawn(const struct gf_worker *worker)
{
    return worker->maxmemory.ledger.passing.unpaid_size > gf_usage_limit(worker) / EXCUSED_PART;
}

bool gf_ledger_may_queue_copy(struct gf_worker *worker, uint64_t size)
{
    struct gf_debt *debt = &worker->maxmemory.ledger.queued;
    int64_t limit = gf_usage_limit(worker);
    /* With spread copies, a node also gets what the other leaders queue. */
    int64_t left = worker->layout.mixes_leaders
                       ? gf_at_most(limit / COPIED_PART - debt->unpaid_size,
                                    limit / QUEUED_PART + gf_usage_room(worker))
                       : limit / QUEUED_PART - debt->unpaid_size;
    /* Passing memory draws on the same excuse. Beyond that, each copy would evict the next key. */
    int64_t excusable = excused_size_max(worker) - worker->maxmemory.ledger.passing.unpaid_size;

    left = gf_at_most(left, excusable / COPY_COST - debt->unpaid_size);
    if (debt->unpaid_size > limit / DELIVERY_PART)
        worker->memory_hooks->deliver(worker);
    if (worker->maxmemory.excess > 0 || (int64_t)size > left)
        return false;
    debt->unpaid_size += (int64_t)size;
    return true;
}

void gf_ledger_tick(struct gf_worker *worker)
{
    if (worker->settings.maxmemory != 0)
        census_step(worker);
}

uint64_t gf_ledger_capacity(struct gf_worker *worker)
{
    int64_t file_room = NODE_SUM(worker, file_full_size) - NODE_SUM(worker, file_live_size);

    return gf_maxmemory_free_size(worker) +
           (gf_pressure_may_spill(worker) ? (uint64_t)gf_at_least(file_room, 0) : 0);
}
