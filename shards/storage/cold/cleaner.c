/* Frees the emptiest segment when few are free, by copying the records to which stubs point.
 *
 *     for each window of the segment:
 *         await read(window)
 *         for each record in it: if its key's stub has this place, await room; append; repoint
 *
 * A record stays if its partition is lent or locked as a whole, or if the command that has locked
 * its key may be reading it. While free segments are scarce, the cleaner goes over the same segment
 * again after a moment; otherwise its turn comes again later. If that has used up all free
 * segments, the values of one segment a tick go to memory instead. With such a record in every
 * segment it frees none, until the holder of the locks goes on (stall.c).
 *
 * Failure: what cannot be read or is damaged stays where it is. A command that needs it finds out.
 *
 * On close: the read in flight ends, and nothing follows.
 */
#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/payload.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define FREE_WANTED 5u /* segments */
#define DEAD_PART 16u  /* of a segment must be dead records */
#define WINDOW_SIZE (256u << 10)
#define STEP_RECORDS 256u
#define DAMAGED_TICKS 600u
#define FREE_SCARCE 3u /* segments */
#define REPEATS_MAX 4u
#define REPEAT_NS 1000000u

/* Needs the lock. NULL: none is worth it. */
static struct gf_cold_segment *segment_choose(const struct gf_cold *cold)
{
    const struct gf_cold_file *file = &cold->file;
    struct gf_cold_segment *best = NULL;

    for (uint32_t i = 0; i < file->segments_count; i++) {
        struct gf_cold_segment *it = &file->segments[i];

        if (it->live_size > 0 && (!best || it->live_size < best->live_size) &&
            it->added_size - it->live_size >= file->segment_size / DEAD_PART &&
            it->rest_ticks <= cold->ticks && gf_cold_file_is_written(file, it))
            best = it;
    }
    return best;
}

static uint64_t segment_offset(const struct gf_cold *cold)
{
    return (uint64_t)(cold->cleaner.segment - cold->file.segments) * cold->file.segment_size;
}

bool gf_cleaner_start(struct gf_cold *cold)
{
    struct gf_cold_file *file = &cold->file;
    struct gf_cleaner *cleaner = &cold->cleaner;
    uint64_t live_size = gf_cold_live_size(cold->worker);

    if (cleaner->segment)
        return true;
    gf_cold_file_lock(file);
    if (file->free_count < FREE_WANTED && live_size != cleaner->idle_live_size) {
        cleaner->segment = segment_choose(cold);
        cleaner->idle_live_size = cleaner->segment ? 0 : live_size;
    }
    if (cleaner->segment)
        cleaner->segment->pins++;
    gf_cold_file_unlock(file);
    if (!cleaner->segment)
        return false;
    cleaner->repeats = 0;
    cleaner->offset = segment_offset(cold);
    cleaner->end = cleaner->offset + cleaner->segment->end;
    gf_cold_poke(cold);
    return true;
}

bool gf_cleaner_reads_new_segment(const struct gf_cold *cold)
{
    const struct gf_cleaner *cleaner = &cold->cleaner;

    return cleaner->is_reading && cleaner->repeats == 0 && cleaner->segment->rest_ticks == 0;
}

bool gf_cleaner_wants(const struct gf_cold *cold, uint64_t place)
{
    const struct gf_cold_file *file = &cold->file;
    const struct gf_cold_segment *it =
        &file->segments[gf_cold_place_offset(place) / file->segment_size];
    bool wants;

    gf_cold_file_lock(file);
    wants = file->free_count < FREE_WANTED &&
            (it->live_size == 0 || it == cold->cleaner.segment || it->rest_ticks > 0);
    gf_cold_file_unlock(file);
    return wants;
}

static void window_drop(struct gf_cleaner *cleaner)
{
    gf_free(GF_MEMORY_BUFFERS, cleaner->read.data);
    cleaner->read = (struct gf_file_op){0};
}

