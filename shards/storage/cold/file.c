/* The segments of the file, and the buffers on their way into it. See file.h. */
#include "shards/storage/cold/file.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/hash.h"
#include "shards/base/stats/bounds.h"
#include "shards/worker.h"

#define SEGMENTS_WANTED 128u /* so that the few free ones are a small part of a small file */
#define SEGMENT_SIZE_MIN (16u << 10)
#define SEGMENT_SIZE_MAX (4u << 20)
#define BUFFER_SIZE_MAX (128u << 10)
#define BUFFERS_MAX 4u      /* the cleaner may fill as many again */
#define CLEANER_SEGMENTS 2u /* free ones that only the cleaner opens */
#define VALUE_SIZE_MAX (1u << 20)
#define EXTENT_BIT (1u << 31)
#define KEY_ALLOWANCE 4096u /* bytes that a record may have beyond the largest value */

_Static_assert(VALUE_SIZE_MAX + KEY_ALLOWANCE < 1u << GF_STUB_SIZE_BITS, "it fits a place");

struct header {
    uint64_t checksum;
    uint32_t size, key_size;
};

_Static_assert(sizeof(struct header) == GF_COLD_HEADER_SIZE, "as in file.h");

struct gf_cold_buffer {
    struct gf_link link; /* gf_cold_file.buffers */
    struct gf_cold_file *file;
    struct gf_file_op write; /* owns its data */
    size_t used, capacity;
    bool is_writing, has_failed;
};

void gf_cold_file_lock(const struct gf_cold_file *file)
{
    pthread_mutex_lock((pthread_mutex_t *)&file->lock);
}

void gf_cold_file_unlock(const struct gf_cold_file *file)
{
    pthread_mutex_unlock((pthread_mutex_t *)&file->lock);
}

/* ---- segments; the static functions need the lock -------------------------------------------- */

static struct gf_cold_segment *segment_at(const struct gf_cold_file *file, uint64_t offset)
{
    GF_ASSERT(offset < gf_cold_file_size(file));
    return &file->segments[offset / file->segment_size];
}

static void segment_free_if_unused(struct gf_cold_file *file, struct gf_cold_segment *segment)
{
    if (segment->live_size > 0 || segment->pins > 0)
        return;
    gf_list_push_front(&file->free, &segment->link);
    file->free_count++;
}

static void segment_unpin(struct gf_cold_file *file, struct gf_cold_segment *segment)
{
    GF_ASSERT(segment->pins > 0);
    segment->pins--;
    segment_free_if_unused(file, segment);
}

static void segment_open_next(struct gf_cold_file *file)
{
    GF_ASSERT(file->free_count > 0);
    if (file->open)
        segment_unpin(file, file->open);
    file->open = gf_container(gf_list_pop_front(&file->free), struct gf_cold_segment, link);
    file->free_count--;
    *file->open = (struct gf_cold_segment){.generation = file->open->generation + 1, .pins = 1};
}

/* One stub more or less points to the place. */
static void live_add(struct gf_cold_file *file, uint64_t place, int32_t count)
{
    struct gf_cold_segment *segment = segment_at(file, gf_cold_place_offset(place));
    int64_t size = (int64_t)count * gf_stub_place_size(place);
    uint64_t total = atomic_load_explicit(&file->store.live_size, memory_order_relaxed);

    GF_ASSERT(gf_link_is_free(&segment->link));
    segment->live_size += (uint32_t)size;
    GF_ASSERT(segment->live_size <= segment->added_size);
    atomic_store_explicit(&file->store.live_size, total + (uint64_t)size, memory_order_relaxed);
    gf_figure_store(&file->worker->maxmemory.ledger.file_live_size, total + (uint64_t)size);
    segment_free_if_unused(file, segment);
}

void gf_cold_file_release(struct gf_cold_file *file, uint64_t place)
{
    live_add(file, place, -1);
}

void gf_cold_file_revive(struct gf_cold_file *file, uint64_t place)
{
    gf_cold_file_lock(file);
    live_add(file, place, 1);
    gf_cold_file_unlock(file);
}

uint64_t gf_cold_file_pin(struct gf_cold_file *file, const uint64_t *place)
{
    struct gf_cold_segment *segment;
    uint64_t pinned;

    gf_cold_file_lock(file);
    pinned = *place;
    segment = segment_at(file, gf_cold_place_offset(pinned));
    GF_ASSERT(gf_link_is_free(&segment->link));
    segment->pins++;
    gf_cold_file_unlock(file);
    return pinned;
}

