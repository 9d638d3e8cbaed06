/* Two hash tables over one core's scripts. See script_cache.h. */
#include "shards/execution/script_store/script_cache.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/execution/script_store/caseless.h"

#define SWEEP_COUNT 256 /* scripts that are freed in well under a slice */

static struct gf_cached_script *cached_of(struct gf_link *link)
{
    return gf_container(link, struct gf_cached_script, link);
}

static size_t size_of(const struct gf_cached_script *cached)
{
    return sizeof(*cached->script) + cached->script->text.size;
}

/* ---- finding ------------------------------------------------------------------------------- */

struct gf_cached_script *gf_script_cache_find_text(const struct gf_script_cache *cache,
                                                   struct gf_bytes text, uint64_t text_hash)
{
    for (struct gf_named *at = gf_name_table_find(&cache->by_text, text_hash); at;
         at = gf_name_table_next(at)) {
        struct gf_cached_script *cached = gf_container(at, struct gf_cached_script, by_text);

        if (cached->script->text.data == text.data || gf_bytes_equal(cached->script->text, text))
            return cached;
    }
    return NULL;
}

struct gf_cached_script *gf_script_cache_find_sha(const struct gf_script_cache *cache,
                                                  struct gf_bytes sha)
{
    if (sha.size != GF_SHA_TEXT_SIZE)
        return NULL;
    for (struct gf_named *at =
             gf_name_table_find(&cache->by_sha, gf_caseless_hash(sha, cache->seed));
         at; at = gf_name_table_next(at)) {
        struct gf_cached_script *cached = gf_container(at, struct gf_cached_script, by_sha);

        if (gf_caseless_equal(cached->script->program.name, sha))
            return cached;
    }
    return NULL;
}

struct gf_cached_script *gf_script_cache_find(const struct gf_script_cache *cache,
                                              const struct gf_script_text *script)
{
    return gf_script_cache_find_text(cache, script->text, script->text_hash);
}

/* ---- compiled code ------------------------------------------------------------------------- */

static void code_drop(struct gf_script_cache *cache, struct gf_cached_script *cached)
{
    gf_list_remove(&cached->code_link);
    cache->compiled_size -= size_of(cached);
    gf_lua_code_release(cached->code);
    cached->code = NULL;
}

void gf_script_cache_keep_code(struct gf_script_cache *cache, struct gf_cached_script *cached,
                               struct gf_lua_code *code)
{
    struct gf_link *oldest;

    GF_ASSERT(!cached->code);
    cached->code = code;
    cache->compiled_size += size_of(cached);
    while (cache->compiled_size > cache->compiled_size_limit &&
           (oldest = gf_list_peek_front(&cache->compiled)))
        code_drop(cache, gf_container(oldest, struct gf_cached_script, code_link));
    gf_list_push_back(&cache->compiled, &cached->code_link);
}

/* ---- adding and removing ------------------------------------------------------------------- */

struct gf_cached_script *gf_script_cache_add_pending(struct gf_script_cache *cache,
                                                     struct gf_script_text *script)
{
    struct gf_cached_script *cached = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*cached));

    GF_VERIFY(!gf_script_cache_find(cache, script));
    cached->script = gf_script_text_acquire(script);
    gf_name_table_add(&cache->by_text, &cached->by_text, script->text_hash);
    gf_name_table_add(&cache->by_sha, &cached->by_sha,
                      gf_caseless_hash(script->program.name, cache->seed));
    gf_list_push_back(&cache->lists[GF_CACHED_PENDING], &cached->link);
    cache->shared_size += size_of(cached);
    return cached;
}

void gf_script_cache_add(struct gf_script_cache *cache, struct gf_script_text *script, bool pins)
{
    struct gf_cached_script *cached = gf_script_cache_find(cache, script);
    enum gf_cached_state state = pins ? GF_CACHED_PINNED : GF_CACHED_EVICTABLE;

    if (!cached)
        cached = gf_script_cache_add_pending(cache, script);
    if (cached->script != script) {
        gf_script_text_release(cached->script);
        cached->script = gf_script_text_acquire(script);
    }
    gf_script_cache_touch(cache, script);
    cache->clock++;
    if (state <= cached->state)
        return;
    cache->evictable_count -= cached->state == GF_CACHED_EVICTABLE;
    cache->evictable_count += state == GF_CACHED_EVICTABLE;
    cached->state = state;
    gf_list_remove(&cached->link);
    gf_list_push_back(&cache->lists[state], &cached->link);
}

static void cached_free(struct gf_script_cache *cache, struct gf_cached_script *cached)
{
    if (cached->code)
        code_drop(cache, cached);
    gf_list_remove(&cached->link);
    gf_script_text_release(cached->script);
    gf_free(GF_MEMORY_OTHER, cached);
}

void gf_script_cache_remove(struct gf_script_cache *cache, struct gf_cached_script *cached)
{
    gf_name_table_remove(&cache->by_text, &cached->by_text);
    gf_name_table_remove(&cache->by_sha, &cached->by_sha);
    cache->evictable_count -= cached->state == GF_CACHED_EVICTABLE;
    cache->shared_size -= size_of(cached);
    cached_free(cache, cached);
}

void gf_script_cache_flush(struct gf_script_cache *cache)
{
    gf_name_table_deinit(&cache->by_text);
    gf_name_table_deinit(&cache->by_sha);
    for (size_t i = 0; i < GF_COUNT(cache->lists); i++)
        gf_list_splice_back(&cache->flushed, &cache->lists[i]);
    cache->evictable_count = 0;
    cache->shared_size = 0;
}

bool gf_script_cache_sweep(struct gf_script_cache *cache)
{
    for (uint32_t i = 0; i < SWEEP_COUNT && !gf_list_empty(&cache->flushed); i++)
        cached_free(cache, cached_of(gf_list_peek_front(&cache->flushed)));
    return !gf_list_empty(&cache->flushed);
}

/* ---- eviction ------------------------------------------------------------------------------ */

void gf_script_cache_touch(const struct gf_script_cache *cache, struct gf_script_text *script)
{
    if (atomic_load_explicit(&script->used, memory_order_relaxed) < cache->clock)
        atomic_store_explicit(&script->used, cache->clock, memory_order_relaxed);
}

struct gf_cached_script *gf_script_cache_victim(const struct gf_script_cache *cache)
{
    const struct gf_list *list = &cache->lists[GF_CACHED_EVICTABLE];
    struct gf_cached_script *victim = NULL;
    uint64_t used_min = UINT64_MAX;

    if (cache->evictable_count <= GF_SCRIPTS_EVICTABLE_MAX)
        return NULL;
    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        uint64_t used = atomic_load_explicit(&cached_of(link)->script->used, memory_order_relaxed);

        if (used < used_min) {
            used_min = used;
            victim = cached_of(link);
        }
    }
    return victim;
}

/* ---- start and end ------------------------------------------------------------------------- */

void gf_script_cache_init(struct gf_script_cache *cache, uint64_t seed)
{
    *cache = (struct gf_script_cache){.seed = seed};
    for (size_t i = 0; i < GF_COUNT(cache->lists); i++)
        gf_list_init(&cache->lists[i]);
    gf_list_init(&cache->flushed);
    gf_list_init(&cache->compiled);
}

void gf_script_cache_deinit(struct gf_script_cache *cache)
{
    gf_script_cache_flush(cache);
    while (gf_script_cache_sweep(cache))
        continue;
}
