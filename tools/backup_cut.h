/* Taking one cut of all nodes (shards/storage/log/cut.h). */
#pragma once

#include "tools/backup_nodes.h"

struct backup_cut {
    /* Set by the owner, who zeroes the rest. */
    struct backup_nodes *nodes;
    uint64_t reader;             /* the id of those that are open on the nodes */
    struct gf_log_place *places; /* by partition; borrowed */

    uint64_t time_ms; /* rises, and is later than any write in front of the cut */
    bool has_moved;   /* some partition is no longer served where it is read */
    bool is_partial;  /* a restore was unfinished just before or after it */
    bool needs_locks; /* some node is of release 0.2 */
    uint32_t hold_ms;
};

enum backup_cut_result {
    BACKUP_CUT_TAKEN,
    BACKUP_CUT_AGAIN,  /* with the same readers */
    BACKUP_CUT_FAILED, /* the readers must be opened anew */
};

/* backup_cut_learn - after the readers were opened: asks which way of cutting the nodes know. */
bool backup_cut_learn(struct backup_cut *cut);

/* backup_cut_take - unless it is taken, backup_nodes.why tells the user. */
enum backup_cut_result backup_cut_take(struct backup_cut *cut);
