/* See samples.h. */
#include "sim/types/samples.h"

#include "modules/keyspace/type.h"

static const struct {
    const char *type;
    const char *command;
    const char *before; /* between the key and the element */
    const char *after;
    int size; /* of an element, about; bytes within an object are never saved in pieces */
} samples[] = {
    {"string", "APPEND", "", "", 400},
    {"list", "LPUSH", "", "", 100},
    {"set", "SADD", "", "", 100},
    {"zset", "ZADD", "1.5 ", "", 100},
    {"hash", "HSET", "", " value", 100},
    {"stream", "XADD", "1-* field ", "", 100},
    {"ReJSON-RL", "JSON.MERGE", "$ {\"", "\":[1,2.5]}", 400},
    {"MBbloom--", "BF.INSERT", "ERROR 1e-9 CAPACITY 2 EXPANSION 600 ITEMS ", "", 100},
    {"revtree", "REV.SET", "/", " value", 100},
    {"trietype0", "FT.SUGADD", "", " 1.5 PAYLOAD value", 100},
    {"tally", "TALLY.ADD", "", " 1", 50},
};

void sim_sample_add(struct sim_probe *probe, const struct gf_type *type, const char *key,
                    uint32_t number)
{
    for (size_t i = 0; i < GF_COUNT(samples); i++) {
        if (strcmp(samples[i].type, type->name) != 0)
            continue;
        sim_probe_send(probe, "%s %s %s%ux%0*u%s", samples[i].command, key, samples[i].before,
                       number, number == 0 ? 1 : samples[i].size, 0, samples[i].after);
        return;
    }
    sim_fail(probe->client.world, "the type %s needs a row in types/samples.c", type->name);
}
