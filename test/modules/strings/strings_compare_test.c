/* Writes that depend on a value or its digest. */
#include "support/exec_steps.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/hash.h"

Test(strings_compare, set_compares_the_value)
{
    EXEC_STEPS(
        {"SET a 1 IFEQ 1", "$-1"}, {"SET a 1 IFNE 1", "+OK"}, {"SET a 2 IFNE 1", "$-1"},
        {"SET a 2 IFEQ 01", "$-1"}, {"SET a 2 IFEQ 1 EX 9", "+OK"}, {"TTL a", ":9"},
        {"SET a 3 IFEQ 1 GET", "$1\r\n2"}, {"SET a 4 IFEQ 2 GET", "$1\r\n2"}, {"GET a", "$1\r\n4"},
        {"SET a 1 XX IFEQ 4", "-ERR syntax error"}, {"SET a 1 IFEQ 4 IFNE 5", "-ERR syntax error"},
        {"SET a 1 IFEQ", "-ERR syntax error"}, {"RPUSH l a", ":1"},
        {"SET l 1 IFNE a", "-WRONGTYPE Operation against a key holding the wrong kind of value"});
}

Test(strings_compare, set_compares_the_digest)
{
    EXEC_STEPS({"DIGEST a", "$-1"}, {"SET a 1 IFDEQ x", "$-1"}, {"SET a 1 IFDNE x", "+OK"},
               {"DIGEST a", "$16\r\n65cd25028f98f158"}, {"SET a 2 IFDNE 65cd25028f98f158", "$-1"},
               {"SET a 2 IFDEQ 65 GET", "-ERR must be exactly 16 hexadecimal characters"},
               {"SET a 2 IFDEQ 65CD25028F98F158", "+OK"},
               {"SET a 3 IFDEQ 65cd25028f98f158", "$-1"});
}

Test(strings_compare, a_key_goes_only_if_it_matches)
{
    EXEC_STEPS(
        {"MSET a 1 b 1 c 1", "+OK"}, {"DELEX a IFEQ 2", ":0"}, {"DELEX a IFNE 1", ":0"},
        {"DELEX a NX 1", "-ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"},
        {"DELEX a IFEQ", "-ERR wrong number of arguments for 'delex' command"},
        {"DELEX a IFEQ 1", ":1"}, {"DELEX a IFNE 1", ":0"},
        {"DELEX b IFDEQ 65cd25028f98f158", ":1"}, {"DELIFEQ c 2", ":0"}, {"DELIFEQ c 1", ":1"},
        {"DELIFEQ c 1", ":0"}, {"RPUSH l a", ":1"},
        {"DELIFEQ l a", "-WRONGTYPE Operation against a key holding the wrong kind of value"},
        {"DELEX l IFEQ a", "-ERR Key should be of string type if conditions are specified"},
        {"DELEX l", ":1"}, {"DBSIZE", ":0"});
}

Test(strings_compare, a_long_value_is_read_to_its_end)
{
    char value[50000] = {0};
    struct gf_bytes words[] = {
        GF_BYTES("DELIFEQ"), GF_BYTES("a"), {.data = value, .size = sizeof(value)}};
    struct exec_fixture fixture;
    char digest[32];

    exec_fixture_init(&fixture);
    EXEC_EXPECT(&fixture, "SETRANGE a 49999 x", ":50000\r\n");
    cr_expect_str_eq(exec_run_words(&fixture, words, 3, NULL), ":0\r\n");

    value[49999] = 'x';
    snprintf(digest, sizeof(digest), "$16\r\n%016" PRIx64 "\r\n",
             gf_hash64(value, sizeof(value), 0));
    EXEC_EXPECT(&fixture, "DIGEST a", digest);
    cr_expect_str_eq(exec_run_words(&fixture, words, 3, NULL), ":1\r\n");
    exec_fixture_deinit(&fixture);
}
