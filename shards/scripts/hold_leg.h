/* What a hold has on one core. Private to hold*.c.
 *
 * A leg is a message: it goes to its core with a step to do, and comes back. The leg of the hold's
 * own core does the same steps without travelling.
 */
#pragma once

#include "shards/log/durable.h"
#include "shards/map/outbox.h"
#include "shards/scripts/hold.h"

enum gf_leg_step {
    GF_LEG_REST,
    GF_LEG_TRY,      /* take the partitions of the wanted keys, if these keys are free now */
    GF_LEG_LOCK,     /* lock the wanted keys, waiting in order                             */
    GF_LEG_GRAB,     /* the same, but pass those who only wait: they may wait for the hold */
    GF_LEG_GRAB_ALL, /* the same for all partitions of the core, which it takes            */
    GF_LEG_TAKE,     /* take the partitions of the locked keys, as soon as they are here   */
    GF_LEG_PAUSE,    /* lock the keys that it has, and give the partitions back            */
    GF_LEG_BACK_OFF, /* commands that wait here give back what they hold elsewhere         */
    GF_LEG_KEEP,     /* log the staged changes, and wait for the disk                      */
    GF_LEG_RELEASE,  /* log them unless KEEP has, and give back everything                 */
};

/* Written by the partition's core, while it has its leg. */
struct gf_hold_partition {
    uint32_t keys_locked;
    bool listed; /* in its leg's `partitions`                                  */
    bool open;   /* taken, and nobody else holds a key: the hold may use any   */
};

/* The keys are in the order in which the hold asked for them:
 *
 *     0 ... locked ... keys_locked ... usable while taken ... keys_had ... wanted ... keys_count
 */
struct gf_hold_leg {
    struct gf_outgoing outgoing; /* first */
    struct gf_hold *hold;
    enum gf_leg_step step;
    enum gf_hold_verdict verdict; /* of the step; RESTART: refused for now             */
    bool holds_elsewhere;         /* LOCK: a leg before it has locked keys             */
    uint64_t *hashes;             /* owned                                             */
    uint16_t *key_partitions;     /* owned                                             */
    uint32_t keys_locked;
    uint32_t keys_had;
    uint32_t keys_count;
    uint32_t keys_capacity;
    uint16_t *partitions; /* that are taken, or hold locked keys; owned        */
    uint32_t partitions_count;
    bool taken;
    bool whole;  /* it has taken all partitions of its core for good  */
    bool pinned; /* the core's heap: a paused command keeps pointers  */
    bool logged;
    uint64_t taken_us; /* the core's clock when partitions were last taken  */
    uint64_t position; /* RELEASE: of the log, for what was seen or changed */
    struct gf_staged_entry *staged;
    struct gf_claim claim;
    struct gf_timer timer;
    struct gf_settle settle;

    /* Of the hold's core. */
    enum gf_leg_step next; /* for the next round                    */
    bool out;
    uint32_t keys_known; /* so many are in gf_hold.touched        */
};

/* gf_hold_leg_try - GF_LEG_TRY on the leg's core. It runs nobody else, so the fiber may call it. */
bool gf_hold_leg_try(struct gf_worker *worker, struct gf_hold_leg *leg);

/* gf_hold_send - an action: send off the legs that have a `next` step. */
void gf_hold_send(struct gf_hold *hold);

/* On the fiber: gf_hold_step - one leg does a step. gf_hold_step_all - all that hold anything. */
enum gf_hold_verdict gf_hold_step(struct gf_hold_leg *leg, enum gf_leg_step step);
void gf_hold_step_all(struct gf_hold *hold, enum gf_leg_step step);

/* gf_hold_resume - a paused hold takes its partitions again, and forgets keys that it only
 * wanted. */
void gf_hold_resume(struct gf_hold *hold);

/* gf_hold_ask - gf_hold_try, but refused keys stay wanted. */
bool gf_hold_ask(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count);

/* gf_hold_forget_keys - after all legs were released. */
void gf_hold_forget_keys(struct gf_hold *hold);

void gf_hold_release_token(struct gf_hold *hold);
