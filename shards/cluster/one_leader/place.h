/* Which node answers a command. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_bytes;
struct gf_command;
struct gf_conn;

/* Ordered: a transaction has the last place of any of its commands. */
enum gf_place {
    GF_PLACE_HERE,     /* the node that was asked */
    GF_PLACE_OWN_DATA, /* the same, but it reads that node's data */
    GF_PLACE_ANY_DATA, /* here if this node's data is readable; otherwise the leader */
    GF_PLACE_LEADER,
    GF_PLACE_SPLIT, /* CONFIG SET with settings of the node and of the cluster */
};

/* gf_place_of - of a connection's next request. It depends on conn->upstream_state. */
enum gf_place gf_place_of(const struct gf_conn *conn, const struct gf_command *command,
                          const struct gf_bytes *words, uint32_t count);

/* gf_place_only_hears_sentinel - all its subscriptions on this node are to Sentinel's channels. */
bool gf_place_only_hears_sentinel(const struct gf_conn *conn);
