/* The options of an index as a whole, and the life of a schema. */
#include "modules/index/schema.h"

#include "core/alloc.h"
#include "core/text.h"
#include "modules/index/schema_reader.h"
#include "modules/index/stop_words.h"
#include "modules/index/tokens.h"

#define PREFIXES_MAX 1024u /* a write compares its key with each */
#define FILTER_SIZE_MAX 4096u

const char *const gf_schema_flag_names[GF_SCHEMA_FLAGS_COUNT] = {
    "NOFREQS", "NOFIELDS", "NOOFFSETS", "NOHL", "MAXTEXTFIELDS",
};

static const struct gf_bytes any_prefix = {.data = ""};

/* ---- options ------------------------------------------------------------------------------- */

static bool type_read(struct gf_schema_reader *reader)
{
    struct gf_bytes word = gf_args_next(&reader->args);

    reader->schema->is_json = gf_bytes_is(word, "JSON");
    return reader->schema->is_json || gf_bytes_is(word, "HASH") ||
           gf_schema_fail(reader, "Invalid rule type: %s", word.data);
}

/* Reads a count and so many words. Returns the first of them; or NULL. */
static const struct gf_bytes *list_read(struct gf_schema_reader *reader, const char *option,
                                        uint32_t max, uint32_t *ret_count)
{
    if (!gf_schema_read_count(reader, option, 0, max, ret_count) ||
        !gf_schema_expect(reader, option, *ret_count))
        return NULL;
    reader->args.index += *ret_count;
    return reader->args.words + reader->args.index - *ret_count;
}

static bool prefixes_read(struct gf_schema_reader *reader)
{
    struct gf_schema *schema = reader->schema;

    schema->prefixes = list_read(reader, "PREFIX", PREFIXES_MAX, &schema->prefixes_count);
    return schema->prefixes != NULL;
}

static bool stop_words_set(struct gf_schema_reader *reader, const struct gf_bytes *words,
                           uint32_t count)
{
    gf_free(GF_MEMORY_OTHER, reader->schema->stop_words);
    reader->schema->has_own_stop_words = words != NULL;
    reader->schema->stop_words = gf_stop_words_create(words, count);
    return reader->schema->stop_words || gf_schema_fail_memory(reader);
}

static bool stop_words_read(struct gf_schema_reader *reader)
{
    uint32_t count;
    const struct gf_bytes *words = list_read(reader, "STOPWORDS", GF_STOP_WORDS_MAX, &count);

    return words && stop_words_set(reader, words, count);
}

static bool language_read(struct gf_schema_reader *reader)
{
    return gf_language_find(gf_args_next(&reader->args), &reader->schema->language) ||
           gf_schema_fail(reader, "Invalid language");
}

static bool language_field_read(struct gf_schema_reader *reader)
{
    reader->schema->language_field.identifier = gf_args_next(&reader->args);
    return true;
}

static bool score_read(struct gf_schema_reader *reader)
{
    double *score = &reader->schema->score;

    if (!gf_bytes_parse_double(gf_args_next(&reader->args), score) || *score < 0 || *score > 1)
        return gf_schema_fail(reader, "Invalid score");
    return true;
}

static bool score_field_read(struct gf_schema_reader *reader)
{
    reader->schema->score_field.identifier = gf_args_next(&reader->args);
    return true;
}

static bool filter_read(struct gf_schema_reader *reader)
{
    reader->schema->filter = gf_args_next(&reader->args);
    return reader->schema->filter.size <= FILTER_SIZE_MAX ||
           gf_schema_fail(reader, "FILTER is limited to %u bytes", FILTER_SIZE_MAX);
}

/* The set of all documents is always kept. */
static bool index_all_read(struct gf_schema_reader *reader)
{
    static const char *const names[] = {"ENABLE", "DISABLE"};
    uint32_t choice;

    return gf_schema_read_choice(reader, "INDEXALL", names, GF_COUNT(names), &choice);
}

static const struct {
    const char *name;
    bool (*read)(struct gf_schema_reader *reader); /* NULL: it is not supported */
} options[] = {
    {"ON", type_read},
    {"PREFIX", prefixes_read},
    {"STOPWORDS", stop_words_read},
    {"LANGUAGE", language_read},
    {"LANGUAGE_FIELD", language_field_read},
    {"SCORE", score_read},
    {"SCORE_FIELD", score_field_read},
    {"INDEXALL", index_all_read},
    {"FILTER", filter_read},
    {"PAYLOAD_FIELD", NULL},
    {"TEMPORARY", NULL},
};

