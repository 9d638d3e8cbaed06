/* What is in the chunks of a backup, and the records of a single node's log that they stand for.
 *
 * The entries keep their bytes and their order. Indexes, terms and members are new, so nothing is
 * left of a cluster's identity.
 */
#pragma once

#include "raft/record.h"
#include "shards/storage/log/archive_format.h"
#include "shards/storage/log/entry.h"

/* A chunk's first byte. The rest is as in shards/storage/log/archive_format.h. */
enum backup_chunk_kind {
    BACKUP_CHUNK_ORIGIN = 1,  /* the first chunk */
    BACKUP_CHUNK_LOG,         /* fragments */
    BACKUP_CHUNK_SHARED_ANEW, /* nothing: a spread cluster's settings and libraries have changed */
    BACKUP_CHUNK_SHARED,      /* the next bytes of the entry that makes them */
    BACKUP_CHUNK_RESTART,     /* a partition: its next fragment is a first one again */
};

struct backup_chunks {
    /* Set by the owner, who zeroes the rest. */
    void (*record)(struct backup_chunks *chunks, const struct gf_record *record);
    uint64_t node; /* id of the new log */
    bool without_settings;
    bool without_feeds; /* no courier may change the data */

    /* Of the latest `hint-destinations`. No record ever gets the link to the other site. */
    struct gf_buf feeds; /* their lines */
    struct gf_buf link;  /* that line; or nothing */

    struct gf_archive_origin origin;
    struct gf_log_place *places;         /* by partition; owned */
    struct backup_partition *partitions; /* the same */
    struct backup_joints *joints;        /* the same */
    struct gf_buf shared;
    struct gf_buf sifted;
    struct gf_entry_reader reader;
};

/* Both return GF_OK; GF_ECORRUPT; or GF_EUNSUPPORTED: a newer version has written the backup. */
int backup_chunks_add(struct backup_chunks *chunks, struct gf_bytes chunk);
int backup_chunks_finish(struct backup_chunks *chunks);
/* backup_chunks_why - one of those errors, for the user. */
const char *backup_chunks_why(int error);

void backup_chunks_deinit(struct backup_chunks *chunks);
