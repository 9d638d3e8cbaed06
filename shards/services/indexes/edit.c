/* Checks a change against the core's indexes, and writes the new setting. See edit.h. */
#include "shards/services/indexes/edit.h"

#include <stdio.h>

#include "core/text.h"
#include "modules/aggregate/index_filter.h"
#include "shards/base/settings/definition.h"
#include "shards/base/settings/indexes_text.h"
#include "shards/execution/clients/permit.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/synonyms_line.h"
#include "shards/worker.h"

/* At each change, each core reads the whole setting in one go. */
#define SETTING_SIZE_MAX (1u << 20)
#define NAMES_MAX 2048u
#define FOLD_STEPS 256u /* of a gf_synonyms_update_step */
#define TOO_MANY "ERR there can be 2048 indexes and aliases, defined in 1 MB"

void gf_indexes_edit_fail(struct gf_indexes_edit *edit, const char *error)
{
    snprintf(edit->error, sizeof(edit->error), "%s", error);
}

void gf_indexes_edit_reset(struct gf_indexes_edit *edit)
{
    gf_indexes_text_release(edit->setting);
    edit->setting = NULL;
    edit->error[0] = '\0';
    edit->is_denied = false;
}

static bool schema_permit(struct gf_indexes_edit *edit, const struct gf_schema *schema,
                          enum gf_grant need)
{
    struct gf_user *user = gf_permit_limits_of(edit->worker, edit->user);
    struct gf_rights_request request =
        gf_permit_request(edit->worker, edit->command, edit->words - 1, edit->words_count + 1);

    if (!user ||
        gf_rights_allow_prefixes(user, &request, schema->prefixes, schema->prefixes_count, need))
        return true;
    edit->is_denied = true;
    gf_indexes_edit_fail(edit, "NOPERM No permissions to access all keys of the index's prefixes");
    return false;
}

bool gf_indexes_edit_permit(struct gf_indexes_edit *edit, struct gf_bytes name)
{
    const struct gf_instance *instance = gf_indexes_find(edit->worker, name);

    return !instance || schema_permit(edit, instance->schema, GF_GRANT_WRITE);
}

bool gf_indexes_edit_permit_reading(struct gf_indexes_edit *edit)
{
    const struct gf_instance *instance = gf_indexes_find(edit->worker, edit->words[0]);

    if (!instance)
        gf_indexes_edit_fail(edit, GF_INDEX_UNKNOWN);
    return instance && schema_permit(edit, instance->schema, GF_GRANT_READ);
}

/* Writes the setting with a new line for the name words[0], and without its old one of that
 * kind. Indexes come first.
 *
 * kind       NULL: without any line for that name, and without its aliases
 */
static void setting_put(struct gf_indexes_edit *edit, const char *kind,
                        const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes rest = gf_bytes_of(edit->worker->settings.search_indexes);
    bool is_written = kind && gf_bytes_is(gf_bytes_of(kind), GF_DEFINITION_INDEX);
    struct gf_definition it = {.wants_names_only = true};
    struct gf_buf text = {0};
    uint32_t others_count = 0;

    if (is_written)
        gf_definition_write(&text, kind, words, count);
    while (gf_definition_next(&rest, &it)) {
        bool has_name = gf_bytes_equal(it.words[0], words[0]);
        bool is_synonyms = gf_bytes_is(it.kind, GF_DEFINITION_SYNONYMS);
        bool is_its_alias =
            gf_bytes_is(it.kind, GF_DEFINITION_ALIAS) && gf_bytes_equal(it.words[1], words[0]);
        bool goes = kind ? has_name && !is_synonyms : has_name || is_its_alias;

        if (!goes) {
            gf_buf_add(&text, it.line);
            gf_buf_add_text(&text, ";");
            others_count += !has_name && !is_synonyms;
        }
    }
    if (kind && !is_written)
        gf_definition_write(&text, kind, words, count);
    if (kind && (others_count >= NAMES_MAX || text.size > SETTING_SIZE_MAX))
        gf_indexes_edit_fail(edit, TOO_MANY);
    else
        edit->setting = gf_indexes_text_create(&(struct gf_bytes){text.data, text.size}, 1, NULL);
    gf_buf_deinit(&text);
}

/* ---- indexes --------------------------------------------------------------------------------- */

/* Takes the schema, which is NULL after an error. */
static void schema_put(struct gf_indexes_edit *edit, const struct gf_schema *schema)
{
    if (!schema)
        return;
    edit->error[0] = '\0';
    if (schema_permit(edit, schema, GF_GRANT_READ) && gf_index_filter_check(schema, edit->error))
        setting_put(edit, GF_DEFINITION_INDEX, schema->words, schema->words_count);
    gf_schema_release(schema);
}