static bool option_refuse(struct gf_schema_reader *reader, const char *name)
{
    return gf_schema_fail(reader, "%s is not supported", name);
}

static bool option_read(struct gf_schema_reader *reader)
{
    uint32_t bit = gf_schema_take(reader, gf_schema_flag_names, GF_SCHEMA_FLAGS_COUNT);

    if (bit < GF_SCHEMA_FLAGS_COUNT) {
        reader->schema->flags |= 1u << bit;
        return true;
    }
    if (gf_args_skip_if(&reader->args, "SKIPINITIALSCAN")) {
        reader->schema->skips_initial_scan = true;
        return true;
    }
    if (gf_args_skip_if(&reader->args, "ASYNC")) /* keys are always indexed in the background */
        return true;
    if (gf_args_left(&reader->args) == 0)
        return gf_schema_fail(reader, "No schema found");
    for (size_t i = 0; i < GF_COUNT(options); i++) {
        if (!gf_args_skip_if(&reader->args, options[i].name))
            continue;
        if (!options[i].read)
            return option_refuse(reader, options[i].name);
        return gf_schema_expect(reader, options[i].name, 1) && options[i].read(reader);
    }
    return gf_schema_fail(reader, "Unknown argument `%s`", gf_args_next(&reader->args).data);
}

static bool compile_if_given(struct gf_schema_reader *reader, struct gf_locator *locator)
{
    return locator->identifier.size == 0 || gf_schema_compile(reader, locator);
}

static bool options_read(struct gf_schema_reader *reader)
{
    struct gf_schema *schema = reader->schema;

    schema->name = gf_args_next(&reader->args);
    while (!gf_args_skip_if(&reader->args, "SCHEMA")) {
        if (!option_read(reader))
            return false;
    }
    if (schema->prefixes_count == 0) {
        schema->prefixes = &any_prefix;
        schema->prefixes_count = 1;
    }
    return (schema->stop_words || stop_words_set(reader, NULL, 0)) &&
           compile_if_given(reader, &schema->language_field) &&
           compile_if_given(reader, &schema->score_field);
}

/* The words from `added` on are those of FT.ALTER, which must not become options of an old
 * field. */
static bool fields_read(struct gf_schema_reader *reader, uint32_t added)
{
    if (gf_args_left(&reader->args) == 0)
        return gf_schema_fail(reader, "Fields arguments are missing");
    while (gf_args_left(&reader->args) > 0) {
        bool is_old = reader->args.index < added;

        if (!gf_schema_read_field(reader))
            return false;
        if (is_old && reader->args.index > added)
            return gf_schema_fail(reader, "Invalid field name `%s`",
                                  reader->args.words[added].data);
    }
    return true;
}

/* ---- life ---------------------------------------------------------------------------------- */

/* The words of an old schema, if there is one, and then those of a command. */
struct definition {
    const struct gf_bytes *old, *added;
    uint32_t old_count, added_count;
};

static struct gf_bytes word_at(const struct definition *definition, size_t at)
{
    return at < definition->old_count ? definition->old[at]
                                      : definition->added[at - definition->old_count];
}

static bool words_copy(struct gf_schema_reader *reader, const struct definition *definition)
{
    size_t count = (size_t)definition->old_count + definition->added_count, size = 0;
    struct gf_bytes *words;
    char *text;

    for (size_t i = 0; i < count && i < GF_SCHEMA_WORDS_MAX; i++)
        size += word_at(definition, i).size;
    if (count > GF_SCHEMA_WORDS_MAX || size > GF_SCHEMA_SIZE_MAX)
        return gf_schema_fail(reader, "An index definition is limited to %u words and %u bytes",
                              GF_SCHEMA_WORDS_MAX, GF_SCHEMA_SIZE_MAX);
    words = gf_alloc_zero_try(GF_MEMORY_OTHER, count * (sizeof(*words) + 1) + size);
    if (!words)
        return gf_schema_fail_memory(reader);
    text = (char *)(words + count);
    for (size_t i = 0; i < count; i++) {
        struct gf_bytes word = word_at(definition, i);

        gf_pace_copy(NULL, text, word);
        words[i] = (struct gf_bytes){.data = text, .size = word.size};
        text += word.size + 1;
    }
    reader->args.words = reader->schema->words = words;
    reader->args.count = reader->schema->words_count = (uint32_t)count;
    return true;
}

