/* Which keys this core's commands over several cores are locking now.
 *
 * Such a command keeps its keys for some rounds, and perhaps for a write to the disk. Commands that
 * share a key would do that strictly one after the other. So a command that meets a key of another
 * one joins the queue of scripts (scripts/batch.h), where many lock and commit together.
 *
 * The table forgets a key when another takes its slot. That costs only speed, because the locks
 * keep commands apart.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_conn;
struct gf_plan;
struct gf_worker;

#define GF_HOT_SLOTS 512
#define GF_HOT_KEYS_MAX 16 /* of a command; later ones are not looked at */

/* Of one core. Zeroed: empty. */
struct gf_hot_keys {
    struct gf_hot_slot {
        uint64_t hash;
        uint32_t users_count;
    } slots[GF_HOT_SLOTS];
};

/* What one command has entered there. */
struct gf_hot_note {
    uint32_t count;
    uint64_t hashes[GF_HOT_KEYS_MAX];
};

/* gf_hot_keys_meet - the connection's command or EXEC should join the queue. */
bool gf_hot_keys_meet(const struct gf_conn *conn, struct gf_plan *plan);

/* gf_hot_keys_enter - until gf_hot_keys_leave, its keys are hot, and it counts in multis_live. */
void gf_hot_keys_enter(struct gf_worker *worker, struct gf_hot_note *ret_note,
                       struct gf_plan *plan);
void gf_hot_keys_leave(struct gf_worker *worker, const struct gf_hot_note *note);
