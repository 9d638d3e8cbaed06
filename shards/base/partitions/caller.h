/* All that a command's run needs to know of its client. Whatever carries a command to another core,
 * or keeps it for later, copies this whole. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "modules/module.h"
#include "modules/trait.h"
#include "protocol/reply_budget.h"

struct gf_caller {
    uint64_t client; /* CLIENT ID */
    uint32_t db;
    uint16_t core;        /* of its connection */
    unsigned resp : 2;    /* 2 or 3 */
    unsigned budget : 3;  /* enum gf_reply_limit, of its replies */
    bool no_touch : 1;    /* CLIENT NO-TOUCH: the access times and counts of keys stay */
    bool imports : 1;     /* CLIENT IMPORT-SOURCE */
    bool hasty : 1;       /* CLIENT DURABILITY: its answers do not wait for the log */
    bool tracks : 1;      /* it caches what it reads */
    bool one_core : 1;    /* its reads of all keys see only those of `core` */
    bool is_followed : 1; /* later commands of its pipeline may take effect before this one ends */
};

_Static_assert(sizeof(struct gf_caller) == 16, "each command in a batch has one");

/* gf_caller_reply - begins a reply to the caller in `chain`. */
static inline void gf_caller_reply(const struct gf_caller *caller, struct gf_reply *reply,
                                   struct gf_chain *chain)
{
    gf_reply_init_budgeted(reply, chain, caller->resp, (enum gf_reply_limit)caller->budget);
}

/* gf_caller_walks_one_core - the command reads all keys, which for this caller are one core's. */
static inline bool gf_caller_walks_one_core(const struct gf_caller *caller,
                                            const struct gf_command *command)
{
    return caller->one_core &&
           ((command->traits & GF_COUNTS_KEYS) ||
            ((command->flags & GF_READ) && (command->flags & (GF_ALL_KEYS | GF_CURSOR))));
}
