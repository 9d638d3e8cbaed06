/* Compares a member's directory with the place of its start. See relocation.h. */
#include "shards/cluster/peers/relocation.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/assert.h"
#include "core/hash.h"
#include "core/log.h"
#include "raft/recovery.h"
#include "shards/base/settings/settings.h"
#include "shards/cluster/peers/duplicate.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/location.h"
#include "shards/cluster/peers/state.h"

/* From its highest bits down, voters_since counts recoveries, relocations, and other changes. */
#define RELOCATION_SHIFT 28
#define RELOCATIONS_MASK ((UINT64_C(1) << (GF_RECOVERY_SHIFT - RELOCATION_SHIFT)) - 1)

struct start {
    struct gf_membership *own;
    const struct gf_peer_list *given;
    const struct gf_settings *settings;
    struct gf_driver *driver;
    struct gf_location last;
    struct gf_location now;
    struct gf_peer_name name; /* that the directory has had; port 0: it is not known */
    bool has_strange_peers;
};

bool gf_relocation_is_between(uint64_t earlier_since, uint64_t later_since)
{
    uint64_t later = later_since >> RELOCATION_SHIFT;

    return (later & RELOCATIONS_MASK) != 0 && later > earlier_since >> RELOCATION_SHIFT;
}

uint64_t gf_relocation_id(uint64_t former, const struct gf_peer_list *names)
{
    char text[GF_PEER_LIST_TEXT_MAX];

    gf_peer_list_format(names, text);
    return gf_hash64(text, strlen(text), former) | 1;
}

/* CLUSTER RECOVER also keeps the hash seed. But it keeps the addresses, and not the founders. */
bool gf_relocation_has_parted(const struct gf_membership *own, const struct gf_membership *other)
{
    bool has_same_founders =
        own->recoveries == other->recoveries &&
        memcmp(own->charter.founders, other->charter.founders, sizeof(own->charter.founders)) == 0;

    return own->hash_seed == other->hash_seed &&
           (has_same_founders || !gf_peer_list_overlaps(&own->list, &other->list));
}

/* ---- where the directory is ------------------------------------------------------------------ */

static struct gf_peer_name name_recall(const struct start *start)
{
    const struct gf_membership *own = start->own;
    struct gf_peer_name name;

    if (own->name.port != 0)
        return own->name;
    if (own->charter.seat != GF_NO_SEAT)
        return own->list.seats[own->charter.seat];
    return gf_peer_name_parse(&name, start->last.name, 0) ? name : (struct gf_peer_name){0};
}

static bool is_known(const struct start *start, const struct gf_peer_name *name)
{
    return gf_peer_list_find(&start->own->list, name) != GF_NO_SEAT ||
           gf_peer_list_find(&start->own->founders, name) != GF_NO_SEAT;
}

static bool is_alias(const struct start *start, uint32_t seat)
{
    const struct gf_peer_name *old = &gf_membership_founders(start->own)->seats[seat];
    const struct gf_peer_name *given = &start->given->seats[seat];
    char old_ip[GF_NODE_NAME_MAX], given_ip[GF_NODE_NAME_MAX];

    if (old->port != given->port)
        return false;
    gf_host_resolve(start->driver, old->host, old_ip);
    gf_host_resolve(start->driver, given->host, given_ip);
    return strcmp(old_ip, given_ip) == 0 ||
           (seat == start->own->charter.seat && start->own->voters_since == 0 &&
            !gf_host_is_loopback(old_ip) &&
            gf_peer_name_leads_here(old, start->settings, start->driver));
}

/* A rolling restart may give all nodes other names, or addresses in a second network. */
static bool has_strange_peers(const struct start *start)
{
    if (start->given->count == 0 || strcmp(start->now.peers, start->last.peers) == 0)
        return false;
    for (uint32_t seat = 0; seat < start->given->count; seat++) {
        if (is_known(start, &start->given->seats[seat]))
            return false;
    }
    for (uint32_t seat = 0; seat < start->given->count; seat++) {
        if (is_alias(start, seat))
            return false;
    }
    return true;
}

