/* It lists what is old, so that no new type can be forgotten. See payload_age.h. */
#include "modules/keys/payload_age.h"

#include <string.h>

#include "modules/keyspace/payload.h"
#include "modules/sets/sets.h"
#include "protocol/rdb/bloom.h"
#include "protocol/rdb/document.h"
#include "protocol/rdb/format.h"
#include "protocol/rdb/module.h"
#include "protocol/rdb/trie.h"

static bool module_is_later(struct gf_rdb_cursor *cursor)
{
    char name[GF_RDB_MODULE_NAME_SIZE];

    gf_rdb_module_name(gf_rdb_read_length(cursor), name);
    return strcmp(name, GF_RDB_JSON_NAME) != 0 && strcmp(name, GF_RDB_BLOOM_NAME) != 0 &&
           strcmp(name, GF_RDB_TRIE_NAME) != 0;
}

bool gf_payload_is_later(struct gf_bytes payload)
{
    struct gf_rdb_cursor cursor;
    uint64_t type;

    gf_rdb_cursor_init(&cursor, payload);
    type = gf_rdb_read_number(&cursor, 1);
    if (gf_payload_is_own(payload))
        return type >= GF_TYPE_SERIES || gf_set_payload_expires(payload);
    /* The high byte of an RDB version is 0. Other bytes are no payload, and RESTORE says so. */
    if (payload.size <= GF_PAYLOAD_FOOTER_SIZE ||
        payload.data[payload.size - GF_PAYLOAD_FOOTER_SIZE + 1] != 0)
        return false;
    return type == GF_RDB_MODULE_2 ? module_is_later(&cursor) : type > GF_RDB_STREAM_5;
}
