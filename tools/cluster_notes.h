/* What the action status says below its table: refused writes, disks, restores and backups. */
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
    bool hears_twin;
    bool is_partial;                 /* a restore is unfinished */
    int64_t disk_percent, disk_room; /* 0: not known */
    bool has_backups;                /* it has a log, and its release can back that up */
    int64_t backup_age_s;            /* -1: it knows of none */
};

struct notes notes_parse(struct gf_bytes info);
void notes_print_backup(const struct notes *notes);

/* notes_print_twin - a warning, if the node hears of a twin. */
void notes_print_twin(const struct notes *notes);

/* These return whether they have printed anything. */
bool notes_print_restore(const struct notes *notes);
bool notes_print_disk(const char *node, const struct notes *notes);

/* notes_print_disks - of all nodes of a cluster that answer. It is the last use of the client. */
void notes_print_disks(struct client *client, const struct notes *own);
