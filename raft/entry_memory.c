/* Keeps large buffers up to a multiple of what was written lately. See entry_memory.h. */
#include "raft/entry_memory.h"

#include "core/reserve.h"

#define SMALL_CAPACITY_MAX (32u << 10)
#define LARGE_CAPACITY_MAX (2u << 20)
#define LARGE_SIZE_MAX (32u << 20) /* of all of them */
#define WRITTEN_FACTOR 2           /* a buffer that doubles may be half empty */

static size_t large_size_of(const struct gf_buf *buffer)
{
    return buffer->capacity > SMALL_CAPACITY_MAX ? buffer->capacity : 0;
}

void gf_entry_memory_use(struct gf_entry_memory *memory, const struct gf_buf *buffer)
{
    GF_ASSERT(memory->large_size >= large_size_of(buffer));
    memory->large_size -= large_size_of(buffer);
}

static bool keeps_too_much(const struct gf_entry_memory *memory, const struct gf_buf *buffer)
{
    if (large_size_of(buffer) == 0)
        return buffer->capacity * memory->groups_count > memory->size_max;
    if (gf_reserve_is_capped()) /* it may have been drawn from the reserve */
        return true;
    return buffer->capacity > LARGE_CAPACITY_MAX || memory->large_size > LARGE_SIZE_MAX ||
           memory->large_size > memory->size_max ||
           memory->large_size > WRITTEN_FACTOR * (memory->written_size + memory->earlier_size);
}

void gf_entry_memory_trim(struct gf_entry_memory *memory, struct gf_buf *buffer)
{
    if (!keeps_too_much(memory, buffer))
        return;
    gf_entry_memory_use(memory, buffer);
    gf_buf_deinit(buffer);
}

void gf_entry_memory_keep(struct gf_entry_memory *memory, struct gf_buf *buffer, size_t size)
{
    memory->written_size += size;
    memory->large_size += large_size_of(buffer);
    gf_entry_memory_trim(memory, buffer);
}

void gf_entry_memory_tick(struct gf_entry_memory *memory)
{
    memory->earlier_size = memory->written_size;
    memory->written_size = 0;
}
