/* The option `peers`: the host and port of each seat. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "shards/base/partitions/view.h"

struct gf_settings;

#define GF_PEER_TEXT_MAX (GF_NODE_NAME_MAX + 8) /* with "[]:65535" */
#define GF_PEER_LIST_TEXT_MAX (GF_SEATS_MAX * GF_PEER_TEXT_MAX)

struct gf_peer_name {
    char host[GF_NODE_NAME_MAX]; /* in lower case; an IPv6 address has no brackets */
    uint16_t port;
    char text[GF_PEER_TEXT_MAX]; /* host:port */
};

struct gf_peer_list {
    uint32_t count; /* 3 or 5 */
    struct gf_peer_name seats[GF_SEATS_MAX];
};

/* gf_peer_name_parse - "a:1" or "[::1]:2"; without a port it gets `port`. */
bool gf_peer_name_parse(struct gf_peer_name *name, const char *text, uint64_t port);

/* gf_peer_list_parse - "a:1,[::1]:2,b-{0..2}.c". An item without a port gets `default_port`.
 * Returns NULL, or what is wrong. */
const char *gf_peer_list_parse(struct gf_peer_list *list, struct gf_bytes text,
                               uint16_t default_port);
void gf_peer_list_format(const struct gf_peer_list *list, char ret_text[GF_PEER_LIST_TEXT_MAX]);
bool gf_peer_list_equal(const struct gf_peer_list *list, const struct gf_peer_list *other);

/* gf_peer_list_conflict - NULL: the given list only has other addresses for some seats. */
const char *gf_peer_list_conflict(const struct gf_peer_list *stored,
                                  const struct gf_peer_list *given);

/* gf_peer_list_overlaps - the two have a name in common. */
bool gf_peer_list_overlaps(const struct gf_peer_list *list, const struct gf_peer_list *other);

/* gf_peer_list_find - the seat with this host and port; or GF_NO_SEAT. */
uint32_t gf_peer_list_find(const struct gf_peer_list *list, const struct gf_peer_name *name);

/* gf_peer_list_find_self - the seat of this process, by node-name, else by the name of the machine,
 * else by port and address; or GF_NO_SEAT. It may block. */
uint32_t gf_peer_list_find_self(const struct gf_peer_list *list, const struct gf_settings *settings,
                                struct gf_driver *driver);

/* gf_peer_list_find_proven_self - the same in a list that the node was not given, and that may well
 * lack it. The port must agree, and so must the name or the address. */
uint32_t gf_peer_list_find_proven_self(const struct gf_peer_list *list,
                                       const struct gf_settings *settings,
                                       struct gf_driver *driver);

/* These may block.
 * gf_peer_name_of_options - node-name, or else the machine's name. false: that is no valid name.
 * gf_peer_name_leads_here - it has an address and a port at which this process is to listen.
 * gf_peer_name_may_be_self - neither the options nor the machine speak against it. */
bool gf_peer_name_of_options(struct gf_peer_name *name, const struct gf_settings *settings,
                             struct gf_driver *driver);
bool gf_peer_name_leads_here(const struct gf_peer_name *name, const struct gf_settings *settings,
                             struct gf_driver *driver);
bool gf_peer_name_may_be_self(const struct gf_peer_name *name, const struct gf_settings *settings,
                              struct gf_driver *driver);
