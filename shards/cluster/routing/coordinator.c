/* The calls of a transaction over nodes, and its end. See coordinator.h. */
#include "shards/cluster/routing/coordinator.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/routing/locks.h"
#include "shards/cluster/routing/logged.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/routing/steps.h"
#include "shards/cluster/routing/watches.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/run/source_mode.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/storage/log/cut.h"
#include "shards/worker.h"

#define BUSY_NS 10000000u  /* between two times that participants hear it */
#define RETRY_NS 10000000u /* between two attempts to reach the node of a lost participant */
#define RESTARTS_MAX 256u
#define LOSSES_MAX 8u /* of participants that had their locks; then it does not begin again */

struct gf_coordinator *gf_coordinator_begin(struct gf_batch *batch, bool has_own)
{
    struct gf_coordinator *c = gf_alloc(GF_MEMORY_OTHER, sizeof(*c));

    *c = (struct gf_coordinator){.batch = batch, .id = gf_worker_seed(batch->hold.worker) | 1};
    c->has_time = has_own;
    gf_round_init(&c->round, batch);
    gf_undo_init(&c->own_undo, batch);
    if (has_own)
        c->own = gf_round_add(&c->round, GF_NO_NODE);
    if (batch->hold.worker->layout.has_copies)
        gf_txn_keep(&batch->hold.txn);
    batch->coordinator = c;
    return c;
}

bool gf_coordinator_fail(struct gf_coordinator *c, enum gf_txn_verdict verdict)
{
    if (c->failure == GF_TXN_GO)
        c->failure = verdict;
    return false;
}

void gf_coordinator_use(struct gf_coordinator *c, uint32_t partition, struct gf_party *party)
{
    const struct gf_worker *worker = c->batch->hold.worker;

    if (!worker->layout.has_copies)
        return;
    if (!c->holders)
        c->holders = (struct gf_party **)gf_alloc_zero(
            GF_MEMORY_OTHER, worker->server->router.partitions_count * sizeof(void *));
    if (c->holders[partition] && c->holders[partition] != party)
        (void)gf_coordinator_fail(c, GF_TXN_LOST);
    c->holders[partition] = party;
}

/* ---- calls ----------------------------------------------------------------------------------- */

struct gf_party *gf_coordinator_party(const struct gf_coordinator *c, struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(c->batch->hold.worker->server->hash_seed, key);
    const struct gf_touched_key *found = gf_touched_find(&c->keys, hash);

    return found ? c->round.parties[found->declared_by] : NULL;
}

static uint32_t mode_of(const struct gf_coordinator *c, const struct gf_call *call)
{
    const struct gf_worker *worker = c->batch->hold.worker;
    bool is_probe = call->is_probe && gf_view_has_version(&worker->view, GF_CALL_PROBE_VERSION);

    return call->caller.resp | (is_probe ? GF_CALL_PROBE : 0u) |
           (is_probe && c->repeats ? GF_CALL_COUNTED : 0u) |
           (gf_caller_walks_one_core(&call->caller, call->command) ? GF_CALL_ONE_CORE : 0u);
}

struct gf_chain *gf_coordinator_send_head(struct gf_coordinator *c, struct gf_party *party,
                                          const struct gf_call *call, uint32_t words_count)
{
    struct gf_chain *out;

    if (gf_source_mode_is_stale(c->batch->hold.worker, c->batch->job->user))
        (void)gf_coordinator_fail(c, GF_TXN_LOST);
    if (c->failure != GF_TXN_GO)
        return NULL;
    out = gf_party_request(party);
    gf_resp_put_header(out, '*', 3 + words_count);
    gf_resp_put_word(out, call->in_script ? GF_BYTES("@script-call") : GF_BYTES("@call"));
    gf_resp_put_number(out, call->caller.db);
    gf_resp_put_number(out, mode_of(c, call));
    c->has_written |= (call->command->flags & GF_WRITE) != 0;
    c->is_admitted |=
        (call->command->flags & GF_WRITE) && !gf_command_is_strict_read(call->command);
    return out;
}

