/* What a node and gofish-backup tell each other with ARCHIVE. Backups store origins and fragments
 * as they are. All is made of the numbers and texts of modules/keyspace/dump.h.
 *
 *   origin     format, version of the log, id, hash seed, partitions, cores, spread, standalone
 *   place      partition, index, offset, term, check
 *   fragment   partition, index, offset, term, whether it ends its entry, bytes
 *
 * What does not read fails the loader, and gives a valid partition all the same.
 */
#pragma once

#include "modules/keyspace/dump.h"
#include "raft/tail.h"

/* A node describes itself in the first format, which all tools read. A backup of the second may end
 * within a joint, and may begin a partition again (tools/backup_chunks.h). */
#define GF_ARCHIVE_FORMAT_FIRST 1u
#define GF_ARCHIVE_FORMAT 2u

#define GF_ARCHIVE_HOLD_MS_MAX 1000

/* Of a node's part in a cut (cut.h). The later, the worse. These are numbers on the wire. */
enum gf_cut_result {
    GF_CUT_GOOD,
    GF_CUT_SPOILED, /* try again */
    GF_CUT_LATE,    /* ... with a longer hold */
    GF_CUT_BROKEN,  /* ... with a new reader */
};

/* Whose logs a backup has. */
struct gf_archive_origin {
    uint64_t format;
    uint64_t id; /* places mean the same as long as this stays */
    uint64_t hash_seed;
    uint32_t partitions_count;
    uint16_t cores_count;
    bool is_spread;
    bool is_standalone; /* as in struct gf_datadir */
};

void gf_archive_save_origin(struct gf_saver *saver, const struct gf_archive_origin *origin);
/* gf_archive_load_origin - Returns GF_OK, GF_ECORRUPT, or GF_EUNSUPPORTED for a newer version. */
int gf_archive_load_origin(struct gf_loader *loader, struct gf_archive_origin *ret_origin);

void gf_archive_save_place(struct gf_saver *saver, uint16_t partition, struct gf_log_place place);
/* gf_archive_load_place - Returns the partition. */
uint16_t gf_archive_load_place(struct gf_loader *loader, uint32_t partitions_count,
                               struct gf_log_place *ret_place);

/* A restored log may have the words ARCHIVE and one of these, which no server logs. The partition
 * is emptied there, and its log begins again: at a rewrite, or at its first write. */
#define GF_ARCHIVE_AT_REWRITE "AT-REWRITE"
#define GF_ARCHIVE_AT_START "AT-START"
bool gf_archive_is_restart(const struct gf_bytes *words, uint32_t count);

void gf_archive_save_fragment(struct gf_saver *saver, const struct gf_fragment *fragment);

/* gf_archive_load_fragment - it must continue its partition, whose place then moves behind it.
 *
 * places     by partition; no place: it has not begun
 */
bool gf_archive_load_fragment(struct gf_loader *loader, struct gf_log_place *places,
                              uint32_t partitions_count, struct gf_fragment *ret_fragment);
