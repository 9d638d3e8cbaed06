/* The extents that a core has read lately, or reads ahead, of any core's file.
 *
 * Each stack pins the two that it has read last, so a command that pauses keeps the block that it
 * is in. The others go when they are too many, or have not been used for a second.
 */
#pragma once

#include "core/fiber.h"
#include "modules/keyspace/paging.h"

struct gf_cold;

struct gf_extent_cache {
    struct gf_list entries; /* the one that was used last is at the back; owned */
    uint64_t size;
    bool is_rewriting;            /* the log's rewrite runs */
    struct gf_stack_local pinned; /* by the core's own stack */
};

void gf_extent_cache_init(struct gf_cold *cold);
void gf_extent_cache_deinit(struct gf_cold *cold);
void gf_extent_cache_tick(struct gf_cold *cold);

/* As in struct gf_extent_store. */
char *gf_extent_read(struct gf_disk_extent *extent, bool *ret_is_new);
bool gf_extent_read_ahead(struct gf_disk_extent *extent);
