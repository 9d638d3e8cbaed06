/* See indexes.h. The record has an index's parts in another order than FT.CREATE, so each part
 * becomes a list of words first. */
#include "protocol/rdb/indexes.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"

#define INDEX_SIZE_MAX (2u << 20) /* bytes of its lists */
#define WORD_SIZE_MAX (256u << 10)
#define GROUP_BUCKETS 1024u
#define EF_RUNTIME_DEFAULT 10u
#define EPSILON_DEFAULT 0.01

/* What each version has brought. */
enum {
    VERSION_OLDEST = 17,
    VERSION_PATHS = 18,
    VERSION_VECTOR_SIZE = 20,
    VERSION_MULTI_VALUE = 21,
    VERSION_COORDINATES = 23,
    VERSION_INDEXALL = 24,
    VERSION_EPSILON = 25, /* and vectors have lost their hints of capacity */
    VERSION_RERANK = 27,
    VERSION_COMPRESSION = 28,
};

enum {
    INDEX_OFFSETS = 0x1,
    INDEX_FIELDS = 0x2,
    INDEX_STOP_WORDS = 0x8,
    INDEX_FREQUENCIES = 0x10,
    INDEX_HIGHLIGHTS = 0x40,
    INDEX_WIDE = 0x80,
    INDEX_SYNONYMS = 0x100,
    INDEX_TEMPORARY = 0x200,
};

enum {
    TYPE_TEXT = 1,
    TYPE_NUMERIC = 2,
    TYPE_GEO = 4,
    TYPE_TAG = 8,
    TYPE_VECTOR = 16,
    TYPE_SHAPE = 32
};
enum { OPTION_PHONETIC = 0x8, OPTIONS_KNOWN = 0x3ef };
enum { TAG_CASE_SENSITIVE = 0x1 };
enum { VECTOR_FLAT, VECTOR_HNSW, VECTOR_TIERED, VECTOR_VAMANA };

/* In an order that RediSearch takes, too. */
static const struct {
    uint64_t bit;
    const char *word;
} field_options[] = {
    {0x2, "NOSTEM"},         {0x40, "WITHSUFFIXTRIE"}, {0x100, "INDEXEMPTY"},
    {0x200, "INDEXMISSING"}, {0x1, "SORTABLE"},        {0x20, "UNF"},
    {0x4, "NOINDEX"},
};

/* By their numbers. */
static const char *const vector_types[] = {"FLOAT32", "FLOAT64", "BFLOAT16",
                                           "FLOAT16", "INT8",    "UINT8"};
static const char *const vector_metrics[] = {"L2", "IP", "COSINE"};
static const char *const languages[] = {
    "english",   "arabic",     "basque",     "catalan", "chinese",    "danish",
    "dutch",     "finnish",    "french",     "german",  "greek",      "hindi",
    "hungarian", "italian",    "indonesian", "irish",   "lithuanian", "nepali",
    "norwegian", "portuguese", "romanian",   "russian", "spanish",    "swedish",
    "tamil",     "turkish",    "armenian",   "serbian", "yiddish",
};
#define LANGUAGES_FIXED 2u /* the others were numbered anew within the oldest version */

struct list {
    struct gf_buf text; /* each word behind its size, a uint32_t */
    uint32_t count;
};

/* One index, while it is read. */
struct index {
    struct gf_rdb_cursor *cursor;
    struct gf_rdb_index_visitor *visitor;
    uint32_t version;
    struct gf_buf room;
    struct gf_buf name;
    struct list create; /* up to the word SCHEMA */
    struct list fields;
    struct list synonyms; /* pairs of a group and a term */
    struct list aliases;
    struct list *list; /* that gets the next word */
    size_t size;
    const char *problem; /* it is left out, but the next index can be read */
};

/* ---- words ----------------------------------------------------------------------------------- */

static void put(struct index *it, struct gf_bytes word)
{
    uint32_t size = (uint32_t)word.size;

    it->size += sizeof(size) + word.size;
    if (it->size > INDEX_SIZE_MAX) {
        it->problem = "its definition is too large";
        return;
    }
    gf_buf_add(&it->list->text, (struct gf_bytes){(const char *)&size, sizeof(size)});
    gf_buf_add(&it->list->text, word);
    it->list->count++;
    gf_pace_step(it->cursor->pace, size / GF_PACE_STEP_SIZE);
}

