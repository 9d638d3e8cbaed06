/* Sorts records into buckets, and merges some of those again. See backup_spool.h. */
#include "tools/backup_spool.h"

#include <sys/stat.h>

#include "core/alloc.h"
#include "core/error.h"
#include "core/list.h"
#include "core/text.h"
#include "raft/group.h"
#include "tools/backup_file.h"
#include "tools/backup_restore.h"
#include "tools/client.h"

#define STEP_WEIGHT 64 /* bytes that a key needs beside its name and its value */
#define NO_MORE UINT64_MAX

/* In front of each payload. Only this process reads it. */
struct head {
    uint64_t number; /* of the record, among those of all partitions */
    uint64_t index, term, size;
    uint32_t group;
    uint16_t type, kind;
};

/* A file, and its next record. */
struct cursor {
    FILE *file;
    struct head head;
};

/* ---- writing --------------------------------------------------------------------------------- */

static FILE *file_open(const struct backup_spool *spool)
{
    FILE *file = fdopen(backup_file_open_nameless(spool->marks.dir), "a+");

    if (!file)
        backup_file_fail("open a file in", spool->marks.dir);
    return file;
}

static void file_add(const struct backup_spool *spool, FILE *file, const struct gf_record *record,
                     struct gf_bytes payload)
{
    const struct head head = {.number = spool->records_count,
                              .index = record->index,
                              .term = record->term,
                              .size = payload.size,
                              .group = record->group,
                              .type = (uint16_t)record->type,
                              .kind = record->kind};

    if (fwrite(&head, sizeof(head), 1, file) != 1 ||
        (payload.size > 0 && fwrite(payload.data, payload.size, 1, file) != 1))
        backup_file_fail("write to", spool->marks.dir);
}

static uint64_t step_weight(const struct gf_entry_reader *reader, enum gf_entry_result what)
{
    if (what == GF_ENTRY_RAN)
        return STEP_WEIGHT + reader->command.size;
    if (what == GF_ENTRY_VALUE || what == GF_ENTRY_DRAFT)
        return STEP_WEIGHT + reader->value.key.size + reader->value.bytes.size;
    return what == GF_ENTRY_JOINT ? STEP_WEIGHT + reader->joint.entry.size : 0;
}

/* The steps of a rewrite are needed by a partition whose log begins at one. */
static void step_outline(const struct gf_entry_reader *reader, enum gf_entry_result what,
                         struct gf_buf *outline)
{
    static const char empty_entry = GF_ENTRY_VERSION;
    struct gf_entry_state state = {0};

    if (what == GF_ENTRY_JOINT) {
        struct gf_entry_joint joint = reader->joint;

        joint.entry = (struct gf_bytes){.data = &empty_entry, .size = 1};
        gf_entry_add_joint(outline, &state, &joint);
    } else if (what == GF_ENTRY_DONE || what == GF_ENTRY_ABORT) {
        gf_entry_add_outcome(outline, &state, what, reader->joint.number);
    } else if (what == GF_ENTRY_EPOCH || what == GF_ENTRY_SAFE || what == GF_ENTRY_VOID) {
        gf_entry_add_epoch(outline, &state, what, reader->epoch);
    } else if (what == GF_ENTRY_ANEW) {
        gf_entry_add_anew(outline, &state);
    } else if (what == GF_ENTRY_WRITTEN) {
        gf_entry_add_written(outline, &state, 0);
    } else if (what == GF_ENTRY_RAN && gf_archive_is_restart(reader->words, reader->words_count)) {
        gf_entry_add_words(outline, &state, &reader->seen, reader->words, reader->words_count);
    }
}

/* Puts the outline into spool->payload, and returns the entry's weight. A term's first step decides
 * what counts of the term before, so a SAFE 0, which says nothing, keeps its place. */
static uint64_t entry_outline(struct backup_spool *spool, struct gf_bytes entry, bool begins_term)
{
    enum gf_entry_result what;
    struct gf_limits limits;
    uint64_t weight = 0;

    spool->payload.size = 0;
    gf_entry_read(&spool->reader, entry, &limits);
    do {
        what = gf_entry_next(&spool->reader);
        GF_ASSERT(what != GF_ENTRY_DAMAGED); /* backup_chunks has read it */
        weight += step_weight(&spool->reader, what);
        step_outline(&spool->reader, what, &spool->payload);
        if (begins_term && spool->payload.size == 0)
            gf_entry_add_epoch(&spool->payload, &(struct gf_entry_state){0}, GF_ENTRY_SAFE, 0);
    } while (what != GF_ENTRY_END);
    return weight;
}

static void record_add(struct backup_chunks *chunks, const struct gf_record *record)
{
    struct backup_spool *spool = gf_container(chunks, struct backup_spool, chunks);
    struct backup_bucket *bucket = &spool->buckets[record->group % BACKUP_BUCKETS_MAX];

    if (!spool->begins_term)
        spool->begins_term =
            gf_alloc_zero(GF_MEMORY_OTHER, chunks->origin.partitions_count * sizeof(bool));
    if (!bucket->file)
        bucket->file = file_open(spool);
    spool->records_count++;
    file_add(spool, bucket->file, record, record->payload);
    if (record->type != GF_RECORD_ENTRY || record->kind != GF_ENTRY_COMMAND) {
        spool->begins_term[record->group] = true;
        file_add(spool, spool->outline, record, record->payload);
        return;
    }
    bucket->weight += entry_outline(spool, record->payload, spool->begins_term[record->group]);
    spool->begins_term[record->group] = false;
    if (spool->payload.size > 0)
        file_add(spool, spool->outline, record, gf_buf_bytes(&spool->payload));
}

