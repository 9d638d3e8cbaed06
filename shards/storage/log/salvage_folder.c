/* The files of a salvage. See salvage_folder.h. */
#include "shards/storage/log/salvage_folder.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/driver.h"
#include "core/error.h"
#include "core/log.h"
#include "core/text.h"
#include "modules/keyspace/disposal.h"
#include "shards/server.h"
#include "shards/storage/log/small_files.h"

/* ---- the old files --------------------------------------------------------------------------- */

struct copy {
    struct gf_driver *driver;
    const char *from;
    const char *to;
    int error;
};

static int folder_copy(struct copy copy, void (*each)(void *context, const char *name))
{
    int error = copy.driver->ops->dir_make(copy.driver, copy.to);

    if (error == GF_OK)
        error = copy.driver->ops->dir_list(copy.driver, copy.from, each, &copy);
    return error != GF_OK ? error : copy.error;
}

/* A hard link would not do, because the log writes its old files again. */
static void name_copy(void *context, const char *name)
{
    struct copy *copy = context;
    struct gf_driver *driver = copy->driver;
    char from[GF_DATADIR_PATH_MAX], to[GF_DATADIR_PATH_MAX];
    char *data = NULL;
    size_t size;

    if (snprintf(from, sizeof(from), "%s/%s", copy->from, name) >= (int)sizeof(from) ||
        snprintf(to, sizeof(to), "%s/%s", copy->to, name) >= (int)sizeof(to))
        copy->error = GF_EINVAL;
    if (copy->error != GF_OK)
        return;
    copy->error = driver->ops->file_read(driver, from, &data, &size);
    if (copy->error == GF_OK)
        copy->error = driver->ops->file_replace(driver, to, (struct gf_bytes){data, size});
    else if (copy->error == GF_EINVAL) /* it is no file */
        copy->error = folder_copy((struct copy){driver, from, to, GF_OK}, name_copy);
    gf_free(GF_MEMORY_OTHER, data);
}

/* The directory may hold other things, such as earlier salvages. */
static void own_name_copy(void *context, const char *name)
{
    static const char *const files[] = {"cluster", "access", "access-changes", "access-baseline",
                                        "drained", "shared", "scripts"};
    struct gf_bytes rest = gf_bytes_of(name);
    uint64_t number;
    bool is_own = (gf_text_take(&rest, "logs-") || gf_text_take(&rest, "map-")) &&
                  gf_bytes_parse_u64(rest, &number);

    for (size_t i = 0; i < GF_COUNT(files); i++)
        is_own |= strcmp(name, files[i]) == 0;
    if (is_own)
        name_copy(context, name);
}

/* The file `gofish` comes last, so a copy that has it is complete. GF_EEXIST: it is another's. */
static int data_keep(const struct gf_salvage_folder *folder, struct gf_driver *driver,
                     const char *dir, uint64_t node)
{
    char path[GF_DATADIR_PATH_MAX];
    struct copy copy = {.driver = driver, .from = dir, .to = path};
    struct gf_datadir kept;

    snprintf(path, sizeof(path), "%s/data", folder->path);
    copy.error = gf_datadir_read(driver, path, &kept);
    if (copy.error != GF_ENOENT)
        return copy.error == GF_OK && kept.node != node ? GF_EEXIST : copy.error;
    gf_log_line(GF_LOG_NOTICE, "salvage: the old files are copied to %s", path);
    copy.error = GF_OK;
    copy.error = folder_copy(copy, own_name_copy);
    name_copy(&copy, "gofish");
    return copy.error;
}

/* ---- the start ------------------------------------------------------------------------------- */

struct listing {
    struct gf_buf *crashes;
    uint32_t leaked_types;
    bool is_done;
};

static void name_note(void *context, const char *name)
{
    struct listing *listing = context;
    struct gf_salvage_crash crash;
    struct gf_bytes rest = gf_bytes_of(name);
    uint64_t type;

    listing->is_done |= strcmp(name, "done") == 0;
    if (gf_text_take(&rest, "leak-") && gf_bytes_parse_u64(rest, &type) && type < GF_TYPE_IDS)
        listing->leaked_types |= 1u << type;
    if (!strchr(name, '.') &&
        sscanf(name, "crash-%" SCNx64 "-%" SCNu64, &crash.hash, &crash.step) == 2)
        gf_buf_add(listing->crashes, (struct gf_bytes){(const char *)&crash, sizeof(crash)});
}

