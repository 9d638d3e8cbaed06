/* Decides when a core stops applying for lack of memory, and when it goes on. See overflow.h. */
#include "shards/storage/memory/overflow.h"

#include "core/core.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "raft/need.h"
#include "raft/vitals.h"
#include "shards/server.h"
#include "shards/worker.h"

/* In 32nds of maxmemory that are free. The entries that wait in memory take one of them. */
#define HALT_PARTS 1u
#define WELL_PARTS 2u
#define RESUME_PARTS 3u
#define PARTS 32u

#define LARGER_PART 8u  /* by which a peer's limit must exceed this node's */
#define SHRUNK_PART 16u /* by which the peers' data must fall before a rewrite may help */
#define TOLD_BITS 6     /* of a size: finer changes are not worth a message */
#define TOLD_MAX (UINT64_C(1) << 61)
/* In election timeouts: */
#define START_TIMEOUTS 4u      /* for which a full core waits to hear of its peers */
#define ASK_TIMEOUTS 10u       /* between two requests for rewrites */
#define SIDELINED_TIMEOUTS 20u /* after a halt: writers do not wait for a core that fills again */

static bool is_past(const struct gf_worker *worker, uint64_t since_ns, uint64_t timeouts)
{
    return worker->core->now_ns - since_ns >=
           timeouts * worker->settings.cluster_election_timeout * 1000000u;
}

/* ---- comparing ------------------------------------------------------------------------------- */

static uint64_t coarse(uint64_t size)
{
    int shift = 64 - TOLD_BITS - __builtin_clzll(size | 1);

    if (size >= TOLD_MAX)
        return TOLD_MAX;
    return shift > 0 ? size >> shift << shift : size;
}

static uint64_t own_limit(const struct gf_worker *worker)
{
    return worker->settings.maxmemory < TOLD_MAX ? worker->settings.maxmemory : TOLD_MAX;
}

/* Bytes of values that the files of cold-size can take. */
static uint64_t cold_limit(const struct gf_worker *worker)
{
    uint64_t size = worker->settings.cold_size / 100 * GF_STUB_FULL_PERCENT;

    return worker->heap->stubs && own_limit(worker) != 0 && own_limit(worker) + size < TOLD_MAX
               ? size
               : 0;
}

/* As if all files were as full as this core's, which is the only one that its values can use. */
static uint64_t cold_used(const struct gf_worker *worker)
{
    const struct gf_stub_store *store = worker->heap->stubs;

    return store ? atomic_load(&store->live_size) * worker->core->count : 0;
}

static uint8_t own_flags(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    uint8_t flags = worker->settings.cluster_witness ? GF_VITALS_NO_KEYS : 0;

    for (uint16_t core = 0; core < server->cores_count; core++) {
        if (atomic_load(&server->workers[core].maxmemory.overflow.is_limit_logged))
            flags |= GF_VITALS_COMMON_LIMIT;
    }
    return flags;
}

void gf_overflow_describe(struct gf_worker *worker, struct gf_vitals *vitals)
{
    const struct gf_overflow *overflow = &worker->maxmemory.overflow;
    int64_t data_size =
        gf_server_memory_of(worker->server, GF_MEMORY_DATA) + (int64_t)cold_used(worker);
    uint64_t part = own_limit(worker) / PARTS;

    vitals->memory_limit = own_limit(worker) + cold_limit(worker);
    vitals->memory_free = part > 0 ? coarse(gf_ledger_capacity(worker) / part * part) : 0;
    vitals->data_size = data_size > 0 ? coarse((uint64_t)data_size) : 0;
    vitals->flags |= own_flags(worker);
    if (overflow->state != GF_OVERFLOW_NONE &&
        !is_past(worker, overflow->halted_ns, SIDELINED_TIMEOUTS))
        vitals->flags |= GF_VITALS_SIDELINED;
}

static bool holds_more(const struct gf_vitals *peer, const struct gf_vitals *own)
{
    if ((peer->flags & GF_VITALS_NO_KEYS) || ((peer->flags | own->flags) & GF_VITALS_COMMON_LIMIT))
        return false;
    return peer->memory_limit == 0 ||
           peer->memory_limit > own->memory_limit + own->memory_limit / LARGER_PART;
}

/* Witnesses are a minority, so a majority of such peers has one with keys. */
static bool is_larger(const struct gf_vitals *peer, const struct gf_vitals *own)
{
    return (peer->flags & GF_VITALS_NO_KEYS) || holds_more(peer, own);
}

static bool is_roomy(const struct gf_vitals *peer, const struct gf_vitals *own)
{
    return (peer->flags & GF_VITALS_NO_KEYS) ||
           (holds_more(peer, own) && peer->memory_free >= peer->memory_limit / PARTS * WELL_PARTS);
}

