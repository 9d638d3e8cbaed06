/* Twelve reducers on five kinds of state: a count, moments, values, a sketch and the best rows. */
#include "modules/aggregate/reducers.h"

#include <math.h>

#include "core/random.h"
#include "modules/aggregate/distinct.h"

#define SKETCH_HASHES_MAX 8192 /* the standard error is then at most 1.6 % */
#define SKETCH_BITS 52         /* of a hash: a double holds them exactly */

/* Calls `add` for each item of the reducer's list, or for its single value, if that exists. */
static void items_add(const struct gf_reduction *r, const struct gf_datum *row,
                      void (*add)(const struct gf_reduction *r, struct gf_datum item))
{
    const struct gf_datum *value = &row[r->reducer->column];
    struct gf_datum list = value->kind == GF_DATUM_LIST ? *value : gf_datum_of_list(value, 1);

    for (uint32_t i = 0; i < list.length && gf_work_step(r->scratch->work, 1); i++) {
        if (gf_datum_exists(list.items[i]))
            add(r, list.items[i]);
    }
}

/* Only a faulty part can send a list as the item of a list. */
static struct gf_datum item_of(struct gf_datum value)
{
    return value.kind == GF_DATUM_LIST ? GF_NULL_DATUM : value;
}

/* ---- COUNT ----------------------------------------------------------------------------------- */

static void count_add(const struct gf_reduction *r, const struct gf_datum *row)
{
    (void)row;
    ++*(uint64_t *)r->state;
}

static void count_put(const struct gf_reduction *r, struct gf_search_wire *wire)
{
    gf_search_put_u64(wire, *(uint64_t *)r->state);
}

static void count_merge(const struct gf_reduction *r, struct gf_loader *loader)
{
    *(uint64_t *)r->state += gf_load_u64(loader);
}

static struct gf_datum count_result(const struct gf_reduction *r)
{
    return gf_datum_of_number((double)*(uint64_t *)r->state);
}

/* ---- SUM, AVG, MIN, MAX, STDDEV -------------------------------------------------------------- */

/* The indexes of a state of doubles. SQUARES is the sum of squared distances from the mean. */
enum moment { COUNT, SUM, LEAST, MOST, SQUARES, MOMENTS_COUNT };

/* The squares combine by the formula of Chan, Golub and LeVeque, which does not cancel digits. */
static void moments_combine(double *all, const double *more)
{
    double gap;

    if (more[COUNT] == 0)
        return;
    if (all[COUNT] == 0) {
        memcpy(all, more, MOMENTS_COUNT * sizeof(*all));
        return;
    }
    gap = more[SUM] / more[COUNT] - all[SUM] / all[COUNT];
    all[SQUARES] +=
        more[SQUARES] + gap * gap * all[COUNT] * more[COUNT] / (all[COUNT] + more[COUNT]);
    all[COUNT] += more[COUNT];
    all[SUM] += more[SUM];
    all[LEAST] = fmin(all[LEAST], more[LEAST]);
    all[MOST] = fmax(all[MOST], more[MOST]);
}

static void moments_add_item(const struct gf_reduction *r, struct gf_datum item)
{
    double number;

    if (gf_datum_to_number(item, &number))
        moments_combine(r->state, (double[MOMENTS_COUNT]){1, number, number, number, 0});
}

static void moments_add(const struct gf_reduction *r, const struct gf_datum *row)
{
    moments_add_item(r, row[r->reducer->column]);
}

/* Of these five reducers, only STDDEV looks into a list, as in Redis. */
static void stddev_add(const struct gf_reduction *r, const struct gf_datum *row)
{
    items_add(r, row, moments_add_item);
}

static double moment(const struct gf_reduction *r, enum moment index)
{
    return ((const double *)r->state)[index];
}

static void moments_put(const struct gf_reduction *r, struct gf_search_wire *wire)
{
    for (enum moment i = COUNT; i < MOMENTS_COUNT; i++)
        gf_search_put_double(wire, moment(r, i));
}

static void moments_merge(const struct gf_reduction *r, struct gf_loader *loader)
{
    double more[MOMENTS_COUNT];

    for (enum moment i = COUNT; i < MOMENTS_COUNT; i++)
        more[i] = gf_load_double(loader);
    moments_combine(r->state, more);
}

static struct gf_datum sum_result(const struct gf_reduction *r)
{
    return gf_datum_of_number(moment(r, COUNT) > 0 ? moment(r, SUM) : NAN);
}