void gf_coordinator_send(struct gf_coordinator *c, struct gf_party *party,
                         const struct gf_call *call, const struct gf_bytes *words, uint32_t count)
{
    struct gf_chain *out = gf_coordinator_send_head(c, party, call, count);

    for (uint32_t i = 0; out && i < count; i++)
        gf_resp_put_word(out, words[i]);
}

/* The job's own hold runs the same steps as a participant. */
static void own_run(struct gf_coordinator *c, struct gf_bytes requests, struct gf_chain *answers)
{
    while (requests.size > 0) {
        struct gf_bytes request = gf_resp_next(&requests);
        struct gf_bytes rest = gf_resp_body(request);
        uint32_t count = (uint32_t)gf_resp_number(request);
        struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*words));

        for (uint32_t i = 0; i < count; i++)
            words[i] = gf_resp_next_text(&rest);
        if (!gf_step_run(c->batch, &c->own_undo, words, count, answers))
            gf_chain_append(answers, GF_BYTES("@0\r\n"));
        gf_free(GF_MEMORY_OTHER, words);
    }
}

bool gf_coordinator_await(struct gf_coordinator *c)
{
    struct gf_buf requests = {0};
    struct gf_chain answers = {0};

    if (c->own)
        gf_buf_take_chain(&requests, &c->own->dropped);
    (void)gf_round_await(&c->round, 0);
    own_run(c, gf_buf_bytes(&requests), &answers);
    if (c->own)
        gf_buf_take_chain(&c->own->replies, &answers);
    gf_buf_deinit(&requests);
    return c->failure == GF_TXN_GO;
}

struct gf_bytes gf_coordinator_reply(struct gf_coordinator *c, struct gf_party *party)
{
    struct gf_bytes reply = c->failure == GF_TXN_GO ? gf_party_reply(party) : GF_BYTES("");

    if (reply.size == 0 || gf_resp_is(reply, GF_RESP_BOUNCE)) {
        (void)gf_coordinator_fail(c, GF_TXN_LOST);
        return GF_BYTES("");
    }
    party->is_confirmed = true;
    return reply;
}

struct gf_bytes gf_coordinator_call(struct gf_coordinator *c, struct gf_bytes key,
                                    const struct gf_call *call, const struct gf_bytes *words,
                                    uint32_t count)
{
    struct gf_party *party = gf_coordinator_party(c, key);

    gf_coordinator_send(c, party, call, words, count);
    (void)gf_coordinator_await(c);
    return gf_coordinator_reply(c, party);
}

struct gf_bytes gf_coordinator_probe(struct gf_coordinator *c, const struct gf_call *call,
                                     const struct gf_bytes *words, uint32_t count)
{
    struct gf_call probe = *call;

    probe.is_probe = true;
    return gf_coordinator_call(c, words[1], &probe, words, count);
}

/* ---- the end --------------------------------------------------------------------------------- */

static bool has_keys(const struct gf_party *party)
{
    return party->has_begun && !party->is_token;
}

static void step_send(struct gf_party *party, const char *name, bool flag)
{
    gf_resp_put_request(gf_party_request(party), GF_WORDS(gf_bytes_of(name), GF_WORD_OF(flag)));
}

/* A job with keys of its own cannot wait for an index, which may need those keys. */
static void outcome_send(const struct gf_coordinator *c, struct gf_party *party, bool commits)
{
    struct gf_bytes words[] = {gf_bytes_of(commits ? "@commit" : "@abort"),
                               gf_bytes_of(c->has_written ? "1" : "0"), GF_BYTES("1")};

    gf_resp_put_request(gf_party_request(party), words, commits && !c->own ? 3 : 2);
    party->has_bulk =
        commits && c->has_written && c->batch->hold.worker->settings.search_indexes[0];
}

static void outcomes_await(struct gf_coordinator *c)
{
    (void)gf_round_await(&c->round, 0);
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];

        if (party->replies.size > 0)
            party->has_bulk = gf_bytes_equal(gf_buf_bytes(&party->replies), GF_BYTES("+BULK\r\n"));
    }
}

/* The outcome of the job's own parts belongs behind a backup's cut. */
static void cut_await(struct gf_hold *hold)
{
    while (hold->txn.is_prepared && gf_cut_holds(hold->worker))
        gf_hold_yield(hold, GF_CUT_LOOK_NS);
}

