/* Large objects: a new member costs little, and tables never change a result. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "core/text.h"
#include "modules/document/merge.h"
#include "modules/document/parse.h"
#include "modules/keyspace/annex.h"
#include "support/exec_fixture.h"

#define MEMBERS 6000u
#define SMALL_MEMBERS 1000u /* they may fit inside the key's object, which has no tables */
#define CHEAP_STEPS 100u    /* they pass over 800 members, or copy 50 KB */

static struct exec_fixture fixture;
static struct gf_bytes words[16];
static uint32_t words_count;

static void setup(void)
{
    exec_fixture_init(&fixture);
}

static void teardown(void)
{
    exec_fixture_deinit(&fixture);
}

TestSuite(tables, .init = setup, .fini = teardown, .timeout = 120);

/* Each # stands for a name with this number, and each ' for a double quote. */
static void words_make(const char *form, uint32_t number)
{
    static char line[2048];
    struct gf_bytes rest = {line, 0};

    for (; *form != '\0'; form++) {
        if (*form == '#')
            rest.size += (size_t)snprintf(line + rest.size, 32, "a_long_name_of_%u", number);
        else
            line[rest.size++] = *form == '\'' ? '"' : *form;
    }
    for (words_count = 0; rest.size > 0; words_count++)
        words[words_count] = gf_text_cut(&rest, ' ');
}

static const char *run(const char *form, uint32_t number)
{
    words_make(form, number);
    return exec_run_words(&fixture, words, words_count, NULL);
}

/* Runs it as a server does: first as a trial. Returns whether that was not enough. */
static bool is_dear(const char *form, uint32_t number)
{
    struct gf_chain chain = {0};
    struct gf_reply reply;
    struct gf_args args;
    struct gf_exec x = {.args = &args,
                        .reply = &reply,
                        .space = &fixture.space,
                        .limits = &fixture.limits,
                        .events = &fixture.events,
                        .at_once = CHEAP_STEPS,
                        .may_postpone = true};

    words_make(form, number);
    gf_args_init(&args, words, words_count);
    gf_reply_init(&reply, &chain, 2);
    x.command = gf_registry_find(fixture.registry, words[0]);
    x.keyspace = gf_exec_keyspace(&x, words[1]);
    x.key_hash = gf_keyspace_hash(fixture.context.hash_seed, words[1]);
    x.command->run(&x);
    gf_chain_clear(&chain);
    GF_ASSERT(x.postponed ? run(form, number)[0] != '-' : x.changed);
    return x.postponed;
}

Test(tables, adding_members_one_by_one_is_linear)
{
    static const char *const forms[][2] = {
        {"JSON.SET k $.# 1"},
        {"JSON.SET k $.a.b.# 1", "JSON.SET k $.z 2"},
        {"JSON.SET k $['\\n#'] 1"},
        {"JSON.SET k $.a.# {}", "JSON.SET k $.a.#.# 1"},
        {"JSON.MERGE k $ {'#':1,'x#':2}", "JSON.MERGE k $.y# 1"},
        {"JSON.MERGE k $ {'a':{'b':{'#':{'n':1}}}}"},
        {"JSON.MERGE k $ {'z':2,'#':1}"},
        {"JSON.MERGE k $ {'z':'#','a':{'b':{'#':1},'n':'#'}}"},
        {"JSON.MSET k $.# 1"},
        {"JSON.MSET k $.a.# 1 j $ 1 k $.a.x# {} k $.z '#'"},
    };

    for (size_t f = 0; f < GF_COUNT(forms); f++) {
        uint32_t dear_count = 0;

        run("JSON.SET k $ {'a':{'b':{}},'z':1}", 0);
        for (uint32_t i = 0; i < MEMBERS; i++) {
            for (size_t k = 0; k < 2 && forms[f][k]; k++)
                dear_count += is_dear(forms[f][k], i) && i >= SMALL_MEMBERS;
        }
        cr_expect_lt(dear_count, MEMBERS / 50, "%s: %u", forms[f][0], dear_count);
    }
}

Test(tables, removing_the_last_members_is_linear)
{
    uint32_t dear_count = 0;

    run("JSON.SET j $ {}", 0);
    for (uint32_t i = 0; i < MEMBERS; i++)
        run("JSON.SET j $.# 1", i);
    run("COPY j k", 0);
    for (uint32_t i = MEMBERS; i-- > SMALL_MEMBERS;)
        dear_count += is_dear("JSON.DEL k $.#", i);
    cr_expect_lt(dear_count, MEMBERS / 50);
}

static struct gf_bytes block_of(const char *key)
{
    return gf_object_bytes(exec_find(&fixture, key));
}

/* The triples of a JSON.MSET, one by one. Returns whether all have succeeded. */
static bool triples_run(struct gf_bytes key)
{
    for (uint32_t i = 1; i < words_count; i += 3) {
        struct gf_bytes set[] = {GF_BYTES("JSON.SET"), key, words[i + 1], words[i + 2]};

        if (exec_run_words(&fixture, set, GF_COUNT(set), NULL)[0] != '+')
            return false;
    }
    return true;
}

/* Runs it on k, and on a copy without tables. A merge must also give the bytes of a whole one,
 * because that is what the nodes of an older release compute. */