static struct gf_datum avg_result(const struct gf_reduction *r)
{
    return gf_datum_of_number(moment(r, COUNT) > 0 ? moment(r, SUM) / moment(r, COUNT) : NAN);
}

static struct gf_datum min_result(const struct gf_reduction *r)
{
    return gf_datum_of_number(moment(r, COUNT) > 0 ? moment(r, LEAST) : INFINITY);
}

static struct gf_datum max_result(const struct gf_reduction *r)
{
    return gf_datum_of_number(moment(r, COUNT) > 0 ? moment(r, MOST) : -INFINITY);
}

static struct gf_datum stddev_result(const struct gf_reduction *r)
{
    if (moment(r, COUNT) < 2 || moment(r, LEAST) == moment(r, MOST))
        return gf_datum_of_number(0);
    return gf_datum_of_number(sqrt(moment(r, SQUARES) / (moment(r, COUNT) - 1)));
}

/* ---- COUNT_DISTINCT, TOLIST, QUANTILE: each value once, with its count ----------------------- */

static void values_count(const struct gf_reduction *r, struct gf_datum value, uint64_t count)
{
    struct gf_distinct_entry *entry = gf_distinct_add(r->state, r->scratch->work, &value, 1);

    if (entry)
        entry->count += count;
}

static void values_put(const struct gf_reduction *r, struct gf_search_wire *wire)
{
    const struct gf_distinct *set = r->state;

    gf_search_put_u64(wire, set->count);
    for (struct gf_distinct_entry *it = set->first; it && gf_work_ok(wire->work); it = it->next) {
        gf_datums_put(wire, it->row, 1);
        gf_search_put_u64(wire, it->count);
    }
}

static void values_merge(const struct gf_reduction *r, struct gf_loader *loader)
{
    const struct gf_datum *value;

    for (uint64_t left = gf_load_count(loader, 2);
         left > 0 && (value = gf_datums_load(r->scratch, loader, 1)); left--) {
        values_count(r, *value, gf_load_u64(loader));
        gf_scratch_reset(r->scratch);
    }
}

static void distinct_add(const struct gf_reduction *r, const struct gf_datum *row)
{
    if (gf_datum_exists(row[r->reducer->column]))
        values_count(r, row[r->reducer->column], 1);
}

static struct gf_datum distinct_result(const struct gf_reduction *r)
{
    return gf_datum_of_number((double)((const struct gf_distinct *)r->state)->count);
}

static void list_add_item(const struct gf_reduction *r, struct gf_datum item)
{
    values_count(r, item, 1);
}

static void list_add(const struct gf_reduction *r, const struct gf_datum *row)
{
    items_add(r, row, list_add_item);
}

static struct gf_datum list_result(const struct gf_reduction *r)
{
    const struct gf_distinct *set = r->state;
    struct gf_datum *items = gf_scratch_alloc(r->scratch, set->count * sizeof(*items));
    uint32_t count = 0;

    for (struct gf_distinct_entry *it = set->first;
         items && it && gf_work_step(r->scratch->work, 1); it = it->next)
        items[count++] = item_of(it->row[0]);
    return gf_datum_of_list(items, count);
}

static void quantile_add_item(const struct gf_reduction *r, struct gf_datum item)
{
    double number;

    if (gf_datum_to_number(item, &number))
        values_count(r, gf_datum_of_number(number), 1);
}

static void quantile_add(const struct gf_reduction *r, const struct gf_datum *row)
{
    items_add(r, row, quantile_add_item);
}

/* Some of the values of a quantile, linked by `next`. */
struct pile {
    struct gf_distinct_entry *first;
    const struct gf_distinct_entry *pivot; /* a random one */
    uint64_t entries_count;
    double weight; /* the sum of their counts */
};

/* Moves the entries of a list to two piles: those below the pivot, and those above it. */
static void piles_fill(const struct gf_reduction *r, struct pile from, struct pile *piles)
{
    struct gf_work *work = r->scratch->work;

    for (struct gf_distinct_entry *it = from.first, *next; it && gf_work_ok(work); it = next) {
        struct pile *pile = &piles[gf_datums_compare(work, it->row, from.pivot->row, 1) > 0];

        next = it->next;
        if (it == from.pivot)
            continue;
        it->next = pile->first;
        pile->first = it;
        pile->weight += (double)it->count;
        if (gf_random_next(r->seed) % ++pile->entries_count == 0)
            pile->pivot = it;
    }
}

