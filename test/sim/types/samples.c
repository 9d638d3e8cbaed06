/* See samples.h. */
#include "sim/types/samples.h"

#include <stdio.h>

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
    {"array", "ARINSERT", "", "", 400},
    {"ReJSON-RL", "JSON.MERGE", "$ {\"", "\":[1,2.5]}", 400},
    {"MBbloom--", "BF.INSERT", "ERROR 1e-9 CAPACITY 2 EXPANSION 600 ITEMS ", "", 100},
    {"revtree", "REV.SET", "/", " value", 100},
    {"vectorset", "VADD", "VALUES 2 1 2 ", " EF 8 M 4 SETATTR value", 100},
    {"trietype0", "FT.SUGADD", "", " 1.5 PAYLOAD value", 100},
    {"tally", "TALLY.ADD", "", " 1", 50},
};

/* A sketch must be made first. Its options leave nothing to chance. */
static const struct {
    const char *type;
    const char *make, *options;
    const char *command, *before;
    uint32_t count; /* of numbers in a sample */
} sketches[] = {
    {"MBbloomCF", "CF.RESERVE", "16 BUCKETSIZE 8 EXPANSION 512", "CF.INSERT", " ITEMS", 14},
    {"CMSk-TYPE", "CMS.INITBYDIM", "500 3", "CMS.INCRBY", "", 8},
    {"TopK-TYPE", "TOPK.RESERVE", "9 500 2 1e-99", "TOPK.ADD", "", 4},
    {"TDIS-TYPE", "TDIGEST.CREATE", "COMPRESSION 200", "TDIGEST.ADD", "", 20},
};

static bool sketch_add(struct sim_probe *probe, const struct gf_type *type, const char *key,
                       uint32_t number)
{
    char words[128] = "";
    size_t i = 0;

    while (i < GF_COUNT(sketches) && strcmp(sketches[i].type, type->name) != 0)
        i++;
    if (i == GF_COUNT(sketches))
        return false;
    if (number == 0)
        sim_probe_send(probe, "%s %s %s", sketches[i].make, key, sketches[i].options);
    for (uint32_t k = 0; k < sketches[i].count; k++)
        snprintf(words + strlen(words), sizeof(words) - strlen(words), " %u", 100 * number + k + 1);
    sim_probe_send(probe, "%s %s%s%s", sketches[i].command, key, sketches[i].before, words);
    return true;
}

/* An element is many samples, because only blocks go in pieces. */
static void series_add(struct sim_probe *probe, const char *key, uint32_t number)
{
    for (uint32_t i = 0; i < (number == 0 ? 1 : 20); i++)
        sim_probe_send(probe, "TS.ADD %s %u 1.5 ENCODING UNCOMPRESSED", key, 20 * number + i);
}

void sim_sample_add(struct sim_probe *probe, const struct gf_type *type, const char *key,
                    uint32_t number)
{
    if (sketch_add(probe, type, key, number))
        return;
    if (strcmp(type->name, "TSDB-TYPE") == 0) {
        series_add(probe, key, number);
        return;
    }
    for (size_t i = 0; i < GF_COUNT(samples); i++) {
        if (strcmp(samples[i].type, type->name) != 0)
            continue;
        sim_probe_send(probe, "%s %s %s%ux%0*u%s", samples[i].command, key, samples[i].before,
                       number, number == 0 ? 1 : samples[i].size, 0, samples[i].after);
        return;
    }
    sim_fail(probe->client.world, "the type %s needs a row in types/samples.c", type->name);
}
