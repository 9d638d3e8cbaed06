/* Records one after the other: a struct gf_record without its payload's address, then the
 * payload. */
#include "raft/journal/wal_memory.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/buf.h"
#include "core/error.h"
#include "raft/scan.h"
#include "raft/segments.h"

struct gf_wal {
    struct gf_wal_owner *owner;
    struct gf_buf collecting;
    struct gf_buf flying;
    uint64_t number;  /* of the batch that collects */
    uint64_t durable; /* of the last one on the disk */
    size_t read;      /* position of the record that is being given; or SIZE_MAX */
    bool is_wanted;   /* the next write */
    bool canceled;
};

static struct gf_buf disk;
static bool disk_keeps;
static size_t disk_released; /* bytes that nobody needs */
static uint32_t disk_writes;
static struct gf_wal *opened; /* the log that is open; NULL = none */

static void records_add(struct gf_buf *records, const struct gf_record *record)
{
    struct gf_inset inset = record->inset ? *record->inset : (struct gf_inset){0};
    struct gf_bytes payload = record->payload;
    struct gf_record whole = *record;

    whole.payload.size += inset.bytes.size;
    whole.inset = NULL;
    gf_buf_add(records, (struct gf_bytes){(const char *)&whole, sizeof(whole)});
    if (record->inset) {
        gf_buf_add(records, (struct gf_bytes){payload.data, inset.offset});
        gf_buf_add(records, inset.bytes);
        payload = (struct gf_bytes){payload.data + inset.offset, payload.size - inset.offset};
    }
    gf_buf_add(records, payload);
}

/* Takes the record at *offset; false at the end. */
static bool records_next(const struct gf_buf *records, size_t *offset, struct gf_record *ret_record)
{
    if (*offset == records->size)
        return false;
    memcpy(ret_record, records->data + *offset, sizeof(*ret_record));
    *offset += sizeof(*ret_record);
    ret_record->payload.data = records->data + *offset;
    *offset += ret_record->payload.size;
    return true;
}

/* -- the disk ---------------------------------------------------------------------------------- */

void wal_memory_format(bool keep)
{
    gf_buf_deinit(&disk);
    disk_released = 0;
    disk_keeps = keep;
    disk_writes = 0;
}

void wal_memory_put(const struct gf_record *record)
{
    records_add(&disk, record);
}

void wal_memory_read(void)
{
    struct gf_record record;
    size_t offset = disk_released;
    int error = opened->canceled ? GF_ECANCELED : GF_OK;

    for (opened->read = offset; error == GF_OK && records_next(&disk, &offset, &record);
         opened->read = offset)
        error = opened->owner->record(opened->owner, &record);
    opened->read = SIZE_MAX;
    opened->owner->opened(opened->owner, error, error == GF_OK ? NULL : "somebody did not like it");
}

bool wal_memory_sync(void)
{
    if (!gf_wal_busy(opened))
        return false;
    if (disk_keeps)
        gf_buf_add(&disk, (struct gf_bytes){opened->flying.data, opened->flying.size});
    opened->flying.size = 0;
    opened->durable++;
    if (opened->is_wanted)
        gf_wal_write(opened);
    opened->owner->durable(opened->owner);
    return true;
}

void wal_memory_occupy(uint16_t group)
{
    const struct gf_record idle = {.type = GF_RECORD_TRUNCATE, .group = group, .index = UINT64_MAX};

    gf_wal_append(opened, &idle);
    gf_wal_write(opened);
}

void wal_memory_refuse(void)
{
    GF_ASSERT(gf_wal_busy(opened));
    opened->owner->failed(opened->owner, GF_EIO, "the disk is on fire");
}

uint32_t wal_memory_count(enum gf_record_type type)
{
    struct gf_record record;
    uint32_t count = 0;
    size_t offset = 0;

    while (records_next(&disk, &offset, &record))
        count += record.type == type;
    return count;
}

uint32_t wal_memory_writes(void)
{
    return disk_writes;
}

/* -- raft/wal.h -------------------------------------------------------------------------------- */

struct gf_wal *gf_wal_open(struct gf_core *core, const struct gf_wal_options *options,
                           struct gf_wal_owner *owner)
{
    (void)core;
    (void)options;
    GF_ASSERT(opened == NULL);
    opened = gf_alloc_zero(GF_MEMORY_LOG, sizeof(*opened));
    opened->owner = owner;
    opened->number = 1;
    opened->read = SIZE_MAX;
    return opened;
}

void gf_wal_append(struct gf_wal *wal, const struct gf_record *record)
{
    records_add(&wal->collecting, record);
}

uint64_t gf_wal_collecting(const struct gf_wal *wal)
{
    return wal->number;
}

uint64_t gf_wal_durable(const struct gf_wal *wal)
{
    return wal->durable;
}

