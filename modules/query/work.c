/* The memory and the error of a query. */
#include "modules/query/work.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/alloc_paced.h"
#include "modules/index/schema.h"

#define BLOCK_SIZE 8000u           /* enough for all of a small query */
#define SMALL_MAX (BLOCK_SIZE / 4) /* a larger allocation gets a block of its own */
#define ARRAY_FIRST 4u             /* elements; a power of two */

struct gf_work_block {
    struct gf_work_block *next;
    size_t size;
    char data[];
};

void gf_work_rewind(struct gf_work *work, struct gf_work_mark mark)
{
    while (work->blocks != mark.blocks) {
        struct gf_work_block *block = work->blocks;

        work->blocks = block->next;
        gf_budget_give(&work->budget, block->size);
        gf_free(GF_MEMORY_BUFFERS, block);
        gf_pace_step(work->budget.pace, 1);
    }
    work->free = mark.free;
    work->free_size = mark.free_size;
}

void gf_work_deinit(struct gf_work *work)
{
    gf_work_rewind(work, (struct gf_work_mark){0});
}

const struct gf_field *gf_work_field(struct gf_work *work, const struct gf_schema *schema,
                                     struct gf_bytes name)
{
    const struct gf_field *field = gf_schema_find(schema, name);

    if (field && field->number >= work->fields_count)
        work->fields_count = field->number + 1;
    return field;
}

bool gf_work_fail(struct gf_work *work, const char *format, ...)
{
    va_list arguments;

    if (!gf_work_ok(work))
        return false;
    va_start(arguments, format);
    (void)vsnprintf(work->error, sizeof(work->error), format, arguments); /* may be cut */
    va_end(arguments);
    for (char *at = work->error; (at = strpbrk(at, "\r\n")) != NULL;)
        *at = ' ';
    return gf_budget_close(&work->budget, GF_BUDGET_CANCELLED);
}

const char *gf_work_error(const struct gf_work *work)
{
    static const char *const texts[] = {
        [GF_BUDGET_OPEN] = NULL,
        [GF_BUDGET_NO_STEPS] = "ERR the query takes too much work (search-max-steps)",
        [GF_BUDGET_NO_BYTES] = "ERR the query takes too much memory (search-max-memory)",
        [GF_BUDGET_NO_MEMORY] = "OOM no memory for the query",
        [GF_BUDGET_CANCELLED] = "Timeout limit was reached",
    };

    return work->error[0] ? work->error : texts[work->budget.end];
}

static char *block_add(struct gf_work *work, size_t size, bool zeroed)
{
    struct gf_work_block *block;

    if (!gf_budget_take(&work->budget, size))
        return NULL;
    block = zeroed
                ? gf_alloc_zero_paced(GF_MEMORY_BUFFERS, sizeof(*block) + size, work->budget.pace)
                : gf_alloc_try(GF_MEMORY_BUFFERS, sizeof(*block) + size);
    if (!block) {
        gf_budget_close(&work->budget, GF_BUDGET_NO_MEMORY);
        return NULL;
    }
    block->size = size;
    block->next = work->blocks;
    work->blocks = block;
    return block->data;
}

void *gf_work_alloc(struct gf_work *work, size_t count, size_t size)
{
    if (__builtin_mul_overflow(count, size, &size) || size > INT64_MAX)
        gf_budget_close(&work->budget, GF_BUDGET_NO_BYTES);
    if (!gf_work_ok(work))
        return NULL;
    if (size > SMALL_MAX)
        return block_add(work, size, true);

    size = (size + 7) & ~(size_t)7;
    if (size >= work->free_size) {
        work->free = block_add(work, BLOCK_SIZE, false);
        work->free_size = work->free ? BLOCK_SIZE : 0;
        if (!work->free)
            return NULL;
    }
    work->free += size;
    work->free_size -= size;
    return memset(work->free - size, 0, size);
}

void *gf_work_grow(struct gf_work *work, void *array, size_t count, size_t size)
{
    char *larger;

    if (count == 0)
        return gf_work_alloc(work, ARRAY_FIRST, size);
    if (count < ARRAY_FIRST || (count & (count - 1)) != 0)
        return array;
    larger = gf_work_alloc(work, 2 * count, size);
    if (larger)
        gf_pace_copy(work->budget.pace, larger, (struct gf_bytes){array, count * size});
    return larger;
}

/* gf_pace_copy alone counts nothing for a short copy, of which a query can make many. */
static void bytes_copy(struct gf_work *work, char *to, struct gf_bytes bytes)
{
    gf_pace_copy(work->budget.pace, to, bytes);
    gf_work_step(work, bytes.size / GF_PACE_STEP_SIZE);
}

struct gf_bytes gf_work_copy(struct gf_work *work, struct gf_bytes bytes)
{
    char *copy = bytes.size ? gf_work_alloc(work, bytes.size, 1) : NULL;

    if (!copy)
        return GF_BYTES("");
    bytes_copy(work, copy, bytes);
    return (struct gf_bytes){copy, bytes.size};
}

/* Doubles the buffer. Unlike a reallocation, the copy can pause. */
static bool buf_enlarge(struct gf_work *work, struct gf_buf *buf, size_t more)
{
    struct gf_buf larger = {0};

    if (gf_buf_try_reserve(&larger, 2 * buf->size + more + SMALL_MAX) != 0)
        return gf_budget_close(&work->budget, GF_BUDGET_NO_MEMORY);
    if (buf->size > 0)
        gf_pace_copy(work->budget.pace, larger.data, (struct gf_bytes){buf->data, buf->size});
    larger.size = buf->size;
    gf_buf_deinit(buf);
    *buf = larger;
    return true;
}

bool gf_work_append(struct gf_work *work, struct gf_buf *buf, struct gf_bytes bytes)
{
    if (!gf_budget_take(&work->budget, bytes.size) || bytes.size == 0)
        return gf_work_ok(work);
    if (buf->capacity - buf->size < bytes.size && !buf_enlarge(work, buf, bytes.size))
        return false;
    if (bytes.size < GF_PACE_STEP_SIZE)
        memcpy(buf->data + buf->size, bytes.data, bytes.size);
    else
        bytes_copy(work, buf->data + buf->size, bytes);
    buf->size += bytes.size;
    return gf_work_ok(work);
}
