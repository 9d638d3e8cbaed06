/* Locks the keys of a command, and chooses its way. See calls.h. */
#include "shards/cluster/routing/calls.h"

#include "core/alloc.h"
#include "modules/calls.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/routing/copies.h"
#include "shards/cluster/routing/locks.h"
#include "shards/cluster/routing/sequence.h"
#include "shards/cluster/routing/walk.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/batches/merge.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/worker.h"

#define LINE_SIZE_MAX 70u
#define SUMMAND_MAX (INT64_MAX / GF_NODES_MAX)

/* Of the commands of an EXEC that go in one round trip. */
#define AHEAD_COUNT_MAX 256u
#define AHEAD_SIZE_MAX (1u << 20) /* bytes */

/* ---- parts ----------------------------------------------------------------------------------- */

static bool is_short_line(struct gf_bytes reply)
{
    return reply.size <= LINE_SIZE_MAX &&
           memchr(reply.data, '\r', reply.size) == reply.data + reply.size - 2;
}

/* gf_merge trusts its parts, and these are other nodes'. `first` is the first of them. */
static bool part_fits(enum gf_merge kind, struct gf_bytes part, struct gf_bytes first,
                      uint32_t keys_count)
{
    struct gf_bytes rest = gf_resp_body(part);
    bool fits = gf_resp_is(part, '*') && !gf_resp_is_null(part);

    if (part.size == 0 || gf_resp_is(part, GF_RESP_BOUNCE))
        return false;
    if (gf_resp_is(part, '-') || gf_resp_is(first, '-') || kind == GF_MERGE_ANY ||
        kind == GF_MERGE_OK)
        return true;
    if (kind == GF_MERGE_SUM)
        return gf_resp_is(part, ':') && is_short_line(part) &&
               (uint64_t)gf_resp_number(part) <= SUMMAND_MAX;
    if (kind == GF_MERGE_XOR)
        return gf_resp_is(part, '+') && is_short_line(part) && part.size == first.size;
    while (kind == GF_MERGE_KEYS && fits && rest.size > 0) {
        struct gf_bytes element = gf_resp_next(&rest);

        fits = gf_resp_is(element, '$') || gf_resp_is(element, '-') || is_short_line(element);
    }
    return fits && (kind != GF_MERGE_KEYS || gf_resp_count(part) == keys_count);
}

/* The caller frees the result. */
static uint32_t *keys_count_by_party(const struct gf_round_of_nodes *round,
                                     struct gf_party *const *key_parties, uint32_t keys_count)
{
    uint32_t *counts = gf_alloc_zero(GF_MEMORY_OTHER, (round->count + 1) * sizeof(*counts));

    for (uint32_t i = 0; i < keys_count; i++)
        counts[key_parties[i]->index]++;
    return counts;
}

bool gf_calls_merge(struct gf_round_of_nodes *round, const struct gf_call *call,
                    struct gf_party *const *key_parties, uint32_t keys_count)
{
    struct gf_chain *chains = gf_alloc_zero(GF_MEMORY_OTHER, (round->count + 1) * sizeof(*chains));
    struct gf_chain **replies =
        (struct gf_chain **)gf_alloc(GF_MEMORY_OTHER, (round->count + 1) * sizeof(void *));
    uint32_t *places = gf_alloc(GF_MEMORY_OTHER, (round->count + keys_count + 1) * sizeof(*places));
    uint32_t *counts = keys_count_by_party(round, key_parties, keys_count);
    struct gf_merge_input input = {.kind = call->command->merge,
                                   .replies = replies,
                                   .key_parts = places + round->count,
                                   .keys_count = keys_count,
                                   .seed = gf_worker_seed(round->hold->worker)};
    struct gf_bytes first = {0};
    struct gf_reply reply;
    bool is_whole = true;

