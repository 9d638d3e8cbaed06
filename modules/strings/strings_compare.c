/* Comparing a string before a write; DIGEST, DELEX and DELIFEQ. */
#include "modules/strings/strings_compare.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/hash_paced.h"
#include "modules/strings/strings.h"

#define DIGEST_SIZE 16
#define PIECE_SIZE 16384u /* bytes compared between two pauses */

static void digest_format(struct gf_exec *x, struct gf_bytes bytes, char text[DIGEST_SIZE + 1])
{
    snprintf(text, DIGEST_SIZE + 1, "%016" PRIx64, gf_hash64_paced(&x->pace, bytes));
}

static bool has_digest(struct gf_exec *x, struct gf_bytes bytes, struct gf_bytes match)
{
    char text[DIGEST_SIZE + 1];

    digest_format(x, bytes, text);
    return gf_bytes_is(match, text);
}

static bool has_bytes(struct gf_exec *x, struct gf_bytes bytes, struct gf_bytes match)
{
    if (bytes.size != match.size)
        return false;
    for (size_t at = 0; at < bytes.size; at += PIECE_SIZE) {
        size_t size = bytes.size - at < PIECE_SIZE ? bytes.size - at : PIECE_SIZE;

        if (memcmp(bytes.data + at, match.data + at, size) != 0)
            return false;
        gf_exec_pause(x, (uint32_t)size / GF_PACE_STEP_SIZE);
    }
    return true;
}

bool gf_string_compare(struct gf_exec *x, const struct gf_string_options *options,
                       const struct gf_object *object, bool *ret_holds)
{
    bool wants_equal = (options->given & (GF_STRING_IFEQ | GF_STRING_IFDEQ)) != 0;
    bool by_digest = (options->given & (GF_STRING_IFDEQ | GF_STRING_IFDNE)) != 0;
    char number[GF_I64_TEXT_MAX];
    struct gf_bytes bytes;

    if (object == NULL) {
        *ret_holds = !wants_equal;
        return true;
    }
    if (!gf_string_check(x, object))
        return false;
    if (by_digest && options->match.size != DIGEST_SIZE) {
        gf_reply_error(x->reply, GF_MSG_DIGEST_SIZE);
        return false;
    }
    bytes = gf_string_bytes(object, number);
    if (gf_string_is_long(x, bytes.size))
        return false;
    *ret_holds = (by_digest ? has_digest : has_bytes)(x, bytes, options->match) == wants_equal;
    return true;
}

static void digest(struct gf_exec *x)
{
    char number[GF_I64_TEXT_MAX];
    char text[DIGEST_SIZE + 1];
    struct gf_object *object;
    struct gf_bytes bytes;

    if (!gf_string_find(x, x->args->words[1], &object))
        return;
    if (object == NULL) {
        gf_reply_null(x->reply);
        return;
    }
    bytes = gf_string_bytes(object, number);
    if (gf_string_is_long(x, bytes.size))
        return;
    digest_format(x, bytes, text);
    gf_reply_bulk_text(x->reply, text);
}

/* `object` is what the key holds; NULL removes nothing. */
static void remove_and_answer(struct gf_exec *x, struct gf_object *object)
{
    gf_reply_int(x->reply, object != NULL);
    if (object == NULL)
        return;
    gf_keyspace_remove(x->keyspace, x->key_hash, object);
    gf_exec_changed(x, x->db, x->args->words[1], GF_EVENT_GENERIC, "del");
}

/* The last word is what the key is compared with. */
static void remove_if(struct gf_exec *x, struct gf_object *object, uint32_t condition)
{
    struct gf_string_options options = {.given = condition,
                                        .match = x->args->words[x->args->count - 1]};
    bool holds;

    if (gf_string_compare(x, &options, object, &holds))
        remove_and_answer(x, holds ? object : NULL);
}

static void delifeq(struct gf_exec *x)
{
    struct gf_object *object;

    if (gf_string_find(x, x->args->words[1], &object))
        remove_if(x, object, GF_STRING_IFEQ);
}

static void delex_with_condition(struct gf_exec *x, struct gf_bytes key)
{
    struct gf_object *object = gf_keyspace_find(x->keyspace, x->key_hash, key, x->now_ms);
    uint32_t condition = gf_string_option_of(x->args->words[2]) & GF_STRING_COMPARES;

    gf_exec_answered(x, key, object != NULL);
    if (object == NULL)
        gf_reply_int(x->reply, 0);
    else if (gf_object_type(object) != GF_TYPE_STRING)
        gf_reply_error(x->reply, GF_MSG_DELEX_TYPE);
    else if (condition == 0)
        gf_reply_error(x->reply, GF_MSG_DELEX_CONDITION);
    else
        remove_if(x, object, condition);
}

static void delex(struct gf_exec *x)
{
    struct gf_bytes key = x->args->words[1];

    if (x->args->count == 2)
        remove_and_answer(x, gf_keyspace_peek(x->keyspace, x->key_hash, key, x->now_ms));
    else if (x->args->count == 4)
        delex_with_condition(x, key);
    else
        gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, "delex", "");
}

static uint32_t delex_key_flags(const struct gf_bytes *words, uint32_t count)
{
    bool compares = count > 2 && (gf_string_option_of(words[2]) & GF_STRING_COMPARES) != 0;

    return (compares ? GF_KEY_RW : GF_KEY_RM) | GF_KEY_DELETE;
}

/* clang-format off */

static const struct gf_command commands[] = {
    {
        .name = "DIGEST", .run = digest, .flags = GF_READ | GF_FAST | GF_SLICED, .arity = 2,
        .more_flags = GF_REPLACEABLE,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .since = "8.4.0", .group = "string", .complexity = "O(N), N = bytes of the value",
        .summary = "The XXH3 hash of a value, for IFDEQ and IFDNE.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}),
    },
    {
        .name = "DELEX", .run = delex, .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = -2,
        .more_flags = GF_REPLACEABLE,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_DELETE | GF_KEY_VARIABLE, .find_key_flags = delex_key_flags,
        .since = "8.4.0", .group = "string", .complexity = "O(N), N = bytes compared",
        .summary = "Removes a key if its value or digest meets a condition.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(GF_STRING_ARGS_COMPARE(NULL))}),
    },
    {
        .name = "DELIFEQ", .run = delifeq, .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = 3,
        .more_flags = GF_REPLACEABLE,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RM | GF_KEY_DELETE,
        .since = "9.0.0", .group = "string", .complexity = "O(N), N = bytes compared",
        .summary = "Removes a key if it holds this value.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "value", .type = GF_ARG_STRING}),
    },
};

/* clang-format on */

const struct gf_module gf_string_compare_module = {
    .abi = GF_MODULE_ABI,
    .name = "strings_compare",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
