/* Any bytes as the records of an RDB file: they are refused, or what comes out are requests, and a
 * reader that only checks says the same.
 *
 * The header and the end are made around the input, without a checksum. The value of the first key
 * is also given to RESTORE, which refuses it or makes a value that every command can use.
 */
#include "fuzz/fuzz.h"

#include <stdlib.h>

#include "core/assert.h"
#include "protocol/parser.h"
#include "protocol/rdb/value_requests.h"
#include "protocol/rdb/values.h"
#include "support/exec_reload.h"

/* One key in each form, then records that are no keys. */
const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("\007\001k\201E\342R\070\337\221,\002\005\013{\042a\042:["
             "\061.\065]}\002\000\000"),
    GF_BYTES("\007\001k\201E\342R\070\337\221,\004\005\024\242aa\071\003\347"
             "ab\203\371\074\000\366\330UD\000\000\200\077\000"),
    GF_BYTES("\007\001k\201\060\026\345\242\211\276\370\004\002\003\002\002\002\005\002\002"
             "\002\002\004\232\231\231\231\231\231\251\077\002\005\004J\367\324\236\336\360"
             "\030\100\002\100\100\002\000\005\010\000D\040\214\020\022\000\040\002\002\002"
             "\004\004\232\231\231\231\231\231\231\077\002\006\004\013\330\037x\060\266\036"
             "\100\002\100\100\002\000\005\010\060\000\000\006\000\200\001\000\002\001\000"),
    GF_BYTES("\007\001k\201\266\270\236\267\052\136\320\002\002\001\005\003Ab\000\004\000\000"
             "\000\000\000\000\370\077\005\002p\000\002\000\000"),
    GF_BYTES("\034\001a\004\001\002\000\000\001s\001\001\377\377\377\377\377\377\377\377"
             "\005\002\000\000\000\000\000\000\370\077\101\054\003\001t"),
    GF_BYTES("\000\001k\001v"),
    GF_BYTES("\000\001k\300\205"),
    GF_BYTES("\000\001k\302\001\002\003\200"),
    GF_BYTES("\000\001k\303\004\011\000a\300\000"),
    GF_BYTES("\001\001l\002\001a\001b"),
    GF_BYTES("\002\001s\001\001a"),
    GF_BYTES("\003\001z\002\001m\0011\001n\377"),
    GF_BYTES("\004\001h\001\001f\001v"),
    GF_BYTES("\005\001z\001\001m\000\000\000\000\000\000\370\077"),
    GF_BYTES("\007\001m\201\020\000\000\000\000\000\000\000\002\007\003abcd\005\001x\000"),
    GF_BYTES("\011\001h\011\001\001f\001\002v\077\077\377"),
    GF_BYTES("\012\001l\031\031\000\000\000\023\000\000\000\004\000\000\362\002\300\324\376"
             "\004\001x\003\360p\021\001\377"),
    GF_BYTES("\013\001s\014\002\000\000\000\002\000\000\000\376\377\001\000"),
    GF_BYTES("\014\001z\020\020\000\000\000\015\000\000\000\002\000\000\001m\003\362\377"),
    GF_BYTES("\015\001h\021\021\000\000\000\015\000\000\000\002\000\000\001f\003\001v\377"),
    GF_BYTES("\016\001l\001\015\015\000\000\000\012\000\000\000\001\000\000\362\377"),
    GF_BYTES("\020\001h\014\014\000\000\000\002\000\201f\002\005\001\377"),
    GF_BYTES("\021\001z\014\014\000\000\000\002\000\201m\002\005\001\377"),
    GF_BYTES("\022\001l\002\001\005plain\002\014\014\000\000\000\002\000\201f\002\005\001"
             "\377"),
    GF_BYTES("\024\001s\014\014\000\000\000\002\000\201f\002\005\001\377"),
    GF_BYTES("\017\001x\001\020\000\000\000\000\000\000\003\350\000\000\000\000\000\000\000"
             "\001@AA\000\000\000\031\000\002\001\001\001\002\001\201a\002\201b\002\000\001"
             "\002\001\000\001\000\001\2011\002\2012\002\005\001\003\001\000\001\005\001\201"
             "g\002\201g\002\005\001\000\001\001\001\001\001\001\001\201c\002\2013\002\006"
             "\001\377\002C\351\002\001\001gC\350\001\002\000\000\000\000\000\000\003\350"
             "\000\000\000\000\000\000\000\001\005\000\000\000\000\000\000\000\003\000\000"
             "\000\000\000\000\003\350\000\000\000\000\000\000\000\007\005\000\000\000\000"
             "\000\000\000\001\001\003ann\005\000\000\000\000\000\000\000\001\000\000\000"
             "\000\000\000\003\350\000\000\000\000\000\000\000\001"),
    GF_BYTES("\023\001x\001\020\000\000\000\000\000\000\003\350\000\000\000\000\000\000\000"
             "\001@AA\000\000\000\031\000\002\001\001\001\002\001\201a\002\201b\002\000\001"
             "\002\001\000\001\000\001\2011\002\2012\002\005\001\003\001\000\001\005\001\201"
             "g\002\201g\002\005\001\000\001\001\001\001\001\001\001\201c\002\2013\002\006"
             "\001\377\002C\351\002C\350\001\000\000\003\001\001gC\350\001\001\002\000\000"
             "\000\000\000\000\003\350\000\000\000\000\000\000\000\001\005\000\000\000\000"
             "\000\000\000\003\000\000\000\000\000\000\003\350\000\000\000\000\000\000\000"
             "\007\005\000\000\000\000\000\000\000\001\001\003ann\005\000\000\000\000\000"
             "\000\000\001\000\000\000\000\000\000\003\350\000\000\000\000\000\000\000\001"),
    GF_BYTES("\025\001x\001\020\000\000\000\000\000\000\003\350\000\000\000\000\000\000\000"
             "\001@AA\000\000\000\031\000\002\001\001\001\002\001\201a\002\201b\002\000\001"
             "\002\001\000\001\000\001\2011\002\2012\002\005\001\003\001\000\001\005\001\201"
             "g\002\201g\002\005\001\000\001\001\001\001\001\001\001\201c\002\2013\002\006"
             "\001\377\002C\351\002C\350\001\000\000\003\001\001gC\350\001\001\002\000\000"
             "\000\000\000\000\003\350\000\000\000\000\000\000\000\001\005\000\000\000\000"
             "\000\000\000\003\000\000\000\000\000\000\003\350\000\000\000\000\000\000\000"
             "\007\005\000\000\000\000\000\000\000\001\001\003ann\005\000\000\000\000\000"
             "\000\000\005\000\000\000\000\000\000\000\001\000\000\000\000\000\000\003\350"
             "\000\000\000\000\000\000\000\001"),
    GF_BYTES("\372\011redis-ver\0017\376\003\373\002\001\364\001\001\001"),
    GF_BYTES("\374\237\206\001\000\000\000\000\000\370\005\371\007"),
    GF_BYTES("\375\005\000\000\000"),
    GF_BYTES("\365\001f\367\005\002\001\000"),
    GF_BYTES("\026\001h\002\001f\001v\377\377\377\377\377\377\377\377"
             "\001g\001w\005\000\000\000\000\000\000\000"),
    GF_BYTES("\030\001h\000\000\000\000\000\010\000\000\002\000\001f\001v\005\001g\001w"),
    GF_BYTES("\031\001h\005\000\000\000\000\000\000\000\025\025\000\000\000\006\000"
             "\201f\002\001\001\005\001\201g\002\002\001\000\001\377"),
    GF_BYTES("\033\001x\0\0\005\0\0\0\0\0\001\001\001g\005\0\001"
             "\001\0\0\0\0\0\0\0\005\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\001\0"
             "\001\0\0\0\0\0\0\0\005\0\0\0\0\0\0\0\0\011\011\001\001p\001\001i\005\0\001\0"),
    GF_BYTES("\363\001\0\203\020\0\002\007\0"),
    {0},
};

