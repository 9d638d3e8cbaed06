/* Commands as bytes of a log: what was written is read, and nothing else is believed. */
#include <criterion/criterion.h>
#include <string.h>

#include "shards/storage/log/entry.h"

#include "core/assert.h"
#include "shards/storage/log/compress.h"
#include "support/random.h"

TestSuite(entry, .timeout = 20);

static struct gf_bytes bytes_of(const struct gf_buf *buf)
{
    return (struct gf_bytes){.data = buf->data, .size = buf->size};
}

static void add(struct gf_buf *entry, struct gf_entry_state *state,
                const struct gf_entry_seen *seen, const char *name, const char *key)
{
    gf_entry_add(entry, state, seen, 2);
    gf_entry_add_word(entry, gf_bytes_of(name));
    gf_entry_add_word(entry, gf_bytes_of(key));
}

static void expect(struct gf_entry_reader *reader, const struct gf_entry_seen *seen,
                   const char *name, const char *key)
{
    cr_assert_eq(gf_entry_next(reader), GF_ENTRY_RAN);
    cr_expect_eq(reader->seen.now_ms, seen->now_ms);
    cr_expect_eq(reader->seen.seed, seen->seed);
    cr_expect_eq(reader->seen.db, seen->db);
    cr_assert_eq(reader->words_count, 2);
    cr_expect(gf_bytes_equal(reader->words[0], gf_bytes_of(name)));
    cr_expect(gf_bytes_equal(reader->words[1], gf_bytes_of(key)));
}

/* A command comes back with the clock, the database and the seed that it saw, also where they are
 * written once for several. */
Test(entry, commands_come_back_as_they_were_seen)
{
    const struct gf_entry_seen seen[] = {
        {.now_ms = 1700000000000, .db = 0},
        {.now_ms = 1700000000000, .db = 3, .seed = 99},
        {.now_ms = 1700000000000, .db = 3},
        {.now_ms = 1700000000001, .db = 0},
    };
    struct gf_entry_state state = {0};
    struct gf_entry_reader reader = {0};
    struct gf_limits limits = {0};
    struct gf_buf entry = {0};

    for (size_t i = 0; i < GF_COUNT(seen); i++)
        add(&entry, &state, &seen[i], "INCR", "key");
    gf_entry_read(&reader, bytes_of(&entry), &limits);
    for (size_t i = 0; i < GF_COUNT(seen); i++)
        expect(&reader, &seen[i], "INCR", "key");
    cr_expect_eq(gf_entry_next(&reader), GF_ENTRY_END);
    gf_entry_reader_deinit(&reader);
    gf_buf_deinit(&entry);
}

/* An entry put behind another says all that it needs: nothing of the first is taken for the
 * second's. */
Test(entry, an_appended_entry_does_not_depend_on_the_one_before)
{
    const struct gf_entry_seen first = {.now_ms = 5, .db = 7};
    const struct gf_entry_seen second = {.now_ms = 5, .db = 0};
    struct gf_entry_state states[2] = {0};
    struct gf_entry_reader reader = {0};
    struct gf_limits limits = {0};
    struct gf_buf entries[2] = {0};

    add(&entries[0], &states[0], &first, "DEL", "a");
    add(&entries[1], &states[1], &second, "DEL", "b");
    gf_entry_append(&entries[0], &states[0], bytes_of(&entries[1]));
    add(&entries[0], &states[0], &first, "DEL", "c");
    gf_entry_read(&reader, bytes_of(&entries[0]), &limits);
    expect(&reader, &first, "DEL", "a");
    expect(&reader, &second, "DEL", "b");
    expect(&reader, &first, "DEL", "c");
    cr_expect_eq(gf_entry_next(&reader), GF_ENTRY_END);
    gf_entry_reader_deinit(&reader);
    gf_buf_deinit(&entries[0]);
    gf_buf_deinit(&entries[1]);
}

