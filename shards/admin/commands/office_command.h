/* Commands that change who leads, or who votes. Other tables have the rows of these. */
#pragma once

struct gf_exec;

/* gf_failover_to_any - hands over to any fit follower, and answers when that one leads. */
void gf_failover_to_any(struct gf_exec *x);

/* gf_cluster_form_run - CLUSTER FORM, in any layout. */
void gf_cluster_form_run(struct gf_exec *x);

/* With one leader. */
void gf_cluster_failover_run(struct gf_exec *x);
void gf_cluster_forget_run(struct gf_exec *x);
void gf_cluster_recover_run(struct gf_exec *x);
void gf_cluster_spread_run(struct gf_exec *x);

/* gf_cluster_recover_spread_run - CLUSTER RECOVER in a spread cluster. */
void gf_cluster_recover_spread_run(struct gf_exec *x);
