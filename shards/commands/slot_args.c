/* The words of commands about slots. See slot_args.h. */
#include "shards/commands/slot_args.h"

#include <stdarg.h>
#include <stdio.h>

#include "modules/exec.h"

bool gf_slot_args_refuse(struct gf_exec *x, const char *format, ...)
{
    char text[256];
    va_list values;

    va_start(values, format);
    vsnprintf(text, sizeof(text), format, values);
    va_end(values);
    gf_reply_error_format(x->reply, GF_MSG_PROTOCOL, gf_bytes_of(text), GF_BYTES(""));
    return false;
}

bool gf_slot_args_slot(struct gf_exec *x, int *ret_slot)
{
    int64_t slot;

    if (!gf_bytes_parse_i64(gf_args_next(x->args), &slot) || slot < 0 || slot >= GF_SLOTS)
        return gf_slot_args_refuse(x, "Invalid or out of range slot");
    *ret_slot = (int)slot;
    return true;
}

bool gf_slot_args_count(struct gf_exec *x, uint32_t max, const char *complaint, uint32_t *ret_count)
{
    int64_t count;

    if (!gf_bytes_parse_i64(gf_args_next(x->args), &count) || count < 1 || count > max)
        return gf_slot_args_refuse(x, "%s", complaint);
    *ret_count = (uint32_t)count;
    return true;
}