/* Options reach who reads, and a joint names its partitions and holds an entry. */
Test(entry, options_and_joints_come_back)
{
    const uint16_t partitions[] = {3, 200, 16383};
    const struct gf_limits written = {.bulk_size_max = 1u << 29,
                                      .list_max_listpack_size = -2,
                                      .stream_idmp_duration = 86400,
                                      .stream_idmp_maxsize = 7,
                                      .stream_counts_trimmed = 1};
    struct gf_entry_joint joint = {.number = 0x0123456789abcdef,
                                   .partitions = partitions,
                                   .partitions_count = 3,
                                   .entry = GF_BYTES("\1 the rest")};
    struct gf_entry_state state = {0};
    struct gf_entry_reader reader = {0};
    struct gf_limits read = {0};
    struct gf_buf entry = {0};

    gf_entry_add_limits(&entry, &state, &written);
    gf_entry_add_joint(&entry, &state, &joint);
    gf_entry_add_outcome(&entry, &state, GF_ENTRY_DONE, joint.number);
    gf_entry_read(&reader, bytes_of(&entry), &read);
    cr_assert_eq(gf_entry_next(&reader), GF_ENTRY_JOINT);
    cr_expect_eq(memcmp(&read, &written, sizeof(read)), 0);
    cr_expect_eq(reader.joint.number, joint.number);
    cr_assert_eq(reader.joint.partitions_count, 3);
    cr_expect_eq(memcmp(reader.joint.partitions, partitions, sizeof(partitions)), 0);
    cr_expect(gf_bytes_equal(reader.joint.entry, joint.entry));
    cr_assert_eq(gf_entry_next(&reader), GF_ENTRY_DONE);
    cr_expect_eq(reader.joint.number, joint.number);
    cr_expect_eq(gf_entry_next(&reader), GF_ENTRY_END);
    gf_entry_reader_deinit(&reader);
    gf_buf_deinit(&entry);
}

/* Whatever the bytes are, the reader ends, and its words lie within them. */
Test(entry, damaged_bytes_are_refused_or_read_within_their_bounds)
{
    const struct gf_entry_seen seen = {.now_ms = 5, .db = 7, .seed = 1};
    struct test_random random = {7};
    struct gf_entry_reader reader = {0};
    struct gf_entry_state state = {0};
    struct gf_limits limits = {0};
    struct gf_buf entry = {0};

    for (int i = 0; i < 4; i++)
        add(&entry, &state, &seen, "APPEND", "some key");
    for (uint32_t round = 0; round < 20000; round++) {
        size_t size = test_random_below(&random, (uint32_t)entry.size) + 1;
        char *copy = malloc(size); /* so that AddressSanitizer sees its end */
        enum gf_entry_result result = GF_ENTRY_RAN;

        memcpy(copy, entry.data, size);
        copy[test_random_below(&random, (uint32_t)size)] = (char)test_random_below(&random, 256);
        gf_entry_read(&reader, (struct gf_bytes){.data = copy, .size = size}, &limits);
        while (result != GF_ENTRY_END && result != GF_ENTRY_DAMAGED) {
            result = gf_entry_next(&reader);
            for (uint32_t i = 0; result == GF_ENTRY_RAN && i < reader.words_count; i++) {
                cr_assert_geq(reader.words[i].data, copy);
                cr_assert_leq(reader.words[i].data + reader.words[i].size, copy + size);
            }
        }
        free(copy);
    }
    gf_entry_reader_deinit(&reader);
    gf_buf_deinit(&entry);
}

/* ---- Compressed keys ---- */

#define KEYS_COUNT 40

/* So many keys, in two databases, and a command behind them. Returns where the keys begin. */
static size_t add_keys(struct gf_buf *entry, struct gf_entry_state *state, struct gf_bytes value)
{
    size_t mark = gf_entry_mark(entry, state);

    for (uint32_t i = 0; i < KEYS_COUNT; i++) {
        const struct gf_entry_seen seen = {.now_ms = 5, .db = i / 30};
        const struct gf_entry_value key = {.key = GF_BYTES("key"), .expire_ms = i, .anew = true};

        gf_entry_add_value(entry, state, &seen, &key);
        gf_entry_add_word(entry, value);
    }
    return mark;
}

