/* Commands that change who leads, or who votes. Other tables have the rows of these. */
#pragma once

#include <stdbool.h>

struct gf_exec;

/* gf_failover_to_any - hands over to any fit follower, and answers when that one leads. */
void gf_failover_to_any(struct gf_exec *x);

void gf_cluster_failover_run(struct gf_exec *x);
void gf_cluster_forget_run(struct gf_exec *x);
void gf_cluster_recover_run(struct gf_exec *x);
void gf_cluster_spread_run(struct gf_exec *x);

/* gf_office_has_cluster - this is a cluster with one leader; if not, that is answered. */
bool gf_office_has_cluster(struct gf_exec *x);
