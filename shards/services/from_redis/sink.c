/* See sink.h. */
#include "shards/services/from_redis/sink.h"

#include "shards/cluster/transport/resp.h"

void gf_sink_header(struct gf_sink *sink, char type, uint64_t number)
{
    char room[GF_RESP_HEADER_SIZE_MAX];

    sink->add(sink, gf_resp_format_header(room, type, number));
}

void gf_sink_word(struct gf_sink *sink, struct gf_bytes word)
{
    gf_sink_header(sink, '$', word.size);
    sink->add(sink, word);
    sink->add(sink, GF_BYTES("\r\n"));
}

void gf_sink_words(struct gf_sink *sink, const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        gf_sink_word(sink, words[i]);
}

void gf_sink_command(struct gf_sink *sink, const struct gf_bytes *words, uint32_t count)
{
    gf_sink_header(sink, '*', count);
    gf_sink_words(sink, words, count);
    sink->end(sink, words[0], count > 1 ? words[1] : GF_BYTES(""));
}

void gf_sink_select(struct gf_sink *sink, uint64_t db)
{
    GF_SINK_COMMAND(sink, GF_BYTES("SELECT"), GF_WORD_OF(db));
}
