/* The room of an entry holds the array of its words, then the copies of the short ones. */
#include "protocol/rdb/entry.h"

#include "core/error.h"

bool gf_rdb_entry_begin(struct gf_rdb_entry *entry, struct gf_rdb_id id, uint32_t count)
{
    entry->room.size = 0;
    if (gf_buf_try_reserve(&entry->room, count * GF_RDB_ENTRY_WORD_SIZE) != GF_OK)
        return false;
    entry->room.size = count * sizeof(struct gf_bytes);
    entry->words = (struct gf_bytes *)entry->room.data;
    entry->count = 0;
    entry->id = id;
    return true;
}

void gf_rdb_entry_add(struct gf_rdb_entry *entry, struct gf_bytes word)
{
    if (word.size <= GF_I64_TEXT_MAX) {
        gf_buf_add(&entry->room, word); /* reserved: the room does not move */
        word.data = entry->room.data + entry->room.size - word.size;
    }
    entry->words[entry->count++] = word;
}

void gf_rdb_entry_deinit(struct gf_rdb_entry *entry)
{
    gf_buf_deinit(&entry->room);
}
