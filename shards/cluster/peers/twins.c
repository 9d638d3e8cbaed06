/* Remembers the nodes of other clusters that have called lately. See twins.h. */
#include "shards/cluster/peers/twins.h"

#include <inttypes.h>

#include "core/log.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/card.h"
#include "shards/cluster/peers/relocation.h"
#include "shards/cluster/peers/welcome.h"
#include "shards/server.h"
#include "shards/storage/log/fanout.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define CALLERS_MAX 16u
/* A node without a lease calls each founder within six timeouts. A refused link rests for half a
 * second. */
#define SILENT_TIMEOUTS 8u
#define SILENT_EXTRA_NS 1000000000u

struct caller {
    uint64_t cluster;
    uint64_t node; /* the life of a greeting, or the id of a card */
    bool has_card;
    uint64_t first_ns;
    uint64_t last_ns;
};

struct gf_twins {
    struct gf_peers *peers;
    struct caller callers[CALLERS_MAX];
    uint64_t heard_until_ns;
    uint64_t several_until_ns;
    uint64_t told_until_ns; /* by the map's leader */

    struct gf_peer_call *call; /* asks `inviter` for its membership; or NULL */
    struct caller inviter;

    struct gf_fanout search; /* for a key on any core */
    _Atomic bool has_found_key;
    bool is_searching;
    bool is_empty;
};

static uint64_t silence_ns(const struct gf_peers *peers)
{
    return SILENT_TIMEOUTS * peers->election_ns + SILENT_EXTRA_NS;
}

static bool is_foreign(const struct gf_peers *peers, uint64_t cluster)
{
    return peers->twins && peers->charter->cluster != 0 && cluster != 0 &&
           cluster != peers->charter->cluster;
}

/* Options from before CLUSTER SPREAD form a twin with one leader. Any other change of the kind is
 * deliberate. Rivals have the same hash seed. */
static bool is_twin(const struct gf_peers *peers, const struct gf_membership *other)
{
    const struct gf_membership *own = &peers->membership;

    return is_foreign(peers, other->charter.cluster) && !gf_relocation_has_parted(own, other) &&
           gf_peer_list_equal(gf_membership_founders(own), gf_membership_founders(other)) &&
           (gf_card_kinds_match(own, other) || own->is_converted || other->is_converted) &&
           (own->hash_seed != other->hash_seed || peers->seat_rules->can_move);
}

/* One of the two ids follows from the other by a relocation to these names (relocation.h). */
static bool ids_are_related(uint64_t a, uint64_t b, const struct gf_peer_list *names)
{
    return gf_relocation_id(a, names) == b || gf_relocation_id(b, names) == a;
}

/* A greeting tells only the id, and no port at which to ask for more. */
static bool is_copy_or_original(const struct gf_membership *own, uint64_t cluster)
{
    return ids_are_related(own->charter.cluster, cluster, gf_membership_founders(own)) ||
           ids_are_related(own->charter.cluster, cluster, &own->list);
}

/* ---- callers --------------------------------------------------------------------------------- */

static void twin_note(struct gf_twins *twins, uint64_t cluster)
{
    const struct gf_peers *peers = twins->peers;

    if (peers->core->now_ns >= twins->heard_until_ns)
        gf_log_line(GF_LOG_WARNING,
                    "cluster: THERE MAY BE TWO DATABASES: this node is in cluster %" PRIu64
                    ", and cluster %" PRIu64 " claims the same founders. Either may have the last "
                    "copies of the data: keep all directories, and see \"A twin\" in the runbook",
                    peers->charter->cluster, cluster);
    twins->heard_until_ns = peers->core->now_ns + silence_ns(peers);
}

static bool is_recent(const struct gf_twins *twins, const struct caller *caller)
{
    return caller->cluster != 0 &&
           twins->peers->core->now_ns < caller->last_ns + silence_ns(twins->peers);
}

static struct caller *caller_find(struct gf_twins *twins, const struct caller *wanted)
{
    for (struct caller *it = twins->callers; it < twins->callers + CALLERS_MAX; it++) {
        if (is_recent(twins, it) && it->cluster == wanted->cluster && it->node == wanted->node)
            return it;
    }
    return NULL;
}

/* A full table keeps its callers, as only a repeated call shows that there are several. */
static void caller_add(struct gf_twins *twins, const struct caller *caller)
{
    for (struct caller *it = twins->callers; it < twins->callers + CALLERS_MAX; it++) {
        if (is_recent(twins, it))
            continue;
        *it = *caller;
        it->first_ns = it->last_ns = twins->peers->core->now_ns;
        return;
    }
}

/* One node has a new life after each restart, and may call with a card as well. Two callers are two
 * nodes only if they call in the same way, and their calls interleave. */
static bool are_distinct(const struct caller *a, const struct caller *b)
{
    return a->cluster == b->cluster && a->has_card == b->has_card && a->node != b->node &&
           a->first_ns < b->last_ns && b->first_ns < a->last_ns;
}

static void caller_note(struct gf_twins *twins, const struct caller *caller)
{
    struct caller *known = caller_find(twins, caller);

    twin_note(twins, caller->cluster);
    if (!known) {
        caller_add(twins, caller);
        return;
    }
    known->last_ns = twins->peers->core->now_ns;
    for (const struct caller *it = twins->callers; it < twins->callers + CALLERS_MAX; it++) {
        uint64_t until_ns = it->last_ns + silence_ns(twins->peers);

        if (are_distinct(known, it) && until_ns > twins->several_until_ns)
            twins->several_until_ns = until_ns;
    }
}

