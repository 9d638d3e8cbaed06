/* What memory/ needs from the rooms above. worker.c fills in the table. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_partition;
struct gf_worker;

enum gf_spill {
    GF_SPILL_DONE, /* a step, and another may follow at once */
    GF_SPILL_BUSY, /* it waits for the disk, and then pokes the background */
    GF_SPILL_FULL, /* the file is: removing keys would help */
    GF_SPILL_NONE, /* no value can go out */
    GF_SPILL_HOT,  /* the next one is used too much */
};

struct gf_memory_hooks {
    /* The core has a log of its own. */
    bool (*has_log)(const struct gf_worker *worker);
    /* The core still reads that log, so its partitions are not what they will be. */
    bool (*is_replaying)(const struct gf_worker *worker);
    /* Bounds the buffers of that log, if it is open. */
    void (*limit_log)(struct gf_worker *worker, size_t size);
    /* Only the entries of a leader may change the core's data. */
    bool (*follows)(const struct gf_worker *worker);
    /* The keys of a partition that the core only follows, if they may be touched now; or NULL. */
    struct gf_partition *(*followed)(const struct gf_worker *worker, uint16_t partition);
    /* The log could not tell of a removal now, so expired data stays. */
    bool (*keeps_expired)(const struct gf_worker *worker);
    /* The Unix time up to which the log lets data of the partition expire. */
    uint64_t (*expiry_limit_ms)(const struct gf_worker *worker, uint16_t partition);
    /* Keys or fields that had expired by until_ms were removed. */
    void (*expired)(struct gf_worker *worker, uint16_t partition, uint64_t until_ms);
    /* The same if some may have gone unnoticed. Between commands. */
    void (*announce)(struct gf_worker *worker, uint16_t partition, uint64_t until_ms);
    /* Moves some values of this core to disk, whose gf_object_coldness_ms is at least so high. */
    enum gf_spill (*spill)(struct gf_worker *worker, uint64_t coldness_ms);
    /* The changes that wait for feeds are to be delivered at once. */
    void (*deliver)(struct gf_worker *worker);
    /* A slice of background work has ended. It may have removed keys. */
    void (*slice_done)(struct gf_worker *worker);
};
