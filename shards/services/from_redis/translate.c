/* See translate.h. */
#include "shards/services/from_redis/translate.h"

#include <stdio.h>

#include "core/text.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "modules/trait.h"
#include "protocol/rdb/indexes.h"
#include "protocol/rdb/trie.h"
#include "shards/services/from_redis/triples.h"

#define OPTIONS_MAX 16u /* of an XADD that are looked at */

struct request {
    struct gf_translator *translator;
    const struct gf_command *command;
    struct gf_bytes *words;
    uint32_t count;
    struct gf_bytes extra[2]; /* words to append */
    uint32_t extra_count;
    char text[2 * GF_I64_TEXT_MAX + 4]; /* of a word that is made */
};

static void word_append(struct request *r, struct gf_bytes word)
{
    r->extra[r->extra_count++] = word;
}

static bool is_queued(const struct request *r)
{
    return r->translator->is_in_transaction || r->translator->is_in_group;
}

/* ---- relative times -------------------------------------------------------------------------- */

/* A bad number stays bad, so that its command fails. */
static struct gf_bytes time_of(struct request *r, struct gf_bytes amount, int64_t unit_ms)
{
    int64_t time_ms;

    if (!gf_bytes_parse_i64(amount, &time_ms) ||
        __builtin_mul_overflow(time_ms, unit_ms, &time_ms) ||
        __builtin_add_overflow(time_ms, r->translator->now_ms, &time_ms))
        return GF_BYTES("?");
    return gf_bytes_of_i64(r->text, time_ms);
}

static void expire_rewrite(struct request *r)
{
    r->words[0] = r->command->name[0] == 'H' ? GF_BYTES("HPEXPIREAT") : GF_BYTES("PEXPIREAT");
    r->words[2] = time_of(r, r->words[2], strstr(r->command->name, "PEX") ? 1 : 1000);
}

static void setex_rewrite(struct request *r)
{
    word_append(r, time_of(r, r->words[2], r->command->name[0] == 'P' ? 1 : 1000));
    r->words[0] = GF_BYTES("SET");
    r->words[2] = r->words[3];
    r->words[3] = GF_BYTES("PXAT");
}

static void options_rewrite(struct request *r, uint64_t first)
{
    for (uint64_t i = first; i + 1 < r->count; i++) {
        struct gf_bytes word = r->words[i];
        uint64_t fields;

        if (gf_bytes_is(word, "EX") || gf_bytes_is(word, "PX")) {
            r->words[i++] = GF_BYTES("PXAT");
            r->words[i] = time_of(r, r->words[i], gf_bytes_is(word, "PX") ? 1 : 1000);
        } else if (gf_bytes_match(GF_BYTES("IF*"), word, true)) {
            i++;
        } else if (gf_bytes_is(word, "FIELDS") && gf_bytes_parse_u64(r->words[i + 1], &fields)) {
            i += 1 + 2 * (uint64_t)(uint32_t)fields;
        }
    }
}

static void key_options_rewrite(struct request *r)
{
    options_rewrite(r, 2);
}

static void set_rewrite(struct request *r)
{
    options_rewrite(r, 3);
}

static void msetex_rewrite(struct request *r)
{
    uint64_t keys;

    if (gf_bytes_parse_u64(r->words[1], &keys) && keys < r->count)
        options_rewrite(r, 2 + 2 * keys);
}

static void restore_rewrite(struct request *r)
{
    for (uint32_t i = 4; i < r->count; i++) {
        if (gf_bytes_is(r->words[i], "ABSTTL"))
            return;
    }
    if (!gf_bytes_is(r->words[2], "0"))
        r->words[2] = time_of(r, r->words[2], 1);
    word_append(r, GF_BYTES("ABSTTL"));
}

/* ---- other changes --------------------------------------------------------------------------- */

/* The words of an option of XADD or XTRIM; 0: it is none. */
static uint32_t stream_option_count(struct gf_bytes name, struct gf_bytes next)
{
    if (gf_bytes_is(name, "MAXLEN") || gf_bytes_is(name, "MINID"))
        return gf_bytes_is(next, "=") || gf_bytes_is(next, "~") ? 3 : 2;
    if (gf_bytes_is(name, "IDMP"))
        return 3;
    if (gf_bytes_is(name, "IDMPAUTO"))
        return 2;
    return gf_bytes_match(GF_BYTES("[a-z]*"), name, true);
}

