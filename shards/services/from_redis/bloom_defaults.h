/* The options with which a source makes a Bloom filter, where a command names none.
 *
 * Redis passes such a command on as it is. With our own defaults the filter would get other bits,
 * and could drop an item that the source has added. So the command gets the source's as words.
 */
#pragma once

#include "shards/services/from_redis/sink.h"

#define GF_BLOOM_DEFAULTS_COUNT 3

struct gf_dialog;

/* Zeroed: they are the same as ours. */
struct gf_bloom_defaults {
    char values[GF_BLOOM_DEFAULTS_COUNT][32]; /* empty: as ours */
    bool are_withheld;
};

/* gf_bloom_defaults_ask - with CONFIG GET. false: the dialog has failed. */
bool gf_bloom_defaults_ask(struct gf_dialog *dialog, struct gf_bloom_defaults *ret_defaults);

/* gf_bloom_defaults_send - a BF.ADD, BF.MADD, BF.INSERT or BF.RESERVE of the right arity, with the
 * options that it lacks. The first one logs a warning if they are withheld.
 *
 * Returns    false: it lacks none, and nothing was sent
 */
bool gf_bloom_defaults_send(struct gf_bloom_defaults *defaults, struct gf_sink *sink,
                            const struct gf_bytes *words, uint32_t count);
