/* The messages of loader.h. */
#include "shards/base/settings/loader.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define MESSAGE_SIZE 512

void gf_loader_deinit(struct gf_loader *loader)
{
    gf_buf_deinit(&loader->named);
    gf_buf_deinit(&loader->passwords);
    gf_buf_deinit(&loader->user_hash);
    gf_buf_deinit(&loader->mistakes);
    gf_buf_deinit(&loader->warnings);
}

void gf_loader_note_named(struct gf_loader *loader, const struct gf_option *row)
{
    if (!gf_loader_has_named(loader, row))
        gf_buf_add(&loader->named, (struct gf_bytes){(const char *)&row, sizeof(void *)});
}

bool gf_loader_has_named(const struct gf_loader *loader, const struct gf_option *row)
{
    for (size_t at = 0; at < loader->named.size; at += sizeof(void *)) {
        if (memcmp(loader->named.data + at, &row, sizeof(void *)) == 0)
            return true;
    }
    return false;
}

static __attribute__((format(printf, 3, 0))) void
message_add(const struct gf_loader *loader, struct gf_buf *lines, const char *format, va_list args)
{
    char text[MESSAGE_SIZE] = "";

    if (loader->line > 0)
        snprintf(text, sizeof(text), "%s line %u: ", loader->source, loader->line);
    else if (loader->source)
        snprintf(text, sizeof(text), "environment %.*s: ", (int)strcspn(loader->source, "="),
                 loader->source);
    gf_buf_add_text(lines, lines->size > 0 ? "\n" : "");
    gf_buf_add_text(lines, text);
    vsnprintf(text, sizeof(text), format, args);
    gf_buf_add_text(lines, text);
}

void gf_loader_complain(struct gf_loader *loader, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    message_add(loader, &loader->mistakes, format, args);
    va_end(args);
}

void gf_loader_warn(struct gf_loader *loader, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    message_add(loader, &loader->warnings, format, args);
    va_end(args);
}
