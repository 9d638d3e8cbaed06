/* Why a node that serves has refused its clients' writes lately. INFO shows it, and so do the
 * metrics, the console and gofish-cluster. HEALTH speaks of nodes that do not serve at all. */
#pragma once

#include "core/bytes.h"

struct gf_worker;

/* Of several causes, the last one here is shown. */
enum gf_obstacle {
    GF_OBSTACLE_NONE,
    GF_OBSTACLE_REPLICA, /* it follows a Redis */
    GF_OBSTACLE_SCRIPT,  /* one runs for too long */
    GF_OBSTACLE_HINTS,   /* too many wait for a feed or for the other site */
    GF_OBSTACLE_MEMORY,  /* its own, or that of a node with its copies */
    GF_OBSTACLE_DISK,    /* the same */
    GF_OBSTACLES_COUNT
};

/* gf_obstacle_note - this core refuses a write now. It is for errors that EXEC or another node
 * wraps: gf_stats_count_error notes the others. */
void gf_obstacle_note(struct gf_worker *worker, enum gf_obstacle cause);

/* gf_obstacle_note_error - the same, if this error is a refusal. It comes without its '-'. */
void gf_obstacle_note_error(struct gf_worker *worker, struct gf_bytes error);

/* gf_obstacle_recent - of this core, in the last seconds. */
enum gf_obstacle gf_obstacle_recent(const struct gf_worker *worker);

const char *gf_obstacle_name(enum gf_obstacle cause);
