/* REPLICAOF, and what ROLE and INFO say about the server that it follows. */
#pragma once

struct gf_buf;
struct gf_exec;
struct gf_source_progress;

void gf_replicaof_run(struct gf_exec *x);

/* gf_replicaof_role - answers ROLE as a replica of the source. */
void gf_replicaof_role(struct gf_exec *x);

/* The lines of a replica of Redis; go-fish's own. There are none without a source. */
void gf_replicaof_info_master(const struct gf_source_progress *progress, struct gf_buf *text);
void gf_replicaof_info_source(const struct gf_source_progress *progress, struct gf_buf *text);