static uint32_t given_seat(const struct start *start)
{
    return gf_peer_list_find_self(start->given, start->settings, start->driver);
}

static bool has_own_name(const struct start *start)
{
    uint32_t seat = gf_peer_list_find(start->given, &start->name);
    struct gf_peer_name name;

    GF_ASSERT(start->name.port != 0);
    if (!gf_membership_is_listed(start->own))
        return gf_peer_name_of_options(&name, start->settings, start->driver) &&
               strcmp(name.text, start->name.text) == 0;
    return (seat != GF_NO_SEAT && given_seat(start) == seat) ||
           gf_peer_name_may_be_self(&start->name, start->settings, start->driver);
}

/* The founders have the seats, and the option gives this node's seat another address. */
static bool is_readdressed(const struct start *start)
{
    const struct gf_membership *own = start->own;

    return own->voters_since == 0 && own->charter.seat != GF_NO_SEAT &&
           !gf_peer_list_conflict(&own->list, start->given) &&
           gf_peer_list_find(start->given, &start->name) == GF_NO_SEAT;
}

/* An empty directory with these options would join the same cluster. */
static bool is_sent_to_own_cluster(const struct start *start)
{
    struct gf_peer_name join;

    if (!gf_peer_name_parse(&join, start->now.join, gf_settings_main_port(start->settings)))
        return start->given->count > 0;
    return strcmp(start->now.join, start->last.join) == 0 || is_known(start, &join);
}

/* The map of a database knows a directory by its name. A container of a cache may get a new one. */
static bool has_wrong_name(const struct start *start)
{
    if (is_readdressed(start))
        return start->own->copies != 0;
    if (start->name.port == 0 || has_own_name(start))
        return false;
    return gf_membership_is_listed(start->own) || start->own->copies != 0 ||
           !is_sent_to_own_cluster(start);
}

static enum gf_join_trust join_trust_of(const struct start *start)
{
    if (start->own->charter.seat != GF_NO_SEAT || start->given->count > 0 || !start->now.join[0] ||
        is_sent_to_own_cluster(start))
        return GF_JOIN_TRUSTED;
    return start->last.name[0] ? GF_JOIN_DOUBTED : GF_JOIN_UNRECORDED;
}

/* NULL: the directory is where it belongs. */
static const char *displacement_of(const struct start *start)
{
    const char *last = start->last.namespace_name, *now = start->now.namespace_name;

    if (start->has_strange_peers)
        return "knows none of these peers";
    if (last[0] && now[0] && strcmp(last, now) != 0)
        return "comes from another namespace";
    if (has_wrong_name(start))
        return "this process has another name or port";
    if (gf_duplicate_is_marked(&start->own->charter, start->driver, start->settings->dir))
        return "has met another process with its id (if that was the copy, remove `duplicate`)";
    return NULL;
}

/* ---- relocating ------------------------------------------------------------------------------ */

static const char *why_not_relocate(const struct start *start)
{
    if (start->given->count != gf_membership_founders(start->own)->count)
        return "each node needs the new addresses in this option, and as many as before";
    if (!gf_seat_rules_of(start->own)->can_move && given_seat(start) != start->own->charter.seat)
        return "each directory keeps its place in the list; check their order, and --node-name";
    return NULL;
}

static bool relocates_unasked(const struct start *start)
{
    const struct gf_membership *own = start->own;

    if (!start->has_strange_peers || own->voters_since != 0 || why_not_relocate(start) ||
        given_seat(start) != own->charter.seat)
        return false;
    return own->charter.seat != GF_NO_SEAT || start->name.port == 0 || !has_own_name(start);
}

