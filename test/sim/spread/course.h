/* What all episodes of a spread cluster are made of. A process plays one run, so it has one. */
#pragma once

#include "sim/spread/health.h"

#define SIM_NODES_MAX 12 /* to which episodes let a cluster grow */
/* In election timeouts: */
#define SIM_PATIENCE 40 /* for anything that must happen */
#define SIM_AFTERMATH 3 /* until the last dead connection has been replaced */

#define SIM_LASTING_NS (3600 * SIM_S) /* a rest that lasts until the faults are healed */
#define SIM_NO_ANSWER (SIM_NIL + 1)

struct sim_course {
    struct sim_cache_users users;
    struct sim_health health;
    int32_t answer; /* to the last sim_course_ask */
};

extern struct sim_course sim_course;

/* sim_course_await - runs until `judge` returns NULL. If that takes too long, the run fails with
 * what `judge` says. */
void sim_course_await(struct sim_cluster *cluster, const char *(*judge)(struct sim_cluster *));

/* sim_course_answers_lack - a judge: all calls have ended. It feeds the blockers. */
const char *sim_course_answers_lack(struct sim_cluster *cluster);

/* sim_course_rest - the cluster becomes healthy, all requests end, and everything is checked. */
void sim_course_rest(struct sim_cluster *cluster);

/* sim_course_audit - all keys must be readable through this node. */
void sim_course_audit(struct sim_member *survivor);

/* sim_course_quiet - the users pause, and their calls end. */
void sim_course_quiet(struct sim_cluster *cluster);

/* sim_course_ask - the operator sends a command that is in no history, and waits. Returns the
 * number in the reply; or SIM_NO_ANSWER. */
int32_t sim_course_ask(struct sim_member *member, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* sim_course_try - the same, and the reply may be any error. */
int32_t sim_course_try(struct sim_member *member, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* sim_course_probe - the partition must take a write through this node. */
void sim_course_probe(struct sim_member *member, uint16_t partition);

/* sim_course_key - a key of this partition; valid until the next call. */
const char *sim_course_key(const struct sim_member *member, const char *prefix, uint16_t partition);

/* sim_course_get_busy - the users send requests, and some are under way afterwards. */
void sim_course_get_busy(struct sim_cluster *cluster);

/* sim_course_draw - any node. sim_course_add - a new one starts. */
struct sim_member *sim_course_draw(struct sim_cluster *cluster);
void sim_course_add(struct sim_cluster *cluster);

/* sim_course_add_spares - nodes join until so many could go. Then the cluster is healthy. */
void sim_course_add_spares(struct sim_cluster *cluster, uint32_t spares_count);

/* sim_course_crash_majority - copies of the partition crash for good until it has no majority. The
 * voters keep theirs, and `spared` stays. Returns a bit for each partition that still has one. */
uint64_t sim_course_crash_majority(uint16_t partition, const struct sim_member *spared);

/* sim_course_hang_up - the other node takes the victim for dead, and is cut off from it. */
void sim_course_hang_up(const struct sim_member *victim, const struct sim_member *other);

/* sim_course_wipe - the node crashes, and starts with an empty disk rest_ns later. */
void sim_course_wipe(struct sim_member *member, uint64_t rest_ns);

/* sim_course_drain - the operator sends CLUSTER DRAIN, and does not wait. */
void sim_course_drain(const struct sim_member *member, bool cancels);

/* sim_course_aim - runs until some node is in this state, and a little further. Returns that node
 * or any. */
struct sim_member *sim_course_aim(struct sim_cluster *cluster,
                                  bool (*state)(const struct gf_worker *worker),
                                  uint64_t patience_ns);
