/* See trie.h. */
#include "protocol/rdb/trie.h"

#include <float.h>
#include <math.h>

#include "core/text.h"
#include "protocol/rdb/writer.h"

#define VERSION_PAYLOADS 1u
#define VERSION_DOCUMENTS 2u
#define TEXT_LENGTH_MAX 255u
#define TEXT_SIZE_MAX 512u
#define ZERO_SCORE FLT_TRUE_MIN /* stands for 0, with which RediSearch would drop a suggestion */
#define SUGGESTION_STEPS 4u

uint32_t gf_trie_length(struct gf_bytes text)
{
    uint32_t length = 0;

    for (size_t i = 0; i < text.size; i++)
        length += (text.data[i] & 0xc0) != 0x80;
    return length;
}

bool gf_trie_text_fits(struct gf_bytes text)
{
    return text.size > 0 && text.size <= TEXT_SIZE_MAX && gf_trie_length(text) <= TEXT_LENGTH_MAX;
}

static struct gf_bytes terminated_read(struct gf_rdb_cursor *cursor, struct gf_buf *room)
{
    struct gf_bytes text;

    gf_rdb_field_expect(cursor, GF_RDB_FIELD_STRING);
    text = gf_rdb_read_string(cursor, room);
    return text.size > 0 ? gf_text_head(text, text.size - 1) : text;
}

static struct gf_rdb_element suggestion_read(struct gf_rdb_reader *reader)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct gf_rdb_element suggestion = {.text = terminated_read(cursor, &reader->text_room),
                                        .value = GF_BYTES("")};
    double score = gf_rdb_field_read_double(cursor);

    suggestion.score = score == ZERO_SCORE ? 0 : score;
    if (reader->module_version >= VERSION_PAYLOADS)
        suggestion.value = terminated_read(cursor, &reader->block_room);
    if (reader->module_version >= VERSION_DOCUMENTS)
        (void)gf_rdb_field_read_unsigned(cursor);
    if (!gf_trie_text_fits(suggestion.text) || isnan(score))
        gf_rdb_fail(cursor, "a suggestion that is empty, too long, or without a score");
    if (suggestion.value.size > GF_TRIE_PAYLOAD_SIZE_MAX)
        gf_rdb_fail(cursor, "a suggestion with a payload above 1 MB");
    return suggestion;
}

void gf_rdb_trie_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;

    for (uint64_t left = gf_rdb_field_read_unsigned(cursor); left > 0; left--) {
        struct gf_rdb_element suggestion = suggestion_read(reader);

        if (!gf_rdb_ok(cursor))
            return;
        visit(context, &suggestion);
    }
    gf_rdb_field_expect(cursor, GF_RDB_FIELD_END);
}

void gf_rdb_trie_write_head(struct gf_chain *chain, uint64_t count)
{
    gf_rdb_module_write_begin(chain, GF_RDB_TRIE_NAME, VERSION_PAYLOADS);
    gf_rdb_field_write_unsigned(chain, count);
}

static void terminated_write(struct gf_chain *chain, struct gf_bytes text, struct gf_pace *pace)
{
    gf_rdb_write_length(chain, GF_RDB_FIELD_STRING);
    gf_rdb_write_length(chain, text.size + 1);
    gf_pace_append(pace, chain, text);
    gf_rdb_write_number(chain, 0, 1);
}

void gf_rdb_trie_write(struct gf_chain *chain, const struct gf_rdb_element *suggestion,
                       struct gf_pace *pace)
{
    terminated_write(chain, suggestion->text, pace);
    gf_rdb_field_write_double(chain, suggestion->score == 0 ? ZERO_SCORE : suggestion->score);
    terminated_write(chain, suggestion->value, pace);
    gf_pace_step(pace, SUGGESTION_STEPS + (uint32_t)(suggestion->value.size / GF_PACE_STEP_SIZE));
}
