/* What the action status says below its table: writes that are refused, and the last backup. */
#pragma once

#include "tools/cluster_ask.h"

/* notes_refusal - what a value of refuses_writes means. NULL for "no", and for an older node's
 * empty one. */
const char *notes_refusal(struct gf_bytes cause);

/* notes_print_refusal - returns whether there is one. */
bool notes_print_refusal(const char *node, const char *refusal);

/* Of the node that is asked. */
struct notes {
    const char *refusal;
    bool has_backups;     /* it has a log, and its release can back that up */
    int64_t backup_age_s; /* -1: it knows of none */
};

struct notes notes_parse(struct gf_bytes info);
void notes_print_backup(const struct notes *notes);