/* Requests that are thrown away once they are understood. */
struct taker {
    struct gf_rdb_requests requests;
    struct gf_parser parser;
    struct gf_words words;
    uint64_t taken;
};

/* What the chain holds is exactly one request. */
static bool request_take(struct gf_rdb_requests *requests)
{
    struct taker *taker = (struct taker *)requests;
    struct gf_buf text = {0};
    struct gf_parsed parsed;

    gf_chain_seal(&requests->chain);
    for (const struct gf_chunk *chunk = requests->chain.first; chunk; chunk = chunk->next)
        gf_buf_add(&text, (struct gf_bytes){.data = chunk->data, .size = chunk->used});
    gf_chain_clear(&requests->chain);
    GF_ASSERT(gf_parser_next(&taker->parser, text.data, text.size, &taker->words, &parsed) ==
              GF_PARSE_REQUEST);
    GF_ASSERT(parsed.size == text.size);
    GF_ASSERT(parsed.words_count >= 3);
    taker->words.count = 0;
    taker->taken++;
    gf_buf_deinit(&text);
    return true;
}

/* Read all of it. Returns how it ended. */
static enum gf_rdb_found file_read(struct gf_bytes file, struct gf_rdb_requests *requests)
{
    struct gf_rdb_reader reader;
    enum gf_rdb_found found;

