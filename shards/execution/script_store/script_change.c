/* The changes of the script caches. See change.h for their way. */
#include "shards/execution/script_store/script_change.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "modules/lua/shebang.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/change.h"
#include "shards/execution/script_store/script_record.h"
#include "shards/worker.h"

/* It has a reference to each of its scripts. A flush has none. */
struct script_change {
    struct gf_change change;           /* first */
    struct gf_fanout_command *command; /* that waits for it; NULL for EVAL */
    struct gf_script_text *offered;    /* by the home core */
    struct gf_script_text *added;      /* `offered`, or an equal one that the keeper had before */
    struct gf_script_text *evicted;    /* or NULL */
    bool pins;
};

static void change_apply(struct gf_worker *worker, const struct gf_change *base)
{
    const struct script_change *change = (const struct script_change *)base;
    struct gf_script_cache *cache = &worker->catalog->scripts;

    if (!change->added) {
        gf_script_cache_flush(cache);
        gf_catalog_sweep(worker->catalog);
        return;
    }
    gf_script_cache_add(cache, change->added, change->pins);
    if (change->evicted)
        gf_script_cache_remove(cache, gf_script_cache_find(cache, change->evicted));
}

/* Returns whether the cache has not had the script, or not as a pinned one. */
static bool change_add(struct gf_worker *keeper, struct script_change *change)
{
    struct gf_script_cache *cache = &keeper->catalog->scripts;
    const struct gf_cached_script *equal = gf_script_cache_find(cache, change->offered);
    bool is_new = !equal || equal->state < (change->pins ? GF_CACHED_PINNED : GF_CACHED_EVICTABLE);

    change->added = gf_script_text_acquire(equal ? equal->script : change->offered);
    change_apply(keeper, &change->change);
    return is_new;
}

static void change_evict(struct gf_worker *keeper, struct script_change *change,
                         struct gf_cached_script *victim)
{
    change->evicted = gf_script_text_acquire(victim->script);
    gf_script_cache_remove(&keeper->catalog->scripts, victim);
}

static void change_decide(struct gf_worker *keeper, struct gf_change *base)
{
    struct script_change *change = (struct script_change *)base;
    struct gf_cached_script *victim;

    if (!change->offered) {
        change_apply(keeper, base);
        gf_script_record_flush(keeper);
    } else if (change_add(keeper, change)) {
        victim = change->pins ? NULL : gf_script_cache_victim(&keeper->catalog->scripts);
        if (victim) {
            change_evict(keeper, change, victim);
            keeper->counters.scripts_evicted++;
        }
        gf_script_record_add(keeper, change->added, change->pins, change->evicted);
    }
    gf_script_record_catch_up(keeper);
    base->awaits_commit = gf_script_record_is_on(keeper);
    gf_change_spread(keeper, base);
}

static void change_done(struct gf_worker *home, struct gf_change *base)
{
    struct script_change *change = (struct script_change *)base;

    (void)home;
    if (change->offered) {
        atomic_store(&change->offered->program.everywhere, true);
        atomic_store(&change->added->program.everywhere, true);
    }
    if (change->command)
        gf_fanout_command_finish(change->command);
    gf_script_text_release(change->offered);
    gf_script_text_release(change->added);
    gf_script_text_release(change->evicted);
    gf_free(GF_MEMORY_OTHER, change);
}

/* Takes over the reference to `script`. */
static struct script_change *change_create(struct gf_script_text *script, bool pins)
{
    struct script_change *change = gf_alloc(GF_MEMORY_OTHER, sizeof(*change));

    *change = (struct script_change){
        .change = {.decide = change_decide, .apply = change_apply, .done = change_done},
        .offered = script,
        .pins = pins,
    };
    return change;
}

static void change_start(struct gf_worker *home, struct gf_script_text *script,
                         struct gf_fanout_command *command)
{
    struct script_change *change = change_create(script, command != NULL);

    change->command = command;
    if (command)
        gf_fanout_command_hold(command);
    gf_change_start(home, &change->change);
}

static uint64_t text_hash(const struct gf_worker *worker, struct gf_bytes text)
{
    return gf_hash64(text.data, text.size, worker->catalog->scripts.seed);
}

struct gf_script_text *gf_script_change_add(struct gf_worker *worker, struct gf_bytes text,
                                            struct gf_reply *reply)
{
    struct gf_script_cache *cache = &worker->catalog->scripts;
    uint32_t flags;
    struct gf_lua_code *code = gf_catalog_compile(worker, text, &flags, reply);
    struct gf_script_text *script;

    if (!code)
        return NULL;
    script = gf_script_text_create(text, text_hash(worker, text), flags);
    gf_script_cache_keep_code(cache, gf_script_cache_add_pending(cache, script), code);
    change_start(worker, script, NULL);
    return script;
}

struct gf_script_text *gf_script_change_check(struct gf_worker *worker, struct gf_bytes text,
                                              struct gf_reply *reply)
{
    uint64_t hash = text_hash(worker, text);
    const struct gf_cached_script *cached =
        gf_script_cache_find_text(&worker->catalog->scripts, text, hash);
    struct gf_lua_code *code;
    uint32_t flags;

    if (cached)
        return gf_script_text_acquire(cached->script);
    code = gf_catalog_compile(worker, text, &flags, reply);
    if (!code)
        return NULL;
    gf_lua_code_release(code);
    return gf_script_text_create(text, hash, flags);
}

void gf_script_change_pin(struct gf_fanout_command *command, struct gf_script_text *script)
{
    change_start(command->worker, gf_script_text_acquire(script), command);
}

void gf_script_change_flush(struct gf_fanout_command *command)
{
    change_start(command->worker, NULL, command);
}

/* ---- on a follower ------------------------------------------------------------------------- */

/* The keeper has applied the change already. */
static void change_share(struct gf_worker *keeper, struct script_change *change)
{
    change->change.decide = gf_change_spread;
    gf_change_start(keeper, &change->change);
}

bool gf_script_change_replay(struct gf_worker *keeper, struct gf_bytes text, bool pins,
                             struct gf_bytes evicted_sha)
{
    struct gf_bytes body = text;
    struct gf_buf error = {0};
    struct gf_cached_script *victim;
    struct script_change *change;
    uint32_t flags;

    if (!gf_lua_shebang_parse_script(&body, &flags, &error)) {
        gf_buf_deinit(&error);
        return false;
    }
    change = change_create(gf_script_text_create(text, text_hash(keeper, text), flags), pins);
    (void)change_add(keeper, change); /* a rewrite repeats known scripts */
    victim = gf_script_cache_find_sha(&keeper->catalog->scripts, evicted_sha);
    if (victim)
        change_evict(keeper, change, victim);
    change_share(keeper, change);
    return true;
}

void gf_script_change_replay_flush(struct gf_worker *keeper)
{
    struct script_change *change = change_create(NULL, false);

    change_apply(keeper, &change->change);
    change_share(keeper, change);
}
