/* Recall and CPU time of HNSW with its default settings, fresh and after churn. With the CMake
 * option GF_HNSWLIB, side by side with hnswlib.
 *
 * The vectors imitate embeddings. They lie in overlapping clusters of unequal size, in a space of
 * LATENT dimensions with falling weights. That space is projected to all dimensions, with noise.
 *
 * Usage: vectors_bench [--short | COUNT DIM]
 */
#include "modules/vectors/vectors.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "bench/modules/vectors/peer.h"
#include "core/alloc.h"
#include "core/assert.h"
#include "core/random.h"

#define LATENT 96u
#define CLUSTERS 200u
#define DIM_MAX 1536u
#define QUERIES_MAX 200u
#define K 10u
#define ROUNDS 3u

struct bench {
    uint32_t count;
    uint32_t dim;
    uint32_t queries_count;
    struct gf_vectors *vectors;
    struct peer *peer;
    float axes[LATENT][DIM_MAX];
    float queries[QUERIES_MAX][DIM_MAX];
    uint32_t nearest[QUERIES_MAX][K];
};

typedef void finder(const struct bench *bench, const float *vector, uint32_t ef,
                    uint32_t *ret_numbers);

struct contender {
    finder *find;
    double us;
    double right; /* answers that are among the nearest K */
};

static double cpu_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

/* Nearly normal, with variance 1: the sum of four uniform numbers. */
static float normal(uint64_t *seed)
{
    uint64_t bits = gf_random_next(seed);
    uint64_t sum = (bits & 0xffff) + (bits >> 16 & 0xffff) + (bits >> 32 & 0xffff) + (bits >> 48);

    return ((float)sum / 65536 - 2) * sqrtf(3);
}

static void draw(const struct bench *bench, uint64_t seed, float *restrict vector)
{
    uint64_t among = 1 + gf_random_next(&seed) % CLUSTERS;
    uint64_t cluster_seed = ~(gf_random_next(&seed) % among);
    float square = 0;

    for (uint32_t i = 0; i < bench->dim; i++)
        vector[i] = 0.5f * normal(&seed);
    for (uint32_t axis = 0; axis < LATENT; axis++) {
        float weight = (0.7f * normal(&cluster_seed) + normal(&seed)) / sqrtf(8 + (float)axis);

        for (uint32_t i = 0; i < bench->dim; i++)
            vector[i] += weight * bench->axes[axis][i];
    }
    for (uint32_t i = 0; i < bench->dim; i++)
        square += vector[i] * vector[i];
    for (uint32_t i = 0; i < bench->dim; i++)
        vector[i] /= sqrtf(square);
}

static struct gf_bytes bytes_of(const struct bench *bench, const float *vector)
{
    return (struct gf_bytes){.data = (const char *)vector, .size = bench->dim * sizeof(float)};
}

static void own_add(struct bench *bench, uint32_t number, const float *vector)
{
    GF_ASSERT(gf_vectors_set(bench->vectors, number, bytes_of(bench, vector), NULL) ==
              GF_VECTORS_OK);
    while (gf_vectors_tend(bench->vectors, NULL))
        continue;
}

/* ef 0: an exact scan. */
static void own_find(const struct bench *bench, const float *vector, uint32_t ef,
                     uint32_t *ret_numbers)
{
    struct gf_vectors_query query = {
        .vector = bytes_of(bench, vector), .k = K, .ef_runtime = ef, .exact = ef == 0};
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_vectors_hits hits;

    GF_ASSERT(gf_vectors_search(bench->vectors, &query, &budget, &hits) == GF_VECTORS_OK);
    for (uint32_t i = 0; i < hits.count; i++)
        ret_numbers[i] = hits.items[i].number;
    gf_vectors_hits_deinit(&hits, &budget);
}

/* Sets the first `count` documents. Returns the CPU time for each. */
static double fill(struct bench *bench, void (*add)(struct bench *, uint32_t, const float *),
                   uint32_t count, uint64_t seed)
{
    float vector[DIM_MAX];
    double us = 0;

    for (uint32_t number = 0; number < count; number++) {
        draw(bench, gf_random_next(&seed), vector);
        us -= cpu_us();
        add(bench, number, vector);
        us += cpu_us();
    }
    return us / count;
}

