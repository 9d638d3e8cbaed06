/* Loads an RDB file, a dump of Redis or Valkey, into a server that runs.
 *
 * The file is read twice. The first time it is only checked, from its first byte to its checksum: a
 * file that is damaged, or has what the server cannot have, changes nothing there. The second time
 * its keys become ordinary commands, many of them on their way at once; the first
 * that the server refuses ends it.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/assert.h"
#include "core/list.h"
#include "core/text.h"
#include "protocol/rdb/convert.h"
#include "protocol/rdb/functions.h"
#include "protocol/rdb/indexes.h"
#include "protocol/rdb/payload.h"
#include "protocol/rdb/stream_reader.h"
#include "protocol/rdb/value_requests.h"
#include "protocol/rdb/values.h"
#include "protocol/rdb/writer.h"
#include "tools/about.h"
#include "tools/client.h"
#include "tools/progress.h"
#include "tools/rdb_mark.h"

#define STATUS_NOTHING CLIENT_FAILED  /* nothing was changed */
#define STATUS_PART 3                 /* some keys are there, some are not */
#define ON_THE_WAY_MAX 8192           /* requests that are not answered */
#define RESTORE_SIZE_MAX (500u << 20) /* below the default of proto-max-bulk-len */
#define SEND_SIZE 65536
#define DATABASES_MAX 1024

static const char usage[] =
    "FILE [options]\n"
    "Loads a dump of Redis or Valkey into a server that runs.\n\n"
    "  --host NAME        of the server (127.0.0.1)\n"
    "  --port NUMBER      its port (6379)\n"
    "  --user NAME        for AUTH (default)\n"
    "  --password TEXT    for AUTH; the variable REDISCLI_AUTH does the same, unseen by others\n"
    "  --db-map 0:3,1:4   what was in database 0 goes to 3, from 1 to 4; others keep theirs\n"
    "  --replace          into databases that have keys; the keys and function libraries\n"
    "                     of the file replace those of the same name\n"
    "  --skip-modules     leave out what unknown modules have stored\n"
    "  --skip-functions   leave out the libraries of functions\n"
    "  --skip-indexes     leave out the definitions of search indexes\n"
    "  --check            only look whether the file is good; no server is needed\n"
    "  --quiet            say nothing but errors\n\n"
    "For a port with TLS:\n" CLIENT_TLS_USAGE "\n"
    "status: 0 all is loaded, 1 nothing was changed, 2 wrong arguments,\n"
    "        3 the server refused something or went away: a part is loaded\n";

/* A database of the file. */
struct database {
    uint64_t number;
    uint64_t keys;
    uint64_t target; /* its number in the server */
};

/* A pair of --db-map. */
struct move {
    uint64_t from;
    uint64_t to;
};

/* A request without an answer. */
struct sent {
    uint64_t offset;      /* in the file, of the key that it is about */
    uint64_t keys_before; /* loaded when all requests before it have succeeded */
};

struct import {
    const char *path;
    struct gf_bytes file; /* mapped */
    struct client_options server;
    struct move moves[DATABASES_MAX];
    uint32_t moves_count;
    bool replace;
    bool skip_modules;
    bool skip_functions;
    bool skip_indexes;
    bool check;
    bool quiet;
    struct progress progress;

    struct database databases[DATABASES_MAX]; /* that have keys */
    uint32_t databases_count;
    uint64_t keys; /* in the file */
    uint64_t keys_done;
    uint64_t modules;   /* values and data of modules */
    uint64_t functions; /* libraries of them */
    uint64_t functions_done;
    uint64_t indexes_done;
    bool has_made_index; /* the last one of the file; its aliases and synonyms follow */
    uint64_t expired;
    bool is_partial; /* the server has refused something, and the rest was loaded */
    bool is_gofish;

