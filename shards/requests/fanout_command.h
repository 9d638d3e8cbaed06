/* A command that asks every core before it answers: CLIENT LIST, CLIENT KILL, INFO, ...
 *
 *   run       [create, start]   the connection is held: what follows waits
 *   on_core   once on every core, this one included; writes its own slot and nothing else
 *   again     here: true = everybody once more (work in slices)
 *   whole     on_core meets every connection of the node: hand-overs stop, those under way arrive,
 *             then on_core runs; after it each core lets its connections go again (so one that has
 *             been met may be met a second time, on another core)
 *   answer    here, once all have answered: merges the slots into one reply
 *
 * The command enters commandstats and the slow log after its answer, with the time that all cores
 * worked on it. So CONFIG RESETSTAT and SLOWLOG RESET are the first entry after the reset.
 *
 * Failure: a client that hangs up meanwhile is not answered; everything else happens all the same.
 *
 *     struct count_ask {
 *         struct gf_fanout_command ask;     // first
 *         uint64_t least;        // what the cores need to know, copied: the words are gone by then
 *     };
 *     static const struct gf_fanout_command_kind count_kind = {
 *         .size = sizeof(struct count_ask), .slot_size = sizeof(uint64_t),
 *         .on_core = count_on_core, .answer = count_answer,
 *     };
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "shards/map/fanout.h"

struct gf_fanout_command;
struct gf_command;
struct gf_conn;
struct gf_exec;
struct gf_reply;
struct gf_slowlog_entry;

/* Where a `whole` ask is; others are at GF_FANOUT_COMMAND_RUN from the beginning. */
enum gf_fanout_command_step {
    GF_FANOUT_COMMAND_STOP,   /* every core stops handing over                    */
    GF_FANOUT_COMMAND_SETTLE, /* again and again until nothing is under way       */
    GF_FANOUT_COMMAND_RUN,    /* on_core                                          */
};

/* What is the same for all asks of a command. */
struct gf_fanout_command_kind {
    size_t size;      /* of the struct that begins with the gf_fanout_command */
    size_t slot_size; /* what each core writes */
    bool settled;     /* the answer comes when everything written until then is on the disk */
    bool whole;       /* no connection may be missed because it is between two cores */
    void (*on_core)(struct gf_worker *worker, struct gf_fanout_command *fanout);
    bool (*again)(struct gf_fanout_command *fanout); /* or NULL: once is enough */
    /* Writes exactly one reply. NULL: the answer is OK. */
    void (*answer)(struct gf_fanout_command *fanout, struct gf_reply *reply);
    /* Frees what the ask and its slots own, after the answer; answered or not. Or NULL. */
    void (*deinit)(struct gf_fanout_command *fanout);
};

struct gf_fanout_command {
    struct gf_fanout round;
    const struct gf_fanout_command_kind *kind;
    struct gf_worker *worker; /* home */
    struct gf_conn *conn;     /* pinned and held until the answer */
    const struct gf_command *command;
    struct gf_slowlog_entry *draft; /* of its words, until the answer; owned */
    _Atomic uint64_t duration_ns;   /* of the work so far; every core adds its own */
    uint32_t cores_count;
    enum gf_fanout_command_step step;
    bool discard;  /* CLIENT REPLY says: nobody wants the answer */
    bool close;    /* set by answer: hang up when the answer is sent */
    bool answered; /* it was answered before all cores have: gf_fanout_command_answer */
    char *slots;   /* of all cores, each on cache lines of its own; owned, zeroed. The last byte
                     of each: hand-overs are under way from there */
    size_t slot_stride;
};

/* gf_fanout_command_create - zeroed but for what is above. Ask of a GF_HOME command's exec. */
struct gf_fanout_command *gf_fanout_command_create(struct gf_exec *x,
                                                   const struct gf_fanout_command_kind *kind);

/* gf_fanout_command_start - go. The command returns without a reply; the ask frees itself in the
 * end. */
void gf_fanout_command_start(struct gf_fanout_command *fanout);

/* gf_fanout_command_hold, gf_fanout_command_finish - in place of gf_fanout_command_start, for a
 * command that reaches the cores by messages of its own. The first holds the connection; the second
 * answers, and frees the ask. */
void gf_fanout_command_hold(struct gf_fanout_command *fanout);
void gf_fanout_command_finish(struct gf_fanout_command *fanout);

/* gf_fanout_command_answer - at home: its client waits no longer; what is under way ends without
 * it. */
void gf_fanout_command_answer(struct gf_fanout_command *fanout);

/* gf_fanout_command_slot - the slot of a core. */
static inline void *gf_fanout_command_slot(const struct gf_fanout_command *fanout, uint32_t core)
{
    return fanout->slots + core * fanout->slot_stride;
}
