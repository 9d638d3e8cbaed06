/* The home core's state of a command over several cores, or of several commands that go together.
 * Private to multi*.c and convoy.c. */
#pragma once

#include "shards/log/epoch.h"
#include "shards/requests/convoy.h"
#include "shards/requests/multi.h"

/* No more commands lock together once they have so many keys, or so many bytes of words. */
#define GF_MULTI_KEYS_MAX 1000
#define GF_MULTI_SIZE_MAX (256u << 10)

/* The steps between running and the end, when there is a log. */
enum gf_keeping {
    GF_KEEPING_NOTHING,
    GF_KEEPING_SEEN,   /* parts without changes wait until what they read is on the disk */
    GF_KEEPING_STAGED, /* parts with changes log them, and wait for the disk */
    GF_KEEPING_LOCKS,  /* the remaining locks are released */
};

/* One command, and what each core does for it. */
struct gf_member {
    struct gf_member *next;     /* behind it in the pipeline; owned                       */
    struct gf_multi *multi;     /* whose member it is */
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
    struct gf_convoy convoy;
    struct gf_part *parts; /* what goes to the cores, ascending; the first member's, if it is
                               alone; else of all members and riders, owned           */
    uint32_t parts_count;  /* 1 only for an errand, or for a write in a cluster      */
    uint32_t parts_locked;
    uint32_t parts_out;  /* of those that were sent last                           */
    uint32_t keys_count; /* of all members                                         */
    size_t size;         /* bytes of their requests                                */
    bool lend;
    bool kept;                     /* there is a log, and it may change something            */
    bool finished;                 /* all members have their answers                         */
    bool keys_first;               /* partitions are taken when all keys are locked          */
    bool breaks_up;                /* it is backing off in order to go on without riders */
    enum gf_claim_refusal refusal; /* why a part was last refused */
    enum gf_keeping keeping;
    struct gf_joint joint;       /* ... what the log is to hold                            */
    struct gf_epoch_guest guest; /* ... in one epoch, which does not end before that    */
    struct gf_sliced *slice;     /* that waits until the parts are back; or NULL           */
    void *block;                 /* of `parts`, if they were made of several; owned        */
};

/* gf_member_next - the command that runs after this one, riders included; or NULL. */
static inline struct gf_member *gf_member_next(const struct gf_member *member)
{
    struct gf_multi *rider = member->multi->convoy.rider;

    return member->next || !rider ? member->next : &rider->first;
}

/* gf_multi_create - a multi whose first member is `request`. */
struct gf_multi *gf_multi_create(struct gf_worker *worker, struct gf_request *request,
                                 struct gf_plan *plan);

/* gf_multi_free - frees its riders too. */
void gf_multi_free(struct gf_worker *worker, struct gf_multi *multi);

/* gf_multi_add - fill in `member`, which the caller has zeroed and linked behind the last one. */
void gf_multi_add(struct gf_worker *worker, struct gf_multi *multi, struct gf_member *member,
                  struct gf_request *request, struct gf_plan *plan);

/* gf_multi_go - begin to lock, for its members and riders. Also after it has backed off. */
void gf_multi_go(struct gf_worker *worker, struct gf_multi *multi);

/* gf_multi_list_runs - of a split command, before the first part runs: tell each part which
 * commands it is to run. */
void gf_multi_list_runs(struct gf_multi *multi);

/* gf_multi_lock_next - lock the first core that is not locked yet. */
void gf_multi_lock_next(struct gf_worker *worker, struct gf_multi *multi);

/* gf_part_send - have the part's core do `step`. gf_part_home follows, maybe at once. */
void gf_part_send(struct gf_worker *worker, struct gf_part *part, enum gf_part_step step);

/* gf_multi_keep - everything has run and is still locked: begin to write the logs.
 * gf_multi_keep_next - all parts are back: go on to the next step of enum gf_keeping. */
void gf_multi_keep(struct gf_worker *worker, struct gf_multi *multi);
void gf_multi_keep_next(struct gf_worker *worker, struct gf_multi *multi);

/* gf_multi_refuse - nothing has run and nothing is locked: answer BUSY, and free the multi. */
void gf_multi_refuse(struct gf_worker *worker, struct gf_multi *multi, enum gf_claim_refusal why);

/* gf_multi_end - everything is unlocked: free the multi, and answer if that is still to do. */
void gf_multi_end(struct gf_worker *worker, struct gf_multi *multi);
