/* The log of a backup in temporary files, from which a data directory is made for some partitions.
 *
 * A partition's entries touch only its own keys. But whether an entry counts can depend on other
 * partitions: on their epochs, and on their parts of a transaction (shards/storage/log/replay.h).
 * So the directory also gets the *outline* of all other partitions: those steps, without any key.
 * The server's replay then decides exactly as it would on the whole log.
 *
 *     chunks --> records --> bucket 0 .. 255 --> the chosen buckets --.
 *                   |                                                 +--> in their first order
 *                   '------> outline --------> of all other buckets --'
 *
 * What goes wrong ends the program, as in client.h.
 */
#pragma once

#include <stdio.h>

#include "tools/backup_chunks.h"
#include "tools/backup_marks.h"

#define BACKUP_BUCKETS_MAX 256u /* each is an open file */

/* The partitions whose numbers leave this remainder. */
struct backup_bucket {
    FILE *file;      /* owned; NULL: there is no such partition */
    uint64_t weight; /* bytes: a guess at the memory that their keys need */
};

struct backup_spool {
    struct backup_marks marks; /* takes the records of the backup */
    struct backup_chunks chunks;
    struct backup_bucket buckets[BACKUP_BUCKETS_MAX];
    FILE *outline; /* owned */
    uint64_t records_count;
    bool *begins_term; /* by partition: its next entry does; owned */
    struct gf_entry_reader reader;
    struct gf_buf payload;
};

/* Buckets from `first` up to, but without, `end`. */
struct backup_range {
    uint32_t first, end;
};

/* backup_spool_open - `dir` is borrowed. */
void backup_spool_open(struct backup_spool *spool, const char *dir, bool without_settings);
/* backup_spool_finish - with the data of the last mark that was added. There must be one. */
void backup_spool_finish(struct backup_spool *spool);
void backup_spool_close(struct backup_spool *spool);

/* backup_spool_next - moves the range on to the next buckets that together have at most this
 * weight, and at least to one. A zeroed range comes before the first. false: there are no more. */
bool backup_spool_next(const struct backup_spool *spool, uint64_t weight_max,
                       struct backup_range *range);

/* backup_spool_extract - makes the data directory `dir`. That of the first bucket also has the
 * libraries, indexes and users. */
void backup_spool_extract(struct backup_spool *spool, struct backup_range range, const char *dir);
