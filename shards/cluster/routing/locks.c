/* Sends @lock to the nodes of some keys, and acts on the answers. See locks.h. */
#include "shards/cluster/routing/locks.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/routing/steps.h"
#include "shards/cluster/routing/time.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/server.h"
#include "shards/worker.h"

#define PATIENCE_NS 10000000u /* of a transaction that can begin again; it doubles each time */
#define DOUBLINGS_MAX 7u
#define STRAY_DOUBLINGS_MAX 3u /* ... if it waits out of order: in a cycle it gives up first */
#define STRAY_RESTARTS_MAX 8u  /* then it begins with the token, and the others give up */
#define BOUNCED_NS 1000000u    /* between two attempts at a partition that moves */

enum answer { GRANTED, REFUSED, BOUNCED, FAILED };

static struct gf_party *party_find(const struct gf_coordinator *c, uint64_t life)
{
    for (uint32_t i = 0; i < c->round.count; i++) {
        if (c->round.parties[i]->life == life && !c->round.parties[i]->is_token)
            return c->round.parties[i];
    }
    return NULL;
}

static struct gf_party *party_of_node(struct gf_coordinator *c, uint16_t node)
{
    struct gf_party *party = party_find(c, c->batch->hold.worker->directory->map.nodes[node].life);

    if (party && !party->circuit && !party->has_begun) {
        party->node = node;
        gf_party_open(party);
    }
    return party ? party : gf_round_add(&c->round, node);
}

bool gf_node_locks_is_own(struct gf_batch *batch, struct gf_hold_key key)
{
    const struct gf_coordinator *c = batch->coordinator;

    if (c && !c->own)
        return false;
    if (gf_touched_find(&batch->hold.touched, key.hash))
        return true;
    return gf_directory_lets_use(batch->hold.worker, key.partition,
                                 batch->job->request->generation);
}

static bool has_keys(const struct gf_coordinator *c)
{
    return c->keys.count > 0 || c->has_all || c->own;
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* A transaction that can begin again keeps no keys of healthy nodes while it waits for that one. */
static bool must_avoid(const struct gf_coordinator *c, uint16_t node)
{
    return c->batch->hold.may_restart && gf_relay_is_hung(gf_relay_to(c->batch->hold.worker, node));
}

static void lock_send(struct gf_coordinator *c, struct gf_party *party, enum gf_lock_mode mode)
{
    struct gf_chain *out = gf_party_request(party);

    gf_resp_put_header(out, '*', 6);
    gf_resp_put_word(out, GF_BYTES("@lock"));
    gf_resp_put_number(out, mode);
    gf_resp_put_number(out, c->id);
    gf_resp_put_number(out, c->batch->hold.worker->directory->map.version);
    gf_resp_put_number(out, (c->batch->hold.may_restart ? GF_STEP_MAY_RESTART : 0) |
                                (c->has_token ? GF_STEP_HAS_TOKEN : 0) |
                                (has_keys(c) ? GF_STEP_HAS_KEYS : 0) |
                                (c->only_reads ? GF_STEP_ONLY_READS : 0) |
                                (c->needs_room ? GF_STEP_NEEDS_ROOM : 0) |
                                (c->asks_large ? GF_STEP_ASKS_LARGE : 0));
    gf_resp_put_chain(out, &party->wanted);
    party->has_granted &= party->has_begun;
    party->has_time &= party->has_begun;
    party->has_begun = true;
    party->is_asked = true;
    if (c->batch->hold.may_restart)
        gf_round_probe(&c->round);
}

static void large_note(struct gf_coordinator *c, struct gf_bytes hashes)
{
    struct gf_loader loader = gf_loader_of(hashes);

    while (gf_loader_left(&loader) > 0)
        gf_touched_add(&c->large, gf_load_u64(&loader), 1);
}

static enum answer answer_take(struct gf_coordinator *c, struct gf_party *party)
{
    struct gf_bytes reply = gf_party_reply(party);
    bool has_hashes = c->asks_large && gf_resp_is(reply, '$');
    int64_t verdict = has_hashes ? GF_TXN_GO : gf_resp_number(reply);

    party->is_asked = false;
    if (has_hashes)
        large_note(c, gf_resp_body(reply));
    else if (!gf_resp_is(reply, ':') || verdict < 0 || verdict > GF_TXN_NO_MEMORY)
        return BOUNCED;
    party->has_granted |= verdict == GF_TXN_GO;
    if (verdict == GF_TXN_GO || verdict == GF_TXN_RESTART)
        return verdict == GF_TXN_GO ? GRANTED : REFUSED;
    (void)gf_coordinator_fail(c, (enum gf_txn_verdict)verdict);
    return FAILED;
}

/* The worst of those that were asked. Those that have granted are the ones still marked. */
static enum answer answers_take(struct gf_coordinator *c)
{
    enum answer worst = GRANTED;

    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];
        bool was_asked = party->is_asked;
        enum answer answer = was_asked ? answer_take(c, party) : GRANTED;

        party->is_asked = was_asked && answer == GRANTED;
        party->is_confirmed = false;
        worst = answer > worst ? answer : worst;
    }
    return worst;
}

