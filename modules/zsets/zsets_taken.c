/* Pairs as the texts of a subcall's answer. See zsets_taken.h. */
#include "modules/zsets/zsets_taken.h"

#include "core/alloc.h"
#include "modules/zsets/zsets.h"

bool gf_zset_fetch_end(struct gf_exec *x, struct gf_bytes key, uint64_t count, bool highest,
                       struct gf_subcall_answer *pairs)
{
    char text[GF_I64_TEXT_MAX];
    const struct gf_bytes words[] = {GF_BYTES("ZRANGE"),     key,
                                     GF_BYTES("0"),          gf_bytes_of_u64(text, count - 1),
                                     GF_BYTES("WITHSCORES"), GF_BYTES("REV")};

    return gf_subcall_fetch(x, words, (uint32_t)GF_COUNT(words) - !highest, pairs);
}

bool gf_zset_write_members(struct gf_exec *x, const char *name, struct gf_bytes key,
                           const struct gf_subcall_answer *pairs)
{
    uint32_t count = pairs->count / 2;
    struct gf_bytes *words = gf_subcall_words(x, name, key, count);
    bool is_done;

    if (!words)
        return false;
    for (size_t i = 0; i < count; i++)
        words[2 + i] = pairs->texts[2 * i];
    is_done = gf_subcall_write(x, words, 2 + count);
    gf_free(GF_MEMORY_OTHER, words);
    return is_done;
}

double gf_zset_score_of(const struct gf_subcall_answer *pairs, uint32_t index)
{
    double score = 0;

    (void)gf_bytes_parse_double(pairs->texts[2 * (size_t)index + 1], &score);
    return score;
}

void gf_zset_reply_taken(struct gf_exec *x, const struct gf_subcall_answer *pairs)
{
    gf_reply_array(x->reply, pairs->count / 2);
    for (uint32_t i = 0; i < pairs->count / 2; i++) {
        struct gf_order_pair pair = {gf_zset_score_of(pairs, i), pairs->texts[2 * (size_t)i]};

        gf_zset_reply_pair(x->reply, &pair, true, true);
        gf_exec_pause(x, 2);
    }
}
