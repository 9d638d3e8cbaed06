/* A vector field against a plain array of the same vectors. */
#include "modules/vectors/vectors.h"

#include <criterion/criterion.h>
#include <math.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "support/random.h"

static uint32_t failing_allocation; /* counts down to the one that fails; 0: none does */

static bool allocation_fails(void)
{
    return failing_allocation > 0 && --failing_allocation == 0;
}

#define gf_alloc_try(...) (allocation_fails() ? NULL : gf_alloc_try(__VA_ARGS__))
#define gf_alloc_zero_try(...) (allocation_fails() ? NULL : gf_alloc_zero_try(__VA_ARGS__))
#define gf_realloc_zero_try(...) (allocation_fails() ? NULL : gf_realloc_zero_try(__VA_ARGS__))
/* NOLINTBEGIN(bugprone-suspicious-include): with allocations that can fail */
#include "modules/vectors/array.c"
#include "modules/vectors/nodes.c"
#include "modules/vectors/scratch.c"
/* NOLINTEND(bugprone-suspicious-include) */

#define DIM 12u
#define DOCUMENTS 1500u
#define SEVERAL 3u
#define QUERIES 20u

struct document {
    uint32_t count;
    float vectors[SEVERAL][DIM];
};

static struct document model[DOCUMENTS];
static struct gf_vectors *field;
static struct gf_memory_account account;
static struct test_random chance = {.state = 1};

static void create(enum gf_vector_metric metric, bool hnsw)
{
    struct gf_vectors_options options = {
        .space = {.type = GF_VECTOR_FLOAT32, .metric = metric, .dim = DIM},
        .hnsw = hnsw,
        .m = 8,
        .ef_construction = 32,
        .ef_runtime = 24,
    };

    gf_memory_account_use(&account);
    field = gf_vectors_create(&options, 1);
}

static void destroy(void)
{
    cr_assert_eq(account.bytes[GF_MEMORY_DATA], (int64_t)gf_vectors_memory(field));
    gf_vectors_destroy(field, NULL);
    cr_assert_eq(account.bytes[GF_MEMORY_DATA], 0);
    cr_assert_eq(account.bytes[GF_MEMORY_BUFFERS], 0);
}

/* Vectors in twenty clusters. */
static struct document draw(uint32_t count)
{
    struct document document = {.count = count};

    for (uint32_t v = 0; v < count; v++) {
        struct test_random cluster = {.state = 1 + test_random_below(&chance, 20)};

        for (uint32_t i = 0; i < DIM; i++)
            document.vectors[v][i] =
                (float)(test_random_below(&cluster, 2000) + test_random_below(&chance, 1000)) /
                    1500 -
                1;
    }
    return document;
}

static struct gf_bytes bytes_of(const struct document *document)
{
    return (struct gf_bytes){.data = (const char *)document->vectors,
                             .size = document->count * sizeof(document->vectors[0])};
}

static enum gf_vectors_result set_untended(uint32_t number, struct document document)
{
    enum gf_vectors_result result = gf_vectors_set(field, number, bytes_of(&document), NULL);

    if (result == GF_VECTORS_OK)
        model[number] = document;
    return result;
}

static void tend_all(struct gf_pace *pace)
{
    while (gf_vectors_tend(field, pace))
        continue;
}

static enum gf_vectors_result set(uint32_t number, struct document document)
{
    enum gf_vectors_result result = set_untended(number, document);

    tend_all(NULL);
    return result;
}

static void fill(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        GF_ASSERT(set(i, draw(1)) == GF_VECTORS_OK);
}

/* A filter for the multiples of a number. */
static bool is_multiple(const void *step, uint32_t document)
{
    return document % *(const uint32_t *)step == 0;
}

static uint32_t next_multiple(const void *step, uint32_t from)
{
    while (!is_multiple(step, from))
        from++;
    return from < DOCUMENTS ? from : GF_VECTORS_NONE;
}

static double model_distance(const struct gf_vectors_query *query, uint32_t number)
{
    const struct gf_vector_space *space = &field->options.space;
    double least = INFINITY;

    if (query->filter && !is_multiple(query->filter->context, number))
        return INFINITY;
    for (uint32_t v = 0; v < model[number].count; v++)
        least =
            fmin(least, gf_vector_distance(space, gf_vector_of(space, query->vector.data),
                                           gf_vector_of(space, (char *)model[number].vectors[v])));
    return least;
}

