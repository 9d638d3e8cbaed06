/* Any bytes from the server that REPLICAOF follows: as its snapshot, its stream, and its slots.
 *
 * They are refused, or whole commands come out. The size of the window does not change the verdict
 * on a snapshot, and one that has passed the check can be loaded. A group ends behind a whole
 * command, and outside of a transaction.
 */
#include "fuzz/fuzz.h"

#include <stdlib.h>

#include "core/error.h"
#include "core/text.h"
#include "modules/builtin/builtin.h"
#include "modules/registry.h"
#include "protocol/parser.h"
#include "protocol/rdb/indexes.h"
#include "shards/services/from_redis/group.h"
#include "shards/services/from_redis/primaries.h"
#include "shards/services/from_redis/snapshot.h"
#include "shards/services/from_redis/translate.h"

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("\372\016repl-stream-db\300\003\376\001\374\237\206\001\0\0\0\0\0\0\001k\001v"),
    GF_BYTES("\0\001k\303\004\011\000a\300\000\0\001s\024a text of two pieces\365\001f"),
    GF_BYTES("\001\001l\003\006apples\005pears\005plums\004\001h\001\001f\001v"),
    GF_BYTES("\021\001z\014\014\0\0\0\002\0\201m\002\005\001\377\367\005\002\001\0"),
    GF_BYTES("\017\001x\0\0\005\0\001\001g\005\0\0\0"),
    GF_BYTES("\367\201\176\337\342\235\327\261\320\31\2\1\2\1\5\2i\0\2A\133\2\2\5\2t\0\2\1\5\2p"
             "\0\2\1\2\0\2\0\2\0\4\0\0\0\0\0\0\0\100\5\2g\0\2\0\2\10\2\0\2\0\2\1\5\1x\5\5HASH\0"
             "\2\1\5\1\0\2\1\5\2f\0\2\0\2\0\2\0\4\0\0\0\0\0\0\360\77\2\0\2\0\2\1\5\1s\2\2\5\2a\0"
             "\2\2\5\2g\0\5\2h\0\5\2b\0\2\1\5\2g\0\2\0\2\1\5\2x\0\0"),
    GF_BYTES("\367\201\176\337\342\235\327\261\320\34\2\1\2\1\5\2v\0\2\100S\2\2\5\2h\0\2\0\2\20"
             "\2\0\2\0\2\20\2\2\2\1\2\0\2\0\2\4\2\2\2\0\2\10\2\62\2\24\4\0\0\0\0\0\0\340\77\2\0"
             "\2\0\2\1\5\2f\0\2\0\2\20\2\0\2\0\2\30\2\0\2\1\2\3\2\1\2\0\5\5HASH\0\2\1\5\1\0\2\0"
             "\2\0\2\0\2\0\4\0\0\0\0\0\0\360\77\2\0\2\0\2\0\2\0\0"),
    GF_BYTES("_FT._CREATEIFNX i SCHEMA a TAG\nFT._DROPIFX i KEEPDOCS\nFT.DROPINDEX i DD\n"),
    GF_BYTES("SET k v IFEQ ex EX 5\nSETEX k 9223372036854775807 v\nEXPIRE k 5 NX\n"),
    GF_BYTES("MSETEX 1 k v PX 5\nHSETEX h FIELDS 1 f v EX 5\nRESTORE k 5 x REPLACE\n"),
    GF_BYTES("HPEXPIRE h 5 FIELDS 1 f\nGETEX k PX 1\nPING\nREPLCONF GETACK *\nFLUSHALL\n"),
    GF_BYTES("XADD x IDMP p i MAXLEN = 5 LIMIT 3 1-1 LIMIT v\nXTRIM x MINID 5 LIMIT 1\n"),
    GF_BYTES("JSON.MSET a $ 1 b $.c.d 2\nJSON.DEL a $.b\n"),
    GF_BYTES(
        "MULTI\nINCR a\nEXEC\nPING\nMULTI\nSELECT 1\nJSON.MSET a $.b 1\nEXEC\nMULTI\nDEL a b\n"),
    GF_BYTES("MSET a 1 b 2\nZUNIONSTORE z 2 a b\nPUBLISH c m\nSORT a BY w* STORE b\nRENAME a b\n"),
    GF_BYTES("*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n$3\r\n::1\r\n:7000\r\n$2\r\nid\r\n"),
    {0},
};

static const struct gf_parser_limits limits = GF_PARSER_LIMITS_DEFAULT;
static struct gf_registry *registry;
static struct gf_buf file, command;

static bool request_next(struct gf_bytes *rest, struct gf_words *words)
{
    struct gf_parsed parsed = {0};
    struct gf_parser parser;

    gf_parser_init(&parser, &limits);
    parser.authenticated = true;
    words->count = 0;
    (void)gf_parser_next(&parser, rest->data, rest->size, words, &parsed);
    gf_parser_deinit(&parser);
    *rest = gf_text_skip(*rest, parsed.size);
    return parsed.words_count > 0;
}

static void sink_add(struct gf_sink *sink, struct gf_bytes bytes)
{
    (void)sink;
    gf_buf_add(&command, bytes);
}

