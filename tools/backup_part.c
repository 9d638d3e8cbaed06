/* Writing and checking the parts of a backup. See backup_part.h. */
#include "tools/backup_part.h"

#include <endian.h>

#include "core/hash.h"
#include "core/text.h"
#include "tools/backup_capture.h"

#define MAGIC GF_BYTES("GOFISHBK")
#define FORMAT_OFFSET 8
#define FIELDS_OFFSET 16
#define CHECKSUM_OFFSET 80
#define RECORD_HEAD_SIZE 9

static void number_put(char *at, uint64_t number)
{
    number = htole64(number);
    memcpy(at, &number, sizeof(number));
}

static uint64_t number_at(const char *at)
{
    uint64_t number;

    memcpy(&number, at, sizeof(number));
    return le64toh(number);
}

static uint64_t records_checksum(struct gf_bytes part)
{
    return gf_hash64(part.data + BACKUP_HEADER_SIZE, part.size - BACKUP_HEADER_SIZE, 0);
}

static void header_note_mark(struct backup_header *header, uint64_t time_ms)
{
    if (header->first_ms == 0)
        header->first_ms = time_ms;
    header->last_ms = time_ms;
}

/* ---- writing ------------------------------------------------------------------------------- */

static void header_format(const struct backup_header *header, char *at)
{
    const uint64_t fields[] = {header->id,       header->number,     header->size,
                               header->checksum, header->total_size, header->first_ms,
                               header->last_ms,  header->is_last};

    _Static_assert(FIELDS_OFFSET + sizeof(fields) == CHECKSUM_OFFSET, "every field is there");
    memcpy(at, MAGIC.data, MAGIC.size);
    number_put(at + FORMAT_OFFSET, BACKUP_FORMAT);
    for (size_t i = 0; i < GF_COUNT(fields); i++)
        number_put(at + FIELDS_OFFSET + 8 * i, fields[i]);
    number_put(at + CHECKSUM_OFFSET, gf_hash64(at, CHECKSUM_OFFSET, 0));
}

static void part_begin(struct backup_part *part)
{
    static const char blank[BACKUP_HEADER_SIZE];

    if (part->bytes.size == 0)
        gf_buf_add(&part->bytes, (struct gf_bytes){blank, sizeof(blank)});
}

bool backup_part_has_room(const struct backup_part *part, struct backup_record record)
{
    return part->bytes.size + RECORD_HEAD_SIZE + record.chunk.size <= BACKUP_PART_MAX;
}

void backup_part_add(struct backup_part *part, struct backup_record record)
{
    char head[RECORD_HEAD_SIZE] = {record.time_ms ? 'M' : 'C'};

    GF_ASSERT(record.chunk.size <= BACKUP_CHUNK_MAX);
    GF_ASSERT(record.time_ms == 0 || record.time_ms > part->header.last_ms);
    GF_ASSERT(backup_part_has_room(part, record));
    part_begin(part);
    number_put(head + 1, record.time_ms ? record.time_ms : record.chunk.size);
    gf_buf_add(&part->bytes, (struct gf_bytes){head, sizeof(head)});
    if (record.time_ms)
        header_note_mark(&part->header, record.time_ms);
    else
        gf_buf_add(&part->bytes, record.chunk);
}

struct gf_bytes backup_part_seal(struct backup_part *part, bool is_last)
{
    struct gf_bytes whole;

    part_begin(part);
    whole = gf_buf_bytes(&part->bytes);
    part->header.number++;
    part->header.size = whole.size;
    part->header.checksum = records_checksum(whole);
    part->header.total_size += whole.size;
    part->header.is_last = is_last;
    header_format(&part->header, part->bytes.data);
    part->bytes.size = 0;
    return whole;
}

/* ---- reading ------------------------------------------------------------------------------- */

const char *backup_header_parse(struct gf_bytes bytes, struct backup_header *ret_header)
{
    struct backup_header header;
    uint64_t *fields[] = {&header.id,         &header.number,   &header.size,    &header.checksum,
                          &header.total_size, &header.first_ms, &header.last_ms, &header.is_last};

    if (!gf_bytes_equal(gf_text_head(bytes, MAGIC.size), gf_text_head(MAGIC, bytes.size)))
        return "is not from a backup of go-fish";
    if (bytes.size < BACKUP_HEADER_SIZE)
        return "is cut short";
    if (number_at(bytes.data + FORMAT_OFFSET) > BACKUP_FORMAT)
        return "is from a newer version of go-fish";
    if (number_at(bytes.data + CHECKSUM_OFFSET) != gf_hash64(bytes.data, CHECKSUM_OFFSET, 0))
        return "is damaged: the checksum of its header is wrong";
    for (size_t i = 0; i < GF_COUNT(fields); i++)
        *fields[i] = number_at(bytes.data + FIELDS_OFFSET + 8 * i);
    if (header.size < BACKUP_HEADER_SIZE || header.size > BACKUP_PART_MAX)
        return "is damaged: its size is impossible";
    *ret_header = header;
    return NULL;
}

bool backup_record_next(struct gf_bytes *records, struct backup_record *ret_record)
{
    struct gf_bytes rest;
    uint64_t number;

    if (records->size < RECORD_HEAD_SIZE)
        return false;
    number = number_at(records->data + 1);
    rest = gf_text_skip(*records, RECORD_HEAD_SIZE);
    if (records->data[0] == 'M' && number > 0)
        *ret_record = (struct backup_record){.time_ms = number};
    else if (records->data[0] == 'C' && number <= rest.size && number <= BACKUP_CHUNK_MAX)
        *ret_record = (struct backup_record){.chunk = gf_text_head(rest, number)};
    else
        return false;
    *records = gf_text_skip(rest, ret_record->chunk.size);
    return true;
}

/* Whether the records are whole, and their marks lead from one header to the next. */
static bool records_fit(struct gf_bytes records, struct backup_header from,
                        const struct backup_header *to)
{
    struct backup_record record;

    while (backup_record_next(&records, &record)) {
        if (record.time_ms > from.last_ms)
            header_note_mark(&from, record.time_ms);
        else if (record.time_ms != 0)
            return false;
    }
    return records.size == 0 && from.first_ms == to->first_ms && from.last_ms == to->last_ms;
}

const char *backup_part_check(struct gf_bytes part, struct backup_header *header)
{
    struct backup_header next;
    const char *reason = backup_header_parse(part, &next);

    if (reason)
        return reason;
    if (header->id != 0 && next.id != header->id)
        return "belongs to another backup";
    if (next.number != header->number + 1)
        return "is missing: another part is in its place";
    if (part.size < next.size)
        return "is cut short";
    if (part.size > next.size || records_checksum(part) != next.checksum)
        return "is damaged: its checksum is wrong";
    if (!records_fit(gf_text_skip(part, BACKUP_HEADER_SIZE), *header, &next))
        return "is damaged: its records do not fit its header";
    *header = next;
    return NULL;
}