void gf_cold_file_unpin(struct gf_cold_file *file, uint64_t place)
{
    gf_cold_file_lock(file);
    segment_unpin(file, segment_at(file, gf_cold_place_offset(place)));
    gf_cold_file_unlock(file);
}

/* ---- records --------------------------------------------------------------------------------- */

/* With the generation, an older record of the same key cannot pass for a write that was lost. */
static uint64_t checksum_of(const struct gf_cold_file *file, uint64_t place, const char *data)
{
    const uint64_t seeds[] = {place, segment_at(file, gf_cold_place_offset(place))->generation};

    return gf_hash64(data + sizeof(uint64_t), gf_stub_place_size(place) - sizeof(uint64_t),
                     gf_hash64(seeds, sizeof(seeds), file->seed));
}

static size_t record_size(struct gf_cold_record record)
{
    return GF_COLD_HEADER_SIZE + record.key.size + record.payload.size;
}

static void record_format(const struct gf_cold_file *file, uint64_t place,
                          struct gf_cold_record record, char *to)
{
    struct header header = {.size = gf_stub_place_size(place),
                            .key_size =
                                (uint32_t)record.key.size | (record.is_extent ? EXTENT_BIT : 0)};

    memcpy(to, &header, sizeof(header));
    memcpy(to + sizeof(header), record.key.data, record.key.size);
    memcpy(to + sizeof(header) + record.key.size, record.payload.data, record.payload.size);
    memset(to + header.size, 0, gf_cold_round_up(header.size, GF_COLD_HEADER_SIZE) - header.size);
    header.checksum = checksum_of(file, place, to);
    memcpy(to, &header, sizeof(header));
}

uint32_t gf_cold_record_size(const char *header)
{
    struct header it;

    memcpy(&it, header, sizeof(it));
    return it.size;
}

bool gf_cold_file_parse(const struct gf_cold_file *file, uint64_t place, const char *data,
                        struct gf_cold_record *ret_record)
{
    uint32_t size = gf_stub_place_size(place);
    struct header header;

    if (size <= sizeof(header))
        return false;
    memcpy(&header, data, sizeof(header));
    ret_record->is_extent = header.key_size & EXTENT_BIT;
    header.key_size &= ~EXTENT_BIT;
    if (header.size != size || header.key_size >= size - sizeof(header) ||
        header.checksum != checksum_of(file, place, data))
        return false;
    data += sizeof(header);
    ret_record->key = (struct gf_bytes){.data = data, .size = header.key_size};
    ret_record->payload = (struct gf_bytes){.data = data + header.key_size,
                                            .size = size - sizeof(header) - header.key_size};
    return true;
}

void gf_cold_file_prepare(struct gf_file_op *op, uint64_t offset, size_t size)
{
    op->offset = offset - offset % GF_FILE_BLOCK;
    op->size = gf_cold_round_up(offset + size, GF_FILE_BLOCK) - op->offset;
    op->data = gf_alloc_aligned(GF_MEMORY_BUFFERS, op->size, GF_FILE_BLOCK);
}

/* ---- buffers --------------------------------------------------------------------------------- */

static struct gf_cold_buffer *buffer_next(const struct gf_cold_file *file,
                                          const struct gf_cold_buffer *buffer)
{
    struct gf_link *link =
        buffer ? gf_list_next(&file->buffers, &buffer->link) : gf_list_peek_front(&file->buffers);

    return link ? gf_container(link, struct gf_cold_buffer, link) : NULL;
}

static void buffer_destroy(struct gf_cold_buffer *buffer)
{
    struct gf_cold_file *file = buffer->file;

    GF_ASSERT(!buffer->is_writing);
    gf_cold_file_lock(file);
    gf_list_remove(&buffer->link);
    segment_unpin(file, segment_at(file, buffer->write.offset));
    gf_cold_file_unlock(file);
    file->buffers_size -= buffer->capacity;
    file->failed_count -= buffer->has_failed;
    gf_free(GF_MEMORY_BUFFERS, buffer->write.data);
    gf_free(GF_MEMORY_BUFFERS, buffer);
}

