/* The passes over a core's keys. See weighing.h. */
#include "shards/cluster/ownership/weighing.h"

#include <string.h>

#include "core/alloc.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/type.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/state.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/log/serving.h"
#include "shards/storage/memory/eviction.h"
#include "shards/worker.h"

#define SIZE_MIN (1u << 20) /* less is not told, and is no change */
#define CHANGE_PART 64u     /* of the core's data: the same for a change */
#define STEP_KEYS 1024      /* about 0.1 ms */
#define STEP_NS 4000000u
#define SCAN_KEYS 16        /* the cost of a scan that finds none */
#define ELEMENTS_PER_KEY 8u /* cost as much to look at */
#define REST_PASSES 64u     /* without a change: the rest between two passes ... */
#define REST_TIMEOUTS 20u   /* ... and so much more */
#define STUB_SIZE 32u       /* beside its key, with its share of the table; about */

struct weight {
    uint64_t size;
    uint64_t key_size; /* of the largest */
    uint64_t resident_size;
    uint64_t spared_size;
};

struct gf_weighing {
    struct gf_worker *worker;
    /* Of the pass under way, or the last one: */
    bool is_passing;
    uint64_t begun_ns;
    uint64_t begun_size; /* of the core's data */
    uint64_t version;    /* of the map */
    uint32_t index;      /* in gf_worker.owned */
    struct gf_database_set spared;
    uint32_t db;
    const struct gf_keyspace *keyspace; /* of those two, during a scan */
    uint64_t cursor;
    struct weight sum; /* of that partition, so far */
    bool has_gaps;     /* a command has held one of its keys */
    int64_t budget;    /* keys, in this step */

    uint64_t weighed_size; /* begun_size of the last pass that has ended */
    uint64_t rest_end_ns;
    struct gf_timer timer;

    /* The holdings are set again only when something that they depend on has changed. */
    bool has_new_weights;
    bool counted_only_spared;
    int counted_policy;
    uint64_t counted_size; /* of the core's data */
    struct weight total;
    uint64_t largest_size;   /* of a partition */
    struct weight weights[]; /* by partition */
};

static uint64_t data_size(const struct gf_worker *worker)
{
    int64_t size = gf_eviction_data_size(worker);

    return size > 0 ? (uint64_t)size : 0;
}

/* What stays in memory of a key of `size` bytes. A long list or stream keeps its ends. */
static uint64_t resident_size(const struct gf_weighing *weighing, const struct gf_object *object,
                              uint64_t size)
{
    const struct gf_stub_store *store = weighing->worker->heap->stubs;
    uint64_t key_size = gf_object_key(object).size;

    if (gf_object_is_stub(object))
        return key_size + STUB_SIZE;
    if (!store || size < key_size + store->size_min ||
        gf_object_type(object) == GF_TYPE_REVISIONS ||
        !gf_stub_may_go(weighing->keyspace, object, size))
        return size;
    return size > store->size_max && gf_stub_pager_of(store, object) ? store->size_max
                                                                     : key_size + STUB_SIZE;
}

/* A command may have paused in the middle of a value that it holds. */
static bool key_weigh(void *context, struct gf_object *object)
{
    struct gf_weighing *weighing = context;
    const struct gf_worker *worker = weighing->worker;
    const struct gf_type *type =
        gf_registry_types(worker->plugins->registry)[gf_object_type(object)];
    uint64_t size = gf_object_memory(object) + gf_object_cold_size(object);

    if (!gf_object_is_structure(object)) {
        weighing->budget--;
    } else if (gf_locks_has_holder(&worker->locks, gf_keyspace_hash(worker->server->hash_seed,
                                                                    gf_object_key(object)))) {
        weighing->has_gaps = true;
    } else {
        uint64_t samples = gf_type_samples(type, gf_object_pointer(object));

        size = gf_type_memory(type, object, samples, NULL);
        weighing->budget -=
            1 + (int64_t)((samples ? samples : gf_type_steps(type, object)) / ELEMENTS_PER_KEY);
    }
    weighing->sum.size += size;
    weighing->sum.resident_size += resident_size(weighing, object, size);
    weighing->sum.spared_size += gf_eviction_spares(worker, weighing->db) ? size : 0;
    if (size > weighing->sum.key_size)
        weighing->sum.key_size = size;
    return weighing->budget > 0;
}