/* Checks the hits. Returns their share of the documents that are at least as good. */
static double judge(const struct gf_vectors_query *query, const struct gf_vectors_hits *hits)
{
    bool is_found[DOCUMENTS] = {0};
    double bound =
        query->is_range || !hits->count ? query->radius : hits->items[hits->count - 1].distance;
    uint32_t eligible = 0;
    uint32_t missed = 0;

    for (uint32_t i = 0; i < hits->count; i++) {
        struct gf_vectors_hit hit = hits->items[i];

        GF_ASSERT(!is_found[hit.number] && hit.distance <= bound);
        GF_ASSERT(hit.distance == model_distance(query, hit.number));
        GF_ASSERT(i == 0 || hits->items[i - 1].distance <= hit.distance);
        is_found[hit.number] = true;
    }
    for (uint32_t i = 0; i < DOCUMENTS; i++) {
        double distance = model_distance(query, i);

        eligible += distance < INFINITY;
        missed += distance < bound && !is_found[i];
    }
    GF_ASSERT(query->is_range || hits->count == (query->k < eligible ? query->k : eligible));
    return missed ? (double)hits->count / (hits->count + missed) : 1;
}

static double recall(struct gf_vectors_query query, uint32_t step, struct gf_pace *pace)
{
    struct gf_vectors_filter filter = {
        .context = &step, .count = DOCUMENTS / step, .has = is_multiple, .next = next_multiple};
    double sum = 0;

    query.filter = step > 1 ? &filter : NULL;
    for (uint32_t i = 0; i < QUERIES; i++) {
        struct document target = draw(1);
        struct gf_budget budget = gf_budget_unlimited(pace);
        struct gf_vectors_hits hits;

        query.vector = bytes_of(&target);
        GF_ASSERT(gf_vectors_search(field, &query, &budget, &hits) == GF_VECTORS_OK);
        sum += judge(&query, &hits);
        gf_vectors_hits_deinit(&hits, &budget);
    }
    return sum / QUERIES;
}

static double knn_recall(uint32_t k, uint32_t step)
{
    return recall((struct gf_vectors_query){.k = k}, step, NULL);
}

static double range_recall(double radius, uint32_t step)
{
    return recall((struct gf_vectors_query){.is_range = true, .radius = radius}, step, NULL);
}

static void check_links(uint32_t node, uint32_t layer)
{
    const struct gf_vectors_links *links = gf_vectors_links(field, node, layer);

    for (uint32_t i = 0; i < links->count; i++) {
        const struct gf_vectors_links *back = gf_vectors_links(field, links->items[i].node, layer);
        uint32_t count = 0;

        for (uint32_t j = 0; j < back->count; j++)
            count += back->items[j].node == node;
        GF_ASSERT(count == 1);
        GF_ASSERT(i == 0 || links->items[i - 1].distance <= links->items[i].distance);
    }
}

/* Every link has its way back, and every node can be reached. */
static void check_graph(void)
{
    uint32_t queue[SEVERAL * DOCUMENTS] = {field->start};
    bool is_queued[SEVERAL * DOCUMENTS] = {0};
    uint32_t count = field->start != 0;

    is_queued[field->start] = true;
    for (uint32_t at = 0; at < count; at++) {
        const struct gf_vectors_links *links = gf_vectors_links(field, queue[at], 0);

        for (uint32_t layer = 0; layer <= gf_vectors_node(field, queue[at])->level; layer++)
            check_links(queue[at], layer);
        for (uint32_t i = 0; i < links->count; i++) {
            queue[count] = links->items[i].node;
            count += !is_queued[links->items[i].node];
            is_queued[links->items[i].node] = true;
        }
    }
    GF_ASSERT(count == field->node_numbers.count);
}

static void check_random_documents(bool hnsw, double recall_min)
{
    create(GF_VECTOR_L2, hnsw);
    cr_assert(knn_recall(10, 1) == 1);
    for (uint32_t i = 0; i < 2 * DOCUMENTS; i++)
        set((uint32_t)test_random_below(&chance, DOCUMENTS), draw(i % (SEVERAL + 1)));
    for (uint32_t step = 1; step <= 2; step++) {
        cr_assert_geq(knn_recall(10, step), recall_min);
        cr_assert_geq(range_recall(0.7, step), recall_min);
    }
    cr_assert(knn_recall(0, 1) == 1);
    cr_assert(knn_recall(UINT32_MAX, 1) == 1);
    cr_assert(knn_recall(10, 100) == 1);
    cr_assert(range_recall(INFINITY, 1) == 1);
    destroy();
}

Test(vectors, a_flat_field_is_exact)
{
    check_random_documents(false, 1);
}

Test(vectors, a_graph_finds_nearly_the_same)
{
    check_random_documents(true, 0.97);
}

