/* Reading backups: list, verify and restore. No byte of a part is used before all are checked. */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "core/error.h"
#include "core/text.h"
#include "tools/backup_actions.h"
#include "tools/backup_catalog.h"
#include "tools/backup_chunks.h"
#include "tools/backup_file.h"
#include "tools/backup_load.h"
#include "tools/backup_replay.h"
#include "tools/backup_target.h"
#include "tools/progress.h"

#define GAP_MAX_MS 5000 /* a restore warns if it misses its time by more */

struct reader {
    const struct backup_request *request;
    struct backup_store *store;  /* NULL = standard input */
    struct backup_marks *target; /* NULL = only verify */
    struct backup_chunks chunks; /* without a target */
    struct backup_replay replay; /* the same; zeroed: there is none */
    int chunks_error;
    struct backup_entry entry;
    struct backup_header header; /* of the last good part */
    uint64_t reached_ms;         /* the last mark up to the wanted time, or 0 */
};

static const struct backup_entry input_entry = {.name = {"standard input"}};

static bool input_read(struct gf_buf *part)
{
    struct backup_header header;

    part->size = 0;
    backup_file_read(STDIN_FILENO, part, BACKUP_HEADER_SIZE, input_entry.name.text);
    if (!backup_header_parse(gf_buf_bytes(part), &header))
        backup_file_read(STDIN_FILENO, part, header.size - part->size, input_entry.name.text);
    return part->size > 0;
}

/* Returns the flaw of the next part, or NULL. */
static const char *reader_next(struct reader *reader, struct gf_buf *part)
{
    struct backup_text file = backup_part_name(reader->header.number + 1);
    struct backup_store *store = reader->store;

    if (store && !store->get(store, reader->entry.name.text, file.text, part))
        return "is missing";
    if (!store && !input_read(part))
        return "is missing: the backup is cut short";
    return backup_part_check(gf_buf_bytes(part), &reader->header);
}

static void reader_use(struct reader *reader, struct gf_bytes part)
{
    struct gf_bytes records = gf_text_skip(part, BACKUP_HEADER_SIZE);
    struct backup_record record;

    while (backup_record_next(&records, &record) && record.time_ms <= reader->request->time_ms) {
        if (record.time_ms > 0)
            reader->reached_ms = record.time_ms;
        if (reader->target)
            backup_marks_add(reader->target, record);
        else if (record.time_ms == 0 && reader->chunks_error == GF_OK)
            reader->chunks_error = backup_chunks_add(&reader->chunks, record.chunk);
        if (reader->replay.child != 0 && reader->chunks_error == GF_OK)
            backup_replay_add(&reader->replay, record);
    }
}

static bool reader_is_done(const struct reader *reader)
{
    return reader->header.is_last || reader->header.last_ms >= reader->request->time_ms ||
           (reader->store && reader->header.number == reader->entry.head.number);
}

static void reader_complain(const struct reader *reader, const char *flaw)
{
    fprintf(stderr, "%s: part %" PRIu64 " %s\n", reader->entry.name.text, reader->header.number + 1,
            flaw);
    if (reader->reached_ms > 0)
        fprintf(stderr, "%s: what comes before can be restored with --time %s\n",
                reader->entry.name.text, backup_time_text(reader->reached_ms).text);
}

/* Reads up to the wanted time. Returns false when it has said what is wrong. */
static bool reader_run(struct reader *reader)
{
    struct progress progress;
    struct gf_buf part = {0};
    const char *flaw = NULL;

    reader->header.id = reader->entry.head.id;
    progress_start(&progress, reader->request->is_quiet);
    while (!reader_is_done(reader) && (flaw = reader_next(reader, &part)) == NULL) {
        reader_use(reader, gf_buf_bytes(&part));
        progress_tell(&progress, "%s: read %s of %s", reader->entry.name.text,
                      backup_size_text(reader->header.total_size).text,
                      reader->store ? backup_size_text(reader->entry.head.total_size).text : "it");
    }
    progress_end(&progress);
    if (!flaw && !reader->store && reader->header.last_ms < reader->request->time_ms &&
        input_read(&part))
        flaw = "follows the end of the backup: a file or a pipe can hold only one";
    gf_buf_deinit(&part);
    if (flaw)
        reader_complain(reader, flaw);
    else if (reader->reached_ms == 0)
        fprintf(stderr, "%s: the backup has no moment that early\n", reader->entry.name.text);
    return !flaw && reader->reached_ms > 0;
}

static void row_print(const char *name, const struct backup_header *header, const char *state)
{
    printf("%-24s  %s  %s  %10s  %s\n", name, backup_time_text(header->first_ms).text,
           backup_time_text(header->last_ms).text, backup_size_text(header->total_size).text,
           state);
}

static void entry_print(const struct backup_entry *entry)
{
    if (!entry->has_head)
        printf("%s  incomplete\n", entry->name.text);
    else if (entry->flaw)
        printf("%s  the head %s\n", entry->name.text, entry->flaw);
    else
        row_print(entry->name.text, &entry->head, entry->head.is_last ? "complete" : "open");
}

int backup_list(const struct backup_request *request)
{
    struct backup_store *store = backup_store_open(&request->location);
    struct backup_catalog catalog = backup_catalog_read(store, request->name);

    if (!request->is_quiet)
        printf("%-24s  %-24s  %-24s  %10s  %s\n", "backup", "from", "to", "size", "state");
    for (size_t i = 0; i < catalog.count; i++)
        entry_print(&catalog.entries[i]);
    backup_catalog_deinit(&catalog);
    backup_store_close(store);
    return EXIT_SUCCESS;
}

