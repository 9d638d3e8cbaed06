/* A log on the simulated disk, with a core that is turned by hand, and an owner who knows what he
 * wrote.
 *
 * Records are numbered (`index`), and everything else in one follows from its number and from the
 * boot in which it was appended. So what is read is compared with what was written, in order, and a
 * record that was lost once and comes back later is noticed, and a batch of which only a part is
 * there.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/core.h"
#include "raft/wal.h"
#include "sim/clock.h"
#include "sim/disk.h"
#include "sim/network.h"
#include "sim/world.h"

#define WAL_FIXTURE_RECORDS_MAX 100000
#define WAL_FIXTURE_DIR "/data/log"

struct wal_fixture {
    struct gf_wal_owner owner;
    struct gf_wal_options options;
    struct sim_world world;
    struct sim_clock clock;
    struct sim_machine machine;
    struct gf_core core;
    struct gf_core *peers[1];
    struct gf_wal *wal;
    uint32_t boot;         /* 1, 2, 3 … */
    uint64_t first;        /* number of the first record that was read */
    uint64_t appended;     /* number of the last record that was appended, or read */
    uint64_t safe;         /* and of the last one that was reported durable, at any time */
    uint64_t collected[4]; /* last record of a batch, by its number modulo 4 */
    uint16_t boots[WAL_FIXTURE_RECORDS_MAX];   /* in which a record was appended */
    uint32_t batches[WAL_FIXTURE_RECORDS_MAX]; /* with which: a number of its own */
    uint64_t released;                         /* the first record that is still needed */
    uint64_t mark;                             /* a record that was about to be appended, */
    uint32_t mark_boot;
    uint64_t mark_position; /* at this position or behind it */
    uint64_t large_hash;    /* of the payload of the last record from wal_fixture_append_large */
    uint32_t payload_max;   /* bytes */
    bool is_told;           /* `opened` was called */
    int opened;             /* with this */
    int failed;             /* what `failed` was called with; GF_OK: it was not */
    char reason[1024];
};

/* wal_fixture_init - a world with an empty disk; nothing is open. */
void wal_fixture_init(struct wal_fixture *fixture, uint64_t seed);
void wal_fixture_deinit(struct wal_fixture *fixture);

/* wal_fixture_open - boot, and open the log. Returns what `opened` said. */
int wal_fixture_open(struct wal_fixture *fixture);
/* wal_fixture_begin - only begin to open it. */
void wal_fixture_begin(struct wal_fixture *fixture);
/* wal_fixture_close - the process ends in good order: everything is written first. */
void wal_fixture_close(struct wal_fixture *fixture);
/* wal_fixture_crash - now, unless the disk has crashed already; and the process is gone. */
void wal_fixture_crash(struct wal_fixture *fixture, bool power);

/* wal_fixture_turn - one turn of the core; time passes when nothing is under way. */
void wal_fixture_turn(struct wal_fixture *fixture);
/* wal_fixture_append - the next `count` records. */
void wal_fixture_append(struct wal_fixture *fixture, uint32_t count);
/* wal_fixture_append_large - one with this payload; when it is read, only large_hash is set. */
void wal_fixture_append_large(struct wal_fixture *fixture, struct gf_bytes payload);
/* wal_fixture_compare - fails unless this record is the one that was appended with its index. */
void wal_fixture_compare(struct wal_fixture *fixture, const struct gf_record *record);
/* wal_fixture_release - nobody needs what was appended before the last call of this. */
void wal_fixture_release(struct wal_fixture *fixture);
/* wal_fixture_flush - write, and wait until it is durable. */
void wal_fixture_flush(struct wal_fixture *fixture);

/* wal_fixture_path - of a segment's file; good until the next call. */
const char *wal_fixture_path(uint64_t number);
/* wal_fixture_files - the segments on the disk. wal_fixture_rest - until what nobody needs is gone,
 * but for two files that may be used again. */
struct wal_fixture_files {
    uint32_t count;
    uint64_t last; /* number of it */
};
struct wal_fixture_files wal_fixture_files(struct wal_fixture *fixture);
void wal_fixture_rest(struct wal_fixture *fixture);
