/* Ordered multicast: one message for each of several cores, which all take effect at one moment.
 *
 * The sender pushes the parts into rings of their own, and then draws a number from the node's
 * counter. Each core runs its parts in the order of their numbers. It also *catches up* before it
 * acts on anything new: a reading of the clock, a message of the mesh, or a client's bytes. So
 * whoever has seen the effect of one part finds that of all others, although no core waits.
 *
 *   PUSHING -> PUSHED     [gf_multicast_post]  every part is in its ring
 *   PUSHED  -> a number   [number_of]          by the sender, or by a receiver that comes first
 *
 * A receiver reads the counter before its rings, so it has all parts with numbers up to that
 * reading. It draws a missing number itself, because the sender's thread may have lost its CPU.
 *
 * The high bits of the counter are the latest millisecond that a core has read. So a number also
 * gives the time at which all parts run, and no core that has caught up is ahead of a later one.
 * If the clock is lowered, the counter stays ahead of it by a constant.
 *
 * Source: the timestamps of Wei et al., "Constant-Time Snapshots with Applications to Concurrent
 * Data Structures", PPoPP 2021.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"

struct gf_core;
struct gf_multicasts;

/* Its sender owns it, and keeps it until all parts have returned. */
struct gf_multicast {
    _Atomic uint64_t number;
    struct gf_list parts; /* gf_multicast_part.link, until it is posted */
};

struct gf_multicast_part {
    struct gf_link link; /* the receiver's, from the post until the return */
    struct gf_multicast *multicast;
    uint16_t home;
    uint16_t to;
    uint32_t weight; /* it is as much work as so many messages (mesh.h) */
};

/* Neither may post or catch up. */
struct gf_multicast_hooks {
    void (*run)(struct gf_core *core, struct gf_multicast_part *part);
    /* At home; it empties the list. */
    void (*returned)(struct gf_core *core, struct gf_list *parts);
};

void gf_multicast_init(struct gf_multicast *multicast);

/* gf_multicast_can_add - core `to` does not have too many parts of this core yet. */
bool gf_multicast_can_add(const struct gf_core *core, uint16_t to);

/* gf_multicast_add - the only part for core `to`, which may be this one. */
void gf_multicast_add(struct gf_core *core, struct gf_multicast *multicast,
                      struct gf_multicast_part *part, uint16_t to);

/* gf_multicast_post - lends the parts, and draws their number. The sender catches up next. */
void gf_multicast_post(struct gf_core *core, struct gf_multicast *multicast);

/* gf_multicast_time_ms - Unix time, of one that has a number. */
uint64_t gf_multicast_time_ms(const struct gf_core *core, const struct gf_multicast *multicast);

/* gf_multicast_forget_time - the node's clock may have been lowered, and later multicasts are to
 * have its time. None may be under way, and every core must have read the clock since. */
void gf_multicast_forget_time(struct gf_core *core);

/* gf_multicast_catch_up - runs this core's parts of all that has been posted, and takes back those
 * that have returned. Returns how many of both. */
uint32_t gf_multicast_catch_up(struct gf_core *core);

/* gf_multicast_has_caught_up - no part that has a number has yet to run here. */
bool gf_multicast_has_caught_up(const struct gf_core *core);

/* gf_multicast_position - this core has begun its parts of all up to that number.
 * gf_multicast_is_latest - on any core: no number has been drawn since that position. */
uint64_t gf_multicast_position(const struct gf_core *core);
bool gf_multicast_is_latest(const struct gf_core *core, uint64_t position);

/* The rest is the reactor's. */

struct gf_multicasts *gf_multicasts_create(uint16_t count);
void gf_multicasts_destroy(struct gf_multicasts *multicasts);

/* gf_multicast_note_time - the core has read the clock: later numbers have that time at least. */
void gf_multicast_note_time(const struct gf_core *core);

/* gf_multicast_is_idle - there is nothing to catch up with. */
bool gf_multicast_is_idle(const struct gf_core *core);

/* gf_multicast_level - `core` visits `peer`, which counts as having reached the same multicast from
 * now on. false: one of them has run a multicast that the other may have yet to run. */
bool gf_multicast_level(const struct gf_core *core, struct gf_core *peer);
