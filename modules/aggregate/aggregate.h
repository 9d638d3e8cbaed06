/* FT.AGGREGATE: an engine (modules/search/engine.h), and its result for cursors. */
#pragma once

#include "modules/search/engine.h"

/* Its `reply` answers all rows. With WITHCURSOR, the server takes or streams them instead. */
extern const struct gf_search_engine gf_aggregate_engine;

struct gf_aggregate_cursor {
    bool is_wanted;       /* WITHCURSOR */
    uint64_t count;       /* rows of a portion; at least 1 */
    uint64_t idle_max_ms; /* MAXIDLE; 0: not given */
};

/* The rows that have not been answered yet. It borrows nothing, and may move to another core. */
struct gf_aggregate_result {
    struct gf_buf rows; /* owned: free it with gf_buf_deinit */
    size_t offset;      /* of the next row */
    uint64_t rows_left;
    uint64_t total;          /* rows before the last LIMIT */
    uint64_t resp2_total;    /* the first element of a RESP2 reply */
    bool lacks_rows;         /* an expression has needed a property that they do not have */
    uint32_t lacking_column; /* such a property */
    bool has_had_rows;
};

struct gf_aggregate_cursor gf_aggregate_cursor(const struct gf_search_plan *plan);

/* gf_aggregate_take - moves the result out of a plan whose `merge` has said GF_SEARCH_REPLY. */
struct gf_aggregate_result gf_aggregate_take(struct gf_search_plan *plan);

/* gf_aggregate_reply - answers the next `count` rows, or all that are left, as one element. The
 * reply of a cursor is an array of that element and the cursor's id.
 *
 * pace       NULL, or it may pause
 */
void gf_aggregate_reply(struct gf_aggregate_result *result, uint64_t count, struct gf_reply *reply,
                        struct gf_pace *pace);

/* gf_aggregate_reply_maps - answers a whole result as a bare array, with a map for each row. */
void gf_aggregate_reply_maps(const struct gf_aggregate_result *result, struct gf_reply *reply,
                             struct gf_pace *pace);