    for (uint32_t i = 0; i < round->count; i++) {
        struct gf_bytes part =
            round->parties[i]->is_asked ? gf_party_reply(round->parties[i]) : GF_BYTES("");

        if (!round->parties[i]->is_asked)
            continue;
        first = first.size > 0 ? first : part;
        is_whole &= part_fits(input.kind, part, first, counts[i]);
        round->parties[i]->is_confirmed = true;
        gf_chain_append(&chains[i], part);
        places[i] = input.replies_count;
        replies[input.replies_count++] = &chains[i];
    }
    for (uint32_t i = 0; i < keys_count; i++)
        places[round->count + i] = places[key_parties[i]->index];
    gf_caller_reply(&call->caller, &reply, call->reply);
    if (is_whole && input.replies_count > 0)
        gf_merge(&reply, &input);
    for (uint32_t i = 0; i < round->count; i++)
        gf_chain_clear(&chains[i]);
    gf_free(GF_MEMORY_OTHER, chains);
    gf_free(GF_MEMORY_OTHER, (void *)replies);
    gf_free(GF_MEMORY_OTHER, places);
    gf_free(GF_MEMORY_OTHER, counts);
    return is_whole && input.replies_count > 0;
}

static void words_put(struct gf_chain *part, const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 0; part && i < count; i++)
        gf_resp_put_word(part, words[i]);
}

/* Each party gets the words in front of the first key, and then its own keys with their arguments.
 * Returns the party of each key; the caller frees that. */
static struct gf_party **parts_send(struct gf_coordinator *c, const struct gf_call *call,
                                    const struct gf_keys *keys)
{
    struct gf_party **parties =
        (struct gf_party **)gf_alloc(GF_MEMORY_OTHER, keys->count * sizeof(void *));
    struct gf_chain **parts =
        (struct gf_chain **)gf_alloc_zero(GF_MEMORY_OTHER, c->round.count * sizeof(void *));
    uint32_t first = (uint32_t)call->command->key_first;
    uint32_t step = (uint32_t)call->command->key_step;
    uint32_t *counts;

    for (uint32_t i = 0; i < keys->count; i++)
        parties[i] = gf_coordinator_party(c, call->words[keys->indexes[i]]);
    counts = keys_count_by_party(&c->round, parties, keys->count);
    for (uint32_t at = 0; at < c->round.count; at++) {
        c->round.parties[at]->is_asked = counts[at] > 0;
        if (counts[at] > 0)
            parts[at] =
                gf_coordinator_send_head(c, c->round.parties[at], call, first + counts[at] * step);
        words_put(parts[at], call->words, first);
    }
    for (uint32_t i = 0; i < keys->count; i++)
        words_put(parts[parties[i]->index], call->words + keys->indexes[i], step);
    gf_free(GF_MEMORY_OTHER, counts);
    gf_free(GF_MEMORY_OTHER, (void *)parts);
    return parties;
}

/* A command whose parts are sent. */
struct split {
    struct gf_party **parties; /* of each key; owned */
    uint32_t keys_count;
    struct gf_party *only; /* instead, if it has one key */
};

static struct split split_send(struct gf_coordinator *c, const struct gf_call *call)
{
    struct split split = {0};
    struct gf_keys keys;

    if (gf_command_has_one_key(call->command)) {
        split.only = gf_coordinator_party(c, call->words[call->command->key_first]);
        gf_coordinator_send(c, split.only, call, call->words, call->words_count);
        return split;
    }
    gf_keys_init(&keys, call->command, call->words, call->words_count);
    split.parties = parts_send(c, call, &keys);
    split.keys_count = keys.count;
    gf_keys_deinit(&keys);
    return split;
}

static void reply_take(struct gf_coordinator *c, struct gf_party *party, const struct gf_call *call)
{
    struct gf_bytes reply = gf_coordinator_reply(c, party);

    if (reply.size > 0)
        gf_call_reply_with(call, reply);
}

static void split_merge(struct gf_coordinator *c, const struct gf_call *call, struct split split)
{
    for (uint32_t i = 0; i < c->round.count; i++)
        c->round.parties[i]->is_asked = false;
    for (uint32_t i = 0; i < split.keys_count; i++)
        split.parties[i]->is_asked = true;
    if (!gf_calls_merge(&c->round, call, split.parties, split.keys_count))
        (void)gf_coordinator_fail(c, GF_TXN_LOST);
}

void gf_calls_split(struct gf_coordinator *c, const struct gf_call *calls, uint32_t count)
{
    struct split *splits;

    if (count == 0)
        return;
    splits = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*splits));
    for (uint32_t i = 0; i < count; i++)
        splits[i] = split_send(c, &calls[i]);
    (void)gf_coordinator_await(c);
    for (uint32_t i = 0; i < count; i++) {
        if (splits[i].only)
            reply_take(c, splits[i].only, &calls[i]);
        else if (c->failure == GF_TXN_GO)
            split_merge(c, &calls[i], splits[i]);
        gf_free(GF_MEMORY_OTHER, (void *)splits[i].parties);
    }
    gf_free(GF_MEMORY_OTHER, splits);
}

