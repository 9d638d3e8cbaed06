/* The data directory that a restore makes. It gets its files only when all are written. Until then
 * they are in a draft, which is removed when the program fails, or else by the next restore.
 *
 * What goes wrong ends the program, as in client.h. A program has one target.
 */
#pragma once

#include <limits.h>

#include "tools/backup_marks.h"

struct backup_target {
    char dir[PATH_MAX];
    bool exists; /* the draft is inside `dir` then, which may be a mount point */
    int lock_fd;
    struct backup_marks marks; /* takes the records */
    struct backup_restore *restore;
    bool was_linked; /* once finished: the backup had a link to another site */
};

/* backup_target_open - refuses a directory that has anything in it. */
void backup_target_open(struct backup_target *target, const char *dir, bool without_settings);
/* backup_target_finish - with the data of the last mark that was added. There must be one. */
void backup_target_finish(struct backup_target *target);
