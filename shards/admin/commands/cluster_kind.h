/* What differs between a single node, a cluster with one leader and a spread cluster, in the
 * commands that describe or steer it. cluster_kind.c has one row for each of the three.
 */
#pragma once

struct gf_buf;
struct gf_conn;
struct gf_exec;
struct gf_report;
struct gf_topology;
struct gf_worker;

/* A part of the text that describes a cluster. */
struct gf_status_part {
    const char *name;  /* NULL ends a list */
    const char *lines; /* a pattern for the names of its lines; NULL: the one line of that name */
};

struct gf_cluster_kind {
    const char *name;
    const char *status_command; /* it answers with that text */
    const struct gf_status_part *status_parts;

    void (*topology_init)(struct gf_topology *topology, struct gf_conn *conn);
    /* Further lines of these sections of INFO; or NULL. */
    void (*info_replication)(const struct gf_report *report, struct gf_buf *text);
    void (*info_cluster)(const struct gf_report *report, struct gf_buf *text);

    /* Subcommands of CLUSTER. */
    void (*health)(struct gf_exec *x);
    void (*figures)(struct gf_exec *x);
    void (*each)(struct gf_exec *x);
    void (*status)(struct gf_exec *x);
    void (*partitions)(struct gf_exec *x);
    void (*move)(struct gf_exec *x);
    void (*drain)(struct gf_exec *x);
    void (*failover)(struct gf_exec *x);
    void (*forget)(struct gf_exec *x);
    void (*recover)(struct gf_exec *x);
    void (*spread)(struct gf_exec *x);
    void (*reshape)(struct gf_exec *x); /* MEET, ADDSLOTS and the like, which all kinds refuse */
};

/* gf_cluster_kind_of - CLUSTER SPREAD changes the result, so do not keep it beyond the turn. */
const struct gf_cluster_kind *gf_cluster_kind_of(const struct gf_worker *worker);
