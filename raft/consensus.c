/* Events into the library, and its results out. See consensus.h.
 *
 * The library is built without its assertions. Callers have checked everything that a peer says.
 */
#include "raft/consensus.h"

#include <raft.h>

#include "core/alloc.h"
#include "raft/poll.h"
#include "raft/seating.h"
#include "raft/step.h"

/* The library's clock stands still, except that it jumps this far when a timer is to run out. */
#define JUMP_MS 10000u
#define SNAPSHOT_ENTRIES 65536u /* it counts the entries behind a snapshot in 32 bits */
#define VOTE_VERSION 2          /* of its messages; the first that knows of pre-votes */

static struct raft_configuration configuration_of(const struct gf_members *members)
{
    char bytes[GF_MEMBERS_SIZE_MAX];
    struct raft_buffer payload = {.base = bytes, .len = gf_members_format(members, bytes).size};
    struct raft_configuration configuration;
    int error = raft_configuration_decode(&payload, &configuration);

    GF_ASSERT(error == 0);
    return configuration;
}

/* To the library, all committed entries are a snapshot. It takes the configuration. */
static struct raft_snapshot_metadata snapshot_of(const struct gf_group_history *history)
{
    return (struct raft_snapshot_metadata){
        .index = history->commit_index,
        .term = gf_history_term_of(history, history->commit_index),
        .configuration = configuration_of(&history->committed_members),
        .configuration_index = history->commit_index,
    };
}

static struct raft_entry entry_of(struct gf_kept *entry)
{
    return (struct raft_entry){
        .term = entry->term,
        .type = (enum raft_entry_type)(entry->kind & GF_KIND_MASK),
        .buf = {.base = entry->data, .len = entry->size},
    };
}

/* ---- one step -------------------------------------------------------------------------------- */

static void message_send(struct gf_replica *replica, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    const struct raft_request_vote *canvass = &message->request_vote;
    const struct raft_request_vote_result *vote = &message->request_vote_result;
    uint32_t seat = gf_seating_find(replica, message->server_id);
    struct gf_rpc rpc = {0};

    if (seat == GF_NO_SEAT)
        return;
    if (message->type == RAFT_APPEND_ENTRIES_RESULT) {
        rpc.type = result->rejected ? GF_RPC_REJECT : GF_RPC_ACK;
        rpc.term = result->term;
        rpc.index = result->rejected ? replica->history.commit_index : result->last_log_index;
    } else if (message->type == RAFT_REQUEST_VOTE) {
        rpc.type = GF_RPC_CANVASS;
        rpc.kind = canvass->pre_vote ? GF_VOTE_PRE : canvass->disrupt_leader ? GF_VOTE_INVITED : 0;
        rpc.term = canvass->term;
        rpc.index = canvass->last_log_index;
        rpc.index_term = canvass->last_log_term;
    } else if (message->type == RAFT_REQUEST_VOTE_RESULT) {
        rpc.type = GF_RPC_VOTE;
        rpc.kind = (vote->pre_vote ? GF_VOTE_PRE : 0) | (vote->vote_granted ? GF_VOTE_GRANTED : 0);
        rpc.term = vote->term;
    } else {
        return;
    }
    gf_replica_send(replica, seat, rpc);
}

static void messages_send(struct gf_replica *replica, const struct raft_update *update)
{
    for (unsigned i = 0; i < update->messages.n; i++)
        message_send(replica, &update->messages.batch[i]);
}

static void entry_write(struct gf_replica *replica, uint64_t index, struct gf_kept *entry)
{
    struct gf_group_history *history = &replica->history;
    bool truncates = index <= history->last_index;

    if (truncates)
        gf_history_truncate(history, index);
    GF_ASSERT(index == history->last_index + 1);
    entry->tick = replica->set->tick;
    gf_history_append(history, entry);
    gf_replicas_flush(replica->set);
    if (!truncates)
        return;
    /* The library goes back to the last members that it knew to be committed: maybe too far. */
    raft_configuration_close(&replica->raft->configuration);
    replica->raft->configuration = configuration_of(&history->members);
}

/* A new leader's first entry, when the library makes one. */
static void barrier_write(struct gf_replica *replica, const struct raft_update *update)
{
    struct gf_kept *barrier = gf_kept_copy(GF_ENTRY_BARRIER, replica->history.term, GF_BYTES(""));

    GF_ASSERT(update->entries.batch->type == RAFT_BARRIER);
    raft_free(update->entries.batch->buf.base);
    entry_write(replica, update->entries.index, barrier);
    gf_kept_release(barrier);
}

/* event->time is how far the clock jumps. entry: the one in the event; or NULL. */
static struct raft_update step(struct gf_replica *replica, struct raft_event *event,
                               struct gf_kept *entry)
{
    struct gf_group_history *history = &replica->history;
    struct raft *raft = replica->raft;
    uint64_t term = history->term;
    struct raft_update update;
    int error;

