/* The values of FT.CREATE's options, and their errors. */
#include "modules/index/schema_reader.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>

#define NO_NUMBER "Could not convert argument to expected type"
#define OUT_OF_BOUNDS "Value is outside acceptable bounds"

bool gf_schema_fail(struct gf_schema_reader *reader, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(reader->error, GF_SCHEMA_ERROR_SIZE, format, arguments);
    va_end(arguments);
    return false;
}

bool gf_schema_fail_memory(struct gf_schema_reader *reader)
{
    return gf_schema_fail(reader, "%s", gf_message_text(GF_MSG_OOM));
}

static bool fail_value(struct gf_schema_reader *reader, const char *option, const char *why)
{
    return gf_schema_fail(reader, "Bad arguments for %s: %s", option, why);
}

uint32_t gf_schema_take(struct gf_schema_reader *reader, const char *const *names, uint32_t count)
{
    uint32_t at = 0;

    while (at < count && !gf_args_skip_if(&reader->args, names[at]))
        at++;
    return at;
}

bool gf_schema_expect(struct gf_schema_reader *reader, const char *option, uint32_t count)
{
    return gf_args_left(&reader->args) >= count ||
           fail_value(reader, option, "Expected an argument, but none provided");
}

bool gf_schema_read_count(struct gf_schema_reader *reader, const char *option, uint32_t min,
                          uint32_t max, uint32_t *ret_count)
{
    int64_t number;

    if (!gf_schema_expect(reader, option, 1))
        return false;
    if (!gf_bytes_parse_i64(gf_args_next(&reader->args), &number))
        return fail_value(reader, option, NO_NUMBER);
    if (number < min || number > max)
        return fail_value(reader, option, OUT_OF_BOUNDS);
    *ret_count = (uint32_t)number;
    return true;
}

bool gf_schema_read_factor(struct gf_schema_reader *reader, const char *option, double *ret_factor)
{
    if (!gf_schema_expect(reader, option, 1))
        return false;
    if (!gf_bytes_parse_double(gf_args_next(&reader->args), ret_factor))
        return fail_value(reader, option, NO_NUMBER);
    return (*ret_factor >= 0 && isfinite(*ret_factor)) || fail_value(reader, option, OUT_OF_BOUNDS);
}

bool gf_schema_read_choice(struct gf_schema_reader *reader, const char *option,
                           const char *const *names, uint32_t count, uint32_t *ret_choice)
{
    if (!gf_schema_expect(reader, option, 1))
        return false;
    *ret_choice = gf_schema_take(reader, names, count);
    return *ret_choice < count || fail_value(reader, option, "Unknown argument");
}

bool gf_schema_compile(struct gf_schema_reader *reader, struct gf_locator *locator)
{
    if (!reader->schema->is_json || gf_jsonpath_compile(&locator->path, locator->identifier))
        return true;
    if (!locator->path.mistake)
        return gf_schema_fail_memory(reader);
    return gf_schema_fail(reader, "Invalid JSONPath '%.100s': %s", locator->identifier.data,
                          locator->path.mistake);
}
