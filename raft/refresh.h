/* A fresh copy of one group, for an owner whose data is wrong from some entry on.
 *
 * There are no snapshots (history.h). The leader rewrites its data through the log, and the owner
 * plays the group again from there (gf_replicas_rewind_group).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/seat.h"

struct gf_replicas;

struct gf_refresh_status {
    bool leads;
    bool serves;
    bool follows;       /* it hears another node that leads */
    bool is_loading;    /* it has entries, and plays them from their start */
    bool has_caught_up; /* it has played all that earlier leaders have left */
    bool has_old_base;  /* a start might still play what lies before `copy_index` */
    uint64_t last_index;
    uint64_t begun_index; /* the latest rewrite begins behind this entry */
    uint64_t copy_index;  /* ... and the latest complete one */
};

struct gf_refresh_status gf_refresh_status(const struct gf_replicas *replicas, uint16_t group);

/* gf_refresh_ask - the group's leader, which may be this node, is to begin a rewrite behind the
 * entry at `index`, unless it has completed one. The request can get lost. */
void gf_refresh_ask(struct gf_replicas *replicas, uint16_t group, uint64_t index);

/* gf_refresh_set_unsound - while that holds, the group counts as loading, and not as current. Each
 * call with true is a *complaint* to the present leader. That can get lost, and is to be repeated
 * ten times a second. */
void gf_refresh_set_unsound(struct gf_replicas *replicas, uint16_t group, bool is_unsound);

/* gf_refresh_sound_seats - on a leader: the connected voters (bits) that do not complain. */
uint32_t gf_refresh_sound_seats(const struct gf_replicas *replicas, uint16_t group);

/* gf_refresh_tell - gives the present leader the owner's *opinion* of the group's data: any number
 * below 2^61. It can get lost. */
void gf_refresh_tell(struct gf_replicas *replicas, uint16_t group, uint64_t opinion);

/* What the other members have told a leader in its term. The sets have a bit for each seat. */
struct gf_refresh_hearing {
    uint32_t voters_count; /* with the leader, and with those that were never connected */
    uint32_t voters;
    uint32_t connected;
    uint32_t complainers;          /* in about the last election timeout */
    uint64_t opinions[GF_NO_SEAT]; /* 0: none */
};

/* gf_refresh_hear - as if the seats in `ignored` had no members. */
struct gf_refresh_hearing gf_refresh_hear(const struct gf_replicas *replicas, uint16_t group,
                                          uint32_t ignored);
void gf_refresh_forget_opinions(struct gf_replicas *replicas, uint16_t group);

/* gf_refresh_has_complaints - false: no group has a complainer. */
bool gf_refresh_has_complaints(const struct gf_replicas *replicas);
