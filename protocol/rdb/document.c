/* See document.h. */
#include "protocol/rdb/document.h"

#include "core/text.h"
#include "protocol/json/reader.h"
#include "protocol/rdb/cbor.h"

#define VERSION_TEXT 3u

static bool is_json(struct gf_bytes text, struct gf_pace *pace)
{
    struct gf_json_reader json = {.rest = text, .pace = pace};
    enum gf_json_token token;

    while ((token = gf_json_read(&json)) > GF_JSON_END)
        gf_pace_step(pace, 1);
    return token == GF_JSON_END;
}

void gf_rdb_document_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct gf_bytes text;

    gf_rdb_field_expect(cursor, GF_RDB_FIELD_STRING);
    text = gf_rdb_read_string(cursor, &reader->block_room);
    if (reader->module_version < VERSION_TEXT)
        gf_rdb_fields_skip(cursor);
    else
        gf_rdb_field_expect(cursor, GF_RDB_FIELD_END);
    if (gf_rdb_ok(cursor) && reader->module_version > VERSION_TEXT) {
        gf_cbor_to_json(cursor, text, &reader->text_room);
        text = gf_buf_bytes(&reader->text_room);
    }
    if (gf_rdb_ok(cursor) && !is_json(text, cursor->pace))
        gf_rdb_fail(cursor, "a document that is no JSON, or is nested too deeply");
    if (gf_rdb_ok(cursor))
        visit(context, &(struct gf_rdb_element){.text = text});
}

void gf_rdb_document_write(struct gf_chain *chain, struct gf_bytes text, struct gf_pace *pace)
{
    gf_rdb_module_write_begin(chain, GF_RDB_JSON_NAME, VERSION_TEXT);
    gf_rdb_field_write_string(chain, text, pace);
    gf_rdb_module_write_end(chain);
}