static void cleaner_end(struct gf_cold *cold)
{
    struct gf_cleaner *cleaner = &cold->cleaner;

    if (cleaner->segment->rest_ticks <= cold->ticks)
        cleaner->segment->rest_ticks = cold->ticks + 1;
    window_drop(cleaner);
    cleaner->segment = NULL;
    gf_cold_file_unpin(&cold->file, gf_cold_place(cleaner->end - GF_FILE_BLOCK, 0));
    gf_cold_poke(cold);
}

static void repeat_fired(struct gf_timer *timer)
{
    struct gf_cold *cold = gf_container(timer, struct gf_cold, cleaner.repeat);

    gf_cold_file_lock(&cold->file);
    if (cold->cleaner.segment->live_size > 0)
        cold->cleaner.offset = segment_offset(cold);
    gf_cold_file_unlock(&cold->file);
    gf_cold_poke(cold);
}

/* At the segment's end. Pins may be those of guests, whose stubs come back. */
static bool repeat_begin(struct gf_cold *cold)
{
    struct gf_cleaner *cleaner = &cold->cleaner;
    bool repeats;

    gf_cold_file_lock(&cold->file);
    repeats = (cleaner->segment->live_size > 0 || cleaner->segment->pins > 1) &&
              cold->file.free_count <= FREE_SCARCE;
    gf_cold_file_unlock(&cold->file);
    if (!repeats || cleaner->repeats == REPEATS_MAX || cleaner->segment->rest_ticks > cold->ticks)
        return false;
    window_drop(cleaner);
    cleaner->repeat.fired = repeat_fired;
    gf_timer_start(cold->worker->core, &cleaner->repeat, REPEAT_NS << cleaner->repeats++);
    return true;
}

/* The next record is looked for at `offset`. */
static void damage_skip(struct gf_cold *cold, int error, uint64_t offset)
{
    struct gf_cleaner *cleaner = &cold->cleaner;

    if (cleaner->segment->rest_ticks <= cold->ticks)
        gf_incident_log(cold->worker, GF_INCIDENT_COLD_READ,
                        "a part of the cold values cannot be read (%s): check the disk of cold-dir",
                        gf_error_text(error));
    cleaner->segment->rest_ticks = cold->ticks + DAMAGED_TICKS;
    cleaner->offset = offset;
}

static void window_read_done(struct gf_op *op, int result)
{
    struct gf_cold *cold = gf_container(op, struct gf_cold, cleaner.read.op);
    struct gf_cleaner *cleaner = &cold->cleaner;

    GF_ASSERT(cleaner->is_reading);
    cleaner->is_reading = false;
    if (result != GF_OK || cleaner->read.read < cleaner->read.size)
        damage_skip(cold, GF_EIO, cleaner->end);
    gf_cold_poke(cold);
}

/* The next `size` bytes. NULL: they are being read. */
static const char *window_get(struct gf_cold *cold, uint64_t size)
{
    struct gf_cleaner *cleaner = &cold->cleaner;
    struct gf_driver *driver = cold->worker->core->driver;
    uint64_t left = cleaner->end - cleaner->offset;

    GF_ASSERT(size <= left);
    if (cleaner->offset + size <= cleaner->read.offset + cleaner->read.size)
        return cleaner->read.data + (cleaner->offset - cleaner->read.offset);
    window_drop(cleaner);
    size = size < WINDOW_SIZE ? WINDOW_SIZE : size + GF_FILE_BLOCK;
    gf_cold_file_prepare(&cleaner->read, cleaner->offset, size < left ? size : left);
    cleaner->is_reading = true;
    cleaner->read.op.done = window_read_done;
    driver->ops->file_read_at(driver, cold->file.handle, &cleaner->read);
    return NULL;
}

/* The stub that points to the place, and its keyspace; NULL: none does that may be touched now. */
static struct gf_object *stub_find(const struct gf_cold *cold, uint64_t place,
                                   struct gf_cold_key key, struct gf_keyspace **ret_keyspace)
{
    for (uint32_t form = 0; form < GF_COLD_FORMS; form++) {
        struct gf_keyspace *const *databases = gf_cold_databases(cold->worker, key.partition, form);

        for (uint32_t i = 0; databases && i < cold->databases.count; i++) {
            struct gf_keyspace *keyspace = databases[cold->databases.numbers[i]];
            struct gf_object *stub = keyspace ? gf_stub_find(keyspace, key.hash) : NULL;

            if (stub && gf_stub_place(stub) == place) {
                *ret_keyspace = keyspace;
                return stub;
            }
        }
    }
    return NULL;
}

