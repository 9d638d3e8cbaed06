/* Writes and runs the commands of a move. See move_records.h.
 *
 * A command sees only its gf_exec, so it gives the same result on the target, as in a log.
 */
#include "shards/cluster/ownership/move_records.h"

#include "core/alloc.h"
#include "modules/keyspace/catch_up.h"
#include "modules/keyspace/observer.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "shards/base/placement/wire_format.h"
#include "shards/server.h"
#include "shards/worker.h"

#define TIME_MS_MAX (UINT64_C(1) << 48) /* commands rely on the range of the clock */

/* Of the limits, only those of streams decide what a value holds, as by trimming with "~". */
void gf_move_command_save(struct gf_chain *out, const struct gf_exec *x,
                          const struct gf_bytes *words, uint32_t count)
{
    struct gf_saver saver = {.chain = out};

    gf_save_u64(&saver, GF_MOVE_COMMAND);
    gf_save_u64(&saver, x->db);
    gf_save_u64(&saver, x->now_ms);
    gf_save_u64(&saver, x->command->flags & GF_SEEDED ? x->seed : 0);
    gf_save_u64(&saver, x->limits->stream_node_max_bytes);
    gf_save_u64(&saver, x->limits->stream_node_max_entries);
    gf_save_u64(&saver, x->limits->stream_counts_trimmed);
    gf_save_u64(&saver, count);
    for (uint32_t i = 0; i < count; i++)
        gf_save_bytes(&saver, words[i]);
}

struct run {
    struct gf_space space;
    struct gf_exec x;
    struct gf_limits limits;
    struct gf_bytes *words; /* owned */
    uint32_t words_count;
    struct gf_bytes key;
};

static struct gf_keyspace *space_find(struct gf_space *space, uint32_t db, struct gf_bytes key)
{
    (void)db;
    (void)key;
    return gf_container(space, struct run, space)->x.keyspace;
}

static bool run_load(struct run *run, struct gf_loader *loader)
{
    const struct gf_command *container;
    const struct gf_command *command;
    uint32_t first;

    run->x.db = (uint32_t)gf_load_up_to(loader, run->space.databases - 1);
    run->x.now_ms = gf_load_up_to(loader, TIME_MS_MAX);
    run->x.seed = gf_load_u64(loader);
    run->limits.bulk_size_max = UINT32_MAX;
    run->limits.stream_node_max_bytes = gf_load_u64(loader);
    run->limits.stream_node_max_entries = gf_load_u64(loader);
    run->limits.stream_counts_trimmed = gf_load_u64(loader);
    run->words_count = (uint32_t)gf_load_count(loader, 1);
    if (run->words_count == 0)
        return false;
    run->words = gf_alloc(GF_MEMORY_BUFFERS, run->words_count * sizeof(*run->words));
    for (uint32_t i = 0; i < run->words_count; i++)
        run->words[i] = gf_load_bytes(loader);
    command = gf_registry_find_words(run->x.registry, run->words, run->words_count, &container);
    if (!gf_loader_ok(loader) || !command ||
        (command->flags & (GF_WRITE | GF_HOME | GF_TWO_DATABASES)) != GF_WRITE ||
        !gf_command_arity_ok(command, run->words_count) ||
        gf_command_keys(command, run->words, run->words_count, &first, 1) == 0)
        return false;
    run->x.command = command;
    run->key = run->words[first];
    return true;
}

/* Any other error is the one that the command has answered on the giver, too. */
static bool run_execute(struct run *run)
{
    struct gf_events nobody = {0};
    struct gf_chain nowhere = {0};
    struct gf_reply reply;
    struct gf_args args;

    run->x.events = &nobody;
    run->x.args = &args;
    run->x.reply = &reply;
    gf_args_init(&args, run->words, run->words_count);
    gf_reply_init(&reply, &nowhere, 2);
    reply.discard = true;
    run->x.command->run(&run->x);
    gf_reply_end(&reply);
    return !reply.failed || reply.failure != GF_MSG_OOM;
}

static bool run_on_key(struct gf_worker *worker, struct run *run)
{
    struct gf_exec *x = &run->x;
    struct gf_object *object;
    bool has_run;

    x->key_hash = gf_keyspace_hash(worker->server->hash_seed, run->key);
    if (!x->keyspace || !gf_keyspace_peek(x->keyspace, x->key_hash, run->key, 0))
        return true;
    gf_heap_pin(worker->heap);
    has_run = run_execute(run);
    gf_heap_unpin(worker->heap);
    object = gf_keyspace_peek(x->keyspace, x->key_hash, run->key, 0);
    if (object && x->changed)
        gf_keyspace_changed(x->keyspace, object);
    if (object && x->changed && gf_keyspace_context_of(x->keyspace)->lrm)
        gf_object_set_idle_ms(object, 0, x->now_ms);
    if (object && x->now_ms > gf_core_now_ms(worker->core))
        gf_object_access_rewind(gf_keyspace_context_of(x->keyspace), object,
                                gf_core_now_ms(worker->core), x->now_ms);
    return has_run;
}

bool gf_move_command_run(struct gf_worker *worker, const struct gf_partition *partition,
                         struct gf_keyspace *const *databases, struct gf_loader *loader)
{
    struct run run = {
        .space = {.find = space_find, .databases = partition->databases_count},
        .x = {.space = &run.space,
              .limits = &run.limits,
              .registry = worker->plugins->registry,
              .pace = *loader->pace,
              .at_once = UINT32_MAX},
        .limits = worker->limits,
    };
    bool has_run = run_load(&run, loader);

    run.x.keyspace = databases[run.x.db];
    has_run = has_run && run_on_key(worker, &run);
    gf_free(GF_MEMORY_BUFFERS, run.words);
    return has_run;
}