static void put_if(struct index *it, bool condition, const char *word)
{
    if (condition)
        put(it, gf_bytes_of(word));
}

static void put_option(struct index *it, const char *name, struct gf_bytes value)
{
    put(it, gf_bytes_of(name));
    put(it, value);
}

static void put_number(struct index *it, const char *name, uint64_t value)
{
    char text[GF_I64_TEXT_MAX];

    put_option(it, name, gf_bytes_of_u64(text, value));
}

static void put_double(struct index *it, const char *name, double value, double usual)
{
    char text[GF_DOUBLE_TEXT_MAX];

    if (isnan(value))
        it->problem = "it has a factor that is no number";
    else if (value != usual)
        put_option(it, name, (struct gf_bytes){text, gf_double_format(text, value)});
}

static struct gf_bytes word_next(const struct index *it, struct gf_bytes *rest)
{
    struct gf_bytes word;
    uint32_t size;

    memcpy(&size, rest->data, sizeof(size));
    word = (struct gf_bytes){rest->data + sizeof(size), size};
    *rest = gf_text_skip(*rest, sizeof(size) + size);
    gf_pace_step(it->cursor->pace, 1);
    return word;
}

/* ---- numbers and texts of the record --------------------------------------------------------- */

/* Redis writes signed numbers as unsigned ones. */
static uint64_t number_read(struct index *it)
{
    return gf_rdb_field_read_unsigned(it->cursor);
}

static void numbers_skip(struct index *it, uint32_t count)
{
    while (count-- > 0)
        (void)number_read(it);
}

/* Valid until the next one is read. */
static struct gf_bytes bytes_read(struct index *it)
{
    struct gf_bytes bytes;

    gf_rdb_field_expect(it->cursor, GF_RDB_FIELD_STRING);
    bytes = gf_rdb_read_string(it->cursor, &it->room);
    if (bytes.size > WORD_SIZE_MAX)
        gf_rdb_fail(it->cursor, "a text above 256 KB");
    return gf_text_head(bytes, WORD_SIZE_MAX);
}

static struct gf_bytes text_read(struct index *it)
{
    struct gf_bytes text = bytes_read(it);

    if (text.size > 0 && text.data[text.size - 1] == '\0')
        text.size--;
    return text;
}

/* `option` may be NULL. */
static void list_read(struct index *it, const char *option,
                      struct gf_bytes (*item_read)(struct index *it))
{
    uint64_t left = number_read(it);

    if (option)
        put_number(it, option, left);
    for (; left > 0 && gf_rdb_ok(it->cursor); left--)
        put(it, item_read(it));
}

/* ---- fields ---------------------------------------------------------------------------------- */

struct vector {
    uint64_t algorithm, type, dim, metric;
    uint64_t links, ef_construction, ef_runtime;
    double epsilon;
};

/* Compression only saves memory, so it is not passed on. */
static void graph_read(struct index *it, struct vector *vector)
{
    numbers_skip(it, it->version < VERSION_EPSILON); /* the capacity */
    vector->links = number_read(it);
    vector->ef_construction = number_read(it);
    vector->ef_runtime = number_read(it);
    if (it->version >= VERSION_EPSILON)
        vector->epsilon = gf_rdb_field_read_double(it->cursor);
    numbers_skip(it, it->version >= VERSION_COMPRESSION ? 2 : 0);
    numbers_skip(it, it->version >= VERSION_RERANK);
}

/* The record does not tell a default from a choice. Defaults of a search are left to the server. */
static void vector_put(struct index *it, const struct vector *vector)
{
    bool is_graph = vector->algorithm == VECTOR_HNSW;
    uint64_t count = 3u + 2u * is_graph + (vector->ef_runtime != EF_RUNTIME_DEFAULT) +
                     (vector->epsilon != EPSILON_DEFAULT);

    if (vector->type >= GF_COUNT(vector_types) || vector->metric >= GF_COUNT(vector_metrics)) {
        it->problem = "its vectors have an unknown type or metric";
        return;
    }
    put(it, GF_BYTES("VECTOR"));
    put_number(it, is_graph ? "HNSW" : "FLAT", 2 * count);
    put_option(it, "TYPE", gf_bytes_of(vector_types[vector->type]));
    put_number(it, "DIM", vector->dim);
    put_option(it, "DISTANCE_METRIC", gf_bytes_of(vector_metrics[vector->metric]));
    if (is_graph) {
        put_number(it, "M", vector->links);
        put_number(it, "EF_CONSTRUCTION", vector->ef_construction);
    }
    if (vector->ef_runtime != EF_RUNTIME_DEFAULT)
        put_number(it, "EF_RUNTIME", vector->ef_runtime);
    put_double(it, "EPSILON", vector->epsilon, EPSILON_DEFAULT);
}

