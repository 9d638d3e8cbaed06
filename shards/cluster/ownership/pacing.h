/* Keeps queries going during planned hand-overs.
 *
 * A query needs all partitions, and begins again at each hand-over. So before an owner pauses a
 * partition, it asks the node that got the cluster's latest one until that node can search, and
 * leaves queries some time to end. Meanwhile it asks its own target, until that has indexed the
 * partition (preview.h).
 *
 * Failure: without an answer, the hand-over goes on after a few election timeouts. The next ones
 * do not wait, or a node that cannot index would hold a stop up once for each partition.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_worker;

enum gf_pacing_state {
    GF_PACING_SETTLING,   /* it asks the owner of the latest partition */
    GF_PACING_PREVIEWING, /* it asks the target */
    GF_PACING_RESTING,    /* both have answered, or cannot be reached */
};

/* Zeroed at first. */
struct gf_pacing {
    struct gf_worker *worker;
    struct gf_circuit *circuit; /* of the question that is under way; or NULL */
    uint64_t since;             /* of the ownership that it waits for */
    uint64_t begin_ns;          /* of that wait */
    uint64_t end_ns;            /* of its patience */
    uint64_t rest_end_ns;
    uint64_t suspended_until_ns;
    uint64_t move; /* that it is to allow */
    uint16_t partition;
    enum gf_pacing_state state;
};

/* gf_pacing_allows - a pause may begin now. Otherwise call it again soon. */
bool gf_pacing_allows(struct gf_pacing *pacing, struct gf_worker *worker, uint16_t partition);
void gf_pacing_deinit(struct gf_pacing *pacing);

/* gf_pacing_answer - "@searchable", on any core: gf_server.searchable_version. */
void gf_pacing_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
