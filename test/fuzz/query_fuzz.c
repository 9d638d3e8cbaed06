/* Any bytes as the arguments of FT.SEARCH. A smaller budget gives the same reply or an error, and
 * damaged questions and answers give some reply or an error. */
#include <stdio.h>

#include "core/text.h"
#include "fuzz/fuzz.h"
#include "modules/index/synonyms.h"
#include "support/query_fixture.h"

#define DOCUMENTS 60
#define STEPS 200000
#define BYTES 1000000

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("*"),
    GF_BYTES("red foxes | -\"red dog\" ~@t|u:(ru* | %fax%),WITHSCORES"),
    GF_BYTES("(red (fox|dog -runs))=>{$slop:1;$inorder:true;$weight:2},SCORER,TFIDF"),
    GF_BYTES("@g:{red | do* | \"a b\" | w'f?x' | $p} | ismissing(@g),PARAMS,2,p,x,DIALECT,2"),
    GF_BYTES("@n:[(1 +inf] @n!=3 | @n<=-$p,PARAMS,2,p,-2,DIALECT,2,SORTBY,n,DESC"),
    GF_BYTES("@p:[1 1 300 km] -@n:[2 2],SORTBY,u,WITHSORTKEYS,LIMIT,2,40"),
    GF_BYTES("*ed=>[KNN 5 @v $v EF_RUNTIME 9 AS d],PARAMS,2,v,ab,DIALECT,2,SORTBY,t"),
    GF_BYTES("dog|@v:[VECTOR_RANGE 9 $v]=>{$yield_distance_as:d},PARAMS,2,v,a1,DIALECT,3"),
    GF_BYTES("run *o*,HIGHLIGHT,TAGS,[,],SUMMARIZE,LEN,2,RETURN,4,t,u,AS,x,SLOP,2"),
    GF_BYTES("red,INKEYS,2,k1,k5,INFIELDS,1,t,FILTER,n,0,9,GEOFILTER,p,1,1,900,mi"),
    GF_BYTES(
        "“re\u0301d”\u00a0東京都|\"ｶﾞ京 fox’s\"|w'*กรุง*'|@g:{É\u00ad}|%ﬁx%,HIGHLIGHT,DIALECT,2"),
    GF_BYTES("red,SKIPINITIALSCAN,Red,東京都,running dog,Acme™ ½,l’été,🇪🇸น้ำ"),
    {0},
};

static struct query_fixture fixture;
static uint64_t state;

static uint32_t drawn(size_t limit)
{
    state = state * 6364136223846793005u + 1442695040888963407u; /* Knuth's MMIX */
    return (uint32_t)((state >> 33) % limit);
}

static void fixture_fill(void)
{
    static const char *const words[] = {"red", "fox", "runs", "dog", "foxes", "the", "running"};
    char line[128];

    query_fixture_init(&fixture, 2,
                       "i,SCHEMA,t,TEXT,SORTABLE,u,TEXT,NOSTEM,g,TAG,INDEXMISSING,n,NUMERIC,p,GEO,"
                       "v,VECTOR,HNSW,6,TYPE,INT8,DIM,2,DISTANCE_METRIC,L2");
    for (int i = 0; i < DOCUMENTS; i++) {
        (void)snprintf(line, sizeof(line), "k%d,t,%s %s %s,u,%s,g,%s,n,%d,p,%d^1,v,a%d", i,
                       words[i % 2], words[i % 7], words[i % 5], words[i % 3], words[i % 4], i % 11,
                       i % 6, i % 10);
        query_put(&fixture, line);
    }
    query_put(&fixture, "wide,t,東京都ガ京 fox’s กรุงเทพ réd,g,é");
    query_put(&fixture, "bare,x,y");
}

static void damage(struct query_fixture *damaged, struct gf_buf *bytes)
{
    (void)damaged;
    if (bytes->size == 0 || drawn(3) != 0)
        return;
    if (drawn(8) == 0) {
        bytes->size = drawn(bytes->size);
    } else {
        uint32_t at = drawn(1 + drawn(bytes->size));

        bytes->data[at] = (char)drawn(drawn(2) ? 4 : 256);
    }
}

static void budget_try(struct gf_bytes input, struct gf_bytes whole, uint64_t steps, uint64_t bytes)
{
    fixture.budget = (struct gf_budget){.steps_left = steps, .bytes_left = bytes};
    query_run(&fixture, &gf_search_engine, input);
    GF_ASSERT(strstr(fixture.reply.data, "too much") ||
              gf_bytes_equal(gf_buf_bytes(&fixture.reply), whole));
}

/* The same words as those of FT.SYNUPDATE: each term is listed once, and found. */
static void synonyms_try(struct gf_bytes input)
{
    struct gf_bytes words[16];
    struct gf_synonyms_update update = {.words = words};

    while (input.size > 0 && update.count < GF_COUNT(words))
        words[update.count++] = gf_text_cut(&input, ',');
    while (update.count > 0 && gf_synonyms_update_step(&update))
        continue;
    if (update.group && !update.error) {
        GF_ASSERT(update.group->words_count == update.group->terms_count + 2);
        for (uint32_t at = 1; at <= update.group->terms_count; at++)
            GF_ASSERT(gf_synonyms_find(update.group, update.group->words[at]) == at);
        fixture.synonyms = update.group;
        query_run(&fixture, &gf_search_engine, update.group->words[1]);
        fixture.synonyms = NULL;
    }
    gf_synonyms_release(update.group);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = (const char *)data, .size = size};
    struct gf_buf whole = {0};

    if (!fixture.schema)
        fixture_fill();
    state = 0;
    for (size_t i = 0; i < size; i++)
        state = state * 31 + data[i];
    fixture.exec.resp = (uint8_t)(2 + drawn(2));
    fixture.is_stale = drawn(8) == 0;
    fixture.hidden = drawn(4) == 0 ? "k1" : NULL;
    fixture.budget = (struct gf_budget){.steps_left = STEPS, .bytes_left = BYTES};

    synonyms_try(input);
    fixture.damage = damage;
    query_run(&fixture, &gf_search_engine, input);
    query_run(&fixture, &gf_tagvals_engine, GF_BYTES("g"));
    fixture.damage = NULL;
    query_run(&fixture, &gf_explain_engine, input);
    query_run(&fixture, &gf_search_engine, input);

    gf_buf_add(&whole, gf_buf_bytes(&fixture.reply));
    budget_try(input, gf_buf_bytes(&whole), drawn(1 + drawn(1500)), BYTES);
    budget_try(input, gf_buf_bytes(&whole), STEPS, drawn(20000));
    gf_buf_deinit(&whole);
    return 0;
}