static uint64_t patience_of(const struct gf_coordinator *c)
{
    const struct gf_hold *hold = &c->batch->hold;

    if (c->patience_ns != 0 || (!c->has_token && !has_keys(c)))
        return c->patience_ns;
    if (!hold->may_restart)
        return gf_directory_timeouts_ns(hold->worker, GF_DEADLOCK_TIMEOUTS);
    return (uint64_t)PATIENCE_NS << (hold->restarts < DOUBLINGS_MAX ? hold->restarts
                                                                    : DOUBLINGS_MAX);
}

/* For further keys, which may come out of order. */
static uint64_t stray_patience_of(struct gf_coordinator *c)
{
    const struct gf_hold *hold = &c->batch->hold;

    if (!hold->may_restart || hold->restarts <= STRAY_DOUBLINGS_MAX)
        return patience_of(c);
    c->batch->job->wants_token |= hold->restarts >= STRAY_RESTARTS_MAX;
    return (uint64_t)PATIENCE_NS << STRAY_DOUBLINGS_MAX;
}

static enum answer answers_await(struct gf_coordinator *c, uint64_t patience_ns)
{
    if (gf_round_await(&c->round, patience_ns))
        return answers_take(c);
    (void)gf_coordinator_fail(c, c->batch->hold.may_restart ? GF_TXN_RESTART : GF_TXN_DEADLOCK);
    return FAILED;
}

/* ---- keys ------------------------------------------------------------------------------------ */

/* The keys that are wanted, and the party that each was last asked of. */
struct wish {
    const struct gf_hold_key *keys;
    uint32_t count;
    struct gf_party **parties; /* NULL where the transaction has the key; owned */
};

/* Returns false: a partition has no owner that answers, or the job's own hold may not use it yet. A
 * participant beside that hold could wait for it. */
static bool parties_find(struct gf_coordinator *c, struct wish *wish)
{
    const struct gf_cluster_map *map = &c->batch->hold.worker->directory->map;

    for (uint32_t i = 0; i < wish->count; i++) {
        uint16_t owner = map->partitions[wish->keys[i].partition].owner;

        wish->parties[i] = NULL;
        if (gf_touched_find(&c->keys, wish->keys[i].hash))
            continue;
        if (gf_directory_is_down(c->batch->hold.worker, wish->keys[i].partition))
            return gf_coordinator_fail(c, GF_TXN_DOWN);
        if (owner == GF_NO_NODE || must_avoid(c, owner) ||
            (c->own && owner == c->batch->hold.worker->directory->self))
            return false;
        wish->parties[i] = party_of_node(c, owner);
    }
    return true;
}

