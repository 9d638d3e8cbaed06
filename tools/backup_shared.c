/* Copies what belongs to no key: libraries, indexes, feeds and users. See backup_copy.h. */
#include <stdio.h>

#include "core/text.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/definition.h"
#include "shards/storage/log/entry.h"
#include "tools/backup_copy.h"

struct shared {
    struct backup_link *link; /* to the target */
    const struct backup_claim *claim;
    bool warns;
    struct gf_buf libraries; /* as FUNCTION DUMP answers */
    struct gf_definition definition;
    struct gf_buf users, target_users; /* the lines of ACL LIST, each behind a line feed */
};

/* ---- libraries ------------------------------------------------------------------------------- */

static void libraries_step(void *context)
{
    struct shared *shared = context;

    (void)backup_link_ask(shared->link, "FUNCTION RESTORE %b REPLACE",
                          gf_buf_bytes(&shared->libraries));
}

static void libraries_copy(struct shared *shared, struct backup_link *source,
                           struct backup_claim *target)
{
    if (backup_field_number(backup_link_ask(source, "INFO").text, "\nnumber_of_libraries:") == 0)
        return;
    gf_buf_add(&shared->libraries, backup_link_ask(source, "FUNCTION DUMP").text);
    backup_claim_try(target, libraries_step, shared);
    gf_buf_deinit(&shared->libraries);
}

/* ---- indexes --------------------------------------------------------------------------------- */

/* Sends a command with the definition's words from `first` on. */
static struct client_element definition_send(struct shared *shared, const char *command,
                                             uint32_t first)
{
    struct gf_rdb_requests *requests = &shared->link->requests;

    backup_link_add(shared->link, "SELECT 0");
    gf_rdb_request_begin_alone(requests, command);
    for (uint32_t i = first; i < shared->definition.words_count; i++)
        gf_rdb_request_add(requests, shared->definition.words[i]);
    gf_rdb_request_end(requests);
    backup_link_drain(shared->link, 1);
    return backup_link_read_any(shared->link);
}

static void definition_step(void *context)
{
    struct shared *shared = context;
    const struct gf_definition *definition = &shared->definition;
    bool is_alias = gf_bytes_is(definition->kind, GF_DEFINITION_ALIAS);
    struct client_element answer =
        definition_send(shared, is_alias ? "FT.ALIASUPDATE" : "FT.CREATE", 0);
    char name[CLIENT_QUOTED_MAX + 4];

    if (answer.type != '-')
        return;
    client_quote(definition->words[0], name);
    if (!gf_bytes_match(GF_BYTES("*already exists*"), answer.text, false))
        client_stop("the target refuses the index '%s': %.*s", name, (int)answer.text.size,
                    answer.text.data);
    if (shared->warns)
        fprintf(stderr, "warning: the target keeps its own index '%s'\n", name);
}

/* An empty word ends each group. */
static void synonyms_step(void *context)
{
    struct shared *shared = context;
    const struct gf_definition *definition = &shared->definition;
    struct gf_rdb_requests *requests = &shared->link->requests;

    for (uint32_t i = 1; i < definition->words_count; i++) {
        gf_rdb_request_begin(requests, "FT.SYNUPDATE", definition->words[0]);
        gf_rdb_request_add(requests, definition->words[i++]);
        gf_rdb_request_add(requests, GF_BYTES("SKIPINITIALSCAN")); /* so no term is taken for it */
        while (i < definition->words_count && definition->words[i].size > 0)
            gf_rdb_request_add(requests, definition->words[i++]);
        gf_rdb_request_end(requests);
        backup_link_drain(shared->link, 0);
    }
}

/* ARCHIVE SHARED answers a version, and an entry with the setting. */
static void indexes_copy(struct shared *shared, struct backup_link *source,
                         struct backup_claim *target)
{
    struct gf_loader loader = gf_loader_of(backup_link_ask(source, "ARCHIVE SHARED 0").text);
    struct gf_entry_reader reader = {0};
    struct gf_limits limits;

    (void)gf_load_u64(&loader);
    gf_entry_read(&reader, (struct gf_bytes){loader.at, gf_loader_left(&loader)}, &limits);
    if (gf_entry_next(&reader) != GF_ENTRY_RAN || reader.words_count != 4)
        client_stop("the gofish beside this tool is of an earlier release");
    for (struct gf_bytes rest = reader.words[3]; gf_definition_next(&rest, &shared->definition);) {
        bool is_synonyms = gf_bytes_is(shared->definition.kind, GF_DEFINITION_SYNONYMS);

        backup_claim_try(target, is_synonyms ? synonyms_step : definition_step, shared);
    }
    gf_entry_reader_deinit(&reader);
}

/* ---- feeds ----------------------------------------------------------------------------------- */

#define STREAM_WORD 2u /* of a line: the arguments of FEED.CREATE begin there */

/* Tells the stream's readers of the gap. A second try gives the entry the same `id`. */
static bool gap_mark(struct shared *shared)
{
    const struct backup_claim *claim = shared->claim;

    backup_link_add(shared->link, "XADD %b * key %b event gap time %u id %u",
                    shared->definition.words[STREAM_WORD], GF_BYTES(""), claim->time_ms,
                    (claim->id ^ claim->time_ms) & INT64_MAX);
    return backup_link_read_any(shared->link).type != '-';
}

