/* The tokens of JSON. */
#pragma once

enum gf_json_token {
    GF_JSON_INVALID,
    GF_JSON_END,
    GF_JSON_COLON,
    GF_JSON_COMMA,
    GF_JSON_OBJECT_BEGIN,
    GF_JSON_OBJECT_END,
    GF_JSON_ARRAY_BEGIN,
    GF_JSON_ARRAY_END,
    /* From here on, a token is a whole value. */
    GF_JSON_STRING,
    GF_JSON_NUMBER,
    GF_JSON_BOOLEAN,
    GF_JSON_NULL,
};
