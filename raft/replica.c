/* One group in a cluster: checks its messages, and acts on what the library decides. */
#include "raft/replica.h"

#include "raft/consensus.h"
#include "raft/election.h"
#include "raft/feed.h"
#include "raft/lane_state.h"
#include "raft/play.h"
#include "raft/recovery.h"
#include "raft/seating.h"
#include "raft/serve.h"
#include "raft/wal.h"
#include "raft/wish.h"

#define TELL_NS 5000000u  /* a commit waits so long for an entry to carry it to the followers */
#define SPARE_PART 256u   /* of the tail is kept anyway: after a failover, a follower may need it */
#define BASES_HELD_MAX 2u /* rewrites whose files wait for a slow reader */
#define COMPLAINT_NS 200000000u /* a complaint lasts this much longer than an election timeout */

/* ---- sending --------------------------------------------------------------------------------- */

bool gf_replica_is_mute(const struct gf_replica *replica)
{
    return replica->history.state_batch > gf_wal_durable(replica->set->wal);
}

/* A request for a vote in this term, or a vote that is given. Neither is ever repeated. */
static bool is_ballot(const struct gf_replica *replica, const struct gf_rpc *message)
{
    if (message->term != replica->history.term || (message->kind & GF_VOTE_PRE))
        return false;
    return message->type == GF_RPC_CANVASS ||
           (message->type == GF_RPC_VOTE && (message->kind & GF_VOTE_GRANTED));
}

/* Only one message is held: a ballot, or else the last. All that is lost this way is repeated. */
void gf_replica_send(struct gf_replica *replica, uint32_t seat, struct gf_rpc message)
{
    struct gf_follower *follower = &replica->followers[seat];

    if (!follower->lane)
        return;
    if (replica->quiet.is_quiet)
        gf_quiet_wake(replica);
    message.group = replica->history.group;
    if (gf_replica_is_mute(replica)) {
        if (!is_ballot(replica, &follower->held))
            follower->held = message;
        replica->holds = true;
    } else {
        gf_lane_send(follower->lane, &message, NULL);
    }
}

static void held_send(struct gf_replica *replica)
{
    replica->holds = false;
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        struct gf_follower *follower = &replica->followers[seat];

        if (follower->held.type != GF_RPC_NONE)
            gf_replica_send(replica, seat, follower->held);
        follower->held.type = GF_RPC_NONE;
    }
}

void gf_replica_submit(struct gf_replica *replica, struct gf_kept *entry)
{
    GF_ASSERT(replica->leads);
    gf_quiet_wake(replica);
    gf_feed_count(replica, entry->size);
    gf_consensus_submit(replica, entry);
    gf_kept_release(entry);
    gf_feed_send(replica);
}

void gf_replica_append(struct gf_replica *replica, uint8_t kind, struct gf_bytes payload)
{
    gf_replica_submit(replica, gf_kept_copy(kind, replica->history.term, payload));
}

/* ---- consequences ---------------------------------------------------------------------------- */

/* A reader that is left behind has to begin again, so the base waits for it, within limits. */
static void base_move(struct gf_replica *replica)
{
    struct gf_group_history *history = &replica->history;
    uint64_t sent = gf_feed_sent(replica);
    uint64_t read_index = replica->played < sent ? replica->played : sent;

    if (read_index < history->next_base.index && history->bases_passed <= BASES_HELD_MAX &&
        !replica->set->needs_room && !replica->set->is_halted && !gf_wal_is_full(history->wal))
        return;
    gf_history_rebase(history);
    if (replica->played < history->base.index)
        gf_play_wipe(replica);
    gf_replicas_release_files(replica->set);
    gf_replicas_flush(replica->set);
}

void gf_replica_tidy(struct gf_replica *replica)
{
    const struct gf_replicas *set = replica->set;
    struct gf_group_history *history = &replica->history;
    size_t share = set->course.tail_size / set->groups_count;
    uint64_t acked = gf_feed_acked(replica);

    if (history->bases_passed > 0)
        base_move(replica);
    /* Sent is not enough: the first entry that a follower lacks tells how far behind it is
     * (gf_feed_is_close, gf_replicas_copies). */
    gf_history_trim(history, replica->played < acked ? replica->played : acked, share / SPARE_PART);
    if (set->kept_size > set->course.tail_size)
        gf_history_trim(history, UINT64_MAX, share);
}

static void role_change(struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;

    replica->leads = !replica->leads;
    replica->lacks_quorum = false;
    replica->answered = 0;
    replica->set->tenure += replica->serves || !replica->set->options.is_spread;
    gf_serve_give_up(replica);
    gf_election_set_leader(replica, replica->leads ? replica->set->seat : GF_NO_SEAT);
    if (!replica->leads)
        return;
    gf_seating_follow(replica);
    gf_feed_begin(replica);
    if (gf_history_term_of(history, history->last_index) != history->term)
        gf_replica_append(replica, GF_ENTRY_BARRIER, GF_BYTES(""));
    replica->leader_commit = history->last_index;
}

