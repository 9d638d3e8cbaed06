/* The next change of a group's members. See membership.h. */
#include "raft/membership.h"

#include "raft/feed.h"

/* Another id in the seat of `id`, that votes or that does not; or 0. */
static uint64_t rival_find(const struct gf_members *members, uint64_t id, bool votes)
{
    for (uint32_t i = 0; i < members->count; i++) {
        uint64_t other = members->ids[i];

        if (other != id && gf_seat_of(other) == gf_seat_of(id) && members->votes[i] == votes)
            return other;
    }
    return 0;
}

/* It must know that it is a member, or it would refuse to vote. */
static bool has_caught_up(const struct gf_replica *replica, uint32_t seat)
{
    return gf_feed_is_close(replica, seat) &&
           replica->followers[seat].match >= replica->history.members_index;
}

/* Returns whether it has changed `members`. */
static bool seat_change(const struct gf_replica *replica, uint32_t seat, struct gf_members *members)
{
    uint64_t id = replica->set->course.members[seat];
    bool is_learner = gf_members_has(members, id);
    uint64_t rival = rival_find(members, id, is_learner);

    if (id == 0 || id != replica->followers[seat].id || gf_members_votes(members, id) ||
        (is_learner && !has_caught_up(replica, seat)))
        return false;
    if (rival != 0)
        gf_members_remove(members, rival);
    else if (is_learner || members->count < GF_MEMBERS_MAX)
        gf_members_put(members, id, is_learner);
    else
        return false;
    return true;
}

static bool members_change(const struct gf_replica *replica, struct gf_members *members)
{
    uint64_t forgotten = replica->set->course.forgotten;

    /* A sole voter would commit that change by itself, and every write after it. */
    if (forgotten != replica->set->options.id && gf_members_has(members, forgotten) &&
        (members->voters_count > 2 || !gf_members_votes(members, forgotten))) {
        gf_members_remove(members, forgotten);
        return true;
    }
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        if (seat_change(replica, seat, members))
            return true;
    }
    return false;
}

void gf_membership_tick(struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;
    struct gf_members members = history->members;
    char payload[GF_MEMBERS_SIZE_MAX];

    if (gf_replica_is_established(replica) && history->members_index <= history->commit_index &&
        members_change(replica, &members))
        gf_replica_append(replica, GF_ENTRY_MEMBERS, gf_members_format(&members, payload));
}
