/* Files become keys, and keys become requests. That every form of every type is read as Redis means
 * it is told by test/e2e/rdb_files.py. */
#include "protocol/rdb/reader.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>
#include <stdio.h>

#include "protocol/rdb/stream_node.h"
#include "protocol/rdb/value_requests.h"
#include "protocol/rdb/writer.h"

static struct gf_rdb_reader reader;
static struct gf_rdb_requests requests;
static struct gf_buf file;
static struct gf_buf text;
static uint32_t wanted; /* requests; 0 = all */

static bool request_done(struct gf_rdb_requests *done)
{
    (void)done;
    return wanted == 0 || --wanted > 0;
}

static void setup(void)
{
    gf_rdb_requests_init(&requests, request_done);
}

static void teardown(void)
{
    gf_rdb_reader_deinit(&reader);
    gf_rdb_requests_deinit(&requests);
    gf_buf_deinit(&file);
    gf_buf_deinit(&text);
}

TestSuite(reader, .init = setup, .fini = teardown, .timeout = 60);

static void chain_take(struct gf_chain *chain, struct gf_buf *ret_buf)
{
    gf_chain_seal(chain);
    for (const struct gf_chunk *chunk = chain->first; chunk; chunk = chunk->next)
        gf_buf_add(ret_buf, (struct gf_bytes){.data = chunk->data, .size = chunk->used});
    gf_chain_clear(chain);
}

/* A file with these records and no checksum. */
static void file_open(struct gf_bytes records)
{
    gf_buf_add_text(&file, "REDIS0011");
    gf_buf_add(&file, records);
    gf_buf_add(&file, GF_BYTES("\377\0\0\0\0\0\0\0\0"));
    gf_rdb_reader_init(&reader, (struct gf_bytes){.data = file.data, .size = file.size});
}

/* What the requests say: their words, without the lines between. */
static const char *words(void)
{
    size_t size = 0;

    chain_take(&requests.chain, &text);
    gf_buf_add(&text, GF_BYTES("\0"));
    for (char *at = text.data; *at; at = strstr(at, "\r\n") + 2)
        if (*at != '*' && *at != '$')
            size += (size_t)sprintf(text.data + size, "%.*s ", (int)strcspn(at, "\r"), at);
    text.data[size] = '\0';
    return text.data;
}

/* A key comes with its database and its expiry, which is of this key only. */
Test(reader, finds_keys_with_what_is_said_in_front)
{
    file_open(GF_BYTES("\376\003\375\005\0\0\0\370\001\0\001k\001v\0\001l\300\007"));
    cr_assert(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_KEY));
    cr_expect(eq(u64, reader.database, 3));
    cr_expect(eq(u64, reader.expire_ms, 5000));
    gf_rdb_value_read(&reader, &requests);
    cr_assert(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_KEY));
    cr_expect(eq(u64, reader.expire_ms, 0));
    gf_rdb_value_read(&reader, &requests);
    cr_expect(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_END));
    cr_expect(eq(str, (char *)words(), "SET k v SET l 7 "));
}

/* A large collection is several requests, and no more are made than are wanted. */
Test(reader, stops_when_no_more_is_wanted)
{
    struct gf_chain records = {0};
    struct gf_buf list = {0};

    gf_rdb_write_number(&records, GF_RDB_LIST, 1);
    gf_rdb_write_string(&records, GF_BYTES("list"));
    gf_rdb_write_length(&records, 5000);
    for (int i = 0; i < 5000; i++)
        gf_rdb_write_string(&records, GF_BYTES("x"));
    chain_take(&records, &list);
    file_open((struct gf_bytes){.data = list.data, .size = list.size});
    gf_buf_deinit(&list);
    wanted = 2;
    cr_assert(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_KEY));
    gf_rdb_value_read(&reader, &requests);
    cr_expect(requests.stopped);
    chain_take(&requests.chain, &text);
    cr_expect(lt(sz, text.size, 2 * 8 * 600));
}

/* What stream_node writes is read again: shared fields, own ones, ids that are far apart. */
Test(reader, reads_streams_as_they_were_written)
{
    struct gf_rdb_stream_node node = {0};
    struct gf_bytes entry[] = {GF_BYTES("a"), GF_BYTES("1"), GF_BYTES("b"), GF_BYTES("2")};
    struct gf_chain records = {0};
    struct gf_buf stream = {0};

    gf_rdb_write_number(&records, GF_RDB_STREAM, 1);
    gf_rdb_write_string(&records, GF_BYTES("s"));
    gf_rdb_write_length(&records, 1);
    gf_rdb_stream_node_add(&node, (struct gf_rdb_id){5, 7}, entry, 4);
    gf_rdb_stream_node_add(&node, (struct gf_rdb_id){6, 0}, entry, 4);
    gf_rdb_stream_node_add(&node, (struct gf_rdb_id){UINT64_MAX, 1}, entry, 2);
    cr_assert(gf_rdb_stream_node_write(&node, &records));
    gf_rdb_stream_node_deinit(&node);
    gf_rdb_write_length(&records, 3);
    gf_rdb_write_length(&records, UINT64_MAX);
    gf_rdb_write_length(&records, 1);
    gf_rdb_write_length(&records, 0); /* groups */
    chain_take(&records, &stream);
    file_open((struct gf_bytes){.data = stream.data, .size = stream.size});
    gf_buf_deinit(&stream);
    cr_assert(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_KEY));
    gf_rdb_value_read(&reader, &requests);
    cr_expect(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_END));
    cr_expect(eq(str, (char *)words(),
                 "XADD s 5-7 a 1 b 2 XADD s 6-0 a 1 b 2 XADD s 18446744073709551615-1 a 1 "
                 "XSETID s 18446744073709551615-1 ENTRIESADDED 3 MAXDELETEDID 0-0 "));
}

/* Damage is told with its place, once the value that has it was read. */
Test(reader, says_where_a_file_is_damaged)
{
    file_open(GF_BYTES("\0\001k\001v\013\001s\011\003\0\0\0\0\0\0\0"));
    cr_assert(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_KEY));
    gf_rdb_value_read(&reader, &requests);
    cr_assert(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_KEY));
    gf_rdb_value_read(&reader, &requests);
    cr_expect(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_DAMAGE));
    cr_expect(eq(u64, reader.cursor.problem_offset, 9 + 5 + 3));
    cr_expect(eq(str, (char *)words(), "SET k v "));
}

Test(reader, keeps_an_expiry_across_what_modules_attach_to_its_key)
{
    file_open(GF_BYTES("\375\005\0\0\0\363\001\0\203\020\0\002\007\0\0\001k\001v"));
    cr_assert(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_MODULE));
    cr_expect(eq(str, reader.module, "ABCD"));
    cr_assert(eq(int, gf_rdb_reader_next(&reader), GF_RDB_FOUND_KEY));
    cr_expect(eq(u64, reader.expire_ms, 5000));
}
