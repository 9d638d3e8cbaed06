/* Where commands go, as RESP. It takes them in pieces, so a large one needs no second copy. */
#pragma once

#include "core/bytes.h"
#include "shards/cluster/transport/resp.h"

struct gf_sink {
    void (*add)(struct gf_sink *sink, struct gf_bytes bytes);
    /* A command is complete. Its name and key serve an error message. */
    void (*end)(struct gf_sink *sink, struct gf_bytes name, struct gf_bytes key);
    bool is_closed; /* it drops all */
};

/* gf_sink_header - of an array ('*') or a word ('$'). */
void gf_sink_header(struct gf_sink *sink, char type, uint64_t number);
void gf_sink_word(struct gf_sink *sink, struct gf_bytes word);
void gf_sink_words(struct gf_sink *sink, const struct gf_bytes *words, uint32_t count);

/* Whole commands. */
void gf_sink_command(struct gf_sink *sink, const struct gf_bytes *words, uint32_t count);
void gf_sink_select(struct gf_sink *sink, uint64_t db);

#define GF_SINK_COMMAND(sink, ...) gf_sink_command(sink, GF_WORDS(__VA_ARGS__))
