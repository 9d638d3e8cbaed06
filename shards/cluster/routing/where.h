/* Where a request can run, by this core's directory. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/placement/cluster_map.h"

struct gf_command;
struct gf_worker;

/* Begins as GF_WHERE_NOWHERE, and takes in keys. */
struct gf_where {
    uint16_t node;   /* of the first key; GF_NO_NODE: there is none yet */
    bool is_several; /* its keys are on several nodes, or only its run will tell them */
    bool must_wait;  /* a partition has no owner, or this node owns it and does not serve it now */
    bool is_down;    /* ... and has not for too long */
    uint32_t first_slot;
};

#define GF_WHERE_NOWHERE ((struct gf_where){.node = GF_NO_NODE})

void gf_where_add_partition(struct gf_where *where, const struct gf_worker *worker, uint32_t id);
void gf_where_add_key(struct gf_where *where, const struct gf_worker *worker, struct gf_bytes key);
void gf_where_add_command(struct gf_where *where, const struct gf_worker *worker,
                          const struct gf_command *command, const struct gf_bytes *words,
                          uint32_t count);

/* gf_where_is_here - this node can run it now. So it can a request without keys. */
bool gf_where_is_here(const struct gf_where *where, const struct gf_worker *worker);

/* gf_where_is_away - one other node owns all its keys. */
bool gf_where_is_away(const struct gf_where *where, const struct gf_worker *worker);
