/* The footer of a payload, written and checked. */
#include "protocol/rdb/payload.h"

#include "protocol/rdb/crc64.h"
#include "protocol/rdb/writer.h"

#define VERSION_SIZE 2
#define FOOTER_SIZE (VERSION_SIZE + GF_RDB_CHECKSUM_SIZE)

void gf_rdb_payload_seal(struct gf_chain *chain, uint32_t version, struct gf_pace *pace)
{
    uint64_t crc = 0;

    gf_rdb_write_number(chain, version, VERSION_SIZE);
    gf_chain_seal(chain);
    for (const struct gf_chunk *chunk = chain->first; chunk != NULL; chunk = chunk->next)
        crc = gf_rdb_crc64(crc, (struct gf_bytes){.data = chunk->data, .size = chunk->used}, pace);
    gf_rdb_write_number(chain, crc, GF_RDB_CHECKSUM_SIZE);
}

bool gf_rdb_payload_verify(struct gf_rdb_reader *reader, struct gf_bytes payload,
                           struct gf_pace *pace)
{
    struct gf_rdb_cursor whole;
    struct gf_bytes value;
    uint32_t version;

    if (payload.size < FOOTER_SIZE)
        return false;
    gf_rdb_cursor_init(&whole, payload);
    value = gf_rdb_read_raw(&whole, payload.size - FOOTER_SIZE);
    version = (uint32_t)gf_rdb_read_number(&whole, VERSION_SIZE);
    payload.size -= GF_RDB_CHECKSUM_SIZE;
    if (gf_rdb_read_number(&whole, GF_RDB_CHECKSUM_SIZE) != gf_rdb_crc64(0, payload, pace))
        return false;
    *reader =
        (struct gf_rdb_reader){.version = version, .is_valkey = version >= GF_RDB_VERSION_VALKEY};
    gf_rdb_cursor_init(&reader->cursor, value);
    reader->cursor.pace = pace;
    return true;
}

bool gf_rdb_payload_open(struct gf_rdb_reader *reader, struct gf_bytes payload,
                         struct gf_pace *pace)
{
    if (!gf_rdb_payload_verify(reader, payload, pace))
        return false;
    reader->type = (enum gf_rdb_type)gf_rdb_read_number(&reader->cursor, 1);
    gf_rdb_module_peek(reader);
    return true;
}
