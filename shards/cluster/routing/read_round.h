/* One attempt of the reads over nodes that a core has collected: it splits them into one batch for
 * each core that has some of their keys (read_batch.h), and puts the replies together.
 *
 * Happy path: each batch has a circuit of its own. A read is back when its own batches are, so a
 * node that hangs holds up only the reads of its keys.
 *
 * Failure: all parts of a batch without a well-formed answer count as REFUSED.
 */
#pragma once

#include "core/list.h"
#include "shards/cluster/routing/read_batch.h"

struct gf_queued;
struct gf_request;

struct gf_read_key {
    uint16_t slot;
    uint16_t part : 15;      /* index, in this attempt */
    uint16_t is_counted : 1; /* as a hit or a miss, by an earlier attempt */
};

/* One command, or those of an EXEC. */
struct gf_read {
    struct gf_link link; /* its owner's */
    void *owner;
    struct gf_request *request; /* borrowed */
    uint64_t sent_ns;           /* its owner's */
    uint32_t failures_count;    /* its owner's */
    uint32_t flags;             /* enum gf_read_flag */
    uint32_t lock_us;           /* for read_locks.h; or 0 */

    /* Of the last attempt. */
    enum gf_read_verdict verdict;
    struct gf_read_part *parts; /* in the same block */
    uint32_t parts_count;
    uint32_t unanswered_count; /* of the parts */
    struct gf_buf replies;

    size_t size; /* bytes of its keys, with what is kept about each */
    uint32_t words_count;
    uint32_t keys_count;
    struct gf_read_key keys[];
};

/* Of one core; zeroed at first, but for the first two. */
struct gf_read_round {
    struct gf_worker *worker;
    void (*back)(struct gf_read *read); /* it has its verdict */
    struct gf_read_node *nodes;         /* what was heard from each; or NULL; owned */
    struct gf_read_trip *trips;         /* the batches that are being filled; owned */
};

/* gf_read_create - for commands that a batch takes. The caller sets the first fields. */
struct gf_read *gf_read_create(const struct gf_queued *commands, uint32_t count);
void gf_read_destroy(struct gf_read *read);

/* gf_read_round_add - gf_read_round_send follows within the same callback. That is the moment at
 * which all GOOD reads of the round take effect. It may call `back`. */
void gf_read_round_add(struct gf_read_round *round, struct gf_read *read);
void gf_read_round_send(struct gf_read_round *round);
void gf_read_round_deinit(struct gf_read_round *round);

/* gf_read_is_counted - after an attempt: its owner has run the part of this key, then or before. */
bool gf_read_is_counted(const struct gf_read *read, uint32_t key_index);

/* gf_read_merge - writes the reply of a GOOD read. false: that of a part does not fit. */
bool gf_read_merge(struct gf_read *read);
