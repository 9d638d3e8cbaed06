/* raft/batch: its memory is what the log of a busy core is written from. */
#include "raft/batch.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>
#include <stdint.h>
#include <stdlib.h>

#include "core/alloc.h"
#include "raft/history.h"
#include "raft/segment.h"

#define FRAME_SIZE_MAX (16u * GF_FILE_BLOCK)
#define LARGE_SIZE 3000000u
#define SMALL_SIZE 100u

static struct gf_memory_account account;
static struct gf_batch batch;
static char *bytes;

static void setup(void)
{
    gf_memory_account_use(&account);
    gf_batch_init(&batch, FRAME_SIZE_MAX);
    bytes = calloc(1, LARGE_SIZE);
}

static void teardown(void)
{
    gf_batch_deinit(&batch);
    free(bytes);
    cr_expect(eq(i64, atomic_load(&account.bytes[GF_MEMORY_LOG]), 0));
}

TestSuite(batch, .init = setup, .fini = teardown, .timeout = 10);

/* As it is written: collected, finished, durable. */
static void fill(size_t size)
{
    struct gf_record record = {
        .type = GF_RECORD_ENTRY, .index = 1, .payload = {.data = bytes, .size = size}};

    gf_batch_append(&batch, &record);
    gf_batch_finish(&batch);
    gf_batch_clear(&batch);
}

/* Memory is dear where it is touched for the first time. */
Test(batch, keeps_the_memory_that_it_needs_again)
{
    const char *data;

    fill(LARGE_SIZE);
    data = batch.data;
    for (int i = 0; i < 100; i++) {
        fill(SMALL_SIZE);
        fill(LARGE_SIZE);
        cr_assert(eq(ptr, batch.data, (void *)data));
        gf_batch_trim(&batch);
    }
}

Test(batch, gives_back_what_it_has_hardly_used)
{
    fill(LARGE_SIZE);
    gf_batch_trim(&batch);
    cr_expect(gt(u64, batch.capacity, LARGE_SIZE));
    fill(SMALL_SIZE);
    gf_batch_trim(&batch);
    cr_expect(eq(u64, batch.capacity, 0));
    fill(SMALL_SIZE);
    gf_batch_trim(&batch);
    cr_expect(gt(u64, batch.capacity, 0));
}

/* A buffer that reaches the limit would count as one huge value, and evict no keys. */
Test(batch, stays_below_its_limit_while_its_records_fit)
{
    const struct gf_record record = {.type = GF_RECORD_ENTRY, .payload = {bytes, 10000}};

    batch.capacity_max = 1600000;
    while (batch.size < 1570000) {
        gf_batch_append(&batch, &record);
        cr_assert(lt(u64, batch.capacity, batch.capacity_max));
    }
    while (batch.size < batch.capacity_max)
        gf_batch_append(&batch, &record);
    cr_expect(gt(u64, batch.capacity, batch.capacity_max));
}

Test(batch, keeps_no_more_than_its_limit_for_the_next_one)
{
    batch.capacity_max = 2 * LARGE_SIZE;
    fill(LARGE_SIZE);
    cr_expect(gt(u64, batch.capacity, LARGE_SIZE));
    batch.capacity_max = LARGE_SIZE / 2;
    fill(LARGE_SIZE);
    cr_expect(le(u64, batch.capacity, batch.capacity_max));
}

/* Records wait in it. */
Test(batch, is_never_trimmed_while_it_holds_something)
{
    struct gf_record record = {
        .type = GF_RECORD_ENTRY, .index = 1, .payload = {.data = bytes, .size = SMALL_SIZE}};

    fill(LARGE_SIZE);
    gf_batch_append(&batch, &record);
    gf_batch_trim(&batch);
    gf_batch_trim(&batch);
    cr_expect(gt(u64, batch.capacity, LARGE_SIZE));
    cr_expect(gt(u64, batch.size, SMALL_SIZE));
}