static void inviter_answered(void *owner, const struct gf_peer_call_result *result)
{
    struct gf_twins *twins = owner;

    twins->call = NULL;
    gf_wire_close(result->wire);
    if (result->membership && is_twin(twins->peers, result->membership))
        caller_note(twins, &twins->inviter);
}

/* Voters invite their founders' addresses for ever, whatever runs there by now. */
static void inviter_ask(struct gf_twins *twins, const struct gf_visit *visit,
                        const struct caller *caller)
{
    struct gf_callee callee = {.purpose = GF_PURPOSE_RELAY,
                               .ip = visit->ip,
                               .port = visit->greeting.port,
                               .life = visit->greeting.from_life};

    if (twins->call || twins->peers->has_left)
        return;
    twins->inviter = *caller;
    twins->call = gf_peer_call_start(twins->peers, &callee, inviter_answered, twins);
}

/* Only a call to a founder or voter names no life. The nodes of a cache call such a founder to join
 * its new cluster (ownership/joining.h). */
static void greeting_hear(struct gf_peers *peers, const struct gf_visit *visit)
{
    const struct gf_greeting *greeting = &visit->greeting;
    struct caller caller = {.cluster = greeting->cluster, .node = greeting->from_life};
    bool is_invitation = greeting->port != 0;
    bool is_new;

    if (!is_foreign(peers, greeting->cluster) || greeting->to_life != 0 ||
        (!is_invitation && !peers->worker->layout.has_copies) ||
        is_copy_or_original(&peers->membership, greeting->cluster))
        return;
    is_new = !caller_find(peers->twins, &caller);
    if (is_new && is_invitation) {
        inviter_ask(peers->twins, visit, &caller);
        return;
    }
    gf_incident_log(peers->worker, GF_INCIDENT_REFUSED,
                    "cluster: a node at %s is refused: it takes this one for a founder of cluster "
                    "%" PRIu64,
                    visit->ip, greeting->cluster);
    caller_note(peers->twins, &caller);
}

void gf_twins_hear_call(struct gf_peers *peers, const struct gf_visit *visit)
{
    const struct gf_membership *other = &visit->card.membership;

    if (visit->is_relay)
        greeting_hear(peers, visit);
    else if (is_twin(peers, other))
        caller_note(peers->twins, &(struct caller){.cluster = other->charter.cluster,
                                                   .node = other->charter.id,
                                                   .has_card = true});
}

void gf_twins_hear_answer(struct gf_peers *peers, const struct gf_membership *other)
{
    if (is_twin(peers, other))
        twin_note(peers->twins, other->charter.cluster);
}

bool gf_twins_several_call(const struct gf_peers *peers)
{
    return peers->twins && peers->core->now_ns < peers->twins->several_until_ns;
}

void gf_twins_hear_leader(struct gf_peers *peers, bool several_call)
{
    if (peers->twins)
        peers->twins->told_until_ns = several_call ? peers->core->now_ns + silence_ns(peers) : 0;
}

/* ---- the verdict ----------------------------------------------------------------------------- */

static void search_arrive(struct gf_worker *worker, struct gf_fanout *fanout)
{
    if (gf_background_may_have_keys(worker))
        atomic_store(&gf_container(fanout, struct gf_twins, search)->has_found_key, true);
}

static void search_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_twins *twins = gf_container(fanout, struct gf_twins, search);

    GF_ASSERT(twins->is_searching);
    twins->is_searching = false;
    twins->is_empty = !atomic_exchange(&twins->has_found_key, false);
    worker->peers->busy_count--;
}

/* It is normal for a witness and for a cache to be empty. */
static void search_start(struct gf_twins *twins)
{
    struct gf_peers *peers = twins->peers;

    if (twins->is_searching || peers->worker->settings.cluster_witness ||
        !peers->worker->layout.has_copies)
        return;
    twins->is_searching = true;
    peers->busy_count++;
    gf_fanout_start(peers->worker, &twins->search);
}

void gf_twins_tick(struct gf_peers *peers)
{
    struct gf_identity *identity = peers->worker->server->identity;
    struct gf_twins *twins = peers->twins;
    bool is_told = peers->core->now_ns < twins->told_until_ns;
    bool is_heard = is_told || peers->core->now_ns < twins->heard_until_ns;

    if (is_heard)
        search_start(twins);
    else
        twins->is_empty = false;
    atomic_store(&identity->yields_to_twin,
                 is_told || gf_twins_several_call(peers) || twins->is_empty);
    if (atomic_exchange(&identity->hears_twin, is_heard) && !is_heard)
        gf_log_line(GF_LOG_NOTICE, "cluster: no twin is heard any more");
}

void gf_twins_start(struct gf_peers *peers)
{
    GF_ASSERT(peers->core->id == 0 && !peers->twins);
    peers->twins = gf_alloc(GF_MEMORY_OTHER, sizeof(*peers->twins));
    *peers->twins = (struct gf_twins){.peers = peers,
                                      .search = {.on_core = search_arrive, .done = search_done}};
}

void gf_twins_leave(struct gf_peers *peers)
{
    gf_peer_call_cancel(peers->twins->call);
    peers->twins->call = NULL;
}
