/* The answers of the commands of sketches. Most expected ones are from Redis's manual. */
#include <stdio.h>

#include "support/exec_reload.h"
#include "support/exec_steps.h"

#define WRONG_TYPE "-WRONGTYPE Operation against a key holding the wrong kind of value"

static struct exec_fixture fixture;

static void setup(void)
{
    exec_fixture_init(&fixture);
}

static void teardown(void)
{
    (void)exec_reload(&fixture);
    exec_fixture_deinit(&fixture);
}

TestSuite(sketch_commands, .init = setup, .fini = teardown);

/* The words of an answer, between spaces, without the headers of arrays and strings. */
static const char *flat(const char *line)
{
    static char text[1024];
    char *end = text;

    for (const char *at = exec_run(&fixture, line); *at; at = strchr(at, '\n') + 1) {
        bool is_null = strncmp(at, "$-1", 3) == 0;

        if (*at == '*' || (*at == '$' && !is_null))
            continue;
        at += *at == ':' || *at == '+';
        end = is_null ? stpcpy(end, "nil") : mempcpy(end, at, strcspn(at, "\r"));
        *end++ = ' ';
    }
    end[end > text ? -1 : 0] = '\0';
    return text;
}

static void flat_steps(const struct exec_step *steps, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *answer = flat(steps[i].line);

        cr_assert_str_eq(answer, steps[i].answer, "%s: %s", steps[i].line, answer);
    }
}

#define STEPS(...)                                                                                 \
    flat_steps((const struct exec_step[]){__VA_ARGS__},                                            \
               GF_COUNT(((const struct exec_step[]){__VA_ARGS__})))

Test(sketch_commands, cuckoo_filter_counts_and_removes_copies)
{
    STEPS({"CF.EXISTS k a", "0"}, {"CF.DEL k a", "-Not found"}, {"CF.ADD k a", "1"},
          {"CF.ADDNX k a", "0"}, {"CF.INSERT k NOCREATE ITEMS a b", "1 1"},
          {"CF.INSERTNX k ITEMS b c c", "0 1 0"}, {"CF.COUNT k a", "2"}, {"CF.DEL k a", "1"},
          {"CF.DEL k z", "0"}, {"CF.MEXISTS k a z", "1 0"}, {"TYPE k", "MBbloomCF"},
          {"CF.INFO k", "Size 1080 Number of buckets 512 Number of filters 1 Number of items "
                        "inserted 3 Number of items deleted 1 Bucket size 2 Expansion rate 1 "
                        "Max iterations 20"});
}

Test(sketch_commands, full_cuckoo_filter_refuses_or_grows)
{
    STEPS({"CF.RESERVE k 2 BUCKETSIZE 1 EXPANSION 0", "OK"}, {"CF.SCANDUMP k 0", "0 nil"},
          {"CF.INSERT k ITEMS 1 1 1 1", "1 1 -1 -1"}, {"CF.ADD k 2", "-Filter is full"},
          {"CF.RESERVE g 4 EXPANSION 3", "OK"}, {"CF.INSERT g ITEMS a a a a a", "1 1 1 1 1"},
          {"CF.DEBUG g",
           "bktsize:2 buckets:2 items:5 deletes:0 filters:2 max_iterations:20 expansion:4"},
          {"CF.DEL g a", "1"}, {"CF.COMPACT g", "OK"}, {"CF.COUNT g a", "4"},
          {"CF.DEBUG g",
           "bktsize:2 buckets:2 items:4 deletes:0 filters:1 max_iterations:20 expansion:4"});
}

/* The third layer would exceed the limit. By then the items have moved many fingerprints. */
Test(sketch_commands, cuckoo_items_without_memory_change_nothing)
{
    static char line[1000];
    char digest[64], *end = stpcpy(line, "CF.INSERT k ITEMS");

    fixture.space.value_mib_max = 1;
    STEPS({"CF.RESERVE k 128 EXPANSION 128", "OK"});
    for (uint32_t i = 0; i < 200; i++) {
        end += sprintf(end, " %u", i);
        if (i == 50)
            cr_assert_eq(exec_run(&fixture, line)[0], '*');
    }
    strcpy(end, " a a a a a a a a a");
    snprintf(digest, sizeof(digest), "%s", flat("DEBUG DIGEST"));
    cr_expect_eq(strncmp(exec_run(&fixture, line), "-OOM", 4), 0);
    cr_expect_eq(
        strncmp(exec_run(&fixture, "CF.INSERT new CAPACITY 1000000 ITEMS a a a a a"), "-OOM", 4),
        0);
    cr_expect_str_eq(flat("DEBUG DIGEST"), digest);
}

