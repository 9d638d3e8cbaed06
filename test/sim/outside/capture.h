/* A client that takes backups with ARCHIVE, as tools/backup_capture.c does. */
#pragma once

#include "shards/storage/log/archive_format.h"
#include "sim/outside/load.h"

struct sim_cut {
    size_t start; /* of its backup in sim_capture.log */
    size_t end;
};

struct sim_capture {
    struct sim_probe probe; /* the owner closes it after the last cut */
    struct sim_side nodes;
    enum gf_tail_state state; /* GF_TAIL_GONE: the next cut is a full backup */
    struct gf_log_place places[SIM_CLUSTER_PARTITIONS_MAX];
    struct gf_buf goals;
    struct gf_buf origin;
    struct gf_buf log; /* all fragments */
    size_t start;      /* of the last full backup */
};

void sim_capture_init(struct sim_capture *capture, struct sim_side nodes);
void sim_capture_deinit(struct sim_capture *capture);

/* sim_capture_cut - runs the cluster until a cut has succeeded. */
struct sim_cut sim_capture_cut(struct sim_capture *capture);

/* sim_capture_restore - onto a new disk of a node that does not run. */
void sim_capture_restore(const struct sim_capture *capture, struct sim_cut cut,
                         struct sim_member *member);
