/* Reads the baseline at the start, and keeps it up to date. See baseline_file.h. */
#include "shards/execution/clients/baseline_file.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "shards/base/users/edit.h"
#include "shards/base/users/history.h"
#include "shards/server.h"
#include "shards/storage/log/small_files.h"
#include "shards/worker.h"

#define NAME "access-baseline"

static bool has_directory(const struct gf_server *server)
{
    return server->layout.has_peers || server->settings.durability != GF_DURABILITY_NONE;
}

static void start_add(struct gf_buf *baseline, const struct gf_server *server)
{
    gf_baseline_add_passwords(baseline, &server->settings);
    gf_baseline_add_users(baseline, gf_history_skip(&server->settings));
}

/* Reads the lines of the file, and apart from them its count of marks. */
static int lines_read(const struct gf_server *server, struct gf_driver *driver,
                      struct gf_buf *ret_lines, uint64_t *ret_seen_count)
{
    int error = gf_small_file_read(driver, server->settings.dir, NAME, ret_lines);
    struct gf_bytes rest = gf_buf_bytes(ret_lines);

    *ret_seen_count = gf_history_seen_by(rest);
    if (gf_text_take(&rest, GF_HISTORY_SEEN))
        gf_buf_consume(ret_lines, strlen(GF_HISTORY_SEEN) + gf_text_cut(&rest, '\n').size);
    return error;
}

static struct gf_buf baseline_read(const struct gf_worker *worker)
{
    struct gf_buf baseline = {0};
    uint64_t seen_count;

    if (lines_read(worker->server, worker->core->driver, &baseline, &seen_count) != GF_OK)
        start_add(&baseline, worker->server);
    return baseline;
}

uint64_t gf_baseline_file_seen(const struct gf_worker *worker)
{
    struct gf_buf lines = {0};
    uint64_t seen_count;

    (void)lines_read(worker->server, worker->core->driver, &lines, &seen_count); /* then 0 */
    gf_buf_deinit(&lines);
    return seen_count;
}

/* Frees the baseline. While its lines stay the same, so does its count of marks. */
static int baseline_write(const struct gf_server *server, struct gf_driver *driver,
                          const struct gf_settings *logged, struct gf_buf *baseline)
{
    struct gf_buf old = {0}, text = {0};
    uint64_t seen_count;
    int error = GF_OK;

    gf_text_format(&text, GF_HISTORY_SEEN "%" PRIu64, gf_history_count(logged));
    gf_buf_add(&text, gf_buf_bytes(baseline));
    if (has_directory(server) && (lines_read(server, driver, &old, &seen_count) != GF_OK ||
                                  !gf_bytes_equal(gf_buf_bytes(&old), gf_buf_bytes(baseline))))
        error = gf_small_file_replace(driver, server->settings.dir, NAME, gf_buf_bytes(&text));
    if (error != GF_OK)
        gf_log_line(GF_LOG_WARNING, "cannot write %s/%s: %s; check the users after the next start",
                    server->settings.dir, NAME, gf_error_text(error));
    gf_buf_deinit(&old);
    gf_buf_deinit(&text);
    gf_buf_deinit(baseline);
    return error;
}

void gf_baseline_file_renew(const struct gf_server *server, struct gf_driver *driver,
                            const struct gf_settings *logged)
{
    struct gf_buf baseline = {0};

    start_add(&baseline, server);
    (void)baseline_write(server, driver, logged, &baseline);
}

/* Only a cluster needs the edits that change nothing, for its history. */
static void idle_edits_drop(struct gf_buf *edits, const struct gf_settings *logged)
{
    struct gf_buf kept = {0};

    for (struct gf_bytes rest = gf_buf_bytes(edits); rest.size > 0;) {
        struct gf_bytes entry = gf_text_cut(&rest, '\t'), rules = entry;
        struct gf_bytes name = gf_text_cut(&rules, ' ');
        struct gf_bytes old = gf_users_entry_find(logged, name);

        if (strcmp(gf_history_mark_of(entry).text,
                   gf_history_mark_of(old.size > 0 ? old : name).text) == 0)
            continue;
        gf_buf_add(&kept, entry);
        gf_buf_add_text(&kept, "\t");
    }
    gf_buf_deinit(edits);
    *edits = kept;
}

