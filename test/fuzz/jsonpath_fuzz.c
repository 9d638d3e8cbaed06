/* Any bytes, as a path and as a pattern. Matches lie in the document, a simple path finds what its
 * tree finds, and a smaller budget gives the same matches or ends. */
#include "fuzz/fuzz.h"
#include "modules/document/parse.h"
#include "modules/jsonpath/parse.h"
#include "modules/jsonpath/regex.h"

#define STEPS 20000
#define DOCUMENT                                                                                   \
    GF_BYTES("{\"a\":[1,-2.5,\"é+\",null,{\"a\":[[],{}],\"b\":true},[18446744073709551615,0]],"   \
             "\"b\":{\"a\":\"ab\",\"b\":[0.10000000149011612,0.20000000298023224]}}")

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("$.a[4]['a'][-1]"),
    GF_BYTES("b[\"b\"].[0]"),
    GF_BYTES("$..*[1:5:2,::-1,'\\u0061',*]"),
    GF_BYTES("$..[?@.a && !(@.b<=1e3 || $..a!=@.*)]"),
    GF_BYTES("$..[?count(@[?@>0])<length(value(@.a))]"),
    GF_BYTES("$..[?match(@,'a.*')||search(@,@)||@=~\"(?i)\\\\w\"]"),
    GF_BYTES("$..[?@ in [1,{'a':[null],'a':2}]||@ anyof $.a]"),
    GF_BYTES("$..[?-@ * 2 % abs(@ / 3)<avg(@) - index(@,1)]"),
    GF_BYTES("^(a|[^b-d\\s]{2,3}|\\p{Ll}+?)*(?im:\\b.é)$"),
    {0},
};

struct outcome {
    struct gf_doc_node root;
    uint64_t digest;
    bool is_complete;
};

static bool note(void *context, struct gf_doc_node match)
{
    struct outcome *outcome = context;

    GF_ASSERT(match.body >= outcome->root.body && gf_doc_end(match) <= gf_doc_end(outcome->root));
    outcome->digest = outcome->digest * 31 + (uintptr_t)gf_doc_start(match);
    return true;
}

static struct outcome run(const struct gf_jsonpath *path, struct gf_doc_node root, uint64_t steps)
{
    struct gf_budget budget = {.steps_left = steps, .bytes_left = STEPS};
    struct outcome outcome = {.root = root};

    outcome.is_complete = gf_jsonpath_run(path, root, &budget, note, &outcome);
    GF_ASSERT(budget.bytes_left == STEPS);
    return outcome;
}

static void path_check(const struct gf_jsonpath *path, struct gf_bytes text,
                       struct gf_doc_node root)
{
    struct outcome whole = run(path, root, STEPS);
    struct outcome cut = run(path, root, text.size * text.size % 500);
    struct gf_jsonpath parsed = {.is_legacy = path->is_legacy};

    GF_ASSERT(!cut.is_complete || cut.digest == whole.digest);
    if (path->steps_count == 0)
        return;
    GF_ASSERT(gf_jsonpath_parse(&parsed, text) && parsed.is_singular);
    GF_ASSERT(run(&parsed, root, STEPS).digest == whole.digest);
    gf_jsonpath_deinit(&parsed);
}

static void path_try(struct gf_bytes text)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_doc_output packed = {.budget = &budget};
    struct gf_jsonpath path;

    if (!gf_jsonpath_compile(&path, text)) {
        GF_ASSERT(path.mistake && path.mistake_at <= text.size);
        return;
    }
    GF_ASSERT(gf_doc_parse(&packed, DOCUMENT, NULL));
    path_check(&path, text, gf_doc_root(gf_doc_output_bytes(&packed)));
    gf_doc_output_deinit(&packed);
    gf_jsonpath_deinit(&path);
}

static void pattern_try(struct gf_bytes text)
{
    struct gf_budget budget = {.steps_left = STEPS};
    struct gf_regex *regex = gf_regex_compile(text, (enum gf_regex_mode)(text.size % 3), &budget);

    if (regex)
        gf_regex_matches(regex, text, &budget);
    gf_regex_free(regex);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = (const char *)data, .size = size};

    path_try(input);
    pattern_try(input);
    return 0;
}