/* Asks all parties of the wish, or only one. */
static void wish_send(struct gf_coordinator *c, const struct wish *wish,
                      const struct gf_party *only, enum gf_lock_mode mode)
{
    for (uint32_t i = 0; i < wish->count; i++) {
        struct gf_party *party = wish->parties[i];

        if (!party || (only && party != only))
            continue;
        gf_save_u64(&(struct gf_saver){.chain = &party->wanted}, wish->keys[i].hash);
        gf_save_u64(&(struct gf_saver){.chain = &party->wanted}, wish->keys[i].partition);
    }
    for (uint32_t i = 0; i < c->round.count; i++) {
        c->round.parties[i]->is_asked = false;
        if (!gf_chain_empty(&c->round.parties[i]->wanted))
            lock_send(c, c->round.parties[i], mode);
    }
}

static void key_note(struct gf_coordinator *c, struct gf_hold_key key, struct gf_party *party)
{
    if (gf_touched_find(&c->keys, key.hash))
        return;
    gf_touched_add(&c->keys, key.hash, 1);
    gf_touched_find(&c->keys, key.hash)->declared_by = party->index;
    gf_coordinator_use(c, key.partition, party);
}

/* Of the parties that are marked. */
static void wish_note(struct gf_coordinator *c, struct wish *wish)
{
    for (uint32_t i = 0; i < wish->count; i++) {
        if (wish->parties[i] && wish->parties[i]->is_asked) {
            key_note(c, wish->keys[i], wish->parties[i]);
            wish->parties[i] = NULL;
        }
    }
}

/* The party with the lowest node that the wish still needs; or NULL. */
static struct gf_party *wish_lowest(const struct wish *wish, bool *ret_is_only)
{
    struct gf_party *lowest = NULL;

    *ret_is_only = true;
    for (uint32_t i = 0; i < wish->count; i++) {
        struct gf_party *party = wish->parties[i];

        *ret_is_only &= !party || !lowest || party == lowest;
        if (party && (!lowest || party->node < lowest->node))
            lowest = party;
    }
    return lowest;
}

static enum answer wish_ask(struct gf_coordinator *c, struct wish *wish)
{
    bool had_keys = has_keys(c);
    enum answer answer = GRANTED;
    struct gf_party *party;
    bool is_only;

    if (wish_lowest(wish, &is_only) && !is_only) {
        wish_send(c, wish, NULL, GF_LOCK_TRY);
        answer = answers_await(c, c->patience_ns);
        if (answer == REFUSED && !had_keys)
            gf_coordinator_release(c);
        else
            wish_note(c, wish);
    }
    while (answer <= REFUSED && (party = wish_lowest(wish, &is_only))) {
        wish_send(c, wish, party, GF_LOCK_WAIT);
        answer = answers_await(c, had_keys ? stray_patience_of(c) : patience_of(c));
        wish_note(c, wish);
        if (answer == REFUSED) /* it would wait for a script that may wait for this one */
            break;
    }
    if (answer == REFUSED)
        (void)gf_coordinator_fail(c, GF_TXN_RESTART);
    return answer;
}

/* A party that was lost with keys has lost them. One without keys is let go, because its node
 * may give its partitions away and stop. It may be asked anew. */
static bool may_ask_again(struct gf_coordinator *c)
{
    if (c->failure != GF_TXN_GO || c->batch->hold.may_restart)
        return gf_coordinator_fail(c, GF_TXN_RESTART);
    if (gf_round_is_hopeless(&c->round))
        return gf_coordinator_fail(c, GF_TXN_LOST);
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];

        if (party->has_begun && !party->has_granted) {
            gf_party_close(party);
            party->has_begun = false;
        }
        if (party->has_begun && !party->circuit && !party->is_token)
            return gf_coordinator_fail(c, GF_TXN_LOST);
    }
    gf_hold_yield(&c->batch->hold, BOUNCED_NS);
    return true;
}