/* They are read as they were written, and what is behind them, too. */
static void expect_keys(const struct gf_buf *entry, struct gf_bytes value)
{
    struct gf_entry_reader reader = {0};
    struct gf_limits limits = {0};

    gf_entry_read(&reader, bytes_of(entry), &limits);
    for (uint32_t i = 0; i < KEYS_COUNT; i++) {
        cr_assert_eq(gf_entry_next(&reader), GF_ENTRY_VALUE);
        cr_expect(reader.value.anew);
        cr_expect_eq(reader.value.expire_ms, i);
        cr_expect_eq(reader.seen.now_ms, 5);
        cr_expect_eq(reader.seen.db, i / 30);
        cr_expect(gf_bytes_equal(reader.value.key, gf_bytes_of("key")));
        cr_expect(gf_bytes_equal(reader.value.bytes, value));
    }
    expect(&reader, &(struct gf_entry_seen){.now_ms = 5, .db = 1}, "INCR", "n");
    cr_expect_eq(gf_entry_next(&reader), GF_ENTRY_END);
    gf_entry_reader_deinit(&reader);
}

Test(entry, compressed_keys_come_back)
{
    const struct gf_bytes value = GF_BYTES("a value that all of them have");
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};
    size_t size;

    for (int i = 0; i < 2; i++) { /* in a new entry, and behind others */
        size_t mark = add_keys(&entry, &state, value);

        size = entry.size - mark;
        gf_entry_compress(&entry, mark);
        cr_assert_lt(entry.size - mark, size / 4);
        if (i == 0) {
            add(&entry, &state, &(struct gf_entry_seen){.now_ms = 5, .db = 1}, "INCR", "n");
            expect_keys(&entry, value);
        }
    }
    gf_buf_deinit(&entry);
}

/* What would not get smaller, or takes too long, stays as it is. */
Test(entry, some_keys_are_not_compressed)
{
    static char bytes[GF_COMPRESS_SIZE_MAX];
    const size_t sizes[] = {100, sizeof(bytes)};
    struct test_random random = {7};

    for (size_t i = 0; i < GF_COUNT(sizes); i++) {
        struct gf_bytes value = {.data = bytes, .size = sizes[i]};
        struct gf_entry_state state = {0};
        struct gf_buf entry = {0};
        size_t mark, size;

        for (size_t at = 0; i == 0 && at < sizes[i]; at++)
            bytes[at] = (char)test_random_below(&random, 256);
        mark = gf_entry_mark(&entry, &state);
        gf_entry_add_value(&entry, &state, &(struct gf_entry_seen){.now_ms = 5},
                           &(struct gf_entry_value){.key = GF_BYTES("key"), .anew = true});
        gf_entry_add_word(&entry, value);
        size = entry.size;
        gf_entry_compress(&entry, mark);
        cr_expect_eq(entry.size, size);
        gf_buf_deinit(&entry);
    }
}

/* A block says how large it will be: no memory is made for a lie, and nothing but keys is in it. */
Test(entry, blocks_are_not_believed)
{
    const struct gf_bytes entries[] = {
        GF_BYTES("\1\15\5\6\x50\7\0\1k\0"), /* good: a key without a value */
        GF_BYTES("\1\15\6\6\x50\7\0\1k\0"), /* shorter than it says */
        GF_BYTES("\1\15\4\6\x50\7\0\1k\0"), /* longer */
        GF_BYTES("\1\15\0\6\x50\7\0\1k\0"),
        GF_BYTES("\1\15\xff\xff\xff\xff\xff\xff\1\6\x50\7\0\1k\0"), /* 2^43 */
        GF_BYTES("\1\15\5\7\x50\7\0\1k\0"),                         /* the entry ends in it */
        GF_BYTES("\1\15\4\5\x40\5\1\1k"),                           /* a command */
        GF_BYTES("\1\15\1\2\x10\14"),                               /* WRITTEN */
    };

    for (size_t i = 0; i < GF_COUNT(entries); i++) {
        struct gf_entry_reader reader = {0};
        struct gf_limits limits = {0};

        gf_entry_read(&reader, entries[i], &limits);
        cr_expect_eq(gf_entry_next(&reader), i == 0 ? GF_ENTRY_VALUE : GF_ENTRY_DAMAGED, "%zu", i);
        cr_expect_eq(gf_entry_next(&reader), i == 0 ? GF_ENTRY_END : GF_ENTRY_DAMAGED, "%zu", i);
        cr_expect_leq(reader.block.capacity, GF_COMPRESS_SIZE_MAX);
        gf_entry_reader_deinit(&reader);
    }
}