static void vector_read(struct index *it)
{
    struct vector vector = {.ef_runtime = EF_RUNTIME_DEFAULT, .epsilon = EPSILON_DEFAULT};

    numbers_skip(it, it->version >= VERSION_VECTOR_SIZE);
    vector.algorithm = number_read(it);
    if (vector.algorithm == VECTOR_TIERED) { /* a buffer in front of the real one */
        vector.algorithm = number_read(it);
        numbers_skip(it, 1); /* the buffer's threshold */
    }
    vector.type = number_read(it);
    vector.dim = number_read(it);
    vector.metric = number_read(it);
    numbers_skip(it, it->version >= VERSION_MULTI_VALUE);
    if (vector.algorithm == VECTOR_FLAT) {
        numbers_skip(it, it->version < VERSION_EPSILON ? 2 : 0); /* capacity, size of a block */
    } else if (vector.algorithm == VECTOR_HNSW) {
        graph_read(it, &vector);
    } else if (vector.algorithm == VECTOR_VAMANA) {
        numbers_skip(it, 5); /* its parameters, up to epsilon */
        (void)gf_rdb_field_read_double(it->cursor);
        it->problem = "SVS-VAMANA is not supported";
    } else {
        gf_rdb_fail(it->cursor, "vectors with an unknown algorithm");
    }
    vector_put(it, &vector);
}

static void tag_read(struct index *it)
{
    struct gf_bytes separator;

    put(it, GF_BYTES("TAG"));
    put_if(it, number_read(it) & TAG_CASE_SENSITIVE, "CASESENSITIVE");
    separator = text_read(it); /* in JSON, the default is a zero */
    if (separator.size > 0)
        put_option(it, "SEPARATOR", separator);
}

static void type_read(struct index *it, uint64_t type)
{
    if (type == TYPE_TEXT) {
        put(it, GF_BYTES("TEXT"));
        numbers_skip(it, 1); /* its place among the texts */
        put_double(it, "WEIGHT", gf_rdb_field_read_double(it->cursor), 1);
    } else if (type == TYPE_NUMERIC || type == TYPE_GEO) {
        put(it, type == TYPE_GEO ? GF_BYTES("GEO") : GF_BYTES("NUMERIC"));
    } else if (type == TYPE_TAG) {
        tag_read(it);
    } else if (type == TYPE_VECTOR) {
        vector_read(it);
    } else if (type == TYPE_SHAPE) {
        numbers_skip(it, it->version >= VERSION_COORDINATES);
        it->problem = "GEOSHAPE is not supported";
    } else {
        gf_rdb_fail(it->cursor, "a field of an unknown type");
    }
}

static void field_read(struct index *it)
{
    struct gf_buf name = {0};
    uint64_t type, options;

    gf_buf_add(&name, text_read(it));
    if (it->version >= VERSION_PATHS && number_read(it) != 0) {
        put(it, text_read(it));
        put(it, GF_BYTES("AS"));
    }
    put(it, gf_buf_bytes(&name));
    gf_buf_deinit(&name);
    type = number_read(it);
    options = number_read(it);
    numbers_skip(it, 1); /* its place among the sortable ones */
    type_read(it, type);
    if (options & ~(uint64_t)OPTIONS_KNOWN)
        it->problem = "a field has an unknown option";
    if (options & OPTION_PHONETIC)
        put_option(it, "PHONETIC", GF_BYTES("dm:en")); /* the matcher is not saved */
    for (size_t i = 0; i < GF_COUNT(field_options); i++)
        put_if(it, options & field_options[i].bit, field_options[i].word);
}

/* ---- an index -------------------------------------------------------------------------------- */

static void optional_read(struct index *it, const char *option, struct gf_bytes ignored)
{
    struct gf_bytes text = number_read(it) != 0 ? text_read(it) : ignored;

    if (!gf_bytes_equal(text, ignored))
        put_option(it, option, text);
}