/* The next owner of a partition indexes all of it before it answers a query. */
static bool bulk_is_left(struct gf_coordinator *c)
{
    const struct gf_cluster_map *map = &c->batch->hold.worker->directory->map;
    bool is_left = false;

    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];

        party->has_bulk = party->has_bulk &&
                          gf_cluster_map_find_life(map, party->life) == party->node &&
                          gf_cluster_map_owned(map, party->node) > 0;
        is_left |= party->has_bulk;
    }
    return is_left;
}

/* A node may not know yet that its circuit is lost, so a new one tells it to make queries wait.
 * Any answer will do: a node of 0.2 does not know the step, and its queries always wait. */
static void bulk_ask(struct gf_coordinator *c)
{
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];
        bool is_lost = !party->circuit;

        if (party->has_bulk && is_lost)
            gf_party_open(party);
        if (party->has_bulk)
            step_send(party, "@indexed", is_lost);
    }
    outcomes_await(c);
}

/* Returns false: a query may still miss the write, so it must not be acknowledged.
 * The participants' locks are free by now, so no move needs to wait for them. */
static bool bulk_await(struct gf_coordinator *c)
{
    struct gf_hold *hold = &c->batch->hold;
    uint64_t lost_ns = 0;

    while (bulk_is_left(c)) {
        if (lost_ns != 0 &&
            (gf_directory_is_overdue(hold->worker, lost_ns) || gf_spread_is_down(hold->worker)))
            return false;
        if (!c->own)
            gf_request_retire(hold->worker, c->batch->job->request);
        bulk_ask(c);
        lost_ns = lost_ns != 0 ? lost_ns : hold->worker->core->now_ns;
        if (bulk_is_left(c))
            gf_hold_yield(hold, RETRY_NS);
        cut_await(hold);
    }
    return true;
}

static void participants_abort(struct gf_coordinator *c, bool with_token)
{
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];

        gf_chain_clear(&party->wanted);
        if (party->has_begun && (with_token || !party->is_token)) {
            step_send(party, "@abort", false);
            party->has_begun = false;
        }
    }
    (void)gf_round_await(&c->round, gf_directory_timeouts_ns(c->batch->hold.worker, 1));
}

void gf_coordinator_release(struct gf_coordinator *c)
{
    participants_abort(c, false);
    gf_touched_clear(&c->keys);
    c->here = NULL;
    gf_free(GF_MEMORY_OTHER, (void *)c->holders);
    c->holders = NULL;
}

/* Each participant has had its locks, and its node its lease, after the last lock was granted. So
 * there was a moment at which the transaction had them all. */
static bool participants_confirm(struct gf_coordinator *c)
{
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];

        party->is_asked = has_keys(party) && (!party->is_confirmed || !party->circuit);
        if (party->is_asked)
            step_send(party, "@check", false);
    }
    (void)gf_coordinator_await(c);
    for (uint32_t i = 0; i < c->round.count; i++) {
        if (c->round.parties[i]->is_asked)
            (void)gf_coordinator_reply(c, c->round.parties[i]);
    }
    return c->failure == GF_TXN_GO;
}

/* The same for the job's own hold. A partition in which it has a key cannot move, but it can be
 * lost. The hold may also have borrowed partitions that this node has never served. */
static bool own_confirm(struct gf_coordinator *c)
{
    const struct gf_txn *txn = &c->batch->hold.txn;
    const struct gf_directory *directory = txn->worker->directory;
    bool is_valid = gf_directory_look(txn->worker) && directory->self != GF_NO_NODE;

    for (const struct gf_participant *p = txn->participants; p < txn->participants + txn->count;
         p++) {
        for (uint32_t i = 0; i < p->keys_had; i++) {
            enum gf_partition_state state = directory->states[p->key_partitions[i]];

            is_valid &= state == GF_PARTITION_SERVED || state == GF_PARTITION_PAUSED;
        }
    }
    return is_valid || gf_coordinator_fail(c, GF_TXN_LOST);
}

struct tally {
    uint32_t asked_count;
    uint32_t committed_count;
};

