/* One core that applies what a test gives it, in place of what its groups commit. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "raft/replicas.h"

#define FOLLOWER_PLAYS_MAX 256

struct gf_worker;

struct follower {
    struct gf_worker *worker;
    struct gf_play plays[FOLLOWER_PLAYS_MAX];
    struct gf_buf entries[FOLLOWER_PLAYS_MAX]; /* of the plays; owned */
    uint32_t count;
    uint32_t pulled;
    uint32_t rewinds; /* only counted: the test says what follows */
    bool is_loading;
};

/* All of these are called on the worker's core. It has no log. */
void follower_start(struct follower *follower, struct gf_worker *worker);
void follower_stop(struct follower *follower);

/* follower_play - takes the bytes of `entry`, which is NULL for EMPTY and CUT. */
void follower_play(struct follower *follower, enum gf_play_kind kind, uint16_t group,
                   struct gf_buf *entry);

/* follower_is_done - everything was pulled, and the core has nothing more to do about it. */
bool follower_is_done(const struct follower *follower);

/* follower_forgive - the next failure counts as a first one. */
void follower_forgive(struct follower *follower);
