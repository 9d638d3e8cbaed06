/* CLUSTER SPREAD: a cluster with one leader becomes a spread cluster with copies.
 *
 * Both kinds have the same logs. They differ in the file `cluster`, and in where the settings and
 * libraries are: in the log of one partition, or beside the map (placement/shared.h).
 *
 * 1. The leader yields. In place of taking office again, it proposes a record to that partition:
 *    "CLUSTER SPREAD cluster id...". The ids are those of all seats, and found the map's group.
 * 2. A node that applies the record is *prepared*: it writes the settings and libraries to the file
 *    `shared`, and never takes office. So the commit of the record decides, and all files agree.
 * 3. When all nodes are prepared, or after a while most, each changes its file `cluster` and
 *    restarts. A node that has missed that follows the first spread member that it meets.
 * 4. The map's first leader takes `shared` into the first map. A node without the file hands over.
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

/* gf_conversion_propose - on every core of a node that leads all groups, and is out of office. */
void gf_conversion_propose(struct gf_worker *worker);

/* gf_conversion_replay - on the keeper (log/hooks.h). `shared` is the list of shared commands.
 * false: the record is damaged, or the file cannot be written. */
bool gf_conversion_replay(struct gf_worker *keeper, const struct gf_bytes *words, uint32_t count,
                          struct gf_bytes shared);

/* gf_conversion_is_prepared - on any core. */
bool gf_conversion_is_prepared(const struct gf_worker *worker);

/* gf_conversion_look - on core 0 of a node that has been prepared for so long: step 3. */
void gf_conversion_look(struct gf_worker *worker, const struct gf_view *view, uint64_t age_ns);

/* In the spread cluster; both block. gf_conversion_read - false: this node has no valid file.
 * gf_conversion_finish - a map is committed, so that file goes. */
bool gf_conversion_read(const struct gf_worker *worker, struct gf_buf *ret_shared);
void gf_conversion_finish(const struct gf_worker *worker);