static bool own_keys_want(struct gf_coordinator *c, const struct gf_hold_key *keys, uint32_t count)
{
    for (uint32_t i = 0; i < count && c->own && c->failure == GF_TXN_GO; i++) {
        if (gf_touched_find(&c->keys, keys[i].hash) || !gf_node_locks_is_own(c->batch, keys[i]))
            continue;
        (void)gf_coordinator_fail(c, gf_hold_want(&c->batch->hold, &keys[i], 1));
        key_note(c, keys[i], c->own);
    }
    return c->failure == GF_TXN_GO;
}

static struct wish wish_of(const struct gf_hold_key *keys, uint32_t count)
{
    return (struct wish){
        keys, count, (struct gf_party **)gf_alloc(GF_MEMORY_OTHER, (count + 1) * sizeof(void *))};
}

bool gf_node_locks_want(struct gf_coordinator *c, const struct gf_hold_key *keys, uint32_t count)
{
    struct wish wish = wish_of(keys, count);
    enum answer answer = BOUNCED;

    while (own_keys_want(c, keys, count)) {
        answer = parties_find(c, &wish) ? wish_ask(c, &wish) : BOUNCED;
        if (answer != BOUNCED || !may_ask_again(c))
            break;
    }
    gf_free(GF_MEMORY_OTHER, (void *)wish.parties);
    if (c->failure == GF_TXN_GO)
        gf_txn_time_share(c);
    return c->failure == GF_TXN_GO;
}

/* Returns false: a party has answered anything else than a digit for each of its keys. */
static bool grants_take(struct gf_coordinator *c, const struct wish *wish)
{
    for (uint32_t at = 0; at < c->round.count; at++) {
        struct gf_party *party = c->round.parties[at];
        struct gf_bytes reply = gf_party_reply(party);
        struct gf_bytes digits = gf_resp_is(reply, '$') ? gf_resp_body(reply) : GF_BYTES("");
        size_t used = 0;

        for (uint32_t i = 0; i < wish->count; i++) {
            if (wish->parties[i] != party)
                continue;
            if (used == digits.size)
                return false;
            if (digits.data[used++] != '1')
                continue;
            key_note(c, wish->keys[i], party);
            party->has_granted = true;
        }
        large_note(c, (struct gf_bytes){digits.data + used, digits.size - used});
    }
    return true;
}

bool gf_node_locks_try_each(struct gf_coordinator *c, const struct gf_hold_key *keys,
                            uint32_t count)
{
    struct wish wish = wish_of(keys, count);
    bool is_answered = false;

    GF_ASSERT(c->round.count == 0);
    if (parties_find(c, &wish)) {
        wish_send(c, &wish, NULL, GF_LOCK_EACH);
        is_answered = gf_round_await(&c->round, c->patience_ns) && grants_take(c, &wish);
    }
    gf_free(GF_MEMORY_OTHER, (void *)wish.parties);
    if (!is_answered)
        return gf_coordinator_fail(c, GF_TXN_RESTART);
    gf_txn_time_share(c);
    return true;
}

/* ---- all keys, and the token ----------------------------------------------------------------- */

static enum answer all_ask(struct gf_coordinator *c, enum gf_lock_mode mode)
{
    struct gf_worker *worker = c->batch->hold.worker;
    const struct gf_cluster_map *map = &worker->directory->map;