Test(sketch_commands, count_min_sketches_add_up_with_weights)
{
    STEPS({"CMS.INITBYPROB a 0.001 0.01", "OK"}, {"CMS.INITBYDIM b 2000 7", "OK"},
          {"CMS.INCRBY a x 5 y 3 x 1", "5 3 6"}, {"CMS.INCRBY b x 2", "2"},
          {"CMS.INFO a", "width 2000 depth 7 count 9"}, {"EXPIRE b 100", "1"},
          {"CMS.MERGE b 2 a b WEIGHTS 2 3", "OK"}, {"CMS.QUERY b x y z", "18 6 0"},
          {"TTL b", "100"}, {"CMS.MERGE b 2 b a WEIGHTS 1 -1", "OK"},
          {"CMS.MERGE b 2 a b WEIGHTS 1 -1", "-CMS: MERGE overflow"}, {"CMS.QUERY b x y", "12 3"},
          {"CMS.INFO b", "width 2000 depth 7 count 15"});
}

Test(sketch_commands, full_counter_stays_full)
{
    STEPS({"CMS.INITBYDIM k 100 2 CELL_SIZE 1", "OK"},
          {"CMS.INCRBY k a 250 a 9 b 1", "250 -CMS: INCRBY overflow 1"}, {"CMS.QUERY k a", "255"},
          {"CMS.INFO k", "width 100 depth 2 count 260 cell size 1"},
          {"CMS.MERGE k 2 k k", "-CMS: MERGE overflow"}, {"CMS.INITBYDIM l 9 2 CELL_SIZE 8", "OK"},
          {"CMS.INCRBY l a 5000000000 a 9223372036854775807", "5000000000 -CMS: INCRBY overflow"});
}

Test(sketch_commands, top_k_breaks_ties_as_redis_does)
{
    STEPS({"TOPK.RESERVE k 5 2000 7 0.925", "OK"},
          {"TOPK.ADD k store seat handlebars handles pedals tires store seat",
           "nil nil nil nil nil handlebars nil nil"},
          {"TOPK.LIST k", "store seat pedals tires handles"},
          {"TOPK.QUERY k store handlebars", "1 0"}, {"TOPK.COUNT k store handlebars z", "2 1 0"},
          {"TOPK.INFO k", "k 5 width 2000 depth 7 decay 0.925"}, {"TOPK.RESERVE l 2", "OK"},
          {"TOPK.LIST l", ""}, {"TOPK.INCRBY l a 3 b 0 \"\" 9 c 4", "nil nil nil a"},
          {"TOPK.LIST l WITHCOUNT", " 9 c 4"});
}

Test(sketch_commands, t_digest_of_few_values_is_exact)
{
    STEPS({"TDIGEST.CREATE k", "OK"}, {"TDIGEST.ADD k 60 20 30 10 50 40", "OK"},
          {"TDIGEST.RANK k 0 10 20 35 60 70", "-1 0 1 3 5 6"},
          {"TDIGEST.REVRANK k 0 10 20 60 70", "6 5 4 0 -1"},
          {"TDIGEST.BYRANK k 0 1 5 6", "10 20 60 inf"}, {"TDIGEST.BYREVRANK k 0 5 6", "60 10 -inf"},
          {"TDIGEST.CDF k -inf 35 20 inf", "0 0.5 0.25 1"}, {"TDIGEST.MIN k", "10"},
          {"TDIGEST.MAX k", "60"}, {"TDIGEST.TRIMMED_MEAN k 0.2 0.6", "30"},
          {"TDIGEST.RESET k", "OK"}, {"TDIGEST.QUANTILE k 0", "nan"}, {"TDIGEST.RANK k 1", "-2"},
          {"TDIGEST.MAX k", "nan"}, {"TDIGEST.TRIMMED_MEAN k 0 1", "nan"},
          {"TDIGEST.ADD k 1 2 2 3 3 3 4 4 4 4 5 5 5 5 5", "OK"},
          {"TDIGEST.QUANTILE k 0 0.1 0.2 0.3 0.4 0.5 0.6 0.7 0.8 0.9 1", "1 2 3 3 4 4 4 5 5 5 5"},
          {"TDIGEST.RANK k 4", "8"},
          {"TDIGEST.INFO k", "Compression 100 Capacity 610 Merged nodes 0 Unmerged nodes 15 Merged "
                             "weight 0 Unmerged weight 15 Observations 15 Total compressions 0 "
                             "Memory usage 208"});
}

