/* The scripts that one core knows, by text and by SHA, with the code that it has compiled.
 *
 * A script from SCRIPT LOAD is pinned: only SCRIPT FLUSH removes it. Scripts from EVAL are limited
 * in number, and the least recently used one is evicted.
 *
 * Recency is measured by `clock`, which counts the scripts that were added. All cores add the same
 * scripts in the same order (change.h), so their clocks agree. While no script is added, a use
 * writes nothing.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "shards/base/partitions/name_table.h"
#include "shards/execution/script_store/script_text.h"

#define GF_SCRIPTS_EVICTABLE_MAX 500 /* as in Redis 7.4 */

/* A script only moves to a later state. */
enum gf_cached_state {
    GF_CACHED_PENDING, /* added by this core, and on its way to the others */
    GF_CACHED_EVICTABLE,
    GF_CACHED_PINNED,
    GF_CACHED_STATES_COUNT
};

struct gf_cached_script {
    struct gf_named by_text;
    struct gf_named by_sha;
    struct gf_link link;           /* the list of its state, or `flushed` */
    struct gf_link code_link;      /* compiled */
    struct gf_script_text *script; /* one reference */
    struct gf_lua_code *code;      /* one reference; NULL: not compiled */
    enum gf_cached_state state;
};

struct gf_script_cache {
    struct gf_name_table by_text;
    struct gf_name_table by_sha;
    struct gf_list lists[GF_CACHED_STATES_COUNT]; /* oldest first; owned */
    struct gf_list flushed;                       /* in no table; they wait to be freed */
    struct gf_list compiled;                      /* code_link, oldest first */
    uint32_t evictable_count;
    uint64_t seed;
    uint64_t clock;
    size_t shared_size;         /* bytes of the scripts in the tables */
    size_t compiled_size;       /* bytes of the scripts in `compiled` */
    size_t compiled_size_limit; /* above it, the oldest code is dropped */
};

void gf_script_cache_init(struct gf_script_cache *cache, uint64_t seed);
void gf_script_cache_deinit(struct gf_script_cache *cache);

/* These return NULL if the script is not there. gf_script_cache_find also finds an equal script. */
struct gf_cached_script *gf_script_cache_find_text(const struct gf_script_cache *cache,
                                                   struct gf_bytes text, uint64_t text_hash);
struct gf_cached_script *gf_script_cache_find_sha(const struct gf_script_cache *cache,
                                                  struct gf_bytes sha);
struct gf_cached_script *gf_script_cache_find(const struct gf_script_cache *cache,
                                              const struct gf_script_text *script);

/* gf_script_cache_touch - the script is being used. */
void gf_script_cache_touch(const struct gf_script_cache *cache, struct gf_script_text *script);

/* gf_script_cache_add_pending - a script that is not there, ahead of gf_script_cache_add. */
struct gf_cached_script *gf_script_cache_add_pending(struct gf_script_cache *cache,
                                                     struct gf_script_text *script);

/* gf_script_cache_add - it takes the place of an equal script. A pinned one stays pinned. */
void gf_script_cache_add(struct gf_script_cache *cache, struct gf_script_text *script, bool pins);
void gf_script_cache_remove(struct gf_script_cache *cache, struct gf_cached_script *cached);

/* gf_script_cache_victim - the script to evict; NULL if there are not too many. */
struct gf_cached_script *gf_script_cache_victim(const struct gf_script_cache *cache);

/* gf_script_cache_keep_code - takes over the caller's reference. */
void gf_script_cache_keep_code(struct gf_script_cache *cache, struct gf_cached_script *cached,
                               struct gf_lua_code *code);

/* gf_script_cache_flush - forget all scripts, in constant time.
 * gf_script_cache_sweep - free some of them. Returns whether more are left. */
void gf_script_cache_flush(struct gf_script_cache *cache);
bool gf_script_cache_sweep(struct gf_script_cache *cache);
