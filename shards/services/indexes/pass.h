/* One pass of an instance's writer: it indexes what has expired, then the marked keys of each
 * partition, and a further stretch of each scan. So deletions free memory during a long scan, too.
 *
 * Of a bulk write (clients/bulk.h) it takes only the deletions at once. The other keys are
 * postponed, and each later pass begins with some of them. Until then they keep their old entries.
 *
 * It ends with a short time for chores, whose end no reader needs: it frees retired documents,
 * takes backfills further (instance.h), and indexes previews (lookout.h).
 *
 * Without memory a pass only removes documents. The keys that it leaves out stay pending.
 */
#pragma once

#include "shards/services/indexes/instance.h"

/* Both run on the writer's fiber, while no reader is inside. */
enum gf_pass_result gf_pass_run(struct gf_instance *instance);

/* gf_pass_dismantle - frees the marks and the index. It ends early when the server stops. */
void gf_pass_dismantle(struct gf_instance *instance);
