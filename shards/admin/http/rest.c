/* See rest.h. */
#include "shards/admin/http/rest.h"

#include <ctype.h>
#include <stdio.h>

#include "core/text.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "protocol/json/reader.h"
#include "shards/admin/http/result.h"
#include "shards/worker.h"

/* By gf_registry_row_name, which is unique, and the same for a renamed command. */
static const char *const needing_connection[] = {
    "auth",       "hello",       "reset",        "quit",         "multi",        "exec",
    "discard",    "watch",       "unwatch",      "monitor",      "subscribe",    "psubscribe",
    "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe", "client|reply", "client|tracking",
    "sync",       "psync",       "replconf",
};

/* The first mistake is the one that is told. */
static void refuse(struct gf_http_call *call, const char *why)
{
    if (!gf_http_response_has_failed(&call->response))
        gf_http_response_fail(&call->response, 400, gf_bytes_of(why));
}

/* Of the unfinished command; NULL if it is unknown. */
static const struct gf_command *row_find(const struct gf_registry *registry,
                                         const struct gf_http_batch *batch)
{
    const struct gf_command *row = gf_registry_find_public(registry, gf_http_batch_word(batch, 0));
    const struct gf_command *container;
    struct gf_bytes words[2];

    if (!row || batch->words_count == 1)
        return row;
    words[0] = gf_bytes_of(row->name);
    words[1] = gf_http_batch_word(batch, 1);
    return gf_registry_find_words(registry, words, 2, &container);
}

static void command_end(struct gf_http_call *call)
{
    const struct gf_registry *registry = call->worker->plugins->registry;
    const struct gf_command *row = row_find(registry, &call->batch);
    char name[64], why[128];

    gf_http_batch_end_command(&call->batch);
    if (!row || (row->flags & (GF_READ | GF_WRITE)))
        return;
    call->changes_session |= !(row->traits & (GF_RUNS_SCRIPT | GF_PUBLISHES | GF_PINGS));
    gf_registry_row_name(registry, gf_registry_row_id(registry, row), name);
    for (size_t i = 0; i < GF_COUNT(needing_connection); i++) {
        if (strcmp(name, needing_connection[i]) != 0)
            continue;
        snprintf(why, sizeof(why), "ERR '%s' is not available over REST", name);
        refuse(call, why);
    }
}

/* ---- JSON ------------------------------------------------------------------------------------ */

/* In UTF-8, a character from U+0080 to U+00FF has two bytes, of which the first is C2 or C3. */
static void latin1_add(struct gf_http_call *call)
{
    struct gf_buf word = {0};
    size_t size = 0;

    if (gf_buf_try_reserve(&word, call->reader.size + 1) != GF_OK) {
        call->batch.has_failed = true;
        call->batch.words_count++;
        return;
    }
    gf_json_read_copy(&call->reader, word.data);
    for (size_t i = 0; i < call->reader.size; i++) {
        uint8_t byte = (uint8_t)word.data[i];

        if ((byte & 0xfe) == 0xc2 && i + 1 < call->reader.size)
            byte = (uint8_t)(byte << 6 | ((uint8_t)word.data[++i] & 0x3f));
        else if (byte >= 0x80)
            refuse(call, "ERR with ?latin1, no character may be above U+00FF");
        word.data[size++] = (char)byte;
    }
    gf_http_batch_add_word(&call->batch, (struct gf_bytes){word.data, size});
    gf_buf_deinit(&word);
}

/* Returns whether the token fits a body whose words are inside `depth` arrays. */
static bool token_take(struct gf_http_call *call, enum gf_json_token token, uint32_t depth)
{
    if (token == GF_JSON_ARRAY_BEGIN)
        return call->reader.depth <= depth;
    if (token == GF_JSON_ARRAY_END) {
        if (call->batch.words_count == 0)
            return call->reader.depth + 1u < depth;
        command_end(call);
        return true;
    }
    if (token < GF_JSON_STRING || token == GF_JSON_NULL || call->reader.depth != depth)
        return false;
    if (gf_bytes_is(call->request.query, "latin1"))
        latin1_add(call);
    else
        gf_http_batch_add_json(&call->batch, &call->reader);
    return true;
}

static void shape_refuse(struct gf_http_call *call, bool has_several)
{
    char why[160];

    snprintf(why, sizeof(why),
             "ERR expected a JSON array of %sstrings, numbers or booleans; see byte %zu",
             has_several ? "arrays of " : "", call->request.body.size - call->reader.rest.size);
    refuse(call, why);
}

/* Reads the next slice. */
static void body_read(struct gf_http_call *call, bool has_several)
{
    struct gf_json_reader *reader = &call->reader;
    size_t size_before;

    if (!call->is_unfinished) {
        gf_http_result_check_format(call);
        reader->rest = gf_buf_bytes(&call->request.body);
    }
    size_before = reader->rest.size;
    do {
        enum gf_json_token token = gf_json_read(reader);

        if (token != GF_JSON_END && !token_take(call, token, has_several ? 2 : 1))
            shape_refuse(call, has_several);
        call->is_unfinished = token != GF_JSON_END && !gf_http_response_has_failed(&call->response);
    } while (call->is_unfinished && size_before - reader->rest.size < GF_HTTP_SLICE_SIZE);
}

void gf_http_rest_ask_one(struct gf_http_call *call)
{
    body_read(call, false);
}

void gf_http_rest_ask_pipeline(struct gf_http_call *call)
{
    body_read(call, true);
}

void gf_http_rest_ask_transaction(struct gf_http_call *call)
{
    body_read(call, true);
    if (!call->is_unfinished)
        gf_http_batch_add_command(&call->batch, "EXEC");
}

/* ---- the URL --------------------------------------------------------------------------------- */

/* `plus` is what a + stands for. As in browsers, a % without two hex digits stands for itself. */
static void word_decode(struct gf_http_call *call, struct gf_bytes text, char plus)
{
    char word[GF_HTTP_HEAD_SIZE_MAX];
    size_t size = 0;

    for (const char *at = text.data, *end = at + text.size; at < end; at++) {
        if (*at == '%' && end - at > 2 && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2])) {
            word[size++] = (char)(gf_text_hex_value(at[1]) * 16 + gf_text_hex_value(at[2]));
            at += 2;
        } else {
            word[size++] = (char)(*at == '+' ? plus : *at);
        }
    }
    gf_http_batch_add_word(&call->batch, (struct gf_bytes){.data = word, .size = size});
}

void gf_http_rest_add_path(struct gf_http_call *call)
{
    struct gf_bytes rest = gf_text_skip(call->request.path, 1);

    do
        word_decode(call, gf_text_cut(&rest, '/'), '+');
    while (rest.size > 0);
}

static void query_add(struct gf_http_call *call)
{
    for (struct gf_bytes rest = call->request.query; rest.size > 0;) {
        struct gf_bytes pair = gf_text_cut(&rest, '&');
        bool has_value = gf_text_has_any(pair, GF_BYTES("="));
        struct gf_bytes name = gf_text_cut(&pair, '=');

        if (gf_bytes_is(name, "_token")) /* or the password might be stored as a value */
            refuse(call, "ERR the token belongs in the Authorization header only");
        word_decode(call, name, ' ');
        if (has_value)
            word_decode(call, pair, ' ');
    }
}

void gf_http_rest_ask_path(struct gf_http_call *call)
{
    gf_http_result_check_format(call);
    gf_http_rest_add_path(call);
    if (call->request.body.size > 0)
        gf_http_batch_add_word(&call->batch, gf_buf_bytes(&call->request.body));
    query_add(call);
    command_end(call);
}