/* here: the participants of this node; elsewhere: those of the others. */
static struct tally participants_commit(struct gf_coordinator *c, bool here, bool elsewhere)
{
    uint64_t own_life = c->batch->hold.worker->server->identity->life;
    struct tally tally = {0};

    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];

        party->is_asked = party->has_begun && (party->life == own_life ? here : elsewhere);
        if (party->is_asked)
            outcome_send(c, party, !party->is_token);
    }
    outcomes_await(c);
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];

        tally.asked_count += party->is_asked && !party->is_token;
        tally.committed_count +=
            party->is_asked && !party->is_token && gf_resp_is(gf_party_reply(party), '+');
    }
    return tally;
}

/* Returns false: no participant of another node has said that it has committed, so the outcome is
 * theirs to find. Circuits are used again only if none of them can be in doubt (doubt.h). */
static bool commit(struct gf_coordinator *c)
{
    struct tally tally = participants_commit(c, !c->has_written, true);
    bool is_whole = tally.committed_count == tally.asked_count;

    if (c->has_written && tally.committed_count == 0 && !is_whole)
        return false;
    if (c->has_written) {
        tally = participants_commit(c, true, false);
        is_whole &= tally.committed_count == tally.asked_count;
    } else if (!is_whole) {
        (void)gf_coordinator_fail(c, GF_TXN_LOST);
    }
    for (uint32_t i = 0; i < c->round.count && (is_whole || !c->has_written); i++)
        c->round.parties[i]->has_begun = false;
    return true;
}

/* The partitions that the transaction has used. Returns how many. */
static uint32_t partitions_list(struct gf_coordinator *c, uint16_t *partitions)
{
    const struct gf_txn *txn = &c->batch->hold.txn;
    uint32_t count = 0;

    for (const struct gf_participant *p = txn->participants; p < txn->participants + txn->count;
         p++) {
        for (uint32_t i = 0; i < p->keys_had; i++)
            gf_coordinator_use(c, p->key_partitions[i], c->own);
    }
    for (uint32_t id = 0; c->holders && id < txn->worker->server->router.partitions_count; id++) {
        if (c->holders[id])
            partitions[count++] = (uint16_t)id;
    }
    return count;
}

static void prepare_send(struct gf_party *party, const uint16_t *partitions, uint32_t count)
{
    struct gf_chain *out = gf_party_request(party);
    struct gf_chain list = {0};

    for (uint32_t i = 0; i < count; i++)
        gf_save_u64(&(struct gf_saver){.chain = &list}, partitions[i]);
    gf_resp_put_header(out, '*', 2);
    gf_resp_put_word(out, GF_BYTES("@prepare"));
    gf_resp_put_chain(out, &list);
}

/* The job's own parts come first, because no question could keep them from coming late. Returns
 * false: an answer is missing. If all have answered and parts are, the transaction fails. */
static bool participants_prepare(struct gf_coordinator *c, const uint16_t *partitions,
                                 uint32_t count)
{
    uint64_t parts_count =
        c->own ? gf_logged_prepare(&c->batch->hold, c->id, partitions, count) : 0;
    bool is_known = true;

    /* A deposed node ends the wait for its own parts, although they may not be committed. */
    if (c->batch->hold.worker->view.role == GF_ROLE_DEPOSED) {
        (void)gf_coordinator_fail(c, GF_TXN_LOST);
        return true;
    }
    for (uint32_t i = 0; i < c->round.count; i++)
        c->round.parties[i]->is_asked = false;
    for (uint32_t i = 0; i < count; i++) {
        struct gf_party *party = c->holders[partitions[i]];

        if (party != c->own && !party->is_asked)
            prepare_send(party, partitions, count);
        party->is_asked = party != c->own;
    }
    (void)gf_round_await(&c->round, 0);
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_bytes reply = gf_party_reply(c->round.parties[i]);

        is_known &= !c->round.parties[i]->is_asked || reply.size > 0;
        parts_count += gf_resp_is(reply, ':') ? (uint64_t)gf_resp_number(reply) : 0;
    }
    if (is_known && parts_count != count)
        (void)gf_coordinator_fail(c, GF_TXN_LOST);
    return is_known;
}

