/* Writes the keys and function libraries of a running go-fish to an RDB file for Redis 7.0 or
 * later.
 *
 * Keys come from SCAN, which gives each of go-fish's keys once (modules/arguments/scan.h). A value
 * is read by DUMP, and again when its type or expiry has changed around that command. So every key
 * is as it was at one moment, but not all at the same one: what is written meanwhile is in the file
 * or not. A transaction would do, too, but a server that is full takes none.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/assert.h"
#include "core/error.h"
#include "modules/sets/sets.h"
#include "modules/streams/stream_rdb.h"
#include "protocol/rdb/bloom.h"
#include "protocol/rdb/convert.h"
#include "protocol/rdb/document.h"
#include "protocol/rdb/functions.h"
#include "protocol/rdb/payload.h"
#include "protocol/rdb/trie.h"
#include "protocol/rdb/vector_set.h"
#include "protocol/rdb/requests.h"
#include "protocol/rdb/writer.h"
#include "shards/storage/log/partial.h"
#include "tools/about.h"
#include "tools/client.h"
#include "tools/old_dump.h"
#include "tools/progress.h"
#include "tools/rdb_file.h"
#include "tools/rdb_losses.h"
#include "tools/server_facts.h"

/* Keys read at once. All their answers wait in the server, which allows 1 GB (and the client that
 * takes more is cut off): the larger values are, the fewer. */
#define PAGE_KEYS_MAX 128
#define PAGE_SIZE_WANTED (1u << 20)

static const char usage[] =
    "FILE [options]\n"
    "Writes all databases of a running go-fish to a file that Redis loads. FILE can be a pipe\n"
    "or a device, too: gofish-rdb-export /dev/stdout | ssh ...\n\n"
    "  --host NAME        of the server (127.0.0.1)\n"
    "  --port NUMBER      its port (6379)\n"
    "  --user NAME        for AUTH (default)\n"
    "  --password TEXT    for AUTH; the variable REDISCLI_AUTH does the same, unseen by others\n"
    "  --version NUMBER   of the RDB format: 10 for Redis 7.0 and later and all Valkeys "
    "(default),\n"
    "                     11, 12 for Redis 7.4 and later, 14 for Redis 8.8 and later, which\n"
    "                     arrays need, 80 for Valkey 9 and later\n"
    "  --skip-modules     leave out values of modules, also JSON, Bloom filters, suggestions\n"
    "  --accept LIST      write the file in spite of these, separated by commas: trees,\n"
    "                     field-expiry, member-expiry, stream-marks, old-streams, moves, partial\n"
    "  --quiet            say nothing but errors\n\n"
    "For a port with TLS:\n" CLIENT_TLS_USAGE "\n"
    "Each key is as it was at one moment, but not all keys at the same one. What the file\n"
    "cannot hold ends the export, with the name by which --accept allows it.\n"
    "status: 0 the file is complete, 1 there is none, 2 wrong arguments\n";

struct export
{
    const char *path;
    struct client_options server;
    uint32_t version;
    bool skip_modules;
    bool quiet;
    struct progress progress;
    struct rdb_file file;
    struct gf_buf payload; /* of the key being read; owned */
    struct old_dump old;
    struct client client;
    struct gf_rdb_requests requests;
    uint64_t keys;
    uint64_t libraries;
    uint64_t modules;
    struct rdb_losses losses;
    struct server_facts facts;
    uint32_t page_keys; /* wanted */
};

/* What is asked of a key before and after its value. */
struct look {
    char type[64]; /* as TYPE answers */
    int64_t expire_ms;
};

struct page {
    struct gf_buf names;   /* owned */
    struct gf_bytes *keys; /* owned; into `names` */
    uint64_t count;
    uint64_t capacity;
};

/* ---- keys ---------------------------------------------------------------------------------- */

static void request_add(struct export *export, const char *command, struct gf_bytes key)
{
    gf_rdb_request_begin(&export->requests, command, key);
    gf_rdb_request_end(&export->requests);
}

static struct client_element ask(struct export *export, const char *command, struct gf_bytes word)
{
    request_add(export, command, word);
    client_send(&export->client, &export->requests.chain);
    return client_read(&export->client);
}

static _Noreturn void key_fail(struct gf_bytes key, struct gf_bytes why)
{
    char text[CLIENT_QUOTED_MAX + 4];

    client_fail(CLIENT_FAILED, "DUMP of key '%s': %.*s", client_quote(key, text), (int)why.size,
                why.data);
}

