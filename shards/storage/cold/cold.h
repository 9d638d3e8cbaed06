/* Values on disk, as the rest of a core sees them. gf_worker.cold is NULL without cold-size; all
 * functions here may be called then, too. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "shards/storage/memory/hooks.h"

struct gf_driver;
struct gf_fetch;
struct gf_keyspace;
struct gf_settings;
struct gf_value;
struct gf_worker;

struct gf_cold_figures {
    uint64_t file_size;
    uint64_t live_size; /* bytes of the records to which stubs point */
    uint64_t keys;      /* stubs */
    uint64_t keys_size; /* bytes of memory that they take, about */
    /* Since the start, or gf_cold_figures_reset: */
    uint64_t spills, spilled_size; /* values that went out as new records */
    uint64_t cleaned_size;         /* bytes of the records that the cleaner copied */
    uint64_t writes, written_size, write_errors;
    uint64_t reads;          /* of one record each, from the disk */
    uint64_t blocking_reads; /* those for which the core stood still */
    uint64_t read_errors;    /* values that a cache has lost */
};

/* gf_cold_folder - where the files are; NULL if this node has none. */
const char *gf_cold_folder(const struct gf_settings *settings);

/* gf_cold_check - before the cores start: their files fit. A failing allocation would fill the disk
 * for a moment, also for other programs. */
int gf_cold_check(const struct gf_settings *settings, struct gf_driver *driver, char *why,
                  size_t why_size);

/* gf_cold_open - makes the core's file. On failure, `why` is a line for the operator. */
int gf_cold_open(struct gf_worker *worker, char *why, size_t why_size);

/* gf_cold_leave - nothing more is written or cleaned. */
void gf_cold_leave(struct gf_worker *worker);
bool gf_cold_is_quiet(const struct gf_worker *worker);

/* gf_cold_close - after the last use of a stub, and before the end of the heap. */
void gf_cold_close(struct gf_worker *worker);

void gf_cold_tick(struct gf_worker *worker);

/* gf_cold_spill - gf_memory_hooks.spill. Objects of keys that are not locked may move. */
enum gf_spill gf_cold_spill(struct gf_worker *worker, uint64_t coldness_ms);

/* gf_cold_loaded_size - bytes of data that this core has read from its disk so far. */
int64_t gf_cold_loaded_size(const struct gf_worker *worker);

/* gf_cold_keys_released - a transaction has given keys back: the values that it has loaded may go.
 * Only with gf_worker.cold. */
void gf_cold_keys_released(struct gf_worker *worker);

/* gf_cold_keep_guests - meanwhile no value that is in memory comes to need a read: those that go
 * out are still in the write buffer. */
void gf_cold_keep_guests(struct gf_worker *worker, bool keeps);

/* For who must not outrun the values that go out. gf_cold_is_short - writes would wait for memory.
 * gf_cold_room_is_coming - more values can go out, and the caller's wait has not stalled (stall.c).
 * It may call gf_cold_spill. */
#define GF_COLD_LOOK_NS 100000u /* between two such looks */
bool gf_cold_is_short(struct gf_worker *worker);
bool gf_cold_room_is_coming(struct gf_worker *worker);

/* The rewrite cannot pause within a piece of a long list or stream, so it waits between two.
 *
 * gf_cold_set_rewriting - around its steps.
 * gf_cold_rewrite_awaits_extents - the blocks that those have asked for are still being read. */
void gf_cold_set_rewriting(struct gf_worker *worker, bool is_rewriting);
bool gf_cold_rewrite_awaits_extents(const struct gf_worker *worker);

/* gf_cold_rewrite_fetch - the one with which the log's rewrite reads ahead; or NULL. */
struct gf_fetch *gf_cold_rewrite_fetch(const struct gf_worker *worker);

/* gf_cold_spill_key - for cold-eager: this value goes out now, if it is this core's and free. */
void gf_cold_spill_key(struct gf_worker *worker, uint32_t db, struct gf_bytes key);

/* gf_cold_relieve - gf_extent_store.relieve for a value that arrives in pieces. false: the disk
 * is behind, and the next piece should wait. */
bool gf_cold_relieve(struct gf_worker *worker, const struct gf_value *draft);

/* gf_cold_set_rest - how a fiber of this core waits a moment for the disk. false: it cannot. */
void gf_cold_set_rest(struct gf_worker *worker,
                      bool (*rest)(struct gf_worker *worker, bool in_key));

/* gf_cold_live_size - bytes of data that this core has on disk. */
uint64_t gf_cold_live_size(const struct gf_worker *worker);

/* gf_cold_room_size - bytes that this core's file takes until it counts as full. */
uint64_t gf_cold_room_size(const struct gf_worker *worker);

struct gf_cold_figures gf_cold_figures_of(const struct gf_worker *worker);
void gf_cold_figures_reset(struct gf_worker *worker);
