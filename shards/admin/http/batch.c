/* See batch.h. The number of a command's words is put in front of them when it is known. */
#include "shards/admin/http/batch.h"

#include "core/error.h"
#include "core/text.h"
#include "shards/cluster/transport/resp.h"

static bool has_room(struct gf_http_batch *batch, size_t size)
{
    if (!batch->has_failed && gf_buf_try_reserve(&batch->bytes, size) != GF_OK)
        batch->has_failed = true;
    return !batch->has_failed;
}

/* Adds a word that the caller fills in. Returns its place, or NULL. */
static char *word_reserve(struct gf_http_batch *batch, size_t size)
{
    struct gf_buf *bytes = &batch->bytes;
    char *word;

    batch->words_count++;
    if (!has_room(batch, size + 2 * GF_RESP_HEADER_SIZE_MAX))
        return NULL;
    bytes->size += gf_resp_format_header(bytes->data + bytes->size, '$', size).size;
    word = bytes->data + bytes->size;
    bytes->size += size;
    gf_buf_add(bytes, GF_BYTES("\r\n"));
    return word;
}

void gf_http_batch_add_word(struct gf_http_batch *batch, struct gf_bytes word)
{
    char *to = word_reserve(batch, word.size);

    if (to && word.size > 0)
        memcpy(to, word.data, word.size);
}

void gf_http_batch_add_json(struct gf_http_batch *batch, const struct gf_json_reader *reader)
{
    char *to = word_reserve(batch, reader->size);

    if (to)
        gf_json_read_copy(reader, to);
}

void gf_http_batch_add_words(struct gf_http_batch *batch, const char *line)
{
    for (struct gf_bytes rest = gf_bytes_of(line); rest.size > 0;)
        gf_http_batch_add_word(batch, gf_text_cut(&rest, ' '));
}

struct gf_bytes gf_http_batch_word(const struct gf_http_batch *batch, uint32_t index)
{
    struct gf_bytes rest = gf_text_skip(gf_buf_bytes(&batch->bytes), batch->whole_size);

    while (index-- > 0)
        gf_resp_next(&rest);
    return gf_resp_next_text(&rest);
}

void gf_http_batch_end_command(struct gf_http_batch *batch)
{
    char header[GF_RESP_HEADER_SIZE_MAX];
    size_t size = gf_resp_format_header(header, '*', batch->words_count).size;

    GF_ASSERT(batch->words_count > 0);
    if (has_room(batch, size)) {
        char *words = batch->bytes.data + batch->whole_size;

        memmove(words + size, words, batch->bytes.size - batch->whole_size);
        memcpy(words, header, size);
        batch->bytes.size += size;
    }
    batch->whole_size = batch->bytes.size;
    batch->words_count = 0;
    batch->count++;
}

void gf_http_batch_add_command(struct gf_http_batch *batch, const char *line)
{
    gf_http_batch_add_words(batch, line);
    gf_http_batch_end_command(batch);
}