static void key_write(struct export *export, struct gf_bytes key, int64_t expire_ms)
{
    struct gf_bytes payload = {.data = export->payload.data, .size = export->payload.size};
    struct gf_rdb_reader reader;

    if (!gf_rdb_payload_open(&reader, payload, NULL))
        key_fail(key, GF_BYTES("the RDB format cannot hold its value, or it is damaged"));
    if (gf_rdb_has_field_expiry(&reader) && export->version < GF_RDB_VERSION_FIELD_EXPIRY)
        rdb_losses_add(&export->losses, RDB_LOSS_FIELD_EXPIRY, &key);
    if (gf_stream_rdb_has_marks(&reader))
        rdb_losses_add(&export->losses, RDB_LOSS_STREAM_MARKS, &key);
    if (!gf_rdb_is_portable(&reader))
        rdb_losses_add(&export->losses, RDB_LOSS_OLD_STREAMS, &key);
    gf_rdb_convert_to_record(&reader, export->version,
                             (struct gf_rdb_key){key, expire_ms > 0 ? (uint64_t)expire_ms : 0},
                             &export->file.out);
    if (!gf_rdb_ok(&reader.cursor))
        key_fail(key, gf_bytes_of(reader.cursor.problem));
    gf_rdb_reader_deinit(&reader);
    export->keys++;
    rdb_file_write(&export->file);
}

static bool type_is_exported(const struct export *export, const char *type)
{
    static const char *const types[] = {"string", "list", "set", "zset", "hash", "stream", "array"};

    for (size_t i = 0; i < GF_COUNT(types); i++)
        if (strcmp(type, types[i]) == 0)
            return true;
    return !export->skip_modules &&
           (strcmp(type, GF_RDB_JSON_NAME) == 0 || strcmp(type, GF_RDB_BLOOM_NAME) == 0 ||
            strcmp(type, GF_RDB_TRIE_NAME) == 0 || strcmp(type, GF_RDB_VSET_NAME) == 0);
}

static void module_skip(struct export *export, struct gf_bytes key, const char *type)
{
    char text[CLIENT_QUOTED_MAX + 4];

    if (!export->skip_modules)
        client_fail(CLIENT_FAILED,
                    "key '%s' is of type %s, which has no RDB form here; --skip-modules "
                    "leaves out all such keys",
                    client_quote(key, text), type);
    export->modules++;
}

static void key_ask(struct export *export, struct gf_bytes key)
{
    static const char *const commands[] = {"TYPE", "PEXPIRETIME", "DUMP", "TYPE", "PEXPIRETIME"};

    for (size_t i = 0; i < GF_COUNT(commands); i++)
        request_add(export, commands[i], key);
}

static struct client_element answer_read(struct export *export, struct gf_bytes key, char type)
{
    struct client_element answer = client_read(&export->client);

    if (answer.type != type)
        key_fail(key, answer.text);
    return answer;
}

static struct look look_read(struct export *export, struct gf_bytes key)
{
    struct gf_bytes type = answer_read(export, key, '+').text;
    struct look look;

    snprintf(look.type, sizeof(look.type), "%.*s", (int)type.size, type.data);
    look.expire_ms = answer_read(export, key, ':').number;
    return look;
}

/* The answers to key_ask. Returns false when the key was changed between them. */
static bool key_read(struct export *export, struct gf_bytes key)
{
    struct look before = look_read(export, key);
    struct client_element dump = answer_read(export, key, '$');
    struct look after;

    export->payload.size = 0;
    if (dump.number > 0)
        gf_buf_add(&export->payload, dump.text);
    after = look_read(export, key);
    if (before.expire_ms != after.expire_ms || strcmp(before.type, after.type) != 0)
        return false;
    if (dump.number < 0 || strcmp(after.type, "none") == 0)
        return true; /* it is gone */
    if (gf_set_payload_expires(gf_buf_bytes(&export->payload)))
        rdb_losses_add(&export->losses, RDB_LOSS_MEMBER_EXPIRY, &key);
    if (strcmp(after.type, "revtree") == 0)
        rdb_losses_add(&export->losses, RDB_LOSS_TREES, &key);
    else if (!type_is_exported(export, after.type))
        module_skip(export, key, after.type);
    else if (old_dump_convert(&export->old, &export->payload) != GF_PAYLOAD_EXPIRED)
        key_write(export, key, after.expire_ms);
    return true;
}

/* All keys of a page; those that are changed while they are read, again. */
static void page_write(struct export *export, struct page *page)
{
    while (page->count > 0) {
        uint64_t left = 0;

        for (uint64_t i = 0; i < page->count; i++)
            key_ask(export, page->keys[i]);
        client_send(&export->client, &export->requests.chain);
        for (uint64_t i = 0; i < page->count; i++)
            if (!key_read(export, page->keys[i]))
                page->keys[left++] = page->keys[i];
        page->count = left;
    }
}

/* ---- function libraries -------------------------------------------------------------------- */

