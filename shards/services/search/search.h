/* What the rest of the server calls of this room, and the room's state on one core. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "shards/services/search/cursor_table.h"

struct gf_conn;
struct gf_worker;

struct gf_searches {
    struct gf_list queue;   /* gf_origin.link: queries beyond search-max-queries, oldest first */
    uint32_t running_count; /* queries of this core's clients */
    uint32_t live_count;    /* origins that are not answered yet */
    uint64_t used_size;     /* bytes of all runners, at their last pauses */
    struct gf_cursor_table cursors;
};

/* gf_searches_init - after gf_indexes_init. */
void gf_searches_init(struct gf_worker *worker);
void gf_searches_deinit(struct gf_worker *worker);
bool gf_searches_are_quiet(const struct gf_worker *worker);

/* gf_search_why_no_exec - the error for an EXEC whose queries would wait for its own locks; or
 * NULL. */
const char *gf_search_why_no_exec(const struct gf_conn *conn);
