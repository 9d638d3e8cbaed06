/* The rules for which nodes may talk to each other. */
#include "shards/cluster/peers/card.h"

#include <stdio.h>

#include "shards/base/partitions/release.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/relocation.h"
#include "shards/server.h"

void gf_card_init(struct gf_card *card, const struct gf_peers *peers, int handle)
{
    const struct gf_server *server = peers->worker->server;
    const struct gf_release *release = gf_release_of(&peers->worker->settings);
    struct gf_driver *driver = peers->core->driver;
    struct gf_address local, remote;

    *card = (struct gf_card){
        .oldest = release->oldest,
        .newest = release->newest,
        .cores = peers->core->count,
        .core = peers->core->id,
        .core_ports_first = server->core_ports_first,
        .membership = gf_peers_membership(peers),
        .knows_leader = peers->worker->view.leader != GF_NO_SEAT,
        .modules = gf_module_list_of(peers->worker->plugins),
    };
    driver->ops->addresses(driver, handle, &local, &remote);
    gf_host_of(&local, card->ip);
    if (!gf_host_is_listened_on(card->ip, server->bind_numeric))
        card->ip[0] = '\0';
}

static bool is_same_cluster(const struct gf_membership *own, const struct gf_membership *other)
{
    return own->charter.cluster == other->charter.cluster && own->hash_seed == other->hash_seed &&
           own->partitions == other->partitions && own->databases == other->databases;
}

/* A blank node takes a member's version. Otherwise the higher one wins. One that is too old for
 * both releases is about to rise (version.h). */
static bool has_common_version(const struct gf_card *card, const struct gf_peers *peers)
{
    const struct gf_release other = {.oldest = card->oldest, .newest = card->newest};
    const struct gf_release *own = gf_release_of(&peers->worker->settings);
    bool is_member = peers->charter->cluster != 0;
    uint8_t version = atomic_load(&peers->identity->version);

    if (is_member == (card->membership.charter.cluster != 0) ? card->membership.version > version
                                                             : !is_member)
        version = card->membership.version;
    if (version < own->oldest && version < other.oldest)
        version = own->oldest;
    return gf_release_speaks(&other, version) && gf_release_speaks(own, version);
}

static bool is_left_behind(const struct gf_membership *node, const struct gf_membership *converted)
{
    const struct gf_peer_list *founders = gf_membership_founders(converted);

    if (node->is_spread || !converted->is_converted || node->list.count != founders->count ||
        (node->charter.seat == converted->charter.seat && converted->voters_since == 0))
        return false;
    return gf_membership_is_empty(node) ? gf_peer_list_equal(&node->list, founders)
                                        : is_same_cluster(node, converted);
}

bool gf_card_is_to_follow(const struct gf_card *card, const struct gf_peers *peers)
{
    const struct gf_membership *own = &peers->membership, *other = &card->membership;
    bool has_old_list = gf_membership_is_empty(own) && own->is_spread &&
                        own->copies == other->copies && other->voters_since != 0;

    return (has_old_list || is_left_behind(own, other)) && has_common_version(card, peers);
}

bool gf_card_kinds_match(const struct gf_membership *own, const struct gf_membership *other)
{
    return own->is_spread == other->is_spread && own->copies == other->copies;
}

enum gf_refusal gf_card_judge(const struct gf_card *card, const struct gf_peers *peers)
{
    const struct gf_membership *own = &peers->membership;
    const struct gf_membership *other = &card->membership;
    bool are_members = own->charter.cluster != 0 && other->charter.cluster != 0;