static int folder_open(struct gf_server *server, struct gf_driver *driver, uint64_t node)
{
    const struct gf_settings *settings = &server->settings;
    struct gf_salvage_folder *folder = server->salvage;
    struct listing listing = {.crashes = &folder->crashes};
    bool is_absolute = settings->salvage[0] == '/';
    int error;

    if (snprintf(folder->path, sizeof(folder->path), "%s%s%s", is_absolute ? "" : settings->dir,
                 is_absolute ? "" : "/", settings->salvage) >= (int)sizeof(folder->path))
        return GF_EINVAL;
    error = driver->ops->dir_list(driver, folder->path, name_note, &listing);
    if (error != GF_OK && error != GF_ENOENT)
        return error;
    if (!listing.is_done) {
        gf_disposal_leak(listing.leaked_types);
        return data_keep(folder, driver, settings->dir, node);
    }
    gf_log_line(GF_LOG_WARNING, "salvage: the one in %s is over; another needs a new folder",
                folder->path);
    gf_salvage_folder_close(folder);
    server->salvage = NULL;
    return GF_OK;
}

int gf_salvage_folder_open(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                           size_t why_size)
{
    const struct gf_settings *settings = &server->settings;
    struct gf_datadir datadir;
    int error;

    if (!settings->salvage[0] || gf_bytes_is(gf_bytes_of(settings->salvage), "NO") ||
        settings->durability == GF_DURABILITY_NONE ||
        gf_datadir_read(driver, settings->dir, &datadir) != GF_OK)
        return GF_OK;
    server->salvage = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*server->salvage));
    error = driver->ops->dir_lock(driver, settings->dir);
    if (error == GF_OK)
        error = folder_open(server, driver, datadir.node);
    if (error == GF_EBUSY)
        snprintf(ret_why, why_size, "salvage: another gofish runs with %s", settings->dir);
    else if (error != GF_OK)
        snprintf(
            ret_why, why_size,
            "salvage: cannot keep the old files in %s (%s); name a new folder with room for them",
            settings->salvage, gf_error_text(error));
    return error;
}

void gf_salvage_folder_close(struct gf_salvage_folder *folder)
{
    if (folder)
        gf_buf_deinit(&folder->crashes);
    gf_free(GF_MEMORY_OTHER, folder);
}

/* ---- while it runs --------------------------------------------------------------------------- */

bool gf_salvage_folder_has_crash(const struct gf_salvage_folder *folder,
                                 struct gf_salvage_crash crash)
{
    for (size_t at = 0; at < folder->crashes.size; at += sizeof(crash)) {
        if (memcmp(folder->crashes.data + at, &crash, sizeof(crash)) == 0)
            return true;
    }
    return false;
}

int gf_salvage_folder_add_leak(const struct gf_salvage_folder *folder, struct gf_driver *driver,
                               uint8_t type)
{
    char path[GF_DATADIR_PATH_MAX];

    snprintf(path, sizeof(path), "%s/leak-%u", folder->path, type);
    return driver->ops->file_replace(driver, path, GF_BYTES(""));
}

int gf_salvage_folder_add_crash(const struct gf_salvage_folder *folder, struct gf_driver *driver,
                                struct gf_salvage_crash crash, const char *description)
{
    char path[GF_DATADIR_PATH_MAX];

    snprintf(path, sizeof(path), "%s/crash-%016" PRIx64 "-%" PRIu64, folder->path, crash.hash,
             crash.step);
    return driver->ops->file_replace(driver, path, gf_bytes_of(description));
}

int gf_salvage_folder_add_keys(const struct gf_salvage_folder *folder, struct gf_driver *driver,
                               uint16_t core, struct gf_bytes lines)
{
    char path[GF_DATADIR_PATH_MAX];
    struct gf_buf text = {0};
    int error;

    snprintf(path, sizeof(path), "%s/keys-%u.txt", folder->path, core);
    error = gf_small_file_read(driver, NULL, path, &text);
    gf_buf_add(&text, lines);
    if (error == GF_OK || error == GF_ENOENT)
        error = driver->ops->file_replace(driver, path, gf_buf_bytes(&text));
    gf_buf_deinit(&text);
    return error;
}

bool gf_salvage_folder_finish(const struct gf_salvage_folder *folder, struct gf_driver *driver)
{
    char path[GF_DATADIR_PATH_MAX];
    int error;

    snprintf(path, sizeof(path), "%s/done", folder->path);
    error = driver->ops->file_replace(driver, path, GF_BYTES(""));
    if (error != GF_OK)
        gf_log_line(GF_LOG_WARNING, "salvage: cannot write %s: %s", path, gf_error_text(error));
    gf_log_line(GF_LOG_WARNING,
                "salvage: done. %s has the old files, and names what was set aside. The next start "
                "needs no --salvage",
                folder->path);
    if (gf_disposal_leaks())
        gf_log_line(GF_LOG_WARNING,
                    "salvage: some deleted values take memory until the next start");
    gf_disposal_leak(0);
    return error == GF_OK;
}
