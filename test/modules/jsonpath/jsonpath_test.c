/* What paths find, which are refused, and where their work ends. */
#include "modules/jsonpath/jsonpath.h"

#include <criterion/criterion.h>

#include "modules/document/parse.h"
#include "modules/document/print.h"

#define STEPS 200000
#define ENDED "(the budget has ended)"

static const char *document;
static struct gf_buf texts[2];

static void teardown(void)
{
    gf_buf_deinit(&texts[0]);
    gf_buf_deinit(&texts[1]);
}

TestSuite(jsonpath, .fini = teardown, .timeout = 60);

static bool print(void *printer, struct gf_doc_node match)
{
    gf_doc_print_node(printer, match);
    return true;
}

/* expected: the matches with commas between them, the path's mistake, or ENDED. */
static void check_with(__typeof__(gf_jsonpath_run) *run, const char *text, const char *expected)
{
    struct gf_budget plenty = gf_budget_unlimited(NULL);
    struct gf_budget budget = {.steps_left = STEPS, .bytes_left = 1 << 16};
    struct gf_doc_output packed = {.budget = &plenty}, out = {.budget = &plenty};
    struct gf_doc_printer printer = gf_doc_printer_of(&out, NULL);
    struct gf_jsonpath path;
    struct gf_bytes got = GF_BYTES(ENDED);

    cr_assert(gf_doc_parse(&packed, gf_bytes_of(document), NULL));
    if (!gf_jsonpath_compile(&path, gf_bytes_of(text)))
        got = gf_bytes_of(path.mistake);
    else if (run(&path, gf_doc_root(gf_doc_output_bytes(&packed)), &budget, print, &printer))
        got = gf_doc_output_bytes(&out);
    cr_expect(gf_bytes_equal(got, gf_bytes_of(expected)), "%.80s: %.*s", text, (int)got.size,
              got.data);
    gf_jsonpath_deinit(&path);
    gf_doc_output_deinit(&packed);
    gf_doc_output_deinit(&out);
}

static void check(const char *text, const char *expected)
{
    check_with(gf_jsonpath_run, text, expected);
}

/* Writes each part of `form` between two backquotes `count` times. */
static const char *expand(struct gf_buf *to, const char *form, int count)
{
    to->size = 0;
    for (bool repeats = false; *form; repeats = !repeats) {
        struct gf_bytes part = {form, strcspn(form, "`")};

        for (int i = repeats ? count : 1; i > 0; i--)
            gf_buf_add(to, part);
        form += part.size + (form[part.size] == '`');
    }
    gf_buf_add(to, GF_BYTES("\0"));
    return to->data;
}

static void check_long(const char *form, int count, const char *expected)
{
    check(expand(&texts[1], form, count), expected);
}

Test(jsonpath, simple_paths_have_no_tree)
{
    static const char *const paths[] = {"$.é[1].b-c",  "$['é'][-1][\"b-c\"]",
                                        "$.é.[1].b-c", ".é[1].b-c",
                                        "é[1].b-c",    "['é'][1].b-c"};
    struct gf_jsonpath path;

    document = "{\"é\":[0,{\"b-c\":7}]}";
    for (size_t i = 0; i < GF_COUNT(paths); i++) {
        cr_assert(gf_jsonpath_compile(&path, gf_bytes_of(paths[i])));
        cr_expect(!path.tree && path.is_singular && path.is_legacy == (paths[i][0] != '$'));
        check(paths[i], "7");
    }
}

Test(jsonpath, names_and_descendants)
{
    document = "{\"b\":{\"a\":1},\"a\":[{\"a\":2}],\"$ref\":3,\"\":4,\"'\\n\":5}";
    check(".", document);
    check("$ref", "3");
    check("$['']", "4");
    check("$ [ '\\'\\u000a' , \"'\n\" ]", "5,5");
    check("$..a", "[{\"a\":2}],1,2");
    check("..[0].*", "2");
    check("*.a", "1");
    check("$.a.a", "");
    check("$.b[0]", "");
}

Test(jsonpath, slices)
{
    document = "[0,1,2,3,4,5]";
    check("$[1:5:2]", "1,3");
    check("$[-2:99]", "4,5");
    check("$[::-2]", "5,3,1");
    check("$[4:-99:-3]", "4,1");
    check("$[::0,3:1,1:3:-1,6,-7]", "");
    check("$[::-9007199254740991]", "5");
    document = "[0.10000000149011612,0.20000000298023224,0.30000001192092896]";
    check("$[1::-1]", "0.20000000298023224,0.10000000149011612");
}

Test(jsonpath, comparisons)
{
    document = "[1,1.0,\"1\",null,{\"a\":null,\"b\":[2]},9007199254740993]";
    check("$[?@==1]", "1,1.0");
    check("$[?@>9007199254740992.0]", "9007199254740993");
    check("$[?@<'2' || @<=null && !@.a]", "\"1\",null");
    check("$[?@.a==null].b", "[2]");
    check("$[?@.a!=@.missing].b", "[2]");
    check("$[?@=={'b':[2.0],\"a\":null}].b", "[2]");
    check("$[?@==$[2]]", "\"1\"");
    check("$[?@..*==2].b", "[2]");
    check("$[?@.b[?@>1]].b", "[2]");
}

