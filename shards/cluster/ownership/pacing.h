/* Lets planned hand-overs go no faster than their partitions are indexed.
 *
 * A node indexes a partition when it begins to serve it, and all queries wait for that. So before
 * an owner pauses a partition, it asks the node that got the cluster's latest one until that node
 * can search. Then the queries that have waited get some time to end.
 *
 * Failure: without that answer, the hand-over goes on after a few election timeouts. The next ones
 * do not wait, or a node that cannot index would hold a stop up once for each partition.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_worker;

/* Zeroed at first. */
struct gf_pacing {
    struct gf_worker *worker;
    struct gf_circuit *circuit; /* of the question that is under way; or NULL */
    uint64_t since;             /* of the ownership that it waits for */
    uint64_t begin_ns;          /* of that wait */
    uint64_t end_ns;
    uint64_t suspended_until_ns;
    bool is_answered;
};

/* gf_pacing_allows - a pause may begin now. Otherwise call it again soon. */
bool gf_pacing_allows(struct gf_pacing *pacing, struct gf_worker *worker);
void gf_pacing_deinit(struct gf_pacing *pacing);

/* gf_pacing_answer - "@searchable", on any core: gf_server.searchable_version. */
void gf_pacing_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