/* ---- commands -------------------------------------------------------------------------------- */

static bool may_run(struct gf_coordinator *c, const struct gf_call *call)
{
    if (c->batch->run)
        (void)gf_coordinator_fail(c, gf_eval_before_call(c->batch->run, call));
    return c->failure == GF_TXN_GO;
}

static void learn_roaming(const struct gf_batch *batch)
{
    if (batch->run)
        gf_eval_learn(batch->run->script, GF_HABIT_ROAMS);
}

static void run_on_party(struct gf_coordinator *c, struct gf_party *party,
                         const struct gf_call *call)
{
    gf_coordinator_send(c, party, call, call->words, call->words_count);
    (void)gf_coordinator_await(c);
    reply_take(c, party, call);
}

static bool has_cursor(const struct gf_call *call)
{
    return (call->command->flags & GF_CURSOR) || (call->command->traits & GF_ROUTED_ONLY);
}

static bool counts_own_keys(const struct gf_call *call)
{
    return (call->command->traits & GF_COUNTS_KEYS) != 0;
}

static bool needs_all_keys(const struct gf_call *call)
{
    return (call->command->flags & GF_ALL_KEYS) || has_cursor(call) || counts_own_keys(call);
}

/* One stop of a SCAN runs on the node of its cursor; any node can refuse a wrong cursor. A read on
 * a core's port runs on that core's node. */
static void run_on_all(struct gf_coordinator *c, const struct gf_call *call)
{
    struct gf_worker *worker = c->batch->hold.worker;
    bool is_own = gf_caller_walks_one_core(&call->caller, call->command);
    bool has_one_stop = is_own || has_cursor(call);
    uint32_t partition = 0;
    struct gf_party *scanner = NULL;

    learn_roaming(c->batch);
    if (!gf_node_locks_want_all(c) || !may_run(c, call))
        return;
    if (call->command->flags & GF_CURSOR)
        (void)gf_walk_partition_of(worker, call->words[1], &partition);
    else if (has_cursor(call))
        partition = gf_hold_key_of(worker, call->words[1]).partition;
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];
        uint16_t node = party == c->own ? worker->directory->self : party->node;

        party->is_asked = party == c->own || (party->has_begun && !party->is_token);
        if (party->is_asked &&
            node == (is_own ? worker->directory->self
                            : worker->directory->map.partitions[partition].owner))
            scanner = party;
        if (party->is_asked && !has_one_stop)
            gf_coordinator_send(c, party, call, call->words, call->words_count);
    }
    if (has_one_stop && scanner)
        run_on_party(c, scanner, call);
    else if (has_one_stop || !gf_coordinator_await(c) || !gf_calls_merge(&c->round, call, NULL, 0))
        (void)gf_coordinator_fail(c, GF_TXN_LOST);
}

/* A transaction that has not locked its node at its start may want further keys. Their partitions
 * could be on the way to this node, so it locks all nodes, which ends the moves first. */
static void run_here(struct gf_coordinator *c, const struct gf_call *call)
{
    learn_roaming(c->batch);
    if ((c->here || (gf_node_locks_want_all(c) && gf_node_locks_want_here(c))) && may_run(c, call))
        run_on_party(c, c->here, call);
}

/* The only party of the command's keys; or NULL. */
static struct gf_party *party_of_all(const struct gf_coordinator *c, const struct gf_call *call,
                                     const struct gf_keys *keys)
{
    struct gf_party *party = gf_coordinator_party(c, call->words[keys->indexes[0]]);

    for (uint32_t i = 1; i < keys->count; i++) {
        if (gf_coordinator_party(c, call->words[keys->indexes[i]]) != party)
            return NULL;
    }
    return party;
}

static bool finds_more(const struct gf_call *call)
{
    return call->command->finds_more && call->command->finds_more(call->words, call->words_count);
}

/* Of a queued command that runs on one node; otherwise NULL. */
static struct gf_party *party_of_queued(const struct gf_coordinator *c, const struct gf_call *call)
{
    struct gf_party *party;
    struct gf_keys keys;

