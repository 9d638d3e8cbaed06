/* What the server gives a strict command: one whose row has the trait GF_STRICT.
 *
 * The answer of such a command is never taken back by a crash or a failover. It waits for the
 * commit whatever `durability` says, and so does that of a script or transaction that calls it.
 * The command has one key, and tells the log its effects with GF_EXEC_DID. So it may depend on this
 * struct, which differs between nodes.
 */
#pragma once

#include "modules/module.h"
#include "modules/trait.h"

/* What a blocked command waits for (revisions/wake.h). Zero at first, and after a move. */
struct gf_interest {
    uint64_t start;       /* of the tree at its last run; 0: there was none */
    uint64_t deadline_ms; /* its timer is set for this one */
    uint64_t path_hash;   /* of its prefix, or its lock */
    uint64_t after, seen; /* of a watch: nothing for it lies between these revisions */
    uint64_t lease;       /* of a lock; 0 for a watch */
    uint32_t handle;
};

/* The gf_exec.wait of a strict command is always part of this. */
struct gf_strict_wait {
    struct gf_wait wait; /* first */
    struct gf_interest interest;
};

static inline struct gf_interest *gf_interest_of(struct gf_wait *wait)
{
    return &((struct gf_strict_wait *)wait)->interest;
}

/* One for each partition. gf_exec.strict is NULL where there is no log. */
struct gf_strict {
    uint64_t highest;     /* revision that this process has seen there: new trees start above it */
    uint64_t highest_far; /* the same, with the trees that are near the end of all numbers */
    bool is_full;         /* as this run begins, a command with GF_GROWS would be refused */
};

/* The flag comes first because the hot path has `flags` at hand, and `traits` is far from it. */
static inline bool gf_command_is_strict(const struct gf_command *command)
{
    return (command->flags & GF_INEXACT) && (command->traits & GF_STRICT);
}

/* gf_command_is_strict_read - a read to its client. It writes only what the clock has made due. */
static inline bool gf_command_is_strict_read(const struct gf_command *command)
{
    return gf_command_is_strict(command) && (command->key_flags & GF_KEY_RO);
}
