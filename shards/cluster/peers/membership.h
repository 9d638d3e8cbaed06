/* The file `cluster` of a data directory: the charter, and what all nodes must agree on. Nodes also
 * send each other this text when they connect.
 *
 *     gofish-cluster 1                the version of the cluster (version.h)
 *     id 7311869204460123145          its lowest bits are the seat
 *     cluster 1583392017733950211     0: the node is blank
 *     founder 902117406613204488      five lines, by seat; 0: none
 *     hash-seed 10435296311862044183
 *     partitions 64
 *     databases 16
 *     alone 0                         1 on a blank node: it brings a single node's data
 *     stale 0
 *     peers a:6379,b:6379,c:6379
 *     grown 1                         only in a cluster that began with a single node's data
 *     recoveries 1                    only in a cluster that CLUSTER RECOVER has founded
 *     spread 1                        only in a spread cluster; there, an id may have no seat
 *     copies 3                        only in a spread cluster with logs
 *     converted 1                     only in a spread cluster that has had one leader
 *
 * Once the voters of a spread cluster's map have changed (seats.h), `peers` names the founders, the
 * id tells no seat, and these lines follow:
 *
 *     voters-since 4                  of two such lists, the later has the higher number
 *     voter d:6379 10.0.0.4           three or five lines, by seat; perhaps with an address
 *     leaver a:6379                   only while one of three is replaced; it has a fourth seat
 *     seat 7                          of this node; 7: none
 *     name a:6379                     only on a node that has got its name from a list of peers
 *
 * Last, in a cluster that was made from copies of another one's directories (relocation.h):
 *
 *     copy-of 1583392017733950211
 *
 * A later release may only add lines at the end. They are passed over, and lost at the next write.
 *
 * The file is replaced as a whole. Each start makes the file `gofish` agree with it, so a crash
 * between the two writes does no harm.
 */
#pragma once

#include "shards/cluster/peers/peer_list.h"
#include "shards/storage/log/charter.h"

#define GF_MEMBERSHIP_TEXT_MAX                                                                     \
    (672 + 2 * GF_PEER_LIST_TEXT_MAX + GF_PEER_TEXT_MAX + GF_SEATS_MAX * GF_ADDRESS_TEXT_MAX)

struct gf_membership {
    struct gf_charter charter;
    uint8_t version; /* of a blank node: the oldest that it speaks */
    uint64_t hash_seed;
    uint64_t partitions;
    uint64_t databases;
    uint64_t recoveries; /* that this cluster descends from; they all keep the hash seed */
    uint64_t copy_of;    /* the cluster whose site link and REPLICAOF it has inherited; or 0 */
    bool is_stale;       /* the logs belong to an earlier id: the next start sets them aside */
    uint8_t copies;      /* of each partition of a spread cluster; 0: one, without a log */
    bool is_spread;      /* then `list` has only the voters of the map */
    bool is_converted;   /* by CLUSTER SPREAD; the options of its nodes may not say `spread` */
    struct gf_peer_list list;
    uint64_t voters_since; /* 0: the founders have the seats, and all that follows is zeroed */
    bool has_leaver;       /* in the last seat */
    char ips[GF_SEATS_MAX][GF_ADDRESS_TEXT_MAX]; /* where a seat's node last was; or empty */
    struct gf_peer_list founders;
    struct gf_peer_name name; /* port 0: the options name this node */
};

static inline const struct gf_peer_list *
gf_membership_founders(const struct gf_membership *membership)
{
    return membership->voters_since != 0 ? &membership->founders : &membership->list;
}

/* gf_membership_is_listed - this node's name comes from a list of peers. */
static inline bool gf_membership_is_listed(const struct gf_membership *membership)
{
    return membership->voters_since != 0 ? membership->name.port != 0
                                         : membership->charter.seat != GF_NO_SEAT;
}

/* gf_membership_votes - this node has a seat, and not that of the leaver. */
static inline bool gf_membership_votes(const struct gf_membership *membership)
{
    return membership->charter.seat < membership->list.count - membership->has_leaver;
}

static inline bool gf_membership_is_empty(const struct gf_membership *membership)
{
    return membership->charter.cluster == 0 && !membership->charter.alone;
}

static inline bool gf_membership_is_cache(const struct gf_membership *membership)
{
    return membership->is_spread && membership->copies == 0;
}

bool gf_membership_parse(struct gf_membership *membership, struct gf_bytes text);
struct gf_bytes gf_membership_format(const struct gf_membership *membership,
                                     char text[GF_MEMBERSHIP_TEXT_MAX]);

/* gf_membership_add_seat - at the end of its list. false: the name is wrong or taken, or the list
 * is full. */
bool gf_membership_add_seat(struct gf_membership *membership, struct gf_bytes name,
                            struct gf_bytes ip);

/* These block. They return the disk's errors; read also GF_ENOENT and GF_ECORRUPT. */
int gf_membership_read(struct gf_membership *membership, struct gf_driver *driver, const char *dir);
int gf_membership_write(const struct gf_membership *membership, struct gf_driver *driver,
                        const char *dir);

/* gf_membership_renew_id - a new random id for the same seat. */
void gf_membership_renew_id(struct gf_membership *membership, struct gf_driver *driver);

/* gf_membership_found - a new cluster, whose only founder so far is this node. */
void gf_membership_found(struct gf_membership *membership, struct gf_driver *driver);
