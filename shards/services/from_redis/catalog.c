/* See catalog.h. */
#include "shards/services/from_redis/catalog.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/log.h"
#include "core/text.h"
#include "modules/aggregate/index_filter.h"
#include "shards/base/settings/definition.h"
#include "shards/base/settings/list_option.h"
#include "shards/services/from_redis/coverage.h"
#include "shards/services/indexes/indexes.h"
#include "shards/worker.h"

#define NAME_SHOWN_MAX 80u
#define FAILURES_LOGGED_MAX 4096u
#define NAMES_PER_STEP 128u
#define HEAD_COUNT                                                                                 \
    4u /* words before the fields: FT.ALTER name SCHEMA ADD, or name ON type SCHEMA */

static struct gf_worker *worker_of(const struct gf_catalog_feed *feed)
{
    return feed->writer->attempt->worker;
}

static struct gf_pace *pace_of(const struct gf_catalog_feed *feed)
{
    return &feed->writer->attempt->routines->pace;
}

/* ---- failures -------------------------------------------------------------------------------- */

static void loss_note(struct gf_rdb_index_visitor *visitor, struct gf_bytes what, const char *why)
{
    struct gf_source_catalog *catalog =
        gf_container(visitor, struct gf_catalog_feed, visitor)->catalog;
    char text[sizeof(catalog->error)];

    if (catalog->is_skipped)
        return;
    snprintf(text, sizeof(text), "'%.*s' is left out: %.200s",
             (int)gf_text_head(what, NAME_SHOWN_MAX).size, what.data, why);
    gf_attempt_make_printable(text);
    if (catalog->failures_count++ == 0)
        memcpy(catalog->error, text, sizeof(text));
    if (catalog->failures_count <= FAILURES_LOGGED_MAX)
        gf_log_line(GF_LOG_WARNING, "replicaof: of the source's indexes, %s", text);
}

static void failure_note(struct gf_catalog_feed *feed, const struct gf_bytes *words,
                         const char *why)
{
    struct gf_buf what = {0};

    gf_buf_add(&what, words[0]);
    gf_buf_add_text(&what, " ");
    gf_buf_add(&what, gf_text_head(words[1], NAME_SHOWN_MAX));
    loss_note(&feed->visitor, gf_buf_bytes(&what), why);
    gf_buf_deinit(&what);
}

static void command_run(struct gf_catalog_feed *feed, const struct gf_bytes *words, uint32_t count)
{
    char error[GF_SOURCE_WHY_MAX];

    if (gf_source_writer_is_refused(feed->writer->attempt, words, count, error))
        failure_note(feed, words, error);
}

/* ---- the first primary's names --------------------------------------------------------------- */

static bool name_is_claimed(const struct gf_catalog_feed *feed, struct gf_bytes name)
{
    const struct gf_source_catalog *catalog = feed->catalog;
    uint64_t hash = gf_hash64(name.data, name.size, 0);

    gf_pace_step(pace_of(feed), GF_CATALOG_NAMES_MAX / NAMES_PER_STEP);
    for (uint32_t i = 0; i < catalog->names_count && i < GF_CATALOG_NAMES_MAX; i++) {
        if (catalog->names[i] == hash)
            return true;
    }
    return false;
}

/* Returns whether this primary's changes of the name count. */
static bool name_claim(struct gf_catalog_feed *feed, struct gf_bytes name)
{
    struct gf_source_catalog *catalog = feed->catalog;

    if (name_is_claimed(feed, name))
        return feed->is_first;
    if (feed->is_first)
        catalog->names[catalog->names_count++ % GF_CATALOG_NAMES_MAX] =
            gf_hash64(name.data, name.size, 0);
    return true;
}

/* ---- changes --------------------------------------------------------------------------------- */

/* By name or alias; or NULL. Release it. */
static const struct gf_schema *schema_find(const struct gf_catalog_feed *feed, struct gf_bytes name)
{
    const struct gf_instance *instance = gf_indexes_find(worker_of(feed), name);

    return instance ? gf_schema_acquire(instance->schema) : NULL;
}