static void buffer_write_done(struct gf_op *op, int result)
{
    struct gf_cold_buffer *buffer = gf_container(op, struct gf_cold_buffer, write.op);
    struct gf_cold_file *file = buffer->file;

    GF_ASSERT(buffer->is_writing);
    buffer->is_writing = false;
    file->writing_count--;
    if (result == GF_OK) {
        file->writes++;
        file->written_size += buffer->write.size;
        buffer_destroy(buffer);
    } else {
        file->write_errors++;
        file->failed_count += !buffer->has_failed;
        buffer->has_failed = true;
        gf_incident_log(file->worker, GF_INCIDENT_COLD_WRITE,
                        "cold values cannot be written (%s): they stay in memory, and "
                        "maxmemory-policy applies",
                        gf_error_text(result));
    }
    file->written(file->worker);
}

static void buffer_write(struct gf_cold_buffer *buffer)
{
    struct gf_driver *driver = buffer->file->worker->core->driver;

    GF_ASSERT(!buffer->is_writing);
    buffer->is_writing = true;
    buffer->file->writing_count++;
    buffer->write.op.done = buffer_write_done;
    driver->ops->file_write_at(driver, buffer->file->handle, &buffer->write);
}

/* Writes the buffer that is being filled. Returns the bytes of its padding. */
static size_t filling_end(struct gf_cold_file *file)
{
    struct gf_cold_buffer *buffer = file->filling;

    if (!buffer)
        return 0;
    file->filling = NULL;
    buffer->write.size = gf_cold_round_up(buffer->used, GF_FILE_BLOCK);
    memset(buffer->write.data + buffer->used, 0, buffer->write.size - buffer->used);
    file->open->end += (uint32_t)buffer->write.size;
    buffer_write(buffer);
    return buffer->write.size - buffer->used;
}

/* A new buffer, with room for at least `size` bytes. */
static void filling_begin(struct gf_cold_file *file, size_t size)
{
    struct gf_cold_buffer *buffer = gf_alloc_zero(GF_MEMORY_BUFFERS, sizeof(*buffer));
    size_t left;

    GF_ASSERT(!file->filling);
    gf_cold_file_lock(file);
    if (!file->open || file->open->end + size > file->segment_size)
        segment_open_next(file);
    file->open->pins++;
    left = file->segment_size - file->open->end;
    if (size < file->buffer_size)
        size = left < file->buffer_size ? left : file->buffer_size;
    gf_cold_file_prepare(
        &buffer->write,
        (uint64_t)(file->open - file->segments) * file->segment_size + file->open->end, size);
    buffer->file = file;
    buffer->capacity = buffer->write.size;
    gf_list_push_back(&file->buffers, &buffer->link);
    gf_cold_file_unlock(file);
    file->buffers_size += buffer->capacity;
    file->filling = buffer;
}

enum gf_cold_room gf_cold_file_room(const struct gf_cold_file *file, bool is_cleaner)
{
    size_t size_max = (size_t)file->buffer_size * BUFFERS_MAX * (is_cleaner ? 2 : 1);
    uint32_t free_count;

    if (file->failed_count > 0)
        return GF_COLD_FAILED;
    if (file->writing_count > 0 && file->buffers_size > size_max)
        return GF_COLD_WRITING;
    gf_cold_file_lock(file);
    free_count = file->free_count;
    gf_cold_file_unlock(file);
    return free_count > (is_cleaner ? 0 : CLEANER_SEGMENTS) ? GF_COLD_ROOM : GF_COLD_NO_SEGMENT;
}

bool gf_cold_file_fits(const struct gf_cold_file *file, struct gf_cold_record record)
{
    return record_size(record) <= file->store.size_max + KEY_ALLOWANCE;
}

uint64_t gf_cold_file_append(struct gf_cold_file *file, struct gf_cold_record record)
{
    uint32_t size = (uint32_t)record_size(record);
    struct gf_cold_buffer *buffer;
    uint64_t place;

    GF_ASSERT(gf_cold_file_fits(file, record));
    if (!file->filling || file->filling->used + size > file->filling->capacity) {
        (void)filling_end(file);
        filling_begin(file, size);
    }
    buffer = file->filling;
    place = gf_cold_place(buffer->write.offset + buffer->used, size);
    record_format(file, place, record, buffer->write.data + buffer->used);
    gf_cold_file_lock(file);
    buffer->used += gf_cold_round_up(size, GF_COLD_HEADER_SIZE);
    file->open->added_size += size;
    live_add(file, place, 1);
    gf_cold_file_unlock(file);
    return place;
}

