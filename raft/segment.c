/* Segments, frames and records as bytes. */
#include "raft/segment.h"

#include <endian.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/assert.h"
#include "core/error.h"
#include "core/hash.h"

#define SEGMENT_MAGIC UINT64_C(0x0a676f6c68736667) /* "gfshlog\n" */
#define FRAME_MAGIC 0x6d617266u                    /* "fram" */
#define MARK_MAGIC UINT64_C(0x0a6e6f2073656f67)    /* "goes on\n" */
#define HASH_SIZE 8
#define MARK_SIZE 16
#define SEGMENT_SIZE 48 /* of the header's fields */
#define NUMBER_DIGITS 16
#define RECORD_SIZE_MAX (UINT64_C(1) << 48) /* more is no size, and sums of two do not wrap */

_Static_assert(SEGMENT_SIZE <= GF_SEGMENT_HEADER_SIZE, "the header has its block");
_Static_assert(GF_FRAME_SIZE_MAX % GF_FILE_BLOCK == 0, "frames are whole blocks");
_Static_assert(GF_RECORD_TYPES_END <= 256, "a type is one byte");

/* ---- Numbers: each put behind the one before ---- */

static char *put_u32(char *at, uint32_t number)
{
    number = htole32(number);
    memcpy(at, &number, sizeof(number));
    return at + sizeof(number);
}

static char *put_u64(char *at, uint64_t number)
{
    number = htole64(number);
    memcpy(at, &number, sizeof(number));
    return at + sizeof(number);
}

static uint32_t take_u32(const char **at)
{
    uint32_t number;

    memcpy(&number, *at, sizeof(number));
    *at += sizeof(number);
    return le32toh(number);
}

static uint64_t take_u64(const char **at)
{
    uint64_t number;

    memcpy(&number, *at, sizeof(number));
    *at += sizeof(number);
    return le64toh(number);
}

static void hash_write(char *data, size_t size, uint64_t salt)
{
    put_u64(data, gf_hash64(data + HASH_SIZE, size - HASH_SIZE, salt));
}

static bool hash_is_good(const char *data, size_t size, uint64_t salt)
{
    const char *at = data;

    return take_u64(&at) == gf_hash64(data + HASH_SIZE, size - HASH_SIZE, salt);
}

/* ---- Segments ---- */

void gf_segment_write(const struct gf_segment *segment, char *data)
{
    char *at = data + HASH_SIZE;

    GF_ASSERT(segment->version > 0);
    GF_ASSERT(segment->version <= GF_SEGMENT_VERSION);
    memset(data, 0, GF_SEGMENT_HEADER_SIZE);
    at = put_u64(at, SEGMENT_MAGIC);
    at = put_u32(at, segment->version);
    at = put_u32(at, segment->version > 1 ? (uint32_t)(segment->size / GF_FILE_BLOCK) : 0);
    at = put_u64(at, segment->node);
    at = put_u64(at, segment->number);
    at = put_u64(at, segment->salt);
    GF_ASSERT(at == data + SEGMENT_SIZE);
    hash_write(data, SEGMENT_SIZE, 0);
}

int gf_segment_read(struct gf_bytes data, struct gf_segment *ret_segment)
{
    const char *at = data.data + HASH_SIZE;
    uint32_t version;
    uint32_t blocks;

    if (data.size < SEGMENT_SIZE || take_u64(&at) != SEGMENT_MAGIC)
        return GF_ECORRUPT;
    /* Whatever follows the version is that version's business, the checksum's extent, too. */
    version = take_u32(&at);
    if (version > GF_SEGMENT_VERSION)
        return GF_EUNSUPPORTED;
    blocks = take_u32(&at);
    if (version == 0 || (version == 1 && blocks != 0) || !hash_is_good(data.data, SEGMENT_SIZE, 0))
        return GF_ECORRUPT;
    ret_segment->version = version;
    ret_segment->node = take_u64(&at);
    ret_segment->number = take_u64(&at);
    ret_segment->salt = take_u64(&at);
    ret_segment->size = (uint64_t)blocks * GF_FILE_BLOCK;
    return GF_OK;
}

void gf_mark_write(uint64_t salt, char *data)
{
    memset(data, 0, GF_FILE_BLOCK);
    put_u64(data + HASH_SIZE, MARK_MAGIC);
    hash_write(data, MARK_SIZE, salt);
}

bool gf_mark_is_there(const char *data, uint64_t salt)
{
    const char *at = data + HASH_SIZE;

    return take_u64(&at) == MARK_MAGIC && hash_is_good(data, MARK_SIZE, salt);
}

void gf_segment_path(char path[GF_SEGMENT_PATH_MAX], const char *dir, uint64_t number, bool made)
{
    int size = snprintf(path, GF_SEGMENT_PATH_MAX, "%s/%0*" PRIu64 ".%s", dir, NUMBER_DIGITS,
                        number, made ? "log" : "new");

    GF_ASSERT(size < GF_SEGMENT_PATH_MAX);
}

