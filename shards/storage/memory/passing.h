/* The node's budget for what is in memory for a moment: values that commands bring in from disk,
 * and long requests while they arrive. It is a 16th of maxmemory, and more while that has room.
 *
 * A job reserves its values before it reads them, and gives them back when it ends. A long string
 * stays reserved until its reply is sent. Who finds no room waits, the oldest first. Reserved
 * values evict nothing (ledger.h).
 *
 * The oldest goes beyond the budget when all other reservations belong to those who wait, too: it
 * is larger than the budget, or they wait for each other.
 *
 * A reply that is not being sent may wait behind an earlier request of its pipeline, and that in
 * this line. So it holds nobody up for more than 20 ms.
 *
 * After three seconds in which nobody got a turn, jobs in line are refused if it is replies that
 * hold the budget. Otherwise the oldest goes on, since the running jobs may wait for its keys. A
 * request waits only a quarter of a second for others than requests.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "core/timer.h"

struct gf_worker;

/* Embedded in its owner; zeroed = it has nothing. */
struct gf_reservation {
    struct gf_link link; /* gf_passing.waiting */
    /* It has left the line, with what it wanted unless `is_refused`. */
    void (*done)(struct gf_reservation *reservation);
    uint64_t since_ns; /* of its first wish */
    int64_t size, wanted_size;
    int64_t small_size; /* of `size`: what it got while it was small */
    bool must_run;      /* it is never refused */
    bool is_request;
    bool is_refused;
};

/* Of one core. */
struct gf_passing {
    struct gf_list waiting;        /* oldest first */
    struct gf_timer look;          /* while some wait */
    _Atomic uint64_t oldest_ns;    /* of the first of them; 0: there is none */
    _Atomic uint64_t granted_ns;   /* when it last granted a reservation */
    _Atomic int64_t size;          /* that is reserved */
    _Atomic int64_t waiting_size;  /* ... by those that wait */
    _Atomic int64_t requests_size; /* ... by requests */
    _Atomic int64_t small_size;    /* ... by small ones, which pass the line */
    _Atomic int64_t replies_size;
    _Atomic int64_t sending_size; /* of all strings that its connections send from their keys */
};

void gf_passing_init(struct gf_worker *worker);

/* gf_passing_reserve - `size` bytes more. false: the job is in line, and `done` follows. */
bool gf_passing_reserve(struct gf_worker *worker, struct gf_reservation *reservation, int64_t size);

static inline bool gf_reservation_is_waiting(const struct gf_reservation *reservation)
{
    return !gf_link_is_free(&reservation->link);
}

/* gf_passing_release - all that it has, and its place in line. */
void gf_passing_release(struct gf_worker *worker, struct gf_reservation *reservation);

/* gf_passing_add_replies - bytes that replies may point at; below 0 at their end. Any core. */
void gf_passing_add_replies(struct gf_worker *worker, int64_t size);

/* gf_passing_add_sending - such bytes, or those of hot strings, are on their way to a client. */
void gf_passing_add_sending(struct gf_worker *worker, int64_t size);

/* gf_passing_size - bytes that are reserved for values on all cores.
 * gf_passing_requests_size - the same for long requests. */
int64_t gf_passing_size(const struct gf_worker *worker);
int64_t gf_passing_requests_size(const struct gf_worker *worker);

/* gf_passing_awaits_replies - jobs have waited for a second, and unsent replies hold the budget. */
bool gf_passing_awaits_replies(const struct gf_worker *worker);