/* NULL: its keys are in use. */
static struct gf_partition *partition_of(const struct gf_worker *worker, uint16_t id)
{
    if (!gf_locks_let_tidy(&worker->locks, id))
        return NULL;
    return gf_serving_has(worker->durable.serving, id) ? worker->partitions[id]
                                                       : gf_serving_followed(worker, id);
}

static void partition_end(struct gf_weighing *weighing, uint16_t id)
{
    if (!weighing->has_gaps || weighing->sum.size > weighing->weights[id].size) {
        weighing->has_new_weights |=
            memcmp(&weighing->weights[id], &weighing->sum, sizeof(weighing->sum)) != 0;
        weighing->weights[id] = weighing->sum;
    }
    weighing->sum = (struct weight){0};
    weighing->has_gaps = false;
    weighing->db = 0;
    weighing->index++;
}

static void step(struct gf_timer *timer)
{
    struct gf_weighing *weighing = gf_container(timer, struct gf_weighing, timer);
    struct gf_worker *worker = weighing->worker;
    uint64_t now_ns = worker->core->now_ns;

    for (weighing->budget = STEP_KEYS; weighing->index < worker->owned_count;) {
        uint16_t id = worker->owned[weighing->index];
        struct gf_partition *partition = partition_of(worker, id);

        if (!partition || weighing->budget <= 0) {
            gf_timer_start(worker->core, timer, STEP_NS);
            return;
        }
        weighing->keyspace = partition->databases[weighing->db];
        if (weighing->keyspace) {
            weighing->cursor =
                gf_keyspace_scan_while(partition->databases[weighing->db], weighing->cursor,
                                       STEP_KEYS, 0, key_weigh, weighing);
            weighing->budget -= SCAN_KEYS;
        } else {
            weighing->cursor = 0;
        }
        if (weighing->cursor == 0 && ++weighing->db == partition->databases_count)
            partition_end(weighing, id);
    }
    weighing->is_passing = false;
    weighing->weighed_size = weighing->begun_size;
    weighing->rest_end_ns = now_ns + REST_PASSES * (now_ns - weighing->begun_ns) +
                            gf_directory_timeouts_ns(worker, REST_TIMEOUTS);
}

static bool is_far_above(uint64_t size, uint64_t other)
{
    return size > other + other / CHANGE_PART + SIZE_MIN;
}

static void pass_consider(struct gf_weighing *weighing, uint64_t size)
{
    struct gf_worker *worker = weighing->worker;
    const struct gf_database_set *spared = &worker->maxmemory.spared;

    if (weighing->is_passing || size < SIZE_MIN ||
        (worker->layout.has_copies && !worker->durable.open))
        return;
    if (!is_far_above(size, weighing->weighed_size) &&
        !is_far_above(weighing->weighed_size, size) &&
        weighing->version == worker->directory->map.version &&
        memcmp(weighing->spared.bits, spared->bits, sizeof(spared->bits)) == 0 &&
        worker->core->now_ns < weighing->rest_end_ns)
        return;
    weighing->is_passing = true;
    weighing->begun_ns = worker->core->now_ns;
    weighing->begun_size = size;
    weighing->version = worker->directory->map.version;
    weighing->spared = *spared;
    weighing->index = 0;
    gf_timer_start(worker->core, &weighing->timer, 0);
}

bool gf_weighing_counts_only_spared(const struct gf_worker *worker)
{
    return !worker->layout.has_copies && worker->maxmemory.spared.has_any &&
           worker->settings.maxmemory_policy != GF_NOEVICTION;
}

/* A new copy may get its largest key as one entry of the log, which is in memory beside the value.
 * The target of a cache's move evicts while the keys come, unless its policy forbids that. */
static uint64_t need_of(const struct gf_worker *worker, struct weight weight)
{
    if (worker->layout.has_copies)
        return weight.size + weight.key_size;
    if (worker->settings.maxmemory_policy == GF_NOEVICTION ||
        gf_weighing_counts_only_spared(worker))
        return weight.size;
    return weight.key_size;
}