static void ask(const struct bench *bench, struct contender *who, uint32_t query, uint32_t ef)
{
    uint32_t found[K] = {0};

    who->us -= cpu_us();
    who->find(bench, bench->queries[query], ef, found);
    who->us += cpu_us();
    for (uint32_t pair = 0; pair < K * K; pair++)
        who->right += found[pair / K] == bench->nearest[query][pair % K];
}

/* The two take turns query by query, so that other work on the machine slows both alike. */
static void compare(const struct bench *bench, finder *peer_find, uint32_t ef)
{
    uint32_t count = ROUNDS * bench->queries_count;
    struct contender own = {.find = own_find};
    struct contender peer = {.find = peer_find};

    for (uint32_t i = 0; i < count; i++) {
        ask(bench, &own, i % bench->queries_count, ef);
        if (peer_find)
            ask(bench, &peer, i % bench->queries_count, ef);
    }
    printf("  ef %3u: recall@%u %.3f, %5.0f µs a query", ef, K, own.right / K / count,
           own.us / count);
    if (peer_find)
        printf("; hnswlib %.3f, %5.0f µs; CPU/hnswlib %.2f", peer.right / K / count,
               peer.us / count, own.us / peer.us);
    printf("\n");
}

#ifdef GF_HNSWLIB
static void hnswlib_add(struct bench *bench, uint32_t number, const float *vector)
{
    peer_add(bench->peer, number, vector);
}

static void hnswlib_find(const struct bench *bench, const float *vector, uint32_t ef,
                         uint32_t *ret_numbers)
{
    peer_search(bench->peer, vector, ef, K, ret_numbers);
}
#endif

static void measure(struct bench *bench, finder *peer_find)
{
    double start = cpu_us();

    for (uint32_t i = 0; i < bench->queries_count; i++)
        own_find(bench, bench->queries[i], 0, bench->nearest[i]);
    printf("  exact scan: %.0f µs a query; %zu bytes a vector\n",
           (cpu_us() - start) / bench->queries_count,
           gf_vectors_memory(bench->vectors) / bench->count);
    for (uint32_t ef = 16; ef <= GF_VECTORS_EF_RUNTIME_DEFAULT; ef *= 2)
        compare(bench, peer_find, ef);
    fflush(stdout);
}

static void run(struct bench *bench)
{
    printf("%u vectors of %u floats, COSINE\n", bench->count, bench->dim);
    printf("gofish: %.0f µs an insertion\n", fill(bench, own_add, bench->count, 1));
#ifdef GF_HNSWLIB
    bench->peer = peer_create(bench->dim, bench->count, GF_VECTORS_M_DEFAULT,
                              GF_VECTORS_EF_CONSTRUCTION_DEFAULT);
    printf("hnswlib: %.0f µs an insertion\n", fill(bench, hnswlib_add, bench->count, 1));
    measure(bench, hnswlib_find);
    peer_destroy(bench->peer);
#else
    measure(bench, NULL);
#endif
    printf("half of them replaced: %.0f µs each\n", fill(bench, own_add, bench->count / 2, 2));
    measure(bench, NULL);
}

static void prepare(struct bench *bench)
{
    struct gf_vectors_options options = {
        .space = {.type = GF_VECTOR_FLOAT32, .metric = GF_VECTOR_COSINE, .dim = bench->dim},
        .hnsw = true,
    };
    uint64_t seed = 0;

    GF_ASSERT(bench->count >= K && bench->dim <= DIM_MAX);
    bench->vectors = gf_vectors_create(&options, 0);
    for (uint32_t axis = 0; axis < LATENT; axis++)
        for (uint32_t i = 0; i < bench->dim; i++)
            bench->axes[axis][i] = normal(&seed);
    for (uint32_t i = 0; i < bench->queries_count; i++)
        draw(bench, gf_random_next(&seed), bench->queries[i]);
}

int main(int argc, char **argv)
{
    bool is_short = argc == 2 && strcmp(argv[1], "--short") == 0;
    struct bench *bench = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*bench));

    bench->count = is_short ? 300 : 100000;
    bench->dim = is_short ? 32 : 768;
    bench->queries_count = is_short ? 5 : QUERIES_MAX;
    if (argc == 3) {
        bench->count = (uint32_t)strtoul(argv[1], NULL, 10);
        bench->dim = (uint32_t)strtoul(argv[2], NULL, 10);
    }
    prepare(bench);
    run(bench);
    gf_vectors_destroy(bench->vectors, NULL);
    gf_free(GF_MEMORY_OTHER, bench);
    return 0;
}