static void append_between_others(struct gf_batch *to, struct gf_record record)
{
    const struct gf_record other = {.type = GF_RECORD_ENTRY, .payload = GF_BYTES("other")};

    gf_batch_init(to, 2 * GF_FILE_BLOCK);
    gf_batch_append(to, &other);
    gf_batch_append(to, &record);
    gf_batch_append(to, &record);
    gf_batch_append(to, &other);
    gf_batch_finish(to);
}

/* Wherever the record ends in its last frame, the disk gets the same bytes. */
Test(batch, a_record_that_is_copied_late_gives_the_same_frames)
{
    for (size_t size = 40000; size < 50000; size += 509) {
        struct gf_kept *holder = gf_kept_create(0, 1, size);
        struct gf_record record = {.type = GF_RECORD_ENTRY, .payload = gf_kept_payload(holder)};
        struct gf_batch early;
        struct gf_batch late;

        for (size_t i = 0; i < size; i++)
            holder->data[i] = (char)(i % 251);
        append_between_others(&early, record);
        record.holder = holder;
        append_between_others(&late, record);
        gf_kept_release(holder);
        cr_assert_eq(late.holder, holder);
        cr_assert_eq(late.size, early.size);
        for (size_t from = 0, at = 0, room; at < late.size; at += room) {
            room = gf_frame_room(gf_frame_peek(late.data + at).size);
            if (!gf_batch_fill(&late, from, at)) {
                gf_batch_written(&late, from, at - from);
                from = at;
                cr_assert(gf_batch_fill(&late, from, at));
            }
            cr_assert_eq(memcmp(late.data + at + GF_FRAME_HEADER_SIZE,
                                early.data + at + GF_FRAME_HEADER_SIZE,
                                room - GF_FRAME_HEADER_SIZE),
                         0);
        }
        gf_batch_deinit(&early);
        gf_batch_deinit(&late);
    }
}

static void expect_same_frames(struct gf_bytes whole, size_t offset, size_t size)
{
    const struct gf_inset inset = {.offset = offset, .bytes = {whole.data + offset, size}};
    char *rest = malloc(whole.size - size + 1);
    struct gf_record record = {.type = GF_RECORD_ENTRY, .payload = whole};
    struct gf_batch plain;
    struct gf_batch with_inset;

    memcpy(rest, whole.data, offset);
    memcpy(rest + offset, whole.data + offset + size, whole.size - offset - size);
    append_between_others(&plain, record);
    record.payload = (struct gf_bytes){rest, whole.size - size};
    record.inset = &inset;
    append_between_others(&with_inset, record);
    cr_assert_eq(with_inset.size, plain.size);
    for (size_t at = 0; at < plain.size; at += gf_frame_room(gf_frame_peek(plain.data + at).size)) {
        gf_frame_seal(plain.data + at, 1);
        gf_frame_seal(with_inset.data + at, 1);
    }
    cr_assert_eq(memcmp(with_inset.data, plain.data, plain.size), 0);
    gf_batch_deinit(&plain);
    gf_batch_deinit(&with_inset);
    free(rest);
}

/* The inset begins and ends anywhere: at the record's ends, and at those of its frames. */
Test(batch, a_record_with_an_inset_gives_the_same_frames)
{
    const size_t piece = 2 * GF_FILE_BLOCK - GF_FRAME_HEADER_SIZE - GF_RECORD_HEADER_SIZE;
    const size_t sizes[] = {0, 1, 100, piece - 1, piece, piece + 1, 2 * piece + 7};

    for (size_t i = 0; i < LARGE_SIZE; i++)
        bytes[i] = (char)(i % 251);
    for (size_t head = 0; head < GF_COUNT(sizes); head++) {
        for (size_t inset = 1; inset < GF_COUNT(sizes); inset++) {
            for (size_t tail = 0; tail < GF_COUNT(sizes); tail++) {
                struct gf_bytes whole = {bytes, sizes[head] + sizes[inset] + sizes[tail]};

                expect_same_frames(whole, sizes[head], sizes[inset]);
            }
        }
    }
}