    for (uint32_t i = 0; i < c->round.count; i++)
        c->round.parties[i]->is_asked = false;
    if (gf_directory_is_any_down(worker))
        (void)gf_coordinator_fail(c, GF_TXN_DOWN);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].owner == GF_NO_NODE || c->failure != GF_TXN_GO ||
            must_avoid(c, map->partitions[id].owner))
            return BOUNCED;
    }
    if (c->own && !gf_directory_lets_use_all(worker, c->batch->job->request->generation))
        return BOUNCED;
    for (uint16_t node = 0; node < map->nodes_count; node++) {
        bool is_self = node == worker->directory->self;
        bool answers_core_port = is_self && c->batch->job->request->caller.one_core;

        if ((gf_cluster_map_owned(map, node) > 0 || answers_core_port) && !(c->own && is_self))
            lock_send(c, party_of_node(c, node), mode);
    }
    for (uint32_t id = 0; id < map->partitions_count && mode == GF_LOCK_ALL; id++) {
        uint16_t node = map->partitions[id].owner;

        gf_coordinator_use(
            c, id, c->own && node == worker->directory->self ? c->own : party_of_node(c, node));
    }
    return answers_await(c, patience_of(c));
}

static bool all_get(struct gf_coordinator *c, enum gf_lock_mode mode)
{
    enum answer answer;

    while ((answer = all_ask(c, mode)) == BOUNCED && may_ask_again(c))
        continue;
    return answer == GRANTED || gf_coordinator_fail(c, GF_TXN_RESTART);
}

/* A node cannot take a partition in while all its keys are locked. So a transaction that cannot
 * give its locks back first sees to it that no move is about to end. */
bool gf_node_locks_want_all(struct gf_coordinator *c)
{
    struct gf_hold *hold = &c->batch->hold;

    if (c->has_all || c->failure != GF_TXN_GO)
        return c->failure == GF_TXN_GO;
    if (hold->may_restart ? gf_node_locks_want_token(c->batch) != GF_TXN_GO
                          : !all_get(c, GF_LOCK_STAY))
        return false;
    if (all_get(c, GF_LOCK_ALL) && c->own)
        (void)gf_coordinator_fail(c, gf_hold_want_all(hold));
    c->has_all = c->failure == GF_TXN_GO;
    if (c->has_all)
        gf_txn_time_share(c);
    return c->has_all;
}

static enum answer here_ask(struct gf_coordinator *c, struct gf_party **ret_party)
{
    uint16_t self = c->batch->hold.worker->directory->self;

    if (self == GF_NO_NODE)
        return BOUNCED;
    for (uint32_t i = 0; i < c->round.count; i++)
        c->round.parties[i]->is_asked = false;
    *ret_party = party_of_node(c, self);
    lock_send(c, *ret_party, GF_LOCK_HERE);
    return answers_await(c, stray_patience_of(c));
}

bool gf_node_locks_want_here(struct gf_coordinator *c)
{
    struct gf_party *party = c->own;

    GF_ASSERT(!c->here && c->failure == GF_TXN_GO && (!c->own || c->has_all));
    if (!c->own) {
        enum answer answer;

        while ((answer = here_ask(c, &party)) == BOUNCED && may_ask_again(c))
            continue;
        if (answer != GRANTED)
            return gf_coordinator_fail(c, GF_TXN_RESTART);
        gf_txn_time_share(c);
    }
    c->here = party;
    return true;
}

enum gf_txn_verdict gf_node_locks_want_token(struct gf_batch *batch)
{
    struct gf_coordinator *c = batch->coordinator;
    uint16_t node = batch->hold.worker->directory->map.partitions[0].owner;
    struct gf_party *party;

    if (c->has_token || c->failure != GF_TXN_GO)
        return c->failure;
    batch->job->wants_token = true;
    party = gf_round_add(&c->round, node);
    party->is_token = true;
    for (uint32_t i = 0; i < c->round.count; i++)
        c->round.parties[i]->is_asked = false;
    lock_send(c, party, GF_LOCK_TOKEN);
    c->has_token = answers_await(c, patience_of(c)) == GRANTED;
    c->round.token = c->has_token ? party : NULL;
    if (!c->has_token)
        (void)gf_coordinator_fail(c, gf_directory_is_down(batch->hold.worker, 0) ? GF_TXN_DOWN
                                                                                 : GF_TXN_RESTART);
    return c->failure;
}