/* Redis lets only its primary send these: a LIMIT beside an exact trim, where it does not count,
 * and an idempotent XADD with the id that it got. One without an id was a duplicate there. It is
 * dropped, because it may be none here any more. */
static void stream_rewrite(struct request *r)
{
    bool is_idempotent = false;
    uint32_t i = 2;

    for (uint32_t step = 1, left = OPTIONS_MAX; step > 0 && left > 0 && i + 1 < r->count; left--) {
        if (gf_bytes_is(r->words[i], "LIMIT")) {
            r->count -= 2;
            memmove(r->words + i, r->words + i + 2, (r->count - i) * sizeof(*r->words));
        } else {
            is_idempotent |= gf_bytes_match(GF_BYTES("IDMP*"), r->words[i], true);
            step = stream_option_count(r->words[i], r->words[i + 1]);
            i += step;
        }
    }
    if (is_idempotent && i < r->count && gf_bytes_is(r->words[i], "*")) {
        r->count = 0;
    } else if (is_idempotent && i < r->count) {
        snprintf(r->text, sizeof(r->text), "=%.*s", (int)r->words[i].size, r->words[i].data);
        r->words[i] = gf_bytes_of(r->text);
    }
}

/* Each primary of a cluster passes the same libraries on. */
static void function_rewrite(struct request *r)
{
    if (gf_bytes_is(r->words[1], "LOAD") && r->count == 3) {
        word_append(r, r->words[2]);
        r->words[2] = GF_BYTES("REPLACE");
    } else if (gf_bytes_is(r->words[1], "RESTORE") &&
               !gf_bytes_is(r->words[r->count - 1], "FLUSH")) {
        r->count = 3;
        word_append(r, GF_BYTES("REPLACE"));
    }
}

static void json_del_rewrite(struct request *r)
{
    if (r->translator->keeps_empty_documents && r->count == 3)
        word_append(r, GF_BYTES("KEEPEMPTY"));
}

/* The source has skipped a path without a parent, for which our JSON.MSET would set nothing. */
static void json_mset_rewrite(struct request *r)
{
    struct gf_sink *sink = r->translator->sink;
    bool has_only_roots = true;

    for (uint32_t i = 2; i < r->count; i += 3)
        has_only_roots &= gf_bytes_is(r->words[i], "$") || gf_bytes_is(r->words[i], ".");
    if (has_only_roots || r->count % 3 != 1)
        return;
    if (!is_queued(r))
        GF_SINK_COMMAND(sink, GF_BYTES("MULTI"));
    for (uint32_t i = 1; i < r->count; i += 3)
        GF_SINK_COMMAND(sink, r->words[0], r->words[i], r->words[i + 1], r->words[i + 2]);
    if (!is_queued(r))
        GF_SINK_COMMAND(sink, GF_BYTES("EXEC"));
    r->count = 0;
}

static void bloom_rewrite(struct request *r)
{
    if (gf_bloom_defaults_send(&r->translator->bloom_defaults, r->translator->sink, r->words,
                               r->count))
        r->count = 0;
}

/* RediSearch also passes on the suggestions that it has ignored. */
static void sugadd_rewrite(struct request *r)
{
    double score;

    if (gf_bytes_parse_double(r->words[3], &score) &&
        ((float)score == 0 || !gf_trie_text_fits(r->words[2])))
        r->count = 0;
}

#define REWRITE(name, function)                                                                    \
    {                                                                                              \
        {name, sizeof(name) - 1}, function                                                         \
    }

static const struct {
    struct gf_bytes name;
    void (*run)(struct request *r);
} rewrites[] = {
    REWRITE("SET", set_rewrite),
    REWRITE("SETEX", setex_rewrite),
    REWRITE("PSETEX", setex_rewrite),
    REWRITE("MSETEX", msetex_rewrite),
    REWRITE("GETEX", key_options_rewrite),
    REWRITE("INCREX", key_options_rewrite),
    REWRITE("HSETEX", key_options_rewrite),
    REWRITE("EXPIRE", expire_rewrite),
    REWRITE("PEXPIRE", expire_rewrite),
    REWRITE("HEXPIRE", expire_rewrite),
    REWRITE("HPEXPIRE", expire_rewrite),
    REWRITE("RESTORE", restore_rewrite),
    REWRITE("RESTORE-ASKING", restore_rewrite),
    REWRITE("XADD", stream_rewrite),
    REWRITE("XTRIM", stream_rewrite),
    REWRITE("FUNCTION", function_rewrite),
    REWRITE("JSON.DEL", json_del_rewrite),
    REWRITE("JSON.FORGET", json_del_rewrite),
    REWRITE("JSON.MSET", json_mset_rewrite),
    REWRITE("BF.ADD", bloom_rewrite),
    REWRITE("BF.MADD", bloom_rewrite),
    REWRITE("BF.INSERT", bloom_rewrite),
    REWRITE("BF.RESERVE", bloom_rewrite),
    REWRITE("FT.SUGADD", sugadd_rewrite),
};

