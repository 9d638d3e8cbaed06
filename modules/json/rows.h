/* The parts that the rows of JSON commands share. */
#pragma once

#include "modules/json/call.h"

/* GF_JSON_COMMAND - defines json_NAME, for a row's `run`, from NAME_body. */
#define GF_JSON_COMMAND(name)                                                                      \
    static void json_##name(struct gf_exec *x)                                                     \
    {                                                                                              \
        gf_json_run(x, name##_body);                                                               \
    }

/* A write also reads: the filters of its path can tell what the document holds. */
#define GF_JSON_KEY_WRITTEN (GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE)

/* clang-format off */
#define GF_JSON_ROW(flags_, key_flags_)                                          \
    .flags = (flags_) | GF_SLICED, .key_first = 1, .key_last = 1, .key_step = 1, \
    .key_flags = (key_flags_), .group = "json", .complexity = "O(N) in the size of the document"
#define GF_JSON_READS GF_JSON_ROW(GF_READ, GF_KEY_RO | GF_KEY_ACCESS)
#define GF_JSON_WRITES(flags_) GF_JSON_ROW(GF_WRITE | (flags_), GF_JSON_KEY_WRITTEN)

#define GF_JSON_ARG_KEY {.name = "key", .type = GF_ARG_KEY}
#define GF_JSON_ARG(name_, flags_) {.name = (name_), .type = GF_ARG_STRING, .flags = (flags_)}
#define GF_JSON_ARGS_KEY_PATH GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", GF_ARG_OPTIONAL))
/* clang-format on */
