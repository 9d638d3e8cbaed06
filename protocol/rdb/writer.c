/* Writing an RDB file's numbers and texts. */
#include "protocol/rdb/writer.h"

#include <math.h>
#include <stdio.h>

#include "core/assert.h"
#include "protocol/rdb/format.h"

/* Above these a length takes more bytes (protocol/rdb/cursor.h has the forms). */
#define LENGTH_1_MAX 0x3f
#define LENGTH_2_MAX 0x3fff
#define TEXT_IS_NUMBER 0xc0 /* plus 0, 1 or 2: of 1, 2 or 4 bytes */

void gf_rdb_write_header(struct gf_chain *chain, uint32_t version)
{
    char text[sizeof(GF_RDB_MAGIC_VALKEY) + GF_I64_TEXT_MAX];

    GF_ASSERT(version < 1000);
    if (version < GF_RDB_VERSION_VALKEY)
        snprintf(text, sizeof(text), "%s%04u", GF_RDB_MAGIC, version);
    else
        snprintf(text, sizeof(text), "%s%03u", GF_RDB_MAGIC_VALKEY, version);
    gf_chain_append(chain, gf_bytes_of(text));
}

void gf_rdb_write_number(struct gf_chain *chain, uint64_t number, uint32_t size)
{
    char *bytes = gf_chain_reserve(chain, sizeof(number));

    GF_ASSERT(size <= sizeof(number));
    for (uint32_t i = 0; i < size; i++)
        bytes[i] = (char)(number >> 8 * i);
    gf_chain_commit(chain, size);
}

void gf_rdb_write_number_high(struct gf_chain *chain, uint64_t number, uint32_t size)
{
    gf_rdb_write_number(chain, __builtin_bswap64(number << (64 - 8 * size)), size);
}

void gf_rdb_write_length(struct gf_chain *chain, uint64_t length)
{
    if (length <= LENGTH_1_MAX) {
        gf_rdb_write_number(chain, length, 1);
    } else if (length <= LENGTH_2_MAX) {
        gf_rdb_write_number_high(chain, length | 0x4000, 2);
    } else if (length <= UINT32_MAX) {
        gf_rdb_write_number(chain, 0x80, 1);
        gf_rdb_write_number_high(chain, length, 4);
    } else {
        gf_rdb_write_number(chain, 0x81, 1);
        gf_rdb_write_number_high(chain, length, 8);
    }
}

void gf_rdb_write_string_paced(struct gf_chain *chain, struct gf_bytes text, struct gf_pace *pace)
{
    int64_t number;

    if (gf_bytes_parse_i64(text, &number) && number == (int32_t)number) {
        uint32_t form = number == (int8_t)number ? 0 : number == (int16_t)number ? 1 : 2;

        gf_rdb_write_number(chain, TEXT_IS_NUMBER + form, 1);
        gf_rdb_write_number(chain, (uint64_t)number, 1u << form);
    } else {
        gf_rdb_write_length(chain, text.size);
        gf_pace_append(pace, chain, text);
    }
    gf_pace_step(pace, 1 + (uint32_t)(text.size / GF_PACE_STEP_SIZE));
}

void gf_rdb_write_string(struct gf_chain *chain, struct gf_bytes text)
{
    gf_rdb_write_string_paced(chain, text, NULL);
}

static void score_write(struct gf_chain *chain, double score)
{
    char text[GF_DOUBLE_TEXT_MAX];
    size_t size;

    if (isinf(score)) {
        gf_rdb_write_number(chain, score > 0 ? GF_RDB_SCORE_INFINITY : GF_RDB_SCORE_MINUS_INFINITY,
                            1);
        return;
    }
    size = gf_double_format(text, score);
    gf_rdb_write_number(chain, size, 1);
    gf_chain_append(chain, (struct gf_bytes){.data = text, .size = size});
}

void gf_rdb_collection_count(struct gf_rdb_collection *collection, uint64_t expire_ms)
{
    collection->count++;
    if (expire_ms != 0 && (collection->earliest_ms == 0 || expire_ms < collection->earliest_ms))
        collection->earliest_ms = expire_ms;
}

void gf_rdb_collection_begin(const struct gf_rdb_collection *collection)
{
    if (collection->type == GF_RDB_HASH_EXPIRING)
        gf_rdb_write_number(collection->chain, collection->earliest_ms, 8);
    gf_rdb_write_length(collection->chain, collection->count);
}

void gf_rdb_collection_add(const struct gf_rdb_collection *collection,
                           const struct gf_rdb_element *element)
{
    struct gf_chain *chain = collection->chain;
    enum gf_rdb_type type = collection->type;
    uint64_t expire_ms = element->expire_ms;

    if (type == GF_RDB_HASH_EXPIRING)
        gf_rdb_write_length(chain, expire_ms != 0 ? 1 + expire_ms - collection->earliest_ms : 0);
    gf_rdb_write_string_paced(chain, element->text, collection->pace);
    if (type == GF_RDB_ZSET)
        score_write(chain, element->score);
    else if (type != GF_RDB_LIST && type != GF_RDB_SET)
        gf_rdb_write_string_paced(chain, element->value, collection->pace);
    if (type == GF_RDB_HASH_2)
        gf_rdb_write_number(chain, expire_ms != 0 ? expire_ms : UINT64_MAX, 8);
}
