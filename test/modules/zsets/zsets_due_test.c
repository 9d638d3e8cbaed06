/* Members that are due. The fixture's clock starts at 1700000000 s. */
#include "support/exec_steps.h"

#define SYNTAX "-ERR syntax error"
#define WRONGTYPE "-WRONGTYPE Operation against a key holding the wrong kind of value"
#define FROM(key, count) "*2\r\n$1\r\n" key "\r\n*" #count
#define PAIR(member, size, score) "\r\n*2\r\n$1\r\n" member "\r\n$" #size "\r\n" score

Test(zsets_due, a_member_is_due_at_its_millisecond)
{
    EXEC_STEPS({"ZADD z 1700000000.123 a 1700000000.1235 b inf c", ":3"}, {"@122", NULL},
               {"ZPOPDUE 1 z", "*-1"}, {"@1", NULL},
               {"ZPOPDUE 1 z COUNT 9", FROM("z", 1) PAIR("a", 14, "1700000000.123")}, {"@1", NULL},
               {"BZPOPDUE 0 1 z COUNT 9", FROM("z", 1) PAIR("b", 15, "1700000000.1235")},
               {"BZPOPDUE 0 1 z", "*-1"}, {"ZCARD z", ":1"});
}

Test(zsets_due, scores_can_be_milliseconds)
{
    EXEC_STEPS({"ZADD z 1700000000001 a", ":1"}, {"ZPOPDUE 1 z MILLISECONDS", "*-1"}, {"@1", NULL},
               {"ZPOPDUE 1 z", "*-1"},
               {"ZPOPDUE 1 z MILLISECONDS", FROM("z", 1) PAIR("a", 13, "1700000000001")},
               {"EXISTS z", ":0"});
}

Test(zsets_due, the_first_key_with_a_due_member_gives)
{
    EXEC_STEPS({"ZADD y 1800000000 a", ":1"}, {"ZADD z 3 c -inf a 2 b", ":3"},
               {"ZPOPDUE 3 x y z COUNT 2", FROM("z", 2) PAIR("a", 4, "-inf") PAIR("b", 1, "2")},
               {"SET s v", "+OK"}, {"ZPOPDUE 3 y s z", WRONGTYPE},
               {"ZPOPDUE 2 z s", FROM("z", 1) PAIR("c", 1, "3")});
}

Test(zsets_due, a_move_pushes_the_earliest_first)
{
    EXEC_STEPS({"ZADD z 1 a 2 b 3 c 4 d 1800000000 e", ":5"},
               {"ZMOVEDUE z l RIGHT COUNT 2", "*2" PAIR("a", 1, "1") PAIR("b", 1, "2")},
               {"BZMOVEDUE z l LEFT 0 COUNT 9", "*2" PAIR("c", 1, "3") PAIR("d", 1, "4")},
               {"LRANGE l 0 -1", "*4\r\n$1\r\nd\r\n$1\r\nc\r\n$1\r\na\r\n$1\r\nb"},
               {"ZMOVEDUE z l LEFT", "*-1"}, {"ZCARD z", ":1"});
}

Test(zsets_due, a_refused_move_loses_nothing)
{
    EXEC_STEPS({"ZADD z 1 a", ":1"}, {"SET s v", "+OK"}, {"ZMOVEDUE z s LEFT", WRONGTYPE},
               {"ZMOVEDUE z z LEFT", WRONGTYPE}, {"ZMOVEDUE s l LEFT", WRONGTYPE},
               {"ZMOVEDUE none s LEFT", "*-1"}, {"ZCARD z", ":1"}, {"EXISTS l", ":0"});
}

Test(zsets_due, wrong_words_are_refused)
{
    EXEC_STEPS({"ZADD z 1 a", ":1"}, {"ZPOPDUE 0 z", "-ERR numkeys should be greater than 0"},
               {"ZPOPDUE 2 z", SYNTAX}, {"ZPOPDUE 1 z COUNT", SYNTAX}, {"ZPOPDUE 1 z MIN", SYNTAX},
               {"ZPOPDUE 1 z COUNT 0", "-ERR count should be greater than 0"},
               {"BZPOPDUE -1 1 z", "-ERR timeout is negative"}, {"ZMOVEDUE z l UP", SYNTAX},
               {"BZMOVEDUE z l LEFT x", "-ERR timeout is not a float or out of range"},
               {"ZCARD z", ":1"});
}
