/* Writing an RDB file's numbers and texts. */
#include "protocol/rdb/writer.h"

#include <stdio.h>
#include <string.h>

#include "core/assert.h"
#include "protocol/rdb/format.h"

/* Above these a length takes more bytes (protocol/rdb/cursor.h has the forms). */
#define LENGTH_1_MAX 0x3f
#define LENGTH_2_MAX 0x3fff

void gf_rdb_write_header(struct gf_chain *chain)
{
    char text[GF_RDB_HEADER_SIZE + 1];

    snprintf(text, sizeof(text), "%s%04d", GF_RDB_MAGIC, GF_RDB_VERSION_WRITTEN);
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

void gf_rdb_write_string(struct gf_chain *chain, struct gf_bytes text)
{
    gf_rdb_write_length(chain, text.size);
    gf_chain_append(chain, text);
}

void gf_rdb_write_double(struct gf_chain *chain, double number)
{
    uint64_t bits;

    memcpy(&bits, &number, sizeof(bits));
    gf_rdb_write_number(chain, bits, sizeof(bits));
}
