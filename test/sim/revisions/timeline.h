/* All that replies have shown of one tree: a table of what each revision did to each path.
 *
 * A cell is unknown at first. Any reply may fill it, and no later one may contradict it. A reply
 * also speaks by what it leaves out, so a watcher that misses an event contradicts those who saw
 * it. A request without a reply says nothing. A process plays one run, so there is one timeline.
 */
#pragma once

#include "sim/reply.h"
#include "sim/world.h"

#define SIM_PLAIN_PATHS 6 /* the first ones; the others are locks */
#define SIM_PATHS 8
#define SIM_ENTRY_FIELDS 5

extern const char *const sim_paths[SIM_PATHS];

bool sim_path_has_prefix(uint32_t path, const char *prefix);

struct sim_entry {
    uint32_t path; /* index in sim_paths */
    int64_t value; /* unique for each REV.SET; 0: a deletion */
    int64_t revision;
    int64_t created; /* 0: not shown */
    int64_t lease;
};

/* sim_timeline_init - `origin` is the revision of the new, empty tree. */
void sim_timeline_init(struct sim_world *world, int64_t origin);

/* sim_timeline_newest - the highest revision that any reply has shown. */
int64_t sim_timeline_newest(void);
/* sim_timeline_changed - the highest revision that is known to change this path; or 0. */
int64_t sim_timeline_changed(uint32_t path);

/* sim_timeline_add_write - the entry is the only change of its revision. */
void sim_timeline_add_write(struct sim_entry entry);
/* sim_timeline_add_state - in `revision`, the path's last change was `changed`; 0: absent. */
void sim_timeline_add_state(uint32_t path, int64_t changed, int64_t revision);

/* The replies of REV.GET PREFIX and REV.WATCH. Each returns the revision to watch after. */
int64_t sim_timeline_add_snapshot(const char *prefix, const struct sim_reply *reply);
int64_t sim_timeline_add_events(const char *prefix, int64_t after, const struct sim_reply *reply);

/* sim_timeline_check - the known cells, in order, are a possible history. */
void sim_timeline_check(void);
