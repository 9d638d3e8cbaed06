/* Sums up the groups of a core for the server. See gf_standing in replicas.h. */
#include "raft/feed.h"
#include "raft/replica.h"
#include "raft/seating.h"

#define ALL_SEATS ((1u << GF_SEATS_MAX) - 1)

/* Seats in which the node that was last connected votes, or one that was never seen. */
static uint32_t voters_of(const struct gf_replica *replica)
{
    const struct gf_members *members = &replica->history.committed_members;
    uint32_t seats = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        uint32_t seat = gf_seat_of(members->ids[i]);
        uint64_t id;

        if (seat == GF_NO_SEAT || !members->votes[i])
            continue;
        id = seat == replica->set->seat ? replica->set->options.id : replica->followers[seat].id;
        if (id == 0 || id == members->ids[i])
            seats |= 1u << seat;
    }
    return seats;
}

/* An election goes by the last members in the log, committed or not (thesis, section 4.1). */
static bool has_quorum(const struct gf_replica *replica)
{
    const struct gf_members *members = &replica->history.members;
    uint32_t count = gf_members_votes(members, replica->set->options.id);

    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        count += follower->lane && gf_members_votes(members, follower->id);
    }
    return count > members->voters_count / 2;
}

static uint32_t heirs_of(const struct gf_replica *replica)
{
    uint32_t seats = 0;

    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        if (!replica->leads || gf_feed_is_close(replica, seat))
            seats |= 1u << seat;
    }
    return seats;
}

static void standing_add(struct gf_standing *standing, const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;
    uint64_t end = replica->leads ? history->last_index : history->commit_index;

    standing->leads_any |= replica->leads;
    standing->leads_all &= gf_replica_is_established(replica);
    standing->lacks_quorum |= replica->lacks_quorum;
    standing->has_played &= !replica->is_wiped && replica->played >= end;
    standing->has_quorum &= has_quorum(replica);
    standing->is_loading |= replica->is_loading || replica->is_unsound;
    standing->is_incomplete |= history->last_index == 0 || history->lacks_end;
    standing->is_current &=
        replica->leader != GF_NO_SEAT && (history->last_index >= replica->leader_commit ||
                                          replica->set->tick < replica->current_end);
    if (gf_replica_lag_ms(replica) > standing->lag_ms)
        standing->lag_ms = gf_replica_lag_ms(replica);
    standing->offset += replica->played;
    standing->unplayed += history->commit_index - replica->played;
    standing->backlog += gf_replica_known_commit(replica) - replica->played;
    standing->loading_count += replica->is_loading;
    standing->voters &= voters_of(replica);
    standing->heirs &= standing->voters & heirs_of(replica);
}

static void standing_add_first(struct gf_standing *standing, const struct gf_replica *first)
{
    const struct gf_members *members = &first->history.members;

    standing->first_term = first->history.term;
    standing->first_leader = first->leader;
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->votes[i] && gf_seat_of(members->ids[i]) != GF_NO_SEAT)
            standing->first_ids[gf_seat_of(members->ids[i])] = members->ids[i];
    }
}

void gf_standing_add(struct gf_standing *sum, const struct gf_standing *part)
{
    sum->leads_any |= part->leads_any;
    sum->leads_all &= part->leads_all;
    sum->lacks_quorum |= part->lacks_quorum;
    sum->has_played &= part->has_played;
    sum->is_loading |= part->is_loading;
    sum->is_incomplete |= part->is_incomplete;
    sum->is_current &= part->is_current;
    sum->is_voter &= part->is_voter;
    sum->has_quorum &= part->has_quorum;
    sum->is_stale |= part->is_stale;
    sum->lag_ms = part->lag_ms > sum->lag_ms ? part->lag_ms : sum->lag_ms;
    sum->offset += part->offset;
    sum->unplayed += part->unplayed;
    sum->backlog += part->backlog;
    sum->loading_count += part->loading_count;
    sum->voters &= part->voters;
    sum->heirs &= part->heirs;
}

static const struct gf_standing of_no_group = {
    .leads_all = true,
    .has_played = true,
    .is_current = true,
    .has_quorum = true,
    .voters = ALL_SEATS,
    .heirs = ALL_SEATS,
    .first_leader = GF_NO_SEAT,
};

/* The standing of quiet groups does not change, so their block keeps it. */
static void block_add(struct gf_standing *sum, const struct gf_replicas *set, uint32_t number)
{
    struct gf_quiet_block *block = &set->quiet.blocks[number];

    if (!block->has_standing) {
        block->standing = of_no_group;
        for (uint32_t i = 0; i < GF_QUIET_BLOCK_GROUPS; i++) {
            const struct gf_replica *replica =
                gf_replica_find(set, (uint16_t)(number * GF_QUIET_BLOCK_GROUPS + i));

            if (replica)
                standing_add(&block->standing, replica);
        }
        block->has_standing = block->awake == 0;
    }
    gf_standing_add(sum, &block->standing);
}

struct gf_standing gf_replicas_standing(const struct gf_replicas *replicas)
{
    struct gf_standing standing = of_no_group;

    standing.tenure = replicas->tenure;
    standing.is_stale = replicas->is_stale;
    for (uint32_t i = 0; i < replicas->quiet.blocks_count; i++)
        block_add(&standing, replicas, i);
    standing.is_voter = (standing.voters & (1u << replicas->seat)) != 0;
    if (gf_replica_find(replicas, 0))
        standing_add_first(&standing, gf_replica_find(replicas, 0));
    return standing;
}

/* Voters that are none of `ids` are taken to have the seats whose ids are not known. */
static uint32_t voters_among(const struct gf_members *members, const uint64_t ids[GF_SEATS_MAX])
{
    uint32_t seats = 0;

    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        seats |= (uint32_t)gf_members_votes(members, ids[seat]) << seat;
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        if (ids[seat] == 0 && (uint32_t)__builtin_popcount(seats) < members->voters_count)
            seats |= 1u << seat;
    }
    return seats;
}

struct gf_standing gf_replicas_standing_among(const struct gf_replicas *replicas,
                                              const uint64_t ids[GF_SEATS_MAX])
{
    const struct gf_replica *replica = &replicas->groups[0];
    const struct gf_group_history *history = &replica->history;
    struct gf_standing standing = gf_replicas_standing(replicas);

    GF_ASSERT(replicas->options.has_wish);
    standing.is_voter = gf_members_votes(&history->committed_members, replicas->options.id);
    standing.voters = voters_among(&history->committed_members, ids);
    standing.heirs = 0;
    standing.first_leader = GF_NO_SEAT;
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        bool is_self = ids[seat] == replicas->options.id;
        uint32_t place = is_self ? replicas->seat : gf_seating_find(replica, ids[seat]);

        standing.first_ids[seat] = gf_members_votes(&history->members, ids[seat]) ? ids[seat] : 0;
        if (place == GF_NO_SEAT)
            continue;
        if (place == replica->leader)
            standing.first_leader = seat;
        if (!is_self && replica->leads && gf_feed_is_close(replica, place))
            standing.heirs |= standing.voters & 1u << seat;
    }
    return standing;
}

const struct gf_members *gf_replicas_members(const struct gf_replicas *replicas, bool committed)
{
    const struct gf_group_history *history = &replicas->groups[0].history;

    GF_ASSERT(replicas->options.has_wish);
    return committed ? &history->committed_members : &history->members;
}
