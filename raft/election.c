/* The timers of elections. See election.h. */
#include "raft/election.h"

#include "raft/consensus.h"
#include "raft/recovery.h"
#include "raft/seating.h"
#include "raft/serve.h"
#include "raft/wish.h"

/* A follower votes for others a little before it would stand itself: ticks are not in phase. */
#define LOYAL_TICKS (GF_ELECTION_TICKS - 2)
#define RANK_TICKS 2u
#define DOUBLINGS_MAX 3u
#define WISH_TICKS (2 * GF_ELECTION_TICKS) /* for which the wanted leader stands alone */
#define PLEAS_MAX 3u     /* then the wanted leader counts as cut off from the actual one */
#define SUSPECT_TICKS 6u /* of silence, that a broken connection counts as */

/* Terms that pass without a leader may mean that votes take longer than an election, because disks
 * are slow. So the patience grows with them. */
static void patience_renew(struct gf_replica *replica)
{
    uint64_t terms = replica->history.term - replica->led_term;
    uint64_t doublings = terms / 2 < DOUBLINGS_MAX ? terms / 2 : DOUBLINGS_MAX;

    if (!replica->set->options.is_spread)
        replica->patience = GF_ELECTION_TICKS + RANK_TICKS * replica->set->course.rank;
    else if (replica->wish.leader == replica->set->options.id)
        replica->patience = GF_ELECTION_TICKS;
    else
        replica->patience = GF_ELECTION_TICKS + WISH_TICKS + RANK_TICKS * gf_wish_rank(replica);
    replica->patience <<= doublings;
}

static void leader_note(struct gf_replica *replica, uint32_t seat)
{
    if (replica->leader != seat && replica->set->options.changed)
        gf_replicas_defer(replica->set, replica->set->options.changed);
    if (replica->leader != seat)
        replica->pleas = 0;
    replica->leader = seat;
}

void gf_election_set_leader(struct gf_replica *replica, uint32_t seat)
{
    if (seat != GF_NO_SEAT || replica->led_term == 0)
        replica->led_term = replica->history.term;
    leader_note(replica, seat);
    replica->silence = 0;
    patience_renew(replica);
}

void gf_election_suspect(struct gf_replica *replica)
{
    if (replica->silence >= SUSPECT_TICKS)
        return;
    patience_renew(replica);
    replica->patience -= SUSPECT_TICKS;
    replica->silence = SUSPECT_TICKS;
}

void gf_election_resume(struct gf_replica *replica)
{
    gf_election_set_leader(replica, replica->leader);
    replica->answered = 0;
    if (replica->leads)
        return;
    replica->silence =
        (uint32_t)(replica->set->tick - replica->followers[replica->leader].heard_tick);
    GF_ASSERT(replica->silence < LOYAL_TICKS);
    replica->patience -= replica->silence;
}

/* It has dropped a log in which it had promised more than it holds now. */
static bool is_below_floor(const struct gf_replica *replica)
{
    return replica->history.last_index < replica->history.floor || gf_recovery_is_awaited(replica);
}

static void campaign(struct gf_replica *replica)
{
    patience_renew(replica);
    replica->patience += replica->set->jitter;
    if (!is_below_floor(replica))
        gf_consensus_campaign(replica);
}

static bool has_quorum(const struct gf_replica *replica)
{
    const struct gf_members *members = &replica->history.members;
    uint32_t count = gf_members_votes(members, replica->set->options.id);

    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++)
        count += (replica->answered >> seat & 1) &&
                 gf_members_votes(members, replica->followers[seat].id);
    return count > members->voters_count / 2;
}

void gf_election_answered(struct gf_replica *replica, uint32_t seat)
{
    const struct gf_follower *follower = &replica->followers[seat];

    replica->answered |= 1u << seat;
    replica->lacks_quorum = replica->lacks_quorum && !has_quorum(replica);
    gf_consensus_acked(replica, follower->id, follower->match);
}

/* Stepping down without a majority (thesis, section 6.2) is not needed for safety. It would lose
 * the entries that the owner has yet to append, so it waits until the owner gives up. */
static void leader_tick(struct gf_replica *replica)
{
    bool is_due = replica->silence % GF_ELECTION_TICKS == 0;

    if (is_due) {
        for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
            if (gf_quiet_peer_sleeps(replica, seat))
                gf_election_answered(replica, seat);
        }
        replica->lacks_quorum = !has_quorum(replica);
        replica->answered = 0;
    }
    if (replica->lacks_quorum ? !replica->serves || !gf_serve_is_in_office(replica->set) : is_due)
        gf_consensus_check_quorum(replica);
}

static bool may_stand(const struct gf_replicas *set)
{
    return !set->course.abstains && set->tick >= set->woken_tick + GF_ELECTION_TICKS;
}

void gf_election_tick(struct gf_replica *replica)
{
    replica->silence++;
    if (replica->leads) {
        leader_tick(replica);
        return;
    }
    if (replica->silence >= LOYAL_TICKS)
        leader_note(replica, GF_NO_SEAT);
    /* Time that the own disk takes for a vote does not count against the election. */
    if (gf_replica_is_mute(replica))
        return;
    if (replica->patience > 1)
        replica->patience--;
    else if (may_stand(replica->set))
        campaign(replica);
}