/* Every fetched record pins its segment, and so does the cleaner. */
static bool segment_has_readers(const struct gf_cold *cold)
{
    bool has_readers;

    gf_cold_file_lock(&cold->file);
    has_readers = cold->cleaner.segment->pins > 1;
    gf_cold_file_unlock(&cold->file);
    return has_readers;
}

/* The stub of a locked key may get another place, but no value: a paused command may point to it.
 * A load finds a fetched record by its place, and would block if that had changed. */
static void record_rescue(struct gf_cold *cold, uint64_t place, struct gf_cold_record record,
                          bool has_room)
{
    struct gf_cold_key key = gf_cold_key_of(cold->worker, record.key);
    struct gf_keyspace *keyspace;
    bool may_touch = key.is_free || (has_room && !segment_has_readers(cold));
    struct gf_object *stub = may_touch ? stub_find(cold, place, key, &keyspace) : NULL;
    struct gf_value value;

    if (stub && has_room) {
        gf_stub_move(keyspace, stub, gf_cold_file_append(&cold->file, record));
        cold->counts.cleaned_size += gf_stub_place_size(place);
    } else if (stub &&
               gf_payload_read(gf_keyspace_context_of(keyspace), record.payload, NULL, &value)) {
        (void)gf_stub_fill(keyspace, key.hash, stub, &value);
        cold->cleaner.filled_size += gf_stub_place_size(place);
    }
}

/* false: it waits for a read, a write or the tick. */
static bool record_clean(struct gf_cold *cold)
{
    struct gf_cleaner *cleaner = &cold->cleaner;
    enum gf_cold_room room = gf_cold_file_room(&cold->file, true);
    const char *data = window_get(cold, GF_COLD_HEADER_SIZE);
    struct gf_cold_record record;
    uint64_t place;
    uint32_t size;

    if (!data || room == GF_COLD_WRITING || room == GF_COLD_FAILED ||
        (room == GF_COLD_NO_SEGMENT && cleaner->filled_size >= cold->file.segment_size))
        return false;
    size = gf_cold_record_size(data);
    if (size == 0 && cleaner->offset % GF_FILE_BLOCK != 0) {
        cleaner->offset = gf_cold_round_up(cleaner->offset, GF_FILE_BLOCK);
        return true;
    }
    if (size >> GF_STUB_SIZE_BITS || size > cleaner->end - cleaner->offset || size == 0) {
        damage_skip(cold, GF_ECORRUPT, cleaner->end);
        return true;
    }
    data = window_get(cold, size);
    if (!data)
        return false;
    place = gf_cold_place(cleaner->offset, size);
    cleaner->offset += gf_cold_round_up(size, GF_COLD_HEADER_SIZE);
    if (!gf_cold_file_parse(&cold->file, place, data, &record))
        damage_skip(cold, GF_ECORRUPT, cleaner->offset);
    else if (!record.is_extent)
        record_rescue(cold, place, record, room == GF_COLD_ROOM);
    else if (room == GF_COLD_ROOM)
        gf_extent_rescue(cold, place, record);
    return true;
}

void gf_cleaner_step(struct gf_cold *cold)
{
    struct gf_cleaner *cleaner = &cold->cleaner;

    if (cleaner->is_reading || !gf_timer_is_idle(&cleaner->repeat) || !gf_cleaner_start(cold))
        return;
    for (uint32_t i = 0; i < STEP_RECORDS; i++) {
        if (cleaner->offset == cleaner->end) {
            if (!repeat_begin(cold))
                cleaner_end(cold);
            return;
        }
        if (!record_clean(cold))
            return;
    }
    gf_cold_poke(cold);
}