static void request_send(struct request *r)
{
    struct gf_sink *sink = r->translator->sink;
    struct gf_bytes name = r->words[0];

    for (size_t i = 0; i < GF_COUNT(rewrites); i++) {
        if (name.size == rewrites[i].name.size && gf_bytes_is(name, rewrites[i].name.data))
            rewrites[i].run(r);
    }
    if (r->count == 0)
        return;
    gf_sink_header(sink, '*', r->count + r->extra_count);
    gf_sink_words(sink, r->words, r->count);
    gf_sink_words(sink, r->extra, r->extra_count);
    sink->end(sink, name, r->count > 1 ? r->words[1] : GF_BYTES(""));
}

/* ---- indexes --------------------------------------------------------------------------------- */

/* RediSearch sends most changes under a second name, which may be repeated. */
static const struct {
    const char *names[2]; /* behind FT. or _FT. */
    const char *own_name;
} index_changes[] = {
    {{"CREATE", "_CREATEIFNX"}, "FT.CREATE"},
    {{"ALTER", "_ALTERIFNX"}, "FT.ALTER"},
    {{"DROPINDEX", "_DROPINDEXIFX"}, "FT.DROPINDEX"},
    {{"DROP", "_DROPIFX"}, "FT.DROPINDEX"},
    {{"ALIASADD", "_ALIASADDIFNX"}, "FT.ALIASUPDATE"},
    {{"ALIASUPDATE", "ALIASUPDATE"}, "FT.ALIASUPDATE"},
    {{"ALIASDEL", "_ALIASDELIFX"}, "FT.ALIASDEL"},
    {{"SYNUPDATE", "SYNUPDATE"}, "FT.SYNUPDATE"},
};

/* A drop may ask the replica to delete documents, and suggestions are keys. */
static bool is_only_about_indexes(const struct request *r)
{
    struct gf_bytes name = r->words[0];
    struct gf_bytes last = r->words[r->count - 1];

    if (!gf_text_take(&name, "FT.") && !gf_text_take(&name, "_FT."))
        return false;
    (void)gf_text_take(&name, "_");
    if (!gf_text_take(&name, "DROP"))
        return !gf_text_take(&name, "SUG");
    return r->count > 2 && last.size > 0 ? gf_bytes_match(GF_BYTES("*KEEPDOCS"), last, true)
                                         : gf_text_take(&name, "INDEX");
}

static const char *index_change_name(struct gf_bytes name)
{
    (void)gf_text_cut(&name, '.');
    for (size_t i = 0; i < GF_COUNT(index_changes); i++) {
        if (gf_bytes_is(name, index_changes[i].names[0]) ||
            gf_bytes_is(name, index_changes[i].names[1]))
            return index_changes[i].own_name;
    }
    return NULL;
}

/* A primary that is ahead may have sent documents of the new index already. ASYNC does nothing. */
static void initial_scan_keep(struct request *r)
{
    for (uint32_t i = 2; i < r->count && !gf_bytes_is(r->words[i], "SCHEMA"); i++) {
        if (gf_bytes_is(r->words[i], "SKIPINITIALSCAN"))
            r->words[i] = GF_BYTES("ASYNC");
    }
}

