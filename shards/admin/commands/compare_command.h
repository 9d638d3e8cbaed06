/* CLUSTER COMPARE. Its row is in cluster_command.c. */
#pragma once

struct gf_exec;

void gf_cluster_compare_run(struct gf_exec *x);
