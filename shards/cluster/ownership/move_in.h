/* Receives the keys of partitions that move to this node.
 *
 * They collect in keyspaces of their own, beside the partition. So no command sees them, whatever
 * it does to all keys, until the map has given the partition to this node (ownership.h).
 *
 * They count towards maxmemory, and go to disk or are evicted like the node's own keys. With
 * nothing to evict, a move is refused before it would leave no room for the node's clients. The
 * node then tells the planner that it is full.
 *
 * A message is stored on a fiber, a slice in each turn: the check of a large value takes long.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"
#include "shards/cluster/ownership/preview.h"

struct gf_conn;
struct gf_partition;
struct gf_worker;

enum gf_move_message {
    GF_MOVE_BEGIN, /* what earlier attempts have brought is dropped */
    GF_MOVE_KEYS,  /* records (move_records.h) */
    GF_MOVE_END,   /* the partition is paused, and nothing is missing */
};

/* gf_move_in_receive - "@move kind partition move attempt time records", on any core. */
void gf_move_in_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* The rest runs on the partition's core. */

/* gf_move_in_would_fill - `size` more bytes would leave no room for the node's clients. */
bool gf_move_in_would_fill(struct gf_worker *worker, uint64_t size);

/* gf_move_in_preview - what the latest move has brought so far. */
struct gf_preview_keys gf_move_in_preview(const struct gf_worker *worker, uint16_t partition);

/* gf_move_in_adopt - the empty partition gets what this move has brought, if that is complete.
 * Returns whether it was. */
bool gf_move_in_adopt(struct gf_worker *worker, struct gf_partition *partition, uint64_t move);

/* gf_move_in_look - the directory has been renewed: drops the keys of moves that were called
 * off. */
void gf_move_in_look(struct gf_worker *worker);

/* gf_move_in_stop - drops all; no partition is lent. */
void gf_move_in_stop(struct gf_worker *worker);