Test(sketch_commands, t_digest_merge_keeps_or_overrides)
{
    STEPS({"TDIGEST.CREATE a COMPRESSION 50", "OK"}, {"TDIGEST.CREATE b COMPRESSION 70", "OK"},
          {"TDIGEST.ADD a 10 20", "OK"}, {"TDIGEST.ADD b -1.7e308 1.7e308", "OK"},
          {"TDIGEST.MERGE k 2 a b", "OK"}, {"TDIGEST.BYRANK k 1 2 4", "10 20 inf"},
          {"TDIGEST.MERGE k 1 a", "OK"}, {"TDIGEST.BYRANK k 1 2 3", "10 10 20"});
    cr_expect(strstr(flat("TDIGEST.INFO k"), "Compression 70 "));
    STEPS({"TDIGEST.MERGE k 1 a OVERRIDE COMPRESSION 9", "OK"}, {"TDIGEST.MAX k", "20"});
    cr_expect(strstr(flat("TDIGEST.INFO k"), "Compression 9 "));
}

Test(sketch_commands, resp3_has_booleans_and_doubles)
{
    fixture.resp = 3;
    EXEC_STEPS_IN(&fixture, {"CF.ADD f a", "#t"}, {"CF.INSERT f ITEMS b", "*1\r\n#t"},
                  {"CF.INSERTNX f ITEMS b", "*1\r\n:0"}, {"CF.DEL f z", "#f"},
                  {"TOPK.RESERVE k 1", "+OK"}, {"TOPK.ADD k a", "*1\r\n_"},
                  {"TOPK.QUERY k a", "*1\r\n#t"}, {"TDIGEST.CREATE d", "+OK"},
                  {"TDIGEST.MIN d", ",nan"}, {"CMS.INITBYDIM c 1 2", "+OK"},
                  {"CMS.INFO c", "%3\r\n+width\r\n:1\r\n+depth\r\n:2\r\n+count\r\n:0"});
}

