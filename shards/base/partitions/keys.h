/* Which words of a request are keys. */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

struct gf_command;

#define GF_KEYS_INSIDE 32u

/* GF_WORDS - two arguments: an array of these words, and their count. */
#define GF_WORDS(...)                                                                              \
    (const struct gf_bytes[]){__VA_ARGS__},                                                        \
        (uint32_t)(sizeof((const struct gf_bytes[]){__VA_ARGS__}) / sizeof(struct gf_bytes))

/* The keys of one request, as indexes of its words. It must not be copied. */
struct gf_keys {
    uint32_t *indexes; /* inside, or owned */
    uint32_t count;
    uint32_t inside[GF_KEYS_INSIDE];
};

/* gf_keys_init - there are none in a request that the command will refuse for its form. */
void gf_keys_init(struct gf_keys *keys, const struct gf_command *command,
                  const struct gf_bytes *words, uint32_t count);
void gf_keys_deinit(struct gf_keys *keys);
