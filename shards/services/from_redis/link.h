/* The replication link to one primary. Its routine only receives and acknowledges, so a slow
 * applier does not fill the source's buffers.
 *
 * Happy path: PSYNC; the snapshot goes into one spool, and the stream into another.
 * Failure: once it has the snapshot, it reconnects and goes on at its offset. Otherwise, or if the
 * source cannot go on there, the attempt ends.
 */
#pragma once

#include "shards/services/from_redis/dialog.h"
#include "shards/services/from_redis/spool.h"

#define GF_REPLICATION_ID_SIZE 40

struct gf_source_link {
    struct gf_attempt *attempt;
    struct gf_source_address address;
    struct gf_routine routine;
    struct gf_dialog dialog;
    struct gf_spool snapshot;
    struct gf_spool stream;
    char id[GF_REPLICATION_ID_SIZE + 1];
    uint64_t first_offset; /* of the stream, as the source counts */
    uint64_t heard_ns;
    uint32_t resumed_count;
    bool has_asked; /* for the snapshot */
    bool has_snapshot;
    bool is_up;

    /* Set by the applier. */
    uint64_t applied_offset; /* 0 until the snapshot is loaded */
    bool owes_ack;
};

void gf_source_link_start(struct gf_source_link *link, struct gf_attempt *attempt,
                          const struct gf_source_address *address);
/* gf_source_link_stop - the attempt has ended, and nobody reads the spools. */
void gf_source_link_stop(struct gf_source_link *link);

static inline uint64_t gf_source_link_received_offset(const struct gf_source_link *link)
{
    return link->first_offset + link->stream.end;
}
