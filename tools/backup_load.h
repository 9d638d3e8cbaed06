/* A restore into a running node or cluster.
 *
 * A backup is a log, and only a server with its partitions can replay it. So the tool's own server
 * replays a few partitions at a time, a *slice*, and their keys go to the target by commands.
 *
 *     check that the target is empty, or has this restore's claim;
 *     read the backup into the spool;
 *     for each slice:  replay it, and add up its memory;
 *     check the room;  claim the target;
 *     do {
 *         for each slice:  replay it, and send the keys that the target lacks;
 *     } while (the target may have lost some);
 *     remove the claim;
 *
 * What goes wrong ends the program, as in client.h.
 */
#pragma once

#include "tools/backup_claim.h"
#include "tools/backup_scratch.h"
#include "tools/backup_spool.h"
#include "tools/progress.h"

struct backup_load {
    const struct backup_request *request;
    struct backup_claim target;
    struct backup_scratch scratch;
    struct backup_spool spool; /* its marks take the records of the backup */
    struct backup_link source; /* to the tool's own server */
    struct progress progress;
    uint64_t slice_weight;
    uint64_t keys_count, keys_size; /* of all slices */
    bool was_linked;                /* the backup has a link to another site */
};

/* backup_load_open - `name` is the backup's, for messages. It may be filled in later. */
void backup_load_open(struct backup_load *load, const struct backup_request *request,
                      const char *name);

/* backup_load_finish - restores the last mark that the spool has got, which has this time. */
void backup_load_finish(struct backup_load *load, uint64_t id, uint64_t time_ms);
