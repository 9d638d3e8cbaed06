/* A temporary folder in TMPDIR, and a server that replays a data directory in it.
 *
 * The server opens no port, and only the tool's user can reach its socket. Both go when the tool
 * ends, also when it is killed. What goes wrong ends the program, as in client.h. A process has one
 * such folder.
 */
#pragma once

#include <limits.h>
#include <sys/types.h>

#include "tools/backup_actions.h"

enum backup_scratch_use {
    BACKUP_SCRATCH_VERIFY, /* the server only has to start */
    BACKUP_SCRATCH_READ,   /* the tool reads its keys, whatever the backup's users say */
};

struct backup_scratch {
    const struct backup_request *request;
    const char *name; /* of the backup, for messages */
    enum backup_scratch_use use;
    const char *folder;
    char dir[PATH_MAX];    /* the server's data directory; the caller makes it */
    char socket[PATH_MAX]; /* a name that is short enough wherever the folder is */
    pid_t server;          /* or 0 */
};

void backup_scratch_open(struct backup_scratch *scratch, const struct backup_request *request,
                         const char *name, enum backup_scratch_use use);
void backup_scratch_close(struct backup_scratch *scratch);

/* backup_scratch_start - returns whether the server has become ready; if not, the reason was
 * printed. backup_scratch_stop - ends it, and removes its data directory. */
bool backup_scratch_start(struct backup_scratch *scratch, uint16_t cores_count);
void backup_scratch_stop(struct backup_scratch *scratch);

/* backup_scratch_is_whole - of a server that runs. false: the backup was taken during an unfinished
 * restore, as releases before 0.4 do, and the user has not accepted that. It has been printed. */
bool backup_scratch_is_whole(const struct backup_scratch *scratch);
