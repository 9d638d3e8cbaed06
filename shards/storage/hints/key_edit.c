/* See key_edit.h. */
#include "shards/storage/hints/key_edit.h"

#include "modules/keyspace/pieces.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/type.h"
#include "modules/registry.h"
#include "shards/base/placement/wire_format.h"
#include "shards/server.h"
#include "shards/storage/hints/capture.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/survey.h"
#include "shards/worker.h"

#define REPLY_INSIDE 256 /* bytes */

void gf_key_edit_init(struct gf_key_edit *edit, const struct gf_edit_cause *cause,
                      struct gf_bytes key)
{
    const struct gf_server *server = cause->worker->server;

    *edit = (struct gf_key_edit){
        .cause = *cause,
        .key = key,
        .hash = gf_keyspace_hash(server->hash_seed, key),
        .partition = cause->worker->partitions[gf_router_partition(&server->router, key)],
    };
    gf_core_assert_here(edit->partition->owner);
}

void gf_key_edit_init_strict(struct gf_key_edit *edit, const struct gf_exec *x)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    const struct gf_edit_cause cause = {
        .worker = worker, .staged = worker->record.staged, .now_ms = x->now_ms};

    GF_ASSERT(x->command->more_flags & GF_EDITS_HINTS);
    gf_key_edit_init(edit, &cause, x->args->words[x->command->key_first]);
    if (worker->record.on)
        gf_durable_changed(worker, &edit->hash);
}

void gf_key_edit_deinit(struct gf_key_edit *edit)
{
    gf_buf_deinit(&edit->reply);
}

/* Of a draft, into database 0. */
static bool is_move(const struct gf_command *command)
{
    return command && (command->flags & GF_TWO_DATABASES);
}

/* The log that is being rewritten may have the target's database already, but not the source's. */
static bool move_may_be_half(const struct gf_key_edit *edit)
{
    return edit->cause.staged ||
           gf_compact_is_writing(&edit->cause.worker->compact, edit->partition->id);
}

static void change_log(const struct gf_key_edit *edit, const struct gf_exec *x)
{
    struct gf_worker *worker = edit->cause.worker;
    struct gf_staged_entry **outer = worker->record.staged;

    if (!worker->record.on)
        return;
    worker->record.staged = edit->cause.staged;
    if (gf_exec_is_inexact(x))
        gf_record_key(worker, edit->cause.staged, x->db, edit->key, x->now_ms);
    else
        gf_record_edit(worker, edit->partition->id, x, !edit->cause.is_background);
    if (gf_exec_is_inexact(x) && is_move(x->command))
        gf_record_key(worker, edit->cause.staged, 0, edit->key, x->now_ms);
    worker->record.staged = outer;
    if (!edit->cause.staged)
        gf_durable_changed(worker, &edit->hash);
}

/* Its reads are no use of the key. */
static void command_run(const struct gf_key_edit *edit, struct gf_exec *x)
{
    struct gf_keyspace_context *context = &edit->partition->context;
    struct gf_worker *worker = edit->cause.worker;
    uint64_t hidden = x->db - worker->settings.databases;
    bool was_untouched = context->untouched;
    int64_t size = gf_core_data_size(worker->core);

    context->untouched = !(x->command->flags & GF_WRITE);
    x->command->run(x);
    context->untouched = was_untouched;
    /* The write that it belongs to must not count without its hint. */
    if (hidden < GF_HIDDEN_COUNT && hidden != GF_HIDDEN_DRAFT && x->reply->failed &&
        x->reply->failure == GF_MSG_OOM)
        gf_durable_give_up(worker, "there is no memory for a hint");
    if (!x->changed)
        return;
    if (hidden < GF_DESTINATIONS_MAX)
        gf_survey_add(worker, edit->partition, (uint32_t)hidden,
                      gf_core_data_size(worker->core) - size);
    if (x->reply->failed || (x->command->flags & GF_INEXACT) ||
        (is_move(x->command) && move_may_be_half(edit)))
        gf_exec_set_inexact(x);
    change_log(edit, x);
}

struct gf_bytes gf_key_edit_run(struct gf_key_edit *edit, uint32_t db, const struct gf_bytes *words,
                                uint32_t count)
{
    struct gf_worker *worker = edit->cause.worker;
    _Alignas(8) char inside[sizeof(struct gf_chunk) + REPLY_INSIDE];
    const struct gf_command *command = gf_registry_find(worker->plugins->registry, words[0]);
    bool is_captured = edit->cause.is_merge && (db == 0 || is_move(command)) &&
                       (gf_hints_covering(worker, edit->key) & GF_ALL_FEEDS);
    struct gf_capture capture;
    struct gf_chain chain;
    struct gf_reply reply;
    struct gf_args args;
    struct gf_exec x = {
        .keyspace = gf_partition_keyspace(edit->partition, db),
        .args = &args,
        .reply = &reply,
        .now_ms = edit->cause.now_ms,
        .key_hash = edit->hash,
        .db = db,
        .space = &worker->space.space,
        .command = command,
        .limits = &worker->limits,
        .registry = worker->plugins->registry,
        .events = &worker->events.events,
        .at_once = UINT32_MAX,
    };

    GF_ASSERT(x.command && gf_command_arity_ok(x.command, count));
    gf_args_init(&args, words, count);
    gf_chain_init_inside(&chain, (struct gf_chunk *)(void *)inside, REPLY_INSIDE);
    gf_reply_init(&reply, &chain, 2);
    if (is_captured)
        gf_capture_init(&capture, &edit->cause, &x);
    command_run(edit, &x);
    if (is_captured)
        gf_capture_end(&capture);
    gf_reply_end(&reply);
    edit->reply.size = 0;
    gf_buf_take_chain(&edit->reply, &chain);
    return gf_buf_bytes(&edit->reply);
}

struct gf_bytes gf_key_edit_read(struct gf_key_edit *edit, uint32_t db,
                                 const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes rest = gf_key_edit_run(edit, db, words, count);

    if (gf_text_cut(&rest, '\n').data[0] != '$' || rest.size == 0)
        return (struct gf_bytes){0};
    return gf_text_head(rest, rest.size - strlen("\r\n"));
}

/* In the words of gf_record_caught_up. */
void gf_key_edit_log_expiry(struct gf_key_edit *edit)
{
    const struct gf_bytes words[] = {GF_BYTES("PEXPIREAT"), edit->key, GF_BYTES("0"),
                                     GF_BYTES("GT")};
    struct gf_args args;

    gf_args_init(&args, words, GF_COUNT(words));
    change_log(edit, &(struct gf_exec){.args = &args, .now_ms = edit->cause.now_ms});
}

struct gf_object *gf_key_edit_peek(const struct gf_key_edit *edit, uint32_t db, uint64_t now_ms)
{
    const struct gf_keyspace *keyspace = edit->partition->databases[db];

    return keyspace ? gf_keyspace_peek_key(keyspace, edit->hash, edit->key, now_ms) : NULL;
}

size_t gf_hint_memory(const struct gf_worker *worker, const struct gf_object *object)
{
    const struct gf_type *type =
        gf_registry_types(worker->plugins->registry)[gf_object_type(object)];

    if (gf_object_is_stub(object))
        return gf_object_memory(object) + gf_object_cold_size(object);
    return gf_type_memory(type, object, gf_type_samples(type, gf_value_of(object).pointer), NULL);
}