/* The value of the nearest rank, by quickselect. It uses up the set. */
static struct gf_datum quantile_result(const struct gf_reduction *r)
{
    struct gf_distinct_entry *first = ((struct gf_distinct *)r->state)->first;
    struct pile rest = {.first = first, .pivot = first};
    double rank = 0; /* within `rest`, from 1 */
    /* Slightly less, because in doubles 0.55 * 100 is above 55. */
    double fraction = r->reducer->parameter * (1 - 0x1p-51);

    while (rest.pivot) {
        struct pile piles[2] = {0};
        double up_to_pivot;

        piles_fill(r, rest, piles);
        up_to_pivot = piles[0].weight + (double)rest.pivot->count;
        if (rank == 0)
            rank = fmax(1, ceil(fraction * (up_to_pivot + piles[1].weight)));
        if (rank > piles[0].weight && rank <= up_to_pivot)
            return rest.pivot->row[0];
        rest = piles[rank > up_to_pivot];
        rank -= rank > up_to_pivot ? up_to_pivot : 0;
    }
    return gf_datum_of_number(NAN);
}

/* ---- COUNT_DISTINCTISH ----------------------------------------------------------------------- */

/* Adaptive sampling: only the hashes that begin with `level` zero bits are kept. Unlike a
 * HyperLogLog, it is exact and small for a small group. */
struct sketch {
    struct gf_distinct hashes;
    uint64_t level;
};

static void sketch_keep(struct sketch *sketch, struct gf_work *work, uint64_t hash)
{
    struct gf_datum value = gf_datum_of_number((double)hash);

    if (hash >> (SKETCH_BITS - sketch->level) == 0)
        gf_distinct_add(&sketch->hashes, work, &value, 1);
}

static void sketch_raise(struct sketch *sketch, struct gf_work *work, uint64_t level)
{
    const struct gf_distinct_entry *it = sketch->hashes.first;

    *sketch = (struct sketch){.level = level};
    for (; it && gf_work_step(work, 1); it = it->next)
        sketch_keep(sketch, work, (uint64_t)it->row[0].number);
}

static void sketch_add_hash(struct sketch *sketch, struct gf_work *work, uint64_t hash)
{
    sketch_keep(sketch, work, hash);
    while (sketch->hashes.count > SKETCH_HASHES_MAX)
        sketch_raise(sketch, work, sketch->level + 1);
}

static void sketch_add(const struct gf_reduction *r, const struct gf_datum *row)
{
    const struct gf_datum *value = &row[r->reducer->column];
    struct gf_work *work = r->scratch->work;

    if (gf_datum_exists(*value))
        sketch_add_hash(r->state, work, gf_datums_hash(work, value, 1) >> (64 - SKETCH_BITS));
}

static void sketch_put(const struct gf_reduction *r, struct gf_search_wire *wire)
{
    const struct sketch *sketch = r->state;

    gf_search_put_u64(wire, sketch->level);
    gf_search_put_u64(wire, sketch->hashes.count);
    for (const struct gf_distinct_entry *it = sketch->hashes.first;
         it && gf_work_step(wire->work, 1); it = it->next)
        gf_search_put_u64(wire, (uint64_t)it->row[0].number);
}

static void sketch_merge(const struct gf_reduction *r, struct gf_loader *loader)
{
    struct gf_work *work = r->scratch->work;
    uint64_t level = gf_load_u64(loader);
    struct sketch *sketch = r->state;

    if (level > SKETCH_BITS)
        gf_loader_fail(loader);
    else if (level > sketch->level)
        sketch_raise(sketch, work, level);
    for (uint64_t left = gf_load_count(loader, 1); left > 0 && gf_work_step(work, 1); left--)
        sketch_add_hash(sketch, work, gf_load_u64(loader));
}

static struct gf_datum sketch_result(const struct gf_reduction *r)
{
    const struct sketch *sketch = r->state;

    return gf_datum_of_number(ldexp((double)sketch->hashes.count, (int)sketch->level));
}

/* ---- FIRST_VALUE, RANDOM_SAMPLE: the best candidates ----------------------------------------- */

/* The columns of a candidate. A sample is the values with the lowest random ranks. */
enum candidate { RANK, POSITION, VALUE, CANDIDATE_WIDTH };

static void candidate_offer(const struct gf_reduction *r, const struct gf_datum *candidate)
{
    struct gf_best_key keys[] = {{RANK, r->reducer->by.descends}, {POSITION, false}};
    struct gf_best_order order = {.keys = keys,
                                  .keys_count = GF_COUNT(keys),
                                  .width = CANDIDATE_WIDTH,
                                  .limit = (uint64_t)r->reducer->parameter};

    gf_best_offer(r->state, r->scratch->work, &order, candidate);
}

