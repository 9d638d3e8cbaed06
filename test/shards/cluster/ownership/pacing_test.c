#include "shards/cluster/ownership/pacing.h"

#include <criterion/criterion.h>

#include "shards/base/placement/directory.h"
#include "shards/worker.h"

/* A node that stops must not wait for a sick target once for each partition. */
Test(pacing, a_wait_in_vain_is_not_repeated)
{
    static struct gf_core core;
    static struct gf_directory directory = {.is_settled = true};
    static struct gf_worker worker = {.core = &core, .directory = &directory};
    struct gf_map_partition partition = {.since = 1, .move = 2};
    struct gf_map_node node = {.life = 1};
    struct gf_pacing pacing = {.worker = &worker,
                               .circuit = (struct gf_circuit *)&node,
                               .since = 1,
                               .move = 2,
                               .end_ns = 100};

    worker.settings.search_indexes = "index i SCHEMA a TAG;";
    worker.settings.cluster_election_timeout = 1000;
    worker.view.version = 3;
    directory.map = (struct gf_cluster_map){
        .nodes = &node, .nodes_count = 1, .partitions = &partition, .partitions_count = 1};
    cr_assert_not(gf_pacing_allows(&pacing, &worker, 0));
    pacing.circuit = NULL;
    core.now_ns = pacing.end_ns;
    cr_assert(gf_pacing_allows(&pacing, &worker, 0));
    partition.since++;
    cr_assert(gf_pacing_allows(&pacing, &worker, 0));
}
