/* Chooses which voter goes and which node follows, and ends the change. See voters.h. */
#include "shards/cluster/ownership/voters.h"

#include <stdio.h>

#include "raft/members.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/registrar.h"
#include "shards/cluster/ownership/strays.h"
#include "shards/cluster/peers/state.h"
#include "shards/worker.h"

#define CHANGE_TIMEOUTS 10u  /* for a successor to get its vote */
#define LEAVING_TIMEOUTS 16u /* that a voter waits to stop, until it is replaced */
#define CALM_TIMEOUTS 2u     /* without a change, until a seat goes back to a founder */
#define SECOND_NS UINT64_C(1000000000)

static bool is_past(const struct gf_voters *voters, uint64_t since_ns, uint32_t timeouts)
{
    return voters->worker->core->now_ns >
           since_ns + gf_directory_timeouts_ns(voters->worker, timeouts);
}

static const struct gf_seat_view *view_of(const struct gf_voters *voters, uint32_t seat)
{
    return &gf_map_group_view(voters->worker)->seats[seat];
}

static const struct gf_members *members_of(const struct gf_voters *voters, bool committed)
{
    return gf_replicas_members(gf_map_group_replicas(voters->worker), committed);
}

/* NULL: the map does not have it. */
static const struct gf_map_node *node_of(const struct gf_cluster_map *map, const char *name)
{
    uint16_t number = gf_cluster_map_find(map, name);

    return number != GF_NO_NODE ? &map->nodes[number] : NULL;
}

static bool is_founder(const struct gf_voters *voters, const char *name)
{
    const struct gf_peer_list *list = gf_membership_founders(&voters->worker->peers->membership);

    for (uint32_t i = 0; i < list->count; i++) {
        if (strcmp(list->seats[i].text, name) == 0)
            return true;
    }
    return false;
}

/* ---- keeping the seats up to date ------------------------------------------------------------ */

/* A voter that keeps its name keeps all else. */
static bool voter_name(struct gf_map_voter *voter, const struct gf_membership *own, uint32_t seat)
{
    if (strcmp(voter->name, own->list.seats[seat].text) == 0)
        return false;
    *voter = (struct gf_map_voter){0};
    memcpy(voter->name, own->list.seats[seat].text, sizeof(voter->name));
    memcpy(voter->ip, own->ips[seat], sizeof(voter->ip));
    return true;
}

/* The seats become those that this node has. */
static bool seats_take(struct gf_map_voters *seats, const struct gf_membership *own)
{
    bool has_changed = false;

    seats->since = own->voters_since;
    seats->count = (uint8_t)(own->list.count - own->has_leaver);
    for (uint32_t seat = 0; seat < seats->count; seat++)
        has_changed |= voter_name(&seats->seats[seat], own, seat);
    if (own->has_leaver)
        return voter_name(&seats->leaver, own, seats->count) || has_changed;
    seats->leaver = (struct gf_map_voter){0};
    return has_changed;
}

/* While the founders have the seats, an id tells its seat. A voter counts before a learner. */
static uint64_t founder_id(const struct gf_members *members, uint32_t seat)
{
    uint64_t id = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        if (gf_seat_of(members->ids[i]) == seat && (id == 0 || members->votes[i]))
            id = members->ids[i];
    }
    return id;
}

/* A node that returns with an empty directory has another id. */
static bool id_follow(const struct gf_voters *voters, struct gf_map_voters *seats, uint32_t seat)
{
    const struct gf_seat_view *view = view_of(voters, seat);
    uint64_t id = seats->seats[seat].id;

    if (view->connected && !view->contested)
        id = view->id;
    else if (id == 0 && seats->since == 0)
        id = founder_id(members_of(voters, false), seat);
    for (uint32_t other = 0; other < seats->count; other++) {
        if (seats->seats[other].id == id)
            return false;
    }
    seats->seats[seat].id = id;
    return true;
}