static void candidates_put(const struct gf_reduction *r, struct gf_search_wire *wire)
{
    const struct gf_best *best = r->state;

    gf_search_put_u64(wire, best->count);
    for (uint64_t i = 0; i < best->count; i++)
        gf_datums_put(wire, best->slots[i].row, CANDIDATE_WIDTH);
}

static void candidates_merge(const struct gf_reduction *r, struct gf_loader *loader)
{
    const struct gf_datum *candidate;

    for (uint64_t left = gf_load_count(loader, CANDIDATE_WIDTH);
         left > 0 && (candidate = gf_datums_load(r->scratch, loader, CANDIDATE_WIDTH)); left--)
        candidate_offer(r, candidate);
}

static void first_add(const struct gf_reduction *r, const struct gf_datum *row)
{
    struct gf_datum rank = r->reducer->has_by ? row[r->reducer->by.column] : GF_NULL_DATUM;

    candidate_offer(r, (struct gf_datum[]){rank, r->position, row[r->reducer->column]});
}

static struct gf_datum first_result(const struct gf_reduction *r)
{
    const struct gf_best *best = r->state;

    if (best->count == 0 || !gf_datum_exists(best->slots[0].row[VALUE]))
        return GF_NULL_DATUM;
    return best->slots[0].row[VALUE];
}

static void sample_add_item(const struct gf_reduction *r, struct gf_datum item)
{
    struct gf_datum rank = gf_datum_of_number((double)gf_random_next(r->seed));

    candidate_offer(r, (struct gf_datum[]){rank, GF_NULL_DATUM, item});
}

static void sample_add(const struct gf_reduction *r, const struct gf_datum *row)
{
    items_add(r, row, sample_add_item);
}

static struct gf_datum sample_result(const struct gf_reduction *r)
{
    const struct gf_best *best = r->state;
    struct gf_datum *items = gf_scratch_alloc(r->scratch, best->count * sizeof(*items));
    uint32_t count = 0;

    for (; items && count < best->count && gf_work_step(r->scratch->work, 1); count++)
        items[count] = item_of(best->slots[count].row[VALUE]);
    return gf_datum_of_list(items, count);
}

/* ---- the table ------------------------------------------------------------------------------- */

static const struct gf_reducer_state count_state = {sizeof(uint64_t), count_put, count_merge},
                                     moments_state = {MOMENTS_COUNT * sizeof(double), moments_put,
                                                      moments_merge},
                                     values_state = {sizeof(struct gf_distinct), values_put,
                                                     values_merge},
                                     sketch_state = {sizeof(struct sketch), sketch_put,
                                                     sketch_merge},
                                     candidates_state = {sizeof(struct gf_best), candidates_put,
                                                         candidates_merge};

static const struct gf_reducer_type types[] = {
    {"COUNT", GF_REDUCER_BARE, &count_state, count_add, count_result},
    {"SUM", GF_REDUCER_PROPERTY, &moments_state, moments_add, sum_result},
    {"AVG", GF_REDUCER_PROPERTY, &moments_state, moments_add, avg_result},
    {"MIN", GF_REDUCER_PROPERTY, &moments_state, moments_add, min_result},
    {"MAX", GF_REDUCER_PROPERTY, &moments_state, moments_add, max_result},
    {"STDDEV", GF_REDUCER_PROPERTY, &moments_state, stddev_add, stddev_result},
    {"COUNT_DISTINCT", GF_REDUCER_PROPERTY, &values_state, distinct_add, distinct_result},
    {"TOLIST", GF_REDUCER_PROPERTY, &values_state, list_add, list_result},
    {"QUANTILE", GF_REDUCER_FRACTION, &values_state, quantile_add, quantile_result},
    {"COUNT_DISTINCTISH", GF_REDUCER_PROPERTY, &sketch_state, sketch_add, sketch_result},
    {"FIRST_VALUE", GF_REDUCER_BY, &candidates_state, first_add, first_result},
    {"RANDOM_SAMPLE", GF_REDUCER_SIZE, &candidates_state, sample_add, sample_result},
};

const struct gf_reducer_type *gf_reducer_type_find(struct gf_bytes name)
{
    for (size_t i = 0; i < GF_COUNT(types); i++) {
        if (gf_bytes_is(name, types[i].name))
            return &types[i];
    }
    return NULL;
}
