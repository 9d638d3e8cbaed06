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

/* In a spread cache, a command costs more in a transaction than alone, and a stall waits for no
 * disk. So a group takes only so many commands to save one stall. */
#define CACHE_GAP_MAX 32u

enum kind {
    KIND_PLAIN, /* it cannot fail, so the next command need not wait for its reply */
    KIND_STALLS,
    KIND_SESSION, /* it stalls too; but in a spread cache, that costs less than a transaction */
    KIND_MULTI,
    KIND_EXEC,
    KIND_APART, /* in no group: it needs more than the keys that it names, or will be refused */
};

struct member {
    enum kind kind;
    uint32_t keys_count;
    bool is_terse; /* its reply is known to hold no value */
};

static struct member member_make(enum kind kind, uint32_t keys_count)
{
    return (struct member){.kind = kind, .keys_count = keys_count};
}

static struct member member_of_keys(const struct gf_command *command, const struct gf_bytes *words,
                                    uint32_t count)
{
    struct member member;
    struct gf_keys keys;

    gf_keys_init(&keys, command, words, count);
    member = member_make(keys.count > 0 ? KIND_STALLS : KIND_APART, keys.count);
    gf_keys_deinit(&keys);
    return member;
}

/* These forms take a key in any state, so only a lack of room can refuse them. */
static bool cannot_fail(const struct gf_command *command, const struct gf_bytes *words,
                        uint32_t count)
{
    struct gf_bytes name = gf_bytes_of(command->name);
    int64_t time_ms;

    if (count == 2)
        return gf_bytes_is(name, "DEL") || gf_bytes_is(name, "UNLINK");
    if (count == 3 && gf_bytes_is(name, "SET"))
        return true;
    if ((count == 5 && gf_bytes_is(name, "SET") && gf_bytes_is(words[3], "PXAT")) ||
        (count == 3 && gf_bytes_is(name, "PEXPIREAT")))
        return gf_bytes_parse_i64(words[count - 1], &time_ms) && time_ms > 0;
    return false;
}

static struct member member_of_key(const struct gf_command *command, const struct gf_bytes *words,
                                   uint32_t count)
{
    bool is_plain = cannot_fail(command, words, count);

    return (struct member){.kind = is_plain ? KIND_PLAIN : KIND_STALLS,
                           .keys_count = 1,
                           .is_terse = is_plain || !(command->key_flags & GF_KEY_ACCESS) ||
                                       strstr(command->name, "INCR")};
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
    if (command->traits & GF_SELECTS)
        return member_make(KIND_STALLS, 1);
    if (command->traits & GF_PUBLISHES)
        return member_make(KIND_SESSION, 1);
    if ((command->traits & GF_PINGS) || gf_bytes_is(words[0], "REPLCONF"))
        return member_make(KIND_PLAIN, 1); /* they are dropped */
    if ((command->flags & (GF_HOME | GF_ALL_KEYS | GF_NO_MULTI)) || gf_command_is_strict(command) ||
        (command->finds_more && command->finds_more(words, count)))
        return member_make(KIND_APART, 1);
    if (gf_command_has_one_key(command))
        return member_of_key(command, words, count);
    return member_of_keys(command, words, count);
}

struct gf_source_traits gf_source_traits_of(const struct gf_translator *translator,
                                            struct gf_bytes *words, uint32_t count)
{
    enum kind kind = count > 0 ? member_of(translator, words, count).kind : KIND_PLAIN;

    return (struct gf_source_traits){
        .may_begin_group = kind == KIND_STALLS || kind == KIND_SESSION || kind == KIND_MULTI,
        .needs_own_batch = kind != KIND_PLAIN && kind != KIND_SESSION,
    };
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
    uint32_t gap_max = limits->is_cache ? CACHE_GAP_MAX : GROUP_KEYS_MAX;
    uint32_t keys_count = 0, values_count = 0, stalls_count = 0, gap = 0;
    bool is_in_transaction = false;
    struct gf_words words = {0};
    struct gf_parser parser;
    size_t size = 0;

    GF_ASSERT(!translator->is_in_transaction);
    gf_parser_init(&parser, limits->parser);
    parser.authenticated = true;
    while (gap++ < gap_max && command_next(&parser, &rest, &words)) {
        struct member member = member_of(translator, words.items, words.count);
        enum kind misplaced = is_in_transaction ? KIND_MULTI : KIND_EXEC;

        keys_count += member.keys_count;
        values_count += member.is_terse ? 0 : member.keys_count;
        if (member.kind == KIND_APART || member.kind == misplaced ||
            !keys_fit(limits, keys_count, values_count))
            break;
        if (member.kind == KIND_SESSION && limits->is_cache && !is_in_transaction) {
            if (size == 0)
                break;
            continue;
        }
        if (member.kind == KIND_MULTI || member.kind == KIND_EXEC)
            is_in_transaction = member.kind == KIND_MULTI;
        if (member.kind != KIND_PLAIN && !is_in_transaction) {
            stalls_count++;
            gap = 0;
            size = (size_t)(rest.data - stream.data);
        }
    }
    gf_parser_deinit(&parser);
    gf_words_deinit(&words);
    return stalls_count > 1 ? size : 0;
}