int gf_baseline_file_open(struct gf_server *server, struct gf_driver *driver,
                          const struct gf_settings *logged)
{
    struct gf_buf baseline = {0};
    bool is_needed = server->access.size > 0 ||
                     (server->layout.has_peers && server->settings.cluster_secret_file[0]);
    int error = has_directory(server)
                    ? gf_small_file_read(driver, server->settings.dir, NAME, &baseline)
                    : GF_ENOENT;

    if (error != GF_OK && error != GF_ENOENT)
        return error;
    if (error == GF_OK)
        gf_baseline_compare(gf_buf_bytes(&baseline), &server->settings, logged, &server->edits);
    if (!server->layout.has_peers)
        idle_edits_drop(&server->edits.users, logged);
    if (!gf_baseline_has_edits(&server->edits) && (error == GF_OK || is_needed))
        gf_baseline_file_renew(server, driver, logged);
    gf_buf_deinit(&baseline);
    return GF_OK;
}

/* Appends the stored lines of the password options, or else those of the users. */
static void lines_keep(struct gf_buf *baseline, const struct gf_worker *worker, bool of_passwords)
{
    struct gf_buf old = baseline_read(worker);

    gf_buf_add_text(baseline, "\n");
    for (struct gf_bytes rest = gf_buf_bytes(&old); rest.size > 0;) {
        struct gf_bytes line = gf_text_cut(&rest, '\n');

        if (line.size > 0 && (line.data[0] == ' ') == of_passwords)
            gf_text_format(baseline, "%.*s\n", (int)line.size, line.data);
    }
    gf_buf_deinit(&old);
}

static int users_replace(const struct gf_worker *worker, struct gf_bytes entries)
{
    struct gf_buf baseline = {0};

    lines_keep(&baseline, worker, true);
    gf_baseline_add_users(&baseline, entries);
    return baseline_write(worker->server, worker->core->driver, &worker->settings, &baseline);
}

/* ---- edits that a command has stored --------------------------------------------------------- */

enum origin { BASELINE, ACLFILE, LOG, ORIGINS_COUNT };

struct line {
    struct gf_bytes name;
    struct gf_bytes digest;
    enum origin origin;
};

static int line_compare(const void *a, const void *b)
{
    return gf_bytes_compare(((const struct line *)a)->name, ((const struct line *)b)->name);
}

/* The lines of all texts, by name. The caller frees them. */
static struct line *lines_sort(const struct gf_buf texts[ORIGINS_COUNT], size_t *ret_count)
{
    size_t count = ORIGINS_COUNT;
    struct line *lines;

    for (enum origin origin = 0; origin < ORIGINS_COUNT; origin++) {
        for (size_t i = 0; i < texts[origin].size; i++)
            count += texts[origin].data[i] == '\n';
    }
    lines = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*lines));
    *ret_count = 0;
    for (enum origin origin = 0; origin < ORIGINS_COUNT; origin++) {
        for (struct gf_bytes rest = gf_buf_bytes(&texts[origin]); rest.size > 0;) {
            struct gf_bytes digest = gf_text_cut(&rest, '\n');
            struct gf_bytes name = gf_text_cut(&digest, ' ');

            if (digest.size > 0)
                lines[(*ret_count)++] = (struct line){name, digest, origin};
        }
    }
    qsort(lines, *ret_count, sizeof(*lines), line_compare);
    return lines;
}

/* Where the aclfile and the log agree on a user, or both lack it, the baseline says the same. */
static struct gf_buf baseline_merge(const struct gf_buf texts[ORIGINS_COUNT])
{
    struct gf_buf merged = {0};
    size_t count;
    struct line *lines = lines_sort(texts, &count);

    gf_buf_add_text(&merged, "\n");
    for (size_t at = 0, end = 0; at < count;) {
        struct gf_bytes digests[] = {GF_BYTES(""), GF_BYTES(""), GF_BYTES("")};
        struct gf_bytes name = lines[at].name;
        bool agree;

        for (; end < count && gf_bytes_equal(lines[end].name, name); end++)
            digests[lines[end].origin] = lines[end].digest;
        agree = name.size > 0 && gf_bytes_equal(digests[ACLFILE], digests[LOG]);
        for (; at < end; at++) {
            if (lines[at].origin == (agree ? ACLFILE : BASELINE))
                gf_text_format(&merged, "%.*s %.*s\n", (int)name.size, name.data,
                               (int)lines[at].digest.size, lines[at].digest.data);
        }
    }
    gf_free(GF_MEMORY_OTHER, lines);
    return merged;
}

