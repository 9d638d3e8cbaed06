/* A tap: each core of a node notes which keys change, until an outflow fetches the notes.
 *
 * It belongs to the connection by which the outflow reaches the node. "REPLCONF tap open" makes it,
 * and "REPLCONF tap poll" takes the oldest notes. Both answer a string with each core's report:
 *
 *   [ownership, libraries_changed, [db ...], [db, key, db, key ...], age_ns]
 *
 *   ownership   gf_tap_ownership
 *   [db ...]    databases that were flushed or swapped
 *   age_ns      of the oldest change that is still unreported; -1: there is none
 *
 * Failure: if a change may be missing, this poll and all later ones answer an error. That is so
 * when the notes outgrow their limit, and when the node may not have served its keys all the time.
 *
 * "REPLCONF tap guard" makes a tap for a file. It takes no notes, and fails only after a SWAPDB,
 * which could take a whole database past the walk.
 *
 * On close: each core frees its notes in slices, from its next tick on.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_TAP_KEYS_MAX 1024u /* in one report */
#define GF_TAP_MOVED "keys have gone to another node"

struct gf_exec;
struct gf_tap;
struct gf_worker;

struct gf_tap *gf_tap_create(const struct gf_worker *worker, bool is_guard);
/* gf_tap_close - accepts NULL. */
void gf_tap_close(struct gf_tap *tap);

/* gf_tap_poll - answers the session command `x`. The cores begin to take notes at the first. */
void gf_tap_poll(struct gf_tap *tap, struct gf_exec *x);

/* gf_tap_ownership - a number that changes with the leader, or with the owner of any partition.
 * The nodes of a spread cluster agree on it. */
int64_t gf_tap_ownership(const struct gf_worker *worker);

void gf_taps_tick(struct gf_worker *worker);
void gf_taps_deinit(struct gf_worker *worker);
