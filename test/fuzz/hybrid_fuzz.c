/* FT.HYBRID. The input is its arguments.
 *
 * Mutations seldom leave a request valid. So the input's hash also chooses a good request, and one
 * byte to damage in one of its questions and answers.
 */
#include "core/hash.h"
#include "fuzz/fuzz.h"
#include "modules/hybrid/hybrid.h"
#include "support/aggregate_fixture.h"

#define MESSAGES_COUNT (4u * (1 + QUERY_PARTS_MAX)) /* of four rounds */

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("SEARCH fish VSIM @v ab"),
    GF_BYTES("2 SEARCH ~cat SCORER BM25STD.NORM YIELD_SCORE_AS t VSIM @v $p LOAD * PARAMS 2 p ba"),
    GF_BYTES("SEARCH * VSIM @v ab KNN 4 K 2 EF_RUNTIME 9 FILTER 3 @n>1 POLICY ADHOC NOSORT"),
    GF_BYTES("SEARCH fi* VSIM @v zb RANGE 4 RADIUS 0.5 EPSILON 1 FILTER cat YIELD_SCORE_AS s"),
    GF_BYTES("SEARCH cat VSIM @v ab COMBINE RRF 4 WINDOW 2 CONSTANT 0 LOAD 4 n @__score AS s"),
    GF_BYTES("SEARCH cat VSIM @v ab COMBINE LINEAR 6 ALPHA 1e308 BETA -1 YIELD_SCORE_AS f"),
    GF_BYTES("SEARCH cat YIELD_SCORE_AS t VSIM @v ab APPLY @t*@n AS x FILTER @x LIMIT 1 2"),
    GF_BYTES("SEARCH cat VSIM @v ab GROUPBY 1 @w REDUCE TOLIST 1 @__key SORTBY 1 @w TIMEOUT 9"),
    {0},
};

static uint64_t bits;
static uint32_t messages_count;

static void damage_add(struct query_fixture *fixture, struct gf_buf *bytes)
{
    (void)fixture;
    if (messages_count++ == (uint8_t)(bits >> 8) % MESSAGES_COUNT && bytes->size > 0)
        bytes->data[(bits >> 32) % bytes->size] = (char)((uint8_t)(bits >> 16) >> (bits >> 24) % 8);
}

/* Formatting asserts that a reply is whole. */
static void request_run(struct query_fixture *fixture, struct gf_bytes line)
{
    aggregate_format(fixture, query_run(fixture, &gf_hybrid_engine, line));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct query_fixture fixture;
    struct gf_bytes line = {size ? (const char *)data : "", size};

    if (!fixture.schema) {
        query_fixture_init(&fixture, QUERY_PARTS_MAX,
                           "i,SCHEMA,w,TEXT,n,NUMERIC,"
                           "v,VECTOR,HNSW,6,TYPE,INT8,DIM,2,DISTANCE_METRIC,COSINE");
        query_put(&fixture, "k1,w,cat,n,1,v,az");
        query_put(&fixture, "k2,w,fish cat,n,2");
        query_put(&fixture, "k3,w,fish,v,za");
        query_put(&fixture, "k4,n,4,v,az");
        fixture.separator = ' ';
        fixture.budget = (struct gf_budget){.steps_left = 100000, .bytes_left = 1 << 20};
    }
    fixture.damage = NULL;
    request_run(&fixture, line);

    bits = gf_hash64(line.data, size, 0);
    messages_count = 0;
    fixture.damage = damage_add;
    request_run(&fixture, fuzz_seeds[bits % (GF_COUNT(fuzz_seeds) - 1)]);
    return 0;
}
