/* The move of a cluster member to other cores (GF_MOVE_COPY in move.h).
 *
 * The member cannot rewrite its keys, because its entries and votes are what the cluster has
 * agreed on. So each core copies the records of its partitions from the former logs (raft/copy.h).
 */
#pragma once

struct gf_worker;

/* gf_move_copy_start - sets gf_loading.copy until this core is done. */
void gf_move_copy_start(struct gf_worker *worker);

/* gf_move_copy_cancel - the server stops: gf_loading.copy will soon be NULL. */
void gf_move_copy_cancel(struct gf_worker *worker);
