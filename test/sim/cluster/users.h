/* The clients of a cluster. Each connects to any node, and to another when the connection ends.
 *
 * Requests are what costs time, so users send few of them, except around a fault.
 */
#pragma once

#include "sim/cluster/cluster.h"
#include "sim/cluster/subject.h"

#define SIM_USERS 12
#define SIM_SUBJECTS 6

struct sim_user {
    struct sim_client client;
    struct sim_users *users;
    struct sim_event turn;
    uint32_t seat;  /* that it is connected to */
    uint32_t haste; /* calls that it still makes without a pause */
};

struct sim_users {
    struct sim_cluster *cluster;
    struct sim_user all[SIM_USERS];
    void *states[SIM_SUBJECTS]; /* owned */
    uint32_t favorite;          /* the subject that gets the most calls in this run */
    uint64_t ticks;             /* see sim/client.h */
    uint32_t calls_count;       /* under way */
    uint64_t answers_count;
    uint64_t written_ns; /* when the latest acknowledged write was sent */
    uint32_t long_count; /* calls on large values that took over two election timeouts */
    uint32_t promised;   /* a bit for each seat where no call may be refused or lost */
    bool are_paused;
    bool may_lose; /* acknowledged writes */
};

/* sim_users_init - they begin paused. sim_users_finish - makes the last checks, and frees all. */
void sim_users_init(struct sim_users *users, struct sim_cluster *cluster);
void sim_users_finish(struct sim_users *users);

/* These send the calls that create the first keys, and those that read all keys at the end. */
void sim_users_prepare(struct sim_users *users, uint32_t seat);
void sim_users_audit(struct sim_users *users);

/* sim_users_hurry - everybody makes a few calls at once. */
void sim_users_hurry(struct sim_users *users);

/* sim_users_promise - sets `promised`. All reconnect, as an earlier fault may yet reach them. */
void sim_users_promise(struct sim_users *users, uint32_t seats);
