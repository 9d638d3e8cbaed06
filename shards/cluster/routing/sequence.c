/* Moves, pops and MSETNX as commands on one key each. See sequence.h. */
#include "shards/cluster/routing/sequence.h"

#include "core/alloc.h"
#include "modules/registry.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/stats/stats.h"
#include "shards/cluster/routing/calls.h"
#include "shards/cluster/routing/copies.h"
#include "shards/cluster/routing/steps.h"
#include "shards/cluster/transport/resp.h"
#include "shards/storage/hints/hints.h"
#include "shards/worker.h"

struct sequence {
    struct gf_coordinator *c;
    const struct gf_call *call;
    const struct gf_keys *keys;
    const struct gf_bytes *words;
};

/* A command of two or three words, of which the second is the key. */
static struct gf_bytes ask(const struct sequence *s, const char *name, struct gf_bytes key,
                           const struct gf_bytes *element)
{
    struct gf_bytes words[] = {gf_bytes_of(name), key, element ? *element : key};

    return gf_coordinator_call(s->c, key, s->call, words, element ? 3 : 2);
}

/* Its error is the sequence's answer. */
static struct gf_bytes probe(const struct sequence *s, const char *name, struct gf_bytes key,
                             const struct gf_bytes *element)
{
    struct gf_bytes words[] = {gf_bytes_of(name), key, element ? *element : key};
    struct gf_bytes reply = gf_coordinator_probe(s->c, s->call, words, element ? 3 : 2);
    struct gf_worker *worker = s->c->batch->hold.worker;

    if (gf_resp_is(reply, '-') && gf_view_has_version(&worker->view, GF_CALL_PROBE_VERSION))
        gf_stats_count_error_text(worker, gf_resp_error_text(reply));
    return reply;
}

/* Returns whether the reply ends the sequence: it is an error, or the transaction has failed. */
static bool ends(const struct sequence *s, struct gf_bytes reply)
{
    if (gf_resp_is(reply, '-'))
        gf_call_reply_with(s->call, reply);
    return reply.size == 0 || gf_resp_is(reply, '-');
}

/* Each of these returns false if it has found nothing, and has not answered. */

/* A list that is linked to another site may refuse the element, so its push comes first. */
static bool linked_list_move(const struct sequence *s, bool from_left, bool to_left)
{
    struct gf_bytes index = gf_bytes_of(from_left ? "0" : "-1");
    struct gf_bytes reply = probe(s, "LINDEX", s->words[1], &index);
    struct gf_bytes element;

    if (ends(s, reply))
        return true;
    element = gf_resp_body(reply);
    if (ends(s, ask(s, to_left ? "LPUSH" : "RPUSH", s->words[2], &element)))
        return true;
    reply = ask(s, from_left ? "LPOP" : "RPOP", s->words[1], NULL);
    if (gf_resp_is(reply, '-'))
        (void)gf_coordinator_fail(s->c, GF_TXN_NO_MEMORY);
    else if (reply.size > 0)
        gf_call_reply_with(s->call, reply);
    return true;
}

static bool list_move(const struct sequence *s)
{
    bool has_sides = s->call->words_count >= 5;
    bool from_left = has_sides && gf_bytes_is(s->words[3], "LEFT");
    bool to_left = !has_sides || gf_bytes_is(s->words[4], "LEFT");
    struct gf_bytes reply = probe(s, "LLEN", s->words[1], NULL);
    struct gf_bytes element;

    if (ends(s, reply))
        return true;
    if (gf_resp_number(reply) == 0)
        return false;
    if (gf_hints_site_of(s->c->batch->hold.worker, s->words[2]))
        return linked_list_move(s, from_left, to_left);
    if (ends(s, probe(s, "LLEN", s->words[2], NULL)))
        return true;
    reply = ask(s, from_left ? "LPOP" : "RPOP", s->words[1], NULL);
    if (ends(s, reply))
        return true;
    gf_call_reply_with(s->call, reply);
    element = gf_resp_body(reply);
    if (gf_resp_is(ask(s, to_left ? "LPUSH" : "RPUSH", s->words[2], &element), '-'))
        (void)gf_coordinator_fail(s->c, GF_TXN_NO_MEMORY);
    return true;
}

static bool set_move(const struct sequence *s)
{
    struct gf_bytes reply = probe(s, "SCARD", s->words[1], NULL);

    if (ends(s, reply))
        return true;
    if (gf_resp_number(reply) == 0)
        return false;
    if (ends(s, probe(s, "SCARD", s->words[2], NULL)))
        return true;
    if (gf_resp_number(ask(s, "SREM", s->words[1], &s->words[3])) == 0)
        return false;
    if (gf_resp_is(ask(s, "SADD", s->words[2], &s->words[3]), '-'))
        (void)gf_coordinator_fail(s->c, GF_TXN_NO_MEMORY);
    gf_call_reply_with(s->call, GF_BYTES(":1\r\n"));
    return true;
}