static void libraries_write(struct export *export)
{
    struct client_element dump = ask(export, "FUNCTION", GF_BYTES("DUMP"));
    struct gf_rdb_reader reader;

    if (dump.type == '-' && !export->facts.has_libraries &&
        gf_bytes_match(GF_BYTES("ERR unknown *"), dump.text, false)) {
        if (!export->quiet)
            fputs("no function libraries: the server does not know FUNCTION DUMP\n", stderr);
        return;
    }
    if (dump.type != '$')
        client_fail(CLIENT_FAILED, "FUNCTION DUMP: %.*s", (int)dump.text.size, dump.text.data);
    if (!gf_rdb_payload_verify(&reader, dump.text, NULL))
        client_fail(CLIENT_FAILED, "FUNCTION DUMP: the checksum is wrong");
    for (; gf_rdb_functions_next(&reader); export->libraries++)
        gf_rdb_function_write(&export->file.out, reader.library);
    if (!gf_rdb_ok(&reader.cursor))
        client_fail(CLIENT_FAILED, "FUNCTION DUMP: %s", reader.cursor.problem);
    gf_rdb_reader_deinit(&reader);
}

/* ---- databases ----------------------------------------------------------------------------- */

/* The keys that SCAN answers. */
static void page_read(struct export *export, struct page *page)
{
    uint64_t count = (uint64_t)client_read(&export->client).number;
    size_t offset = 0;

    if (count > page->capacity) {
        page->capacity = count;
        page->keys = realloc(page->keys, count * sizeof(*page->keys));
        GF_ASSERT(page->keys != NULL);
    }
    page->names.size = 0;
    for (uint64_t i = 0; i < count; i++) {
        page->keys[i] = client_read(&export->client).text;
        gf_buf_add(&page->names, page->keys[i]);
    }
    for (uint64_t i = 0; i < count; i++) { /* the buffer has moved while it grew */
        page->keys[i].data = page->names.data + offset;
        offset += page->keys[i].size;
    }
    page->count = count;
}

/* As many keys at once as answer about a megabyte together. */
static void page_size_choose(struct export *export, uint64_t size)
{
    if (size > PAGE_SIZE_WANTED && export->page_keys > 1)
        export->page_keys /= 2;
    else if (size < PAGE_SIZE_WANTED / 4 && export->page_keys < PAGE_KEYS_MAX)
        export->page_keys *= 2;
}

static void database_write(struct export *export, uint64_t database)
{
    struct page page = {0};
    char cursor[GF_I64_TEXT_MAX + 1] = "0";
    bool is_named = false; /* only if it has keys: the loader may have fewer databases */

    export->page_keys = 1;
    do {
        uint64_t size = export->file.size;
        struct client_element element;

        gf_rdb_request_begin(&export->requests, "SCAN", gf_bytes_of(cursor));
        gf_rdb_request_add_text(&export->requests, "COUNT");
        gf_rdb_request_add_number(&export->requests, export->page_keys);
        gf_rdb_request_end(&export->requests);
        client_send(&export->client, &export->requests.chain);
        element = client_read(&export->client);
        if (element.type != '*')
            client_fail(CLIENT_FAILED, "the server does not give its keys: %.*s",
                        (int)element.text.size, element.text.data);
        element = client_read(&export->client);
        snprintf(cursor, sizeof(cursor), "%.*s", (int)element.text.size, element.text.data);
        page_read(export, &page);
        if (page.count > 0 && !is_named) {
            gf_rdb_write_number(&export->file.out, GF_RDB_DATABASE, 1);
            gf_rdb_write_length(&export->file.out, database);
            is_named = true;
        }
        page_write(export, &page);
        page_size_choose(export, export->file.size - size);
        progress_tell(&export->progress, "%" PRIu64 " keys written, database %" PRIu64,
                      export->keys, database);
    } while (strcmp(cursor, "0") != 0);
    free(page.keys);
    gf_buf_deinit(&page.names);
}

static bool says(struct client_element answer, const char *pattern)
{
    return answer.type == '-' && gf_bytes_match(gf_bytes_of(pattern), answer.text, false);
}

/* INFO speaks of one node, so in a cluster it cannot vouch for a database that the user lacks. */
static void databases_write(struct export *export)
{
    for (uint32_t db = 0; db < SERVER_DATABASES_MAX; db++) {
        char text[GF_I64_TEXT_MAX];
        struct client_element answer = ask(export, "SELECT", gf_bytes_of_u64(text, db));

        if (says(answer, "*out of range*"))
            return;
        if (answer.type != '-')
            database_write(export, db);
        else if (!says(answer, "NOPERM*") || export->facts.is_member || export->facts.has_keys[db])
            client_fail(CLIENT_FAILED, "the server does not give database %" PRIu32 ": %.*s", db,
                        (int)answer.text.size, answer.text.data);
    }
}

/* See shards/services/to_redis/counts.h. Returns -1 from an earlier release, and for a user without
 * REPLCONF. */
