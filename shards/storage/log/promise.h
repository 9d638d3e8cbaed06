/* Keeps a cluster's clock from going back when the leader changes.
 *
 * A client that was told that a key has expired must not get it from the next leader, whose clock
 * may be behind. But a read appends nothing. So the leader logs a CLOCK step with a time a little
 * ahead, and the next one when that time has come. No answer leaves before the step that covers it
 * is committed. A new leader goes on from the latest of these times.
 *
 * The lead is shorter than an election, so that time has usually passed by then. A leader that
 * hands over takes back the rest.
 *
 * In a spread cluster each partition has its own next leader, and so needs its own steps. An idle
 * one gets none, so that its group stays quiet. The batch that follows its next use has one again,
 * and so has the first promise that reaches one of its expiries.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/partitions/idle_mark.h"

struct gf_worker;

/* Of one core that leads; zeroed when it takes office. */
struct gf_promise {
    uint64_t until_ms;     /* of its last CLOCK step                       */
    uint64_t position;     /* of the journal, at which that is committed   */
    uint64_t committed_ms; /* no later leader begins with an earlier clock */
};

/* Of one partition in a spread cluster. */
struct gf_partition_promise {
    uint64_t until_ms;        /* the last gf_promise.until_ms that its log has got ... */
    struct gf_idle_mark mark; /* ... and the partition at that moment */
    uint64_t busy_ms;         /* the last until_ms at which it was not idle */
    bool is_served;
};

/* gf_promise_renew - a batch is about to leave. gf_promise_settled - one is settled. */
void gf_promise_renew(struct gf_worker *worker);
void gf_promise_settled(struct gf_worker *worker);

/* gf_promise_restate - a rewrite of this partition has begun. */
void gf_promise_restate(struct gf_worker *worker, uint16_t partition);

/* gf_promise_end - no more commands run. */
void gf_promise_end(struct gf_worker *worker);

/* gf_promise_logged_ms - on a follower: the latest time in the entries that it has applied. */
uint64_t gf_promise_logged_ms(const struct gf_worker *worker);

/* In a spread cluster. gf_promise_extend - the core's promise holds in this partition, too.
 * gf_promise_withdraw - no more commands run on it, and none has seen a time after `last_ms`. */
void gf_promise_extend(struct gf_worker *worker, uint16_t partition);
void gf_promise_withdraw(struct gf_worker *worker, uint16_t partition, uint64_t last_ms);

/* gf_promise_is_reached - the clock shows what the partition's last leader has promised. A clock
 * that is further behind than a promise can lead is raised. */
bool gf_promise_is_reached(struct gf_worker *worker, uint16_t partition);
