/* The V commands. The answers are those of Redis 8.8, unless a test says otherwise. */
#include "modules/vectorsets/set.h"
#include "support/exec_reload.h"
#include "support/exec_steps.h"

#define WRONG_TYPE "-WRONGTYPE Operation against a key holding the wrong kind of value"
#define BAD_VECTOR "-ERR invalid vector specification"
#define A "$1\r\na"
#define B "$1\r\nb"
#define C "$1\r\nc"

TestSuite(vector_sets, .timeout = 60);

Test(vector_sets, a_set_comes_and_goes_with_its_elements)
{
    EXEC_STEPS({"VCARD k", ":0"}, {"VDIM k", "-ERR key does not exist"}, {"VINFO k", "*-1"},
               {"VSIM k ELE a", "*0"}, {"VEMB k a", "$-1"}, {"VLINKS k a", "$-1"},
               {"VREM k a", ":0"}, {"VSETATTR k a x", ":0"}, {"VRANDMEMBER k", "$-1"},
               {"VADD k VALUES 2 1 0 a", ":1"}, {"VADD k VALUES 2 0 1 b CAS", ":1"},
               {"VADD k VALUES 2 1 1 a", ":0"}, {"TYPE k", "+vectorset"}, {"VCARD k", ":2"},
               {"VDIM k", ":2"}, {"VISMEMBER k b", ":1"}, {"VLINKS k b", "*1\r\n*1\r\n" A},
               {"COPY k copy", ":1"}, {"VREM k a", ":1"}, {"VRANDMEMBER k -2", "*2\r\n" B "\r\n" B},
               {"VREM k b", ":1"}, {"EXISTS k", ":0"}, {"VSIM copy ELE b", "*2\r\n" B "\r\n" A});
}

Test(vector_sets, vectors_are_stored_and_scored_to_the_bit)
{
    EXEC_STEPS({"VADD q VALUES 3 1 2 4 a", ":1"}, {"VADD q VALUES 3 1 -2 0.5 b", ":1"},
               {"VEMB q a RAW", "*4\r\n+int8\r\n$3\r\n ?\x7f\r\n$17\r\n4.582575798034668\r\n"
                                "$18\r\n0.8728715181350708"},
               {"VSIM q ELE a WITHSCORES",
                "*4\r\n" A "\r\n$18\r\n0.9994409680366516\r\n" B "\r\n$19\r\n0.45457690954208374"},
               {"VADD b VALUES 3 1 -2 0 a BIN", ":1"}, {"VADD b VALUES 3 1 2 0 b BIN", ":1"},
               {"VEMB b a", "*3\r\n$1\r\n1\r\n$2\r\n-1\r\n$2\r\n-1"},
               {"VSIM b ELE a WITHSCORES EPSILON 0.4",
                "*4\r\n" A "\r\n$1\r\n1\r\n" B "\r\n$18\r\n0.6666666567325592"},
               {"VSIM b ELE a EPSILON 0.3", "*1\r\n" A},
               {"VADD r REDUCE 2 VALUES 4 1 2 3 4 a NOQUANT", ":1"},
               {"VEMB r a", "*2\r\n$1\r\n5\r\n$2\r\n-1"}, {"VSIM r VALUES 4 1 1 1 1", "*1\r\n" A},
               {"VADD n VALUES 1 inf a", ":1"}, {"VEMB n a", "*1\r\n$3\r\nnan"},
               {"VSIM n ELE a WITHSCORES", "*2\r\n" A "\r\n$3\r\n0.5"});
}

/* Redis has no RAW. */
Test(vector_sets, raw_stores_what_vemb_answers)
{
    EXEC_STEPS({"VADD k REDUCE 2 RAW 5 AB 3 0.5 a", ":1"},
               {"VEMB k a RAW", "*4\r\n+int8\r\n$2\r\nAB\r\n$1\r\n3\r\n$3\r\n0.5"},
               {"VADD k REDUCE 2 VALUES 5 1 2 3 4 5 b", ":1"},
               {"VADD k REDUCE 2 RAW 5 ABC 3 0.5 c", BAD_VECTOR},
               {"VADD k REDUCE 2 RAW 5 AB nan 0.5 c", BAD_VECTOR},
               {"VADD k REDUCE 2 RAW 5 AB 3 1e39 c", BAD_VECTOR}, {"VADD k RAW 2 AB", BAD_VECTOR},
               {"VADD f RAW 1 \"\\xff\\xff\\xff\\xff\" 1 0 a NOQUANT", ":1"},
               {"VEMB f a", "*1\r\n$1\r\n0"}, {"VADD b RAW 1 ABCDEFGH 1 0 a BIN", ":1"},
               {"VSIM b VALUES 1 1 WITHSCORES", "*2\r\n" A "\r\n$1\r\n1"});
}

