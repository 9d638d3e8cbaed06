/* Writing one backup: what is captured goes into parts, and those to a store or a pipe.
 *
 * During an outage of the store, one sealed part waits while the next one collects the changes. So
 * each second can be restored later. Only when that one is full, too, does the capture wait.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>

#include "core/list.h"
#include "core/text.h"
#include "tools/backup_actions.h"
#include "tools/backup_capture.h"
#include "tools/backup_catalog.h"
#include "tools/backup_file.h"
#include "tools/progress.h"

#define MARK_JITTER_MS 500    /* marks are only about a second apart */
#define OUTAGE_MAX_MS 300000  /* then the store gets its last minute */
#define REPORT_EVERY_MS 60000 /* a silent node delays a report, and so the next mark */

struct writer {
    struct backup_sink sink;
    const struct backup_request *request;
    struct backup_store *store; /* NULL = standard output */
    struct backup_text name;
    struct backup_part part;
    struct {
        struct gf_buf bytes; /* empty once it is stored */
        struct backup_header header;
        uint64_t deadline_ms; /* by progress_now_ms: from then on, the capture waits for it */
    } sealed;
    struct progress progress;
    uint64_t stored_ms;                  /* the last mark that is stored, or 0 */
    uint64_t sync_due_ms, report_due_ms; /* by progress_now_ms */
    bool ends_at_mark;
    bool is_in_gap;
    void (*full_done)(void);
};

static void output_write(struct gf_bytes part)
{
    backup_file_write(STDOUT_FILENO, part, "the backup");
    if (fsync(STDOUT_FILENO) != 0 && errno != EINVAL) /* EINVAL: it is no file */
        backup_file_fail("write", "the backup");
}

static bool file_put(const struct writer *writer, const char *file, struct gf_bytes content)
{
    struct backup_store *store = writer->store;

    if (store->offer && progress_now_ms() < writer->sealed.deadline_ms)
        return store->offer(store, writer->name.text, file, content);
    store->put(store, writer->name.text, file, content);
    return true;
}

static void put_step(void *context)
{
    struct writer *writer = context;
    const struct backup_header *header = &writer->sealed.header;
    struct gf_bytes bytes = gf_buf_bytes(&writer->sealed.bytes);

    if (!writer->store)
        output_write(bytes);
    else if (!file_put(writer, backup_part_name(header->number).text, bytes) ||
             (header->last_ms > 0 &&
              !file_put(writer, BACKUP_HEAD, gf_text_head(bytes, BACKUP_HEADER_SIZE))))
        return;
    writer->sealed.bytes.size = 0;
}

static void remove_step(void *context)
{
    const struct writer *writer = context;

    backup_remove(writer->store, writer->name.text);
}

/* Half a backup that has filled the disk would make all later ones fail. */
static void writer_put(struct writer *writer)
{
    char why[CLIENT_WHY_MAX], ignored[CLIENT_WHY_MAX];

    if (client_try(put_step, writer, why))
        return;
    if (writer->store && writer->stored_ms == 0)
        (void)client_try(remove_step, writer, ignored); /* or else retention removes it */
    client_fail(writer->sink.refused_status, "%s", why);
}

/* Returns whether no sealed part is left. */
static bool sealed_store(struct writer *writer)
{
    const struct backup_header *header = &writer->sealed.header;

    if (writer->sealed.bytes.size == 0)
        return true;
    writer_put(writer);
    if (writer->sealed.bytes.size > 0)
        return false;
    if (header->last_ms > writer->stored_ms &&
        (header->is_last || progress_now_ms() >= writer->report_due_ms)) {
        backup_report(&writer->request->server, header->last_ms);
        writer->report_due_ms = progress_now_ms() + REPORT_EVERY_MS;
    }
    writer->stored_ms = header->last_ms;
    return true;
}

static void part_seal(struct writer *writer, bool is_last, uint64_t deadline_ms)
{
    GF_ASSERT(writer->sealed.bytes.size == 0);
    gf_buf_add(&writer->sealed.bytes, backup_part_seal(&writer->part, is_last));
    writer->sealed.header = writer->part.header;
    writer->sealed.deadline_ms = deadline_ms;
    (void)sealed_store(writer); /* or later */
}

/* Stores all that there is, or fails. */
static void writer_flush(struct writer *writer, bool is_last)
{
    writer->sealed.deadline_ms = 0;
    (void)sealed_store(writer); /* it is overdue, and so is not left */
    part_seal(writer, is_last, 0);
}

/* The same until the full backup is stored. After that, it does not wait for an outage to end. */
static void writer_sync(struct writer *writer)
{
    if (sealed_store(writer))
        part_seal(writer, false, writer->stored_ms > 0 ? progress_now_ms() + OUTAGE_MAX_MS : 0);
}

