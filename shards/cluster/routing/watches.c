/* The circuits that hold a client's watches. See watches.h. */
#include "shards/cluster/routing/watches.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/routing/locks.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/worker.h"

/* The watches on one node, in one database, that were set by one version of the map. */
struct watch_set {
    struct gf_link link;        /* gf_remote.watches */
    struct gf_circuit *circuit; /* NULL: they are lost */
    uint64_t life;
    uint64_t version;
    uint32_t db;
    struct gf_buf keys; /* struct gf_hold_key */
};

static struct watch_set *set_next(const struct gf_remote *remote, const struct watch_set *set)
{
    struct gf_link *link = NULL;

    if (remote)
        link =
            set ? gf_list_next(&remote->watches, &set->link) : gf_list_peek_front(&remote->watches);
    return link ? gf_container(link, struct watch_set, link) : NULL;
}

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    (void)owner;
    (void)reply; /* nothing was asked */
}

static void circuit_ended(void *owner, bool may_have_run)
{
    (void)may_have_run;
    ((struct watch_set *)owner)->circuit = NULL;
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

void gf_watches_leave(struct gf_remote *remote)
{
    struct watch_set *set;

    while ((set = set_next(remote, NULL))) {
        gf_list_remove(&set->link);
        gf_circuit_close(set->circuit);
        gf_buf_deinit(&set->keys);
        gf_free(GF_MEMORY_OTHER, set);
    }
}

void gf_watches_forget(struct gf_conn *conn)
{
    if (!conn->remote)
        return;
    gf_watches_leave(conn->remote);
    gf_remote_tidy(conn->remote);
}

/* ---- WATCH ----------------------------------------------------------------------------------- */

/* Takes a set out of the connection's list while its circuit is in use; or makes a new one. */
static struct watch_set *set_take(struct gf_conn *conn, uint64_t life, uint32_t db)
{
    uint64_t version = conn->worker->directory->map.version;
    struct watch_set *set = NULL;

    while ((set = set_next(conn->remote, set))) {
        if (set->circuit && set->life == life && set->version == version && set->db == db) {
            gf_list_remove(&set->link);
            return set;
        }
    }
    set = gf_alloc(GF_MEMORY_OTHER, sizeof(*set));
    *set = (struct watch_set){.life = life, .version = version, .db = db};
    return set;
}

/* A set that has lost earlier watches stays, so that EXEC fails. */
static void set_return(struct gf_conn *conn, struct watch_set *set)
{
    if (set->circuit)
        gf_circuit_own(set->circuit, &circuit_hooks, set);
    if (set->keys.size > 0 && gf_conn_is_open(conn)) {
        gf_list_push_back(&gf_remote_of(conn)->watches, &set->link);
        return;
    }
    gf_circuit_close(set->circuit);
    gf_buf_deinit(&set->keys);
    gf_free(GF_MEMORY_OTHER, set);
}

/* Watches the keys of `words`, all on that node. */
static enum gf_txn_verdict node_watch(struct gf_batch *batch, struct gf_conn *conn, uint16_t node,
                                      const struct gf_call *call)
{
    struct gf_worker *worker = batch->hold.worker;
    struct watch_set *set =
        set_take(conn, worker->directory->map.nodes[node].life, call->caller.db);
    enum gf_txn_verdict verdict = GF_TXN_GO;
    struct gf_round_of_nodes round;
    struct gf_party *party;
    struct gf_bytes reply;

    gf_round_init(&round, batch);
    party = gf_round_add(&round, set->circuit ? GF_NO_NODE : node);
    if (set->circuit)
        gf_party_adopt(party, set->circuit);
    gf_round_ask(&round, call->words, call->words_count, 0);
    reply = gf_party_reply(party);
    if (gf_resp_is(reply, '-'))
        verdict = GF_TXN_DOWN;
    else if (!gf_resp_is(reply, '+'))
        verdict = gf_round_failure(&round, batch->job);
    for (uint32_t i = 1; i < call->words_count && verdict == GF_TXN_GO; i++) {
        struct gf_hold_key key = gf_hold_key_of(worker, call->words[i]);

        gf_buf_add(&set->keys, (struct gf_bytes){(const char *)&key, sizeof(key)});
    }
    if (verdict != GF_TXN_GO)
        set->version = 0; /* its circuit may bounce from now on */
    set->circuit = party->circuit;
    party->circuit = NULL;
    gf_round_deinit(&round);
    set_return(conn, set);
    return verdict;
}

/* After a restart, some keys are watched twice, which does no harm. */
enum gf_txn_verdict gf_watches_add(struct gf_batch *batch, const struct gf_call *call,
                                   struct gf_conn *conn)
{
    struct gf_worker *worker = batch->hold.worker;
    size_t size = call->words_count * sizeof(*call->words);
    struct gf_bytes *left = memcpy(gf_alloc(GF_MEMORY_OTHER, 2 * size), call->words, size);
    struct gf_bytes *words = left + call->words_count;
    enum gf_txn_verdict verdict = GF_TXN_GO;
    struct gf_call part = *call;

    part.words = words;
    words[0] = call->words[0];
    for (uint32_t count = call->words_count; count > 1 && verdict == GF_TXN_GO;) {
        const struct gf_map_partition *partitions = worker->directory->map.partitions;
        uint16_t first = gf_hold_key_of(worker, left[1]).partition;
        uint16_t node = partitions[first].owner;
        uint32_t rest = 1;

        part.words_count = 1;
        for (uint32_t i = 1; i < count; i++) {
            if (partitions[gf_hold_key_of(worker, left[i]).partition].owner == node)
                words[part.words_count++] = left[i];
            else
                left[rest++] = left[i];
        }
        count = rest;
        if (node == GF_NO_NODE)
            verdict = gf_spread_is_down(worker) || gf_directory_is_down(worker, first)
                          ? GF_TXN_DOWN
                          : GF_TXN_RESTART;
        else
            verdict = node_watch(batch, conn, node, &part);
    }
    gf_free(GF_MEMORY_OTHER, left);
    if (verdict == GF_TXN_GO)
        gf_call_reply_with(call, GF_BYTES("+OK\r\n"));
    return verdict;
}

/* ---- EXEC ------------------------------------------------------------------------------------ */

/* A connection that has closed has lost its watches, so its transaction must not run. */
bool gf_watches_lock(struct gf_coordinator *c, const struct gf_job *job)
{
    const struct watch_set *set = NULL;
    struct gf_buf keys = {0};

    gf_buf_add(&keys,
               (struct gf_bytes){(const char *)job->keys, job->keys_count * sizeof(*job->keys)});
    while ((set = set_next(job->conn->remote, set)))
        gf_buf_add(&keys, gf_buf_bytes(&set->keys));
    (void)gf_node_locks_want(c, (const struct gf_hold_key *)(const void *)keys.data,
                             (uint32_t)(keys.size / sizeof(*job->keys)));
    gf_buf_deinit(&keys);
    return c->failure == GF_TXN_GO &&
           (job->conn->state <= GF_CONN_DRAINING || gf_coordinator_fail(c, GF_TXN_KILLED));
}

static struct gf_party *party_of(const struct gf_coordinator *c, const struct watch_set *set)
{
    const struct gf_hold_key *first = (const struct gf_hold_key *)(const void *)set->keys.data;
    struct gf_party *party = c->round.parties[gf_touched_find(&c->keys, first->hash)->declared_by];

    return set->circuit && party->life == set->life ? party : NULL;
}

bool gf_watches_check(struct gf_coordinator *c, const struct gf_conn *conn)
{
    const struct watch_set *set = NULL;
    bool holds = true;

    while ((set = set_next(conn->remote, set)))
        holds &= party_of(c, set) != NULL;
    while (holds && (set = set_next(conn->remote, set)))
        gf_resp_put_request(
            gf_party_request(party_of(c, set)),
            GF_WORDS(GF_BYTES("@watched"), GF_WORD_OF(gf_circuit_number(set->circuit))));
    (void)gf_coordinator_await(c);
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];

        while (party->taken < party->replies.size && c->failure == GF_TXN_GO)
            holds &= gf_resp_number(gf_coordinator_reply(c, party)) == 1;
        if (party->has_begun && !party->is_token && !party->circuit)
            (void)gf_coordinator_fail(c, GF_TXN_LOST);
    }
    return holds && c->failure == GF_TXN_GO;
}

bool gf_watches_hold(const struct gf_conn *conn, struct gf_bytes circuit, struct gf_hold *hold)
{
    const struct gf_map_partition *partitions = hold->worker->directory->map.partitions;
    uint64_t number;
    const struct gf_conn *watcher =
        gf_bytes_parse_u64(circuit, &number) ? gf_served_sibling(conn, number) : NULL;

    if (!watcher || gf_list_empty(&watcher->watches))
        return false;
    for (struct gf_link *link = gf_list_peek_front(&watcher->watches); link;
         link = gf_list_next(&watcher->watches, link)) {
        const struct gf_watch *watch = gf_container(link, struct gf_watch, link);

        if (partitions[watch->partition].since > gf_served_terms(watcher)->version ||
            !gf_touched_find(&hold->touched, watch->hash) ||
            (hold->all_since_ms == 0 && !hold->uses[watch->partition].is_listed))
            return false;
    }
    return gf_watch_holds(hold->worker, &watcher->watches);
}
