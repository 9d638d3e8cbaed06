/* FT.AGGREGATE. The first line is the query and the arguments. The rest damages the parts' answers.
 *
 * Mutations seldom leave a request valid. So each input also damages the answers to a good request.
 */
#include "core/hash.h"
#include "fuzz/fuzz.h"
#include "support/aggregate_fixture.h"

#define DAMAGE_SIZE 128
#define STEPS_MAX 5

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("* LOAD * SORTBY 3 @g DESC @n MAX 4 WITHCURSOR COUNT 1\n\0\0\0\0\0\0\0\0"),
    GF_BYTES("* LOAD 4 @__key w AS x FILTER exists(@odd)&&@odd>1||!@n LIMIT 1 3 WITHCOUNT"),
    GF_BYTES("word1 ADDSCORES APPLY @__score*$p AS x PARAMS 2 p 2 DIALECT 2 WITHCURSOR COUNT 2"),
    GF_BYTES("* APPLY (1.5e3-@n)%7^-2/sqrt(inf)<=log(abs(@n))!=NULL"),
    GF_BYTES("* APPLY format('%s\\'%%%s',upper(@g),substr(@w,-5,@n))"),
    GF_BYTES("* APPLY case(contains(@w,'o'),to_str(strlen(@s)),startswith(@g,\"G\"))"),
    GF_BYTES("* APPLY month(parsetime(timefmt(@n*1e9,'%Y-%j'),'%Y-%j'))+year(9^@n)"),
    GF_BYTES("word1|com* SORTBY 1 @n APPLY matched_terms(@n)"),
    GF_BYTES("* APPLY geodistance('1,2',@n,to_number('3'))"),
    GF_BYTES("* APPLY split(@w,'o','m') AS l SORTBY 1 @l GROUPBY 2 @l @g REDUCE TOLIST 1 @l"),
    GF_BYTES("* GROUPBY 1 @s REDUCE COUNT 0 AS c REDUCE STDDEV 1 n GROUPBY 0 REDUCE MAX 1 c"),
    GF_BYTES("* GROUPBY 0 REDUCE QUANTILE 2 n 0.5 REDUCE COUNT_DISTINCTISH 1 g"),
    GF_BYTES("* GROUPBY 0 REDUCE FIRST_VALUE 4 g BY odd DESC REDUCE RANDOM_SAMPLE 2 n 3"),
    GF_BYTES("* GROUPBY 1 @odd REDUCE TOLIST 1 g AS l REDUCE COUNT_DISTINCT 1 w FILTER @l"),
    GF_BYTES("* GROUPBY 1 @n REDUCE SUM 1 odd AS x APPLY 1 AS n SORTBY 1 @x WITHCOUNT"),
    {0},
};

static struct gf_bytes damage;

static void damage_add(struct query_fixture *fixture, struct gf_buf *bytes)
{
    (void)fixture;
    for (size_t i = 0; i < damage.size && i < bytes->size; i++)
        bytes->data[i] = (char)(bytes->data[i] + damage.data[i]);
}

/* At once, and as a scroll in which one step is damaged. */
static void line_run(struct query_fixture *fixture, struct gf_bytes line)
{
    uint64_t bits = gf_hash64(damage.data, damage.size, line.size);
    struct gf_scroll scroll = {0};

    fixture->damage = damage_add;
    aggregate_run(fixture, line);
    for (uint32_t step = 0; step < STEPS_MAX && !scroll.has_ended; step++) {
        fixture->damage = step == bits % STEPS_MAX ? damage_add : NULL;
        if (*aggregate_step(fixture, &scroll, bits >> 51, line) != '[')
            break;
    }
    gf_scroll_deinit(&scroll);
}

static void seed_damage(struct query_fixture *fixture, uint64_t bits)
{
    const char *seed = fuzz_seeds[bits % (GF_COUNT(fuzz_seeds) - 1)].data;
    char bytes[DAMAGE_SIZE] = {0};

    bytes[(bits >> 8) % DAMAGE_SIZE] = (char)((bits >> 16) % 9 - 4); /* often another kind */
    bytes[(bits >> 24) % DAMAGE_SIZE] = (char)(bits >> 32);
    damage = (struct gf_bytes){bytes, sizeof(bytes)};
    line_run(fixture, (struct gf_bytes){seed, strcspn(seed, "\n")});
    damage = GF_BYTES("");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct query_fixture fixture;
    struct gf_bytes line = {size ? (const char *)data : "", size};
    const char *end = memchr(line.data, '\n', size);

    if (!fixture.schema)
        aggregate_fixture_init(&fixture, 9);
    fixture.budget = (struct gf_budget){.steps_left = 100000, .bytes_left = 1 << 20};
    seed_damage(&fixture, gf_hash64(line.data, size, 0));
    if (end) {
        line.size = (size_t)(end - line.data);
        damage = (struct gf_bytes){end + 1, size - line.size - 1};
    }
    line_run(&fixture, line);
    return 0;
}