static void must_read(int error)
{
    if (error != GF_OK)
        client_fail(CLIENT_FAILED, "%s", backup_chunks_why(error));
}

static void chunk_take(struct backup_marks *marks, struct gf_bytes chunk)
{
    must_read(backup_chunks_add(&gf_container(marks, struct backup_spool, marks)->chunks, chunk));
}

void backup_spool_open(struct backup_spool *spool, const char *dir, bool without_settings)
{
    *spool = (struct backup_spool){.chunks = {.record = record_add,
                                              .node = 1,
                                              .without_settings = without_settings,
                                              .without_feeds = true}};
    backup_marks_open(&spool->marks, dir, chunk_take);
    spool->outline = file_open(spool);
}

void backup_spool_finish(struct backup_spool *spool)
{
    backup_marks_close(&spool->marks);
    must_read(backup_chunks_finish(&spool->chunks));
    if (fflush(NULL) != 0)
        backup_file_fail("write to", spool->marks.dir);
}

void backup_spool_close(struct backup_spool *spool)
{
    for (uint32_t i = 0; i < BACKUP_BUCKETS_MAX && spool->buckets[i].file; i++)
        fclose(spool->buckets[i].file);
    fclose(spool->outline);
    backup_chunks_deinit(&spool->chunks);
    gf_free(GF_MEMORY_OTHER, spool->begins_term);
    gf_entry_reader_deinit(&spool->reader);
    gf_buf_deinit(&spool->payload);
}

/* ---- reading --------------------------------------------------------------------------------- */

bool backup_spool_next(const struct backup_spool *spool, uint64_t weight_max,
                       struct backup_range *range)
{
    uint64_t weight = 0;

    range->first = range->end;
    for (; range->end < BACKUP_BUCKETS_MAX && spool->buckets[range->end].file; range->end++) {
        weight += spool->buckets[range->end].weight;
        if (weight > weight_max && range->end > range->first)
            break;
    }
    return range->end > range->first;
}

static void cursor_step(const struct backup_spool *spool, struct cursor *cursor)
{
    if (fread(&cursor->head, sizeof(cursor->head), 1, cursor->file) == 1)
        return;
    if (ferror(cursor->file))
        backup_file_fail("read from", spool->marks.dir);
    cursor->head.number = NO_MORE;
}

static void cursor_open(const struct backup_spool *spool, struct cursor *cursor, FILE *file)
{
    cursor->file = file;
    if (fseek(file, 0, SEEK_SET) != 0)
        backup_file_fail("read from", spool->marks.dir);
    cursor_step(spool, cursor);
}

/* The payload is valid until the next call. */
static struct gf_record cursor_take(struct backup_spool *spool, struct cursor *cursor)
{
    struct head head = cursor->head;

    spool->payload.size = 0;
    if (gf_buf_reserve(&spool->payload, head.size) != GF_OK)
        client_fail(CLIENT_FAILED, "no memory for an entry of the backup");
    if (head.size > 0 && fread(spool->payload.data, head.size, 1, cursor->file) != 1)
        backup_file_fail("read from", spool->marks.dir);
    spool->payload.size = head.size;
    cursor_step(spool, cursor);
    return (struct gf_record){.type = (enum gf_record_type)head.type,
                              .kind = (uint8_t)head.kind,
                              .group = (uint16_t)head.group,
                              .index = head.index,
                              .term = head.term,
                              .payload = gf_buf_bytes(&spool->payload)};
}

/* The one with the earliest record; or NULL. */
static struct cursor *cursors_first(struct cursor *cursors, uint32_t count)
{
    struct cursor *first = cursors;

    for (uint32_t i = 1; i < count; i++) {
        if (cursors[i].head.number < first->head.number)
            first = &cursors[i];
    }
    return first->head.number != NO_MORE ? first : NULL;
}

void backup_spool_extract(struct backup_spool *spool, struct backup_range range, const char *dir)
{
    const struct backup_restore_options options = {.dir = dir, .source = &spool->chunks};
    uint64_t *last_indexes =
        gf_alloc_zero(GF_MEMORY_OTHER, spool->chunks.origin.partitions_count * sizeof(uint64_t));
    struct cursor cursors[1 + BACKUP_BUCKETS_MAX], *cursor;
    struct backup_restore *restore;
    uint32_t count = 0;

    if (mkdir(dir, 0700) != 0)
        backup_file_fail("make", dir);
    restore = backup_restore_open(&options);
    cursor_open(spool, &cursors[count++], spool->outline);
    for (uint32_t i = range.first; i < range.end; i++)
        cursor_open(spool, &cursors[count++], spool->buckets[i].file);
    while ((cursor = cursors_first(cursors, count))) {
        struct gf_record record = cursor_take(spool, cursor);
        uint32_t bucket = record.group % BACKUP_BUCKETS_MAX;

        if (cursor->file == spool->outline && bucket >= range.first && bucket < range.end)
            continue;
        if (record.type == GF_RECORD_BEGIN)
            last_indexes[record.group] = record.index;
        else if (record.type == GF_RECORD_ENTRY) /* an outline lacks most entries */
            record.index = ++last_indexes[record.group];
        backup_restore_record(restore, &record);
    }
    (void)backup_restore_finish(restore); /* the spool knows */
    gf_free(GF_MEMORY_OTHER, last_indexes);
}
