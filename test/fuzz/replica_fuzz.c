/* Any bytes from a replica of a whole server (lone_client.h), before and after its SYNC. */
#include "fuzz/fuzz.h"

#include "fuzz/lone_client.h"

#define KEYS "MSET a 1 b 2 c 3\nXADD s * f v\nHSETEX h PX 900 FIELDS 1 f v\n"

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("00" KEYS "REPLCONF capa eof rdb-only 1\nSYNC\n"),
    GF_BYTES("11" KEYS "REPLCONF capa eof\nPSYNC ? -1\nSYNC\n"),
    GF_BYTES("22" KEYS "REPLCONF listening-port 7 ip-address ::1 capa eof version 9.1.0\n"
             "PSYNC ? -1\nREPLCONF ACK 0\nREPLCONF CATCH-UP 90\nSWAPDB 0 1\n" KEYS
             "REPLCONF ACK 999999 FACK 0\nREPLCONF CATCH-UP 90\nFLUSHALL\nINFO\nROLE\n"),
    GF_BYTES("13REPLCONF capa eof rdb-filter-only \"\"\nSYNC\nREPLCONF ACK 0\nRESET\nHELLO 3\n"
             "MULTI\nREPLCONF tap open\nEXEC\nSUBSCRIBE x\nMONITOR\nBLPOP l 0.1\nQUIT\n"),
    GF_BYTES("24REPLCONF capa eof capa rdb-channel-repl\n" KEYS
             "PSYNC ? -1\nREPLCONF ACK 0\nBLPOP l 0.1\n" KEYS "SHUTDOWN\n"),
    GF_BYTES(
        "15JSON.SET d $ 1\nREPLCONF COUNT MOVES\nREPLCONF listening-port 7 capa eof capa psync2\n"
        "PSYNC ? -1\nREPLCONF ACK 0\nREPLCONF CATCH-UP 90\nREPLCONF ACK 999999\n" KEYS),
    {0},
};

/* A replica that asks for replies gets them amid its snapshot, so the bytes have no form. */
static size_t answer_size(struct sim_world *world, struct gf_bytes rest)
{
    (void)world;
    return rest.size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    lone_client_run(&(struct lone_client){.stays_open = true, .answer_size = answer_size}, data,
                    size);
    return 0;
}