Test(vectors, recall_holds_through_churn_and_memory_comes_back)
{
    create(GF_VECTOR_COSINE, true);
    for (int round = 0; round < 4; round++)
        fill(DOCUMENTS);
    check_graph();
    cr_assert_geq(knn_recall(10, 1), 0.97);
    for (uint32_t i = 0; i < DOCUMENTS * 4 / 5; i++)
        set(i, draw(0));
    cr_assert_geq(knn_recall(10, 1), 0.97);
    while (field->start) {
        set(gf_vectors_entry(field, gf_vectors_node(field, field->start)->first_entry)->document,
            draw(0));
        check_graph();
    }
    cr_assert_eq(gf_vectors_memory(field), gf_alloc_size(field));
    destroy();
}

Test(vectors, equal_vectors_share_a_node_and_trap_no_search)
{
    create(GF_VECTOR_IP, true);
    fill(DOCUMENTS / 3);
    for (uint32_t i = DOCUMENTS / 3; i < DOCUMENTS; i++)
        set(i, i % 4 ? model[i % 5] : (struct document){.count = 2});
    cr_assert_eq(field->node_numbers.count, DOCUMENTS / 3 + 1);
    for (uint32_t i = 0; i < DOCUMENTS; i += 3)
        set(i, draw(0));
    cr_assert_geq(knn_recall(10, 1), 0.95);
    cr_assert_geq(knn_recall(10, 2), 0.95);
    destroy();
}

Test(vectors, infinite_distances_keep_the_graph_whole)
{
    create(GF_VECTOR_L2, true);
    for (uint32_t i = 0; i < 400; i++)
        set(i % 200, (struct document){.count = 1, .vectors = {{1e30f * (float)i}}});
    check_graph();
    destroy();
}

Test(vectors, an_unchanged_vector_allocates_nothing)
{
    create(GF_VECTOR_L2, true);
    fill(100);
    failing_allocation = 1;
    for (uint32_t i = 0; i < 100; i++)
        cr_assert_eq(set(i, model[i]), GF_VECTORS_OK);
    destroy();
}

Test(vectors, bad_vectors_change_nothing)
{
    struct document bad = {.count = 1, .vectors = {{[DIM - 1] = NAN}}};
    struct gf_vectors_query query = {.vector = bytes_of(&bad), .k = 1};
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_vectors_hits hits;

    create(GF_VECTOR_L2, true);
    fill(1);
    cr_assert_eq(set(0, (struct document){.count = 2, .vectors = {{1}, {INFINITY}}}),
                 GF_VECTORS_NOT_FINITE);
    cr_assert_eq(gf_vectors_search(field, &query, &budget, &hits), GF_VECTORS_NOT_FINITE);
    query.vector.size--;
    cr_assert_eq(gf_vectors_search(field, &query, &budget, &hits), GF_VECTORS_WRONG_SIZE);
    cr_assert_eq(gf_vectors_set(field, 0, query.vector, NULL), GF_VECTORS_WRONG_SIZE);
    cr_assert(knn_recall(1, 1) == 1);
    destroy();
}

Test(vectors, any_allocation_of_a_change_may_fail)
{
    create(GF_VECTOR_L2, true);
    for (uint32_t i = 0; i < 150; i++) {
        uint32_t count = gf_vectors_count(field);
        uint32_t failing = 1;

        for (failing_allocation = 1; set_untended(i % 140, draw(2)) != GF_VECTORS_OK;
             failing_allocation = ++failing)
            GF_ASSERT(gf_vectors_count(field) == count && field->node_numbers.count == count);
        for (failing = 1; field->unlinked.count > 0; failing++) {
            failing_allocation = failing;
            tend_all(NULL);
        }
        check_graph();
    }
    failing_allocation = 0;
    cr_assert_geq(knn_recall(10, 1), 0.97);
    destroy();
}

/* Returns the least allowance with which a search succeeds. */
static uint32_t starve(enum gf_budget_end end)
{
    struct gf_vectors_query query = {.vector = bytes_of(&model[0]), .k = 10};

    for (uint32_t allowed = 1;; allowed += 1 + allowed / 50) {
        struct gf_budget budget = {.steps_left = end == GF_BUDGET_NO_STEPS ? allowed : UINT32_MAX,
                                   .bytes_left = end == GF_BUDGET_NO_BYTES ? allowed : UINT32_MAX};
        uint64_t bytes = budget.bytes_left;
        struct gf_vectors_hits hits;

        failing_allocation = end == GF_BUDGET_NO_MEMORY ? allowed : 0;
        if (gf_vectors_search(field, &query, &budget, &hits) == GF_VECTORS_OK) {
            cr_assert(judge(&query, &hits) == 1);
            gf_vectors_hits_deinit(&hits, &budget);
            return allowed;
        }
        cr_assert(budget.end == end && budget.bytes_left == bytes && hits.count == 0);
    }
}

