/* The numbers of cjson.decode. As in Redis, they are those of strtod, and not those of JSON. */
#pragma once

#include "modules/lualibs/meter.h"
#include "protocol/json/reader.h"

struct gf_json_numbers {
    struct gf_json_dialect dialect;
    struct gf_meter *meter;
    bool is_lenient;     /* also accepts +1, 01, 0x1, inf and nan */
    double value;        /* of the last number */
    const char *mistake; /* NULL until one is refused */
};

/* gf_json_number_scan - for `dialect` above. A zero byte follows `rest`, as in all Lua strings. */
size_t gf_json_number_scan(struct gf_json_dialect *dialect, struct gf_bytes rest);