    struct gf_rdb_reader reader;
    struct gf_rdb_requests requests;
    struct gf_rdb_index_visitor indexes;
    struct client client;
    struct sent on_the_way[ON_THE_WAY_MAX]; /* a ring */
    uint64_t sent;
    uint64_t answered;
    uint64_t selected; /* database of the server */
};

/* ---- the file ------------------------------------------------------------------------------ */

static void file_open(struct import *import)
{
    int fd = open(import->path, O_RDONLY | O_CLOEXEC);
    struct stat stat;
    void *data;

    if (fd < 0 || fstat(fd, &stat) != 0)
        client_fail(STATUS_NOTHING, "%s: %s", import->path, strerror(errno));
    if (!S_ISREG(stat.st_mode) || stat.st_size == 0)
        client_fail(STATUS_NOTHING, "%s: no file, or an empty one", import->path);
    data = mmap(NULL, (size_t)stat.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (data == MAP_FAILED)
        client_fail(STATUS_NOTHING, "%s: %s", import->path, strerror(errno));
    close(fd);
    import->file = (struct gf_bytes){.data = data, .size = (size_t)stat.st_size};
}

static int percent_read(const struct import *import)
{
    return (int)(gf_rdb_offset(&import->reader.cursor) * 100 / import->file.size);
}

static const struct move *move_find(const struct import *import, uint64_t from)
{
    for (uint32_t i = 0; i < import->moves_count; i++)
        if (import->moves[i].from == from)
            return &import->moves[i];
    return NULL;
}

static struct database *database_find(struct import *import, uint64_t number)
{
    const struct move *move = move_find(import, number);
    struct database *database = import->databases;

    for (uint32_t i = 0; i < import->databases_count; i++, database++)
        if (database->number == number)
            return database;
    if (import->databases_count == DATABASES_MAX)
        client_fail(STATUS_NOTHING, "%s: more than %d databases", import->path, DATABASES_MAX);
    import->databases_count++;
    *database = (struct database){.number = number, .target = move ? move->to : number};
    return database;
}

static void module_found(struct import *import, const char *what)
{
    const struct gf_rdb_reader *reader = &import->reader;

    import->modules++;
    if (!import->skip_modules && gf_rdb_ok(&reader->cursor))
        client_fail(STATUS_NOTHING,
                    "%s: offset %" PRIu64 ": %s of the module '%s', which needs that module; "
                    "--skip-modules leaves out all such data",
                    import->path, reader->key_offset, what, reader->module);
}

/* The search module may write its record of dictionaries even if it has none. */
static void module_data_found(struct import *import)
{
    if (!gf_rdb_has_indexes(&import->reader) && strcmp(import->reader.module, "scdtype00") != 0)
        module_found(import, "data");
}

static void element_ignore(void *context, const struct gf_rdb_element *element)
{
    (void)context;
    (void)element;
}

/* With --skip-modules, suggestions beyond the server's limits pass as of an unknown version. */
static enum gf_rdb_found record_next(struct import *import)
{
    struct gf_rdb_reader *reader = &import->reader;
    enum gf_rdb_found found = gf_rdb_reader_next(reader);
    struct gf_rdb_cursor start = reader->cursor;

    if (found != GF_RDB_FOUND_KEY || !import->skip_modules ||
        gf_rdb_value_kind(reader) != GF_RDB_KIND_TRIE)
        return found;
    gf_rdb_elements_read(reader, element_ignore, NULL);
    if (!gf_rdb_ok(&reader->cursor))
        reader->module_version = UINT32_MAX;
    reader->cursor = start;
    return found;
}

static void key_check(struct import *import)
{
    struct gf_rdb_reader *reader = &import->reader;
    char what[CLIENT_QUOTED_MAX + 64];
    char key[CLIENT_QUOTED_MAX + 4];

    client_quote(reader->key, key);
    gf_rdb_value_read(reader, &import->requests);
    if (!gf_rdb_ok(&reader->cursor))
        client_fail(STATUS_NOTHING,
                    "%s: offset %" PRIu64 ": %s (in key '%s' of database %" PRIu64
                    ", which begins at %" PRIu64 ")",
                    import->path, reader->cursor.problem_offset, reader->cursor.problem, key,
                    reader->database, reader->key_offset);
    if (gf_rdb_value_kind(reader) == GF_RDB_KIND_MODULE) {
        snprintf(what, sizeof(what), "key '%s' has a value", key);
        module_found(import, what);
        return;
    }
    database_find(import, reader->database)->keys++;
    import->keys++;
    progress_tell(&import->progress, "%" PRIu64 " keys checked, %d%%", import->keys,
                  percent_read(import));
}

/* The whole file once, without a server. */
static void file_check(struct import *import)
{
    struct gf_rdb_reader *reader = &import->reader;
    enum gf_rdb_found found;

    gf_rdb_requests_init(&import->requests, NULL);
    import->requests.reply.discard = true;
    gf_rdb_reader_init(reader, import->file);
    while ((found = record_next(import)) < GF_RDB_FOUND_END) {
        if (found == GF_RDB_FOUND_KEY)
            key_check(import);
        else if (found == GF_RDB_FOUND_MODULE)
            module_data_found(import);
        else
            import->functions++;
    }
    if (gf_rdb_value_kind(reader) == GF_RDB_KIND_UNKNOWN)
        client_fail(STATUS_NOTHING,
                    "%s: offset %" PRIu64 ": type %d of RDB version %" PRIu32 " is not known",
                    import->path, reader->cursor.problem_offset - 1, (int)reader->type,
                    reader->version);
    if (found == GF_RDB_FOUND_DAMAGE)
        client_fail(STATUS_NOTHING, "%s: offset %" PRIu64 ": %s", import->path,
                    reader->cursor.problem_offset, reader->cursor.problem);
    progress_end(&import->progress);
    if (!import->quiet)
        printf("%s: version %" PRIu32 "%s%.*s, %" PRIu64 " keys in %" PRIu32 " databases\n",
               import->path, reader->version, reader->made_by.size > 0 ? " by " : "",
               (int)reader->made_by.size, reader->made_by.data, import->keys,
               import->databases_count);
    gf_rdb_reader_deinit(reader);
}

/* ---- the server ---------------------------------------------------------------------------- */

/* One request that is answered before anything else is done; argument: or NULL. */
static struct client_element ask(struct import *import, const char *command, const char *argument)
{
    gf_rdb_request_begin_alone(&import->requests, command);
    if (argument)
        gf_rdb_request_add_text(&import->requests, argument);
    gf_rdb_request_end(&import->requests);
    client_send(&import->client, &import->requests.chain);
    return client_read(&import->client);
}

static bool is_gofish(struct import *import)
{
    return gf_bytes_match(GF_BYTES("*gofish_version:*"), ask(import, "INFO", "server").text, false);
}

/* Every database that keys go to exists, and none of them is there already. */
static void targets_check(struct import *import)
{
    for (uint32_t i = 0; i < import->databases_count; i++) {
        uint64_t target = import->databases[i].target;
        struct client_element answer;
        char text[GF_I64_TEXT_MAX + 1];

        snprintf(text, sizeof(text), "%" PRIu64, target);
        answer = ask(import, "SELECT", text);
        if (answer.type == '-')
            client_fail(STATUS_NOTHING, "the server does not give database %s: %.*s", text,
                        (int)answer.text.size, answer.text.data);
        for (uint32_t j = 0; j < i && !import->replace; j++)
            if (import->databases[j].target == target)
                client_fail(STATUS_NOTHING,
                            "two databases of the file go to %s: with --replace the later one's "
                            "keys replace the other's",
                            text);
        answer = ask(import, "DBSIZE", NULL);
        if (answer.number > 0 && !import->replace)
            client_fail(STATUS_NOTHING,
                        "database %s of the server has %" PRId64 " keys: give --replace, or "
                        "another one with --db-map",
                        text, answer.number);
    }
}

/* The server refused this request. Of those behind it some may have succeeded. */
static _Noreturn void refused(struct import *import, const struct sent *sent, struct gf_bytes error)
{
    struct gf_rdb_reader reader;
    char key[CLIENT_QUOTED_MAX + 4];
    char why[256];

    snprintf(why, sizeof(why), "%.*s", (int)error.size, error.data);
    gf_rdb_reader_init(&reader, import->file);
    reader.cursor.at = import->file.data + sent->offset;
    (void)gf_rdb_reader_next(&reader);
    client_fail(STATUS_PART,
                "the server refused key '%s': %s\nAt least %" PRIu64 " of %" PRIu64
                " keys are loaded",
                client_quote(reader.key, key), why, sent->keys_before, import->keys);
}

static void answers_read(struct import *import, uint64_t left_max)
{
    while (import->sent - import->answered > left_max) {
        struct client_element answer = client_read(&import->client);

        if (answer.type == '-')
            refused(import, &import->on_the_way[import->answered % ON_THE_WAY_MAX], answer.text);
        client_skip(&import->client, &answer);
        import->answered++;
    }
}

static bool request_done(struct gf_rdb_requests *requests)
{
    struct import *import = gf_container(requests, struct import, requests);

    import->on_the_way[import->sent++ % ON_THE_WAY_MAX] =
        (struct sent){.offset = import->reader.key_offset, .keys_before = import->keys_done};
    if (gf_chain_size(&requests->chain) >= SEND_SIZE) {
        client_send(&import->client, &requests->chain);
        progress_tell(&import->progress, "%" PRIu64 " of %" PRIu64 " keys loaded, %d%%",
                      import->keys_done, import->keys, percent_read(import));
    }
    if (import->sent - import->answered == ON_THE_WAY_MAX) {
        client_send(&import->client, &requests->chain);
        answers_read(import, ON_THE_WAY_MAX / 2);
    }
    return true;
}

/* Ends a request whose refusal does not end the import, and waits for its answer. */
static struct client_element request_try(struct import *import)
{
    gf_rdb_request_end(&import->requests);
    client_send(&import->client, &import->requests.chain);
    answers_read(import, 1);
    import->answered++;
    return client_read(&import->client);
}

/* Pass over a value. */
static void key_skip(struct import *import)
{
    struct gf_rdb_requests nothing;

    gf_rdb_requests_init(&nothing, NULL);
    nothing.reply.discard = true;
    gf_rdb_value_read(&import->reader, &nothing);
}

static void database_select(struct import *import, uint64_t target)
{
    char text[GF_I64_TEXT_MAX];

    if (target == import->selected)
        return;
    gf_rdb_request_begin(&import->requests, "SELECT", gf_bytes_of_u64(text, target));
    gf_rdb_request_end(&import->requests);
    import->selected = target;
}

/* What a stream has, and commands cannot make. */
struct stream_extras {
    bool has_consumers; /* with their times */
    bool has_marks;     /* of IDMP or XNACK */
};

static void consumer_note(void *extras, const struct gf_rdb_consumer *consumer)
{
    (void)consumer;
    ((struct stream_extras *)extras)->has_consumers = true;
}

static void released_note(void *extras, const struct gf_rdb_pending *pending)
{
    (void)pending;
    ((struct stream_extras *)extras)->has_marks = true;
}

static void idmp_note(void *extras, const struct gf_rdb_idmp *idmp)
{
    ((struct stream_extras *)extras)->has_marks |= idmp->added > 0;
}

/* `value` spans the last key's value. Returns whether the server has taken it. */
static bool value_restore(struct import *import, const struct gf_rdb_reader *value)
{
    struct gf_bytes bytes = {value->cursor.at, (size_t)(value->cursor.end - value->cursor.at)};
    struct gf_chain chain = {0};
    struct gf_buf payload = {0};

    if (bytes.size > RESTORE_SIZE_MAX || !(import->is_gofish || gf_rdb_is_portable(value)))
        return false;
    gf_rdb_write_number(&chain, value->type, 1);
    gf_chain_append(&chain, bytes);
    gf_rdb_payload_seal(&chain, value->version, NULL);
    gf_chain_seal(&chain);
    for (const struct gf_chunk *chunk = chain.first; chunk; chunk = chunk->next)
        gf_buf_add(&payload, gf_chunk_bytes(chunk));
    gf_chain_clear(&chain);
    gf_rdb_request_begin(&import->requests, "RESTORE", value->key);
    gf_rdb_request_add_text(&import->requests, "0");
    gf_rdb_request_add(&import->requests, gf_buf_bytes(&payload));
    gf_buf_deinit(&payload);
    return request_try(import).type != '-';
}

static void stream_load(struct import *import)
{
    static const struct gf_rdb_stream_visitor visitor = {
        .consumer = consumer_note, .released = released_note, .idmp = idmp_note};
    struct gf_rdb_reader value = import->reader; /* only for its cursor and its key */
    struct stream_extras extras = {0};
    char key[CLIENT_QUOTED_MAX + 4];

    gf_rdb_stream_read(&import->reader, &visitor, &extras);
    value.cursor.end = import->reader.cursor.at;
    if (extras.has_consumers || extras.has_marks) {
        if (value_restore(import, &value))
            return;
        fprintf(
            stderr, "key '%s' cannot go by RESTORE, and loses %s\n", client_quote(value.key, key),
            extras.has_marks ? "its marks of IDMP or XNACK" : "the idle times of its consumers");
        import->is_partial |= extras.has_marks;
    }
    import->reader.cursor.at = value.cursor.at;
    gf_rdb_value_read(&import->reader, &import->requests);
}

static void key_load(struct import *import)
{
    struct gf_rdb_reader *reader = &import->reader;
    struct gf_rdb_requests *requests = &import->requests;

    database_select(import, database_find(import, reader->database)->target);
    if (import->replace && reader->type != GF_RDB_STRING) { /* SET replaces by itself */
        gf_rdb_request_begin(requests, "UNLINK", reader->key);
        gf_rdb_request_end(requests);
    }
    if (gf_rdb_value_kind(reader) == GF_RDB_KIND_STREAM)
        stream_load(import);
    else
        gf_rdb_value_read(reader, requests);
    if (reader->expire_ms > 0) {
        gf_rdb_request_begin(requests, "PEXPIREAT", reader->key);
        gf_rdb_request_add_number(requests, (int64_t)reader->expire_ms);
        gf_rdb_request_end(requests);
    }
    import->keys_done++;
}

/* As after an earlier import of the same file into other databases. */
static bool library_is_there(struct import *import)
{
    struct gf_rdb_reader dump;
    bool is_there = false;

    gf_rdb_request_begin(&import->requests, "FUNCTION", GF_BYTES("DUMP"));
    if (!gf_rdb_payload_verify(&dump, request_try(import).text, NULL))
        return false;
    while (!is_there && gf_rdb_functions_next(&dump))
        is_there = gf_bytes_equal(dump.library, import->reader.library);
    gf_rdb_reader_deinit(&dump);
    return is_there;
}

/* The keys are loaded even if the server refuses a library. */
static void library_load(struct import *import)
{
    struct gf_rdb_requests *requests = &import->requests;
    struct client_element answer;
    char why[CLIENT_WHY_MAX];

    gf_rdb_request_begin(requests, "FUNCTION", GF_BYTES("LOAD"));
    if (import->replace)
        gf_rdb_request_add_text(requests, "REPLACE");
    gf_rdb_request_add(requests, import->reader.library);
    answer = request_try(import);
    snprintf(why, sizeof(why), "%.*s", (int)answer.text.size, answer.text.data);
    if (answer.type != '-' || library_is_there(import)) {
        import->functions_done++;
        return;
    }
    fprintf(stderr, "the server refused a library of functions: %s\n", why);
    import->is_partial = true;
}

static void index_lost(struct gf_rdb_index_visitor *indexes, struct gf_bytes what, const char *why)
{
    char name[CLIENT_QUOTED_MAX + 4];

    fprintf(stderr, "of the search indexes, '%s' is left out: %s\n", client_quote(what, name), why);
    gf_container(indexes, struct import, indexes)->is_partial = true;
}

/* The keys are loaded even if the server refuses an index. */
static void index_load(struct gf_rdb_index_visitor *indexes, const struct gf_bytes *words,
                       uint32_t count)
{
    struct import *import = gf_container(indexes, struct import, indexes);
    const struct move *move = move_find(import, 0);
    char name[CLIENT_QUOTED_MAX + 4], why[CLIENT_QUOTED_MAX + 4], command[CLIENT_QUOTED_MAX + 4];
    bool is_create = gf_bytes_is(words[0], "FT.CREATE");
    bool keeps_alias = gf_bytes_is(words[0], "FT.ALIASUPDATE") && !import->replace;
    struct client_element answer;

    if (!is_create && !import->has_made_index)
        return;
    if (move && move->to != 0) {
        index_lost(indexes, words[1], "only database 0 can have indexes");
        return;
    }
    database_select(import, 0);
    client_quote(keeps_alias ? GF_BYTES("FT.ALIASADD") : words[0], command);
    gf_rdb_request_begin_alone(&import->requests, command);
    for (uint32_t i = 1; i < count; i++)
        gf_rdb_request_add(&import->requests, words[i]);
    answer = request_try(import);
    client_quote(words[1], name);
    if (is_create)
        import->has_made_index = answer.type != '-';
    if (answer.type != '-') {
        import->indexes_done += is_create;
    } else if (gf_bytes_is(answer.text, "Index already exists")) {
        fprintf(stderr, "the server has an index '%s' already, and keeps its definition\n", name);
    } else {
        fprintf(stderr, "the server refused %s '%s': %s\n", command, name,
                client_quote(answer.text, why));
        import->is_partial = true;
    }
}

/* The whole file again, for the server. */
static void file_load(struct import *import)
{
    const struct gf_rdb_reader *reader = &import->reader;
    enum gf_rdb_found found;
    struct timespec now;
    uint64_t now_ms;

    clock_gettime(CLOCK_REALTIME, &now);
    now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    import->selected = UINT64_MAX;
    import->client.failure = STATUS_PART;
    import->requests.done = request_done;
    import->indexes = (struct gf_rdb_index_visitor){.request = index_load, .loss = index_lost};
    gf_rdb_reader_init(&import->reader, import->file);
    while ((found = record_next(import)) < GF_RDB_FOUND_END) {
        bool has_expired = reader->expire_ms > 0 && reader->expire_ms <= now_ms;

        if (found == GF_RDB_FOUND_FUNCTION && !import->skip_functions)
            library_load(import);
        if (found == GF_RDB_FOUND_MODULE && gf_rdb_has_indexes(reader) && !import->skip_indexes)
            gf_rdb_indexes_read(reader, &import->indexes);
        if (found != GF_RDB_FOUND_KEY)
            continue;
        import->expired += has_expired;
        if (has_expired || gf_rdb_value_kind(reader) == GF_RDB_KIND_MODULE)
            key_skip(import);
        else
            key_load(import);
    }
    if (found == GF_RDB_FOUND_DAMAGE)
        client_fail(STATUS_PART, "%s changed while it was read", import->path);
    client_send(&import->client, &import->requests.chain);
    answers_read(import, 0);
    gf_rdb_reader_deinit(&import->reader);
}

/* ---- the program --------------------------------------------------------------------------- */

static void summary_show(const struct import *import, uint64_t took_ms)
{
    if (import->quiet)
        return;
    progress_end(&import->progress);
    printf("%" PRIu64 " keys loaded in %.1f s\n", import->keys_done, (double)took_ms / 1000);
    if (import->expired > 0)
        printf("%" PRIu64 " keys had expired\n", import->expired);
    if (import->modules > 0)
        printf("left out: %" PRIu64 " values of modules\n", import->modules);
    if (import->indexes_done > 0)
        printf("%" PRIu64 " search indexes defined\n", import->indexes_done);
    if (import->functions_done > 0)
        printf("%" PRIu64 " libraries of functions loaded\n", import->functions_done);
    if (import->functions > import->functions_done)
        printf("left out: %" PRIu64 " libraries of functions\n",
               import->functions - import->functions_done);
}

static bool flag_read(struct import *import, const char *name)
{
    bool *flag = strcmp(name, "--replace") == 0          ? &import->replace
                 : strcmp(name, "--skip-modules") == 0   ? &import->skip_modules
                 : strcmp(name, "--skip-functions") == 0 ? &import->skip_functions
                 : strcmp(name, "--skip-indexes") == 0   ? &import->skip_indexes
                 : strcmp(name, "--check") == 0          ? &import->check
                 : strcmp(name, "--quiet") == 0          ? &import->quiet
                                                         : NULL;

    if (flag)
        *flag = true;
    return flag != NULL;
}

/* The value of --db-map. */
static void moves_read(struct import *import, const char *at)
{
    while (*at) {
        struct move move;
        int size = 0;

        if (sscanf(at, "%" SCNu64 ":%" SCNu64 "%n", &move.from, &move.to, &size) != 2 ||
            (at[size] != ',' && at[size] != '\0') || import->moves_count == DATABASES_MAX)
            client_fail(CLIENT_USAGE, "--db-map is like 0:3,1:4");
        if (move_find(import, move.from))
            client_fail(CLIENT_USAGE, "--db-map says twice where database %" PRIu64 " goes",
                        move.from);
        import->moves[import->moves_count++] = move;
        at += size + (at[size] == ',');
    }
}

static void arguments_read(struct import *import, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        about_answer(argv, i, usage);
        if (flag_read(import, argv[i]))
            continue;
        if (argv[i][0] != '-' && import->path == NULL)
            import->path = argv[i];
        else if (i + 1 < argc && strcmp(argv[i], "--db-map") == 0)
            moves_read(import, argv[++i]);
        else if (!client_option(&import->server, argv, &i))
            client_fail(CLIENT_USAGE, "what is '%s'? --help tells what there is", argv[i]);
    }
    if (import->path == NULL)
        client_fail(CLIENT_USAGE, "which file? --help tells more");
}

int main(int argc, char **argv)
{
    struct import *import = calloc(1, sizeof(struct import));
    uint64_t started = progress_now_ms();
    int status;

    if (import == NULL)
        return STATUS_NOTHING;
    import->server = CLIENT_OPTIONS_DEFAULT;
    arguments_read(import, argc, argv);
    progress_start(&import->progress, import->quiet);
    file_open(import);
    file_check(import);
    if (!import->check) {
        client_open(&import->client, &import->server);
        client_wait(&import->client, import->quiet);
        import->requests.reply.discard = false;
        targets_check(import);
        import->is_gofish = is_gofish(import);
        if (import->is_gofish)
            rdb_mark_set(&import->client, import->file.size);
        file_load(import);
        if (import->is_gofish)
            rdb_mark_clear(&import->client, import->file.size);
        client_close(&import->client);
        gf_rdb_requests_deinit(&import->requests);
        summary_show(import, progress_now_ms() - started);
    }
    status = import->is_partial ? STATUS_PART : EXIT_SUCCESS;
    free(import);
    return status;
}