/* The role comes first: an index that another leader has committed must settle nothing. */
void gf_replica_update(struct gf_replica *replica)
{
    struct gf_replicas *set = replica->set;
    uint64_t commit_index = gf_consensus_commit_index(replica);

    if (GF_UNLIKELY(gf_consensus_leads(replica) != replica->leads))
        role_change(replica);
    if (GF_UNLIKELY(replica->seated_index != replica->history.members_index))
        gf_seating_follow(replica);
    if (commit_index <= replica->history.commit_index)
        return;
    gf_history_commit(&replica->history, commit_index);
    gf_consensus_committed(replica);
    if (GF_UNLIKELY(gf_consensus_leads(replica) != replica->leads)) /* it is no member any more */
        role_change(replica);
    if (replica->leads && gf_timer_is_idle(&set->teller))
        gf_timer_start(set->core, &set->teller, TELL_NS);
    if (replica->serves)
        gf_serve_committed(replica);
    else
        gf_play_offer(replica);
    gf_replica_tidy(replica);
}

void gf_replica_durable(struct gf_replica *replica)
{
    if (replica->holds && !gf_replica_is_mute(replica))
        held_send(replica);
    if (!gf_history_persist(&replica->history))
        return;
    gf_consensus_persisted(replica);
    gf_replica_update(replica);
}

/* ---- receiving ------------------------------------------------------------------------------- */

static const char *reset_receive(struct gf_replica *replica, uint64_t peer,
                                 const struct gf_rpc *message, const struct gf_kept *payload)
{
    const struct gf_group_history *history = &replica->history;
    struct gf_base base = {.index = message->index, .term = message->index_term};

    if (!gf_members_parse_exact(gf_kept_payload(payload), &base.members) ||
        (base.members.voters_count == 1 &&
         gf_members_votes(&base.members, replica->set->options.id)))
        return "it has sent a list of members that cannot be";
    if (gf_history_term_of(history, base.index) != base.term) {
        gf_consensus_reset(replica, &base);
        gf_play_wipe(replica);
        gf_replicas_release_files(replica->set);
    }
    gf_consensus_append(replica, peer, message, NULL);
    return NULL;
}

/* ENTRY, HEARTBEAT, COMMIT or RESET of this term. */
static const char *log_receive(struct gf_replica *replica, uint32_t seat, struct gf_rpc message,
                               struct gf_kept *payload)
{
    const struct gf_group_history *history = &replica->history;
    uint64_t peer = replica->followers[seat].id;
    struct gf_members members;

    if (replica->leads)
        return "it claims to lead in this node's term";
    /* It may have dropped what the leader has sent, also before it has acknowledged that. */
    if (history->last_index < history->floor &&
        (history->last_index < message.match ||
         (message.type == GF_RPC_HEARTBEAT && history->last_index == 1)))
        gf_replica_send(replica, seat,
                        (struct gf_rpc){.type = GF_RPC_DROPPED, .term = message.term});
    if (message.match > history->last_index) {
        replica->set->is_stale |= history->last_index >= history->floor;
        return NULL;
    }
    if (GF_UNLIKELY(replica->is_unsound) && replica->leader != seat) /* before it can rewrite */
        gf_replica_send(replica, seat,
                        (struct gf_rpc){.type = GF_RPC_REWRITE, .term = message.term});
    gf_election_set_leader(replica, seat);
    replica->followed = peer;
    replica->leader_commit = message.commit;
    replica->heard_commit = message.commit;
    /* Committed entries are the same everywhere. The library would let its commit index fall. */
    if (message.index < history->commit_index) {
        message.index = history->commit_index;
        message.index_term = gf_history_term_of(history, message.index);
        payload = NULL;
    }
    if (message.index == history->commit_index &&
        message.index_term != gf_history_term_of(history, message.index))
        return "its log differs from entries that are committed";
    if (payload && message.type == GF_RPC_RESET)
        return reset_receive(replica, peer, &message, payload);
    if (payload && payload->kind == GF_ENTRY_MEMBERS &&
        !gf_members_parse_exact(gf_kept_payload(payload), &members))
        return "it has sent a list of members that does not read";
    gf_consensus_append(replica, peer, &message, payload);
    return NULL;
}

/* ACK or REJECT of this term. */
static const char *answer_receive(struct gf_replica *replica, uint32_t seat,
                                  const struct gf_rpc *message)
{
    if (!replica->leads ||
        (gf_replicas_have_wishes(&replica->set->options) &&
         !gf_members_has(&replica->history.members, replica->followers[seat].id)))
        return NULL;
    if (message->index > replica->history.last_index)
        return "it acknowledges entries that do not exist";
    gf_feed_answered(replica, seat, message);
    gf_replica_update(replica);
    if (GF_UNLIKELY(replica->is_changing) && replica->leads)
        gf_wish_change_members(replica);
    if (replica->leads)
        gf_election_hand_over(replica);
    return NULL;
}