static void writer_add(struct writer *writer, struct backup_record record)
{
    if (!backup_part_has_room(&writer->part, record))
        writer_flush(writer, false);
    backup_part_add(&writer->part, record);
    progress_tell(&writer->progress, "%s: %s, %s%s", writer->name.text,
                  backup_size_text(writer->part.header.total_size + writer->part.bytes.size).text,
                  writer->stored_ms ? "stored up to " : "taking the full backup",
                  writer->stored_ms ? backup_time_text(writer->stored_ms).text : "");
}

static void writer_tell(const struct writer *writer, const char *state)
{
    progress_end(&writer->progress);
    if (!writer->request->is_quiet)
        fprintf(stderr, "%s: %s, stored up to %s; %s\n", writer->name.text,
                backup_size_text(writer->part.header.total_size).text,
                backup_time_text(writer->stored_ms).text, state);
}

/* From the first call on, these signals no longer end the program by themselves. */
static bool stop_is_asked(void)
{
    sigset_t stops;

    sigemptyset(&stops);
    sigaddset(&stops, SIGTERM);
    sigaddset(&stops, SIGINT);
    sigprocmask(SIG_BLOCK, &stops, NULL);
    return sigtimedwait(&stops, NULL, &(struct timespec){0}) > 0;
}

/* Later changes are never slowed, so that the archive keeps up with them. */
static void sink_chunk(struct backup_sink *sink, struct gf_bytes chunk)
{
    struct writer *writer = gf_container(sink, struct writer, sink);

    writer_add(writer, (struct backup_record){.chunk = chunk});
    if (writer->request->rate > 0 && writer->part.header.last_ms == 0)
        (void)usleep((useconds_t)(chunk.size / writer->request->rate)); /* a signal: less long */
}

static bool sink_mark(struct backup_sink *sink, uint64_t time_ms)
{
    struct writer *writer = gf_container(sink, struct writer, sink);
    bool is_first = writer->part.header.last_ms == 0;

    writer_add(writer, (struct backup_record){.time_ms = time_ms});
    if (writer->is_in_gap)
        fprintf(stderr, "%s: the data is whole again\n", writer->name.text);
    writer->is_in_gap = false;
    if (writer->ends_at_mark)
        return false;
    /* One more mark follows, because this cut may be older than the signal. */
    writer->ends_at_mark = stop_is_asked();
    if (progress_now_ms() >= writer->sync_due_ms) {
        writer->sync_due_ms = progress_now_ms() + writer->request->sync_every_ms - MARK_JITTER_MS;
        writer_sync(writer);
    } else {
        (void)sealed_store(writer); /* or at the next mark */
    }
    if (is_first)
        writer_tell(writer, "archiving the changes");
    if (is_first && writer->full_done)
        writer->full_done();
    return true;
}

static bool sink_gap(struct backup_sink *sink)
{
    struct writer *writer = gf_container(sink, struct writer, sink);

    if (!writer->is_in_gap)
        fprintf(
            stderr,
            "%s: warning: a restore is unfinished; no moment is stored until the data is whole\n",
            writer->name.text);
    writer->is_in_gap = true;
    if (writer->stored_ms < writer->part.header.last_ms)
        writer_sync(writer);
    return !writer->ends_at_mark && !stop_is_asked();
}

static void writer_open(struct writer *writer)
{
    writer->sink =
        (struct backup_sink){.chunk = sink_chunk,
                             .mark = sink_mark,
                             .gap = sink_gap,
                             .refused_status = writer->full_done ? BACKUP_REFUSED : CLIENT_FAILED};
    writer->store = backup_store_open(&writer->request->location);
    if (getentropy(&writer->part.header.id, sizeof(writer->part.header.id)) != 0)
        backup_file_fail("get", "a random id");
    writer->sink.id = writer->part.header.id;
    writer->name = backup_name(backup_now_ms(), writer->part.header.id);
    progress_start(&writer->progress, writer->request->is_quiet);
}

static void writer_run(struct writer *writer)
{
    char reason[BACKUP_REASON_MAX];
    bool is_done;

    writer_open(writer);
    is_done = backup_capture(&writer->request->server, &writer->sink, reason);
    if (writer->part.header.last_ms > 0) {
        writer_flush(writer, true);
        writer_tell(writer, "complete");
    } else if (writer->store) {
        backup_remove(writer->store, writer->name.text);
    }
    gf_buf_deinit(&writer->part.bytes);
    gf_buf_deinit(&writer->sealed.bytes);
    backup_store_close(writer->store);
    if (!is_done)
        client_fail(CLIENT_FAILED, "%s cannot go on: %s", writer->name.text, reason);
}

int backup_take(const struct backup_request *request)
{
    struct writer writer = {.request = request, .ends_at_mark = true};

    writer_run(&writer);
    if (!backup_location_is_pipe(&request->location))
        puts(writer.name.text);
    return backup_prune(request);
}

int backup_take_and_continue(const struct backup_request *request, void (*full_done)(void))
{
    writer_run(&(struct writer){.request = request, .full_done = full_done});
    return EXIT_SUCCESS;
}
