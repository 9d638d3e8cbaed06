/* Runs a subcall here or has it sent, and takes its reply apart. See subcall.h. */
#include "modules/subcall.h"

#include "core/alloc.h"
#include "core/error.h"
#include "core/list.h"
#include "core/text.h"
#include "modules/keyspace/stub.h"
#include "modules/place.h"
#include "modules/registry.h"
#include "protocol/reply_budget.h"

enum kind { KIND_PEEK, KIND_FETCH, KIND_WRITE };

struct subcall {
    enum kind kind;
    const struct gf_bytes *words;
    uint32_t count;
    struct gf_subcall_answer *answer; /* NULL for a write */
};

void gf_subcall_answer_deinit(struct gf_subcall_answer *answer)
{
    gf_free(GF_MEMORY_OTHER, answer->texts);
    gf_buf_deinit(&answer->bytes);
    *answer = (struct gf_subcall_answer){0};
}

static bool fail(struct gf_exec *x, enum gf_message_id message)
{
    gf_reply_error(x->reply, message);
    return false;
}

/* ---- the reply ------------------------------------------------------------------------------- */

/* Takes a line such as "$5\r\n". Returns -1 if it has no number. */
static int64_t line_take(struct gf_bytes *rest)
{
    struct gf_bytes line = gf_text_cut(rest, '\r');
    int64_t number = -1;

    (void)gf_text_take(rest, "\n");
    if (line.size > 0)
        (void)gf_bytes_parse_i64(gf_text_skip(line, 1), &number);
    return number;
}

static bool answer_parse(struct gf_exec *x, struct gf_subcall_answer *answer)
{
    struct gf_bytes rest = gf_buf_bytes(&answer->bytes);
    bool is_array = rest.size > 0 && rest.data[0] == '*';

    answer->number = line_take(&rest);
    if (!is_array || answer->number <= 0)
        return true;
    if (answer->number <= INT32_MAX)
        answer->texts =
            gf_alloc_try(GF_MEMORY_OTHER, (size_t)answer->number * sizeof(*answer->texts));
    if (!answer->texts)
        return false;
    for (; answer->count < answer->number; answer->count++) {
        int64_t size = line_take(&rest);
        bool is_text = size >= 0 && (uint64_t)size + 2 <= rest.size;

        answer->texts[answer->count] =
            is_text ? gf_text_head(rest, (size_t)size) : (struct gf_bytes){0};
        rest = gf_text_skip(rest, is_text ? (size_t)size + 2 : 0);
        gf_exec_pause(x, 1);
    }
    return true;
}

static bool chain_take(struct gf_exec *x, struct gf_chain *chain, struct gf_buf *bytes)
{
    if (gf_chain_is_cut(chain) || gf_buf_reserve(bytes, gf_chain_size(chain)) != GF_OK)
        return false;
    gf_chain_seal(chain);
    for (const struct gf_chunk *chunk = chain->first; chunk; chunk = chunk->next) {
        gf_pace_copy(&x->pace, bytes->data + bytes->size, gf_chunk_bytes(chunk));
        bytes->size += chunk->used;
    }
    return true;
}

/* ---- running --------------------------------------------------------------------------------- */

/* A limit would make a replay differ. But with a budget, a failed allocation cuts the reply. */
static bool any_size(struct gf_reply_budget *budget, size_t size)
{
    (void)budget;
    (void)size;
    return true;
}

/* A read is no use of its key, as over nodes. The mark of NO-TOUCH would last through a pause. */
static void read_run(struct gf_exec *x, const struct gf_command *command,
                     const struct gf_place *place)
{
    const struct gf_object *before =
        gf_keyspace_peek_key(place->keyspace, place->hash, place->key, x->now_ms);
    uint32_t access = before ? before->access : 0;
    struct gf_object *after;

    command->run(x);
    after = gf_keyspace_peek_key(place->keyspace, place->hash, place->key, x->now_ms);
    if (after && after == before && !gf_object_is_stub(after))
        after->access = access & ((1u << GF_OBJECT_ACCESS_BITS) - 1);
}

