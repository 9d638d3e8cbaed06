/* Conclusions from what the nodes say of themselves. See policy.h. */
#include "shards/cluster/one_leader/policy.h"

#define UNABLE (GF_NODE_BROKEN | GF_NODE_STOPPING)
#define NO_HEIR (UNABLE | GF_NODE_WITNESS)
#define ASIDE (GF_NODE_SLOW_DISK | GF_NODE_FULL_MEMORY)
#define UNFIT                                                                                      \
    (NO_HEIR | ASIDE | GF_NODE_LOADING | GF_NODE_LAGGING | GF_NODE_BAD_DISK | GF_NODE_UNCALLABLE)

/* The connected nodes that have all flags of `with`, and none of `without`. */
static uint32_t seats_find(const struct gf_view *view, uint32_t with, uint32_t without)
{
    uint32_t seats = 0;

    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (view->seats[i].connected && (view->seats[i].status.flags & (with | without)) == with)
            seats |= 1u << i;
    }
    return seats;
}

static uint32_t others_find(const struct gf_view *view, uint32_t with, uint32_t without)
{
    return seats_find(view, with, without) & ~(1u << view->self);
}

static bool is_majority(const struct gf_view *view, uint32_t seats)
{
    return __builtin_popcount(seats & view->voters) > __builtin_popcount(view->voters) / 2;
}

uint32_t gf_policy_leader(const struct gf_view *view)
{
    uint32_t claimants = others_find(view, GF_NODE_LEADS, 0);
    uint64_t term = view->seats[view->self].status.term;
    uint32_t leader = GF_NO_SEAT;

    if (view->role != GF_ROLE_FOLLOWER)
        return view->role == GF_ROLE_LEADER ? view->self : GF_NO_SEAT;
    for (uint32_t i = 0; i < view->seats_count; i++) {
        if ((claimants & (1u << i)) && view->seats[i].status.term >= term) {
            term = view->seats[i].status.term;
            leader = i;
        }
    }
    return leader;
}

bool gf_policy_is_unfit(const struct gf_seat_view *seat)
{
    return (seat->status.flags & UNFIT) != 0;
}

bool gf_policy_has_too_many_witnesses(const struct gf_view *view)
{
    return (uint32_t)__builtin_popcount(gf_view_witnesses(view)) > view->seats_count / 2;
}

/* The highest seat, because a StatefulSet is updated from there: that node is through already. */
uint32_t gf_policy_heir(const struct gf_view *view, uint32_t candidates)
{
    uint32_t seats = candidates & others_find(view, GF_NODE_VOTES, UNFIT | GF_NODE_INDEXING);
    uint32_t writers = others_find(view, GF_NODE_VOTES, NO_HEIR | ASIDE | GF_NODE_BAD_DISK);
    uint32_t own = view->seats[view->self].status.flags;
    bool is_halted = (own & (GF_NODE_FULL_MEMORY | GF_NODE_LEADS)) == GF_NODE_FULL_MEMORY;

    if (seats == 0 && (own & (UNFIT | GF_NODE_INDEXING)))
        seats = candidates & others_find(view, GF_NODE_VOTES, UNFIT);
    if (gf_view_is_witness(view, view->self) && writers != 0)
        candidates &= writers;
    if (own & GF_NODE_LEADS) /* it is outvoted, and a loading node may still need its verdict */
        own &= ~(uint32_t)GF_NODE_BROKEN;
    if (seats == 0 && ((own & NO_HEIR) || is_halted))
        seats = candidates & others_find(view, GF_NODE_VOTES, NO_HEIR | GF_NODE_FULL_MEMORY);
    return seats == 0 ? GF_NO_SEAT : 31u - (uint32_t)__builtin_clz(seats);
}

uint32_t gf_policy_go_between(const struct gf_view *view, uint32_t candidates)
{
    uint32_t lost = view->voters & ~seats_find(view, 0, 0) & ~gf_view_witnesses(view);
    uint32_t seats = candidates & others_find(view, GF_NODE_VOTES | GF_NODE_WITNESS,
                                              UNABLE | GF_NODE_BAD_DISK | GF_NODE_LOADING);

    if ((view->seats[view->self].status.flags & (GF_NODE_BAD_DISK | GF_NODE_WITNESS)) !=
        GF_NODE_BAD_DISK)
        return GF_NO_SEAT;
    for (uint32_t i = 0; i < view->seats_count; i++) {
        if ((seats >> i & 1) && (view->seats[i].links & lost))
            return i;
    }
    return GF_NO_SEAT;
}