/* With copies. A participant that is lost now finds the outcome by itself. */
static bool commit_logged(struct gf_coordinator *c)
{
    struct gf_hold *hold = &c->batch->hold;
    uint16_t *partitions =
        gf_alloc(GF_MEMORY_OTHER, hold->worker->server->router.partitions_count * sizeof(uint16_t));
    uint32_t count = partitions_list(c, partitions);
    bool is_known = c->failure != GF_TXN_GO || participants_prepare(c, partitions, count);

    gf_free(GF_MEMORY_OTHER, partitions);
    for (uint32_t i = 0; i < c->round.count && c->failure == GF_TXN_GO; i++) {
        struct gf_party *party = c->round.parties[i];

        if (!is_known)
            gf_party_close(party);
        else if (party->has_begun)
            outcome_send(c, party, party->is_asked);
        party->has_begun = false;
    }
    outcomes_await(c);
    cut_await(hold);
    if (is_known || !c->own ||
        (hold->txn.is_prepared ? gf_logged_resolve(hold) : !gf_txn_has_changes(&hold->txn)))
        return is_known;
    (void)gf_coordinator_fail(c, GF_TXN_LOST);
    return hold->worker->view.role != GF_ROLE_DEPOSED;
}

/* A command has no effect but its writes, which are undone. A script may have published. */
static bool may_begin_again(const struct gf_coordinator *c)
{
    const struct gf_job *job = c->batch->job;

    if (job->transaction && !job->transaction->has_scripts)
        return !(job->transaction->flags & (GF_HOME | GF_PUBSUB)) || c->batch->hold.may_restart;
    return c->batch->hold.may_restart;
}

/* A job that was admitted before a partition began to drain may be what its locks wait for. */
static bool is_in_the_way(const struct gf_batch *batch)
{
    uint64_t generation = batch->job->request->generation;

    return generation != 0 && generation != batch->hold.worker->requests_generation &&
           batch->hold.restarts > RESTARTS_MAX;
}

static enum gf_txn_verdict verdict_of(const struct gf_coordinator *c, bool is_hopeless)
{
    struct gf_job *job = c->batch->job;

    if (c->failure != GF_TXN_LOST && c->failure != GF_TXN_RESTART)
        return c->failure;
    if (!may_begin_again(c))
        return GF_TXN_LOST;
    job->losses_count += c->failure == GF_TXN_LOST;
    return is_hopeless || job->losses_count > LOSSES_MAX || is_in_the_way(c->batch)
               ? GF_TXN_DOWN
               : GF_TXN_RESTART;
}

/* The script's writes from before it left its node stay, as after an error at that call. So do
 * those of earlier jobs in its batch. Its later ones go with those on other nodes. */
static void own_abort(struct gf_coordinator *c)
{
    struct gf_hold *hold = &c->batch->hold;

    if (!hold->worker->layout.has_copies)
        hold->worker->spread->dropped_count += gf_undo_restore(&c->own_undo) > 0;
    else if (hold->txn.is_prepared || gf_undo_has_changes(&c->own_undo))
        gf_logged_abort(hold, &c->own_undo);
}

enum gf_txn_verdict gf_coordinator_end(struct gf_batch *batch, enum gf_txn_verdict verdict)
{
    struct gf_coordinator *c = batch->coordinator;
    struct gf_request *request = batch->job->request;
    bool has_logs = batch->hold.worker->layout.has_copies;
    bool is_known = true;

    c->round.token = NULL;
    c->has_written |= batch->job->is_strict; /* so the logs confirm its reads on other nodes, too */
    (void)gf_coordinator_fail(c, verdict);
    if (c->failure == GF_TXN_GO && (!c->own || own_confirm(c))) {
        if (c->has_written && has_logs)
            is_known = commit_logged(c);
        else if (!c->has_written || participants_confirm(c))
            is_known = commit(c);
    }
    verdict = c->failure == GF_TXN_GO ? GF_TXN_GO : verdict_of(c, gf_round_is_hopeless(&c->round));
    if (verdict != GF_TXN_GO) {
        participants_abort(c, true);
        gf_request_drop_reply(request);
        if (c->own)
            own_abort(c);
    }
    if (c->has_written && !c->own && (verdict != GF_TXN_GO || !is_known))
        gf_logged_drop_messages(&batch->hold, is_known);
    if (!is_known && !has_logs)
        batch->hold.worker->spread->dropped_count += gf_undo_delete(&c->own_undo) > 0;
    if (!is_known || (verdict == GF_TXN_GO && !bulk_await(c))) {
        batch->job->is_in_doubt = true;
        gf_chain_cut(&request->reply);
    }
    gf_undo_deinit(&c->own_undo);
    gf_round_deinit(&c->round);
    gf_touched_deinit(&c->keys);
    gf_touched_deinit(&c->large);
    gf_free(GF_MEMORY_OTHER, (void *)c->holders);
    gf_free(GF_MEMORY_OTHER, c);
    batch->coordinator = NULL;
    return verdict;
}