    gf_rdb_reader_init(&reader, file);
    while ((found = gf_rdb_reader_next(&reader)) < GF_RDB_FOUND_END)
        if (found == GF_RDB_FOUND_KEY)
            gf_rdb_value_read(&reader, requests);
    GF_ASSERT((found == GF_RDB_FOUND_DAMAGE) == (reader.cursor.problem != NULL));
    GF_ASSERT(reader.cursor.problem_offset <= file.size);
    gf_rdb_reader_deinit(&reader);
    return found;
}

static struct exec_fixture fixture; /* one for all inputs: it is slow to make */

static void fixture_end(void)
{
    exec_fixture_deinit(&fixture);
}

/* Keys that the random commands of each type use (support/exec_words.c). */
static const char *const keys[] = {
    [GF_RDB_KIND_ARRAY] = "array:0",     [GF_RDB_KIND_STRING] = "string:0",
    [GF_RDB_KIND_LIST] = "list:0",       [GF_RDB_KIND_SET] = "set:0",
    [GF_RDB_KIND_ZSET] = "sorted-set:0", [GF_RDB_KIND_HASH] = "hash:0",
    [GF_RDB_KIND_STREAM] = "stream:0",   [GF_RDB_KIND_JSON] = "json:0",
    [GF_RDB_KIND_BLOOM] = "bf:0",        [GF_RDB_KIND_TRIE] = "search:0",
    [GF_RDB_KIND_MODULE] = "module",     [GF_RDB_KIND_VSET] = "module:0",
};

/* RESTORE what follows the first key, as a value of that key's type. */
static void value_restore(struct gf_bytes file)
{
    struct gf_rdb_reader reader;
    struct gf_buf payload = {0};
    const char *end = file.data + file.size - 1 - GF_RDB_CHECKSUM_SIZE;

    gf_rdb_reader_init(&reader, file);
    if (gf_rdb_reader_next(&reader) == GF_RDB_FOUND_KEY && reader.cursor.at < end) {
        char type = (char)reader.type;

        gf_buf_add(&payload, (struct gf_bytes){.data = &type, .size = 1});
        gf_buf_add(&payload, (struct gf_bytes){reader.cursor.at, (size_t)(end - reader.cursor.at)});
        exec_rdb_seal(&payload, reader.version);
        if (fixture.registry == NULL) {
            exec_fixture_init(&fixture);
            atexit(fixture_end);
        }
        fixture.seed = payload.size;
        (void)exec_load_and_use(&fixture, gf_bytes_of(keys[gf_rdb_value_kind(&reader)]),
                                (struct gf_bytes){payload.data, payload.size});
        (void)exec_run(&fixture, "FLUSHALL");
    }
    gf_buf_deinit(&payload);
    gf_rdb_reader_deinit(&reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct gf_parser_limits limits = GF_PARSER_LIMITS_DEFAULT;
    struct gf_buf file = {0};
    struct gf_bytes view;
    struct taker taker = {0};
    struct gf_rdb_requests nothing;

    gf_buf_add_text(&file, size > 0 && data[0] == GF_RDB_HASH_2 ? "VALKEY080" : "REDIS0014");
    gf_buf_add(&file, (struct gf_bytes){.data = (const char *)data, .size = size});
    gf_buf_add(&file, GF_BYTES("\377\0\0\0\0\0\0\0\0"));
    view = (struct gf_bytes){.data = file.data, .size = file.size};
    gf_rdb_requests_init(&nothing, NULL);
    nothing.reply.discard = true;
    gf_rdb_requests_init(&taker.requests, request_take);
    gf_parser_init(&taker.parser, &limits);
    taker.parser.authenticated = true;
    GF_ASSERT(file_read(view, &taker.requests) == file_read(view, &nothing));
    GF_ASSERT(gf_chain_empty(&taker.requests.chain));
    value_restore(view);
    gf_parser_deinit(&taker.parser);
    gf_words_deinit(&taker.words);
    gf_buf_deinit(&file);
    return 0;
}
