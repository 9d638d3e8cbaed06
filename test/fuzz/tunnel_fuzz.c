/* What a node reads from a tunnel: envelopes, and session records.
 *
 * Envelopes must read the same however they are cut into pieces. Whatever is accepted must give the
 * same bytes when it is written again.
 */
#include <string.h>

#include "core/assert.h"
#include "fuzz/fuzz.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/envelope.h"
#include "shards/execution/clients/session_record.h"

#define SENT 100
#define DATABASES 16

#define SEED(text)                                                                                 \
    {                                                                                              \
        .data = (text), .size = sizeof(text) - 1                                                   \
    }
#define NUMBER(low) low "\0\0\0\0\0\0\0"
#define RECORD NUMBER("\7") "\2\0\0\0\3\0\5\1\1\1[::1]:5\0name\0\0v\0"

const struct gf_bytes fuzz_seeds[] = {
    SEED("R\0" NUMBER("\1") NUMBER("\5") "+OK\r\nR\1" NUMBER("\2") NUMBER("\0")),
    SEED("S\0" NUMBER("\0") NUMBER("\42") RECORD "R\4" NUMBER("\3") NUMBER("\4") ":1\r\n"),
    SEED(RECORD),
    {0},
};

/* Returns the size of the whole envelopes at the start. */
static size_t read_envelopes(struct gf_bytes all, size_t step)
{
    struct gf_envelope_reader reader = {0};
    size_t whole = 0;
    size_t body = 0;

    for (size_t at = 0; at < all.size;) {
        struct gf_bytes input = {all.data + at, all.size - at < step ? all.size - at : step};
        char head[GF_ENVELOPE_HEAD_SIZE];
        struct gf_bytes piece;
        enum gf_envelope_result result = gf_envelope_read(&reader, &input, SENT, &piece);

        if (result == GF_ENVELOPE_BAD)
            break;
        GF_ASSERT(input.data > all.data + at);
        GF_ASSERT(piece.size == 0 || piece.data == all.data + whole + sizeof(head) + body);
        at = (size_t)(input.data - all.data);
        body += piece.size;
        if (result == GF_ENVELOPE_MORE)
            continue;
        gf_envelope_write_head(&reader.envelope, head);
        GF_ASSERT(memcmp(head, all.data + whole, sizeof(head)) == 0);
        GF_ASSERT(body == reader.envelope.size && reader.envelope.answered <= SENT);
        whole = at;
        body = 0;
    }
    return whole;
}

static void read_record(struct gf_bytes record)
{
    struct gf_session session;
    struct gf_buf again = {0};

    if (!gf_session_record_read(record, DATABASES, &session))
        return;
    GF_ASSERT(session.db < DATABASES && (session.resp == 2 || session.resp == 3));
    gf_session_record_write(&session, &again);
    GF_ASSERT(gf_bytes_equal(record, (struct gf_bytes){.data = again.data, .size = again.size}));
    gf_buf_deinit(&again);
    gf_session_deinit(&session);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = (const char *)data, .size = size};
    size_t whole = read_envelopes(input, SIZE_MAX);

    GF_ASSERT(read_envelopes(input, 1) == whole);
    GF_ASSERT(read_envelopes(input, 7) == whole);
    read_record(input);
    return 0;
}
