/* The command line of `flood` and `feed`. `--help` explains the fields. */
#pragma once

#include <stdint.h>

struct gf_flood_options {
    const char *commands;
    const char *key_file; /* or NULL */
    const char *first;    /* or NULL */
    uint32_t connections;
    uint32_t depth;
    uint32_t keys;
    uint32_t zipf_percent;
    uint32_t writes_percent;
    uint32_t multi;
    uint32_t fill;
    uint32_t duration_ms;
    uint32_t port;
    uint32_t one_thread_keys;
};

/* gf_flood_options_parse - ends the process after a mistake, or --help.
 * Returns    the index of the word "--", or `argc`. */
int gf_flood_options_parse(struct gf_flood_options *options, int argc, char **argv);
