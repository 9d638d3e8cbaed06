/* Writes all databases of a running go-fish to an RDB file, which Redis 7.0 and later load.
 *
 * Keys come from SCAN, which gives each of go-fish's keys once (modules/scan.h). A value is read by
 * one command, and again when its expiry was another one behind it than before. So every key is as
 * it was at one moment, but not all at the same one: what is written meanwhile is in the file or
 * not. A transaction would do, too, but a server that is full takes none.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/assert.h"
#include "core/error.h"
#include "protocol/rdb/format.h"
#include "protocol/rdb/requests.h"
#include "protocol/rdb/writer.h"
#include "tools/client.h"
#include "tools/progress.h"
#include "tools/rdb_file.h"
#include "tools/stream_export.h"

#define DATABASES_MAX 1024
/* Keys read at once. All their answers wait in the server, which allows 1 GB (and the client that
 * takes more is cut off): the larger values are, the fewer. */
#define PAGE_KEYS_MAX 128
#define PAGE_SIZE_WANTED (1u << 20)

static const char usage[] =
    "usage: rdb-export FILE [options]\n"
    "Writes all databases of a running go-fish to a file that Redis 7.0 loads. FILE can be a pipe\n"
    "or a device, too: rdb-export /dev/stdout | ssh ...\n\n"
    "  --host NAME        of the server (127.0.0.1)\n"
    "  --port NUMBER      (6379)\n"
    "  --user NAME        and\n"
    "  --password TEXT    for AUTH; the variable REDISCLI_AUTH does the same, unseen by others\n"
    "  --skip-modules     leave out values of modules, which Redis does not know\n"
    "  --quiet            say nothing but errors\n\n"
    "Each key is as it was at one moment, but not all keys at the same one. Fields of hashes\n"
    "that expire come without their expiry: Redis 7.0 knows none.\n"
    "status: 0 the file is complete, 1 there is none, 2 wrong arguments\n";

struct export
{
    const char *path;
    struct client_options server;
    bool skip_modules;
    bool quiet;
    struct progress progress;
    struct rdb_file file;
    struct gf_chain value; /* being read */
    struct client client;
    struct gf_rdb_requests requests;
    uint64_t keys;
    uint64_t modules;
    uint64_t expiring_hashes; /* with fields that have, or had, an expiry */
    uint32_t page_keys;       /* wanted */
};

/* What a type is in the file, and how it is read. */
struct kind {
    const char *name; /* as TYPE answers */
    enum gf_rdb_type type;
    const char *command;
    const char *before; /* the key, or NULL */
    const char *behind[3];
    /* Write the value, whose first element was read. */
    void (*write)(struct export *export, const struct client_element *element);
};

/* A key that SCAN gave. */
struct key {
    struct gf_bytes name;
    const struct kind *kind; /* NULL: it is written, or gone */
};

struct page {
    struct gf_buf names; /* owned */
    struct key *keys;    /* owned */
    uint64_t count;
    uint64_t capacity;
};

/* ---- values -------------------------------------------------------------------------------- */

static void string_write(struct export *export, const struct client_element *element)
{
    gf_rdb_write_string(&export->value, element->text);
}

static void texts_write(struct export *export, int64_t count)
{
    for (; count > 0; count--)
        gf_rdb_write_string(&export->value, client_read(&export->client).text);
}

/* A list or a set: `element` is their array. */
static void elements_write(struct export *export, const struct client_element *element)
{
    gf_rdb_write_length(&export->value, (uint64_t)element->number);
    texts_write(export, element->number);
}

static void hash_write(struct export *export, const struct client_element *element)
{
    gf_rdb_write_length(&export->value, (uint64_t)element->number / 2);
    texts_write(export, element->number);
}

static void zset_write(struct export *export, const struct client_element *element)
{
    gf_rdb_write_length(&export->value, (uint64_t)element->number / 2);
    for (int64_t left = element->number / 2; left > 0; left--) {
        double score;

        texts_write(export, 1);
        if (!gf_bytes_parse_double(client_read(&export->client).text, &score))
            client_fail(CLIENT_FAILED, "the server gives a score that is no number");
        gf_rdb_write_double(&export->value, score);
    }
}

static void stream_write(struct export *export, const struct client_element *element)
{
    stream_export(&export->client, element->number, &export->value);
}

static const struct kind kinds[] = {
    {.name = "string", .type = GF_RDB_STRING, .command = "GET", .write = string_write},
    {.name = "list",
     .type = GF_RDB_LIST,
     .command = "LRANGE",
     .behind = {"0", "-1"},
     .write = elements_write},
    {.name = "set", .type = GF_RDB_SET, .command = "SMEMBERS", .write = elements_write},
    {.name = "hash", .type = GF_RDB_HASH, .command = "HGETALL", .write = hash_write},
    {.name = "zset",
     .type = GF_RDB_ZSET_2,
     .command = "ZRANGE",
     .behind = {"0", "-1", "WITHSCORES"},
     .write = zset_write},
    {.name = "stream",
     .type = GF_RDB_STREAM_2,
     .command = "XINFO",
     .before = "STREAM",
     .behind = {"FULL", "COUNT", "0"},
     .write = stream_write},
};