static int64_t count_ask(struct export *export, const char *subject)
{
    struct client_element answer;

    gf_rdb_request_begin(&export->requests, "REPLCONF", GF_BYTES("COUNT"));
    gf_rdb_request_add_text(&export->requests, subject);
    gf_rdb_request_end(&export->requests);
    client_send(&export->client, &export->requests.chain);
    answer = client_read(&export->client);
    return answer.type == ':' ? answer.number : -1;
}

static void facts_check(struct export *export)
{
    export->facts = server_facts_ask(&export->client);
    if (export->facts.is_redis_cluster)
        client_fail(CLIENT_FAILED, "a node of a Redis Cluster has only some of the keys");
    if (export->facts.has_partial_copy)
        client_fail(CLIENT_FAILED, "the server's copy of its source is not complete");
}

/* Before the first key, because the restore may end during the export. */
static void restore_check(struct export *export)
{
    struct client_element type = ask(export, "TYPE", GF_BYTES(GF_PARTIAL_KEY));

    if (type.type == '+' && gf_bytes_is(type.text, "string"))
        rdb_losses_add(&export->losses, RDB_LOSS_PARTIAL, NULL);
}

static void content_write(struct export *export)
{
    int64_t moves = count_ask(export, "MOVES");
    int64_t changes = count_ask(export, "CHANGES");

    facts_check(export);
    if ((moves < 0 || changes < 0) && !export->losses.is_accepted[RDB_LOSS_MOVES])
        client_fail(CLIENT_FAILED,
                    "data that moves during the export would be missed unnoticed: the check needs "
                    "go-fish 0.3.0 and a user with +replconf. Or stop all writes, and give "
                    "--accept moves");
    restore_check(export);
    libraries_write(export);
    databases_write(export);
    facts_check(export);
    if (count_ask(export, "CHANGES") != changes && count_ask(export, "MOVES") != moves)
        rdb_losses_add(&export->losses, RDB_LOSS_MOVES, NULL);
}

/* ---- the program --------------------------------------------------------------------------- */

static uint32_t version_parse(const char *text)
{
    uint64_t version;

    if (!gf_bytes_parse_u64(gf_bytes_of(text), &version) || version < GF_RDB_VERSION_STREAM_2 ||
        (version > GF_RDB_VERSION_FIELD_EXPIRY && version != GF_RDB_VERSION_ARRAY &&
         version != GF_RDB_VERSION_VALKEY))
        client_fail(CLIENT_USAGE, "--version is 10, 11, 12, 14 or 80");
    return (uint32_t)version;
}

static void arguments_read(struct export *export, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        about_answer(argv, i, usage);
        if (strcmp(argv[i], "--skip-modules") == 0)
            export->skip_modules = true;
        else if (strcmp(argv[i], "--quiet") == 0)
            export->quiet = true;
        else if (argv[i][0] != '-' && export->path == NULL)
            export->path = argv[i];
        else if (i + 1 < argc && strcmp(argv[i], "--version") == 0)
            export->version = version_parse(argv[++i]);
        else if (i + 1 < argc && strcmp(argv[i], "--accept") == 0)
            rdb_losses_accept(&export->losses, argv[++i]);
        else if (!client_option(&export->server, argv, &i))
            client_fail(CLIENT_USAGE, "what is '%s'? --help tells what there is", argv[i]);
    }
    if (export->path == NULL)
        client_fail(CLIENT_USAGE, "which file? --help tells more");
}

static void summary_show(const struct export *export)
{
    FILE *summary = export->file.fd == STDOUT_FILENO ? stderr : stdout;

    rdb_losses_show(&export->losses, export->quiet);
    if (export->quiet)
        return;
    fprintf(summary, "%s: %" PRIu64 " keys\n", export->path, export->keys);
    if (export->libraries > 0)
        fprintf(summary, "%" PRIu64 " libraries of functions\n", export->libraries);
    if (export->modules > 0)
        fprintf(summary, "left out: %" PRIu64 " values of modules\n", export->modules);
}

int main(int argc, char **argv)
{
    struct export export = {.server = CLIENT_OPTIONS_DEFAULT, .version = GF_RDB_VERSION_STREAM_2};

    arguments_read(&export, argc, argv);
    progress_start(&export.progress, export.quiet);
    client_open(&export.client, &export.server);
    client_wait(&export.client, export.quiet);
    client_no_touch(&export.client, export.quiet);
    gf_rdb_requests_init(&export.requests, NULL);
    rdb_file_open(&export.file, export.path, export.version);
    old_dump_init(&export.old);
    content_write(&export);
    old_dump_deinit(&export.old);
    rdb_file_close(&export.file);
    client_close(&export.client);
    gf_rdb_requests_deinit(&export.requests);
    gf_buf_deinit(&export.payload);
    progress_end(&export.progress);
    summary_show(&export);
    return EXIT_SUCCESS;
}
