/* Cuts, and the table of readers. See archive.h. */
#include "shards/storage/log/archive.h"

#include "core/alloc.h"
#include "core/log.h"
#include "shards/base/placement/wire_format.h"
#include "shards/server.h"
#include "shards/storage/log/archive_format.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/cut.h"
#include "shards/worker.h"

#define READ_SIZE (256u << 10)    /* bytes of one read, on all cores together ... */
#define CORE_SIZE_MIN (16u << 10) /* ... unless they are very many */
#define NS_PER_S 1000000000u

struct gf_archive_reader {
    struct gf_tail *tail; /* owned; NULL: this row is free */
    uint64_t id;
    uint64_t silence_ns;
    uint64_t heard_ns;
    struct gf_cut cut;
};

/* ---- cuts under locks ------------------------------------------------------------------------ */

void gf_archive_note_ends(struct gf_worker *worker)
{
    struct gf_durable *durable = &worker->durable;

    if (!durable->ends)
        durable->ends = gf_alloc(GF_MEMORY_OTHER,
                                 worker->server->router.partitions_count * sizeof(*durable->ends));
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        bool has_log =
            worker->layout.mixes_leaders ? gf_serving_has(durable->serving, id) : worker->record.on;

        durable->ends[id] =
            has_log ? gf_tail_end_of(durable->journal, id) : (struct gf_log_place){0};
    }
}

void gf_archive_cut(struct gf_worker *worker, struct gf_chain *places)
{
    const struct gf_server *server = worker->server;

    if (worker->core->count == 1) /* it has run without a loan */
        gf_archive_note_ends(worker);
    for (uint32_t id = 0; id < server->router.partitions_count; id++) {
        struct gf_log_place end = server->workers[server->router.owners[id]].durable.ends[id];

        if (end.index != 0)
            gf_archive_save_place(&(struct gf_saver){.chain = places}, (uint16_t)id, end);
    }
}

/* ---- readers --------------------------------------------------------------------------------- */

static uint32_t rows_count(const struct gf_worker *worker)
{
    return worker->durable.readers ? GF_ARCHIVE_READERS_MAX : 0;
}

/* Id 0 finds a free row. */
static struct gf_archive_reader *reader_find(const struct gf_worker *worker, uint64_t id)
{
    for (uint32_t i = 0; i < rows_count(worker); i++) {
        if (worker->durable.readers[i].id == id)
            return &worker->durable.readers[i];
    }
    return NULL;
}

static void reader_drop(struct gf_archive_reader *reader)
{
    if (!reader || !reader->tail)
        return;
    gf_cut_cancel(&reader->cut);
    gf_tail_close(reader->tail);
    *reader = (struct gf_archive_reader){0};
}

static void places_give(const struct gf_worker *worker, struct gf_bytes places,
                        struct gf_tail *tail,
                        void (*give)(struct gf_tail *, uint16_t, struct gf_log_place))
{
    const struct gf_router *router = &worker->server->router;
    struct gf_loader loader = gf_loader_of(places);

    while (gf_loader_left(&loader) > 0) {
        struct gf_log_place place;
        uint16_t partition = gf_archive_load_place(&loader, router->partitions_count, &place);

        if (router->owners[partition] == worker->core->id)
            give(tail, partition, place);
    }
}

bool gf_archive_open(struct gf_worker *worker, uint64_t id, uint64_t silence_s,
                     struct gf_bytes places)
{
    struct gf_durable *durable = &worker->durable;
    struct gf_archive_reader *reader;

    gf_archive_close(worker, id);
    if (!worker->record.on)
        return true; /* it has just stopped serving, as the first read will tell */
    if (!durable->readers)
        durable->readers = gf_alloc_zero(GF_MEMORY_OTHER, GF_ARCHIVE_READERS_MAX * sizeof(*reader));
    reader = reader_find(worker, 0);
    if (!reader)
        return false;
    *reader = (struct gf_archive_reader){.tail = gf_tail_open(durable->journal),
                                         .id = id,
                                         .silence_ns = silence_s * NS_PER_S,
                                         .heard_ns = worker->core->now_ns};
    places_give(worker, places, reader->tail, gf_tail_follow);
    return true;
}

struct saving_sink {
    struct gf_tail_sink sink;
    struct gf_saver saver;
};

static void fragment_save(struct gf_tail_sink *sink, const struct gf_fragment *fragment)
{
    gf_archive_save_fragment(&gf_container(sink, struct saving_sink, sink)->saver, fragment);
}

enum gf_tail_state gf_archive_read(struct gf_worker *worker, uint64_t id, struct gf_bytes goals,
                                   struct gf_chain *fragments)
{
    struct gf_archive_reader *reader = reader_find(worker, id);
    struct saving_sink saving = {.sink.take = fragment_save, .saver.chain = fragments};
    size_t size = READ_SIZE / worker->core->count;

    if (!reader)
        return GF_TAIL_BROKEN;
    reader->heard_ns = worker->core->now_ns;
    places_give(worker, goals, reader->tail, gf_tail_aim);
    return gf_tail_read(reader->tail, size > CORE_SIZE_MIN ? size : CORE_SIZE_MIN, &saving.sink);
}

struct gf_cut *gf_archive_cut_of(const struct gf_worker *worker, uint64_t id)
{
    struct gf_archive_reader *reader = reader_find(worker, id);

    if (!reader)
        return NULL;
    reader->heard_ns = worker->core->now_ns;
    return &reader->cut;
}

void gf_archive_close(struct gf_worker *worker, uint64_t id)
{
    reader_drop(reader_find(worker, id));
}

/* Why the reader has to go; or NULL. */
static const char *reader_fault(const struct gf_worker *worker,
                                const struct gf_archive_reader *reader)
{
    if (worker->core->now_ns > reader->heard_ns + reader->silence_ns)
        return "it has stopped reading";
    if (gf_tail_keeps_files(reader->tail) &&
        (gf_compact_is_scarce(worker) || worker->durable.disk[GF_DISK_FULL]))
        return "the disk needs the room";
    return NULL;
}

void gf_archive_tick(struct gf_worker *worker)
{
    for (uint32_t i = 0; i < rows_count(worker); i++) {
        struct gf_archive_reader *reader = &worker->durable.readers[i];
        const char *fault = reader->tail ? reader_fault(worker, reader) : NULL;

        if (!fault)
            continue;
        gf_log_line(GF_LOG_WARNING, "backup: the log is no longer kept for a backup: %s", fault);
        reader_drop(reader);
    }
}

void gf_archive_leave(const struct gf_worker *worker)
{
    for (uint32_t i = 0; i < rows_count(worker); i++)
        reader_drop(&worker->durable.readers[i]);
}