/* The seats only say who connects to whom, so the voters may have them in any order. */
static void voters_relocate(const struct start *start)
{
    struct gf_membership *own = start->own;
    uint32_t seat = given_seat(start);

    if (seat == GF_NO_SEAT && gf_membership_votes(own))
        gf_log_line(GF_LOG_WARNING, "peers: this voter is not among them; the new cluster serves "
                                    "only if most of its peers have a voter's directory");
    own->voters_since = ((own->voters_since >> RELOCATION_SHIFT) + 1) << RELOCATION_SHIFT;
    own->founders = *start->given;
    own->has_leaver = false;
    memset(own->ips, 0, sizeof(own->ips));
    own->name = seat != GF_NO_SEAT ? start->given->seats[seat] : (struct gf_peer_name){0};
    own->charter.seat = seat;
    own->charter.seats_count = start->given->count;
}

static void relocate(const struct start *start)
{
    struct gf_membership *own = start->own;
    uint64_t former = own->charter.cluster;

    if (gf_seat_rules_of(own)->can_move)
        voters_relocate(start);
    own->list = *start->given;
    own->charter.cluster = gf_relocation_id(former, start->given);
    own->copy_of = own->copy_of != 0 ? own->copy_of : former;
    gf_log_line(GF_LOG_WARNING,
                "cluster: this directory leaves cluster %" PRIu64 " for the new cluster %" PRIu64
                " of %s",
                former, own->charter.cluster, start->now.peers);
}

/* ---- the choice ------------------------------------------------------------------------------ */

static bool id_parse(const char *option, uint64_t *ret_id)
{
    return !option[0] || gf_bytes_parse_u64(gf_bytes_of(option), ret_id);
}

static int displacement_refuse(const struct start *start, const char *displacement, char *ret_why,
                               size_t why_size)
{
    uint64_t cluster = start->own->charter.cluster;

    snprintf(ret_why, why_size,
             "dir: it belongs to %.120s of cluster %" PRIu64 ", and %s. Start it as before. "
             "Or start all directories with their new --peers, and with --cluster-copied-from "
             "%" PRIu64 " if they are copies, or else --cluster-moved-from %" PRIu64,
             start->name.port != 0 ? start->name.text : "a node", cluster, displacement, cluster,
             cluster);
    return GF_EINVAL;
}

int gf_relocation_choose(struct gf_identity *identity, const struct gf_settings *settings,
                         struct gf_driver *driver, char *ret_why, size_t why_size)
{
    struct gf_membership *own = &identity->membership;
    uint64_t cluster = own->charter.cluster, moved = 0, copied = 0;
    struct start start = {.own = own,
                          .given = &identity->given,
                          .settings = settings,
                          .driver = driver,
                          .last = gf_location_read(cluster, driver, settings->dir),
                          .now = gf_location_of_process(&identity->given, settings, driver)};
    bool has_changed = false;
    const char *why;

    GF_ASSERT(cluster != 0);
    if (!id_parse(settings->cluster_moved_from, &moved) ||
        !id_parse(settings->cluster_copied_from, &copied) || (moved != 0 && moved == copied)) {
        snprintf(ret_why, why_size,
                 "cluster-moved-from, cluster-copied-from: give one of them the id of a cluster; "
                 "this directory has %" PRIu64,
                 cluster);
        return GF_EINVAL;
    }
    start.name = name_recall(&start);
    start.has_strange_peers = has_strange_peers(&start);
    if (moved == cluster || copied == cluster || relocates_unasked(&start)) {
        if ((why = why_not_relocate(&start))) {
            snprintf(ret_why, why_size, "peers: to move or copy a cluster, %s", why);
            return GF_EINVAL;
        }
        relocate(&start);
        has_changed = true;
        identity->is_tentative = start.has_strange_peers && !own->charter.alone;
    } else if ((why = displacement_of(&start))) {
        return displacement_refuse(&start, why, ret_why, why_size);
    }
    identity->join_trust = join_trust_of(&start);
    if (moved != 0 && moved == own->copy_of) {
        own->copy_of = 0;
        has_changed = true;
    }
    if (identity->is_tentative)
        gf_log_line(GF_LOG_WARNING, "peers: all are unknown. If that is a mistake, start this node "
                                    "as before; that works until it has met the new cluster");
    else if (has_changed)
        identity->is_stored = false;
    return GF_OK;
}