    GF_ASSERT(!replica->quiet.is_quiet);
    event->time += raft->now;
    error = raft_step(raft, event, &update);
    GF_ASSERT(error == 0);
    if (raft->current_term != history->term || raft->voted_for != history->vote) {
        gf_history_set_state(history, raft->current_term, raft->voted_for);
        gf_replicas_flush(replica->set);
    }
    if (GF_UNLIKELY(history->term != term) && replica->set->options.is_spread)
        gf_poll_tell_term(replica);
    if ((update.flags & (RAFT_UPDATE_ENTRIES)) && entry)
        entry_write(replica, update.entries.index, entry);
    else if (update.flags & (RAFT_UPDATE_ENTRIES))
        barrier_write(replica, &update);
    return update;
}

static struct raft_update receive(struct gf_replica *replica, uint64_t peer,
                                  struct raft_message *message, struct gf_kept *entry)
{
    struct raft_event event = {.type = RAFT_RECEIVE, .receive.message = message};

    message->server_id = peer;
    message->server_address = "";
    return step(replica, &event, entry);
}

static void receive_and_answer(struct gf_replica *replica, uint64_t peer,
                               struct raft_message *message)
{
    struct raft_update update = receive(replica, peer, message, NULL);

    messages_send(replica, &update);
}

/* ---- any role -------------------------------------------------------------------------------- */

void gf_consensus_open(struct gf_replica *replica)
{
    struct gf_group_history *history = &replica->history;
    struct raft_snapshot_metadata snapshot = snapshot_of(history);
    unsigned count = (unsigned)(history->last_index - history->commit_index);
    struct raft_entry *entries = gf_alloc(GF_MEMORY_LOG, (count + 1) * sizeof(*entries));
    struct raft_event event = {
        .type = RAFT_START,
        .start = {.term = history->term,
                  .voted_for = history->vote,
                  .metadata = &snapshot,
                  .start_index = history->commit_index + 1,
                  .entries = entries,
                  .n_entries = count},
    };

    for (unsigned i = 0; i < count; i++)
        entries[i] = entry_of(gf_history_find(history, history->commit_index + 1 + i));
    replica->raft = gf_step_create(replica->set->options.id);
    raft_set_election_timeout(replica->raft, JUMP_MS / 2);
    (void)step(replica, &event, NULL);
    gf_free(GF_MEMORY_LOG, entries);
    /* The library takes all entries of a start for durable, and a sole voter commits them. But a
     * start does not wait for a full disk, so the change of members that it made may not be. */
    (void)gf_history_persist(history);
    if (history->persisted_index < history->last_index) {
        replica->raft->last_stored = history->persisted_index;
        replica->raft->commit_index = history->commit_index;
    }
}

void gf_consensus_close(struct gf_replica *replica)
{
    gf_step_destroy(replica->raft);
    replica->raft = NULL;
}

bool gf_consensus_leads(const struct gf_replica *replica)
{
    return replica->raft->state == RAFT_LEADER;
}

bool gf_consensus_campaigns(const struct gf_replica *replica)
{
    return replica->raft->state == RAFT_CANDIDATE;
}

bool gf_consensus_counts_votes(const struct gf_replica *replica)
{
    return gf_consensus_campaigns(replica) && !replica->raft->candidate_state.in_pre_vote;
}

uint64_t gf_consensus_commit_index(const struct gf_replica *replica)
{
    return replica->raft->commit_index;
}

void gf_consensus_committed(struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;
    const struct raft *raft = replica->raft;

    if (history->members_index > history->commit_index)
        return;
    if (raft->configuration_uncommitted_index != 0) {
        struct raft_event event = {
            .type = RAFT_CONFIGURATION,
            .configuration = {.index = raft->configuration_uncommitted_index,
                              .conf = configuration_of(&history->members)},
        };

        (void)step(replica, &event, NULL);
    }
    if (history->commit_index - raft->trail.snapshot.index >= SNAPSHOT_ENTRIES) {
        struct raft_event event = {
            .type = RAFT_SNAPSHOT,
            .snapshot = {.metadata = snapshot_of(history), .trailing = SNAPSHOT_ENTRIES / 2},
        };

        (void)step(replica, &event, NULL);
    }
}

void gf_consensus_persisted(struct gf_replica *replica)
{
    struct raft_event event = {.type = RAFT_PERSISTED_ENTRIES,
                               .persisted_entries.index = replica->history.persisted_index};
    struct raft_update update;

    GF_ASSERT(!gf_consensus_campaigns(replica)); /* it campaigns only with everything on disk */
    update = step(replica, &event, NULL);
    messages_send(replica, &update);
}

/* The library has no event for this. A candidate with an empty log has the same effect. */
void gf_consensus_learn_term(struct gf_replica *replica, uint64_t term)
{
    struct raft_message message;

    if (term <= replica->history.term)
        return;
    gf_quiet_wake(replica);
    message.type = RAFT_REQUEST_VOTE;
    message.request_vote =
        (struct raft_request_vote){.version = VOTE_VERSION, .term = term, .disrupt_leader = true};
    (void)receive(replica, replica->set->options.id, &message, NULL);
}

