/* raft/entry_memory: large buffers stay while the log is busy, and within the limit. */
#include "raft/entry_memory.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include "core/error.h"

#define ENTRY_SIZE 100000

TestSuite(entry_memory, .timeout = 20);

static void write_entry(struct gf_entry_memory *memory, struct gf_buf *buffer)
{
    gf_entry_memory_use(memory, buffer);
    cr_assert(eq(int, gf_buf_reserve(buffer, ENTRY_SIZE), GF_OK));
    gf_entry_memory_keep(memory, buffer, ENTRY_SIZE);
}

Test(entry_memory, large_buffer_stays_until_the_log_is_quiet)
{
    struct gf_entry_memory memory = {.size_max = SIZE_MAX, .groups_count = 1};
    struct gf_buf buffer = {0};

    for (int i = 0; i < 3; i++) {
        write_entry(&memory, &buffer);
        gf_entry_memory_tick(&memory);
        gf_entry_memory_trim(&memory, &buffer);
        cr_expect(eq(sz, buffer.capacity, ENTRY_SIZE));
    }
    gf_entry_memory_tick(&memory);
    gf_entry_memory_trim(&memory, &buffer);
    cr_expect(eq(sz, buffer.capacity, 0));
    cr_expect(eq(sz, memory.large_size, 0));
}

Test(entry_memory, no_more_is_kept_than_the_limit)
{
    struct gf_entry_memory memory = {.size_max = ENTRY_SIZE, .groups_count = 2};
    struct gf_buf buffers[2] = {0};

    write_entry(&memory, &buffers[0]);
    write_entry(&memory, &buffers[1]);
    cr_expect(eq(sz, buffers[0].capacity, ENTRY_SIZE));
    cr_expect(eq(sz, buffers[1].capacity, 0));
    gf_buf_deinit(&buffers[0]);
}
