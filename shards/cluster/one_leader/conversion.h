/* CLUSTER SPREAD: a cluster with one leader becomes a spread cluster with copies.
 *
 * Both kinds have the same logs. They differ in the file `cluster`, and in where the settings and
 * libraries are: in the log of one partition, or beside the map (placement/shared.h).
 *
 * 1. The leader asks the followers to hold their clients' requests, so that none is on its way.
 * 2. It yields. In place of taking office again, it proposes a record to that partition:
 *    "CLUSTER SPREAD cluster id...". The ids are those of all seats, and found the map's group.
 * 3. A node that applies the record is *prepared*: it writes the settings and libraries to the file
 *    `shared`, and never takes office. So the commit of the record decides, and all files agree.
 * 4. When all nodes are prepared, or after a while most, each changes its file `cluster`, and then
 *    its parts (shards/spreading.h). A node that has missed the record follows the first spread
 *    member that it meets, and restarts.
 * 5. The map's first leader takes `shared` into the first map. A node without the file hands over.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "shards/base/partitions/view.h"

struct gf_worker;

#define GF_CONVERSION_WHY_MAX (GF_NODE_NAME_MAX + 128)

/* gf_conversion_is_possible - on the leader. If not, ret_why says what the operator must do. */
bool gf_conversion_is_possible(const struct gf_worker *worker, const struct gf_view *view,
                               char ret_why[GF_CONVERSION_WHY_MAX]);

/* gf_conversion_is_awaited - on the leader: all followers hold their requests. */
bool gf_conversion_is_awaited(const struct gf_view *view);

/* gf_conversion_propose - on every core of a node that leads all groups, and is out of office. */
void gf_conversion_propose(struct gf_worker *worker);

/* gf_conversion_replay - on the keeper (log/hooks.h). `shared` is the list of shared commands.
 * false: the record is damaged, or the file cannot be written. */
bool gf_conversion_replay(struct gf_worker *keeper, const struct gf_bytes *words, uint32_t count,
                          struct gf_bytes shared);

/* gf_conversion_is_prepared - on any core. */
bool gf_conversion_is_prepared(const struct gf_worker *worker);

/* gf_conversion_commit - on core 0 of a node that has been prepared for so long: changes the file
 * `cluster` if it is time for step 4. Returns whether it has. */
bool gf_conversion_commit(struct gf_worker *worker, const struct gf_view *view, uint64_t age_ns);

/* In the spread cluster; both block. gf_conversion_read - false: this node has no valid file.
 * gf_conversion_finish - a map is committed, so that file goes. */
bool gf_conversion_read(const struct gf_worker *worker, struct gf_buf *ret_shared);
void gf_conversion_finish(const struct gf_worker *worker);
