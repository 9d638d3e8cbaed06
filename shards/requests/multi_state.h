/* A command over several cores, or several that go together, at home. Private to the multis
 * (multi.h): multi_start.c makes it, multi.c does the rest. */
#pragma once

#include "shards/log/epoch.h"
#include "shards/requests/multi.h"

/* What is under way since it has run. */
enum gf_keeping {
    GF_KEEPING_NOTHING,
    GF_KEEPING_SEEN, /* parts without changes wait for the disk to have what was seen there    */
    GF_KEEPING_STAGED, /* the others write what it has changed, and wait for the disk to have it */
    GF_KEEPING_LOCKS,  /* what is still locked is given back                                     */
};

/* One command, and what each core does for it. */
struct gf_member {
    struct gf_member *next;     /* behind it in the pipeline; owned                       */
    struct gf_request *request; /* holds the words and gets the answer; at its connection */
    struct gf_part *parts;      /* ascending by core; owned                               */
    uint32_t parts_count;
    uint32_t keys_count;
    uint32_t *key_parts; /* part of the i-th key, for MERGE_KEYS; in `block`       */
    void *block;         /* partitions, words, key_parts; owned                    */
};

struct gf_multi {
    struct gf_member first; /* a lent one is alone                                    */
    struct gf_member *last;
    uint32_t members_count;
    struct gf_part *parts; /* what goes to the cores, ascending; the first member's, if it is
                               alone; else made of theirs, and owned                  */
    uint32_t parts_count;  /* 2 or more; an errand's: 1 or more                      */
    uint32_t parts_locked;
    uint32_t parts_out;  /* of those that were sent last                           */
    uint32_t keys_count; /* of all members                                         */
    size_t size;         /* bytes of their requests                                */
    bool lend;
    bool kept;       /* there is a log, and it may change something            */
    bool finished;   /* all members have their answers                         */
    bool keys_first; /* partitions are taken when all keys are locked          */
    enum gf_keeping keeping;
    struct gf_joint joint;       /* ... what the log is to hold                            */
    struct gf_epoch_guest guest; /* ... in one epoch, which does not end before that    */
    struct gf_slice *slice;      /* that waits until the parts are back; or NULL           */
    void *block;                 /* of `parts`, if they were made of several; owned        */
};

/* gf_multi_lock_next - the next core, or the first. */
void gf_multi_lock_next(struct gf_worker *worker, struct gf_multi *multi);

void gf_multi_free(struct gf_multi *multi);
