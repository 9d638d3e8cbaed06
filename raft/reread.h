/* Reads the committed entries of one group again, while the group goes on serving. */
#pragma once

#include "raft/replicas.h"

struct gf_reread;

enum gf_reread_result {
    GF_REREAD_PLAY,   /* as from gf_replicas_next; valid until the next call */
    GF_REREAD_WAIT,   /* `ready` will be deferred */
    GF_REREAD_END,    /* all entries have been given */
    GF_REREAD_FAILED, /* the disk does not give an entry back */
};

/* gf_reread_open - for the entries from the group's last rewrite to its present commit index. The
 * first play empties the partition. So does a later one, if a rewrite has overtaken the reader. */
struct gf_reread *gf_reread_open(struct gf_replicas *replicas, uint16_t group, struct gf_op *ready);

enum gf_reread_result gf_reread_next(struct gf_reread *reread, struct gf_play *ret_play);

/* gf_reread_close - at any time before the log is closed. */
void gf_reread_close(struct gf_reread *reread);
