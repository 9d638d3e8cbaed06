/* The life of a core's catalog, its memory limit and its figures. */
#include "shards/execution/script_store/catalog.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/script_store/script_record.h"
#include "shards/server.h"
#include "shards/worker.h"

/* The automatic limit of an interpreter's memory is its share, or what is free if that is more. */
#define LIMIT_PART 4u   /* of the server's memory: the shares of all cores together */
#define SPARED_PART 16u /* of maxmemory: free memory that scripts leave to the others */
#define LIMIT_MIN (8u << 20)
#define LIMIT_MAX (512u << 20)

#define SET_LIMIT_MIN (1u << 20) /* the sandbox itself must fit */

/* The part of the limit for the texts of compiled scripts. Code is a few times larger than text. */
#define COMPILED_PART 16u

/* ---- the interpreter ----------------------------------------------------------------------- */

/* The memory that the interpreter may take, however full the server is. */
static size_t share_size(const struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;
    uint64_t memory_size = settings->maxmemory ? settings->maxmemory : worker->server->memory_size;
    uint64_t share = memory_size / LIMIT_PART / worker->core->count;

    if (settings->lua_memory_limit != 0)
        return settings->lua_memory_limit > SET_LIMIT_MIN ? settings->lua_memory_limit
                                                          : SET_LIMIT_MIN;
    if (memory_size == 0 || share > LIMIT_MAX)
        return LIMIT_MAX;
    return share > LIMIT_MIN ? share : LIMIT_MIN;
}

/* What the interpreter holds, and what it could add. Without maxmemory, other processes may need
 * the machine: half of it is theirs. */
static size_t reachable_size(struct gf_worker *worker)
{
    uint64_t held = gf_lua_memory(worker->catalog->lua);
    uint64_t limit = worker->settings.maxmemory;
    uint64_t free_size = limit ? gf_maxmemory_free_size(worker) : worker->server->memory_size / 2;
    uint64_t spared = limit ? limit / SPARED_PART : (uint64_t)gf_server_memory(worker->server);
    uint64_t size = held + (free_size > spared ? free_size - spared : 0);

    return limit || size < LIMIT_MAX ? size : LIMIT_MAX;
}

void gf_catalog_limit_lua(struct gf_worker *worker)
{
    size_t size = share_size(worker);
    size_t reachable;

    if (!worker->catalog->lua)
        return;
    reachable = worker->settings.lua_memory_limit == 0 ? reachable_size(worker) : 0;
    gf_lua_set_limit(worker->catalog->lua, reachable > size ? reachable : size);
}

void gf_catalog_apply_settings(struct gf_worker *worker)
{
    gf_catalog_limit_lua(worker);
    if (worker->catalog->lua)
        worker->catalog->scripts.compiled_size_limit = share_size(worker) / COMPILED_PART;
}

struct gf_lua *gf_catalog_lua(struct gf_worker *worker)
{
    if (!worker->catalog->lua) {
        worker->catalog->lua = gf_lua_create();
        gf_catalog_apply_settings(worker);
    }
    return worker->catalog->lua;
}

void gf_catalog_reply_error(struct gf_reply *reply, struct gf_buf *error)
{
    const size_t skip = strlen("ERR ");
    struct gf_bytes text = {.data = error->data, .size = error->size};

    if (text.size >= skip && memcmp(text.data, "ERR ", skip) == 0)
        text = (struct gf_bytes){.data = text.data + skip, .size = text.size - skip};
    gf_reply_error_format(reply, GF_MSG_NOT_COMPILED, text, GF_BYTES(""));
    gf_buf_deinit(error);
}

struct gf_lua_code *gf_catalog_compile(struct gf_worker *worker, struct gf_bytes text,
                                       uint32_t *ret_flags, struct gf_reply *reply)
{
    struct gf_buf error = {0};
    struct gf_lua_code *code = gf_lua_compile(gf_catalog_lua(worker), text, ret_flags, &error);

    if (!code)
        gf_catalog_reply_error(reply, &error);
    return code;
}

void gf_catalog_tick(struct gf_worker *worker)
{
    gf_catalog_limit_lua(worker);
    if (worker->catalog->lua)
        gf_lua_collect(worker->catalog->lua);
    gf_script_record_catch_up(worker);
}

/* ---- flushed scripts ----------------------------------------------------------------------- */

void gf_catalog_sweep(struct gf_catalog *catalog)
{
    if (gf_script_cache_sweep(&catalog->scripts) && !gf_op_is_deferred(&catalog->sweep))
        gf_core_defer(catalog->worker->core, GF_PHASE_WORK, &catalog->sweep);
}

static void sweep_done(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    gf_catalog_sweep(gf_container(op, struct gf_catalog, sweep));
}

/* ---- figures ------------------------------------------------------------------------------- */

void gf_catalog_count(const struct gf_worker *worker, uint64_t *ret_libraries,
                      uint64_t *ret_functions)
{
    *ret_libraries = worker->catalog->libraries.libraries.count;
    *ret_functions = worker->catalog->libraries.functions.count;
}

size_t gf_catalog_lua_size(const struct gf_worker *worker)
{
    return worker->catalog->lua ? gf_lua_memory(worker->catalog->lua) : 0;
}

size_t gf_catalog_scripts_size(const struct gf_worker *worker)
{
    const struct gf_script_cache *cache = &worker->catalog->scripts;

    return (worker->core->id == 0 ? cache->shared_size : 0) +
           cache->by_sha.count * sizeof(struct gf_cached_script) +
           gf_name_table_size(&cache->by_sha) + gf_name_table_size(&cache->by_text);
}

size_t gf_catalog_functions_size(const struct gf_worker *worker)
{
    const struct gf_library_set *set = &worker->catalog->libraries;

    return (worker->core->id == 0 ? set->shared_size : 0) +
           set->libraries.count * sizeof(struct gf_library_entry) +
           set->functions.count * sizeof(struct gf_function_entry) +
           gf_name_table_size(&set->libraries) + gf_name_table_size(&set->functions);
}

/* ---- start and end ------------------------------------------------------------------------- */

struct gf_catalog *gf_catalog_create(struct gf_worker *worker)
{
    struct gf_catalog *catalog = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*catalog));

    catalog->worker = worker;
    catalog->sweep.done = sweep_done;
    gf_script_cache_init(&catalog->scripts, worker->server->hash_seed);
    gf_library_set_init(&catalog->libraries, worker->server->hash_seed);
    gf_list_init(&catalog->library_changes);
    gf_list_init(&catalog->loads);
    gf_fibers_init(&catalog->fibers);
    catalog->fibers.stack_size = GF_LUA_STACK_SIZE;
    catalog->fibers.free_max = 0; /* loads are rare */
    return catalog;
}

bool gf_catalog_is_quiet(const struct gf_worker *worker)
{
    return worker->catalog->changes_live == 0 && gf_list_empty(&worker->catalog->loads);
}

void gf_catalog_destroy(struct gf_catalog *catalog)
{
    GF_ASSERT(gf_catalog_is_quiet(catalog->worker));
    gf_core_defer_cancel(catalog->worker->core, &catalog->sweep);
    gf_script_cache_deinit(&catalog->scripts);
    gf_library_set_clear(&catalog->libraries);
    gf_fibers_deinit(&catalog->fibers);
    if (catalog->lua)
        gf_lua_destroy(catalog->lua);
    gf_free(GF_MEMORY_OTHER, catalog);
}