/* A pre-vote costs nothing, and is repeated. A real election gets its time. An owner that has an
 * heir does not stand: the heir may serve already, by a map that has not arrived here. */
void gf_election_claim(struct gf_replica *replica)
{
    if (replica->wish.heir == 0 && may_stand(replica->set) && !gf_replica_is_mute(replica) &&
        !gf_consensus_counts_votes(replica) && !replica->set->course.is_cut_off)
        campaign(replica);
}

static bool is_behind(const struct gf_rpc *candidate, const struct gf_group_history *history)
{
    uint64_t last_term = gf_history_term_of(history, history->last_index);

    return candidate->index_term < last_term ||
           (candidate->index_term == last_term && candidate->index < history->last_index);
}

/* A node that abstains does not repeat a campaign by itself, so one that has run out is over. */
static bool is_standing(const struct gf_replica *replica)
{
    return gf_consensus_campaigns(replica) && replica->patience > 1;
}

/* The wanted leader stands at each tick. If its log stays behind, it does not hear the actual one,
 * which may never learn of the wish. Then the followers stand, by rank, and the winner hands over.
 * Returns whether it is this one's turn. */
static bool plea_hear(struct gf_replica *replica, uint64_t peer, const struct gf_rpc *message)
{
    if (peer != replica->wish.leader || replica->leads || !is_behind(message, &replica->history))
        return false;
    replica->pleas = message->index == replica->plea_index ? replica->pleas + 1 : 0;
    replica->plea_index = message->index;
    return replica->pleas > PLEAS_MAX + gf_wish_rank(replica);
}

/* The wanted leader may be winning this term. A rival that went on to the next would depose it
 * once it serves. */
static bool backs_wanted(const struct gf_replica *replica, uint64_t peer)
{
    uint64_t wanted = replica->wish.leader;

    if (wanted == 0 || wanted == peer || replica->history.vote != wanted)
        return false;
    return gf_consensus_counts_votes(replica) || replica->set->tick < replica->backing_end;
}

/* A candidate with a worse log makes this node stand. In a spread cluster, the pre-vote of a third
 * node does not if its term has begun meanwhile: that is probably the wanted leader's election. */
static bool is_challenged(const struct gf_replica *replica, uint64_t peer,
                          const struct gf_rpc *message)
{
    bool is_late = message->term <= replica->history.term && replica->wish.leader != 0 &&
                   replica->wish.leader != peer;

    if (replica->set->course.is_cut_off && replica->leader == GF_NO_SEAT && may_stand(replica->set))
        return false;
    return !is_late && !is_standing(replica) && is_behind(message, &replica->history);
}

/* The wanted leader is not loyal to the one that it tries to replace. A follower that has heard
 * its plea asks only once in three timeouts, and needs its vote. */
static bool is_loyal(const struct gf_replica *replica, uint64_t peer)
{
    if (replica->wish.leader == replica->set->options.id && replica->wish.heir == 0 &&
        !replica->leads)
        return false;
    return replica->leader != GF_NO_SEAT && replica->pleas < PLEAS_MAX &&
           replica->leader != gf_seating_find(replica, peer) && replica->wish.leader != peer;
}

void gf_election_canvassed(struct gf_replica *replica, uint64_t peer, const struct gf_rpc *message)
{
    bool is_pre_vote = (message->kind & GF_VOTE_PRE) != 0;
    bool is_due = is_pre_vote && plea_hear(replica, peer, message);

    if ((is_loyal(replica, peer) && !(message->kind & GF_VOTE_INVITED)) || is_below_floor(replica))
        return;
    if (is_pre_vote && backs_wanted(replica, peer))
        return;
    if (message->term > replica->history.term)
        leader_note(replica, GF_NO_SEAT);
    /* Also from a pre-vote. Otherwise the node with the best log could stay two terms behind, and
     * be refused for ever. */
    gf_consensus_learn_term(replica, message->term - is_pre_vote);
    gf_consensus_canvassed(replica, peer, message);
    if (replica->history.vote == peer && !is_pre_vote) {
        patience_renew(replica);
        replica->backing_end = replica->set->tick + LOYAL_TICKS;
    } else if (is_pre_vote && (replica->leader == GF_NO_SEAT || is_due) &&
               is_challenged(replica, peer, message)) {
        campaign(replica);
    }
}

void gf_election_hand_over(struct gf_replica *replica)
{
    const struct gf_replicas *set = replica->set;
    const struct gf_group_history *history = &replica->history;
    uint32_t seat = history->group == 0 ? set->course.first_seat : set->course.rest_seat;

    if (gf_replicas_have_wishes(&set->options))
        seat = gf_seating_find(replica, replica->wish.leader);
    if (replica->serves || seat == GF_NO_SEAT || replica->invited_tick == set->tick ||
        replica->followers[seat].match < history->last_index ||
        history->members_index > history->commit_index ||
        !gf_members_votes(&history->members, replica->followers[seat].id))
        return;
    replica->invited_tick = set->tick;
    replica->invited_term = history->term;
    gf_replica_send(replica, seat,
                    (struct gf_rpc){.type = GF_RPC_TAKE_OVER,
                                    .term = history->term,
                                    .index = history->last_index,
                                    .index_term = history->term});
}
