/* The cursors of FT.AGGREGATE. A cursor is a query, and the scroll of its result
 * (modules/aggregate/scroll.h). A result that cannot be streamed is computed at once.
 * A large query without WITHCURSOR has one too, which gets no id and has a single portion.
 *
 * It belongs to the core that made it, and its id names that node and core. Only its user finds it,
 * and only while that user's rules and the index are unchanged. A request *borrows* it: until the
 * return, only that request's core touches the scroll.
 *
 * Failure: any error of a borrower ends the cursor, so no client takes the rest for the whole.
 * After a portion for another node, it cannot be read until that node has acknowledged the portion.
 */
#pragma once

#include "shards/services/search/origin.h"

/* gf_cursor_node - its number in the map of a spread cluster; or GF_NO_NODE. */
uint16_t gf_cursor_node(uint64_t id);
uint16_t gf_cursor_core(uint64_t id);

enum gf_cursor_verb {
    GF_CURSOR_READ,
    GF_CURSOR_DEL,
    GF_CURSOR_ACK, /* the client's node has the last portion */
};

struct gf_cursor_call {
    enum gf_cursor_verb verb;
    struct gf_bytes index;
    uint64_t id;
};

/* gf_cursor_is_wanted - false for that of a large query without WITHCURSOR. */
bool gf_cursor_is_wanted(const struct gf_search_cursor *cursor);

/* On the cursor's core, while the origin waits:
 * gf_cursor_serve - does all of DEL and ACK. READ borrows origin->cursor. It may fail the runner.
 * gf_cursor_return - frees the cursor, unless the origin's reply has its id and is no error. */
void gf_cursor_serve(struct gf_origin *origin, struct gf_runner *runner,
                     const struct gf_cursor_call *call);
void gf_cursor_return(struct gf_origin *origin, const struct gf_worker *worker);

/* The next five run on the origin's fiber. */

/* gf_cursor_resume - the borrowed cursor's query becomes the origin's order.
 *
 * count      rows of a portion from now on; 0: as before
 */
void gf_cursor_resume(struct gf_origin *origin, uint64_t count);

/* gf_cursor_ask - before the rounds of origin->plan: appends their first question, if any. For a
 * new query with WITHCURSOR it creates origin->cursor, which counts as borrowed.
 * gf_cursor_take - after the rounds. */
void gf_cursor_ask(struct gf_origin *origin, struct gf_buf *question);
void gf_cursor_take(struct gf_origin *origin);

/* gf_cursor_lacks_rows - whether the next portion needs another step. After the timeout, one row is
 * enough. */
bool gf_cursor_lacks_rows(const struct gf_origin *origin);

/* gf_cursor_reply - the next portion, unless the work has failed. */
void gf_cursor_reply(struct gf_origin *origin);

/* gf_cursors_count - of this index, on its core. */
uint64_t gf_cursors_count(const struct gf_instance *instance);

/* gf_cursors_tick - looks at a few, and frees those that cannot be found any more. */
void gf_cursors_tick(struct gf_worker *worker);
void gf_cursors_deinit(struct gf_worker *worker);