/* ---- keys ---------------------------------------------------------------------------------- */

static void request_add(struct export *export, const char *command, struct gf_bytes key)
{
    gf_rdb_request_begin(&export->requests, command, key);
    gf_rdb_request_end(&export->requests);
}

/* Ask for the types of all keys of a page. */
static void kinds_read(struct export *export, struct page *page)
{
    for (uint64_t i = 0; i < page->count; i++)
        request_add(export, "TYPE", page->keys[i].name);
    client_send(&export->client, &export->requests.chain);
    for (uint64_t i = 0; i < page->count; i++) {
        struct gf_bytes name = client_read(&export->client).text;
        struct key *key = &page->keys[i];
        char text[CLIENT_QUOTED_MAX + 4];

        key->kind = NULL;
        for (size_t k = 0; k < GF_COUNT(kinds); k++)
            if (gf_bytes_equal(name, gf_bytes_of(kinds[k].name)))
                key->kind = &kinds[k];
        if (key->kind || gf_bytes_equal(name, GF_BYTES("none")))
            continue;
        if (!export->skip_modules)
            client_fail(CLIENT_FAILED,
                        "key '%s' is of type %.*s, which Redis does not know; --skip-modules "
                        "leaves out all such keys",
                        client_quote(key->name, text), (int)name.size, name.data);
        export->modules++;
    }
}

/* A key's value, between two looks at its expiry. */
static void key_ask(struct export *export, const struct key *key)
{
    struct gf_rdb_requests *requests = &export->requests;

    request_add(export, "PEXPIRETIME", key->name);
    gf_rdb_request_begin_alone(requests, key->kind->command);
    if (key->kind->before)
        gf_rdb_request_add_text(requests, key->kind->before);
    gf_rdb_request_add(requests, key->name);
    for (size_t i = 0; i < GF_COUNT(key->kind->behind) && key->kind->behind[i]; i++)
        gf_rdb_request_add_text(requests, key->kind->behind[i]);
    gf_rdb_request_end(requests);
    request_add(export, "PEXPIRETIME", key->name);
}

static void key_write(struct export *export, const struct key *key, int64_t expire_ms)
{
    struct gf_chain *out = &export->file.out;

    if (expire_ms > 0) {
        gf_rdb_write_number(out, GF_RDB_EXPIRE_MS, 1);
        gf_rdb_write_number(out, (uint64_t)expire_ms, 8);
    }
    gf_rdb_write_number(out, key->kind->type, 1);
    gf_rdb_write_string(out, key->name);
    gf_chain_splice(out, &export->value);
    export->keys++;
    rdb_file_write(&export->file);
}

/* The answers to key_ask. Returns false when the key was changed between them. */
static bool key_read(struct export *export, const struct key *key)
{
    int64_t expire_ms = client_read(&export->client).number;
    struct client_element element = client_read(&export->client);
    bool is_there = element.number > 0 || (element.type == '$' && element.number == 0);
    bool is_good = element.type != '-'; /* of another type by now, or a stream that is gone */

    if (is_good && is_there)
        key->kind->write(export, &element);
    is_good &= client_read(&export->client).number == expire_ms;
    if (is_good && is_there)
        key_write(export, key, expire_ms);
    gf_chain_clear(&export->value);
    return is_good;
}

/* All keys of a page; those that are changed while they are read, again. */
static void page_write(struct export *export, struct page *page)
{
    while (page->count > 0) {
        uint64_t left = 0;

        kinds_read(export, page);
        for (uint64_t i = 0; i < page->count; i++)
            if (page->keys[i].kind)
                key_ask(export, &page->keys[i]);
        client_send(&export->client, &export->requests.chain);
        for (uint64_t i = 0; i < page->count; i++)
            if (page->keys[i].kind && !key_read(export, &page->keys[i]))
                page->keys[left++] = page->keys[i];
        page->count = left;
    }
}

/* ---- databases ----------------------------------------------------------------------------- */