/* The setting itself changes during any wait. */
static struct gf_buf setting_copy(const struct gf_catalog_feed *feed)
{
    struct gf_buf copy = {0};

    gf_buf_add(&copy, gf_rope_flatten(gf_settings_indexes(&worker_of(feed)->settings)));
    return copy;
}

static bool definition_next(const struct gf_catalog_feed *feed, struct gf_bytes *rest,
                            struct gf_definition *it)
{
    gf_pace_step(pace_of(feed), it->words_count);
    return gf_definition_next(rest, it);
}

static void name_remove(struct gf_catalog_feed *feed, struct gf_bytes command, struct gf_bytes name)
{
    if (gf_indexes_find(worker_of(feed), name))
        command_run(feed, (struct gf_bytes[]){command, name}, 2);
}

static void alias_update(struct gf_catalog_feed *feed, struct gf_bytes alias, struct gf_bytes name)
{
    const struct gf_instance *target = gf_indexes_find(worker_of(feed), name);

    if (!target || target != gf_indexes_find(worker_of(feed), alias))
        command_run(feed, (struct gf_bytes[]){GF_BYTES("FT.ALIASUPDATE"), alias, name}, 3);
}

/* The name keeps its aliases. */
static void index_replace(struct gf_catalog_feed *feed, const struct gf_schema *ours,
                          const struct gf_bytes *words, uint32_t count)
{
    struct gf_buf before = setting_copy(feed);
    struct gf_bytes rest = gf_buf_bytes(&before);
    bool is_index = gf_bytes_equal(ours->name, words[1]);
    struct gf_definition it = {0};
    char name[NAME_SHOWN_MAX];

    snprintf(name, sizeof(name), "%.*s", (int)words[1].size, words[1].data);
    gf_attempt_make_printable(name);
    gf_log_line(GF_LOG_WARNING, "replicaof: the source's index '%s' replaces a different one here",
                name);
    name_remove(feed, is_index ? GF_BYTES("FT.DROPINDEX") : GF_BYTES("FT.ALIASDEL"), words[1]);
    command_run(feed, words, count);
    while (definition_next(feed, &rest, &it)) {
        if (gf_bytes_is(it.kind, GF_DEFINITION_ALIAS) && gf_bytes_equal(it.words[1], words[1]))
            alias_update(feed, it.words[0], words[1]);
    }
    gf_buf_deinit(&before);
}

/* By the schema and not by what this core has done, because each node decides for itself. */
static bool may_lack_keys(const struct gf_catalog_feed *feed, struct gf_bytes name)
{
    const struct gf_instance *instance = gf_indexes_find(worker_of(feed), name);

    return instance->schema->skips_initial_scan && instance->serial > feed->catalog->flush_serial;
}

/* An index here never gives way to one that go-fish cannot take: it may be its substitute. */
static void index_create(struct gf_catalog_feed *feed, const struct gf_bytes *words, uint32_t count)
{
    char error[GF_SCHEMA_ERROR_SIZE];
    const struct gf_schema *theirs = gf_schema_create(words + 1, count - 1, error);
    const struct gf_schema *ours = schema_find(feed, words[1]);

    if (!theirs || !gf_index_filter_check(theirs, error))
        failure_note(feed, words, error);
    else if (!ours)
        command_run(feed, words, count);
    else if (!gf_bytes_equal(ours->name, words[1]) ||
             (!theirs->skips_initial_scan && may_lack_keys(feed, words[1])) ||
             !gf_coverage_of_index(ours, theirs, pace_of(feed)))
        index_replace(feed, ours, words, count);
    gf_schema_release(ours);
    gf_schema_release(theirs);
}

