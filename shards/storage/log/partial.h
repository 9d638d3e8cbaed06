/* Whether the data is only a part of a backup.
 *
 * A restore into a running server keeps the key GF_PARTIAL_KEY in database 0 until it has sent all
 * others (tools/backup_claim.h). The core that serves this key looks for it at each tick. Other
 * nodes hear of it by GF_NODE_PARTIAL: from their leader, or through the map.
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
#define GF_PARTIAL_ADVICE "run the restore again, or accept the part with DEL " GF_PARTIAL_KEY

/* gf_partial_is_reply - of HEALTH, with its first byte. The node is otherwise ready then. */
static inline bool gf_partial_is_reply(struct gf_bytes reply)
{
    return gf_text_take(&reply, "-" GF_PARTIAL_CODE " ");
}

uint16_t gf_partial_partition(const struct gf_worker *worker);

/* gf_partial_tick - on each core; one of them renews gf_server.is_partial. */
void gf_partial_tick(struct gf_worker *worker);

/* gf_partial_is_here - this core serves the key, and has it now. While a command has the whole
 * partition, the last look counts. */
bool gf_partial_is_here(struct gf_worker *worker);