/* Of the users' lines, in any order. */
static uint64_t users_digest(const struct gf_buf *lines)
{
    uint64_t digest = 0;

    for (struct gf_bytes rest = gf_buf_bytes(lines); rest.size > 0;) {
        struct gf_bytes line = gf_text_cut(&rest, '\n');

        if (line.size > 0 && line.data[0] != ' ')
            digest += gf_hash64(line.data, line.size, 0);
    }
    return digest;
}

/* Fills texts[ACLFILE] if so. A version that the baseline has is not parsed again. */
static bool is_aclfile_edited(struct gf_worker *worker, struct gf_buf texts[ORIGINS_COUNT])
{
    struct gf_users_edit edit = {.settings = &worker->settings,
                                 .users = &worker->users,
                                 .registry = worker->plugins->registry};
    struct gf_access *access = &worker->access;
    uint64_t known_text = access->aclfile_digest, known_users = users_digest(&texts[BASELINE]);
    struct gf_buf text = {0};

    if (gf_small_file_read(worker->core->driver, NULL, worker->settings.aclfile, &text) != GF_OK)
        return false;
    access->aclfile_digest = gf_hash64(gf_buf_bytes(&text).data, text.size, 0);
    gf_buf_deinit(&text);
    if (access->aclfile_digest == known_text && access->aclfile_users == known_users)
        return false;
    gf_users_edit_load(&edit, worker->core->driver);
    gf_baseline_add_users(&texts[ACLFILE], gf_buf_bytes(&edit.entries));
    access->aclfile_users = edit.why.size > 0 ? known_users : users_digest(&texts[ACLFILE]);
    gf_users_edit_deinit(&edit);
    return access->aclfile_users != known_users;
}

/* So the next start does not make those edits again, also where there is no history. */
static void aclfile_follow(struct gf_worker *worker)
{
    struct gf_buf texts[ORIGINS_COUNT] = {[BASELINE] = baseline_read(worker)};

    if (is_aclfile_edited(worker, texts)) {
        struct gf_buf merged;

        gf_baseline_add_users(&texts[LOG], gf_history_skip(&worker->settings));
        merged = baseline_merge(texts);
        (void)baseline_write(worker->server, worker->core->driver, &worker->settings, &merged);
    }
    for (enum origin origin = 0; origin < ORIGINS_COUNT; origin++)
        gf_buf_deinit(&texts[origin]);
}

void gf_baseline_file_follow(struct gf_worker *worker)
{
    if (worker->settings.aclfile[0])
        aclfile_follow(worker);
    if (worker->access.stored == 0) {
        struct gf_buf baseline = baseline_read(worker);

        (void)baseline_write(worker->server, worker->core->driver, &worker->settings, &baseline);
    }
}

/* ---- what the server writes itself ----------------------------------------------------------- */

int gf_baseline_file_saved(const struct gf_worker *worker)
{
    struct gf_buf entries = {0};
    int error;

    gf_users_format(&worker->users, "", "\t", &entries);
    error = users_replace(worker, gf_buf_bytes(&entries));
    gf_buf_deinit(&entries);
    return error;
}

/* The lines of the start stay, because flags and included files are not rewritten. */
int gf_baseline_file_rewritten(const struct gf_worker *worker, const struct gf_settings *settings)
{
    const struct gf_settings *start = &worker->server->settings;
    struct gf_buf baseline = {0};

    if (start->aclfile[0])
        lines_keep(&baseline, worker, false);
    else
        gf_baseline_add_users(&baseline, gf_history_skip(start));
    gf_baseline_add_users(&baseline, gf_history_skip(settings));
    gf_baseline_add_passwords(&baseline, start);
    gf_baseline_add_passwords(&baseline, settings);
    return baseline_write(worker->server, worker->core->driver, &worker->settings, &baseline);
}
