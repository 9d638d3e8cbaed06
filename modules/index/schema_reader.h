/* What the readers of FT.CREATE's words share. A function that returns false has written the
 * error. */
#pragma once

#include "modules/index/schema.h"
#include "protocol/args.h"

struct gf_schema_reader {
    struct gf_schema *schema;
    struct gf_args args; /* over the schema's own words, each of which ends in a zero byte */
    char *error;
};

/* The names of the flags, by the number of their bit. */
#define GF_FIELD_FLAGS_COUNT 8u
#define GF_SCHEMA_FLAGS_COUNT 5u
extern const char *const gf_field_flag_names[GF_FIELD_FLAGS_COUNT];
extern const char *const gf_schema_flag_names[GF_SCHEMA_FLAGS_COUNT];

/* These return false. */
bool gf_schema_fail(struct gf_schema_reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
bool gf_schema_fail_memory(struct gf_schema_reader *reader);

/* gf_schema_take - takes the next word if it is one of the names. Returns which, or `count`. */
uint32_t gf_schema_take(struct gf_schema_reader *reader, const char *const *names, uint32_t count);

/* gf_schema_expect - whether `count` words are left for `option`. */
bool gf_schema_expect(struct gf_schema_reader *reader, const char *option, uint32_t count);

/* These read the value of `option`. */
bool gf_schema_read_count(struct gf_schema_reader *reader, const char *option, uint32_t min,
                          uint32_t max, uint32_t *ret_count);
bool gf_schema_read_factor(struct gf_schema_reader *reader, const char *option, double *ret_factor);
bool gf_schema_read_choice(struct gf_schema_reader *reader, const char *option,
                           const char *const *names, uint32_t count, uint32_t *ret_choice);

/* gf_schema_compile - compiles the identifier, if the schema is of JSON. */
bool gf_schema_compile(struct gf_schema_reader *reader, struct gf_locator *locator);

/* gf_schema_read_field - adds one field to the schema. */
bool gf_schema_read_field(struct gf_schema_reader *reader);