    if ((call->command->flags & GF_HOME) || needs_all_keys(call) || finds_more(call) ||
        gf_command_may_call(call->command, call->words, call->words_count))
        return NULL;
    gf_keys_init(&keys, call->command, call->words, call->words_count);
    party = keys.count > 0 ? party_of_all(c, call, &keys) : NULL;
    gf_keys_deinit(&keys);
    return party;
}

/* This command takes those behind it along, up to a guard: only its reply decides what runs. */
static void queued_send(struct gf_coordinator *c, struct gf_call call)
{
    const struct gf_transaction *transaction = c->batch->job->transaction;
    size_t size = 0;

    while (transaction->commands[c->queued_index].words != call.words)
        c->queued_index++;
    while (c->queued_index < transaction->commands_count && c->ahead_count < AHEAD_COUNT_MAX &&
           size < AHEAD_SIZE_MAX) {
        const struct gf_queued *queued = &transaction->commands[c->queued_index];
        struct gf_party *party;

        call.command = queued->command;
        call.words = queued->words;
        call.words_count = queued->words_count;
        party = party_of_queued(c, &call);
        if (!party)
            break;
        gf_coordinator_send(c, party, &call, call.words, call.words_count);
        size += gf_words_size(call.words, call.words_count);
        c->queued_index++;
        c->ahead_count++;
        if (call.command->traits & GF_GUARDS)
            break;
    }
    (void)gf_coordinator_await(c);
}

static void run_queued(struct gf_coordinator *c, struct gf_party *party, const struct gf_call *call)
{
    if (c->ahead_count == 0)
        queued_send(c, *call);
    GF_ASSERT(c->ahead_count > 0);
    c->ahead_count--;
    reply_take(c, party, call);
}

/* A key in the partition of a script's hash tag counts as declared, as on one node. */
static void keys_note(const struct gf_coordinator *c, const struct gf_hold_key *places,
                      uint32_t count)
{
    const struct gf_eval_run *run = c->batch->run;

    for (uint32_t i = 0; run && i < count; i++) {
        if (!gf_touched_find(&c->keys, places[i].hash) &&
            !gf_touched_find(&c->batch->hold.touched, places[i].hash) &&
            !(run->script->tagged && places[i].partition == run->partition))
            learn_roaming(c->batch);
    }
}

/* As on one node, a script is refused for memory only until it, or its EXEC, has written. */
static bool must_ask_for_room(const struct gf_coordinator *c, const struct gf_call *call)
{
    const struct gf_eval_run *run = c->batch->run;

    return run && !run->wrote && !c->is_admitted && (call->command->flags & GF_GROWS) &&
           !(run->script->program->flags & GF_SCRIPT_ALLOW_OOM);
}

/* false: the call has its error. */
static bool nodes_have_room(struct gf_coordinator *c, const struct gf_call *call,
                            const struct gf_keys *keys)
{
    bool has_room = true;

    for (uint32_t i = 0; i < c->round.count; i++)
        c->round.parties[i]->is_asked = false;
    for (uint32_t i = 0; i < keys->count; i++) {
        struct gf_party *party = gf_coordinator_party(c, call->words[keys->indexes[i]]);

        if (!party->is_asked)
            gf_resp_put_request(gf_party_request(party), &GF_BYTES("@room"), 1);
        party->is_asked = true;
    }
    (void)gf_coordinator_await(c);
    for (uint32_t i = 0; i < c->round.count && has_room; i++) {
        struct gf_bytes reply = c->round.parties[i]->is_asked
                                    ? gf_coordinator_reply(c, c->round.parties[i])
                                    : GF_BYTES("");

        has_room = !gf_resp_is(reply, '-');
        if (!has_room)
            gf_call_reply_with(call, reply);
    }
    return has_room;
}

static void run_on_keys(struct gf_coordinator *c, const struct gf_call *call,
                        const struct gf_keys *keys, const struct gf_hold_key *places)
{
    struct gf_party *party;

    keys_note(c, places, keys->count);
    if (finds_more(call))
        learn_roaming(c->batch);
    c->needs_room =
        !c->batch->run && !c->batch->job->transaction && (call->command->flags & GF_GROWS);
    if (!gf_node_locks_want(c, places, keys->count) ||
        (must_ask_for_room(c, call) && !nodes_have_room(c, call, keys)) || !may_run(c, call))
        return;
    c->needs_room = false;
    party = c->wait || finds_more(call) ? NULL : party_of_all(c, call, keys);
    if (party && c->batch->job->transaction && !c->batch->run && !call->in_compound)
        run_queued(c, party, call);
    else if (party)
        run_on_party(c, party, call);
    else if (gf_command_is_sum(call->command))
        gf_calls_split(c, call, 1);
    else if (!gf_sequence_run(c, call, keys))
        gf_copies_run(c, call, keys);
}