/* ---- scripts and EXEC ------------------------------------------------------------------------ */

/* A participant that is lost meanwhile is noticed at its next step. */
void gf_coordinator_say_busy(struct gf_batch *batch)
{
    struct gf_coordinator *c = batch->coordinator;

    if (batch->hold.worker->core->now_ns < c->busy_ns + BUSY_NS)
        return;
    for (uint32_t i = 0; i < c->round.count; i++) {
        if (c->round.parties[i]->has_begun)
            step_send(c->round.parties[i], "@busy", batch->run->script->program->is_function);
    }
    (void)gf_round_await(&c->round, 0);
    c->busy_ns = batch->hold.worker->core->now_ns;
}

static enum gf_txn_verdict exec_refuse_for_room(struct gf_coordinator *c, struct gf_reply *reply)
{
    gf_coordinator_release(c);
    c->failure = GF_TXN_GO;
    gf_reply_error_explain(reply, GF_MSG_EXEC_ABORTED_FOR, gf_message_text(GF_MSG_OOM), "");
    return GF_TXN_GO;
}

/* The commands behind the error of a halted job may have been sent ahead (calls.c). So all of its
 * writes are taken back, but its reply stays, to name the error. */
static enum gf_txn_verdict queue_run(struct gf_coordinator *c, struct gf_job *job)
{
    enum gf_txn_verdict verdict = job->run(c->batch, job);

    GF_ASSERT(!c->own);
    if (job->transaction->is_halted && c->has_written && c->failure == GF_TXN_GO) {
        gf_coordinator_release(c);
        gf_logged_drop_messages(&c->batch->hold, true);
        c->has_written = false;
    }
    return verdict;
}

static enum gf_txn_verdict exec_run(struct gf_coordinator *c, struct gf_job *job)
{
    struct gf_reply reply;

    gf_reply_init(&reply, &job->request->reply, job->request->caller.resp);
    c->needs_room = job->transaction->flags & GF_GROWS;
    if (!gf_watches_lock(c, job))
        return c->failure == GF_TXN_NO_MEMORY ? exec_refuse_for_room(c, &reply) : c->failure;
    c->needs_room = false;
    /* Now it can still begin again. One that roams locks all nodes when it counts (calls.c). */
    if (job->transaction->counts_keys && !job->roams && c->keys.count > 0 &&
        !gf_node_locks_want_here(c))
        return c->failure;
    if (gf_watches_check(c, job->conn))
        return queue_run(c, job);
    gf_reply_null_array(&reply);
    return c->failure;
}

/* The token comes first, so that nobody waits for it with keys. */
enum gf_txn_verdict gf_coordinator_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_coordinator *c = gf_coordinator_begin(batch, false);
    bool writes = !job->script.program || (gf_eval_habits(&job->script) & GF_HABIT_WRITES);
    enum gf_txn_verdict verdict = GF_TXN_GO;

    if (job->wants_token || (job->roams && writes))
        verdict = gf_node_locks_want_token(batch);
    if (verdict == GF_TXN_GO && job->transaction)
        verdict = exec_run(c, job);
    else if (verdict == GF_TXN_GO && gf_node_locks_want(c, job->keys, job->keys_count))
        verdict = job->run(batch, job);
    verdict = gf_coordinator_end(batch, verdict);
    if (job->transaction && verdict != GF_TXN_RESTART)
        gf_watches_forget(job->conn);
    return verdict;
}