static void change_check(const char *form, uint32_t number)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_doc_output patch = {.budget = &budget}, merged = {.budget = &budget};

    run("COPY k plain REPLACE", 0);
    run(form, number);
    if (gf_bytes_is(words[0], "JSON.MERGE")) {
        cr_assert(gf_doc_parse(&patch, words[3], NULL));
        gf_doc_merge(&merged, gf_doc_root(block_of("plain")), gf_doc_at(patch.buf.data));
        cr_assert(gf_bytes_equal(block_of("k"), gf_doc_output_bytes(&merged)), "%s", form);
    }
    words[1] = GF_BYTES("plain");
    exec_run_words(&fixture, words, words_count, NULL);
    cr_assert(gf_bytes_equal(block_of("k"), block_of("plain")), "%s", form);
    gf_doc_output_deinit(&patch);
    gf_doc_output_deinit(&merged);
}

Test(tables, follow_every_change)
{
    static const char *const changes[] = {
        "JSON.SET k $.# '#'",
        "JSON.SET k $.# []",
        "JSON.SET k $.a.# {'o':{}}",
        "JSON.SET k $.a.#.o.# '############'",
        "JSON.SET k $.l[-1].# ''",
        "JSON.STRAPPEND k $.l[-1].# '#'",
        "JSON.ARRAPPEND k $.# '#'",
        "JSON.ARRINSERT k $.l -1 7",
        "JSON.DEL k $.#",
        "JSON.DEL k $.a.#",
        "JSON.DEL k $.l[-1].#",
        "JSON.MERGE k $ {'a':{'#':null}}",
        "JSON.MERGE k $ {'a':{'#':{'o':{'#':[0.5,1.5],'p':null}}}}",
        "JSON.MERGE k $ {'#':{'q':null,'r':1}}",
        "JSON.MERGE k $ {'#':null,'x#':1,'a':{'x#':null,'#':{'o':{'n':'#'}}}}",
        "JSON.MERGE k $ {'x#':null,'a':{'#':null,'x#':{'p':1,'q':{}}},'#':2}",
        "EXPIRE k 100",
        "PERSIST k",
    };
    static const char *const rare[] = {"JSON.MSET k $.a.# 1", "JSON.MERGE k $ {'#':1,'a':{'#':2}}",
                                       "JSON.SET k $.a {}"};
    uint64_t seed = 1;

    run("JSON.SET k $ {'a':{},'l':[{}]}", 0);
    for (uint32_t i = 0; i < 300; i++) {
        run("JSON.SET k $.# 1", i);
        run("JSON.SET k $.a.# 1", i);
        run("JSON.SET k $.l[0].# 1", i);
    }
    for (uint32_t i = 1; i < 4000; i++) {
        uint32_t number = (uint32_t)(285 + i / 100 + gf_random_next(&seed) % 8);

        change_check(i % 1000 == 0 ? rare[i / 1000 - 1]
                                   : changes[gf_random_next(&seed) % GF_COUNT(changes)],
                     number);
    }
    cr_expect_not_null(gf_object_annexes(exec_find(&fixture, "k")));
}

Test(tables, triples_in_place_act_as_in_turn)
{
    static const char *const paths[] = {"#",   "#",     "x#",  "#.p",  "#.q",   "#.p.q",
                                        "a.#", "a.#.p", "a.n", "#[0]", "#[-1]", "#.*"};
    static const char *const values[] = {"1", "'#'", "{}", "{'p':{}}", "[1]", "{'q':'##########'}"};
    uint32_t in_place_count = 0;
    uint64_t seed = 1;

    run("JSON.SET k $ {'a':{}}", 0);
    for (uint32_t i = 0; i < SMALL_MEMBERS; i++)
        run(i % 2 ? "JSON.SET k $.# 1" : "JSON.SET k $.a.# 1", i);
    for (uint32_t i = 0; i < 3000; i++) {
        char form[256] = "JSON.MSET";
        bool is_done;

        for (uint32_t left = 1 + i % 4; left > 0; left--) {
            uint64_t choice = gf_random_next(&seed);

            snprintf(form + strlen(form), 48, " k $.%s %s", paths[choice % GF_COUNT(paths)],
                     values[(choice >> 32) % GF_COUNT(values)]);
        }
        run("COPY k before REPLACE", 0);
        run("COPY k plain REPLACE", 0);
        is_done = run(form, SMALL_MEMBERS + i / 15)[0] == '+';
        cr_assert_eq(is_done, triples_run(GF_BYTES("plain")), "%s", form);
        cr_assert(gf_bytes_equal(block_of("k"), block_of(is_done ? "plain" : "before")), "%s",
                  form);
        in_place_count += is_done && i % 4 > 0 && gf_object_annexes(exec_find(&fixture, "k"));
    }
    cr_expect_gt(in_place_count, 100);
}

Test(tables, are_bounded_counted_and_freed)
{
    struct gf_memory_account account = {0};
    uint32_t count = 0;
    size_t size;
    char form[64];

    run("JSON.SET k $ {}", 0);
    for (uint32_t i = 0; i < 30 * 300; i++) {
        snprintf(form, sizeof(form), "JSON.MERGE k $ {'%u':{'#':1}}", i / 300);
        run(form, i);
    }
    for (struct gf_annex *at = gf_object_annexes(exec_find(&fixture, "k")); at; at = at->next)
        count++;
    cr_expect_eq(count, 16);
    size = gf_object_memory(exec_find(&fixture, "k"));
    cr_expect_gt(size, gf_alloc_size(block_of("k").data) + count * 300 * 8);
    gf_memory_account_use(&account);
    run("DEL k", 0);
    gf_memory_account_use(NULL);
    cr_expect_geq(-account.bytes[GF_MEMORY_DATA], (int64_t)size); /* and a page of the slab */
}
