/* Who of a set has met an intent (partitions/intent.h). See batching.h. */
#pragma once

#include "shards/execution/batches/batch_set.h"

/* gf_batch_verdict - of a set that has its number: the senders that have met an intent, as
 * uint64_t; NULL: none has. All cores get the same.
 *
 * gf_batch_turn_back - at home: the commands of such a sender become jobs. */
const struct gf_buf *gf_batch_verdict(const struct gf_worker *worker, struct gf_batch_set *set);
void gf_batch_verdict_free(const struct gf_buf *verdict);
bool gf_batch_is_turned_back(const struct gf_buf *senders, uint64_t sender);
void gf_batch_turn_back(struct gf_worker *worker, const struct gf_batch_set *set,
                        struct gf_batch_span *span);
