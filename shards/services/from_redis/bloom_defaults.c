/* See bloom_defaults.h. */
#include "shards/services/from_redis/bloom_defaults.h"

#include "core/log.h"
#include "shards/cluster/transport/resp.h"
#include "shards/services/from_redis/dialog.h"

enum option { ERROR_RATE, CAPACITY, EXPANSION };

static const struct {
    const char *setting;
    const char *word;
    double ours;
} options[GF_BLOOM_DEFAULTS_COUNT] = {
    [ERROR_RATE] = {.setting = "bf-error-rate", .word = "ERROR", .ours = 0.01},
    [CAPACITY] = {.setting = "bf-initial-size", .word = "CAPACITY", .ours = 100},
    [EXPANSION] = {.setting = "bf-expansion-factor", .word = "EXPANSION", .ours = 2},
};

bool gf_bloom_defaults_ask(struct gf_dialog *dialog, struct gf_bloom_defaults *ret_defaults)
{
    struct gf_bytes reply, pairs;

    gf_dialog_send(dialog, "CONFIG GET bf-*");
    reply = gf_dialog_reply(dialog);
    pairs = gf_resp_body(reply);
    *ret_defaults = (struct gf_bloom_defaults){.are_withheld = gf_resp_count(reply) == 0};
    for (uint64_t left = gf_resp_count(reply) / 2; left > 0; left--) {
        struct gf_bytes name = gf_resp_next_text(&pairs);
        struct gf_bytes value = gf_resp_next_text(&pairs);
        double number;

        for (size_t i = 0; i < GF_COUNT(options); i++) {
            if (gf_bytes_is(name, options[i].setting) &&
                value.size < sizeof(ret_defaults->values[i]) &&
                gf_bytes_parse_double(value, &number) && number != options[i].ours)
                memcpy(ret_defaults->values[i], value.data, value.size);
        }
    }
    return reply.size > 0;
}

/* The command's options end before words[end]. */
static bool is_given(enum option option, const struct gf_bytes *words, uint32_t end)
{
    for (uint32_t i = 2; i < end; i++) {
        if (gf_bytes_is(words[i], options[option].word) ||
            (option == EXPANSION && gf_bytes_is(words[i], "NONSCALING")))
            return true;
    }
    return option != EXPANSION && gf_bytes_is(words[0], "BF.RESERVE");
}

bool gf_bloom_defaults_send(struct gf_bloom_defaults *defaults, struct gf_sink *sink,
                            const struct gf_bytes *words, uint32_t count)
{
    bool is_add = gf_bytes_is(words[0], "BF.ADD") || gf_bytes_is(words[0], "BF.MADD");
    struct gf_bytes added[2 * GF_BLOOM_DEFAULTS_COUNT + 1];
    uint32_t added_count = 0;
    uint32_t end = 2;

    if (defaults->are_withheld)
        gf_log_line(GF_LOG_WARNING, "replicaof: the source does not tell its defaults for Bloom "
                                    "filters (CONFIG GET bf-*); new filters get the usual ones");
    defaults->are_withheld = false;
    while (!is_add && end < count && !gf_bytes_is(words[end], "ITEMS"))
        end++;
    for (enum option option = ERROR_RATE; option <= EXPANSION; option++) {
        if (defaults->values[option][0] && !is_given(option, words, end)) {
            added[added_count++] = gf_bytes_of(options[option].word);
            added[added_count++] = gf_bytes_of(defaults->values[option]);
        }
    }
    if (added_count == 0)
        return false;
    if (is_add)
        added[added_count++] = GF_BYTES("ITEMS");
    gf_sink_header(sink, '*', count + added_count);
    gf_sink_word(sink, is_add ? GF_BYTES("BF.INSERT") : words[0]);
    gf_sink_words(sink, words + 1, end - 1);
    gf_sink_words(sink, added, added_count);
    gf_sink_words(sink, words + end, count - end);
    sink->end(sink, words[0], words[1]);
    return true;
}
