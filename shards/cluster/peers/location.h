/* The file `location`: where a directory was last started, as far as the file `cluster` cannot say.
 *
 *     cluster 1583392017733950211     the file counts for no other cluster; 0: the node was blank
 *     name d:6379
 *     namespace shop                  of Kubernetes, where short names mean other nodes; or empty
 *     peers a:6379,b:6379,c:6379      the option, if it was valid
 *     join a:6379                     the option
 *
 * No start depends on it: release 0.3.0 has not written it, and a full disk may refuse it.
 */
#pragma once

#include "shards/cluster/peers/peer_list.h"

struct gf_identity;

#define GF_NAMESPACE_MAX 64

struct gf_location {
    uint64_t cluster;
    char name[GF_PEER_TEXT_MAX];
    char namespace_name[GF_NAMESPACE_MAX];
    char peers[GF_PEER_LIST_TEXT_MAX];
    char join[GF_PEER_TEXT_MAX];
};

bool gf_location_parse(struct gf_location *location, struct gf_bytes text);

/* gf_location_parse_namespace - from the text of /etc/resolv.conf; empty outside of Kubernetes. */
void gf_location_parse_namespace(struct gf_bytes text, char ret_name[GF_NAMESPACE_MAX]);

/* These block.
 * gf_location_of_process - all but its cluster and its name.
 * gf_location_read - zeroed, unless the directory has the file for this cluster.
 * gf_location_store - in a directory that this process has locked. */
struct gf_location gf_location_of_process(const struct gf_peer_list *given,
                                          const struct gf_settings *settings,
                                          struct gf_driver *driver);
struct gf_location gf_location_read(uint64_t cluster, struct gf_driver *driver, const char *dir);
void gf_location_store(const struct gf_identity *identity, const struct gf_settings *settings,
                       struct gf_driver *driver);
