/* See group.h. */
#include "shards/services/from_redis/group.h"

#include "core/assert.h"
#include "core/text.h"
#include "modules/row.h"
#include "modules/strict.h"
#include "protocol/parser.h"
#include "shards/base/partitions/keys.h"

/* Readers wait for the keys of a group. A command without keys counts as one key. */
#define GROUP_KEYS_MAX 1024u
#define GROUP_SIZE_MAX (256u << 10)
#define KEY_REPLY_SIZE (1u << 20) /* bytes of the reply that are left free for each key */

/* A transaction is checked for memory once, by the size of its words. So a group takes only one
 * command that may need far more for each so many bytes of maxmemory. */
#define BULKY_MEMORY_SIZE (8u << 20)

enum kind {
    KIND_DROPPED,
    KIND_COMMAND,
    KIND_MULTI,
    KIND_EXEC,
    KIND_APART, /* in no group: it needs more than the keys that it names, or will be refused */
};

struct member {
    enum kind kind;
    uint32_t keys_count;
    bool is_terse; /* its reply is known to hold no value */
    bool is_bulky; /* it may need far more memory than its words */
};

static struct member member_make(enum kind kind, uint32_t keys_count)
{
    return (struct member){.kind = kind, .keys_count = keys_count};
}

static bool is_terse(const struct gf_command *command, const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes name = gf_bytes_of(command->name);

    if (gf_bytes_is(name, "SET")) {
        for (uint32_t i = 3; i < count; i++) {
            if (gf_bytes_is(words[i], "GET"))
                return false;
        }
        return true;
    }
    if (gf_command_has_one_key(command))
        return !(command->key_flags & GF_KEY_ACCESS) || strstr(command->name, "INCR");
    return gf_bytes_is(name, "DEL") || gf_bytes_is(name, "UNLINK");
}

static bool is_bulky(const struct gf_command *command)
{
    static const char *const parts[] = {"SETRANGE", "BIT",    "STORE", "COPY",
                                        "SORT",     "RADIUS", "BF."};

    for (size_t i = 0; i < GF_COUNT(parts); i++) {
        if (strstr(command->name, parts[i]))
            return true;
    }
    return false;
}

static struct member member_of_keys(const struct gf_command *command, const struct gf_bytes *words,
                                    uint32_t count)
{
    struct member member;
    struct gf_keys keys;

    gf_keys_init(&keys, command, words, count);
    member = member_make(keys.count > 0 ? KIND_COMMAND : KIND_APART, keys.count);
    member.is_terse = is_terse(command, words, count);
    member.is_bulky = is_bulky(command);
    gf_keys_deinit(&keys);
    return member;
}

static struct member member_of(const struct gf_translator *translator, struct gf_bytes *words,
                               uint32_t count)
{
    const struct gf_command *command = gf_translator_find(translator, words, count);

    if (!command || !gf_command_arity_ok(command, count))
        return member_make(KIND_APART, 1);
    if (command->traits & GF_BEGINS_TRANSACTION)
        return member_make(KIND_MULTI, 1);
    if (command->traits & GF_RUNS_TRANSACTION)
        return member_make(KIND_EXEC, 1);
    if (command->traits & (GF_SELECTS | GF_PUBLISHES))
        return member_make(KIND_COMMAND, 1);
    if ((command->traits & GF_PINGS) || gf_bytes_is(words[0], "REPLCONF"))
        return member_make(KIND_DROPPED, 1);
    if ((command->flags & (GF_HOME | GF_ALL_KEYS | GF_NO_MULTI)) || gf_command_is_strict(command) ||
        (command->finds_more && command->finds_more(words, count)))
        return member_make(KIND_APART, 1);
    return member_of_keys(command, words, count);
}

static bool command_next(struct gf_parser *parser, struct gf_bytes *rest, struct gf_words *words)
{
    struct gf_parsed parsed;

    words->count = 0;
    if (rest->size == 0 || rest->data[0] != '*' ||
        gf_parser_next(parser, rest->data, rest->size, words, &parsed) != GF_PARSE_REQUEST)
        return false;
    *rest = gf_text_skip(*rest, parsed.size);
    return parsed.words_count > 0;
}

/* A group has one reply, with all the values that LMOVE and its kind answer. */
static bool keys_fit(const struct gf_source_group_limits *limits, uint32_t count,
                     uint32_t values_count)
{
    return count <= GROUP_KEYS_MAX &&
           (limits->reply_size_max == 0 || values_count <= limits->reply_size_max / KEY_REPLY_SIZE);
}

size_t gf_source_group_size(const struct gf_translator *translator,
                            const struct gf_source_group_limits *limits, struct gf_bytes stream)
{
    struct gf_bytes rest = gf_text_head(stream, GROUP_SIZE_MAX);
    uint32_t keys_count = 0, values_count = 0, bulky_count = 0, commits_count = 0;
    bool is_in_transaction = false;
    struct gf_words words = {0};
    struct gf_parser parser;
    size_t size = 0;

    GF_ASSERT(!translator->is_in_transaction);
    gf_parser_init(&parser, limits->parser);
    parser.authenticated = true;
    while (command_next(&parser, &rest, &words)) {
        struct member member = member_of(translator, words.items, words.count);
        enum kind misplaced = is_in_transaction ? KIND_MULTI : KIND_EXEC;

        keys_count += member.keys_count;
        values_count += member.is_terse ? 0 : member.keys_count;
        if (member.kind == KIND_APART || member.kind == misplaced ||
            !keys_fit(limits, keys_count, values_count))
            break;
        if (member.is_bulky && limits->maxmemory != 0 &&
            ++bulky_count > limits->maxmemory / BULKY_MEMORY_SIZE)
            break;
        if (member.kind == KIND_DROPPED && size == 0 && !is_in_transaction)
            break;
        if (member.kind == KIND_MULTI || member.kind == KIND_EXEC)
            is_in_transaction = member.kind == KIND_MULTI;
        if (member.kind != KIND_DROPPED && !is_in_transaction) {
            commits_count++;
            size = (size_t)(rest.data - stream.data);
        }
    }
    gf_parser_deinit(&parser);
    gf_words_deinit(&words);
    return commits_count > 1 ? size : 0;
}
