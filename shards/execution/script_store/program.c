/* Finds a script or function, and compiles it on the core where it runs. */
#include "shards/execution/script_store/program.h"

#include "core/hash.h"
#include "modules/lua/proof.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/script_change.h"
#include "shards/worker.h"

/* The arguments of gf_lua_run, apart from the code. */
struct call {
    const struct gf_bytes *words;
    uint32_t keys_count;
    uint32_t words_count;
    struct gf_lua_host *host;
    struct gf_reply *reply;
};

/* ---- finding ------------------------------------------------------------------------------- */

static struct gf_script_text *find_by_text(struct gf_worker *worker, struct gf_bytes text,
                                           struct gf_reply *reply)
{
    const struct gf_script_cache *cache = &worker->catalog->scripts;
    const struct gf_cached_script *cached =
        gf_script_cache_find_text(cache, text, gf_hash64(text.data, text.size, cache->seed));

    return cached ? cached->script : gf_script_change_add(worker, text, reply);
}

static struct gf_script_text *find_by_sha(const struct gf_worker *worker, struct gf_bytes sha,
                                          struct gf_reply *reply)
{
    const struct gf_cached_script *cached =
        gf_script_cache_find_sha(&worker->catalog->scripts, sha);

    if (cached)
        return cached->script;
    gf_reply_error(reply, GF_MSG_NO_SCRIPT);
    return NULL;
}

static struct gf_program *find_by_name(const struct gf_worker *worker, struct gf_bytes name,
                                       struct gf_reply *reply)
{
    struct gf_function *function = gf_library_set_find_function(&worker->catalog->libraries, name);

    if (!function) {
        gf_reply_error(reply, GF_MSG_NO_FUNCTION);
        return NULL;
    }
    gf_library_acquire(function->library);
    return &function->program;
}

struct gf_program *gf_program_find(struct gf_worker *worker, enum gf_program_source source,
                                   struct gf_bytes word, struct gf_reply *reply)
{
    struct gf_script_text *script;

    if (source == GF_PROGRAM_BY_NAME)
        return find_by_name(worker, word, reply);
    script = source == GF_PROGRAM_BY_TEXT ? find_by_text(worker, word, reply)
                                          : find_by_sha(worker, word, reply);
    if (!script)
        return NULL;
    gf_script_cache_touch(&worker->catalog->scripts, script);
    return &gf_script_text_acquire(script)->program;
}

static bool examine_once(struct gf_program *program, const struct gf_registry *registry,
                         _Atomic enum gf_program_proof *result,
                         bool (*prove)(const struct gf_registry *, struct gf_bytes, bool))
{
    if (GF_UNLIKELY(atomic_load(result) == GF_PROGRAM_UNEXAMINED)) {
        struct gf_bytes text = program->is_function ? gf_function_of(program)->library->text
                                                    : gf_script_text_of(program)->text;
        bool is_proven = prove(registry, text, program->is_function);

        atomic_store(result, is_proven ? GF_PROGRAM_PROVEN : GF_PROGRAM_UNPROVEN);
    }
    return atomic_load(result) == GF_PROGRAM_PROVEN;
}

bool gf_program_is_proven(struct gf_program *program, const struct gf_registry *registry)
{
    return examine_once(program, registry, &program->proof, gf_lua_prove_keys);
}

bool gf_program_is_silent(struct gf_program *program, const struct gf_registry *registry)
{
    return examine_once(program, registry, &program->silence, gf_lua_prove_silent);
}

void gf_program_release(struct gf_program *program)
{
    if (program->is_function)
        gf_library_release(gf_function_of(program)->library);
    else
        gf_script_text_release(gf_script_text_of(program));
}

/* ---- running ------------------------------------------------------------------------------- */

/* The catalog may change while the code runs, so no entry of it may be used afterwards. */
static void code_run(struct gf_lua_code *code, const struct call *call)
{
    gf_lua_run(code, call->words, call->keys_count, call->words_count, call->host, call->reply);
}

static void script_run(struct gf_worker *worker, const struct gf_script_text *script,
                       const struct call *call)
{
    struct gf_script_cache *cache = &worker->catalog->scripts;
    struct gf_cached_script *cached = gf_script_cache_find(cache, script);
    struct gf_lua_code *code;
    uint32_t flags;

    if (GF_LIKELY(cached && cached->code)) {
        code_run(cached->code, call);
        return;
    }
    code = gf_catalog_compile(worker, script->text, &flags, call->reply);
    if (code && cached) {
        gf_script_cache_keep_code(cache, cached, code);
        code_run(code, call);
    } else if (code) {
        code_run(code, call);
        gf_lua_code_release(code);
    }
}

/* NULL if the library has been deleted or replaced. */
static struct gf_library_entry *entry_of(const struct gf_worker *worker,
                                         const struct gf_library *library)
{
    struct gf_library_entry *entry =
        gf_library_set_find(&worker->catalog->libraries, library->name);

    return entry && entry->library == library ? entry : NULL;
}

/* The search begins at the index that the function had at FUNCTION LOAD. It ends there too, unless
 * the text registers its functions in a varying order. */
static void compiled_run(const struct gf_lua_library *compiled, const struct gf_function *function,
                         const struct call *call)
{
    size_t first = (size_t)(function - function->library->functions);

    for (size_t i = 0; i < compiled->functions_count; i++) {
        const struct gf_lua_function *at =
            &compiled->functions[(first + i) % compiled->functions_count];

        if (gf_bytes_equal(at->name, function->program.name)) {
            code_run(at->code, call);
            return;
        }
    }
    gf_reply_error(call->reply, GF_MSG_NO_FUNCTION);
}

static bool entry_wants_copy(struct gf_worker *worker, const struct gf_library_entry *entry)
{
    return entry->idle_count == 0 ||
           (entry->idle_count < GF_LIBRARY_IDLE_MAX && gf_lua_has_room(gf_catalog_lua(worker)));
}

/* A run has a copy of the library to itself, so no other run changes the library's local variables
 * during a pause. An aborted run may leave them half set, so its copy is dropped. */
static void function_run(struct gf_worker *worker, const struct gf_function *function,
                         const struct call *call)
{
    struct gf_library_entry *entry = entry_of(worker, function->library);
    struct gf_lua_library compiled = {0};
    struct gf_buf error = {0};

    if (GF_LIKELY(entry && entry->idle_count > 0)) {
        compiled = entry->idle[--entry->idle_count];
    } else if (!gf_lua_load_library(gf_catalog_lua(worker), function->library->text, call->host,
                                    &compiled, &error)) {
        gf_catalog_reply_error(call->reply, &error);
        return;
    }
    compiled_run(&compiled, function, call);

    entry = entry_of(worker, function->library);
    if (entry && !call->host->abort && entry_wants_copy(worker, entry))
        entry->idle[entry->idle_count++] = compiled;
    else
        gf_lua_library_deinit(&compiled);
}

/* NOLINTNEXTLINE(readability-function-size): the parameters of gf_lua_run, and the core */
void gf_program_run(struct gf_worker *worker, struct gf_program *program,
                    const struct gf_bytes *words, uint32_t keys_count, uint32_t words_count,
                    struct gf_lua_host *host, struct gf_reply *reply)
{
    const struct call call = {
        .words = words,
        .keys_count = keys_count,
        .words_count = words_count,
        .host = host,
        .reply = reply,
    };

    if (program->is_function)
        function_run(worker, gf_function_of(program), &call);
    else
        script_run(worker, gf_script_text_of(program), &call);
}
