/* This node's part in its cluster, in Redis's words. */
#pragma once

#include "core/buf.h"
#include "shards/base/partitions/view.h"

struct gf_conn;
struct gf_option;

#define GF_ROLE_SETTING_SIZE (GF_NODE_NAME_MAX + sizeof(" 65535"))

static inline bool gf_role_is_master(const struct gf_view *view)
{
    return view->role == GF_ROLE_LEADER || view->role == GF_ROLE_YIELDING;
}

/* gf_role_says_master - what this client is told. Some clients refuse to write to a replica, so on
 * balancer-port every node speaks for the leader. */
bool gf_role_says_master(const struct gf_conn *conn);

/* gf_role_setting - the value of `row` for CONFIG GET, if the node's role decides it; else NULL. */
const char *gf_role_setting(const struct gf_conn *conn, const struct gf_option *row,
                            char text[GF_ROLE_SETTING_SIZE]);

/* gf_role_troubles_of - what is wrong with a node, apart from being down: words joined by "+", or
 * "none". The result ends with a zero byte, and the caller owns it. */
struct gf_buf gf_role_troubles_of(const struct gf_seat_view *node);
