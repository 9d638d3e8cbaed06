/* One side of a comparison: a server, or all primaries of a Redis Cluster. Any node of go-fish
 * stands for its whole cluster. An error in a reply ends the program.
 */
#pragma once

#include "protocol/rdb/requests.h"
#include "shards/base/partitions/slot.h"
#include "tools/client.h"

struct side_node {
    char host[256];
    char port[8];
    struct client client;
    struct gf_rdb_requests requests;
};

struct side {
    const char *name; /* HOST:PORT */
    struct client_options options;
    struct side_node *nodes; /* owned */
    uint32_t nodes_count;
    uint16_t owners[GF_SLOTS]; /* indexes of `nodes` */
    bool tells_expire_time;    /* Redis 6 has only PTTL */
    bool has_database;         /* that side_select has asked for */
};

/* side_open - `name` and `options` are set. */
void side_open(struct side *side, bool is_quiet);
void side_close(struct side *side);

/* side_select - false: it has no such database. */
bool side_select(struct side *side, uint32_t database);

/* side_functions - the digest of its function libraries. */
uint64_t side_functions(struct side *side);

/* Replies are read in the order of the questions, after side_send. */
void side_ask(struct side *side, const char *command, struct gf_bytes key);
void side_send(struct side *side);
struct client_element side_read(struct side *side, struct gf_bytes key);

/* Zeroed: at the beginning. */
struct side_scan {
    uint32_t node;
    uint64_t cursor;
};

/* side_scan - appends about `count` keys to a list. false: there are no more. */
bool side_scan(struct side *side, struct side_scan *scan, uint32_t count, struct gf_buf *keys);

/* A list of keys has the size of each in front of it. */
void keys_add(struct gf_buf *keys, struct gf_bytes key);
struct gf_bytes keys_next(struct gf_bytes *rest);