/* The keys that SCAN answers. */
static void page_read(struct export *export, struct page *page)
{
    uint64_t count = (uint64_t)client_read(&export->client).number;
    size_t offset = 0;

    if (count > page->capacity) {
        page->capacity = count;
        page->keys = realloc(page->keys, count * sizeof(struct key));
        GF_ASSERT(page->keys != NULL);
    }
    page->names.size = 0;
    for (uint64_t i = 0; i < count; i++) {
        page->keys[i].name = client_read(&export->client).text;
        gf_buf_add(&page->names, page->keys[i].name);
    }
    for (uint64_t i = 0; i < count; i++) { /* the buffer has moved while it grew */
        page->keys[i].name.data = page->names.data + offset;
        offset += page->keys[i].name.size;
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

    gf_rdb_write_number(&export->file.out, GF_RDB_DATABASE, 1);
    gf_rdb_write_length(&export->file.out, database);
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
        page_write(export, &page);
        page_size_choose(export, export->file.size - size);
        progress_tell(&export->progress, "%" PRIu64 " keys written, database %" PRIu64,
                      export->keys, database);
    } while (strcmp(cursor, "0") != 0);
    free(page.keys);
    gf_buf_deinit(&page.names);
}

/* The databases that have keys: lines of INFO like "db0:keys=12,expires=3,avg_ttl=9,subexpiry=1".
 * Returns how many. */
static uint32_t databases_list(struct export *export, uint64_t databases[DATABASES_MAX])
{
    struct client_element element;
    uint32_t count = 0;
    char *text;
    char *rest;

    request_add(export, "INFO", GF_BYTES("keyspace"));
    client_send(&export->client, &export->requests.chain);
    element = client_read(&export->client);
    if (element.type != '$')
        client_fail(CLIENT_FAILED, "the server does not tell its databases: %.*s",
                    (int)element.text.size, element.text.data);
    text = strndup(element.text.data, element.text.size);
    GF_ASSERT(text != NULL);
    for (char *line = strtok_r(text, "\r\n", &rest); line; line = strtok_r(NULL, "\r\n", &rest)) {
        const char *hashes = strstr(line, "subexpiry=");

        if (count == DATABASES_MAX || sscanf(line, "db%" SCNu64 ":", &databases[count]) != 1)
            continue;
        count++;
        if (hashes)
            export->expiring_hashes += strtoull(hashes + strlen("subexpiry="), NULL, 10);
    }
    free(text);
    return count;
}

static void databases_write(struct export *export)
{
    uint64_t databases[DATABASES_MAX];
    uint32_t count = databases_list(export, databases);

    for (uint32_t i = 0; i < count; i++) {
        char text[GF_I64_TEXT_MAX];
        struct client_element answer;

        request_add(export, "SELECT", gf_bytes_of_u64(text, databases[i]));
        client_send(&export->client, &export->requests.chain);
        answer = client_read(&export->client);
        if (answer.type == '-')
            client_fail(CLIENT_FAILED, "the server does not give database %" PRIu64 ": %.*s",
                        databases[i], (int)answer.text.size, answer.text.data);
        database_write(export, databases[i]);
    }
}

/* ---- the program --------------------------------------------------------------------------- */

static void arguments_read(struct export *export, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            fputs(usage, stdout);
            exit(EXIT_SUCCESS);
        }
        if (strcmp(argv[i], "--skip-modules") == 0)
            export->skip_modules = true;
        else if (strcmp(argv[i], "--quiet") == 0)
            export->quiet = true;
        else if (argv[i][0] != '-' && export->path == NULL)
            export->path = argv[i];
        else if (i + 1 < argc && client_option(&export->server, argv[i], argv[i + 1]))
            i++;
        else
            client_fail(CLIENT_USAGE, "what is '%s'? --help tells what there is", argv[i]);
    }
    if (export->path == NULL)
        client_fail(CLIENT_USAGE, "which file? --help tells more");
}

static void summary_show(const struct export *export)
{
    FILE *summary = export->file.fd == STDOUT_FILENO ? stderr : stdout;

    if (export->quiet)
        return;
    fprintf(summary, "%s: %" PRIu64 " keys\n", export->path, export->keys);
    if (export->modules > 0)
        fprintf(summary, "left out: %" PRIu64 " values of modules\n", export->modules);
    if (export->expiring_hashes > 0)
        fprintf(stderr,
                "left out: the expiry of fields of up to %" PRIu64 " hashes; Redis 7.0 knows none, "
                "so these fields stay\n",
                export->expiring_hashes);
}

int main(int argc, char **argv)
{
    struct export export = {.server = CLIENT_OPTIONS_DEFAULT, .page_keys = 1};

    arguments_read(&export, argc, argv);
    progress_start(&export.progress, export.quiet);
    client_open(&export.client, &export.server);
    client_wait(&export.client, export.quiet);
    gf_rdb_requests_init(&export.requests, NULL);
    rdb_file_open(&export.file, export.path);
    databases_write(&export);
    rdb_file_close(&export.file);
    client_close(&export.client);
    gf_rdb_requests_deinit(&export.requests);
    progress_end(&export.progress);
    summary_show(&export);
    return EXIT_SUCCESS;
}