/* In `x` itself and under the outer row, because listeners know a command by those. */
static void function_run(struct gf_exec *x, const struct subcall *call, struct gf_reply *reply)
{
    const struct gf_exec outer = *x;
    const struct gf_command *command = gf_registry_find(x->registry, call->words[0]);
    struct gf_place place = gf_place_of(x, x->db, call->words[1]);
    struct gf_args args;

    gf_args_init(&args, call->words, call->count);
    x->args = &args;
    x->reply = reply;
    x->keyspace = place.keyspace;
    x->key_hash = place.hash;
    x->wait = NULL;
    x->may_postpone &= call->kind == KIND_FETCH;
    if (call->kind == KIND_WRITE)
        command->run(x);
    else
        read_run(x, command, &place);
    x->args = outer.args;
    x->reply = outer.reply;
    x->keyspace = outer.keyspace;
    x->key_hash = outer.key_hash;
    x->wait = outer.wait;
    x->may_postpone = outer.may_postpone;
}

static bool run_here(struct gf_exec *x, const struct subcall *call)
{
    struct gf_reply_budget budget = {.allows = any_size};
    struct gf_reply reply;
    bool is_good;

    gf_reply_init(&reply, &budget.chain, 2);
    reply.budgeted = call->answer ? GF_BUDGET_CHAIN : GF_BUDGET_NONE;
    reply.discard = !call->answer;
    if (call->kind == KIND_WRITE && x->events->did)
        x->events->did(x->events, x, call->words, call->count);
    function_run(x, call, &reply);
    /* A write that ran out of memory has not done what it has said: the log needs the value. */
    if (reply.failed && x->changed)
        gf_exec_changed(x, x->db, call->words[1], 0, NULL);
    if (reply.failed)
        is_good = fail(x, reply.failure);
    else if (x->postponed)
        is_good = false;
    else
        is_good = !call->answer || chain_take(x, &budget.chain, &call->answer->bytes) ||
                  fail(x, GF_MSG_OOM);
    gf_chain_clear(&budget.chain);
    return is_good;
}

static bool run_remote(struct gf_exec *x, const struct subcall *call)
{
    struct gf_remote_events *remote = gf_container(x->events, struct gf_remote_events, events);
    struct gf_bytes reply =
        remote->call(remote, call->kind == KIND_WRITE, call->words, call->count);

    if (reply.size > 0 && (!call->answer || gf_buf_append(&call->answer->bytes, reply) == GF_OK))
        return true;
    return fail(x, GF_MSG_OOM);
}

static bool subcall_run(struct gf_exec *x, const struct subcall *call)
{
    if (!(gf_subcall_is_remote(x) ? run_remote(x, call) : run_here(x, call)))
        return false;
    return !call->answer || answer_parse(x, call->answer) || fail(x, GF_MSG_OOM);
}

bool gf_subcall_count(struct gf_exec *x, const struct gf_bytes *words, uint32_t count,
                      uint64_t *ret_number)
{
    struct gf_subcall_answer answer = {0};
    bool is_good = gf_subcall_peek(x, words, count, &answer);

    if (is_good)
        *ret_number = answer.number > 0 ? (uint64_t)answer.number : 0;
    gf_subcall_answer_deinit(&answer);
    return is_good;
}

bool gf_subcall_peek(struct gf_exec *x, const struct gf_bytes *words, uint32_t count,
                     struct gf_subcall_answer *answer)
{
    return subcall_run(x, &(struct subcall){KIND_PEEK, words, count, answer});
}

bool gf_subcall_fetch(struct gf_exec *x, const struct gf_bytes *words, uint32_t count,
                      struct gf_subcall_answer *answer)
{
    return subcall_run(x, &(struct subcall){KIND_FETCH, words, count, answer});
}

/* Over nodes, a probe finds a wrong type first: a failed push would count as a second error. */
static bool may_push(struct gf_exec *x, const struct gf_bytes *words)
{
    uint64_t length;

    return !gf_subcall_is_remote(x) ||
           !(gf_bytes_is(words[0], "LPUSH") || gf_bytes_is(words[0], "RPUSH")) ||
           gf_subcall_count(x, GF_SUBCALL("LLEN", words[1]), &length);
}

bool gf_subcall_write(struct gf_exec *x, const struct gf_bytes *words, uint32_t count)
{
    return may_push(x, words) && subcall_run(x, &(struct subcall){KIND_WRITE, words, count, NULL});
}

struct gf_bytes *gf_subcall_words(struct gf_exec *x, const char *name, struct gf_bytes key,
                                  uint32_t count)
{
    struct gf_bytes *words = gf_alloc_try(GF_MEMORY_OTHER, (2 + (size_t)count) * sizeof(*words));

    if (!words) {
        (void)fail(x, GF_MSG_OOM);
        return NULL;
    }
    words[0] = gf_bytes_of(name);
    words[1] = key;
    return words;
}
