/* Copies the records of some groups from several write-ahead logs into a new one.
 *
 * The records stay as they are and keep their order, so each group has the same term, vote and
 * entries afterwards. The sources are not changed. The target is of no use unless the copy has
 * succeeded.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_copy;
struct gf_core;

/* As in gf_wal_options. */
struct gf_copy_options {
    const char *dir; /* of the target */
    uint64_t node;
    uint32_t segment_size;
    size_t read_ahead_size;
};

struct gf_copy_owner {
    /* The folder of the next source, valid until the next call; NULL: there are no more. */
    const char *(*next_source)(struct gf_copy_owner *owner);
    bool (*wants)(struct gf_copy_owner *owner, uint16_t group);
    /* The copy has closed its logs and freed itself. GF_OK: all is durable. Otherwise GF_ECANCELED,
     * GF_ENOSPACE, or another error with a reason for the operator. */
    void (*done)(struct gf_copy_owner *owner, int error, const char *reason);
};

/* gf_copy_start - `done` follows, never inside this call. The target's folder has no log yet. */
struct gf_copy *gf_copy_start(struct gf_core *core, const struct gf_copy_options *options,
                              struct gf_copy_owner *owner);

/* gf_copy_cancel - `done` follows soon. */
void gf_copy_cancel(struct gf_copy *copy);

/* gf_copy_progress - bytes of records read so far. Each record is read twice. */
uint64_t gf_copy_progress(const struct gf_copy *copy);
