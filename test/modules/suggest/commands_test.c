/* The FT.SUG commands: their replies, and what they refuse. */
#include "modules/suggest/dictionary.h"
#include "support/exec_reload.h"
#include "support/exec_steps.h"

#define WRONG_TYPE "-WRONGTYPE Operation against a key holding the wrong kind of value"
#define SYNTAX "-ERR syntax error"

TestSuite(suggest, .timeout = 60);

Test(suggest, a_dictionary_comes_and_goes_with_its_suggestions)
{
    EXEC_STEPS({"FT.SUGGET k a", "$-1"}, {"FT.SUGLEN k", ":0"}, {"FT.SUGDEL k a", ":0"},
               {"FT.SUGADD k bass 1", ":1"}, {"FT.SUGADD k Bass 0", ":2"},
               {"FT.SUGADD k bass 2", ":2"}, {"TYPE k", "+trietype0"}, {"FT.SUGGET k a", "*0"},
               {"COPY k copy", ":1"}, {"FT.SUGDEL k BASS", ":0"}, {"FT.SUGDEL k Bass", ":1"},
               {"FT.SUGDEL k bass", ":1"}, {"EXISTS k", ":0"},
               {"FT.SUGGET copy b", "*2\r\n$4\r\nbass\r\n$4\r\nBass"});
}

Test(suggest, a_new_score_keeps_the_payload)
{
    EXEC_STEPS(
        {"FT.SUGADD k hake 2 PAYLOAD old INCR", ":1"}, {"FT.SUGADD k hake 4 INCR", ":1"},
        {"FT.SUGGET k h WITHPAYLOADS WITHSCORES", "*3\r\n$4\r\nhake\r\n$1\r\n3\r\n$3\r\nold"},
        {"FT.SUGADD k hake 1 INCR PAYLOAD new", ":1"}, {"FT.SUGADD k h 1", ":2"},
        {"FT.SUGGET k h WITHPAYLOADS", "*4\r\n$1\r\nh\r\n$-1\r\n$4\r\nhake\r\n$3\r\nnew"},
        {"FT.SUGGET k H MAX 1 WITHSCORES", "*2\r\n$1\r\nh\r\n$10\r\n2147483648"});
}

Test(suggest, case_and_typos_are_about_characters)
{
    EXEC_STEPS({"FT.SUGADD k Щука 2", ":1"}, {"FT.SUGADD k 三文鱼 1", ":2"},
               {"FT.SUGGET k щ WITHSCORES", "*2\r\n$8\r\nЩука\r\n$1\r\n1"},
               {"FT.SUGGET k ЩКА FUZZY", "*1\r\n$8\r\nЩука"}, {"FT.SUGGET k 三x鱼", "*0"},
               {"FT.SUGGET k 三x鱼 FUZZY", "*1\r\n$9\r\n三文鱼"},
               {"FT.SUGADD k \"\\xff\\x80z\" 1", ":3"},
               {"FT.SUGGET k \"\\xffz\" FUZZY", "*1\r\n$3\r\n\xff\x80z"});
}

Test(suggest, typographic_marks_equal_plain_ones)
{
    EXEC_STEPS({"FT.SUGADD k l’a–b 1", ":1"}, {"FT.SUGADD k \"d'or\" 1", ":2"},
               {"FT.SUGGET k \"l'a-\"", "*1\r\n$9\r\nl’a–b"},
               {"FT.SUGGET k d’", "*1\r\n$4\r\nd'or"});
}

Test(suggest, wrong_arguments_change_nothing)
{
    EXEC_STEPS({"FT.SUGADD k a x", "-ERR invalid score"},
               {"FT.SUGADD k a nan", "-ERR invalid score"}, {"FT.SUGADD k a 1 PAYLOAD", SYNTAX},
               {"FT.SUGADD k a 1 DECR", SYNTAX}, {"FT.SUGGET k a MAX", SYNTAX},
               {"FT.SUGGET k a FUZZ", SYNTAX},
               {"FT.SUGGET k a MAX 0", "-ERR value is out of range, must be positive"},
               {"EXISTS k", ":0"}, {"FT.SUGADD k ab inf", ":1"},
               {"FT.SUGADD k ab -inf INCR", "-ERR resulting score is not a number (NaN)"},
               {"FT.SUGGET k a WITHSCORES", "*2\r\n$2\r\nab\r\n$3\r\ninf"}, {"XLEN k", WRONG_TYPE},
               {"SET k v", "+OK"}, {"FT.SUGADD k a 1", WRONG_TYPE}, {"FT.SUGGET k a", WRONG_TYPE},
               {"FT.SUGDEL k a", WRONG_TYPE}, {"FT.SUGLEN k", WRONG_TYPE});
}

static bool is_added(struct exec_fixture *fixture, size_t text_size, size_t payload_size)
{
    static char zeroes[GF_TRIE_PAYLOAD_SIZE_MAX + 1];
    struct gf_bytes words[] = {GF_BYTES("FT.SUGADD"), GF_BYTES("k"),       {zeroes, text_size},
                               GF_BYTES("0"),         GF_BYTES("PAYLOAD"), {zeroes, payload_size}};

    return exec_run_words(fixture, words, GF_COUNT(words), NULL)[0] == ':';
}

Test(suggest, all_that_is_accepted_can_be_loaded_again)
{
    struct exec_fixture fixture;

    exec_fixture_init(&fixture);
    cr_expect_not(is_added(&fixture, 0, 0));
    cr_expect_not(is_added(&fixture, 256, 0));
    cr_expect_not(is_added(&fixture, 1, GF_TRIE_PAYLOAD_SIZE_MAX + 1));
    cr_expect(is_added(&fixture, 255, GF_TRIE_PAYLOAD_SIZE_MAX));
    EXEC_STEPS_IN(&fixture, {"FT.SUGADD k tiny 1.4e-45", ":2"}, {"FT.SUGADD k Huge -1e300", ":3"});
    cr_expect_eq(exec_reload(&fixture), 1);
    cr_expect_eq(exec_dump_and_restore(&fixture), 1);
    cr_expect(is_added(&fixture, 255, 1));
    exec_reload_mutated(&fixture, 100, 1);
    exec_fixture_deinit(&fixture);
}
