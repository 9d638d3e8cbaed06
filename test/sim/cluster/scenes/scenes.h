/* A scene is an episode with a script. It builds a situation that random faults rarely produce.
 *
 * It begins with a healthy cluster and paused users. Afterwards all faults are healed, and the
 * replicas must be equal. A scene that does not fit the cluster of this seed does nothing.
 */
#pragma once

#include "sim/cluster/cluster.h"

/* update.c */
void sim_scene_update(struct sim_member *leader);

/* joints.c */
void sim_scene_tear(struct sim_member *leader);
void sim_scene_lose_core(struct sim_member *leader);
void sim_scene_lose_pop(struct sim_member *leader);
void sim_scene_half_done(struct sim_member *leader);
void sim_scene_lose_done(struct sim_member *leader);
void sim_scene_cut_rewrite(struct sim_member *leader);

/* leaders.c */
void sim_scene_stale_core(struct sim_member *leader);
void sim_scene_late_answer(struct sim_member *leader);
void sim_scene_clocks_back(struct sim_member *leader);
void sim_scene_wrong_clock(struct sim_member *leader);
void sim_scene_amnesia(struct sim_member *leader);
void sim_scene_quiet_crash(struct sim_member *leader);
void sim_scene_slow_votes(struct sim_member *leader);
void sim_scene_full_leader(struct sim_member *leader);
void sim_scene_long_log(struct sim_member *leader);
void sim_scene_witness(struct sim_member *leader);

/* pauses.c */
void sim_scene_pause_leader(struct sim_member *leader);
void sim_scene_pause_followers(struct sim_member *leader);
void sim_scene_pause_last(struct sim_member *leader);
void sim_scene_one_way(struct sim_member *leader);
void sim_scene_lose_link(struct sim_member *leader);

/* followers.c */
void sim_scene_diverge(struct sim_member *leader);
void sim_scene_outvote(struct sim_member *leader);
void sim_scene_late_entry(struct sim_member *leader);
void sim_scene_full_follower(struct sim_member *leader);
void sim_scene_resend(struct sim_member *leader);

/* lag.c */
void sim_scene_slow_followers(struct sim_member *leader);
void sim_scene_long_command(struct sim_member *leader);
void sim_scene_large_entry(struct sim_member *leader);
void sim_scene_late_commit(struct sim_member *leader);
void sim_scene_flood(struct sim_member *leader);

/* forwarding.c */
void sim_scene_ask_follower(struct sim_member *leader);
void sim_scene_lose_reply(struct sim_member *leader);
void sim_scene_protected_mode(struct sim_member *leader);
void sim_scene_password(struct sim_member *leader);

/* sim_scene_crash_founders - the exception: it is played while the cluster forms. */
void sim_scene_crash_founders(struct sim_cluster *cluster);