void gf_wal_write(struct gf_wal *wal)
{
    struct gf_buf batch = wal->collecting;

    wal->is_wanted = gf_wal_busy(wal);
    if (batch.size == 0 || wal->is_wanted)
        return;
    wal->collecting = wal->flying;
    wal->flying = batch;
    wal->number++;
    disk_writes++;
}

bool gf_wal_busy(const struct gf_wal *wal)
{
    return wal->flying.size > 0;
}

uint64_t gf_wal_waiting(const struct gf_wal *wal)
{
    return wal->collecting.size + wal->flying.size;
}

uint64_t gf_wal_size(const struct gf_wal *wal)
{
    (void)wal;
    return disk.size;
}

uint64_t gf_wal_position(const struct gf_wal *wal)
{
    return wal->read != SIZE_MAX ? wal->read : disk.size + gf_wal_waiting(wal);
}

void gf_wal_release(struct gf_wal *wal, uint64_t position)
{
    GF_ASSERT(position >= disk_released);
    GF_ASSERT(position <= gf_wal_position(wal));
    disk_released = position;
}

uint64_t gf_wal_before(const struct gf_wal *wal, uint64_t position)
{
    (void)wal;
    (void)position;
    return 0;
}

uint64_t gf_wal_past(const struct gf_wal *wal)
{
    (void)wal;
    return 0;
}

uint64_t gf_wal_left(const struct gf_wal *wal)
{
    (void)wal;
    return UINT64_MAX;
}

uint64_t gf_wal_room(const struct gf_wal *wal)
{
    (void)wal;
    return UINT64_MAX;
}

bool gf_wal_is_full(const struct gf_wal *wal)
{
    (void)wal;
    return false;
}

bool gf_wal_lacks_files(const struct gf_wal *wal)
{
    (void)wal;
    return false;
}

bool gf_wal_is_blocked(const struct gf_wal *wal)
{
    return gf_wal_is_full(wal);
}

bool gf_wal_is_stalled(const struct gf_wal *wal)
{
    return gf_wal_is_full(wal);
}

void gf_wal_limit_memory(struct gf_wal *wal, size_t size)
{
    (void)wal;
    (void)size;
}

void gf_wal_trim_memory(struct gf_wal *wal)
{
    (void)wal; /* what was appended stays, for the test to look at */
}

void gf_wal_look_for_room(struct gf_wal *wal)
{
    (void)wal; /* it has it */
}

void gf_wal_progress(const struct gf_wal *wal, uint64_t *ret_given, uint64_t *ret_total)
{
    (void)wal;
    *ret_given = disk.size;
    *ret_total = disk.size;
}

void gf_wal_cancel(struct gf_wal *wal)
{
    wal->canceled = true;
}

void gf_wal_hold(struct gf_wal *wal, bool is_held)
{
    (void)wal;
    GF_ASSERT(!is_held); /* no owner in these tests pauses */
}

struct gf_segments *gf_wal_segments(struct gf_wal *wal)
{
    static struct gf_segments none;

    (void)wal; /* it has no files */
    return &none;
}

void gf_wal_roll(struct gf_wal *wal)
{
    (void)wal; /* it has no files */
}

void gf_wal_give_room(struct gf_wal *wal)
{
    (void)wal; /* it has no files */
}

void gf_wal_leave(struct gf_wal *wal)
{
    (void)wal; /* it has no files */
}

void gf_wal_close(struct gf_wal *wal)
{
    GF_ASSERT(wal == opened);
    gf_buf_deinit(&wal->collecting);
    gf_buf_deinit(&wal->flying);
    gf_free(GF_MEMORY_LOG, wal);
    opened = NULL;
}

/* -- raft/scan.h ------------------------------------------------------------------------------- */

struct gf_scan {
    size_t offset;
};

struct gf_scan *gf_scan_open(struct gf_wal *wal, uint64_t position, struct gf_op *ready)
{
    struct gf_scan *scan = gf_alloc(GF_MEMORY_LOG, sizeof(*scan));

    (void)wal;
    (void)ready; /* it never waits */
    scan->offset = position > disk_released ? position : disk_released;
    return scan;
}

struct gf_scan *gf_scan_open_groups(struct gf_wal *wal, struct gf_group_filter groups,
                                    uint64_t position, struct gf_op *ready)
{
    (void)groups; /* a scan may give more than it owes */
    return gf_scan_open(wal, position, ready);
}

enum gf_scan_result gf_scan_next(struct gf_scan *scan, struct gf_record *ret_record)
{
    return scan->offset < disk.size && records_next(&disk, &scan->offset, ret_record)
               ? GF_SCAN_RECORD
               : GF_SCAN_END;
}

char *gf_scan_take(struct gf_scan *scan)
{
    (void)scan;
    return NULL; /* it has no frames */
}

int gf_scan_error(const struct gf_scan *scan)
{
    (void)scan;
    return GF_OK;
}

void gf_scan_close(struct gf_scan *scan)
{
    gf_free(GF_MEMORY_LOG, scan);
}
