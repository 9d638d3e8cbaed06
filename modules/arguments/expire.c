/* Expiry times in arguments: the arithmetic, and the error for a time out of range. */
#include "modules/arguments/expire.h"

#include "modules/registry.h"

bool gf_expire_when(int64_t time, int64_t unit_ms, uint64_t base_ms, int64_t *ret_when_ms)
{
    int64_t when_ms;

    if (__builtin_mul_overflow(time, unit_ms, &when_ms))
        return false;
    if (__builtin_add_overflow(when_ms, (int64_t)base_ms, &when_ms))
        return false;
    *ret_when_ms = when_ms;
    return true;
}

void gf_expire_reply_invalid(struct gf_exec *x)
{
    char text[64];
    uint32_t row_id = gf_registry_row_id(x->registry, x->command);
    struct gf_bytes name = {
        .data = text,
        .size = gf_registry_row_name(x->registry, row_id, text),
    };

    gf_reply_error_format(x->reply, GF_MSG_INVALID_EXPIRE, name, GF_BYTES(""));
}