static void feed_step(void *context)
{
    struct shared *shared = context;
    const struct gf_definition *definition = &shared->definition;
    struct client_element answer = definition_send(shared, "FEED.CREATE", STREAM_WORD);
    char name[CLIENT_QUOTED_MAX + 4];

    client_quote(definition->words[STREAM_WORD], name);
    /* Release 0.3 took a prefix that ends in a star. No rerun could get past its refusal. */
    if (answer.type == '-' && gf_bytes_match(GF_BYTES("*is no pattern*"), answer.text, false)) {
        fprintf(stderr,
                "warning: the feed '%s' is left out, because a prefix of it ends in *. Its stream "
                "is restored: send FEED.CREATE without that *\n",
                name);
        return;
    }
    if (answer.type == '-' && !gf_bytes_match(GF_BYTES("*a feed already*"), answer.text, false))
        client_stop("the target refuses the feed '%s': %.*s", name, (int)answer.text.size,
                    answer.text.data);
    if (answer.type == '-')
        fprintf(stderr, "warning: the target keeps its own feed '%s'\n", name);
    fprintf(stderr,
            "warning: the feed '%s' lacks any changes that were on their way to it, and the "
            "expiries since the backup; %s\n",
            name,
            gap_mark(shared) ? "a `gap` entry tells its readers"
                             : "tell its readers, because its stream takes no entry");
}

void backup_copy_feeds(struct gf_bytes lines, struct backup_claim *target)
{
    struct shared shared = {.link = &target->link, .claim = target};

    while (gf_definition_next(&lines, &shared.definition)) {
        if (shared.definition.words_count <= STREAM_WORD)
            client_stop("the backup is damaged: a feed has no stream");
        backup_claim_try(target, feed_step, &shared);
    }
}

/* ---- users ----------------------------------------------------------------------------------- */

static void users_list(struct backup_link *link, struct gf_buf *lines)
{
    lines->size = 0;
    for (int64_t count = backup_link_ask(link, "ACL LIST").number; count > 0; count--) {
        gf_buf_add(lines, client_read(&link->client).text);
        gf_buf_add_text(lines, "\n");
    }
}

static struct gf_bytes user_name(struct gf_bytes line)
{
    (void)gf_text_cut(&line, ' ');
    return gf_text_cut(&line, ' ');
}

/* Its line; or nothing. */
static struct gf_bytes user_find(struct gf_bytes lines, struct gf_bytes name)
{
    while (lines.size > 0) {
        struct gf_bytes line = gf_text_cut(&lines, '\n');

        if (gf_bytes_equal(user_name(line), name))
            return line;
    }
    return GF_BYTES("");
}

/* As on a server without a password. */
static bool is_untouched_default(struct gf_bytes line)
{
    return gf_bytes_match(GF_BYTES("user default on nopass *~\\* &\\* *+@all"), line, false);
}

static void user_create(struct backup_link *link, struct gf_bytes line)
{
    struct gf_bytes name = user_name(line);
    struct client_element answer;
    char text[CLIENT_QUOTED_MAX + 4];

    (void)gf_text_cut(&line, ' ');
    gf_rdb_request_begin(&link->requests, "ACL", GF_BYTES("SETUSER"));
    while (line.size > 0)
        gf_rdb_request_add(&link->requests, gf_text_cut(&line, ' '));
    gf_rdb_request_end(&link->requests);
    answer = backup_link_read_any(link);
    if (answer.type == '-')
        client_stop("the target refuses the user '%s' (see --without-settings): %.*s",
                    client_quote(name, text), (int)answer.text.size, answer.text.data);
}

static void users_step(void *context)
{
    struct shared *shared = context;
    char text[CLIENT_QUOTED_MAX + 4];

    users_list(shared->link, &shared->target_users);
    for (struct gf_bytes rest = gf_buf_bytes(&shared->users); rest.size > 0;) {
        struct gf_bytes line = gf_text_cut(&rest, '\n');
        struct gf_bytes own = user_find(gf_buf_bytes(&shared->target_users), user_name(line));

        if (own.size == 0)
            user_create(shared->link, line);
        else if (shared->warns && !gf_bytes_equal(own, line) && !is_untouched_default(line))
            fprintf(stderr, "warning: the target keeps its own user '%s'\n",
                    client_quote(user_name(line), text));
    }
}

static void users_copy(struct shared *shared, struct backup_link *source,
                       struct backup_claim *target)
{
    struct gf_bytes rest;

    users_list(source, &shared->users);
    rest = gf_buf_bytes(&shared->users);
    if (!is_untouched_default(gf_text_cut(&rest, '\n')) || rest.size > 0)
        backup_claim_try(target, users_step, shared);
    gf_buf_deinit(&shared->users);
    gf_buf_deinit(&shared->target_users);
}

void backup_copy_shared(struct backup_link *source, struct backup_claim *target, bool warns)
{
    struct shared shared = {.link = &target->link, .warns = warns};

    libraries_copy(&shared, source, target);
    indexes_copy(&shared, source, target);
    users_copy(&shared, source, target);
}
