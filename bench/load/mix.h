/* The commands of --commands, encoded once as requests.
 *
 * A semicolon ends a command, and a space ends a word. As in redis-benchmark, each __rand_int__
 * stands for the twelve digits of a key, and is drawn anew for every request.
 */
#pragma once

#include <stdint.h>

#include "bench/load/key.h"
#include "core/buf.h"

#define GF_MIX_COMMANDS_MAX 64

struct gf_mix {
    struct gf_buf requests[GF_MIX_COMMANDS_MAX]; /* owned */
    uint32_t count;
};

/* gf_mix_count - the number of commands in `text`; 0 if one is empty, or there are too many. */
uint32_t gf_mix_count(const char *text);

/* gf_mix_init - gf_mix_count(text) must not be 0. gf_mix_deinit accepts a zeroed mix. */
void gf_mix_init(struct gf_mix *mix, const char *text);
void gf_mix_deinit(struct gf_mix *mix);

/* gf_mix_draw_keys - replace each __rand_int__ in the copy of a request. */
void gf_mix_draw_keys(char *request, size_t size, const struct gf_key_source *keys,
                      struct gf_dice *dice);
