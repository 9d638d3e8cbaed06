/* Whether the data is only a part of a backup, of an RDB file, or of a source's snapshot.
 *
 * A restore into a running server keeps the key GF_PARTIAL_KEY in database 0 until it has sent all
 * others (tools/backup_claim.h, tools/rdb_mark.h). The core that serves this key looks for it at
 * each tick. Other nodes hear of it by GF_NODE_PARTIAL: from their leader, or through the map.
 * REPLICAOF begins with a flush, which no key outlasts. It says so in its status, which all have.
 *
 * Such a node is not healthy, and no backup takes its data. But it passes the probes for readiness:
 * the restore must reach it, and may need more nodes or a rolling update before it can go on.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/text.h"

struct gf_worker;

#define GF_PARTIAL_KEY "gofish-backup:unfinished-restore"
#define GF_PARTIAL_CODE "PARTIAL" /* the error of HEALTH, and the answer to ARCHIVE PREPARE */
#define GF_PARTIAL_TEXT "a restore is unfinished" /* in that error, and behind a NOTREADY */
#define GF_PARTIAL_ADVICE                                                                          \
    "run the restore, import or REPLICAOF again, or accept the part with DEL " GF_PARTIAL_KEY      \
    " or REPLICAOF NO WAIT"

/* gf_partial_is_reply - of HEALTH, with its first byte. The node is otherwise ready then. */
static inline bool gf_partial_is_reply(struct gf_bytes reply)
{
    return gf_text_take(&reply, "-" GF_PARTIAL_CODE " ");
}

uint16_t gf_partial_partition(const struct gf_worker *worker);

/* gf_partial_tick - on each core; one of them renews gf_server.is_partial. */
void gf_partial_tick(struct gf_worker *worker);

/* gf_partial_is_known - by the last tick, or by the status of REPLICAOF. On any core. */
bool gf_partial_is_known(const struct gf_worker *worker);

/* gf_partial_is_here - the same by a fresh look, but false unless this core serves the key. While
 * a command has the whole partition, the last look counts. */
bool gf_partial_is_here(struct gf_worker *worker);