void gf_replica_want_rewrite(struct gf_replica *replica, uint64_t base_index)
{
    if (!replica->leads || base_index < replica->history.next_base.index)
        return;
    gf_quiet_wake(replica);
    replica->set->rewrite_asked = true;
    replica->asked_base = replica->history.next_base.index;
}

static void complaint_receive(struct gf_replica *replica, struct gf_follower *follower)
{
    struct gf_replicas *set = replica->set;

    follower->complaint_end_ns = set->complaint_end_ns =
        set->core->now_ns + COMPLAINT_NS + set->options.election_timeout_ms * UINT64_C(1000000);
}

static void confirm_receive(struct gf_replica *replica, struct gf_follower *follower,
                            const struct gf_rpc *message)
{
    if (message->index & GF_RPC_OPINION) {
        follower->opinion = message->index & ~GF_RPC_OPINION;
        follower->opinion_term = message->term;
    } else {
        gf_serve_confirmed(replica, follower->id, message->index);
    }
}

static const char *current_receive(struct gf_replica *replica, uint32_t seat,
                                   const struct gf_rpc *message, struct gf_kept *payload)
{
    struct gf_follower *follower = &replica->followers[seat];

    switch (message->type) {
    case GF_RPC_ENTRY:
    case GF_RPC_HEARTBEAT:
    case GF_RPC_COMMIT:
    case GF_RPC_RESET:
        return log_receive(replica, seat, *message, payload);
    case GF_RPC_ACK:
    case GF_RPC_REJECT:
        return answer_receive(replica, seat, message);
    case GF_RPC_TAKE_OVER:
        gf_consensus_take_over(replica, follower->id, message);
        break;
    case GF_RPC_QUESTION:
        gf_replica_send(replica, seat,
                        (struct gf_rpc){.type = GF_RPC_CONFIRM,
                                        .term = message->term,
                                        .index = message->index});
        break;
    case GF_RPC_CONFIRM:
        confirm_receive(replica, follower, message);
        break;
    case GF_RPC_REWRITE:
        if (message->index == 0)
            complaint_receive(replica, follower);
        else
            gf_replica_want_rewrite(replica, message->index);
        break;
    case GF_RPC_VOTE:
        gf_consensus_voted(replica, follower->id, message);
        break;
    case GF_RPC_READY:
        follower->ready_tick = replica->set->tick;
        break;
    case GF_RPC_DROPPED:
        follower->next = follower->match = 0;
        break;
    case GF_RPC_CANVASS:
    case GF_RPC_CREDIT:
    case GF_RPC_POLL:
    case GF_RPC_POLLED:
    case GF_RPC_NEED:
    case GF_RPC_VITALS:
    case GF_RPC_QUIET:
    case GF_RPC_WAKE:
    case GF_RPC_NONE:
    case GF_RPC_TYPES_END:
        break;
    }
    return NULL;
}

const char *gf_replica_receive(struct gf_replica *replica, struct gf_lane *lane,
                               const struct gf_rpc *message, struct gf_kept *payload)
{
    const char *wrong = NULL;
    uint32_t seat;
    uint64_t term;

    if (gf_quiet_receive(replica, lane, message))
        return NULL;
    if (GF_UNLIKELY(message->term > replica->history.term))
        gf_recovery_meet(replica, message->term);
    seat = gf_seating_admit(replica, lane);
    term = replica->history.term;
    if (seat == GF_NO_SEAT)
        return NULL;
    replica->followers[seat].heard_tick = replica->set->tick;
    if (message->type == GF_RPC_CANVASS) {
        gf_election_canvassed(replica, lane->peer, message);
    } else if (message->type == GF_RPC_VOTE && (message->kind & GF_VOTE_PRE)) {
        gf_consensus_voted(replica, lane->peer, message); /* its term is none yet */
    } else if (message->term < term) {
        if (message->type == GF_RPC_HEARTBEAT || message->type == GF_RPC_QUESTION)
            gf_replica_send(replica, seat, (struct gf_rpc){.type = GF_RPC_REJECT, .term = term});
    } else {
        if (message->term > term) {
            gf_consensus_learn_term(replica, message->term);
            gf_replica_update(replica);
            gf_election_set_leader(replica, GF_NO_SEAT);
        }
        if (replica->followers[seat].lane == lane) /* a member may have taken the seat */
            wrong = current_receive(replica, seat, message, payload);
    }
    gf_replica_update(replica);
    return wrong;
}