/* Once a script has left its node, its calls there are steps too, so that they can be undone. */
static bool is_all_own(struct gf_batch *batch, const struct gf_call *call,
                       const struct gf_hold_key *places, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (batch->coordinator || !gf_node_locks_is_own(batch, places[i]))
            return false;
    }
    return !needs_all_keys(call) && !(count > 0 && finds_more(call));
}

/* For a script that has begun on this node alone. Its hold keeps no undo records, and no node sees
 * a deadlock that spans several. So it begins again over nodes if it can, and is impatient if
 * not. */
static struct gf_coordinator *coordinator_of(struct gf_batch *batch)
{
    struct gf_hold *hold = &batch->hold;

    if (batch->coordinator)
        return batch->coordinator;
    hold->stuck_ns_max = gf_directory_timeouts_ns(hold->worker, GF_DEADLOCK_TIMEOUTS);
    (void)gf_coordinator_begin(batch, true);
    if (hold->may_restart) {
        batch->job->is_over_nodes = true;
        (void)gf_coordinator_fail(batch->coordinator, GF_TXN_RESTART);
    }
    return batch->coordinator;
}

/* Other nodes know a renamed command by its own name. A client's requests have that already. */
static void run_by_own_name(struct gf_coordinator *c, struct gf_call call,
                            const struct gf_keys *keys, const struct gf_hold_key *places)
{
    const struct gf_registry *registry = c->batch->hold.worker->plugins->registry;
    const struct gf_command *named = c->batch->run && !call.in_compound
                                         ? gf_registry_find_public(registry, call.words[0])
                                         : NULL;
    size_t size = call.words_count * sizeof(*call.words);
    struct gf_bytes *words = NULL;

    if (named && !gf_bytes_is(call.words[0], named->name)) {
        call.words = words = memcpy(gf_alloc(GF_MEMORY_OTHER, size), call.words, size);
        words[0] = gf_bytes_of(named->name);
    }
    if (counts_own_keys(&call))
        run_here(c, &call);
    else if (needs_all_keys(&call))
        run_on_all(c, &call);
    else
        run_on_keys(c, &call, keys, places);
    gf_free(GF_MEMORY_OTHER, words);
}

/* An EXEC that holds nothing is in nobody's way. */
static bool counts_without_locks(const struct gf_batch *batch)
{
    return !batch->run && !batch->coordinator->has_token && batch->coordinator->keys.count == 0;
}

bool gf_calls_on_keys(struct gf_batch *batch, struct gf_call *call,
                      enum gf_txn_verdict *ret_verdict)
{
    struct gf_hold_key inside[GF_KEYS_INSIDE];
    struct gf_hold_key *places = inside;
    struct gf_coordinator *c = NULL;
    struct gf_keys keys;

    if (counts_own_keys(call) && counts_without_locks(batch))
        return false;
    gf_keys_init(&keys, call->command, call->words, call->words_count);
    if (keys.count > GF_KEYS_INSIDE)
        places = gf_alloc(GF_MEMORY_OTHER, keys.count * sizeof(*places));
    for (uint32_t i = 0; i < keys.count; i++)
        places[i] = gf_hold_key_of(batch->hold.worker, call->words[keys.indexes[i]]);
    if (!is_all_own(batch, call, places, keys.count)) {
        const struct gf_core *core = batch->hold.worker->core;
        uint64_t began_ns = core->now_ns;

        c = coordinator_of(batch);
        run_by_own_name(c, *call, &keys, places);
        call->duration_ns = core->now_ns - began_ns + 1; /* 0 would mean "not timed" */
        /* An EXEC goes on to its end, where the failure replaces its reply. */
        *ret_verdict = batch->job->transaction && !batch->run ? GF_TXN_GO : c->failure;
    }
    if (places != inside)
        gf_free(GF_MEMORY_OTHER, places);
    gf_keys_deinit(&keys);
    return c != NULL;
}