Test(jsonpath, functions_and_sets)
{
    document = "[[1,2,6],[],\"éa\",[3],2]";
    check("$[?length(@)==2]", "\"éa\"");
    check("$[?count(@.*)==3 || value(@.*)==3]", "[1,2,6],[3]");
    check("$[?match(@,'.a') && search(@,'a') && !match(@,'a') && @=~'(?i)É']", "\"éa\"");
    check("$[?match(@,'(')]", "");
    check("$[?@ in $[0]]", "2");
    check("$[?@ nin [[],'éa',2]]", "[1,2,6],[3]");
    check("$[?@ subsetof [3,6]]", "[],[3]");
    check("$[?@ anyof [3,6] && @ noneof [1]]", "[3]");
    check("$[?@ size 1 || @ sizeof 2 || @ empty true]", "[],\"éa\",[3]");
    check("$[?min(@)==1 && max(@)==6 && sum(@)==9 && avg(@)==3]", "[1,2,6]");
    check("$[?first(@)==1 && last(@)==6 && index(@,-2)==2]", "[1,2,6]");
}

Test(jsonpath, arithmetic)
{
    document = "[7,-2.5,\"7\",18446744073709551615]";
    check("$[?1 + @ * 2 - 3 == 12 && (@ + 1) % 3 == 2 && @ / 2 == 3.5]", "7");
    check("$[?-@ == abs(@) && floor(@) == -3 && -ceiling(@) == 2]", "-2.5");
    check("$[?@ - 1 == 18446744073709551614 && @ * @ > 3e38]", "18446744073709551615");
    check("$[?@ / 0 > 0 || @ % 0 >= 0]", "");
}

/* More patterns and constants than a run keeps. */
Test(jsonpath, caches_overflow)
{
    document = expand(&texts[0], "[\"ab\",`\"x\",`\"b\"]", 20);
    check("$[?$[0]=~@]", "\"ab\",\"b\"");
    check_long("$[?`@==$[0] || `@==$[-1]]", 20, "\"ab\",\"b\"");
}

Test(jsonpath, the_place_of_a_new_member)
{
    static const char *const paths[] = {"a.b",    "$.*['\\u0062']", "$",
                                        "$.b[0]", "$..b",           "$['b','b']"};
    struct gf_jsonpath path;
    struct gf_bytes name;

    document = "{\"a\":{}}";
    for (size_t i = 0; i < GF_COUNT(paths); i++) {
        cr_assert(gf_jsonpath_compile(&path, gf_bytes_of(paths[i])));
        cr_assert(gf_jsonpath_last_name(&path, &name) == (i < 2));
        if (i < 2) {
            cr_expect(gf_bytes_equal(name, GF_BYTES("b")));
            check_with(gf_jsonpath_run_parents, paths[i], "{}");
        }
        gf_jsonpath_deinit(&path);
    }
}

Test(jsonpath, mistakes_are_named)
{
    document = "0";
    check("", "the path is empty");
    check("$.a.", "expected a name");
    check("$[0]a", "expected . or [");
    check("$.a\xff", "expected . or [");
    check("$['\xff']", "invalid string");
    check("$[0", "expected ]");
    check("$[?1]", "a value must be compared");
    check("$[?@==[1,]]", "expected a value");
    check("$[?(@==1)==true]", "a test is not a value");
    check("$[?length(@.*)==1]", "expected a path to one value");
    check("$[?count(1)==1]", "expected a path");
    check("$[?concat(@)==1]", "unknown function");
    check("$[?@=~'(?=a)']", "invalid or unsupported regular expression");
    check_long("$[?@=~'`(``)`']", 9999, "regular expression too large");
    check_long("$`.a`", 9999, "the path has too many parts");
    check_long("$.`a`", GF_JSONPATH_SIZE_MAX, "the path is too long");
    check_long("$[?`(`@`)`]", 9999, "nested too deeply");
    check_long("$[?`!`@]", 9999, "nested too deeply");
    check_long("$`[?@``]`", 9999, "nested too deeply");
    check_long("$[?@==`[``]`]", 9999, "expected a value");
}

Test(jsonpath, long_chains_and_deep_documents_are_fine)
{
    document = "[8000]";
    check_long("$[?@==0`+1`]", 8000, "8000");
    check_long("$[?@`&&@`]", 8000, "8000");
    document = expand(&texts[0], "`[`1`]`", GF_DOC_DEPTH_MAX);
    check("$..[?@==1]", "1");
    check_long("$`[0]`", GF_DOC_DEPTH_MAX, "1");
}

Test(jsonpath, explosions_end_the_budget)
{
    document = expand(&texts[0], "`[`1`]`", GF_DOC_DEPTH_MAX);
    check_long("$`..*`.a", 9, ENDED);
    check_long("$`[0,0]`.a", 60, ENDED);
    check_long("$`..[?@==1 && $`.a`]`", 30, ENDED);
    document = expand(&texts[0], "[`1,`1]", 9999);
    check("$[?$[*]!=@]", ENDED);
    check("$[?@+1 in $]", ENDED);
    check("$[?$[*]==2 || 2 in $]", "");
    check("$[::-1]", ENDED);
    check("$[?@!=$[-1] || @>avg($)]", "");
    document = expand(&texts[0], "[\"`a`\"]", 9999);
    check("$[?search(@,'a{999}b')]", ENDED);
    check("$[?search(@,'(a{999}){999}')]", ENDED);
    check("$[?search(@,'(a*)*b')]", "");
}
