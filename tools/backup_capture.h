/* Taking a backup from a running node or cluster.
 *
 * A backup is a sequence of chunks with marks between them. A mark stands for a cut: one moment
 * of all keys. The first mark ends the full backup. The chunks in front of any mark can be
 * restored (backup_restore.h).
 *
 * Wrong options, a node that cannot be reached at the start, or one that refuses then, end the
 * program, as in client.h. After a later failure it keeps trying for a minute.
 */
#pragma once

#include "tools/client.h"

#define BACKUP_CHUNK_MAX (8u << 20)
#define BACKUP_REASON_MAX 512

struct backup_sink {
    /* The bytes are valid during the call. A node forgets a backup that is silent for a minute. */
    void (*chunk)(struct backup_sink *sink, struct gf_bytes chunk);
    /* time_ms is Unix time, and rises. Returns whether to go on to another mark, a second later. */
    bool (*mark)(struct backup_sink *sink, uint64_t time_ms);
    /* In place of a later mark, while a restore is unfinished. Returns whether to wait for its end.
     * NULL: no. The first mark is never waited for. */
    bool (*gap)(struct backup_sink *sink);
    uint64_t id;        /* random */
    int refused_status; /* of the program, if a node refuses the user at the start */
};

/* backup_capture - a full backup, and then the changes, for as long as the sink wants them.
 *
 * options    of any one node; the others are found through it
 * Returns    true if the sink has ended it. false if it cannot be continued, and `reason` says
 *            why: what came before the last mark stays good, and a new full backup is needed.
 */
bool backup_capture(const struct client_options *options, struct backup_sink *sink,
                    char reason[BACKUP_REASON_MAX]);

/* backup_report - tell the nodes that all up to the mark with this time is stored safely, for their
 * INFO and metrics. A sink may call it. Nodes that do not answer are left out. */
void backup_report(const struct client_options *options, uint64_t time_ms);
