/* A name and its value, as two elements of a map or of a flat array. */
#pragma once

#include "protocol/reply.h"

static inline void gf_reply_field_text(struct gf_reply *reply, const char *name, const char *text)
{
    gf_reply_bulk_text(reply, name);
    gf_reply_bulk_text(reply, text);
}

static inline void gf_reply_field_int(struct gf_reply *reply, const char *name, int64_t value)
{
    gf_reply_bulk_text(reply, name);
    gf_reply_int(reply, value);
}