static const struct gf_schema *schema_find(struct gf_indexes_edit *edit)
{
    const struct gf_instance *instance = gf_indexes_find(edit->worker, edit->words[0]);

    if (!instance)
        gf_indexes_edit_fail(edit, GF_INDEX_UNKNOWN);
    return instance && schema_permit(edit, instance->schema, GF_GRANT_WRITE) ? instance->schema
                                                                             : NULL;
}

void gf_indexes_edit_create(struct gf_indexes_edit *edit)
{
    if (gf_indexes_find(edit->worker, edit->words[0]))
        gf_indexes_edit_fail(edit, "Index already exists");
    else
        schema_put(edit, gf_schema_create(edit->words, edit->words_count, edit->error));
}

void gf_indexes_edit_alter(struct gf_indexes_edit *edit)
{
    const struct gf_schema *old = schema_find(edit);

    if (old)
        schema_put(edit, gf_schema_alter(old, edit->words + 1, edit->words_count - 1, edit->error));
}

void gf_indexes_edit_drop(struct gf_indexes_edit *edit)
{
    const struct gf_schema *schema = schema_find(edit);

    if (schema)
        setting_put(edit, NULL, &schema->name, 1);
}

void gf_indexes_edit_drop_all(struct gf_indexes_edit *edit)
{
    edit->setting = gf_indexes_text_create(NULL, 0, NULL);
}

/* ---- aliases --------------------------------------------------------------------------------- */

static bool is_index(const struct gf_indexes_edit *edit, struct gf_bytes name)
{
    const struct gf_instance *instance = gf_indexes_find(edit->worker, name);

    return instance && gf_bytes_equal(instance->schema->name, name);
}

static bool is_alias(const struct gf_indexes_edit *edit, struct gf_bytes name)
{
    return gf_indexes_find(edit->worker, name) && !is_index(edit, name);
}

void gf_indexes_edit_update_alias(struct gf_indexes_edit *edit)
{
    if (!is_index(edit, edit->words[1]))
        gf_indexes_edit_fail(edit, GF_INDEX_UNKNOWN " (or name is an alias itself)");
    else if (is_index(edit, edit->words[0]))
        gf_indexes_edit_fail(edit, "Alias conflicts with an existing index name");
    else if (gf_indexes_edit_permit(edit, edit->words[0]) &&
             gf_indexes_edit_permit(edit, edit->words[1]))
        setting_put(edit, GF_DEFINITION_ALIAS, edit->words, 2);
}

void gf_indexes_edit_add_alias(struct gf_indexes_edit *edit)
{
    if (is_index(edit, edit->words[1]) && is_alias(edit, edit->words[0]))
        gf_indexes_edit_fail(edit, "Alias already exists");
    else
        gf_indexes_edit_update_alias(edit);
}

void gf_indexes_edit_remove_alias(struct gf_indexes_edit *edit)
{
    if (!is_alias(edit, edit->words[0]))
        gf_indexes_edit_fail(edit, "Alias does not exist");
    else if (gf_indexes_edit_permit(edit, edit->words[0]))
        setting_put(edit, NULL, edit->words, 1);
}

/* ---- synonyms -------------------------------------------------------------------------------- */

static const char *group_add(struct gf_indexes_edit *edit, struct gf_synonyms_line *line,
                             const struct gf_synonyms *group)
{
    struct gf_buf added = {0};
    const char *error;
    size_t offset;

    gf_synonyms_line_find(line);
    error = gf_synonyms_line_add(line, group, &added, &offset);
    if (!error && line->setting.size + added.size > SETTING_SIZE_MAX)
        error = TOO_MANY;
    if (!error) {
        const struct gf_bytes pieces[] = {gf_text_head(line->setting, offset), gf_buf_bytes(&added),
                                          gf_text_skip(line->setting, offset)};

        edit->setting = gf_indexes_text_create(pieces, GF_COUNT(pieces), line->pace);
    }
    gf_buf_deinit(&added);
    return error;
}

void gf_indexes_edit_add_synonyms(struct gf_indexes_edit *edit, struct gf_pace *pace)
{
    struct gf_synonyms_update update = {.words = edit->words + 1, .count = edit->words_count - 1};
    struct gf_synonyms_line line = {
        .setting = gf_indexes_text_bytes(gf_indexes_text_of(&edit->worker->settings)),
        .pace = pace};
    const struct gf_schema *schema = schema_find(edit);

    if (!schema)
        return;
    line.index = gf_schema_acquire(schema)->name;
    while (gf_synonyms_update_step(&update))
        gf_pace_step(pace, FOLD_STEPS);
    if (!update.error)
        update.error = group_add(edit, &line, update.group);
    if (update.error)
        gf_indexes_edit_fail(edit, update.error);
    gf_synonyms_release(update.group);
    gf_schema_release(schema);
}
