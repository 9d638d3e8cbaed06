/* Any bytes from a client of a whole server (lone_client.h): it answers nothing but replies. */
#include "fuzz/fuzz.h"

#include "fuzz/lone_client.h"
#include "sim/reply.h"

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("00SET a 1\nGET a\nINCR a\nAPPEND a xyz\nSTRLEN a\nGETRANGE a 0 -1\nSETRANGE a 9 z\n"),
    GF_BYTES("01MSET a 1 b 2 c 3 d 4\nMGET a b c d e\nDEL a b\nEXISTS a b c d\nMSETNX x 1 y 2\n"
             "TOUCH a c\nUNLINK c d\n"),
    GF_BYTES("02SET k v EX 100\nTTL k\nPERSIST k\nPEXPIRE k 5 NX\nPTTL k\nEXPIREAT k 1 GT\nGETEX k "
             "PX 9\nGETDEL k\nSET k v KEEPTTL GET XX\n"),
    GF_BYTES("10SCAN 0 MATCH k* COUNT 100 TYPE string\nKEYS *[a-z]?\\*\nRANDOMKEY\nDBSIZE\n"
             "RENAME a b\nCOPY b c DB 3 REPLACE\nMOVE c 2\nSELECT 2\nSWAPDB 0 2\n"
             "FLUSHDB ASYNC\nFLUSHALL\n"),
    GF_BYTES("11HELLO 3 SETNAME me\nCLIENT LIST\nCLIENT INFO\nCLIENT ID\nCLIENT KILL ID 99\nCLIENT "
             "NO-TOUCH ON\nCLIENT REPLY SKIP\nPING\nCLIENT SETINFO LIB-NAME x\nRESET\nQUIT\n"),
    GF_BYTES("12CLIENT PAUSE 100 WRITE\nSET a 1\nCLIENT UNPAUSE\nMONITOR\nPING\n"),
    GF_BYTES("20INFO everything\nCOMMAND COUNT\nCOMMAND DOCS get set\nCOMMAND INFO get\n"
             "COMMAND GETKEYS mset a 1 b 2\nCOMMAND LIST FILTERBY PATTERN g*\nACL WHOAMI\n"
             "ACL CAT string\n"),
    GF_BYTES(
        "21CONFIG GET max* port\nCONFIG SET maxmemory 1mb maxmemory-policy allkeys-lru\nCONFIG "
        "RESETSTAT\nCONFIG REWRITE\nCONFIG SET requirepass x\nAUTH x\nAUTH default x\n"),
    GF_BYTES("22OBJECT ENCODING a\nOBJECT FREQ a\nMEMORY USAGE a SAMPLES 5\nMEMORY DOCTOR\nMEMORY "
             "STATS\nSLOWLOG GET 10\nLATENCY HISTOGRAM get\nLATENCY DOCTOR\nDEBUG SLEEP 0\n"),
    GF_BYTES("30CLUSTER SLOTS\nCLUSTER SHARDS\nCLUSTER KEYSLOT {a}b\nCLUSTER COUNTKEYSINSLOT 1\n"
             "CLUSTER GETKEYSINSLOT 1 9\nREADONLY\nASKING\nWAIT 0 0\nSHUTDOWN NOSAVE\n"),
    GF_BYTES("31LCS a b IDX MINMATCHLEN 2 WITHMATCHLEN\nINCRBYFLOAT a 1e300\nDECRBY a "
             "-9223372036854775808\nSUBSTR a 0 1\nPSETEX a 1 b\nTIME\nLOLWUT VERSION 5 9 9 9\n"),
    GF_BYTES("32*3\r\n$3\r\nSET\r\n$1\r\na\r\n$5\r\n\0\r\n\xff\"\r\n*2\r\n$3\r\nGET\r\n$1\r\na\r\n"
             "*1\r\n$-1\r\n"),
    GF_BYTES("33COMMAND DOCS client\n"), /* nothing else answers in as many levels */
    GF_BYTES("13EVAL \"redis.call('set',KEYS[1],1) return redis.call(unpack(ARGV))\" 1 a mget b c\n"
             "MULTI\nEVAL_RO \"return redis.pcall('keys','*')\" 0\nINCR b\nEXEC\nSCRIPT KILL\n"
             "SCRIPT LOAD return\nSCRIPT FLUSH\nFCALL f 1 a\nFUNCTION STATS\n"),
    GF_BYTES("11FT.CREATE i SKIPINITIALSCAN SCHEMA t TEXT\nFT.SYNUPDATE i g a Acme™\nFT.SYNDUMP i\n"
             "FT.CONFIG SET DEFAULT_DIALECT 2\nFT.CONFIG GET *\nMULTI\nFT.CONFIG SET TIMEOUT 9\n"
             "FT.SYNDUMP i\nFT.DROPINDEX i\nEXEC\n"),
    {0},
};

/* Of either protocol: the client may have changed it. */
static size_t reply_size(struct sim_world *world, struct gf_bytes rest)
{
    struct sim_reply elements[SIM_REPLY_ELEMENTS_MAX];
    struct sim_reply reply;
    int64_t size = sim_reply_parse(rest, 2, &reply, elements);

    if (size < 0)
        size = sim_reply_parse(rest, 3, &reply, elements);
    if (size < 0)
        sim_fail(world, "this is no reply: %.*s", rest.size < 60 ? (int)rest.size : 60, rest.data);
    return (size_t)size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    lone_client_run(&(struct lone_client){.answer_size = reply_size}, data, size);
    return 0;
}