static void sink_end(struct gf_sink *sink, struct gf_bytes name, struct gf_bytes key)
{
    struct gf_bytes rest = gf_buf_bytes(&command);
    struct gf_words words = {0};
    bool is_whole = request_next(&rest, &words);

    (void)sink;
    GF_ASSERT(is_whole && rest.size == 0 && name.size > 0);
    GF_ASSERT(words.count == 1 || gf_bytes_equal(words.items[1], key));
    gf_words_deinit(&words);
    gf_buf_deinit(&command);
}

/* No change of an index deletes documents. */
static void index_change(struct gf_rdb_index_visitor *visitor, const struct gf_bytes *words,
                         uint32_t count)
{
    (void)visitor;
    GF_ASSERT(count > 1 || gf_bytes_is(words[0], "FT._DROPALL"));
    GF_ASSERT(!gf_bytes_is(words[0], count > 2 ? "FT.DROPINDEX" : "FT.DROP"));
    gf_sink_command(&(struct gf_sink){.add = sink_add, .end = sink_end}, words, count);
}

static void index_loss(struct gf_rdb_index_visitor *visitor, struct gf_bytes what, const char *why)
{
    (void)visitor;
    GF_ASSERT(what.data && why[0]);
}

static struct gf_rdb_index_visitor indexes = {.request = index_change, .loss = index_loss};

static bool file_read(struct gf_source_snapshot *snapshot, uint64_t position, size_t size,
                      struct gf_buf *to)
{
    GF_ASSERT(position + size <= snapshot->size);
    gf_buf_add(to, (struct gf_bytes){.data = file.data + position, .size = size});
    return true;
}

/* Returns its number of keys; or -1. */
static int64_t snapshot_read(size_t piece_size, struct gf_sink *sink)
{
    struct gf_source_snapshot snapshot = {.size = file.size,
                                          .read = file_read,
                                          .piece_size = piece_size,
                                          .indexes = &indexes,
                                          .databases = 16,
                                          .bulk_size_max = 1u << 20};

    if (!gf_source_snapshot_read(&snapshot, sink))
        return -1;
    return (int64_t)(snapshot.keys_checked + snapshot.keys_loaded);
}

/* Only arrays are grouped, and few of those survive a mutation. */
static void arrays_add(struct gf_buf *to, struct gf_bytes rest)
{
    struct gf_sink sink = {.add = sink_add};
    struct gf_words words = {0};

    while (request_next(&rest, &words)) {
        gf_sink_header(&sink, '*', words.count);
        for (uint32_t i = 0; i < words.count; i++)
            gf_sink_word(&sink, words.items[i]);
    }
    gf_buf_add(to, gf_buf_bytes(&command));
    gf_buf_add(to, rest);
    gf_buf_deinit(&command);
    gf_words_deinit(&words);
}

static void group_check(struct gf_translator translator, struct gf_bytes stream)
{
    struct gf_source_group_limits group_limits = {.parser = &limits,
                                                  .reply_size_max = (stream.size % 16) << 20};
    size_t size = gf_source_group_size(&translator, &group_limits, stream);
    struct gf_bytes rest = gf_text_head(stream, size);
    struct gf_words words = {0};

    translator.is_in_group = true;
    while (request_next(&rest, &words))
        (void)gf_translate(&translator, words.items, words.count);
    GF_ASSERT(size <= stream.size && rest.size == 0 && !translator.is_in_transaction);
    gf_words_deinit(&words);
}

static void stream_read(struct gf_translator *translator, struct gf_bytes rest)
{
    struct gf_words words = {0};

    for (struct gf_bytes from = rest; request_next(&rest, &words); from = rest) {
        if (!translator->is_in_group && !translator->is_in_transaction)
            group_check(*translator, from);
        (void)gf_translate(translator, words.items, words.count);
    }
    gf_words_deinit(&words);
}

static void registry_end(void)
{
    gf_registry_destroy(registry);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = size > 0 ? (const char *)data : "", .size = size};
    struct gf_sink sink = {.add = sink_add, .end = sink_end};
    struct gf_translator translator = {.sink = &sink,
                                       .indexes = &indexes,
                                       .now_ms = 1000,
                                       .is_one_of_several = size % 2,
                                       .keeps_empty_documents = true};
    struct gf_primaries primaries;
    char why[256];

    if (!registry && gf_registry_create(NULL, 0, &registry, why, sizeof(why)) == GF_OK)
        atexit(registry_end);
    gf_buf_add_text(&file, "REDIS0014");
    gf_buf_add(&file, input);
    gf_buf_add(&file, GF_BYTES("\377\0\0\0\0\0\0\0\0"));
    GF_ASSERT(snapshot_read(file.size, NULL) == snapshot_read(16, &sink));
    gf_buf_deinit(&file);

    translator.registry = registry;
    arrays_add(&file, input);
    stream_read(&translator, gf_buf_bytes(&file));
    gf_buf_deinit(&file);

    if (gf_primaries_parse(input, &(struct gf_source_address){"::1", 1}, &primaries))
        GF_ASSERT(primaries.count > 0 && primaries.addresses[0].port != 0);
    return 0;
}
