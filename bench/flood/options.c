/* The command line, one row for each number. */
#include "bench/flood/options.h"

#include <err.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/assert.h"
#include "core/bytes.h"

#define AT(field) offsetof(struct gf_flood_options, field)

static const struct row {
    const char *name;
    size_t offset;
    uint32_t initial, min, max;
    const char *help;
} rows[] = {
    {"--connections", AT(connections), 32, 1, 1000, "in feed, of each core"},
    {"--depth", AT(depth), 16, 1, 4096, "commands of a pipeline"},
    {"--keys", AT(keys), 100000, 1, 10000000, "how many there are"},
    {"--zipf", AT(zipf_percent), 0, 0, 500, "exponent of the key skew, in percent"},
    {"--writes", AT(writes_percent), 0, 0, 100, "percent of GET and MGET that become writes"},
    {"--multi", AT(multi), 0, 0, 1, "1 puts each pipeline between MULTI and EXEC, not counted"},
    {"--fill", AT(fill), 1, 0, 1, "flood: 0 if an earlier run has set the keys"},
    {"--ms", AT(duration_ms), 2000, 1, 3600000, "length of the run"},
    {"--port", AT(port), 6379, 1, 65535, "flood: the server's, on 127.0.0.1"},
    {"--one-thread", AT(one_thread_keys), 0, 0, UINT32_MAX,
     "feed: turn all cores on one thread, for so many keys"},
};

static uint32_t *field_of(struct gf_flood_options *options, const struct row *row)
{
    return (uint32_t *)((char *)options + row->offset);
}

static void print_help(void)
{
    printf("flood [OPTION VALUE]...                      prepared pipelines to a server\n"
           "feed [OPTION VALUE]... [-- SERVER OPTIONS]   the same to a node in this process\n\n"
           "  --commands     sent in turn, such as get,set,mget:10,mset:10,exists:3 (get)\n"
           "  --key-file     draw only the keys whose numbers are in this file, one a line\n"
           "  --first        flood: each connection's first command, inline; it must answer OK\n");
    for (const struct row *row = rows; row < rows + GF_COUNT(rows); row++)
        printf("  %-14s %s (%u)\n", row->name, row->help, row->initial);
}

static void number_set(struct gf_flood_options *options, const char *name, const char *text)
{
    for (const struct row *row = rows; row < rows + GF_COUNT(rows); row++) {
        int64_t number;

        if (strcmp(name, row->name) != 0)
            continue;
        if (!gf_bytes_parse_i64(gf_bytes_of(text), &number) || number < row->min ||
            number > row->max)
            errx(EXIT_FAILURE, "%s wants a number from %u to %u", name, row->min, row->max);
        *field_of(options, row) = (uint32_t)number;
        return;
    }
    errx(EXIT_FAILURE, "unknown option %s; try --help", name);
}

int gf_flood_options_parse(struct gf_flood_options *options, int argc, char **argv)
{
    *options = (struct gf_flood_options){.commands = "get"};
    for (const struct row *row = rows; row < rows + GF_COUNT(rows); row++)
        *field_of(options, row) = row->initial;
    for (int i = 1; i < argc; i += 2) {
        const char *value = i + 1 < argc ? argv[i + 1] : "";

        if (strcmp(argv[i], "--") == 0)
            return i;
        if (strcmp(argv[i], "--help") == 0) {
            print_help();
            exit(EXIT_SUCCESS);
        }
        if (strcmp(argv[i], "--commands") == 0)
            options->commands = value;
        else if (strcmp(argv[i], "--key-file") == 0)
            options->key_file = value;
        else if (strcmp(argv[i], "--first") == 0)
            options->first = value;
        else
            number_set(options, argv[i], value);
    }
    return argc;
}
