/* An index over the keys of an exec_fixture. */
#pragma once

#include "core/text.h"
#include "modules/index/lookup.h"
#include "modules/index/statistics.h"
#include "support/exec_fixture.h"

#define FIXTURE_WORDS_MAX 200

struct index_fixture {
    struct exec_fixture exec;
    struct gf_schema *schema;
    struct gf_index *index;
    struct gf_extract extract;
    struct gf_budget budget;
    struct gf_pace *pace;
};

static inline uint32_t fixture_split(struct gf_bytes line, struct gf_bytes words[FIXTURE_WORDS_MAX])
{
    uint32_t count = 0;

    while (line.size > 0 && count < FIXTURE_WORDS_MAX)
        words[count++] = gf_text_cut(&line, ' ');
    return count;
}

static inline struct gf_schema *fixture_schema(struct gf_bytes line,
                                               char error[GF_SCHEMA_ERROR_SIZE])
{
    struct gf_bytes words[FIXTURE_WORDS_MAX];

    return gf_schema_create(words, fixture_split(line, words), error);
}

static inline void fixture_init(struct index_fixture *f, const char *definition)
{
    char error[GF_SCHEMA_ERROR_SIZE];

    *f = (struct index_fixture){.budget = gf_budget_unlimited(NULL)};
    exec_fixture_init(&f->exec);
    f->schema = fixture_schema(gf_bytes_of(definition), error);
    GF_ASSERT(f->schema != NULL);
    f->index = gf_index_create(f->schema, 1);
}

static inline void fixture_deinit(struct index_fixture *f)
{
    gf_index_check(f->index);
    gf_index_destroy(f->index, f->pace);
    gf_schema_release(f->schema);
    gf_extract_deinit(&f->extract);
    exec_fixture_deinit(&f->exec);
}

/* fixture_follow - indexes a key as it is now. Its partition is its size. Returns its document. */
static inline uint32_t fixture_follow(struct index_fixture *f, const char *name)
{
    const struct gf_object *object = exec_find(&f->exec, name);
    struct gf_bytes key = gf_bytes_of(name);
    struct gf_budget budget = gf_budget_unlimited(f->pace);

    if (object) {
        GF_ASSERT(gf_extract_read(&f->extract, f->schema, object, f->exec.now_ms, &budget));
        GF_ASSERT(gf_index_put(f->index, key, (uint32_t)key.size, &f->extract, &budget));
    } else {
        gf_index_remove(f->index, key, f->pace);
    }
    return gf_index_find(f->index, key);
}

/* fixture_set - sets a hash field or a path, and follows the key. */
static inline uint32_t fixture_set(struct index_fixture *f, const char *key, const char *where,
                                   const char *value)
{
    struct gf_bytes words[] = {gf_bytes_of(f->schema->is_json ? "JSON.SET" : "HSET"),
                               gf_bytes_of(key), gf_bytes_of(where), gf_bytes_of(value)};

    GF_ASSERT(exec_run_words(&f->exec, words, 4, NULL)[0] != '-');
    return fixture_follow(f, key);
}

static inline uint64_t fixture_figure(const struct index_fixture *f, enum gf_index_figure figure)
{
    struct gf_index_statistics sum = {0};

    gf_index_add_statistics(f->index, &sum);
    return sum.figures[figure];
}
