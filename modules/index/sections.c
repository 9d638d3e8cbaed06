/* Writing sections. */
#include "modules/index/sections.h"

#include "core/error.h"

#define LONG_HEAD_SIZE (1 + sizeof(uint32_t))
#define KEPT_SIZE_MAX (16u << 10)

char *gf_section_extend(struct gf_buf *buf, size_t size, struct gf_budget *budget)
{
    if (!gf_budget_take(budget, size))
        return NULL;
    if (gf_buf_try_reserve(buf, size) != GF_OK) {
        gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
        return NULL;
    }
    buf->size += size;
    return buf->data + buf->size - size;
}

bool gf_section_append(struct gf_buf *buf, struct gf_bytes bytes, struct gf_budget *budget)
{
    char *room = bytes.size > 0 ? gf_section_extend(buf, bytes.size, budget) : NULL;

    if (room)
        gf_pace_copy(budget->pace, room, bytes);
    return gf_budget_is_open(budget);
}

size_t gf_section_begin(struct gf_buf *buf, struct gf_budget *budget)
{
    size_t begin = buf->size;

    gf_section_extend(buf, LONG_HEAD_SIZE, budget);
    return begin;
}

bool gf_section_end(struct gf_buf *buf, size_t begin, struct gf_budget *budget)
{
    uint32_t size = (uint32_t)(buf->size - begin - LONG_HEAD_SIZE);

    if (!gf_budget_is_open(budget)) {
        buf->size = begin;
        return false;
    }
    if (size < GF_SECTION_LONG) {
        buf->data[begin] = (char)size;
        memmove(buf->data + begin + 1, buf->data + begin + LONG_HEAD_SIZE, size);
        buf->size -= sizeof(size);
    } else {
        buf->data[begin] = (char)GF_SECTION_LONG;
        memcpy(buf->data + begin + 1, &size, sizeof(size));
    }
    return true;
}

bool gf_section_add(struct gf_buf *buf, struct gf_bytes bytes, struct gf_budget *budget)
{
    size_t begin = gf_section_begin(buf, budget);

    gf_section_append(buf, bytes, budget);
    return gf_section_end(buf, begin, budget);
}

void gf_sections_reset(struct gf_buf *buf)
{
    if (buf->capacity > KEPT_SIZE_MAX)
        gf_buf_deinit(buf);
    buf->size = 0;
}
