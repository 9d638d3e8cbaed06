/* INCREX. */
#include "support/exec_steps.h"

Test(strings_increx, bounds_refuse_or_saturate)
{
    EXEC_STEPS({"INCREX a UBOUND 0", "*2\r\n:0\r\n:0"}, {"EXISTS a", ":0"},
               {"INCREX a", "*2\r\n:1\r\n:1"}, {"INCREX a BYINT 9 UBOUND 5", "*2\r\n:1\r\n:0"},
               {"INCREX a BYINT 9 UBOUND 5 SATURATE", "*2\r\n:5\r\n:4"},
               {"INCREX a BYINT -9 LBOUND 2 SATURATE", "*2\r\n:2\r\n:-3"},
               {"INCREX a BYINT 9223372036854775807", "*2\r\n:2\r\n:0"},
               {"INCREX a BYINT 9223372036854775807 SATURATE",
                "*2\r\n:9223372036854775807\r\n:9223372036854775805"},
               {"INCREX a", "*2\r\n:9223372036854775807\r\n:0"},
               {"INCREX a UBOUND -2 SATURATE", "-ERR applied increment would overflow"});
}

Test(strings_increx, floats)
{
    EXEC_STEPS({"INCREX a BYFLOAT 1.5", "*2\r\n$3\r\n1.5\r\n$3\r\n1.5"},
               {"INCREX a", "-ERR value is not an integer or out of range"},
               {"INCREX a UBOUND 2.25 SATURATE BYFLOAT 1", "*2\r\n$4\r\n2.25\r\n$4\r\n0.75"},
               {"GET a", "$4\r\n2.25"},
               {"INCREX a BYFLOAT inf", "-ERR BYFLOAT increment cannot be Infinity"},
               {"SET a inf", "+OK"}, {"INCREX a BYFLOAT 1", "-ERR value cannot be Infinity"});
}

Test(strings_increx, expiry)
{
    EXEC_STEPS({"INCREX a EX 9 ENX", "*2\r\n:1\r\n:1"}, {"INCREX a EX 50 ENX", "*2\r\n:2\r\n:1"},
               {"INCREX a", "*2\r\n:3\r\n:1"}, {"INCREX a UBOUND 3 PERSIST", "*2\r\n:3\r\n:0"},
               {"TTL a", ":9"}, {"INCREX a PERSIST", "*2\r\n:4\r\n:1"}, {"TTL a", ":-1"},
               {"INCREX a PXAT 1", "*2\r\n:5\r\n:1"}, {"DBSIZE", ":0"});
}

Test(strings_increx, mistakes_change_nothing)
{
    EXEC_STEPS({"INCREX a BYINT", "-ERR syntax error"},
               {"INCREX a BYINT 1 BYFLOAT 1", "-ERR syntax error"},
               {"INCREX a PERSIST ENX", "-ERR syntax error"},
               {"INCREX a ENX", "-ERR ENX flag requires an expiration"},
               {"INCREX a LBOUND 2 UBOUND 1", "-ERR LBOUND can't be greater than UBOUND"},
               {"INCREX a LBOUND 1.5", "-ERR LBOUND is not an integer or out of range"},
               {"INCREX a EX 0", "-ERR invalid expire time in 'increx' command"}, {"DBSIZE", ":0"});
}