/* ---- a leader -------------------------------------------------------------------------------- */

void gf_consensus_submit(struct gf_replica *replica, struct gf_kept *entry)
{
    struct raft_entry submitted = entry_of(entry);
    struct raft_event event = {.type = RAFT_SUBMIT, .submit = {.entries = &submitted, .n = 1}};

    (void)step(replica, &event, entry);
}

void gf_consensus_acked(struct gf_replica *replica, uint64_t peer, uint64_t index)
{
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES_RESULT,
        .append_entries_result = {.term = replica->history.term, .last_log_index = index},
    };

    (void)receive(replica, peer, &message, NULL);
}

void gf_consensus_check_quorum(struct gf_replica *replica)
{
    struct raft_event event = {.type = RAFT_TIMEOUT, .time = JUMP_MS};

    (void)step(replica, &event, NULL);
}

/* ---- a follower ------------------------------------------------------------------------------ */

void gf_consensus_append(struct gf_replica *replica, uint64_t peer, const struct gf_rpc *message,
                         struct gf_kept *entry)
{
    struct raft_entry appended = entry ? entry_of(entry) : (struct raft_entry){0};
    struct raft_message append = {
        .type = RAFT_APPEND_ENTRIES,
        .append_entries = {.term = message->term,
                           .prev_log_index = message->index,
                           .prev_log_term = message->index_term,
                           .leader_commit = message->commit,
                           .entries = &appended,
                           .n_entries = entry != NULL},
    };
    struct raft_update update = receive(replica, peer, &append, entry);

    if (message->type != GF_RPC_COMMIT)
        messages_send(replica, &update);
}

void gf_consensus_reset(struct gf_replica *replica, const struct gf_base *base)
{
    gf_consensus_close(replica);
    gf_history_reset(&replica->history, base);
    gf_consensus_open(replica);
    gf_replicas_flush(replica->set);
}

void gf_consensus_take_over(struct gf_replica *replica, uint64_t peer, const struct gf_rpc *message)
{
    struct raft_message invitation = {
        .type = RAFT_TIMEOUT_NOW,
        .timeout_now = {.term = message->term,
                        .last_log_index = message->index,
                        .last_log_term = message->index_term},
    };

    receive_and_answer(replica, peer, &invitation);
}

/* ---- elections ------------------------------------------------------------------------------- */

void gf_consensus_campaign(struct gf_replica *replica)
{
    struct raft_event event = {.type = RAFT_TIMEOUT, .time = JUMP_MS};
    struct raft_update update;

    if (gf_consensus_campaigns(replica)) { /* the library would skip the pre-vote this time */
        replica->raft->candidate_state.in_pre_vote = true;
        replica->raft->candidate_state.disrupt_leader = false;
    }
    update = step(replica, &event, NULL);
    messages_send(replica, &update);
}

static struct raft_server *learner_find_self(const struct raft *raft)
{
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        struct raft_server *server = &raft->configuration.servers[i];

        if (server->id == raft->id && server->role == RAFT_STANDBY)
            return server;
    }
    return NULL;
}

/* A candidate asks only those who vote according to its own log. A learner that is asked has missed
 * its promotion. The library would refuse, and the election might never end. */
void gf_consensus_canvassed(struct gf_replica *replica, uint64_t peer, const struct gf_rpc *message)
{
    struct raft_server *learner = learner_find_self(replica->raft);
    struct raft_message canvass = {
        .type = RAFT_REQUEST_VOTE,
        .request_vote = {.version = VOTE_VERSION,
                         .term = message->term,
                         .candidate_id = peer,
                         .last_log_index = message->index,
                         .last_log_term = message->index_term,
                         .disrupt_leader = true, /* election.c has looked for a leader */
                         .pre_vote = (message->kind & GF_VOTE_PRE) != 0},
    };

    if (learner)
        learner->role = RAFT_VOTER;
    receive_and_answer(replica, peer, &canvass);
    if (learner)
        learner->role = RAFT_STANDBY;
}

/* The library reads its state as a candidate's before it checks that it is one. */
void gf_consensus_voted(struct gf_replica *replica, uint64_t peer, const struct gf_rpc *message)
{
    bool is_pre_vote = (message->kind & GF_VOTE_PRE) != 0;
    struct raft_message vote = {
        .type = RAFT_REQUEST_VOTE_RESULT,
        .request_vote_result = {.version = VOTE_VERSION,
                                .term = message->term,
                                .vote_granted = (message->kind & GF_VOTE_GRANTED) != 0,
                                .pre_vote = is_pre_vote},
    };

    if (gf_consensus_campaigns(replica) && message->term == replica->history.term + is_pre_vote)
        receive_and_answer(replica, peer, &vote);
}
