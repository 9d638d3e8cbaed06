/* A fresh copy of one group, for an owner whose data is wrong from some entry on.
 *
 * There are no snapshots (history.h). The leader rewrites its data through the log, and the owner
 * plays the group again from there (gf_replicas_rewind_group).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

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
 * call with true tells the present leader. That can get lost. */
void gf_refresh_set_unsound(struct gf_replicas *replicas, uint16_t group, bool is_unsound);

/* gf_refresh_sound_seats - on a leader: the connected voters (bits) that have not told it so. */
uint32_t gf_refresh_sound_seats(const struct gf_replicas *replicas, uint16_t group);
