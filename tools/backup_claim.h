/* The running node or cluster that a restore fills, and the restore's claim on it.
 *
 * The claim is the key BACKUP_CLAIM_KEY in database 0. It is there from before the first restored
 * key until after the last, so a later run knows that the keys are its own. Its value is
 *
 *     ID TIME [DATABASE KEY]
 *
 * with the backup's id, the time of the restored mark, and a key that has only a part of its value.
 * All other keys are whole, because one command makes each.
 */
#pragma once

#include "shards/storage/log/partial.h"
#include "tools/backup_room.h"

#define BACKUP_CLAIM_KEY GF_PARTIAL_KEY

struct backup_claim {
    struct backup_link link;
    struct backup_room room;
    struct backup_nodes peers; /* stand in for the node that the user has named */
    char host[GF_NODE_NAME_MAX], port[sizeof("65535")]; /* of the one that does */
    uint32_t failures_count;                            /* of all steps so far */
    bool is_quiet;

    uint64_t databases_count;
    uint64_t bulk_size_max; /* of a word of a request */
    bool has_log;
    uint64_t followers_count; /* that make a majority with their leader */
    bool is_ending;           /* the claim may have been removed already */
    uint64_t id, time_ms;     /* of the restore that has begun; time 0: there is none */
    struct gf_buf torn;       /* "DATABASE KEY" of the claim, or empty; owned */
};

/* backup_claim_open - refuses a target that has keys without a claim. `claim` stays where it is. */
void backup_claim_open(struct backup_claim *claim, const struct client_options *options,
                       bool is_quiet);
void backup_claim_close(struct backup_claim *claim);

/* backup_claim_try - runs a step that uses the link, and that may run twice. After a failure that
 * may pass, it connects again, and repeats the step for up to a minute. */
void backup_claim_try(struct backup_claim *claim, void (*step)(void *context), void *context);

/* backup_claim_demand - refuses a target that another restore has claimed. */
void backup_claim_demand(const struct backup_claim *claim, uint64_t id, uint64_t time_ms);

/* backup_claim_leave_trace - of the backup's link, which is this line or nothing. The other site
 * then does not take the target for an empty one. Refuses a target that it has linked already. */
void backup_claim_leave_trace(struct backup_claim *claim, struct gf_bytes line);

/* backup_claim_begin - claims the target, and deletes a key that has only a part of its value.
 * backup_claim_end - removes the claim. */
void backup_claim_begin(struct backup_claim *claim, uint64_t id, uint64_t time_ms);
void backup_claim_end(struct backup_claim *claim);

/* backup_claim_count - the target's keys without the claim, once all writes so far are safe. */
uint64_t backup_claim_count(struct backup_claim *claim);

/* backup_claim_touch - within a step: keeps the claim from being the first key that is evicted.
 * Database 0 is selected afterwards. */
void backup_claim_touch(struct backup_claim *claim);

/* backup_claim_note - within a step: this key is about to be made by several commands; with NULL,
 * it is whole. The database is selected afterwards. */
void backup_claim_note(struct backup_claim *claim, uint64_t db, const struct gf_bytes *key);
