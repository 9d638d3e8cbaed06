/* See text.h. */
#include "core/text.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/error.h"

bool gf_text_take(struct gf_bytes *text, const char *prefix)
{
    if (!gf_bytes_is(gf_text_head(*text, strlen(prefix)), prefix))
        return false;
    *text = gf_text_skip(*text, strlen(prefix));
    return true;
}

struct gf_bytes gf_text_cut(struct gf_bytes *rest, char separator)
{
    const char *end = rest->size > 0 ? memchr(rest->data, separator, rest->size) : NULL;
    struct gf_bytes first = gf_text_head(*rest, end ? (size_t)(end - rest->data) : rest->size);

    *rest = end ? gf_text_skip(*rest, first.size + 1) : GF_BYTES("");
    return first;
}

bool gf_text_has_any(struct gf_bytes text, struct gf_bytes set)
{
    for (size_t i = 0; i < set.size && text.size > 0; i++) {
        if (memchr(text.data, set.data[i], text.size))
            return true;
    }
    return false;
}

int gf_text_hex_value(char digit)
{
    if (digit >= '0' && digit <= '9')
        return digit - '0';
    if (digit >= 'a' && digit <= 'f')
        return digit - 'a' + 10;
    if (digit >= 'A' && digit <= 'F')
        return digit - 'A' + 10;
    return -1;
}

char *gf_text_copy(const char *text)
{
    size_t size = strlen(text) + 1;

    return memcpy(gf_alloc(GF_MEMORY_OTHER, size), text, size);
}

void gf_text_format(struct gf_buf *buf, const char *format, ...)
{
    va_list arguments;
    size_t size;
    int error;

    va_start(arguments, format);
    size = (size_t)vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    error = gf_buf_reserve(buf, size + 1);
    GF_ASSERT(error == GF_OK);
    va_start(arguments, format);
    buf->size += (size_t)vsnprintf(buf->data + buf->size, size + 1, format, arguments);
    va_end(arguments);
}