static struct gf_schema *schema_of(const struct definition *definition, char *error)
{
    struct gf_schema *schema = gf_alloc(GF_MEMORY_OTHER, sizeof(*schema));
    struct gf_schema_reader reader = {.schema = schema, .error = error};

    *schema = (struct gf_schema){.score = 1, .language = GF_LANGUAGE_ENGLISH, .holders = 1};
    if (words_copy(&reader, definition) && options_read(&reader) &&
        fields_read(&reader, definition->old_count))
        return schema;
    gf_schema_release(schema);
    return NULL;
}

struct gf_schema *gf_schema_create(const struct gf_bytes *words, uint32_t count,
                                   char error[GF_SCHEMA_ERROR_SIZE])
{
    return schema_of(&(struct definition){.added = words, .added_count = count}, error);
}

static bool action_read(struct gf_schema_reader *reader)
{
    (void)gf_args_skip_if(&reader->args,
                          "SKIPINITIALSCAN"); /* old documents get the fields anyway */
    if (!gf_args_skip_if(&reader->args, "SCHEMA"))
        return gf_schema_fail(reader, "ALTER must be followed by SCHEMA");
    if (!gf_args_skip_if(&reader->args, "ADD"))
        return gf_schema_fail(reader, "Unknown action passed to ALTER SCHEMA");
    return gf_args_left(&reader->args) > 0 || gf_schema_fail(reader, "No fields provided");
}

struct gf_schema *gf_schema_alter(const struct gf_schema *schema, const struct gf_bytes *words,
                                  uint32_t count, char error[GF_SCHEMA_ERROR_SIZE])
{
    struct gf_schema_reader reader = {.args = {.words = words, .count = count}, .error = error};
    struct definition definition = {.old = schema->words, .old_count = schema->words_count};

    if (!action_read(&reader))
        return NULL;
    definition.added = words + reader.args.index;
    definition.added_count = gf_args_left(&reader.args);
    return schema_of(&definition, error);
}

struct gf_schema *gf_schema_acquire(const struct gf_schema *schema)
{
    struct gf_schema *held = (struct gf_schema *)schema;

    atomic_fetch_add(&held->holders, 1);
    return held;
}

void gf_schema_release(const struct gf_schema *schema)
{
    struct gf_schema *held = (struct gf_schema *)schema;

    if (!held || atomic_fetch_sub(&held->holders, 1) > 1)
        return;
    for (uint32_t i = 0; i < held->fields_count; i++)
        gf_jsonpath_deinit(&held->fields[i].locator.path);
    gf_jsonpath_deinit(&held->language_field.path);
    gf_jsonpath_deinit(&held->score_field.path);
    gf_free(GF_MEMORY_OTHER, held->fields);
    gf_free(GF_MEMORY_OTHER, held->stop_words);
    gf_free(GF_MEMORY_OTHER, held->words);
    gf_free(GF_MEMORY_OTHER, held);
}

/* ---- questions ----------------------------------------------------------------------------- */

bool gf_schema_extends(const struct gf_schema *schema, const struct gf_schema *old)
{
    if (schema->words_count <= old->words_count || schema->fields_count <= old->fields_count)
        return false;
    for (uint32_t i = 0; i < old->words_count; i++) {
        if (!gf_bytes_equal(schema->words[i], old->words[i]))
            return false;
    }
    return schema->fields[old->fields_count].locator.identifier.data ==
           schema->words[old->words_count].data;
}

const struct gf_field *gf_schema_find(const struct gf_schema *schema, struct gf_bytes name)
{
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        if (gf_bytes_equal(schema->fields[i].name, name))
            return &schema->fields[i];
    }
    return NULL;
}

bool gf_schema_covers(const struct gf_schema *schema, struct gf_bytes key)
{
    for (uint32_t i = 0; i < schema->prefixes_count; i++) {
        if (gf_bytes_equal(schema->prefixes[i], gf_text_head(key, schema->prefixes[i].size)))
            return true;
    }
    return false;
}

bool gf_schema_is_stop_word(const struct gf_schema *schema, struct gf_bytes word)
{
    return gf_stop_words_has(schema->stop_words, word);
}