/* One round trip for all keys. Returns a flag for each; the caller frees that. */
static bool *keys_exist(const struct sequence *s)
{
    bool *exists = gf_alloc(GF_MEMORY_OTHER, s->keys->count * sizeof(*exists));
    struct gf_call call = *s->call;

    call.is_probe = true;
    for (uint32_t i = 0; i < s->keys->count; i++) {
        struct gf_bytes words[] = {GF_BYTES("EXISTS"), s->words[s->keys->indexes[i]]};

        gf_coordinator_send(s->c, gf_coordinator_party(s->c, words[1]), &call, words, 2);
    }
    (void)gf_coordinator_await(s->c);
    for (uint32_t i = 0; i < s->keys->count; i++) {
        struct gf_party *party = gf_coordinator_party(s->c, s->words[s->keys->indexes[i]]);

        exists[i] = !gf_bytes_equal(gf_coordinator_reply(s->c, party), GF_BYTES(":0\r\n"));
    }
    return exists;
}

/* "BLPOP a b c 0" becomes "BLPOP b b b 0" if b is the first key that exists. That never blocks. */
static bool pop(const struct sequence *s)
{
    size_t size = s->call->words_count * sizeof(*s->words);
    struct gf_bytes *words = memcpy(gf_alloc(GF_MEMORY_OTHER, size), s->words, size);
    struct gf_bytes reply = GF_BYTES("_\r\n");
    bool *exists = keys_exist(s);

    for (uint32_t i = 0; i < s->keys->count && gf_resp_is_null(reply); i++) {
        struct gf_bytes key = s->words[s->keys->indexes[i]];

        if (!exists[i])
            continue;
        for (uint32_t k = 0; k < s->keys->count; k++)
            words[s->keys->indexes[k]] = key;
        reply = gf_coordinator_call(s->c, key, s->call, words, s->call->words_count);
    }
    gf_free(GF_MEMORY_OTHER, exists);
    gf_free(GF_MEMORY_OTHER, words);
    if (reply.size > 0 && !gf_resp_is_null(reply))
        gf_call_reply_with(s->call, reply);
    return !gf_resp_is_null(reply);
}

/* Runs a split command with these keys, and returns its reply's number. */
static int64_t split_as(const struct sequence *s, const char *name, struct gf_bytes *words,
                        uint32_t count)
{
    struct gf_call call = *s->call;
    struct gf_chain chain = {0};
    struct gf_buf reply = {0};
    int64_t number;

    words[0] = gf_bytes_of(name);
    call.command = gf_registry_find(s->c->batch->hold.worker->plugins->registry, words[0]);
    call.words = words;
    call.words_count = count;
    call.is_probe = !(call.command->flags & GF_WRITE);
    call.reply = &chain;
    call.caller.budget = GF_BUDGET_CLIENT;
    gf_calls_split(s->c, &call, 1);
    gf_buf_take_chain(&reply, &chain);
    if (gf_resp_is(gf_buf_bytes(&reply), '-'))
        (void)gf_coordinator_fail(s->c, GF_TXN_NO_MEMORY);
    number = gf_resp_number(gf_buf_bytes(&reply));
    gf_buf_deinit(&reply);
    return number;
}

static bool set_if_none(const struct sequence *s)
{
    uint32_t count = s->call->words_count;
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*words));
    bool has_any;

    for (uint32_t i = 0; i < s->keys->count; i++)
        words[1 + i] = s->words[s->keys->indexes[i]];
    has_any = split_as(s, "EXISTS", words, 1 + s->keys->count) > 0;
    memcpy(words, s->words, count * sizeof(*words));
    if (!has_any)
        (void)split_as(s, "MSET", words, count);
    gf_call_reply_with(s->call, has_any ? GF_BYTES(":0\r\n") : GF_BYTES(":1\r\n"));
    gf_free(GF_MEMORY_OTHER, words);
    return true;
}

static const struct {
    const char *name;
    bool (*run)(const struct sequence *s);
} table[] = {
    {"LMOVE", list_move},     {"BLMOVE", list_move},
    {"RPOPLPUSH", list_move}, {"BRPOPLPUSH", list_move},
    {"SMOVE", set_move},      {"MSETNX", set_if_none},
    {"BLPOP", pop},           {"BRPOP", pop},
    {"LMPOP", pop},           {"BLMPOP", pop},
    {"BZPOPMIN", pop},        {"BZPOPMAX", pop},
    {"ZMPOP", pop},           {"BZMPOP", pop},
};

static void sequence_run(const struct sequence *s, bool (*run)(const struct sequence *s))
{
    struct gf_buf nothing = {0};
    struct gf_wait wait = {0};

    gf_copies_rehearse(s->c, s->call, s->c->wait ? &wait : NULL, &nothing);
    if (gf_resp_is(gf_buf_bytes(&nothing), '-') || !run(s)) {
        if (wait.waits)
            *s->c->wait = wait;
        else
            gf_call_reply_with(s->call, gf_buf_bytes(&nothing));
    }
    gf_buf_deinit(&nothing);
}

bool gf_sequence_run(struct gf_coordinator *c, const struct gf_call *call,
                     const struct gf_keys *keys)
{
    struct sequence s = {c, call, keys, call->words};

    if (gf_bytes_is(call->words[0], "XREAD") || gf_bytes_is(call->words[0], "XREADGROUP")) {
        gf_stream_read(c, call, keys);
        return true;
    }
    for (size_t i = 0; i < GF_COUNT(table); i++) {
        if (gf_bytes_is(call->words[0], table[i].name)) {
            sequence_run(&s, table[i].run);
            return true;
        }
    }
    return false;
}
