/* JSON through the reader and the writer. */
#pragma once

#include "core/alloc.h"
#include "core/text.h"
#include "protocol/json/reader.h"
#include "protocol/json/writer.h"

static inline void json_copy_string(const struct gf_json_reader *reader,
                                    struct gf_json_writer *json)
{
    char *text = gf_alloc(GF_MEMORY_OTHER, reader->size + 1);

    gf_json_read_copy(reader, text + 1); /* so that a byte too many is outside the block */
    if (reader->expected == GF_JSON_EXPECT_COLON)
        gf_json_write_name(json, (struct gf_bytes){text + 1, reader->size});
    else
        gf_json_write_string(json, (struct gf_bytes){text + 1, reader->size});
    gf_free(GF_MEMORY_OTHER, text);
}

/* json_copy - `out` is empty before. Returns whether the text is JSON. */
static inline bool json_copy(struct gf_bytes text, struct gf_buf *out)
{
    struct gf_json_reader reader = {.rest = text};
    struct gf_json_writer json = {.out = out};
    enum gf_json_token token;

    while ((token = gf_json_read(&reader)) > GF_JSON_END) {
        if (token == GF_JSON_ARRAY_BEGIN || token == GF_JSON_OBJECT_BEGIN)
            gf_json_write_begin(&json, token == GF_JSON_ARRAY_BEGIN ? '[' : '{');
        else if (token == GF_JSON_ARRAY_END || token == GF_JSON_OBJECT_END)
            gf_json_write_end(&json, token == GF_JSON_ARRAY_END ? ']' : '}');
        else if (token == GF_JSON_STRING)
            json_copy_string(&reader, &json);
        else
            gf_json_write_literal(&json, reader.text);
    }
    GF_ASSERT(gf_json_read(&reader) == token);
    return token == GF_JSON_END;
}