static void rule_read(struct index *it)
{
    uint64_t language;

    put_option(it, "ON", text_read(it));
    list_read(it, "PREFIX", text_read);
    optional_read(it, "FILTER", GF_BYTES(""));
    optional_read(it, "LANGUAGE_FIELD", GF_BYTES(""));
    optional_read(it, "SCORE_FIELD", GF_BYTES(""));
    optional_read(it, "PAYLOAD_FIELD", GF_BYTES("__payload")); /* the default of early releases */
    put_double(it, "SCORE", gf_rdb_field_read_double(it->cursor), 1);
    language = number_read(it);
    if (language >= (it->version > VERSION_OLDEST ? GF_COUNT(languages) : LANGUAGES_FIXED))
        it->problem = "the number of its language is not known";
    else if (language > 0)
        put_option(it, "LANGUAGE", gf_bytes_of(languages[language]));
    if (it->version >= VERSION_INDEXALL && number_read(it) != 0)
        put_option(it, "INDEXALL", GF_BYTES("ENABLE"));
}

/* Not SKIPINITIALSCAN: a Redis that loads the file indexes all of its keys, too. */
static void flags_put(struct index *it, uint64_t flags)
{
    put_if(it, !(flags & INDEX_OFFSETS), "NOOFFSETS");
    put_if(it, (flags & INDEX_OFFSETS) && !(flags & INDEX_HIGHLIGHTS), "NOHL");
    put_if(it, !(flags & INDEX_FIELDS), "NOFIELDS");
    put_if(it, !(flags & INDEX_FREQUENCIES), "NOFREQS");
    put_if(it, flags & INDEX_WIDE, "MAXTEXTFIELDS");
    if (flags & INDEX_TEMPORARY)
        it->problem = "TEMPORARY is not supported";
}

static void synonyms_read(struct index *it)
{
    for (uint64_t terms = number_read(it); terms > 0 && gf_rdb_ok(it->cursor); terms--) {
        struct gf_buf term = {0};

        gf_buf_add(&term, text_read(it));
        for (uint64_t groups = number_read(it); groups > 0 && gf_rdb_ok(it->cursor); groups--) {
            put(it, text_read(it));
            put(it, gf_buf_bytes(&term));
        }
        gf_buf_deinit(&term);
    }
}

static void index_read(struct index *it)
{
    uint64_t flags;

    gf_buf_add(&it->name, text_read(it));
    flags = number_read(it);
    it->list = &it->fields;
    for (uint64_t left = number_read(it); left > 0 && gf_rdb_ok(it->cursor); left--)
        field_read(it);
    it->list = &it->create;
    put_option(it, "FT.CREATE", gf_buf_bytes(&it->name));
    rule_read(it);
    flags_put(it, flags);
    if (flags & INDEX_STOP_WORDS)
        list_read(it, "STOPWORDS", bytes_read);
    put(it, GF_BYTES("SCHEMA"));
    it->list = &it->synonyms;
    if (flags & INDEX_SYNONYMS)
        synonyms_read(it);
    numbers_skip(it, 1); /* the timeout of a temporary index */
    it->list = &it->aliases;
    list_read(it, NULL, text_read);
}

static void index_deinit(struct index *it)
{
    gf_buf_deinit(&it->room);
    gf_buf_deinit(&it->name);
    gf_buf_deinit(&it->create.text);
    gf_buf_deinit(&it->fields.text);
    gf_buf_deinit(&it->synonyms.text);
    gf_buf_deinit(&it->aliases.text);
}

/* ---- requests -------------------------------------------------------------------------------- */

struct synonym {
    struct gf_bytes group, term;
    struct synonym *next; /* in its bucket */
};

/* Takes the group of the first synonym out of a bucket. */
static void group_send(const struct index *it, struct synonym **link, struct gf_bytes *words)
{
    uint32_t count = 0;

    words[count++] = GF_BYTES("FT.SYNUPDATE");
    words[count++] = gf_buf_bytes(&it->name);
    words[count++] = (*link)->group;
    while (*link) {
        if (gf_bytes_equal((*link)->group, words[2])) {
            words[count++] = (*link)->term;
            *link = (*link)->next;
        } else {
            link = &(*link)->next;
        }
        gf_pace_step(it->cursor->pace, 1);
    }
    it->visitor->request(it->visitor, words, count);
}

