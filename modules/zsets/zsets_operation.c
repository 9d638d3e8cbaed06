/* Collecting the members of several sets and aggregating their scores. */
#include "modules/zsets/zsets_operation.h"

#include "core/assert.h"
#include "modules/sets/sets.h"

#define PUT_LOOKS 8 /* gathering one member takes as long as so many look-ups */

/* Members of a source, with their scores. */
struct source_walk {
    const struct gf_zset_source *source;
    struct gf_zset_walk zset;
    struct gf_set_walk set;
    char text[GF_PACKED_TEXT_MAX];
};

static void walk_init(struct source_walk *walk, const struct gf_zset_source *source)
{
    walk->source = source;
    if (source->is_set)
        gf_set_walk_init(&walk->set, source->object, source->x);
    else
        gf_zset_walk_init(&walk->zset, &source->zset, 0, UINT64_MAX, false);
}

static bool walk_next(struct source_walk *walk, struct gf_order_pair *ret_pair)
{
    struct gf_packed_view view;

    if (!walk->source->is_set)
        return gf_zset_walk_next(&walk->zset, ret_pair);
    if (!gf_set_walk_next(&walk->set, &view))
        return false;
    *ret_pair = (struct gf_order_pair){.score = 1, .member = gf_packed_text(&view, walk->text)};
    return true;
}

static bool source_score(const struct gf_zset_source *source, struct gf_bytes member,
                         double *ret_score)
{
    if (!source->is_set)
        return source->count > 0 && gf_zset_score(&source->zset, member, ret_score);
    *ret_score = 1;
    return gf_set_has(source->object, member, source->x->now_ms);
}

/* inf * 0 and inf - inf count as 0. */
static double number_or_zero(double value)
{
    return value != value ? 0 : value;
}

static double weighted(const struct gf_zset_operation *operation,
                       const struct gf_zset_source *source, double score)
{
    return operation->ignores_scores ? source->weight : source->weight * score;
}

static double aggregate(enum gf_zset_aggregate how, double a, double b)
{
    switch (how) {
    case GF_ZSET_SUM:
        return number_or_zero(a + b);
    case GF_ZSET_MIN:
        return b < a ? b : a;
    case GF_ZSET_MAX:
        return b > a ? b : a;
    }
    gf_panic(__FILE__, __LINE__, "a way to aggregate");
}

static bool gather(struct gf_dict *result, struct gf_bytes member, double score)
{
    struct gf_dict_draft draft = {.score = score};

    return gf_dict_put(result, member, &draft, NULL) != GF_DICT_NO_MEMORY;
}

/* Everything of one source of a union; false when there is no memory. */
static bool union_add(const struct gf_zset_operation *operation,
                      const struct gf_zset_source *source, struct gf_dict *result)
{
    struct source_walk walk;
    struct gf_order_pair pair;

    walk_init(&walk, source);
    while (walk_next(&walk, &pair)) {
        double score = number_or_zero(weighted(operation, source, pair.score));
        struct gf_dict_entry entry;

        if (gf_dict_find(result, pair.member, &entry))
            score = aggregate(operation->aggregate, entry.score, score);
        if (!gather(result, pair.member, score))
            return false;
        gf_pace_step(operation->pace, 2);
    }
    return true;
}

static bool run_union(const struct gf_zset_operation *operation, struct gf_dict *result)
{
    for (uint32_t i = 0; i < operation->sources_count; i++) {
        if (!union_add(operation, &operation->sources[i], result))
            return false;
    }
    return true;
}

/* Is a member of the first source in all others, and with what score? */
static bool inter_score(const struct gf_zset_operation *operation, struct gf_bytes member,
                        double *score)
{
    *score = number_or_zero(weighted(operation, &operation->sources[0], *score));
    for (uint32_t i = 1; i < operation->sources_count; i++) {
        double other;

        if (!source_score(&operation->sources[i], member, &other))
            return false;
        *score = aggregate(operation->aggregate, *score,
                           weighted(operation, &operation->sources[i], other));
    }
    return true;
}

static bool run_inter(const struct gf_zset_operation *operation, struct gf_dict *result)
{
    struct source_walk walk;
    struct gf_order_pair pair;

    walk_init(&walk, &operation->sources[0]);
    while (walk_next(&walk, &pair)) {
        if (inter_score(operation, pair.member, &pair.score) &&
            !gather(result, pair.member, pair.score))
            return false;
        gf_pace_step(operation->pace, operation->sources_count);
    }
    return true;
}

static bool is_in_others(const struct gf_zset_operation *operation, struct gf_bytes member)
{
    double score;

    for (uint32_t i = 1; i < operation->sources_count; i++) {
        if (source_score(&operation->sources[i], member, &score))
            return true;
    }
    return false;
}

/* Gathers the members of all sources but the first, if that is cheaper than a look into each of
 * them for every member of the first. False when it is not, or there is no memory. */
static bool others_gather(const struct gf_zset_operation *operation, struct gf_dict *others)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < operation->sources_count; i++)
        count += operation->sources[i].count;
    if (count * PUT_LOOKS >= operation->sources[0].count * (operation->sources_count - 1))
        return false;
    for (uint32_t i = 1; i < operation->sources_count; i++) {
        if (operation->sources[i].count > 0 &&
            !union_add(operation, &operation->sources[i], others))
            return false;
    }
    return true;
}

static bool run_diff(const struct gf_zset_operation *operation, struct gf_dict *result)
{
    struct source_walk walk;
    struct gf_order_pair pair;
    struct gf_dict others;
    bool is_gathered;
    bool good = true;

    gf_dict_init(&others, GF_DICT_SCORES, result->hash_seed);
    is_gathered = others_gather(operation, &others);
    walk_init(&walk, &operation->sources[0]);
    while (good && walk_next(&walk, &pair)) {
        if (is_gathered ? !gf_dict_find(&others, pair.member, NULL)
                        : !is_in_others(operation, pair.member))
            good = gather(result, pair.member, pair.score);
        gf_pace_step(operation->pace, is_gathered ? 2 : operation->sources_count);
    }
    gf_dict_free_paced(&others, operation->pace);
    return good;
}

bool gf_zset_operate(const struct gf_zset_operation *operation, struct gf_dict *result)
{
    switch (operation->kind) {
    case GF_ZSET_UNION:
        return run_union(operation, result);
    case GF_ZSET_INTER:
        return run_inter(operation, result);
    case GF_ZSET_DIFF:
        return run_diff(operation, result);
    }
    gf_panic(__FILE__, __LINE__, "an operation");
}

uint64_t gf_zset_operation_count(const struct gf_zset_operation *operation, uint64_t limit)
{
    struct source_walk walk;
    struct gf_order_pair pair;
    uint64_t count = 0;

    walk_init(&walk, &operation->sources[0]);
    while ((limit == 0 || count < limit) && walk_next(&walk, &pair)) {
        count += inter_score(operation, pair.member, &pair.score);
        gf_pace_step(operation->pace, operation->sources_count);
    }
    return count;
}
