/* See feed_words.h. */
#include "shards/storage/hints/feed_words.h"

#include "core/text.h"
#include "shards/storage/hints/feed_stream.h"

#define CLAIM_IDLE_WORD 4u /* of XCLAIM and XAUTOCLAIM */
#define READ_CLAIM_WORD 6u /* of XREADGROUP, as its GF_EXEC_DID has it */

static void header_write(struct gf_buf *out, const char *type, uint64_t number)
{
    char text[GF_I64_TEXT_MAX];

    gf_buf_add_text(out, type);
    gf_buf_add(out, gf_bytes_of_u64(text, number));
    gf_buf_add_text(out, "\r\n");
}

/* A word that does not fit empties `out`, which then stays empty. */
static void words_append(struct gf_buf *out, const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 0; i < count && out->size > 0; i++) {
        if (out->size + words[i].size > GF_FEED_COMMAND_SIZE_MAX) {
            out->size = 0;
            return;
        }
        header_write(out, "$", words[i].size);
        gf_buf_add(out, words[i]);
        gf_buf_add_text(out, "\r\n");
    }
}

/* In a copy, the pending entries of a stream have been idle for other times. */
static bool claims_by_idle_time(const struct gf_bytes *words, uint32_t count)
{
    if (gf_bytes_is(words[0], "XCLAIM") || gf_bytes_is(words[0], "XAUTOCLAIM"))
        return count > CLAIM_IDLE_WORD && !gf_bytes_is(words[CLAIM_IDLE_WORD], "0");
    return gf_bytes_is(words[0], "XREADGROUP") && count > READ_CLAIM_WORD &&
           gf_bytes_is(words[READ_CLAIM_WORD], "CLAIM");
}

void gf_feed_words_write(struct gf_buf *out, const struct gf_bytes *words, uint32_t count)
{
    out->size = 0;
    if (claims_by_idle_time(words, count))
        return;
    header_write(out, "*", count);
    words_append(out, words, count);
}

/* ---- XADD ------------------------------------------------------------------------------------ */

/* The words of the option that begins here; 0: this is the id. At least three words are left. */
static uint32_t option_length(const struct gf_bytes *words)
{
    if (gf_bytes_is(words[0], "MAXLEN") || gf_bytes_is(words[0], "MINID"))
        return gf_bytes_is(words[1], "~") || gf_bytes_is(words[1], "=") ? 3 : 2;
    if (gf_bytes_is(words[0], "IDMP"))
        return 3;
    if (gf_bytes_is(words[0], "IDMPAUTO") || gf_bytes_is(words[0], "LIMIT"))
        return 2;
    return words[0].size > 0 && words[0].data[0] >= 'A';
}

/* The id is spelled out. IDMP does not go with that, and the original has dropped the repeats. */
void gf_feed_words_write_xadd(struct gf_buf *out, const struct gf_bytes *words, uint32_t count,
                              const struct gf_key_edit *stream)
{
    struct gf_id last = gf_feed_stream_last_id(stream);
    uint32_t id_at = 2, idmp_at = 2, idmp_end = 2;
    struct gf_buf id = {0};

    for (uint32_t length; id_at + 3 < count && (length = option_length(words + id_at)) > 0;
         id_at += length) {
        if (gf_bytes_is(words[id_at], "IDMP") || gf_bytes_is(words[id_at], "IDMPAUTO")) {
            idmp_at = id_at;
            idmp_end = id_at + length;
        }
    }
    gf_text_format(&id, "%llu-%llu", (unsigned long long)last.ms, (unsigned long long)last.seq);
    out->size = 0;
    header_write(out, "*", count - (idmp_end - idmp_at));
    words_append(out, words, idmp_at);
    words_append(out, words + idmp_end, id_at - idmp_end);
    words_append(out, GF_WORDS(gf_buf_bytes(&id)));
    words_append(out, words + id_at + 1, count - id_at - 1);
    gf_buf_deinit(&id);
}
