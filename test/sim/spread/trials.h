/* The episodes that need copies. README.md says what each does. They begin at a rest. */
#pragma once

#include "sim/cluster/cluster.h"

/* Of members (trials.c). */
void sim_trial_regain(struct sim_cluster *cluster);
void sim_trial_retire(struct sim_cluster *cluster);
void sim_trial_relapse(struct sim_cluster *cluster);
void sim_trial_replace(struct sim_cluster *cluster);
void sim_trial_lose_majority(struct sim_cluster *cluster);
void sim_trial_lose_founders(struct sim_cluster *cluster);

/* Of leaders (successions.c). */
void sim_trial_usurp(struct sim_cluster *cluster);
void sim_trial_clocks(struct sim_cluster *cluster);

/* Of joints (deals.c). */
void sim_trial_inherit(struct sim_cluster *cluster);
void sim_trial_maroon(struct sim_cluster *cluster);
void sim_trial_suspend(struct sim_cluster *cluster);
void sim_trial_overtake(struct sim_cluster *cluster);
