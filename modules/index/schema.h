/* The definition of an index, as FT.CREATE and FT.ALTER give it.
 *
 * A schema never changes, so all cores may read one at once. Its views point into its own copy of
 * the words. FT.ALTER makes a new schema, whose first fields are those of the old one.
 */
#pragma once

#include <stdatomic.h>

#include "modules/jsonpath/jsonpath.h"
#include "modules/vectors/vectors.h"

#define GF_SCHEMA_FIELDS_MAX 1024u
#define GF_SCHEMA_TEXTS_MAX 128u /* fields of type TEXT */
#define GF_SCHEMA_WORDS_MAX 16384u
#define GF_SCHEMA_SIZE_MAX (256u << 10) /* bytes of all words */
#define GF_SCHEMA_ERROR_SIZE 256u

enum gf_field_type {
    GF_FIELD_TEXT,
    GF_FIELD_TAG,
    GF_FIELD_NUMERIC,
    GF_FIELD_GEO,
    GF_FIELD_VECTOR,
};

enum gf_field_flag {
    GF_FIELD_CASESENSITIVE = 1u << 0,
    GF_FIELD_SORTABLE = 1u << 1,
    GF_FIELD_UNF = 1u << 2, /* the sort value is not folded */
    GF_FIELD_NOSTEM = 1u << 3,
    GF_FIELD_NOINDEX = 1u << 4, /* queries find nothing in it */
    GF_FIELD_WITHSUFFIXTRIE = 1u << 5,
    GF_FIELD_INDEXEMPTY = 1u << 6, /* an empty value is indexed, as the empty term */
    GF_FIELD_INDEXMISSING = 1u << 7,
};

/* Where a value is in a document. */
struct gf_locator {
    struct gf_bytes identifier; /* the name of a hash field, or the text of ... */
    struct gf_jsonpath path;    /* ... this, for JSON */
};

struct gf_field {
    struct gf_bytes name; /* in queries: the word after AS, or else the identifier */
    struct gf_locator locator;
    enum gf_field_type type;
    uint32_t flags;      /* enum gf_field_flag */
    uint32_t number;     /* its place among all fields */
    uint32_t text_index; /* TEXT: its place among the TEXT fields */
    double weight;       /* TEXT */
    char separator;      /* TAG; 0: a value is one tag */
    struct gf_vectors_options vector;
};

enum gf_schema_flag {
    GF_SCHEMA_NOFREQS = 1u << 0,
    GF_SCHEMA_NOFIELDS = 1u << 1,
    GF_SCHEMA_NOOFFSETS = 1u << 2,
    GF_SCHEMA_NOHL = 1u << 3,
    GF_SCHEMA_MAXTEXTFIELDS = 1u << 4,
};

struct gf_schema {
    struct gf_bytes name;
    bool is_json;
    bool has_own_stop_words;
    bool skips_initial_scan;
    uint8_t language;
    uint32_t flags; /* enum gf_schema_flag; the index stores the same with any of them */
    double score;
    struct gf_bytes filter; /* the expression, not yet checked; `data` is NULL without one */
    struct gf_locator language_field; /* the identifier is empty if there is none */
    struct gf_locator score_field;    /* the same */
    const struct gf_bytes *prefixes;  /* at least one, which may be empty */
    uint32_t prefixes_count;
    struct gf_field *fields; /* owned */
    uint32_t fields_count;
    uint32_t texts_count;
    struct gf_stop_words *stop_words; /* owned */
    struct gf_bytes *words; /* owned; gf_schema_create makes the same schema of them again */
    uint32_t words_count;
    _Atomic uint32_t holders;
};

/* gf_schema_create - from the words after FT.CREATE: the first is the name. It never pauses.
 * Returns a schema with one holder; or NULL, and the whole error reply in `error`. */
struct gf_schema *gf_schema_create(const struct gf_bytes *words, uint32_t count,
                                   char error[GF_SCHEMA_ERROR_SIZE]);

/* gf_schema_alter - the same, from a schema and the words after FT.ALTER and the name. */
struct gf_schema *gf_schema_alter(const struct gf_schema *schema, const struct gf_bytes *words,
                                  uint32_t count, char error[GF_SCHEMA_ERROR_SIZE]);

/* gf_schema_extends - whether gf_schema_alter could have made it of `old`. */
bool gf_schema_extends(const struct gf_schema *schema, const struct gf_schema *old);

/* Any core may call these. The last release frees the schema; NULL is ignored. */
struct gf_schema *gf_schema_acquire(const struct gf_schema *schema);
void gf_schema_release(const struct gf_schema *schema);

/* gf_schema_find - the field with this name; or NULL. */
const struct gf_field *gf_schema_find(const struct gf_schema *schema, struct gf_bytes name);

/* gf_schema_covers - whether the key has one of the prefixes. */
bool gf_schema_covers(const struct gf_schema *schema, struct gf_bytes key);

/* gf_schema_is_stop_word - `word` is folded. */
bool gf_schema_is_stop_word(const struct gf_schema *schema, struct gf_bytes word);

const char *gf_field_type_name(enum gf_field_type type);