/* The map of a cache forgets a node that is down, so its absence is timed here. */
static bool node_follow(struct gf_voters *voters, struct gf_cluster_map *map, uint32_t seat)
{
    struct gf_map_voter *voter = &map->voters.seats[seat];
    const struct gf_map_node *node = node_of(map, voter->name);
    const struct gf_seat_view *view = view_of(voters, seat);
    uint64_t limit_ns = voters->worker->settings.cluster_replace_after * SECOND_NS;
    uint64_t now_ns = voters->worker->core->now_ns;
    bool was_unwanted = voter->is_unwanted;

    if (node || view->connected)
        voters->present_ns[seat] = now_ns;
    if (!view->connected || !(view->status.flags & GF_NODE_LEAVING))
        voters->staying_ns[seat] = now_ns;
    if (node)
        voter->is_unwanted = node->is_drained || node->is_given_up;
    else if (limit_ns != 0 && now_ns > voters->present_ns[seat] + limit_ns)
        voter->is_unwanted = true;
    if (!node || node->life == 0 || is_founder(voters, voter->name) ||
        strcmp(voter->ip, node->ip) == 0)
        return voter->is_unwanted != was_unwanted;
    memcpy(voter->ip, node->ip, sizeof(voter->ip));
    map->voters.since++;
    return true;
}

/* ---- choosing -------------------------------------------------------------------------------- */

static bool is_shunned(const struct gf_voters *voters, const struct gf_map_node *node)
{
    for (uint32_t i = 0; i < GF_SEATS_MAX; i++) {
        if (voters->shunned[i] == node->life)
            return true;
    }
    return false;
}

static void shun(struct gf_voters *voters, const struct gf_map_node *node)
{
    if (!node || node->life == 0 || is_shunned(voters, node))
        return;
    memmove(&voters->shunned[1], voters->shunned, (GF_SEATS_MAX - 1) * sizeof(*voters->shunned));
    voters->shunned[0] = node->life;
}

/* Of a node in that seat; less is better. Fitness counts first, then zones, then founders. */
static uint32_t cost_of(const struct gf_voters *voters, const struct gf_cluster_map *map,
                        uint32_t seat, uint16_t number)
{
    const struct gf_map_node *node = &map->nodes[number];
    bool is_unfit = is_shunned(voters, node) || node->has_full_disk;

    return 2 * (is_unfit * GF_SEATS_MAX + gf_map_voters_crowding(map, seat, number)) +
           !is_founder(voters, node->name);
}

/* Or GF_NO_NODE. */
static uint16_t successor_find(const struct gf_voters *voters, const struct gf_cluster_map *map,
                               uint32_t seat)
{
    uint16_t best = GF_NO_NODE;
    struct gf_peer_name name;

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (gf_map_voters_may_follow(map, i) && gf_peer_name_parse(&name, map->nodes[i].name, 0) &&
            (best == GF_NO_NODE ||
             cost_of(voters, map, seat, i) < cost_of(voters, map, seat, best)))
            best = i;
    }
    return best;
}

static bool are_others_well(const struct gf_voters *voters, uint32_t count, uint32_t seat)
{
    for (uint32_t other = 0; other < count; other++) {
        const struct gf_seat_view *view = view_of(voters, other);

        if (other != seat &&
            (!view->connected ||
             (view->status.flags & (GF_NODE_VOTES | GF_NODE_STOPPING)) != GF_NODE_VOTES))
            return false;
    }
    return true;
}

static bool is_founders_seat(const struct gf_voters *voters, const struct gf_cluster_map *map,
                             uint32_t seat, uint16_t successor)
{
    uint16_t holder = gf_cluster_map_find(map, map->voters.seats[seat].name);
    const struct gf_map_node *node = &map->nodes[successor];

    if (!is_founder(voters, node->name) || is_founder(voters, map->voters.seats[seat].name) ||
        is_shunned(voters, node) || node->is_loading || node->has_full_disk)
        return false;
    return is_past(voters, voters->changed_ns, CALM_TIMEOUTS) &&
           are_others_well(voters, map->voters.count, seat) &&
           (holder == GF_NO_NODE || gf_map_voters_crowding(map, seat, successor) <=
                                        gf_map_voters_crowding(map, seat, holder));
}

/* 0: the seat's node stays. A dead voter goes first, and this node after the others. */
static uint32_t urgency_of(const struct gf_voters *voters, const struct gf_cluster_map *map,
                           uint32_t seat)
{
    uint16_t successor;
    bool must_go = map->voters.seats[seat].is_unwanted ||
                   is_past(voters, voters->staying_ns[seat], LEAVING_TIMEOUTS);
    bool is_self = seat == voters->worker->peers->charter->seat;

    if ((!must_go && map->voters.since == 0) ||
        (successor = successor_find(voters, map, seat)) == GF_NO_NODE)
        return 0;
    /* A founder's seat is not worth a hand-over that may strand the map again. */
    if (!must_go && is_self && gf_strays_stranded_seats(voters->worker) != 0)
        return 0;
    if (!must_go)
        return is_founders_seat(voters, map, seat, successor) ? 2 - is_self : 0;
    if (!view_of(voters, seat)->connected)
        return 5;
    /* One of five loses its links at once (peers/seats.c). */
    if (map->voters.count == GF_SEATS_MAX && !are_others_well(voters, GF_SEATS_MAX, seat))
        return 0;
    return 4 - is_self;
}

