/* Strings of bytes one after the other, each behind its size. Extracts and records are made so.
 *
 * A size is one byte; or 255 and four more. Writers end their budget if memory is short.
 */
#pragma once

#include "core/text.h"
#include "modules/budget.h"

#define GF_SECTION_LONG 255u

/* gf_section_next - reads the section at `*at`, and moves past it. */
static inline struct gf_bytes gf_section_next(const char **at)
{
    uint32_t size = (uint8_t) * *at;
    const char *data = *at + 1;

    if (size == GF_SECTION_LONG) {
        memcpy(&size, data, sizeof(size));
        data += sizeof(size);
    }
    *at = data + size;
    return (struct gf_bytes){.data = data, .size = size};
}

/* gf_section_extend - adds `size` > 0 bytes, taken from the budget. Returns them, or NULL. */
char *gf_section_extend(struct gf_buf *buf, size_t size, struct gf_budget *budget);
bool gf_section_append(struct gf_buf *buf, struct gf_bytes bytes, struct gf_budget *budget);

/* What is appended between these two is a section. Sections may nest. If the budget has ended,
 * gf_section_end takes the section away again. */
size_t gf_section_begin(struct gf_buf *buf, struct gf_budget *budget);
bool gf_section_end(struct gf_buf *buf, size_t begin, struct gf_budget *budget);

/* gf_section_add - a whole section. */
bool gf_section_add(struct gf_buf *buf, struct gf_bytes bytes, struct gf_budget *budget);

/* gf_sections_reset - empties the buffer, and frees it if it is large. */
void gf_sections_reset(struct gf_buf *buf);