/* Under the plain names, valkey-search creates and drops the indexes of each database apart. */
static void index_change_send(struct request *r)
{
    struct gf_rdb_index_visitor *indexes = r->translator->indexes;
    const char *name = index_change_name(r->words[0]);

    if (!name || r->count < 2) {
        indexes->loss(indexes, r->words[0], "go-fish does not know that change");
    } else if (r->translator->database != 0 && (gf_bytes_is(r->words[0], "FT.CREATE") ||
                                                gf_bytes_is(r->words[0], "FT.DROPINDEX"))) {
        indexes->loss(indexes, r->words[1], "only database 0 can have indexes");
    } else {
        r->words[0] = gf_bytes_of(name);
        if (r->translator->is_one_of_several && gf_bytes_is(r->words[0], "FT.CREATE"))
            initial_scan_keep(r);
        indexes->request(indexes, r->words,
                         gf_bytes_is(r->words[0], "FT.DROPINDEX") ? 2 : r->count);
    }
}

static bool drops_indexes(const struct request *r)
{
    return (r->command->traits & GF_FLUSHES) &&
           (r->translator->database == 0 || (r->command->traits & GF_ALL_DATABASES));
}

/* ---- what may pass --------------------------------------------------------------------------- */

static const char *why_refused(const struct request *r)
{
    const struct gf_command *command = r->command;
    struct gf_bytes name = r->words[0];

    if (!command || !gf_command_arity_ok(command, r->count))
        return "go-fish does not know";
    if (command->traits & GF_RUNS_SCRIPT)
        return "is a script, and not its effects; set lua-replicate-commands yes there";
    if (r->translator->is_one_of_several && gf_bytes_is(name, "RESTORE-ASKING"))
        return "moves a key between its primaries; finish the resharding first";
    if (r->translator->is_one_of_several && (command->traits & GF_FLUSHES)) {
        r->translator->wants_new_copy = true;
        return "is only for the slots of that primary";
    }
    if (gf_bytes_is(name, "JSON.MSET") &&
        gf_triples_may_overlap(r->words, r->count, r->translator->pace))
        return "has paths that may overlap, and could give another document here; use JSON.SET in "
               "MULTI there";
    if ((command->flags & (GF_WRITE | GF_MAY_REPLICATE)) && !(command->flags & GF_BLOCKING) &&
        !gf_bytes_is(name, "MIGRATE"))
        return NULL;
    if ((command->traits & (GF_BEGINS_TRANSACTION | GF_RUNS_TRANSACTION)) ||
        gf_bytes_is(name, "SELECT"))
        return NULL;
    return "has no place in a replication stream";
}

/* The source has the same rename-command. */
static struct gf_bytes own_name(const struct gf_translator *translator, struct gf_bytes name)
{
    const struct gf_command *named = gf_registry_find_public(translator->registry, name);

    return named && (named->flags & GF_DISABLED) ? gf_bytes_of(named->name) : name;
}

const struct gf_command *gf_translator_find(const struct gf_translator *translator,
                                            struct gf_bytes *words, uint32_t count)
{
    const struct gf_command *command, *container;
    struct gf_bytes name = words[0];

    words[0] = own_name(translator, name);
    command = gf_registry_find_words(translator->registry, words, count, &container);
    words[0] = name;
    return command;
}

const char *gf_translate(struct gf_translator *translator, struct gf_bytes *words, uint32_t count)
{
    struct request r = {.translator = translator, .words = words, .count = count};
    const struct gf_command *container;
    const char *why;

    words[0] = own_name(translator, words[0]);
    if (gf_bytes_is(words[0], "REPLCONF")) {
        translator->wants_ack = true;
        return NULL;
    }
    if (gf_bytes_is(words[0], "PING") || gf_bytes_is(words[0], "SCRIPT"))
        return NULL; /* Redis 6 passes its cache of scripts on, which is no data */
    r.command = gf_registry_find_words(translator->registry, words, count, &container);
    if ((!r.command || (r.command->flags & GF_HOME)) && is_only_about_indexes(&r)) {
        index_change_send(&r);
        return NULL;
    }
    why = why_refused(&r);
    if (why)
        return why;
    if (r.command->traits & (GF_BEGINS_TRANSACTION | GF_RUNS_TRANSACTION)) {
        translator->is_in_transaction = r.command->traits & GF_BEGINS_TRANSACTION;
        if (translator->is_in_group)
            return NULL;
    }
    if (r.command->traits & GF_SELECTS)
        (void)gf_bytes_parse_u64(words[1], &translator->database); /* or the command fails */
    if (drops_indexes(&r))
        translator->indexes->request(translator->indexes, &GF_BYTES("FT._DROPALL"), 1);
    request_send(&r);
    return NULL;
}