    if (is_left_behind(own, other) || is_left_behind(other, own))
        return has_common_version(card, peers) ? GF_REFUSAL_NOT_NOW : GF_REFUSAL_OTHER_VERSION;
    if (!gf_card_kinds_match(own, other))
        return GF_REFUSAL_OTHER_KIND;
    if (are_members && !is_same_cluster(own, other))
        return GF_REFUSAL_OTHER_CLUSTER;
    if (!are_members && !gf_membership_is_empty(own) && !gf_membership_is_empty(other))
        return GF_REFUSAL_OTHER_DATA;
    if (own->voters_since != other->voters_since) /* a seat may mean another node to each */
        return has_common_version(card, peers) ? GF_REFUSAL_NOT_NOW : GF_REFUSAL_OTHER_VERSION;
    if (own->list.count != other->list.count)
        return GF_REFUSAL_OTHER_SIZE;
    /* The lists of members differ while an operator changes an address. */
    if (!are_members && !gf_peer_list_equal(&own->list, &other->list))
        return GF_REFUSAL_OTHER_LIST;
    if (!has_common_version(card, peers))
        return GF_REFUSAL_OTHER_VERSION;
    return own->charter.seat == other->charter.seat ? GF_REFUSAL_OTHER_SEAT : GF_REFUSAL_NONE;
}

/* The survivors that a recovery has left behind are no rivals, unless they elect a leader. */
bool gf_card_is_of_rival(const struct gf_card *card, const struct gf_peers *peers)
{
    const struct gf_membership *own = &peers->identity->membership;
    const struct gf_membership *other = &card->membership;

    return gf_card_judge(card, peers) == GF_REFUSAL_OTHER_CLUSTER &&
           other->hash_seed == own->hash_seed && other->list.count == own->list.count &&
           other->charter.seat != own->charter.seat && !gf_relocation_has_parted(own, other) &&
           (other->recoveries >= own->recoveries || card->knows_leader);
}

static const char *const reasons[GF_REFUSALS_COUNT] = {
    [GF_REFUSAL_NONE] = "",
    [GF_REFUSAL_NOT_NOW] = "it is not ready",
    [GF_REFUSAL_CONNECTED] = "it is still connected to another process with this node's id",
    [GF_REFUSAL_NAME_IN_USE] = "this name is in use by a node that still answers",
    [GF_REFUSAL_OTHER_SEAT] = "an address leads to the wrong node; the other end calls itself ",
    [GF_REFUSAL_OTHER_LIST] = "the lists of peers differ; it has ",
    [GF_REFUSAL_OTHER_SIZE] = "the size of a cluster cannot change; it has the peers ",
    [GF_REFUSAL_OTHER_CLUSTER] =
        ("it belongs to another cluster; check --peers and --dir on both nodes. A node can join "
         "only with an empty directory, and its data is then LOST, so first find out whose data is "
         "wanted"),
    [GF_REFUSAL_OTHER_VERSION] =
        "one of the two releases of gofish does not speak the cluster's version; ",
    [GF_REFUSAL_OTHER_DATA] =
        "both have data; that of a single node can only start a cluster of otherwise empty nodes",
    [GF_REFUSAL_OTHER_KIND] =
        "only one of the two has --cluster-leaders spread, or their cluster-copies differ",
};

static bool is_outdated(const struct gf_card *card)
{
    bool is_member = card->membership.charter.cluster != 0;

    return (is_member ? card->membership.version : card->newest) < GF_RELEASE_OLDEST;
}

const char *gf_card_explain(const struct gf_card *card, enum gf_refusal refusal,
                            char text[GF_PEER_WHY_MAX])
{
    const struct gf_membership *other = &card->membership;
    char detail[GF_PEER_LIST_TEXT_MAX] = "";

    if (refusal == GF_REFUSAL_OTHER_LIST || refusal == GF_REFUSAL_OTHER_SIZE)
        gf_peer_list_format(&other->list, detail);
    else if (refusal == GF_REFUSAL_OTHER_SEAT)
        snprintf(detail, sizeof(detail), "%s", other->list.seats[other->charter.seat].text);
    else if (refusal == GF_REFUSAL_OTHER_VERSION)
        snprintf(detail, sizeof(detail), "it has version %u, and speaks %u to %u%s", other->version,
                 card->oldest, card->newest, is_outdated(card) ? "; " GF_RELEASE_ADVICE : "");
    snprintf(text, GF_PEER_WHY_MAX, "%s%.400s", reasons[refusal], detail);
    return text;
}
