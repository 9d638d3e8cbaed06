/* Sends a partition of this core to the node that the map names as its target.
 *
 *                  few keys are left         no request uses it        the target has all
 *   IDLE --> SENDING --------------> PAUSING ---------------> ENDING ---------------> HANDED
 *               ^-- requests do not end --'
 *
 * The partition serves until it is paused (ownership.h). Once it is HANDED, only a new map ends the
 * pause: one that gives it to the target, or one that calls the move off.
 *
 * Failure: if the circuit ends before that, or the target is silent during the pause, the move
 * begins again. After a refusal it waits first, each time twice as long.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

/* What a move wants of the node. Zeroed: nothing. */
struct gf_pause_wish {
    uint64_t number; /* differs for each attempt */
    uint16_t partition;
    uint64_t yields; /* with copies: the move, once the node is to give the partition up */
    uint64_t handed; /* the move, once the target has all */
};

/* What has become of the wishes with these numbers; 0: none. */
struct gf_pause_news {
    uint64_t quiet;   /* the partition is paused, and no request uses it */
    uint64_t refused; /* requests did not end in time */
};

void gf_move_out_start(struct gf_worker *worker);
/* gf_move_out_leave - it sends no more. gf_move_out_stop - when no partition is lent. */
void gf_move_out_leave(struct gf_worker *worker);
void gf_move_out_stop(struct gf_worker *worker);

/* gf_move_out_look - the directory has been renewed. */
struct gf_pause_wish gf_move_out_look(struct gf_worker *worker, const struct gf_pause_news *news);

/* gf_move_out_sent - bytes of all moves from this core. Those that a target has refused before
 * do not count again, so that a move which gets nowhere shows no progress. */
uint64_t gf_move_out_sent(const struct gf_worker *worker);

/* Of the walk over the partition that this core sends. Zeroed: it sends none. */
struct gf_move_progress {
    uint64_t keys_count; /* when the walk began */
    uint64_t sent_count;
};

/* gf_move_out_progress - also outside a spread cluster. */
struct gf_move_progress gf_move_out_progress(const struct gf_worker *worker);