/* ---- a change -------------------------------------------------------------------------------- */

static void seat_give(struct gf_voters *voters, struct gf_map_voters *seats,
                      const struct gf_map_voter *voter)
{
    uint32_t seat = seats->changed_seat;

    gf_log_line(GF_LOG_NOTICE, "cluster: %s is to vote for the map in place of %s", voter->name,
                seats->seats[seat].name);
    seats->seats[seat] = *voter;
    seats->since++;
    voters->changed_ns = voters->worker->core->now_ns;
    voters->present_ns[seat] = voters->staying_ns[seat] = voters->changed_ns;
}

/* The group wants the leaver until the successor has been connected. */
static void successor_seat(struct gf_voters *voters, struct gf_cluster_map *map, uint16_t number)
{
    const struct gf_map_node *node = &map->nodes[number];
    struct gf_map_voter voter = {.id = map->voters.leaver.id};

    GF_ASSERT(gf_map_voters_change(&map->voters) && gf_map_voters_may_follow(map, number));
    memcpy(voter.name, node->name, sizeof(voter.name));
    if (!is_founder(voters, node->name))
        memcpy(voter.ip, node->ip, sizeof(voter.ip));
    seat_give(voters, &map->voters, &voter);
}

/* A leader cannot remove itself, so it hands over first. */
static bool change_begin(struct gf_voters *voters, struct gf_cluster_map *map)
{
    struct gf_map_voters *seats = &map->voters;
    uint32_t seat = GF_NO_SEAT, highest = 0;
    uint16_t successor;

    GF_ASSERT(!gf_map_voters_change(seats));
    for (uint32_t it = 0; it < seats->count; it++) {
        uint32_t urgency = urgency_of(voters, map, it);

        seat = urgency > highest ? it : seat;
        highest = urgency > highest ? urgency : highest;
    }
    if (seat == GF_NO_SEAT)
        return false;
    if (seat == voters->worker->peers->charter->seat) {
        gf_map_group_yield(voters->worker, UINT32_MAX);
        return false;
    }
    if (view_of(voters, seat)->status.flags & GF_NODE_LEAVING)
        shun(voters, node_of(map, seats->seats[seat].name));
    successor = successor_find(voters, map, seat);
    seats->leaver = seats->seats[seat];
    seats->changed_seat = (uint8_t)seat;
    successor_seat(voters, map, successor);
    return true;
}

static bool has_successor_voted(const struct gf_voters *voters, const struct gf_map_voters *seats)
{
    uint64_t id = seats->seats[seats->changed_seat].id;

    return id != seats->leaver.id && gf_members_votes(members_of(voters, true), id);
}

static bool has_only_wanted(const struct gf_members *members, const struct gf_map_voters *seats)
{
    uint32_t count = 0;

    for (uint32_t seat = 0; seat < seats->count; seat++)
        count += gf_members_has(members, seats->seats[seat].id);
    return count == members->count;
}

/* The successor may have become a member, so it is a leaver like any other. */
static void change_reverse(struct gf_voters *voters, struct gf_map_voters *seats)
{
    struct gf_map_voter failed = seats->seats[seats->changed_seat];

    GF_ASSERT(gf_map_voters_change(seats));
    if (failed.id == seats->leaver.id)
        failed.id = 0;
    seat_give(voters, seats, &seats->leaver);
    seats->leaver = failed;
}