uint32_t gf_policy_better_linked(const struct gf_view *view)
{
    int own_count = __builtin_popcount(seats_find(view, 0, 0) & view->voters);
    uint32_t seats = 0;

    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (__builtin_popcount((view->seats[i].links | 1u << i) & view->voters) > own_count)
            seats |= 1u << i;
    }
    return seats & others_find(view, 0, 0);
}

/* Who gets the other groups: the leader of group 0, or else a node that can reach it. */
static uint32_t gatherer_find(const struct gf_view *view)
{
    const struct gf_node_status *own = &view->seats[view->self].status;
    uint32_t voters = others_find(view, GF_NODE_VOTES, 0);

    if (own->first_leader != GF_NO_SEAT)
        return own->first_leader == view->self ? GF_NO_SEAT : own->first_leader;
    for (uint32_t i = 0; i < view->seats_count; i++) {
        const struct gf_node_status *status = &view->seats[i].status;

        if ((voters & (1u << i)) && status->term >= own->term &&
            status->first_leader != GF_NO_SEAT && status->first_leader != view->self)
            return i;
    }
    return GF_NO_SEAT;
}

/* Fit nodes stand first and witnesses last, each kind by seat. The leader does not count: it is the
 * one to be replaced. */
static uint32_t rank_find(const struct gf_view *view)
{
    const struct gf_seat_view *own = &view->seats[view->self];
    uint32_t rivals = others_find(view, 0, 0) & ~(1u << own->status.first_leader);
    uint32_t fit = seats_find(view, 0, UNFIT);
    uint32_t holders = ~gf_view_witnesses(view);
    uint32_t lower = (1u << view->self) - 1;
    uint32_t earlier = gf_policy_is_unfit(own) ? fit | (holders & lower) : fit & lower;

    if (gf_view_is_witness(view, view->self))
        earlier = holders | lower;
    return (uint32_t)__builtin_popcount(rivals & earlier);
}

/* A node with entries to apply could not serve any sooner if it were elected now. But it would
 * depose a leader that has only paused, and may be the last node with all its data. */
static bool cannot_serve(const struct gf_view *view, const struct gf_standing *standing)
{
    return standing->unplayed > 0 || (view->seats[view->self].status.flags & GF_NODE_BROKEN);
}

/* For the same reason, a witness waits for a node that could serve. A voter that loads stands by
 * itself when it is done, but a node that knows of no vote may need the witness to learn of it. */
static bool has_nobody_to_feed(const struct gf_view *view)
{
    uint32_t loading = others_find(view, GF_NODE_VOTES | GF_NODE_LOADING, 0);

    return gf_view_is_witness(view, view->self) && (others_find(view, 0, NO_HEIR) & ~loading) == 0;
}

struct gf_course gf_policy_course(const struct gf_view *view, const struct gf_standing *standing,
                                  uint32_t heir)
{
    struct gf_course course = {
        .first_seat = heir,
        .rest_seat = gatherer_find(view),
        .rank = rank_find(view),
        .abstains = cannot_serve(view, standing) || has_nobody_to_feed(view),
        .is_cut_off = (view->seats[view->self].status.flags & GF_NODE_UNCALLABLE) != 0,
    };

    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (view->seats[i].connected && !view->seats[i].contested)
            course.members[i] = view->seats[i].id;
    }
    return course;
}

bool gf_policy_is_outdated(const struct gf_view *view)
{
    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (view->seats[i].connected &&
            view->seats[i].status.term > view->seats[view->self].status.term)
            return true;
    }
    return false;
}

/* A node that has yet to open its log cannot vote. */
bool gf_policy_others_can_elect(const struct gf_view *view)
{
    uint32_t seats = 0;

    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (view->seats[i].connected)
            seats |= 1u << i | view->seats[i].links;
    }
    return is_majority(view, seats & ~seats_find(view, GF_NODE_INCOMPLETE, 0));
}

