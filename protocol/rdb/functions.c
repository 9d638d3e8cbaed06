/* The records of function libraries, written and read. */
#include "protocol/rdb/functions.h"

#include "protocol/rdb/writer.h"

void gf_rdb_function_write(struct gf_chain *chain, struct gf_bytes text)
{
    gf_rdb_write_number(chain, GF_RDB_FUNCTION, 1);
    gf_rdb_write_string(chain, text);
}

bool gf_rdb_functions_next(struct gf_rdb_reader *reader)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;

    if (cursor->at == cursor->end)
        return false;
    reader->type = (enum gf_rdb_type)gf_rdb_read_number(cursor, 1);
    if ((int)reader->type != GF_RDB_FUNCTION)
        gf_rdb_fail(cursor, "a record that is not a function library");
    reader->library = gf_rdb_read_string(cursor, &reader->text_room);
    return gf_rdb_ok(cursor);
}
