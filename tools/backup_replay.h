/* Tries a backup out: restores it into a temporary folder, and starts a server on that.
 *
 * A child process does both. So the folder is removed, and the next backup is tried, whatever goes
 * wrong with this one.
 */
#pragma once

#include <sys/types.h>

#include "tools/backup_actions.h"
#include "tools/backup_part.h"

struct backup_replay {
    pid_t child;
    int fd; /* takes the records to it */
};

/* backup_replay_open - `name` is for messages. */
void backup_replay_open(struct backup_replay *replay, const struct backup_request *request,
                        const char *name);
void backup_replay_add(const struct backup_replay *replay, struct backup_record record);

/* backup_replay_finish - returns whether the server has become ready; if not, the reason was
 * printed. Without `is_whole`, it only cleans up. */
bool backup_replay_finish(const struct backup_replay *replay, bool is_whole);
