/* One core's file of cold values: equal segments, of which one at a time is appended to.
 *
 * A record begins at a multiple of 16. It is in the host's byte order, since no other process reads
 * it:
 *
 *     OFFSET  SIZE  MEANING
 *     0       8     checksum of the rest; its seed covers the offset and the segment's generation
 *     8       4     bytes of the record; 0: the rest of the block is padding
 *     12      4     bytes of the key; with the highest bit, it is the id of an extent (extents.h)
 *     16      n     the key, then gf_payload_write's bytes or those of the extent
 *
 * Happy path: records collect in a buffer, which is written when it is full. Reads find them there
 * until the write is done. A segment is free again when no stub points into it and it has no pins.
 *
 * Failure: a failed write keeps its buffer, and nothing is appended until a retry has succeeded.
 *
 * On close: no write may be in flight. The file has no name, so it ends with the process.
 *
 * Other cores read and release records: they borrow partitions, and a renamed list takes its
 * extents along. So the segments and buffers are under a lock, and functions marked "any core" may
 * be called there.
 */
#pragma once

#include <pthread.h>

#include "core/driver.h"
#include "modules/keyspace/stub.h"

#define GF_COLD_HEADER_SIZE 16u
#define GF_COLD_FULL_PERCENT GF_STUB_FULL_PERCENT

struct gf_worker;

struct gf_cold_segment {
    struct gf_link link; /* gf_cold_file.free */
    uint32_t generation; /* times that it was opened */
    uint32_t end;        /* offset behind its last buffer */
    uint32_t added_size; /* bytes of all records that were appended */
    uint32_t live_size;  /* ... of those to which a stub points */
    uint32_t pins;       /* reads and buffers; one more while it is open, or being cleaned */
    uint32_t rest_ticks; /* the cleaner leaves it alone until gf_cold.ticks has reached this */
};

struct gf_cold_file {
    struct gf_stub_store store; /* the heap points to it */
    struct gf_worker *worker;
    void (*written)(struct gf_worker *worker); /* a write has ended */
    int handle;
    uint64_t seed;
    uint32_t segment_size;
    uint32_t buffer_size; /* unless one record needs more */
    uint32_t segments_count;
    struct gf_cold_segment *segments; /* owned */
    struct gf_cold_segment *open;     /* or NULL */
    struct gf_list free;
    uint32_t free_count;
    pthread_mutex_t lock;
    struct gf_list buffers;         /* that are not written yet; owned */
    struct gf_cold_buffer *filling; /* the last of them; or NULL */
    size_t buffers_size;
    uint32_t writing_count, failed_count;        /* of the buffers */
    uint64_t writes, written_size, write_errors; /* so far */
};

enum gf_cold_room {
    GF_COLD_ROOM,       /* a record may be appended */
    GF_COLD_WRITING,    /* after a write */
    GF_COLD_NO_SEGMENT, /* after cleaning */
    GF_COLD_FAILED,     /* after a retry */
};

/* A record in memory. */
struct gf_cold_record {
    struct gf_bytes key, payload;
    bool is_extent;
};

/* gf_cold_file_open - makes a file of at most `size` bytes in `folder`. `worker` is set already. */
int gf_cold_file_open(struct gf_cold_file *file, const char *folder, uint64_t size);
void gf_cold_file_close(struct gf_cold_file *file);

/* gf_cold_file_deinit - ends its lock, which extents use beyond the close. */
void gf_cold_file_deinit(struct gf_cold_file *file);

void gf_cold_file_lock(const struct gf_cold_file *file);
void gf_cold_file_unlock(const struct gf_cold_file *file);

static inline uint64_t gf_cold_place(uint64_t offset, uint32_t size)
{
    return offset / GF_COLD_HEADER_SIZE << GF_STUB_SIZE_BITS | size;
}

static inline uint64_t gf_cold_place_offset(uint64_t place)
{
    return (place >> GF_STUB_SIZE_BITS) * GF_COLD_HEADER_SIZE;
}

static inline uint64_t gf_cold_round_up(uint64_t size, uint64_t unit)
{
    return (size + unit - 1) / unit * unit;
}

static inline uint64_t gf_cold_file_size(const struct gf_cold_file *file)
{
    return (uint64_t)file->segments_count * file->segment_size;
}

/* ---- writing ---- */

/* gf_cold_file_room - the last buffers and segments are only for the cleaner. */
enum gf_cold_room gf_cold_file_room(const struct gf_cold_file *file, bool is_cleaner);

/* gf_cold_file_fits - the record is not too large. */
bool gf_cold_file_fits(const struct gf_cold_file *file, struct gf_cold_record record);

/* gf_cold_file_append - there is room, and it fits. Returns its place, which counts as live. */
uint64_t gf_cold_file_append(struct gf_cold_file *file, struct gf_cold_record record);

/* gf_cold_file_flush - writes the buffer although it is not full. */
void gf_cold_file_flush(struct gf_cold_file *file);

/* gf_cold_file_retry - repeats the writes that have failed. */
void gf_cold_file_retry(struct gf_cold_file *file);

/* gf_cold_file_is_written - the segment is closed, and the disk has all of it. */
bool gf_cold_file_is_written(const struct gf_cold_file *file,
                             const struct gf_cold_segment *segment);

/* ---- reading; any core ---- */

/* gf_cold_file_pin - returns the place, which the cleaner may have changed until now. Its segment
 * is not reused until gf_cold_file_unpin. */
uint64_t gf_cold_file_pin(struct gf_cold_file *file, const uint64_t *place);
void gf_cold_file_unpin(struct gf_cold_file *file, uint64_t place);

/* gf_cold_file_release - nothing points to the place any more. It needs the lock. */
void gf_cold_file_release(struct gf_cold_file *file, uint64_t place);

/* gf_cold_file_revive - a stub points to this pinned place again. */
void gf_cold_file_revive(struct gf_cold_file *file, uint64_t place);

/* gf_cold_file_buffered - whether the record is not written yet. Copies it, unless `to` is NULL. */
bool gf_cold_file_buffered(const struct gf_cold_file *file, uint64_t place, char *to);

/* gf_cold_file_prepare - a read of the blocks around `size` bytes. The caller frees op->data, which
 * is of GF_MEMORY_BUFFERS. */
void gf_cold_file_prepare(struct gf_file_op *op, uint64_t offset, size_t size);

/* gf_cold_record_size - what GF_COLD_HEADER_SIZE bytes claim. */
uint32_t gf_cold_record_size(const char *header);

/* gf_cold_file_parse - false: `data` is not what was appended at this pinned place. */
bool gf_cold_file_parse(const struct gf_cold_file *file, uint64_t place, const char *data,
                        struct gf_cold_record *ret_record);