bool gf_segment_name_read(const char *name, uint64_t *ret_number, bool *ret_made)
{
    uint64_t number = 0;

    for (int i = 0; i < NUMBER_DIGITS; i++) {
        if (name[i] < '0' || name[i] > '9')
            return false;
        number = 10 * number + (uint64_t)(name[i] - '0');
    }
    if (number == 0)
        return false;
    if (strcmp(name + NUMBER_DIGITS, ".log") != 0 && strcmp(name + NUMBER_DIGITS, ".new") != 0)
        return false;
    *ret_number = number;
    *ret_made = name[NUMBER_DIGITS + 1] == 'l';
    return true;
}

/* ---- Frames ---- */

void gf_frame_write(const struct gf_frame *frame, char *data)
{
    char *at = data + HASH_SIZE;

    GF_ASSERT(frame->size > GF_FRAME_HEADER_SIZE);
    GF_ASSERT(frame->size <= GF_FRAME_SIZE_MAX);
    at = put_u32(at, FRAME_MAGIC);
    at = put_u32(at, frame->size);
    at = put_u64(at, frame->position);
    at = put_u64(at, frame->durable);
    at = put_u64(at, frame->oldest);
    at = put_u64(at, frame->left);
    at = put_u32(at, frame->records_count);
    at = put_u32(at, frame->is_rest);
    at = put_u32(at, frame->before);
    at = put_u32(at, frame->behind);
    GF_ASSERT(at == data + GF_FRAME_HEADER_SIZE);
}

void gf_frame_seal(char *data, uint64_t salt)
{
    hash_write(data, gf_frame_peek(data).size, salt);
}

struct gf_frame gf_frame_peek(const char *data)
{
    const char *at = data + HASH_SIZE + sizeof(uint32_t);
    struct gf_frame frame;

    frame.size = take_u32(&at);
    frame.position = take_u64(&at);
    frame.durable = take_u64(&at);
    frame.oldest = take_u64(&at);
    frame.left = take_u64(&at);
    frame.records_count = take_u32(&at);
    frame.is_rest = take_u32(&at) != 0;
    frame.before = take_u32(&at);
    frame.behind = take_u32(&at);
    return frame;
}

bool gf_frame_is_claimed(const char *data)
{
    const char *at = data + HASH_SIZE;

    return take_u32(&at) == FRAME_MAGIC;
}

enum gf_frame_state gf_frame_read(struct gf_bytes data, uint64_t salt, struct gf_frame *ret_frame)
{
    struct gf_frame frame;

    GF_ASSERT(data.size >= GF_FILE_BLOCK);
    if (!gf_frame_is_claimed(data.data))
        return GF_FRAME_BAD;
    frame = gf_frame_peek(data.data);
    if (frame.size < GF_FRAME_HEADER_SIZE + GF_RECORD_HEADER_SIZE || frame.size > GF_FRAME_SIZE_MAX)
        return GF_FRAME_BAD;
    if (gf_frame_room(frame.size) > data.size)
        return GF_FRAME_CUT;
    if (!hash_is_good(data.data, frame.size, salt))
        return GF_FRAME_BAD;
    if (frame.position <= frame.before || frame.durable > frame.position ||
        frame.records_count == 0 || frame.left > RECORD_SIZE_MAX)
        return GF_FRAME_BAD;
    *ret_frame = frame;
    return GF_FRAME_GOOD;
}

/* ---- Records ---- */

size_t gf_record_write_header(const struct gf_record *record, char *data)
{
    uint16_t group = htole16(record->group);
    char *at = put_u32(data, (uint32_t)record->payload.size);

    GF_ASSERT(record->payload.size <= GF_FRAME_SIZE_MAX);
    *at++ = (char)record->type;
    *at++ = (char)record->kind;
    memcpy(at, &group, sizeof(group));
    at = put_u64(at + sizeof(group), record->index);
    (void)put_u64(at, record->term);
    return GF_RECORD_HEADER_SIZE + record->payload.size;
}

size_t gf_record_write(const struct gf_record *record, char *data)
{
    if (record->payload.size > 0)
        memcpy(data + GF_RECORD_HEADER_SIZE, record->payload.data, record->payload.size);
    return gf_record_write_header(record, data);
}

int gf_record_read(struct gf_bytes *records, struct gf_record *ret_record)
{
    const char *at = records->data;
    struct gf_record record;
    uint16_t group;
    uint8_t type;

    if (records->size < GF_RECORD_HEADER_SIZE)
        return GF_ECORRUPT;
    record.payload.size = take_u32(&at);
    type = (uint8_t)*at++;
    if (type == 0 || type >= GF_RECORD_TYPES_END ||
        record.payload.size > records->size - GF_RECORD_HEADER_SIZE)
        return GF_ECORRUPT;
    record.type = (enum gf_record_type)type;
    record.kind = (uint8_t)*at++;
    memcpy(&group, at, sizeof(group));
    record.group = le16toh(group);
    at += sizeof(group);
    record.index = take_u64(&at);
    record.term = take_u64(&at);
    record.payload.data = at;
    record.holder = NULL;
    record.inset = NULL;
    records->data = at + record.payload.size;
    records->size -= GF_RECORD_HEADER_SIZE + record.payload.size;
    *ret_record = record;
    return GF_OK;
}