static bool is_common(const struct gf_vitals *peer, const struct gf_vitals *own)
{
    return !is_larger(peer, own);
}

/* ---- one look -------------------------------------------------------------------------------- */

struct look {
    struct gf_worker *worker;
    struct gf_replicas *replicas;
    struct gf_vitals own;
    uint64_t free_parts;
};

static bool is_behind(const struct look *look)
{
    return gf_needs_lag_ms(look->replicas) > look->worker->settings.cluster_election_timeout;
}

/* Some peer that holds keys is heard, and none of them could hold much more. */
static bool has_only_equals(const struct look *look)
{
    return gf_vitals_count(look->replicas, is_common, &look->own).has_match &&
           !gf_vitals_count(look->replicas, holds_more, &look->own).has_match;
}

static bool is_dispensable(const struct look *look)
{
    struct gf_vitals_tally tally =
        gf_vitals_count(look->replicas, is_behind(look) ? is_larger : is_roomy, &look->own);

    return tally.groups_count > 0 && tally.won_count == tally.groups_count;
}

static void halt(const struct look *look)
{
    struct gf_overflow *overflow = &look->worker->maxmemory.overflow;
    uint64_t size = gf_vitals_count(look->replicas, holds_more, &look->own).data_size;

    GF_ASSERT(overflow->state != GF_OVERFLOW_HALTED);
    if (overflow->state == GF_OVERFLOW_NONE || (size != 0 && size < overflow->unfit_size))
        overflow->unfit_size = size;
    overflow->state = GF_OVERFLOW_HALTED;
}

/* The core has had no share since it was full, and only a share stops its applier in time. */
static void resume(const struct look *look)
{
    look->worker->maxmemory.overflow.state = GF_OVERFLOW_CATCHING_UP;
    gf_maxmemory_check(look->worker);
}

static void rewrites_ask(const struct look *look)
{
    struct gf_overflow *overflow = &look->worker->maxmemory.overflow;
    struct gf_vitals_tally tally = gf_vitals_count(look->replicas, holds_more, &look->own);

    if (!tally.has_match ||
        tally.data_size >= overflow->unfit_size - overflow->unfit_size / SHRUNK_PART ||
        (overflow->asked_ns != 0 && !is_past(look->worker, overflow->asked_ns, ASK_TIMEOUTS)))
        return;
    overflow->asked_ns = look->worker->core->now_ns;
    gf_replicas_ask_all_rewrites(look->replicas);
}

static void state_advance(const struct look *look)
{
    struct gf_overflow *overflow = &look->worker->maxmemory.overflow;
    bool is_full = look->free_parts < HALT_PARTS;

    switch (overflow->state) {
    case GF_OVERFLOW_NONE:
        if (is_full && !look->worker->maxmemory.has_garbage && is_dispensable(look))
            halt(look);
        break;
    case GF_OVERFLOW_HALTED:
        if (look->free_parts >= RESUME_PARTS || has_only_equals(look))
            resume(look);
        else
            rewrites_ask(look);
        break;
    case GF_OVERFLOW_CATCHING_UP:
        if (is_full && !has_only_equals(look))
            halt(look);
        else if (!is_behind(look) && gf_replicas_standing(look->replicas).unplayed == 0 &&
                 (look->free_parts >= WELL_PARTS || has_only_equals(look)))
            overflow->state = GF_OVERFLOW_NONE;
        break;
    }
    if (overflow->state == GF_OVERFLOW_HALTED)
        overflow->halted_ns = look->worker->core->now_ns;
}

/* A start applies the log faster than the peers connect. A node that has caught up must not wait:
 * its leaders would go on writing, and it would have to apply all that afterwards. */
static bool awaits_peers(const struct look *look)
{
    struct gf_vitals_tally tally;

    if (look->free_parts >= HALT_PARTS ||
        is_past(look->worker, look->worker->maxmemory.overflow.begun_ns, START_TIMEOUTS) ||
        !gf_replicas_standing(look->replicas).is_loading)
        return false;
    tally = gf_vitals_count(look->replicas, is_common, &look->own);
    return tally.groups_count > 0 && !tally.has_match;
}

void gf_overflow_look(struct gf_worker *worker, struct gf_replicas *replicas)
{
    struct gf_overflow *overflow = &worker->maxmemory.overflow;
    struct look look = {
        worker,
        replicas,
        {.memory_limit = own_limit(worker) + cold_limit(worker), .flags = own_flags(worker)},
        PARTS};

    if (overflow->begun_ns == 0)
        overflow->begun_ns = worker->core->now_ns;
    if (gf_maxmemory_is_binding(worker))
        look.free_parts = gf_maxmemory_free_size(worker) / (own_limit(worker) / PARTS + 1);
    state_advance(&look);
    gf_replicas_halt(replicas, overflow->state == GF_OVERFLOW_HALTED || awaits_peers(&look));
}
