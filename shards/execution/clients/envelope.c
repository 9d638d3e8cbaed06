/* Writes and checks the heads of envelopes. See envelope.h. */
#include "shards/execution/clients/envelope.h"

#include <endian.h>
#include <string.h>

void gf_envelope_write_head(const struct gf_envelope *envelope,
                            char ret_head[GF_ENVELOPE_HEAD_SIZE])
{
    uint64_t numbers[] = {htole64(envelope->answered), htole64(envelope->size)};

    ret_head[0] = (char)envelope->kind;
    ret_head[1] = (char)envelope->state;
    memcpy(ret_head + 2, numbers, sizeof(numbers));
}

static bool read_head(struct gf_envelope_reader *reader, uint64_t sent)
{
    struct gf_envelope *envelope = &reader->envelope;
    uint64_t answered_before = envelope->answered;
    uint64_t numbers[2];

    memcpy(numbers, reader->head + 2, sizeof(numbers));
    *envelope = (struct gf_envelope){
        .kind = (uint8_t)reader->head[0],
        .state = (uint8_t)reader->head[1],
        .answered = le64toh(numbers[0]),
        .size = le64toh(numbers[1]),
    };
    reader->left = envelope->size;
    if (envelope->state > GF_STATES_ALL || envelope->answered < answered_before ||
        envelope->answered > sent)
        return false;
    return envelope->kind == GF_ENVELOPE_REPLIES ||
           (envelope->kind == GF_ENVELOPE_SESSION && envelope->size <= GF_ENVELOPE_SESSION_MAX);
}

static struct gf_bytes take(struct gf_bytes *input, uint64_t max)
{
    struct gf_bytes taken = {.data = input->data, .size = input->size < max ? input->size : max};

    input->data += taken.size;
    input->size -= taken.size;
    return taken;
}

enum gf_envelope_result gf_envelope_read(struct gf_envelope_reader *reader, struct gf_bytes *input,
                                         uint64_t sent, struct gf_bytes *ret_piece)
{
    *ret_piece = GF_BYTES("");
    if (reader->head_size < GF_ENVELOPE_HEAD_SIZE) {
        struct gf_bytes more = take(input, GF_ENVELOPE_HEAD_SIZE - reader->head_size);

        memcpy(reader->head + reader->head_size, more.data, more.size);
        reader->head_size += (uint32_t)more.size;
        if (reader->head_size < GF_ENVELOPE_HEAD_SIZE)
            return GF_ENVELOPE_MORE;
        if (!read_head(reader, sent))
            return GF_ENVELOPE_BAD;
    }
    *ret_piece = take(input, reader->left);
    reader->left -= ret_piece->size;
    if (reader->left > 0)
        return GF_ENVELOPE_MORE;
    reader->head_size = 0;
    return GF_ENVELOPE_END;
}
