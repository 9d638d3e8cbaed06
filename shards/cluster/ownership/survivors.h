/* What a founder learns of the running nodes while the map has no majority, and which of their keys
 * a recovered map may keep. README.md has the argument.
 *
 * A node without a lease sends its beats to each founder in turn, so it needs no call to be heard.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"

struct gf_beat;
struct gf_cluster_map;
struct gf_worker;

struct gf_survivors {
    struct gf_worker *worker;
    struct gf_list list; /* owned */
    uint32_t count;
};

struct gf_survey {
    uint64_t map_version;    /* the highest that a beat has named */
    uint64_t shared_version; /* the same */
    bool is_vouched;         /* by each node that still beats, and has had a map */
};

/* All on core 0. */
void gf_survivors_init(struct gf_survivors *survivors, struct gf_worker *worker);

/* gf_survivors_clear - forgets all nodes, and frees what it holds. */
void gf_survivors_clear(struct gf_survivors *survivors);

void gf_survivors_hear(struct gf_survivors *survivors, const struct gf_beat *beat);

/* gf_survivors_poll - asks each node of the map whether it has a lease. One that has *vouches*: it
 * was not given up before this call. Earlier answers count no more. */
void gf_survivors_poll(struct gf_survivors *survivors);

/* gf_survivors_survey - a node still beats if it was heard from `since_ns` on. */
struct gf_survey gf_survivors_survey(const struct gf_survivors *survivors, uint64_t since_ns);

/* gf_survivors_have - a node of that name still beats, in whichever life. */
bool gf_survivors_have(const struct gf_survivors *survivors, const char *name, uint64_t since_ns);

/* gf_survivors_select - forgets the nodes that were not heard from `since_ns` on, and with
 * `needs_vouch` those that have not vouched. gf_survivors_forget - that one, too. */
void gf_survivors_select(struct gf_survivors *survivors, uint64_t since_ns, bool needs_vouch);
void gf_survivors_forget(struct gf_survivors *survivors, uint64_t life);

/* gf_survivors_amend - calls off the moves of a cache's map, and lets each partition begin empty
 * that no survivor is sure to hold. Returns how many keep their keys.
 *
 * map     from this founder's log, but with the version of the recovery
 * known   the version of the map that a survivor must have at least
 */
uint32_t gf_survivors_amend(const struct gf_survivors *survivors, struct gf_cluster_map *map,
                            uint64_t known);
