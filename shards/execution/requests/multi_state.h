/* The home core's state of a command over several cores, or of several that were gathered.
 * Private to multi*.c. */
#pragma once

#include "shards/execution/requests/hot_keys.h"
#include "shards/execution/requests/multi.h"
#include "shards/execution/txn/txn.h"
#include "shards/storage/cold/page_in.h"

/* One command, and what each core does for it. */
struct gf_member {
    struct gf_member *next;     /* behind it in the pipeline; owned                       */
    struct gf_request *request; /* holds the words and gets the answer; at its connection */
    struct gf_part *parts;      /* ascending by core; owned                               */
    uint32_t parts_count;       /* 1 only for an errand, or for a write in a cluster */
    uint32_t keys_count;
    bool reads; /* as in struct gf_txn_terms */
    bool changes;
    uint32_t *key_parts; /* part of the i-th key, for MERGE_KEYS; in `block`       */
    void *block;         /* partitions, words, key_parts; owned                    */
};

struct gf_multi {
    struct gf_txn txn;      /* for all members; its participants are owned */
    struct gf_member first; /* a lent one is alone                                    */
    struct gf_member *last;
    uint32_t members_count;
    uint32_t keys_count;       /* of all members                                         */
    size_t size;               /* bytes of their requests                                */
    struct gf_hot_note hot;    /* of the first member */
    bool lacks_latch;          /* gf_latch_split_begin has counted it */
    bool finished;             /* all members have their answers                         */
    struct gf_sliced *slice;   /* that waits until the participants are back; or NULL */
    struct gf_page_in page_in; /* of a lent one */
    uint32_t awaited_count;    /* of these two: its reads are done; its partitions are back */
};

/* gf_multi_create - a multi whose first member is `request`. */
struct gf_multi *gf_multi_create(struct gf_worker *worker, struct gf_request *request,
                                 struct gf_plan *plan);

void gf_multi_free(struct gf_worker *worker, struct gf_multi *multi);

/* gf_multi_join - `request` becomes its last member. */
void gf_multi_join(struct gf_worker *worker, struct gf_multi *multi, struct gf_request *request,
                   struct gf_plan *plan);

/* gf_multi_enlist - the transaction gets terms and participants for all members. */
void gf_multi_enlist(struct gf_multi *multi);

/* gf_multi_go - begin to lock. Also after it has backed off. */
void gf_multi_go(struct gf_worker *worker, struct gf_multi *multi);

/* gf_multi_commit - everything has run: log it, unlock, answer, and free the multi. */
void gf_multi_commit(struct gf_worker *worker, struct gf_multi *multi);

/* gf_multi_end - nothing is locked: free the multi, and answer if that is still to do. */
void gf_multi_end(struct gf_worker *worker, struct gf_multi *multi);
