/* Checks a change against the core's indexes, and writes the new setting. See edit.h. */
#include "shards/services/indexes/edit.h"

#include <stdio.h>

#include "core/text.h"
#include "modules/aggregate/index_filter.h"
#include "shards/base/settings/definition.h"
#include "shards/base/settings/list_option.h"
#include "shards/execution/clients/permit.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/synonyms_line.h"
#include "shards/worker.h"

/* At a start, each core reads the whole setting in one go. */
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
    gf_rope_release(edit->setting);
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

/* That of words[0]; NULL after an error. */
static const struct gf_schema *schema_find(struct gf_indexes_edit *edit, enum gf_grant need)
{
    const struct gf_instance *instance = gf_indexes_find(edit->worker, edit->words[0]);

    if (!instance)
        gf_indexes_edit_fail(edit, GF_INDEX_UNKNOWN);
    return instance && schema_permit(edit, instance->schema, need) ? instance->schema : NULL;
}

bool gf_indexes_edit_permit_reading(struct gf_indexes_edit *edit)
{
    return schema_find(edit, GF_GRANT_READ) != NULL;
}

/* ---- lines ----------------------------------------------------------------------------------- */

static bool is_any_line(struct gf_bytes line)
{
    return line.size > 0;
}

static bool is_definition_line(struct gf_bytes line)
{
    return !gf_synonyms_line_is_next(line);
}

static bool is_alias_line(struct gf_bytes line)
{
    return gf_bytes_is(gf_text_cut(&line, ' '), GF_DEFINITION_ALIAS);
}

/* Of the lines that have `name` as this word. */
static void lines_remove(struct gf_rope **setting, uint32_t word, struct gf_bytes name,
                         bool (*goes)(struct gf_bytes line))
{
    for (struct gf_rope_line line = {0}; gf_rope_find(*setting, word, name, &line);) {
        if (!goes(line.text))
            continue;
        gf_rope_replace(setting, line.range, GF_BYTES(""), NULL);
        line.range.size = 0;
    }
}

/* The setting without the lines of a name, and without its aliases. */
static void setting_remove(struct gf_indexes_edit *edit, struct gf_bytes name)
{
    edit->setting = gf_rope_acquire(gf_settings_indexes(&edit->worker->settings));
    lines_remove(&edit->setting, 1, name, is_any_line);
    lines_remove(&edit->setting, 2, name, is_alias_line);
}

/* The setting with a new definition of words[0]. An index keeps its place, or else comes first.
 * An alias comes last, and so behind its index. */
static void setting_put(struct gf_indexes_edit *edit, const char *kind,
                        const struct gf_bytes *words, uint32_t count)
{
    bool is_new = !gf_indexes_find(edit->worker, words[0]);
    struct gf_rope_line old = {0};
    struct gf_buf line = {0};

    edit->setting = gf_rope_acquire(gf_settings_indexes(&edit->worker->settings));
    if (!is_new)
        (void)gf_rope_find(edit->setting, 1, words[0], &old);
    lines_remove(&edit->setting, 1, words[0], is_definition_line);
    gf_definition_write(&line, kind, words, count);
    if (is_alias_line(gf_buf_bytes(&line)))
        gf_rope_append(&edit->setting, gf_buf_bytes(&line));
    else
        gf_rope_replace(&edit->setting, (struct gf_rope_range){.offset = old.range.offset},
                        gf_buf_bytes(&line), NULL);
    gf_buf_deinit(&line);
    if (edit->worker->indexes->names.count + is_new > NAMES_MAX ||
        edit->setting->size > SETTING_SIZE_MAX)
        gf_indexes_edit_fail(edit, TOO_MANY);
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

void gf_indexes_edit_create(struct gf_indexes_edit *edit)
{
    if (gf_indexes_find(edit->worker, edit->words[0]))
        gf_indexes_edit_fail(edit, "Index already exists");
    else
        schema_put(edit, gf_schema_create(edit->words, edit->words_count, edit->error));
}

void gf_indexes_edit_alter(struct gf_indexes_edit *edit)
{
    const struct gf_schema *old = schema_find(edit, GF_GRANT_WRITE);

    if (old)
        schema_put(edit, gf_schema_alter(old, edit->words + 1, edit->words_count - 1, edit->error));
}

void gf_indexes_edit_drop(struct gf_indexes_edit *edit)
{
    const struct gf_schema *schema = schema_find(edit, GF_GRANT_WRITE);

    if (schema)
        setting_remove(edit, schema->name);
}

void gf_indexes_edit_drop_all(struct gf_indexes_edit *edit)
{
    edit->setting = gf_rope_create(GF_ROPE_DEFINITIONS);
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
        setting_remove(edit, edit->words[0]);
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
    if (!error && line->setting->size + added.size > SETTING_SIZE_MAX)
        error = TOO_MANY;
    if (!error)
        gf_rope_replace(&edit->setting, (struct gf_rope_range){.offset = offset},
                        gf_buf_bytes(&added), line->pace);
    gf_buf_deinit(&added);
    return error;
}

void gf_indexes_edit_add_synonyms(struct gf_indexes_edit *edit, struct gf_pace *pace)
{
    struct gf_synonyms_update update = {.words = edit->words + 1, .count = edit->words_count - 1};
    struct gf_synonyms_line line = {.pace = pace};
    const struct gf_schema *schema = schema_find(edit, GF_GRANT_WRITE);

    if (!schema)
        return;
    line.setting = edit->setting = gf_rope_acquire(gf_settings_indexes(&edit->worker->settings));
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