static bool change_go_on(struct gf_voters *voters, struct gf_cluster_map *map)
{
    struct gf_map_voters *seats = &map->voters;
    const struct gf_map_node *leaver = node_of(map, seats->leaver.name);
    const char *name = seats->seats[seats->changed_seat].name;
    bool has_voted = has_successor_voted(voters, seats);
    uint16_t third;

    if (has_voted && has_only_wanted(members_of(voters, true), seats) &&
        has_only_wanted(members_of(voters, false), seats)) {
        gf_log_line(GF_LOG_NOTICE, "cluster: %s votes for the map, and %s does not", name,
                    seats->leaver.name);
        seats->leaver = (struct gf_map_voter){0};
        seats->since++;
        return true;
    }
    if ((has_voted && view_of(voters, seats->changed_seat)->connected) ||
        !is_past(voters, voters->changed_ns, CHANGE_TIMEOUTS))
        return false;
    third = successor_find(voters, map, seats->changed_seat);
    if ((!leaver || leaver->life == 0) && third == GF_NO_NODE)
        return false;
    gf_log_line(GF_LOG_WARNING, "cluster: %s does not come to vote for the map; see its log", name);
    shun(voters, node_of(map, name));
    if (leaver && leaver->life != 0)
        change_reverse(voters, seats);
    else
        successor_seat(voters, map, third);
    return true;
}

/* ---- for others ------------------------------------------------------------------------------ */

/* The leaver's links begin anew in its last seat. That must not look like its death. */
static void wish_renew(struct gf_voters *voters, const struct gf_cluster_map *map)
{
    const struct gf_map_voters *seats = &map->voters;
    const struct gf_map_node *leaver = node_of(map, seats->leaver.name);
    struct gf_group_wish *wish = &voters->wish;

    *wish = (struct gf_group_wish){.change = 1};
    if (leaver && leaver->life != 0)
        wish->leaver = seats->leaver.id;
    for (uint32_t seat = 0; seat < seats->count; seat++) {
        if (seats->seats[seat].id != 0)
            wish->members[wish->members_count++] = seats->seats[seat].id;
    }
}

/* What the links say of a seat counts only once this node has the seats of the next map. */
bool gf_voters_judge(struct gf_worker *worker, struct gf_cluster_map *map)
{
    const struct gf_membership *own = &worker->peers->membership;
    struct gf_voters *voters = gf_map_group_voters(worker);
    struct gf_map_voters *seats = &map->voters;
    bool has_changed = false;

    if (seats->since == 0 && own->voters_since == 0)
        has_changed = seats_take(seats, own);
    if (seats->since != own->voters_since)
        return false;
    for (uint32_t seat = 0; seat < seats->count; seat++)
        has_changed |= id_follow(voters, seats, seat);
    wish_renew(voters, map);
    if (map->cluster_version < GF_MAP_VERSIONED)
        return false;
    for (uint32_t seat = 0; seat < seats->count; seat++)
        has_changed |= node_follow(voters, map, seat);
    has_changed |=
        gf_map_voters_change(seats) ? change_go_on(voters, map) : change_begin(voters, map);
    GF_ASSERT(gf_map_voters_are_valid(seats));
    return has_changed;
}

bool gf_voters_drain(struct gf_cluster_map *map, const struct gf_wish *wish)
{
    for (uint32_t seat = 0; seat < map->voters.count && map->cluster_version != 0; seat++) {
        if (gf_bytes_equal(wish->subject, gf_bytes_of(map->voters.seats[seat].name))) {
            map->voters.seats[seat].is_unwanted = wish->kind == GF_WISH_DRAIN;
            return true;
        }
    }
    return false;
}

/* The group has this node alone, so it has no leaver to wait for. If this node is the leaver, it
 * takes its seat back, or any other. */
void gf_voters_recover(struct gf_worker *worker, struct gf_cluster_map *map)
{
    const struct gf_membership *own = &worker->peers->membership;
    struct gf_map_voters *seats = &map->voters;

    if (map->cluster_version == 0 &&
        atomic_load(&worker->peers->identity->version) < GF_MAP_VERSIONED)
        return;
    (void)seats_take(seats, own);
    if (!gf_membership_votes(own))
        seats->seats[seats->changed_seat % seats->count] = seats->leaver;
    seats->leaver = (struct gf_map_voter){0};
    seats->since = map->version;
    for (uint32_t seat = 0; seat < seats->count; seat++)
        seats->seats[seat].id = 0;
    GF_ASSERT(gf_map_voters_are_valid(seats));
}

void gf_voters_init(struct gf_voters *voters, struct gf_worker *worker)
{
    *voters = (struct gf_voters){.worker = worker, .changed_ns = worker->core->now_ns};
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        voters->present_ns[seat] = voters->staying_ns[seat] = voters->changed_ns;
}
