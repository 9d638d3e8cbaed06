/* Clients with one request at a time. They pause, hang up, and connect to any node again. */
#pragma once

#include "sim/outside/load.h"

#define SIM_ACTORS_MAX 24

struct sim_actor;

typedef void sim_actor_heard(struct sim_actor *actor, const struct sim_reply *reply);

/* Embedded in its role. */
struct sim_actor {
    struct sim_probe probe;
    struct sim_cast *cast;
    struct sim_world *world;
    struct sim_event turn;
    void (*act)(struct sim_actor *actor); /* sends the next request */
    sim_actor_heard *heard; /* set by `act`, or NULL; not called if the outcome is unknown */
    uint64_t pause_ns;      /* before the next request; `heard` may change it */
    bool is_watcher;
    bool is_async; /* the server or this connection */
    /* When the request was made: */
    uint64_t sent_ns;
    int64_t floor; /* sim_timeline_newest */
};

enum sim_playing { SIM_PLAYING_NOBODY, SIM_PLAYING_WATCHERS, SIM_PLAYING_ALL };

/* All actors of a run. */
struct sim_cast {
    struct sim_cluster *cluster;
    char tree[16];           /* the key */
    bool has_short_history;  /* watchers may get COMPACTED */
    bool is_unfenced;        /* holders leave out REV.CHECK */
    uint64_t pause_max_ns;   /* between two requests of an actor */
    uint64_t clock_error_ns; /* between any two settings of wall clocks so far */
    uint64_t answers_count;
    enum sim_playing playing;
    struct sim_actor *actors[SIM_ACTORS_MAX];
    uint32_t actors_count;
};

void sim_cast_add(struct sim_cast *cast, struct sim_actor *actor,
                  void (*act)(struct sim_actor *actor));

/* sim_cast_play - who makes requests from now on. With NOBODY, all hang up. */
void sim_cast_play(struct sim_cast *cast, enum sim_playing playing);

/* sim_cast_hang_up - some actor gives up its connection, and its request. */
void sim_cast_hang_up(struct sim_cast *cast);

/* sim_cast_is_answered - only watchers still wait for a reply. */
bool sim_cast_is_answered(const struct sim_cast *cast);

/* sim_actor_call - sends one command on the tree: plain, in a script, or in a transaction. The
 * reply looks the same in each case. `format` gives the words behind the key. */
void sim_actor_call(struct sim_actor *actor, const char *command, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* sim_actor_check_fresh - the request has found the tree at this revision. */
void sim_actor_check_fresh(const struct sim_actor *actor, int64_t revision);

/* sim_actor_span_ms - from 1 ms to so many election timeouts. */
uint32_t sim_actor_span_ms(const struct sim_actor *actor, uint32_t timeouts);
