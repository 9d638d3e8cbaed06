/* The episodes that need copies. README.md says what each does. They begin at a rest. */
#pragma once

#include "sim/cluster/cluster.h"

struct gf_cluster_map;

/* Of members (trials.c). */
void sim_trial_regain(struct sim_cluster *cluster);
void sim_trial_retire(struct sim_cluster *cluster);
void sim_trial_remind(struct sim_cluster *cluster);
void sim_trial_relapse(struct sim_cluster *cluster);
void sim_trial_replace(struct sim_cluster *cluster);
void sim_trial_lose_majority(struct sim_cluster *cluster);
void sim_trial_lose_founders(struct sim_cluster *cluster);

/* Of leaders (successions.c). */
void sim_trial_usurp(struct sim_cluster *cluster);
void sim_trial_clocks(struct sim_cluster *cluster);
void sim_trial_wait(struct sim_cluster *cluster);

/* Of idle groups (quiet.c). */
void sim_trial_quiet(struct sim_cluster *cluster);

/* Of joints (deals.c). */
void sim_trial_inherit(struct sim_cluster *cluster);
void sim_trial_maroon(struct sim_cluster *cluster);
void sim_trial_suspend(struct sim_cluster *cluster);
void sim_trial_overtake(struct sim_cluster *cluster);

/* Of damaged memory (damage.c). */
void sim_trial_outvote(struct sim_cluster *cluster);

/* Of times to live (deadlines.c). It also suits a cache. */
void sim_trial_deadlines(struct sim_cluster *cluster);

/* Of memory and disks (limits.c). The first gives the cluster its shape, and returns its size. */
uint32_t sim_trial_shape_bulky(struct sim_cluster *cluster);
void sim_trial_pin(struct sim_cluster *cluster);
void sim_trial_fill(struct sim_cluster *cluster);
/* The table of cluster/troubles.h, and its shape. It also suits a cache. */
uint32_t sim_trial_shape_ward(struct sim_cluster *cluster);
void sim_trial_troubles(struct sim_cluster *cluster);

/* Of what a node has missed (outdated.c). `newcomer` and `skew` also suit a cache. `convert` comes
 * before the first rest, when no node has started yet. */
void sim_trial_lag(struct sim_cluster *cluster);
void sim_trial_newcomer(struct sim_cluster *cluster);
void sim_trial_skew(struct sim_cluster *cluster);
void sim_trial_convert(struct sim_cluster *cluster);

/* Of reads without locks (stragglers.c). It also suits a cache. */
void sim_trial_stragglers(struct sim_cluster *cluster);

/* Of the map's recovery (founders.c). It needs a cache. */
void sim_trial_empty_founders(struct sim_cluster *cluster);

/* Of twins (blank_founders.c). */
void sim_trial_blank_founders(struct sim_cluster *cluster);
uint32_t sim_trial_shape_blank_founders(struct sim_cluster *cluster);

/* Of pins and load (placement.c), with the shape for both. They also suit a cache. */
uint32_t sim_trial_shape_placed(struct sim_cluster *cluster);
void sim_trial_move(struct sim_cluster *cluster);
void sim_trial_load(struct sim_cluster *cluster);

/* Of the map's voters (voters.c). They also suit a cache. */
void sim_trial_outlive(struct sim_cluster *cluster);
void sim_trial_interrupt(struct sim_cluster *cluster);
void sim_trial_rebuild(struct sim_cluster *cluster);
void sim_trial_old_seats(struct sim_cluster *cluster); /* only that */
/* sim_voter_is_to_go - by this map, as CLUSTER STATUS tells it. */
bool sim_voter_is_to_go(const struct gf_cluster_map *map, const struct sim_member *member);

/* Of copied directories (staging.c), with its shape. It also suits a cache. */
uint32_t sim_trial_shape_staging(struct sim_cluster *cluster);
void sim_trial_staging(struct sim_cluster *cluster);

/* Of releases (update.c). It also suits a cache. */
void sim_trial_update(struct sim_cluster *cluster);
