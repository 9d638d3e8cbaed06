/* What one core has while it works on a query: a budget, memory, and the first error.
 *
 * Memory is freed all at once, so no error path frees anything. An error ends the budget, which
 * stops every loop. Functions that take a `work` return false or NULL once it has failed.
 */
#pragma once

#include "core/bytes.h"
#include "modules/budget.h"

struct gf_schema;

#define GF_WORK_ERROR_MAX 256
#define GF_WORK_QUOTE_MAX 64

/* GF_WORK_QUOTE - the arguments of "%.*s" for a client's bytes in an error. */
#define GF_WORK_QUOTE(bytes)                                                                       \
    (int)((bytes).size < GF_WORK_QUOTE_MAX ? (bytes).size : GF_WORK_QUOTE_MAX),                    \
        (bytes).size ? (bytes).data : ""

/* Zeroed but for `budget`: ready for use. */
struct gf_work {
    struct gf_budget budget;
    struct gf_work_block *blocks;  /* owned; newest first */
    char *free;                    /* where the next small allocation goes */
    size_t free_size;              /* bytes at `free` */
    uint32_t fields_count;         /* gf_work_field has found none beyond so many */
    char error[GF_WORK_ERROR_MAX]; /* read it with gf_work_error */
};

/* gf_work_deinit - frees all memory of the work. It pauses if `budget.pace` is still set. */
void gf_work_deinit(struct gf_work *work);

static inline bool gf_work_ok(const struct gf_work *work)
{
    return gf_budget_is_open(&work->budget);
}

static inline bool gf_work_step(struct gf_work *work, uint64_t count)
{
    return gf_budget_step(&work->budget, count);
}

/* gf_work_fail - ends the work with this error, unless it has failed already. Returns false. */
bool gf_work_fail(struct gf_work *work, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* gf_work_error - one line for the client, also for a budget that has ended; NULL if all is ok. */
const char *gf_work_error(const struct gf_work *work);

/* gf_work_field - gf_schema_find, for a field that the query will read from the index. After
 * FT.ALTER, only such a query waits until all documents have that field. */
const struct gf_field *gf_work_field(struct gf_work *work, const struct gf_schema *schema,
                                     struct gf_bytes name);

/* gf_work_alloc - `count` zeroed elements, aligned to 8 bytes; or NULL. It may pause. */
void *gf_work_alloc(struct gf_work *work, size_t count, size_t size);

/* gf_work_grow - room for one more element, in an array of `count` that only this function has
 * allocated. Returns the array, which may have moved; or NULL. */
void *gf_work_grow(struct gf_work *work, void *array, size_t count, size_t size);

/* The state of a work's memory at some moment. */
struct gf_work_mark {
    struct gf_work_block *blocks;
    char *free;
    size_t free_size;
};

static inline struct gf_work_mark gf_work_mark(const struct gf_work *work)
{
    return (struct gf_work_mark){work->blocks, work->free, work->free_size};
}

/* gf_work_rewind - frees all that was allocated since the mark. It may pause. */
void gf_work_rewind(struct gf_work *work, struct gf_work_mark mark);

/* gf_work_copy - a copy in the work's memory; empty if that fails. It may pause. */
struct gf_bytes gf_work_copy(struct gf_work *work, struct gf_bytes bytes);

/* gf_work_append - appends to a buffer of the caller's, and counts the bytes. It may pause. */
bool gf_work_append(struct gf_work *work, struct gf_buf *buf, struct gf_bytes bytes);