/* Each answer is the beginning of the error. */
static const struct exec_step mistakes[] = {
    {"CF.RESERVE f 9", "-ERR item exists"},
    {"CF.RESERVE new 3", "-Capacity must"},
    {"CF.RESERVE new x", "-Bad capacity"},
    {"CF.RESERVE new 9 BUCKETSIZE", "-ERR wrong number"},
    {"CF.RESERVE new 999 BUCKETSIZE 256", "-BUCKETSIZE"},
    {"CF.RESERVE new 9 MAXITERATIONS 0", "-MAXITERATIONS"},
    {"CF.RESERVE new 9 EXPANSION -1", "-EXPANSION"},
    {"CF.INSERT new NOCREATE ITEMS a", "-ERR not found"},
    {"CF.INSERT new NOCREATE ITEMS", "-ERR wrong number"},
    {"CF.ADD c a", WRONG_TYPE},
    {"CF.LOADCHUNK new 1 header", "-Invalid header"},
    {"CF.LOADCHUNK f 2 long", "-Couldn't load"},
    {"CF.LOADCHUNK f 1026 ab", "-Couldn't load"},
    {"CF.SCANDUMP f -1", "-Invalid position"},
    {"CMS.INITBYDIM c 1 1", "-CMS: key already exists"},
    {"CMS.INITBYDIM new 0 1", "-CMS: invalid width"},
    {"CMS.INITBYDIM new 4294967296 4294967296", "-OOM"},
    {"CMS.INITBYDIM new 1 1 CELL_SIZE 3", "-CMS: CELL_SIZE"},
    {"CMS.INITBYPROB new 1e-300 0.1", "-OOM"},
    {"CMS.INITBYPROB new 0.1 1", "-CMS: invalid prob"},
    {"CMS.INCRBY c a 1 b x", "-CMS: Cannot parse"},
    {"CMS.INCRBY c a 1 b -1", "-CMS: Number cannot"},
    {"CMS.INCRBY c a 1 b", "-ERR wrong number"},
    {"CMS.MERGE new 1 c", "-CMS: key does not exist"},
    {"CMS.MERGE c 1 wide", "-CMS: width/depth is not equal"},
    {"CMS.MERGE c 2 c", "-CMS: wrong number of keys"},
    {"CMS.MERGE c 1 c WEIGHTS", "-CMS: wrong number of keys/weights"},
    {"CMS.MERGE c 2 c f", WRONG_TYPE},
    {"TOPK.RESERVE new 0", "-TopK: invalid k"},
    {"TOPK.RESERVE new 1 1", "-ERR wrong number"},
    {"TOPK.RESERVE new 1 1 1 0", "-TopK: invalid decay"},
    {"TOPK.RESERVE new 1 4294967295 4294967295 1", "-OOM"},
    {"TOPK.INCRBY t a 1 b 100001", "-TopK: increment"},
    {"TOPK.ADD new a", "-TopK: key does not exist"},
    {"TOPK.LIST t COUNTS", "-WITHCOUNT"},
    {"TDIGEST.CREATE new COMPRESSION 0", "-ERR T-Digest: compression"},
    {"TDIGEST.CREATE new COMPRESSION 100001", "-ERR T-Digest: compression"},
    {"TDIGEST.ADD d 1 inf", "-ERR T-Digest: val parameter"},
    {"TDIGEST.ADD d 1 nan", "-ERR T-Digest: error parsing val"},
    {"TDIGEST.QUANTILE d 0 1.1", "-ERR T-Digest: quantile should"},
    {"TDIGEST.BYRANK d -1", "-ERR T-Digest: rank needs"},
    {"TDIGEST.TRIMMED_MEAN d 0.5 0.5", "-ERR T-Digest: low_cut"},
    {"TDIGEST.MERGE d 2 d new", "-ERR T-Digest: key does not exist"},
    {"TDIGEST.MERGE d 1 d NOW", "-ERR T-Digest: wrong keyword"},
    {"TDIGEST.MERGE f 1 d OVERRIDE", WRONG_TYPE},
};

Test(sketch_commands, mistakes_change_nothing)
{
    char digest[64];

    STEPS({"CF.ADD f a", "1"}, {"CMS.INITBYDIM c 9 2", "OK"}, {"CMS.INITBYDIM wide 10 2", "OK"},
          {"TOPK.RESERVE t 3", "OK"}, {"TDIGEST.CREATE d", "OK"});
    snprintf(digest, sizeof(digest), "%s", flat("DEBUG DIGEST"));
    for (size_t i = 0; i < GF_COUNT(mistakes); i++) {
        const char *answer = exec_run(&fixture, mistakes[i].line);

        cr_expect(strstr(answer, mistakes[i].answer) == answer, "%s: %s", mistakes[i].line, answer);
    }
    cr_expect_str_eq(flat("DEBUG DIGEST"), digest);
}

/* Redis gives these 1, 56 and 10 KB, and the Top-K 112 KB. */
Test(sketch_commands, small_ones_take_little_memory)
{
    STEPS({"CF.INSERT f ITEMS a b c", "1 1 1"}, {"CMS.INITBYDIM c 2000 7", "OK"},
          {"CMS.INCRBY c a 1 b 2", "1 2"}, {"TDIGEST.CREATE d", "OK"},
          {"TDIGEST.ADD d 1 2 3", "OK"}, {"TOPK.RESERVE t 5 2000 7 0.9", "OK"},
          {"TOPK.ADD t a b", "nil nil"});
    for (const char *key = "fcdt"; *key; key++) {
        char line[] = {"MEMORY USAGE ?"};

        line[sizeof(line) - 2] = *key;
        cr_expect_lt(strtoul(flat(line), NULL, 10), 500, "%s", line);
    }
}