static void record_drop(struct backup_chunks *chunks, const struct gf_record *record)
{
    (void)chunks;
    (void)record;
}

/* Like reader_run, and it decodes and replays the log. */
static bool reader_verify(struct reader *reader)
{
    bool is_whole;

    reader->chunks = (struct backup_chunks){.record = record_drop, .node = 1};
    if (!reader->request->without_replay)
        backup_replay_open(&reader->replay, reader->request, reader->entry.name.text);
    is_whole = reader_run(reader) && reader->chunks_error == GF_OK;
    backup_chunks_deinit(&reader->chunks);
    if (reader->chunks_error != GF_OK)
        fprintf(stderr, "%s: %s\n", reader->entry.name.text,
                backup_chunks_why(reader->chunks_error));
    return reader->replay.child != 0 ? backup_replay_finish(&reader->replay, is_whole) : is_whole;
}

static bool entry_verify(const struct backup_request *request, struct backup_store *store,
                         const struct backup_entry *entry)
{
    struct reader reader = {.request = request, .store = store, .entry = *entry};

    if (entry->flaw)
        fprintf(stderr, "%s: the head %s\n", entry->name.text, entry->flaw);
    if (entry->flaw || !reader_verify(&reader))
        return false;
    if (!request->is_quiet)
        row_print(entry->name.text, &reader.header, "good");
    return true;
}

int backup_verify(const struct backup_request *request)
{
    struct backup_store *store = backup_store_open(&request->location);
    struct backup_catalog catalog;
    bool has_good = false, has_bad = false;

    if (!store)
        return entry_verify(request, NULL, &input_entry) ? EXIT_SUCCESS : CLIENT_FAILED;
    catalog = backup_catalog_read(store, request->name);
    for (size_t i = 0; i < catalog.count; i++) {
        if (entry_verify(request, store, &catalog.entries[i]))
            has_good = true;
        else if (catalog.entries[i].has_head) /* one without a head may be being taken */
            has_bad = true;
    }
    backup_catalog_deinit(&catalog);
    backup_store_close(store);
    if (catalog.count == 0)
        client_fail(CLIENT_FAILED, "there is no backup");
    return has_good && !has_bad ? EXIT_SUCCESS : CLIENT_FAILED;
}

static void link_tell(bool was_linked)
{
    if (was_linked)
        fprintf(stderr, "warning: the link to the other site is not restored, and the changes that "
                        "waited for it are not sent\n");
}

static void restore_tell(const struct reader *reader, const char *target)
{
    const struct backup_request *request = reader->request;
    uint64_t gap_ms = request->time_ms - reader->reached_ms;

    if (request->time_ms != BACKUP_LATEST && gap_ms > GAP_MAX_MS)
        fprintf(stderr, "warning: nothing is stored of the %" PRIu64 " s before %s\n",
                gap_ms / 1000, backup_time_text(request->time_ms).text);
    if (!request->is_quiet)
        printf("%s has the data of %s, from %s\n", target,
               backup_time_text(reader->reached_ms).text, reader->entry.name.text);
}

int backup_restore_dir(const struct backup_request *request)
{
    struct backup_target target;
    struct reader reader = {.request = request, .target = &target.marks, .entry = input_entry};

    reader.store = backup_store_open(&request->location);
    if (reader.store) {
        struct backup_catalog catalog = backup_catalog_read(reader.store, request->name);

        reader.entry = backup_catalog_choose(&catalog, request->time_ms);
        backup_catalog_deinit(&catalog);
    }
    backup_target_open(&target, request->dir, request->without_settings);
    if (!reader_run(&reader))
        client_fail(CLIENT_FAILED, "nothing was restored");
    backup_target_finish(&target);
    link_tell(target.was_linked);
    backup_store_close(reader.store);
    restore_tell(&reader, request->dir);
    return EXIT_SUCCESS;
}

/* An unfinished restore goes on with its own backup and time, also if there are later ones now. */
static void reader_choose(struct reader *reader, struct backup_request *request,
                          const struct backup_claim *claim)
{
    struct backup_catalog catalog = {0};
    bool goes_on = claim->time_ms != 0 && request->time_ms == BACKUP_LATEST;
    size_t i = 0;

    if (reader->store) {
        catalog = backup_catalog_read(reader->store, request->name);
        while (goes_on && i < catalog.count && catalog.entries[i].head.id != claim->id)
            i++;
        goes_on &= i < catalog.count;
        reader->entry =
            goes_on ? catalog.entries[i] : backup_catalog_choose(&catalog, request->time_ms);
        backup_catalog_deinit(&catalog);
        backup_claim_demand(claim, reader->entry.head.id, claim->time_ms);
    }
    if (goes_on)
        request->time_ms = claim->time_ms;
    if (claim->time_ms != 0 && !request->is_quiet)
        fprintf(stderr, "the target has an unfinished restore of %s\n",
                backup_time_text(claim->time_ms).text);
}

int backup_restore_running(const struct backup_request *request)
{
    struct backup_request chosen = *request;
    struct backup_load load;
    struct reader reader = {.request = &chosen, .target = &load.spool.marks, .entry = input_entry};
    char target[PATH_MAX];

    reader.store = backup_store_open(&request->location);
    backup_load_open(&load, request, reader.entry.name.text);
    reader_choose(&reader, &chosen, &load.target);
    if (!reader_run(&reader))
        client_fail(CLIENT_FAILED, "nothing was restored");
    backup_store_close(reader.store);
    backup_load_finish(&load, reader.header.id, reader.reached_ms);
    link_tell(load.was_linked);
    restore_tell(&reader,
                 backup_file_path(target, "%s:%s", request->server.host, request->server.port));
    return EXIT_SUCCESS;
}
