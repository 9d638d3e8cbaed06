/* The words of EVAL and FCALL, and the habits of programs. See eval.h. */
#include "shards/execution/scripts/eval.h"

#include <string.h>

#include "core/assert.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/run/execute.h"
#include "shards/server.h"
#include "shards/worker.h"

#define TAGGED_SHIFT 8

enum gf_program_source gf_eval_source_of(const struct gf_command *command)
{
    if (command->name[0] == 'F')
        return GF_PROGRAM_BY_NAME;
    return command->name[strlen("EVAL")] == 'S' ? GF_PROGRAM_BY_SHA : GF_PROGRAM_BY_TEXT;
}

static enum gf_message_id keys_count_read(struct gf_eval *script, enum gf_program_source source)
{
    int64_t count;

    if (!gf_bytes_parse_i64(script->words[2], &count))
        return source == GF_PROGRAM_BY_NAME ? GF_MSG_FCALL_NUMKEYS : GF_MSG_NOT_INTEGER;
    if (count > script->words_count - GF_EVAL_KEY_FIRST)
        return GF_MSG_NUMKEYS_TOO_LARGE;
    if (count < 0)
        return GF_MSG_NUMKEYS_NEGATIVE;
    script->keys_count = (uint32_t)count;
    return GF_MSG_NONE;
}

static bool keys_share_tag(const struct gf_bytes *keys, uint32_t count)
{
    struct gf_bytes first = {0};

    for (uint32_t i = 0; i < count; i++) {
        struct gf_bytes tag = gf_slot_tag(keys[i]); /* the whole key, if it has none */

        if (i == 0)
            first = tag;
        if (tag.size == keys[i].size || !gf_bytes_equal(tag, first))
            return false;
    }
    return count > 0;
}

/* In a spread cluster, it has declared no key of this node. */
static bool passes_through(const struct gf_worker *worker, const struct gf_eval *script)
{
    if (!worker->layout.splits_keys)
        return false;
    for (uint32_t i = 0; i < script->keys_count; i++) {
        struct gf_bytes key = script->words[GF_EVAL_KEY_FIRST + i];

        if (worker->directory->states[gf_router_partition(&worker->server->router, key)] !=
            GF_PARTITION_AWAY)
            return false;
    }
    return true;
}

static enum gf_message_id flags_check(const struct gf_conn *conn, struct gf_eval *script)
{
    uint32_t flags = script->program->flags;
    bool says_writes = !(flags & (GF_SCRIPT_LEGACY | GF_SCRIPT_NO_WRITES));

    script->read_only = (script->command->flags & GF_READ) || (flags & GF_SCRIPT_NO_WRITES);
    if ((flags & GF_SCRIPT_NO_CLUSTER) && gf_conn_sees_one_core(conn))
        return GF_MSG_SCRIPT_NO_CLUSTER;
    if (says_writes && script->read_only)
        return GF_MSG_SCRIPT_WRITE_FLAG;
    if (says_writes && !(flags & GF_SCRIPT_ALLOW_OOM) && !script->admitted &&
        !gf_worker_has_room(conn->worker, 0) && !passes_through(conn->worker, script))
        return GF_MSG_OOM;
    return GF_MSG_NONE;
}

static struct gf_program *program_find(struct gf_worker *worker, const struct gf_eval *script,
                                       enum gf_program_source source, struct gf_reply *reply)
{
    char sha[GF_SHA_TEXT_SIZE];

    if (source != GF_PROGRAM_BY_TEXT || !script->cached_only)
        return gf_program_find(worker, source, script->words[1], reply);
    gf_lua_sha(script->words[1], sha);
    return gf_program_find(worker, GF_PROGRAM_BY_SHA,
                           (struct gf_bytes){.data = sha, .size = sizeof(sha)}, reply);
}

bool gf_eval_open(const struct gf_conn *conn, struct gf_eval *script, struct gf_reply *reply)
{
    enum gf_program_source source = gf_eval_source_of(script->command);
    enum gf_message_id error = keys_count_read(script, source);
    const struct gf_bytes *words = script->words;

    script->tagged = keys_share_tag(words + GF_EVAL_KEY_FIRST, script->keys_count);
    /* Redis reports an unknown function, or a SHA that cannot be one, before a wrong count. */
    if (error == GF_MSG_NONE || source == GF_PROGRAM_BY_NAME ||
        (source == GF_PROGRAM_BY_SHA && words[1].size != GF_SHA_TEXT_SIZE)) {
        script->program = program_find(conn->worker, script, source, reply);
        if (!script->program)
            return false;
        if (error == GF_MSG_NONE)
            error = flags_check(conn, script);
        if (error != GF_MSG_NONE)
            gf_program_release(script->program);
    }
    if (error != GF_MSG_NONE) {
        gf_reply_error(reply, error);
        return false;
    }
    return true;
}

void gf_eval_book(struct gf_worker *worker, const struct gf_eval *script, struct gf_reply *reply,
                  uint64_t duration_ns)
{
    gf_reply_end(reply);
    gf_timing_book(worker, script->command, duration_ns);
    if (!reply->failed)
        return;
    if (reply->failure != GF_MSG_NONE)
        gf_stats_count_error(worker, reply->failure);
    gf_worker_stats_of(worker, script->command)->failed++;
}

/* ---- habits -------------------------------------------------------------------------------- */

static uint32_t shift_of(const struct gf_eval *script)
{
    return script->tagged ? TAGGED_SHIFT : 0;
}

uint32_t gf_eval_habits(const struct gf_eval *script)
{
    return atomic_load(&script->program->habits) >> shift_of(script);
}

void gf_eval_learn(const struct gf_eval *script, enum gf_habit habit)
{
    if (!(gf_eval_habits(script) & habit))
        atomic_fetch_or(&script->program->habits, (uint32_t)habit << shift_of(script));
}

void gf_eval_unlearn(const struct gf_eval *script, enum gf_habit habit)
{
    atomic_fetch_and(&script->program->habits, ~((uint32_t)habit << shift_of(script)));
}

/* A read-only script does not lock its tag, but may follow a write in a transaction. */
static bool is_trusted(const struct gf_worker *worker, const struct gf_eval *script)
{
    return script->tagged && !script->read_only && worker->settings.script_trust_tags &&
           (gf_eval_habits(script) & (GF_HABIT_WRITES | GF_HABIT_ROAMS)) == GF_HABIT_WRITES;
}

bool gf_eval_needs_token(const struct gf_worker *worker, const struct gf_eval *script)
{
    return !gf_program_is_proven(script->program, worker->plugins->registry) &&
           !is_trusted(worker, script);
}
