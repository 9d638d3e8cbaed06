/* Taking text apart, and formatting it into a buffer. */
#pragma once

#include "core/buf.h"

/* gf_text_skip - without its first `size` bytes, which it has. */
static inline struct gf_bytes gf_text_skip(struct gf_bytes text, size_t size)
{
    return (struct gf_bytes){.data = text.data + size, .size = text.size - size};
}

/* gf_text_head - its first `size` bytes, or all of it. */
static inline struct gf_bytes gf_text_head(struct gf_bytes text, size_t size)
{
    return (struct gf_bytes){.data = text.data, .size = text.size < size ? text.size : size};
}

static inline struct gf_bytes gf_buf_bytes(const struct gf_buf *buf)
{
    return (struct gf_bytes){.data = buf->data ? buf->data : "", .size = buf->size};
}

/* gf_text_take - takes `prefix` off the text, if that begins with it in any case. */
bool gf_text_take(struct gf_bytes *text, const char *prefix);

/* gf_text_cut - takes all up to the next separator off `rest`, and the separator too. */
struct gf_bytes gf_text_cut(struct gf_bytes *rest, char separator);

/* gf_text_has_any - one of the bytes of `set` is in the text. */
bool gf_text_has_any(struct gf_bytes text, struct gf_bytes set);

/* gf_text_hex_value - of a digit in either case: 0 .. 15; or -1. */
int gf_text_hex_value(char digit);

/* gf_text_copy - the caller frees it, as GF_MEMORY_OTHER. */
char *gf_text_copy(const char *text);

/* gf_text_format - appends, like gf_buf_add. */
void gf_text_format(struct gf_buf *buf, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
