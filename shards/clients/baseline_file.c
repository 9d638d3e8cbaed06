/* Reads the baseline at the start, and keeps it up to date. See baseline_file.h. */
#include "shards/clients/baseline_file.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "shards/server.h"
#include "shards/users/edit.h"
#include "shards/worker.h"

static const char *path_of(const struct gf_server *server, char path[GF_DATADIR_PATH_MAX])
{
    snprintf(path, GF_DATADIR_PATH_MAX, "%s/access-baseline", server->settings.dir);
    return path;
}

static bool has_directory(const struct gf_server *server)
{
    return server->identity || server->settings.durability != GF_DURABILITY_NONE;
}

static int file_read(struct gf_driver *driver, const char *path, struct gf_buf *ret_text)
{
    char *data;
    size_t size;
    int error = driver->ops->file_read(driver, path, &data, &size);

    if (error != GF_OK)
        return error;
    gf_buf_add(ret_text, (struct gf_bytes){.data = data, .size = size});
    gf_free(GF_MEMORY_OTHER, data);
    return GF_OK;
}

static void start_add(struct gf_buf *baseline, const struct gf_server *server)
{
    gf_baseline_add_passwords(baseline, &server->settings);
    gf_baseline_add_users(baseline, gf_bytes_of(server->settings.user));
}

static struct gf_buf baseline_read(const struct gf_worker *worker)
{
    char path[GF_DATADIR_PATH_MAX];
    struct gf_buf baseline = {0};

    if (file_read(worker->core->driver, path_of(worker->server, path), &baseline) != GF_OK)
        start_add(&baseline, worker->server);
    return baseline;
}

/* Frees the baseline. */
static void baseline_write(const struct gf_server *server, struct gf_driver *driver,
                           struct gf_buf *baseline)
{
    char path[GF_DATADIR_PATH_MAX];
    struct gf_buf old = {0};
    int error = GF_OK;

    if (has_directory(server) && (file_read(driver, path_of(server, path), &old) != GF_OK ||
                                  !gf_bytes_equal(gf_buf_bytes(&old), gf_buf_bytes(baseline))))
        error = driver->ops->file_replace(driver, path, gf_buf_bytes(baseline));
    if (error != GF_OK)
        gf_log_line(GF_LOG_WARNING, "cannot write %s: %s; check the users after the next start",
                    path, gf_error_text(error));
    gf_buf_deinit(&old);
    gf_buf_deinit(baseline);
}

void gf_baseline_file_renew(const struct gf_server *server, struct gf_driver *driver)
{
    struct gf_buf baseline = {0};

    start_add(&baseline, server);
    baseline_write(server, driver, &baseline);
}

int gf_baseline_file_open(struct gf_server *server, struct gf_driver *driver,
                          const struct gf_settings *logged)
{
    char path[GF_DATADIR_PATH_MAX];
    struct gf_buf baseline = {0};
    int error =
        has_directory(server) ? file_read(driver, path_of(server, path), &baseline) : GF_ENOENT;

    if (error != GF_OK && error != GF_ENOENT)
        return error;
    if (error == GF_OK)
        gf_baseline_compare(gf_buf_bytes(&baseline), &server->settings, logged, &server->edits);
    if (!gf_baseline_has_edits(&server->edits) && (error == GF_OK || server->access.size > 0))
        gf_baseline_file_renew(server, driver);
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

static void users_replace(const struct gf_worker *worker, struct gf_bytes entries)
{
    struct gf_buf baseline = {0};

    lines_keep(&baseline, worker, true);
    gf_baseline_add_users(&baseline, entries);
    baseline_write(worker->server, worker->core->driver, &baseline);
}

/* Frees the text. */
static uint64_t digest_take(struct gf_buf *text)
{
    uint64_t digest = gf_hash64(gf_buf_bytes(text).data, text->size, 0);

    gf_buf_deinit(text);
    return digest;
}

static uint64_t users_digest(struct gf_bytes entries)
{
    struct gf_buf lines = {0};

    gf_baseline_add_users(&lines, entries);
    return digest_take(&lines);
}

/* So a node learns of an ACL LOAD that another one has run. It parses each version once. */
static bool is_aclfile_in_force(struct gf_worker *worker)
{
    struct gf_users_edit edit = {.settings = &worker->settings,
                                 .users = &worker->users,
                                 .registry = worker->plugins->registry};
    struct gf_access *access = &worker->access;
    uint64_t known = access->aclfile_digest;
    struct gf_buf text = {0};

    if (file_read(worker->core->driver, worker->settings.aclfile, &text) != GF_OK)
        return false;
    access->aclfile_digest = digest_take(&text);
    if (access->aclfile_digest != known) {
        gf_users_edit_load(&edit, worker->core->driver);
        access->aclfile_users = edit.why.size > 0 ? 0 : users_digest(gf_buf_bytes(&edit.setting));
        gf_users_edit_deinit(&edit);
    }
    return access->aclfile_users == users_digest(gf_bytes_of(worker->settings.user));
}

void gf_baseline_file_follow(struct gf_worker *worker)
{
    if (worker->settings.aclfile[0] && is_aclfile_in_force(worker)) {
        users_replace(worker, gf_bytes_of(worker->settings.user));
    } else if (worker->access.stored == 0) {
        struct gf_buf baseline = baseline_read(worker);

        baseline_write(worker->server, worker->core->driver, &baseline);
    }
}

void gf_baseline_file_saved(const struct gf_worker *worker)
{
    struct gf_buf entries = {0};

    gf_users_format(&worker->users, "", "\t", &entries);
    users_replace(worker, gf_buf_bytes(&entries));
    gf_buf_deinit(&entries);
}

/* The lines of the start stay, because flags and included files are not rewritten. */
void gf_baseline_file_rewritten(const struct gf_worker *worker, const struct gf_settings *settings)
{
    const struct gf_settings *start = &worker->server->settings;
    struct gf_buf baseline = {0};

    if (start->aclfile[0])
        lines_keep(&baseline, worker, false);
    else
        gf_baseline_add_users(&baseline, gf_bytes_of(start->user));
    gf_baseline_add_users(&baseline, gf_bytes_of(settings->user));
    gf_baseline_add_passwords(&baseline, start);
    gf_baseline_add_passwords(&baseline, settings);
    baseline_write(worker->server, worker->core->driver, &baseline);
}
