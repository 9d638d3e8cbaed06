/* See triples.h. Sorted by key and stem, a stem stands right before those that continue it. */
#include "shards/services/from_redis/triples.h"

#include "core/text.h"
#include "modules/jsonpath/jsonpath.h"
#include "modules/shapes/rows.h"

#define TRIPLE_STEPS 8 /* of the pace */

struct triple {
    struct gf_bytes key;
    struct gf_jsonpath stem; /* the plain steps that its path begins with; it stays below them */
    bool is_root;
};

/* A negative index is not plain: it may mean the same element as another. */
static bool stem_try(struct gf_bytes text, struct gf_jsonpath *ret_stem)
{
    struct gf_jsonpath path = {0};
    bool is_plain = gf_jsonpath_compile(&path, text) && !path.tree;

    for (uint32_t i = 0; is_plain && i < path.steps_count; i++)
        is_plain = path.steps[i].number >= 0;
    if (is_plain)
        *ret_stem = path;
    gf_jsonpath_deinit(&path);
    return is_plain;
}

/* With a further $, a filter may read the whole document. */
static struct triple triple_of(struct gf_bytes key, struct gf_bytes path)
{
    struct triple triple = {.key = key};

    if (stem_try(path, &triple.stem)) {
        triple.is_root = gf_jsonpath_is_root(&triple.stem);
    } else if (path.size > 0 && !gf_text_has_any(gf_text_skip(path, 1), GF_BYTES("$"))) {
        for (size_t i = 1; i < path.size; i++) {
            if ((path.data[i] == '.' || path.data[i] == '[') &&
                !stem_try(gf_text_head(path, i), &triple.stem))
                break;
        }
    }
    return triple;
}

static int step_compare(const struct gf_jsonpath_step *a, const struct gf_jsonpath_step *b)
{
    if (a->number != b->number)
        return a->number < b->number ? -1 : 1;
    return a->name && b->name ? memcmp(a->name, b->name, (size_t)a->number) : !a->name - !b->name;
}

/* By the key and the steps that both have. */
static int common_compare(const struct triple *a, const struct triple *b)
{
    int order = gf_bytes_compare(a->key, b->key);

    for (uint32_t i = 0; order == 0 && i < a->stem.steps_count && i < b->stem.steps_count; i++)
        order = step_compare(&a->stem.steps[i], &b->stem.steps[i]);
    return order;
}

static int triple_compare(const void *context, const void *left, const void *right)
{
    const struct triple *a = left, *b = right;
    int order = common_compare(a, b);

    (void)context;
    return order != 0 ? order : a->stem.steps_count - b->stem.steps_count;
}

bool gf_triples_may_overlap(const struct gf_bytes *words, uint32_t count, struct gf_pace *pace)
{
    struct gf_rows triples = {.size = sizeof(struct triple)};
    bool are_apart = true;

    for (uint32_t i = 1; are_apart && i + 2 < count; i += 3) {
        struct triple *triple = gf_rows_add(&triples);

        are_apart = triple != NULL;
        if (triple)
            *triple = triple_of(words[i], words[i + 1]);
        gf_pace_step(pace, TRIPLE_STEPS);
    }
    are_apart = are_apart && gf_rows_sort(&triples, triple_compare, NULL, pace);
    for (uint64_t i = 1; are_apart && i < triples.count; i++) {
        const struct triple *a = gf_rows_at(&triples, i - 1), *b = gf_rows_at(&triples, i);

        are_apart = common_compare(a, b) != 0 || (a->is_root && b->is_root);
        gf_pace_step(pace, 1);
    }
    gf_rows_deinit(&triples, pace);
    return !are_apart;
}