Test(vector_sets, attributes_stay_until_they_are_set_again)
{
    EXEC_STEPS({"VADD k VALUES 2 1 0 a SETATTR {}", ":1"}, {"VADD k VALUES 2 0 1 a", ":0"},
               {"VADD k VALUES 2 0 2 a", ":0"}, {"VGETATTR k a", "$2\r\n{}"},
               {"VADD k VALUES 2 1 1 b", ":1"}, {"VSIM k ELE b FILTER 1", "*1\r\n" A},
               {"VSIM k ELE a WITHATTRIBS", "*4\r\n" A "\r\n$2\r\n{}\r\n" B "\r\n$-1"},
               {"VSETATTR k a \"\"", ":1"}, {"VGETATTR k a", "$-1"}, {"VSETATTR k c x", ":0"});
}

Test(vector_sets, ranges_go_by_name)
{
    EXEC_STEPS({"VADD k VALUES 1 1 c", ":1"}, {"VADD k VALUES 1 1 a", ":1"},
               {"VADD k VALUES 1 1 b", ":1"}, {"VRANGE k - + 2", "*2\r\n" A "\r\n" B},
               {"VRANGE k (a [c -1", "*2\r\n" B "\r\n" C}, {"VRANGE k [b (c", "*1\r\n" B},
               {"VRANGE k [c [a", "*0"}, {"VRANGE k (c +", "*0"}, {"VRANGE k - + 0", "*0"},
               {"VRANGE k [ +", "-ERR invalid start range format"},
               {"VRANGE k - b", "-ERR invalid end range format"},
               {"VRANGE k - + x", "-ERR invalid COUNT value"});
}

Test(vector_sets, wrong_arguments_change_nothing)
{
    EXEC_STEPS(
        {"VADD k VALUES 2 1 nan a", BAD_VECTOR}, {"VADD k FP32 abc a", BAD_VECTOR},
        {"VADD k VALUES 65537 1 a", BAD_VECTOR}, {"VADD k REDUCE 2 VALUES 1 1 a", BAD_VECTOR},
        {"VADD k VALUES 1 1 a M 3", "-ERR invalid M"},
        {"VADD k VALUES 1 1 a EF 0", "-ERR invalid EF"},
        {"VADD k VALUES 1 1 a SETATTR", "-ERR invalid option after element"},
        {"VADD k VALUES 2 1 1", "-ERR wrong number of arguments for 'VADD' command"},
        {"EXISTS k", ":0"}, {"VADD k VALUES 1 1 a", ":1"},
        {"VADD k VALUES 2 1 1 b", "-ERR Vector dimension mismatch - got 2 but set has 1"},
        {"VADD k VALUES 1 1 b BIN", "-ERR asked quantization mismatch with existing vector set"},
        {"VADD k VALUES 1 1 b M 8", "-ERR asked M value mismatch with existing vector set"},
        {"VCARD k", ":1"}, {"VSIM k ELE b", "-ERR element not found in set"},
        {"VSIM k ELE a COUNT 0", "-ERR invalid COUNT"},
        {"VSIM k ELE a FILTER 1#", "-ERR syntax error in FILTER expression near: #"},
        {"VRANDMEMBER k -9223372036854775808", "-ERR value is out of range"}, {"SET k v", "+OK"},
        {"VADD k VALUES 1 1 a", WRONG_TYPE}, {"VSIM k ELE a", WRONG_TYPE}, {"VREM k a", WRONG_TYPE},
        {"VEMB k a", WRONG_TYPE}, {"VRANGE k - +", WRONG_TYPE}, {"VINFO k", WRONG_TYPE});
}

/* Its dump would have 16 GiB. */
Test(vector_sets, a_projection_that_is_too_large_is_refused)
{
    static const char zeroes[GF_VSET_DIM_MAX * sizeof(float)];
    const struct gf_bytes words[] = {GF_BYTES("VADD"),  GF_BYTES("k"),    GF_BYTES("REDUCE"),
                                     GF_BYTES("65536"), GF_BYTES("FP32"), {zeroes, sizeof(zeroes)},
                                     GF_BYTES("a")};
    struct exec_fixture fixture;

    exec_fixture_init(&fixture);
    cr_expect(strstr(exec_run_words(&fixture, words, GF_COUNT(words), NULL), "is too large"));
    EXEC_EXPECT(&fixture, "EXISTS k", ":0\r\n");
    exec_fixture_deinit(&fixture);
}
