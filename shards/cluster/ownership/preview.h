/* Lets the target of a move index the partition before it serves it.
 *
 * The owner's first question (pacing.h) begins a preview. It ends when the node serves the
 * partition, or when the move is called off. The indexes look for previews in each round.
 *
 * A node that cannot evict refuses a partition whose documents would leave no room for its clients.
 * Large ones are indexed only after the hand-over, so they count by an estimate. A cache refuses
 * the move's last message (move_in.h). With copies the node ends the preview, which frees its
 * memory, and tells the planner, which calls the move off.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_worker;

struct gf_preview {
    uint64_t move;      /* that the last question was about; or 0 */
    uint64_t owed_size; /* of the last report */
    bool is_indexed;
    bool is_refused;
};

/* What the indexes say of one partition. */
struct gf_preview_report {
    uint64_t owed_size; /* bytes that the documents may take which a preview has left for later */
    bool has_documents;
    bool is_indexed; /* apart from those */
};

/* Database 0 of a copy, or of what a move has brought. Nothing locks it: read it in one step. */
struct gf_preview_keys {
    struct gf_keyspace *keyspace; /* NULL: there is no preview, or no key */
    bool is_busy;                 /* a change is half done */
};

/* gf_preview_answer - "@preview partition move", on any core: 1 once it is indexed, or 0. */
void gf_preview_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* The rest runs on the partition's core. gf_preview_keys - in any layout. */
struct gf_preview_keys gf_preview_keys(const struct gf_worker *worker, uint16_t partition);
void gf_preview_report(struct gf_worker *worker, uint16_t partition,
                       struct gf_preview_report report);

/* gf_preview_may_exist - false: no partition needs a report. */
bool gf_preview_may_exist(const struct gf_worker *worker);

/* gf_preview_owed_size - the sum of this core's reports. */
uint64_t gf_preview_owed_size(const struct gf_worker *worker);

/* gf_preview_lacks_room - the node cannot hold what all its cores owe. */
bool gf_preview_lacks_room(struct gf_worker *worker);