/* This padding counts as a dead record, because the cleaner can win it back. */
void gf_cold_file_flush(struct gf_cold_file *file)
{
    size_t padding = filling_end(file);

    if (padding == 0)
        return;
    gf_cold_file_lock(file);
    file->open->added_size += (uint32_t)padding;
    gf_cold_file_unlock(file);
}

void gf_cold_file_retry(struct gf_cold_file *file)
{
    for (struct gf_cold_buffer *it = NULL; (it = buffer_next(file, it));) {
        if (it->has_failed && !it->is_writing)
            buffer_write(it);
    }
}

bool gf_cold_file_buffered(const struct gf_cold_file *file, uint64_t place, char *to)
{
    uint64_t offset = gf_cold_place_offset(place);
    struct gf_cold_buffer *it = NULL;

    gf_cold_file_lock(file);
    while ((it = buffer_next(file, it)) && offset - it->write.offset >= it->used)
        continue;
    if (it && to)
        memcpy(to, it->write.data + (offset - it->write.offset), gf_stub_place_size(place));
    gf_cold_file_unlock(file);
    return it != NULL;
}

bool gf_cold_file_is_written(const struct gf_cold_file *file, const struct gf_cold_segment *segment)
{
    for (struct gf_cold_buffer *it = NULL; (it = buffer_next(file, it));) {
        if (segment_at(file, it->write.offset) == segment)
            return false;
    }
    return segment != file->open;
}

/* ---- the file -------------------------------------------------------------------------------- */

static void sizes_choose(struct gf_cold_file *file, uint64_t size)
{
    uint64_t segment_size = size / SEGMENTS_WANTED / GF_FILE_BLOCK * GF_FILE_BLOCK;

    if (segment_size < SEGMENT_SIZE_MIN)
        segment_size = SEGMENT_SIZE_MIN;
    if (segment_size > SEGMENT_SIZE_MAX)
        segment_size = SEGMENT_SIZE_MAX;
    file->segment_size = (uint32_t)segment_size;
    file->segments_count = (uint32_t)(size / segment_size);
    file->buffer_size = segment_size < BUFFER_SIZE_MAX ? file->segment_size : BUFFER_SIZE_MAX;
    file->store.size_max = segment_size / 2 < VALUE_SIZE_MAX ? segment_size / 2 : VALUE_SIZE_MAX;
}

/* Returns a handle, or an error. The name goes first, so that a crash leaves no large file. */
static int nameless_open(const struct gf_cold_file *file, const char *folder)
{
    struct gf_driver *driver = file->worker->core->driver;
    char path[PATH_MAX];
    int handle;
    int error = driver->ops->dir_make(driver, folder);

    if (error != GF_OK)
        return error;
    (void)snprintf(path, sizeof(path), "%s/cold-%08x", folder, (unsigned)file->seed);
    handle = driver->ops->file_open(
        driver, path, GF_FILE_WRITE | GF_FILE_CREATE | GF_FILE_DIRECT | GF_FILE_SCATTERED);
    if (handle < 0)
        return handle;
    error = driver->ops->file_remove(driver, path);
    if (error == GF_OK)
        error = driver->ops->file_allocate(driver, handle, gf_cold_file_size(file));
    if (error == GF_OK)
        return handle;
    driver->ops->file_close(driver, handle);
    return error;
}

int gf_cold_file_open(struct gf_cold_file *file, const char *folder, uint64_t size)
{
    struct gf_driver *driver = file->worker->core->driver;

    sizes_choose(file, size);
    driver->ops->random(driver, &file->seed, sizeof(file->seed));
    file->handle = nameless_open(file, folder);
    if (file->handle < 0)
        return file->handle;
    pthread_mutex_init(&file->lock, NULL);
    gf_list_init(&file->free);
    gf_list_init(&file->buffers);
    file->segments = gf_alloc_zero(GF_MEMORY_OTHER, file->segments_count * sizeof(*file->segments));
    for (uint32_t i = file->segments_count; i-- > 0;)
        segment_free_if_unused(file, &file->segments[i]);
    return GF_OK;
}

void gf_cold_file_close(struct gf_cold_file *file)
{
    struct gf_driver *driver = file->worker->core->driver;

    while (!gf_list_empty(&file->buffers))
        buffer_destroy(buffer_next(file, NULL));
    driver->ops->file_close(driver, file->handle);
}

/* Until here, another core may be reading an extent ahead. */
void gf_cold_file_deinit(struct gf_cold_file *file)
{
    gf_free(GF_MEMORY_OTHER, file->segments);
    pthread_mutex_destroy(&file->lock);
}