/* Each request is a commit, so there is one for each group, and not for each term. */
static void synonyms_send(const struct index *it, struct gf_bytes *words)
{
    struct synonym *all = gf_alloc(GF_MEMORY_OTHER, it->synonyms.count / 2 * sizeof(*all));
    struct gf_bytes rest = gf_buf_bytes(&it->synonyms.text);
    struct synonym *buckets[GROUP_BUCKETS] = {0};

    for (struct synonym *one = all; rest.size > 0; one++) {
        struct gf_bytes group = word_next(it, &rest);
        struct synonym **bucket = &buckets[gf_hash64(group.data, group.size, 0) % GROUP_BUCKETS];

        *one = (struct synonym){.group = group, .term = word_next(it, &rest), .next = *bucket};
        *bucket = one;
    }
    for (uint32_t i = 0; i < GROUP_BUCKETS; i++) {
        while (buckets[i])
            group_send(it, &buckets[i], words);
    }
    gf_free(GF_MEMORY_OTHER, all);
}

static void index_send(const struct index *it)
{
    size_t count_max = (size_t)it->create.count + it->fields.count + it->synonyms.count / 2;
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, count_max * sizeof(*words));
    uint32_t count = 0;

    GF_ASSERT(it->create.count >= 3); /* the room for the first words of the other requests */
    for (struct gf_bytes rest = gf_buf_bytes(&it->create.text); rest.size > 0;)
        words[count++] = word_next(it, &rest);
    for (struct gf_bytes rest = gf_buf_bytes(&it->fields.text); rest.size > 0;)
        words[count++] = word_next(it, &rest);
    it->visitor->request(it->visitor, words, count);
    if (it->synonyms.count > 0)
        synonyms_send(it, words);
    for (struct gf_bytes rest = gf_buf_bytes(&it->aliases.text); rest.size > 0;) {
        words[0] = GF_BYTES("FT.ALIASUPDATE");
        words[1] = word_next(it, &rest);
        words[2] = gf_buf_bytes(&it->name);
        it->visitor->request(it->visitor, words, 3);
    }
    gf_free(GF_MEMORY_OTHER, words);
}

/* ---- the record ------------------------------------------------------------------------------ */

/* Returns whether the cursor is behind the index. */
static bool index_take(struct index it)
{
    index_read(&it);
    if (gf_rdb_ok(it.cursor) && it.problem)
        it.visitor->loss(it.visitor, gf_buf_bytes(&it.name), it.problem);
    else if (gf_rdb_ok(it.cursor))
        index_send(&it);
    else if (it.name.size > 0)
        it.visitor->loss(it.visitor, gf_buf_bytes(&it.name), it.cursor->problem);
    index_deinit(&it);
    return gf_rdb_ok(it.cursor);
}

bool gf_rdb_has_indexes(const struct gf_rdb_reader *reader)
{
    return !reader->has_meta && strcmp(reader->module, "ft_index0") == 0;
}

void gf_rdb_indexes_read(const struct gf_rdb_reader *reader, struct gf_rdb_index_visitor *visitor)
{
    struct gf_rdb_cursor cursor;
    struct index blank = {.cursor = &cursor, .visitor = visitor};
    uint64_t count, done = 0;
    char why[192];

    GF_ASSERT(gf_rdb_has_indexes(reader));
    gf_rdb_cursor_init(&cursor, reader->module_record);
    cursor.pace = reader->cursor.pace;
    cursor.room_max = WORD_SIZE_MAX;
    blank.version = (uint32_t)(gf_rdb_read_length(&cursor) % GF_RDB_MODULE_VERSIONS);
    numbers_skip(&blank, 1); /* before or behind the keys */
    count = cursor.end - cursor.at > 1 ? number_read(&blank) : 0;
    if (count > 0 && blank.version < VERSION_OLDEST)
        gf_rdb_fail(&cursor, "it is too old");
    while (done < count && index_take(blank))
        done++;
    gf_rdb_field_expect(&cursor, GF_RDB_FIELD_END);
    if (gf_rdb_ok(&cursor))
        return;
    snprintf(why, sizeof(why),
             "version %" PRIu32 " cannot be read behind %" PRIu64 " of %" PRIu64 " indexes: %s; "
             "FT._LIST on the source names all",
             blank.version, done, count, cursor.problem);
    visitor->loss(visitor, GF_BYTES("the rest of ft_index0"), why);
}