Test(vectors, a_search_ends_with_its_budget_and_needs_less_than_a_scan)
{
    create(GF_VECTOR_L2, true);
    fill(DOCUMENTS);
    cr_assert_gt(starve(GF_BUDGET_NO_MEMORY), 1);
    cr_assert_gt(starve(GF_BUDGET_NO_BYTES), 1);
    cr_assert_lt(starve(GF_BUDGET_NO_STEPS), DOCUMENTS / 2);
    destroy();
}

static uint32_t pauses;

static void count_pause(struct gf_pace *pace)
{
    pauses++;
    pace->left = 10;
}

static void search_in_pause(struct gf_pace *pace)
{
    pauses++;
    cr_assert_geq(knn_recall(10, 1), 0.9);
    pace->left = 500;
}

Test(vectors, searches_run_in_the_pauses_of_another)
{
    create(GF_VECTOR_L2, true);
    fill(400);
    cr_assert_geq(
        recall((struct gf_vectors_query){.k = 10}, 1, &(struct gf_pace){.pause = search_in_pause}),
        0.97);
    cr_assert_gt(pauses, 5);
    destroy();
}

Test(vectors, changes_and_freeing_pause)
{
    struct gf_pace pace = {.pause = count_pause};
    struct document document = draw(1);

    create(GF_VECTOR_L2, true);
    fill(400);
    gf_vectors_set(field, 0, bytes_of(&document), &pace);
    tend_all(&pace);
    cr_assert_gt(pauses, 10);
    pauses = 0;
    gf_vectors_destroy(field, &pace);
    cr_assert_geq(pauses, 40);
}

Test(vectors, unlinked_vectors_are_found_and_dead_ones_are_not)
{
    create(GF_VECTOR_L2, true);
    for (uint32_t i = 0; i < DOCUMENTS; i++)
        set_untended(i, draw(1));
    cr_assert_eq(gf_vectors_backlog(field).unlinked_count, DOCUMENTS);
    cr_assert(knn_recall(10, 1) == 1);
    tend_all(NULL);
    for (uint32_t i = 0; i < 200; i++)
        set_untended(i, draw(1));
    cr_assert_eq(gf_vectors_backlog(field).dead_count, 200);
    cr_assert_geq(knn_recall(10, 1), 0.97);
    cr_assert_geq(knn_recall(10, 2), 0.97);
    cr_assert_geq(range_recall(0.7, 1), 0.97);
    cr_assert_lt(starve(GF_BUDGET_NO_STEPS), DOCUMENTS);
    destroy();
}

Test(vectors, a_dead_vector_that_returns_keeps_its_links)
{
    struct document moved;

    create(GF_VECTOR_L2, true);
    fill(50);
    moved = model[0];
    set_untended(0, draw(0));
    set_untended(50, moved);
    cr_assert_not(gf_vectors_tend(field, NULL));
    check_graph();
    destroy();
}

static void tend_in_pause(struct gf_pace *pace)
{
    (void)gf_vectors_tend(field, NULL);
    pace->left = 5;
}

Test(vectors, the_graph_changes_in_the_pauses_of_a_search)
{
    create(GF_VECTOR_L2, true);
    fill(DOCUMENTS);
    for (uint32_t i = 0; i < DOCUMENTS; i += 2)
        set_untended(i, draw(i % 3 == 0));
    cr_assert_geq(
        recall((struct gf_vectors_query){.k = 10}, 1, &(struct gf_pace){.pause = tend_in_pause}),
        0.97);
    check_graph();
    destroy();
}

/* Few documents share few vectors. So the tended node often dies and returns, and now and then
 * the field is emptied. */
static void change_in_pause(struct gf_pace *pace)
{
    struct document document = {.count = pauses % 3,
                                .vectors = {{(float)test_random_below(&chance, 30)}, {1}}};

    pace->left = 20;
    if (++pauses > 3000)
        return;
    for (uint32_t i = 0; i < 20 && pauses % 200 == 0; i++)
        set_untended(i, draw(0));
    set_untended((uint32_t)test_random_below(&chance, 20), document);
    if (pauses % 50 == 0)
        cr_assert(knn_recall(3, 1) == 1);
}

Test(vectors, documents_change_in_the_pauses_of_the_graph)
{
    struct gf_pace pace = {.pause = change_in_pause};

    create(GF_VECTOR_L2, true);
    while (pauses < 3000) {
        change_in_pause(&pace);
        tend_all(&pace);
        check_graph();
    }
    destroy();
}
