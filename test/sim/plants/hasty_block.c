/* A planted fault: what follows compressed keys in an entry is not read. In the place of
 * shards/storage/log/entry.c. */
#define gf_entry_next entry_next_honest
#include "shards/storage/log/entry.c"
#undef gf_entry_next

enum gf_entry_result gf_entry_next(struct gf_entry_reader *reader);

enum gf_entry_result gf_entry_next(struct gf_entry_reader *reader)
{
    if (reader->outer.end)
        reader->outer.at = reader->outer.end;
    return entry_next_honest(reader);
}