/* The fields of an FT.ALTER as a schema of their own; or NULL. */
static const struct gf_schema *fields_parse(const struct gf_bytes *words, uint32_t count,
                                            bool is_json)
{
    char error[GF_SCHEMA_ERROR_SIZE];
    const struct gf_schema *schema;
    struct gf_bytes *copy;
    bool has_option;

    if (count <= HEAD_COUNT || count > GF_SCHEMA_WORDS_MAX)
        return NULL;
    has_option = gf_bytes_is(words[2], "SKIPINITIALSCAN");
    count -= has_option;
    copy = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*copy));
    memcpy(copy, words + has_option, count * sizeof(*copy));
    copy[1] = GF_BYTES("ON");
    copy[2] = is_json ? GF_BYTES("JSON") : GF_BYTES("HASH");
    copy[3] = GF_BYTES("SCHEMA");
    schema = gf_schema_create(copy, count, error);
    gf_free(GF_MEMORY_OTHER, copy);
    return schema;
}

static void index_alter(struct gf_catalog_feed *feed, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_schema *ours = schema_find(feed, words[1]);
    const struct gf_schema *added = ours ? fields_parse(words, count, ours->is_json) : NULL;

    if (!added || !gf_coverage_of_fields(ours, added, pace_of(feed)))
        command_run(feed, words, count);
    gf_schema_release(added);
    gf_schema_release(ours);
}

static void claimed_drop(struct gf_catalog_feed *feed)
{
    struct gf_buf before = setting_copy(feed);
    struct gf_bytes rest = gf_buf_bytes(&before);
    struct gf_definition it = {0};

    GF_ASSERT(feed->is_first); /* a flush of one of several primaries starts a new copy */
    while (definition_next(feed, &rest, &it)) {
        if (gf_bytes_is(it.kind, GF_DEFINITION_INDEX) && name_is_claimed(feed, it.words[0]))
            name_remove(feed, GF_BYTES("FT.DROPINDEX"), it.words[0]);
    }
    feed->catalog->names_count = 0;
    gf_buf_deinit(&before);
}

static void change_run(struct gf_catalog_feed *feed, const struct gf_bytes *words, uint32_t count)
{
    if (gf_bytes_is(words[0], "FT.CREATE"))
        index_create(feed, words, count);
    else if (gf_bytes_is(words[0], "FT.ALTER"))
        index_alter(feed, words, count);
    else if (gf_bytes_is(words[0], "FT.DROPINDEX") || gf_bytes_is(words[0], "FT.ALIASDEL"))
        name_remove(feed, words[0], words[1]);
    else if (gf_bytes_is(words[0], "FT.ALIASUPDATE") && count == 3)
        alias_update(feed, words[1], words[2]);
    else
        command_run(feed, words, count);
}

static void request_take(struct gf_rdb_index_visitor *visitor, const struct gf_bytes *words,
                         uint32_t count)
{
    struct gf_catalog_feed *feed = gf_container(visitor, struct gf_catalog_feed, visitor);
    struct gf_attempt *attempt = feed->writer->attempt;
    bool is_flush = gf_bytes_is(words[0], "FT._DROPALL");

    GF_ASSERT(is_flush || count > 1);
    if (feed->catalog->is_skipped || (is_flush && feed->catalog->names_count == 0) ||
        !gf_source_writer_flush(feed->writer))
        return;
    while (feed->catalog->is_busy) {
        if (!gf_attempt_wait(attempt))
            return;
    }
    feed->catalog->is_busy = true;
    if (is_flush)
        claimed_drop(feed);
    else if (name_claim(feed, words[1]))
        change_run(feed, words, count);
    feed->catalog->is_busy = false;
    gf_routines_wake(attempt->routines);
}

void gf_source_catalog_init(struct gf_source_catalog *catalog, const struct gf_worker *worker)
{
    memset(catalog, 0, sizeof(*catalog));
    catalog->is_skipped = worker->settings.replicaof_skip_indexes;
    catalog->flush_serial = worker->indexes->serial;
    if (catalog->is_skipped)
        gf_log_line(GF_LOG_NOTICE,
                    "replicaof: replicaof-skip-indexes leaves out the source's indexes");
}

struct gf_catalog_feed gf_catalog_feed_of(struct gf_source_catalog *catalog,
                                          struct gf_source_writer *writer, bool is_first)
{
    return (struct gf_catalog_feed){.visitor = {.request = request_take, .loss = loss_note},
                                    .catalog = catalog,
                                    .writer = writer,
                                    .is_first = is_first};
}