uint64_t gf_weighing_size(struct gf_worker *worker, uint16_t id)
{
    struct gf_partition *partition = data_size(worker) < SIZE_MIN ? partition_of(worker, id) : NULL;
    struct gf_weighing now = {.worker = worker, .budget = INT64_MAX};

    if (!partition)
        return worker->nodes->weighing->weights[id].size;
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        now.keyspace = partition->databases[db];
        while (now.keyspace &&
               (now.cursor = gf_keyspace_scan_while(partition->databases[db], now.cursor, STEP_KEYS,
                                                    0, key_weigh, &now)) != 0)
            continue;
    }
    return now.sum.size;
}

void gf_weights_add(struct gf_weights *sum, const struct gf_weights *weights)
{
    sum->unweighed_size += weights->unweighed_size;
    sum->cold_size += weights->cold_size;
    sum->cold_room_size += weights->cold_room_size;
    sum->size += weights->size;
    sum->resident_size += weights->resident_size;
    sum->spared_size += weights->spared_size;
}

/* The core's size matters only as a bound of its partitions' sizes. */
static bool holdings_are_old(const struct gf_weighing *weighing, uint64_t size)
{
    const struct gf_worker *worker = weighing->worker;
    uint64_t least = size < weighing->counted_size ? size : weighing->counted_size;

    return weighing->has_new_weights ||
           weighing->counted_only_spared != gf_weighing_counts_only_spared(worker) ||
           weighing->counted_policy != worker->settings.maxmemory_policy ||
           (size != weighing->counted_size && least < weighing->largest_size);
}

static void holdings_set(struct gf_worker *worker, struct gf_holding *holdings, uint64_t size)
{
    struct gf_weighing *weighing = worker->nodes->weighing;

    worker->nodes->has_new_holdings = true;
    weighing->has_new_weights = false;
    weighing->counted_only_spared = gf_weighing_counts_only_spared(worker);
    weighing->counted_policy = worker->settings.maxmemory_policy;
    weighing->counted_size = size;
    weighing->total = (struct weight){0};
    weighing->largest_size = 0;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct weight weight = weighing->weights[worker->owned[i]];
        struct gf_holding *holding = &holdings[worker->owned[i]];

        weighing->total.size += weight.size;
        weighing->total.resident_size += weight.resident_size;
        weighing->total.spared_size += weight.spared_size;
        if (weight.size > weighing->largest_size)
            weighing->largest_size = weight.size;
        if (gf_weighing_counts_only_spared(worker))
            weight.size =
                weight.spared_size > weight.key_size ? weight.spared_size : weight.key_size;
        /* Samples may take one huge element for the rule, and the keys may have gone. */
        weight.size = weight.size < size ? weight.size : size;
        weight.key_size = weight.key_size < size ? weight.key_size : size;
        holding->size = weight.size >= SIZE_MIN ? weight.size : 0;
        holding->need_size = holding->size != 0 ? need_of(worker, weight) : 0;
    }
}

struct gf_weights gf_weighing_look(struct gf_worker *worker, struct gf_holding *holdings)
{
    struct gf_weighing *weighing = worker->nodes->weighing;
    uint64_t size = data_size(worker);
    struct gf_weights all = {.cold_size = gf_cold_live_size(worker),
                             .cold_room_size = gf_cold_room_size(worker)};

    pass_consider(weighing, size);
    if (holdings_are_old(weighing, size))
        holdings_set(worker, holdings, size);
    if (size >= SIZE_MIN) { /* otherwise no pass has renewed the weights */
        all.size = weighing->total.size;
        all.resident_size = weighing->total.resident_size;
        all.spared_size = weighing->total.spared_size;
    }
    if (is_far_above(size, weighing->weighed_size))
        all.unweighed_size = size - weighing->weighed_size;
    return all;
}

void gf_weighing_start(struct gf_worker *worker)
{
    size_t weights_size = worker->server->router.partitions_count * sizeof(struct weight);
    struct gf_weighing *weighing = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*weighing) + weights_size);

    weighing->worker = worker;
    weighing->timer.fired = step;
    worker->nodes->weighing = weighing;
}

void gf_weighing_leave(struct gf_worker *worker)
{
    gf_timer_stop(worker->core, &worker->nodes->weighing->timer);
}