bool gf_policy_throttles(const struct gf_view *view, uint32_t heirs)
{
    uint32_t running = others_find(view, GF_NODE_VOTES,
                                   GF_NODE_LOADING | GF_NODE_BROKEN | GF_NODE_BAD_DISK |
                                       GF_NODE_WITNESS | GF_NODE_UNCALLABLE | ASIDE);

    /* One whose log is far behind applies the little that it gets in time, but cannot take over. */
    if (running & heirs)
        running &= heirs;
    return running != 0 && (running & ~seats_find(view, GF_NODE_LAGGING, 0)) == 0;
}

bool gf_policy_lacks_disks(const struct gf_view *view)
{
    return others_find(view, GF_NODE_BAD_DISK, 0) != 0 &&
           !is_majority(view, seats_find(view, 0, GF_NODE_BAD_DISK));
}

bool gf_policy_needs_self(const struct gf_view *view)
{
    uint32_t self = 1u << view->self;
    uint32_t running = others_find(view, 0, GF_NODE_STOPPING);
    uint32_t leaving = others_find(view, GF_NODE_LEAVING, 0);
    uint32_t able = others_find(view, GF_NODE_VOTES | GF_NODE_CURRENT,
                                UNABLE | GF_NODE_LOADING | GF_NODE_FULL_MEMORY | GF_NODE_INDEXING) |
                    others_find(view, GF_NODE_LEADS, UNABLE);

    if (!(view->voters & self) || (running & ~leaving) == 0 || !is_majority(view, running | self))
        return false;
    return !is_majority(view, able & (~leaving | (self - 1)));
}

bool gf_policy_has_roomy_followers(const struct gf_view *view)
{
    return is_majority(
        view, others_find(view, 0, GF_NODE_TIGHT_DISK | GF_NODE_BAD_DISK | GF_NODE_WITNESS));
}

uint8_t gf_policy_version(const struct gf_view *view)
{
    uint8_t version = view->seats[view->self].version;

    for (; version > 0; version--) {
        uint32_t seats = 0;

        for (uint32_t i = 0; i < view->seats_count; i++)
            seats |= (uint32_t)(view->seats[i].version >= version) << i;
        if (is_majority(view, seats))
            break;
    }
    return version;
}

bool gf_policy_wants_sync(const struct gf_view *view)
{
    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (view->seats[i].status.flags & GF_NODE_WANTS_SYNC)
            return true;
    }
    return false;
}

bool gf_policy_syncs_one_disk(const struct gf_view *view)
{
    return view->voters == 1u << view->self && gf_policy_wants_sync(view);
}

static bool has_most_seats(const struct gf_view *view)
{
    return (uint32_t)__builtin_popcount(seats_find(view, 0, 0)) > view->seats_count / 2;
}

bool gf_policy_yields_to_rival(const struct gf_view *view)
{
    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (view->seats[i].is_rival)
            return !has_most_seats(view);
    }
    return false;
}

bool gf_policy_may_have_rival(const struct gf_view *view)
{
    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (view->seats[i].is_rival || view->seats[i].is_unasked)
            return !has_most_seats(view);
    }
    return false;
}

/* Those bits that some seat lacks, and no majority is known to have. */
static uint64_t held_bits(const struct gf_view *view, const uint64_t lacks[GF_SEATS_MAX])
{
    uint64_t lacked = 0;
    uint64_t held = 0;

    for (uint32_t i = 0; i < view->seats_count; i++)
        lacked |= lacks[i];
    for (; lacked != 0; lacked &= lacked - 1) {
        uint64_t bit = lacked & -lacked;
        uint32_t count = 0;

        for (uint32_t i = 0; i < view->seats_count; i++)
            count += view->seats[i].id != 0 && !(lacks[i] & bit) && !gf_view_is_witness(view, i);
        if (count <= view->seats_count / 2)
            held |= bit;
    }
    return held;
}

void gf_policy_hold_modules(struct gf_view *view)
{
    uint64_t modules[GF_SEATS_MAX];
    uint64_t writes[GF_SEATS_MAX];

    for (uint32_t i = 0; i < view->seats_count; i++) {
        modules[i] = view->seats[i].lacked_modules;
        writes[i] = view->seats[i].lacked_writes;
    }
    view->held_modules = (uint32_t)held_bits(view, modules);
    view->held_writes = held_bits(view, writes);
}
