/* Making, locking and recognising a data directory. See datadir.h. */
#include "shards/storage/log/datadir.h"

#include <stdio.h>
#include <string.h>

#include "core/assert.h"
#include "core/driver.h"
#include "core/error.h"
#include "core/log.h"
#include "raft/journal.h"
#include "shards/base/partitions/router.h"
#include "shards/base/settings/settings.h"
#include "shards/storage/log/small_files.h"

#define VERSION 1u
#define VERSION_MEMBER 2u /* older servers must not run on the logs of a cluster */
#define LOG_SIZE 100      /* of a log, and of a file in it, within the directory */
#define TEXT_SIZE 256
#define STANDALONE "default standalone\n"
#define LOGS_COMPLETE "logs complete\n"
#define LOGS_FLAT "logs flat\n"
#define PARTITIONS_MIN 64u /* by default */
#define PARTITIONS_PER_CORE 4u

/* Why a call on the directory failed, with what can be done about it. */
static void explain(const char *dir, int error, char *ret_why, size_t why_size)
{
    const char *advice = "";

    if (error == GF_ECORRUPT || error == GF_EUNSUPPORTED) {
        snprintf(ret_why, why_size,
                 error == GF_EUNSUPPORTED
                     ? "dir: %s/gofish was written by a newer gofish, which this one cannot read"
                     : "dir: %s/gofish is damaged, or not gofish's; restore it from a backup, or "
                       "choose another directory with --dir",
                 dir);
        return;
    }
    if (error == GF_EBUSY)
        advice = ": another gofish runs with this directory; stop it, or choose another with --dir";
    else if (error == GF_EACCES)
        advice = ": gofish must be able to write there; change its owner, or choose another "
                 "directory with --dir";
    else if (error == GF_EREADONLY)
        advice = ": choose another directory with --dir, or keep nothing with --durability none";
    else if (error == GF_EEXIST)
        advice = ": it is a file; name a folder with --dir";
    else if (error == GF_ENOSPACE)
        advice = ": make room, or choose another directory with --dir";
    snprintf(ret_why, why_size, "dir: cannot use %s (%s)%s", dir, gf_error_text(error), advice);
}

static int datadir_parse(struct gf_bytes text, struct gf_datadir *ret_datadir)
{
    char copy[TEXT_SIZE];
    size_t size = text.size < sizeof(copy) ? text.size : sizeof(copy) - 1;
    unsigned long long version, node, partitions, cores, hash_seed, layout;

    memcpy(copy, text.data, size);
    copy[size] = '\0';
    /* The first line decides: a later version may have anything behind it. */
    if (sscanf(copy, "gofish-data %llu", &version) == 1 && version > VERSION_MEMBER)
        return GF_EUNSUPPORTED;
    if (size < text.size ||
        sscanf(copy,
               "gofish-data %llu\nnode %llx\npartitions %llu\ncores %llu\nhash-seed %llx\n"
               "layout %llu\n",
               &version, &node, &partitions, &cores, &hash_seed, &layout) != 6)
        return GF_ECORRUPT;
    if (node == 0 || partitions == 0 || cores == 0 || cores > UINT16_MAX || layout == 0)
        return GF_ECORRUPT;
    if (partitions > GF_PARTITIONS_MAX || (partitions & (partitions - 1)) != 0)
        return GF_ECORRUPT;
    *ret_datadir = (struct gf_datadir){.node = node,
                                       .partitions = partitions,
                                       .cores = cores,
                                       .hash_seed = hash_seed,
                                       .layout = layout,
                                       .is_member = version == VERSION_MEMBER,
                                       .is_standalone = strstr(copy, "\n" STANDALONE) != NULL,
                                       .has_logs = strstr(copy, "\n" LOGS_COMPLETE) != NULL,
                                       .is_flat = strstr(copy, "\n" LOGS_FLAT) != NULL};
    ret_datadir->has_logs |= ret_datadir->is_flat;
    return GF_OK;
}

static int datadir_write(struct gf_driver *driver, const char *dir,
                         const struct gf_datadir *datadir)
{
    const char *logs = datadir->is_flat ? LOGS_FLAT : LOGS_COMPLETE;
    char text[TEXT_SIZE];
    int size =
        snprintf(text, sizeof(text),
                 "gofish-data %u\nnode %016llx\npartitions %llu\ncores %llu\n"
                 "hash-seed %016llx\nlayout %llu\n%s%s",
                 datadir->is_member ? VERSION_MEMBER : VERSION, (unsigned long long)datadir->node,
                 (unsigned long long)datadir->partitions, (unsigned long long)datadir->cores,
                 (unsigned long long)datadir->hash_seed, (unsigned long long)datadir->layout,
                 datadir->is_standalone ? STANDALONE : "", datadir->has_logs ? logs : "");

    GF_ASSERT(size > 0 && size < (int)sizeof(text));
    return gf_small_file_replace(driver, dir, "gofish", gf_bytes_of(text));
}

/* ---- logs ---------------------------------------------------------------------------------- */

void gf_datadir_log(const char *dir, uint64_t layout, uint16_t core, char path[GF_DATADIR_PATH_MAX])
{
    (void)snprintf(path, GF_DATADIR_PATH_MAX, "%s/logs-%llu/core-%u", dir,
                   (unsigned long long)layout, core);
}

/* An empty log would be begun in the place of one that is lost. */
static int logs_check(const struct gf_datadir *datadir, const struct gf_settings *settings,
                      struct gf_driver *driver, char *ret_why, size_t why_size)
{
    char path[GF_DATADIR_PATH_MAX];

    for (uint16_t core = 0; datadir->has_logs && core < datadir->cores; core++) {
        gf_datadir_log(settings->dir, datadir->layout, core, path);
        if (gf_journal_exists(driver, path))
            continue;
        if (datadir->is_member) {
            snprintf(ret_why, why_size, "dir: the log in %s is missing. " GF_DATADIR_MEMBER_ADVICE,
                     path);
            return GF_ECORRUPT;
        }
        snprintf(ret_why, why_size,
                 "dir: the log in %s is missing; put it back from a copy, or remove the line "
                 "\"logs complete\" from %s/gofish to start without its data",
                 path, settings->dir);
        return GF_ECORRUPT;
    }
    return GF_OK;
}

struct search {
    struct gf_driver *driver;
    const char *dir;
    char found[GF_DATADIR_PATH_MAX]; /* "" = nothing */
};

static void entry_note(void *context, const char *name)
{
    bool *has_entries = context;

    (void)name;
    *has_entries = true;
}

static void logs_note(void *context, const char *name)
{
    struct search *search = context;
    char path[GF_DATADIR_PATH_MAX];
    bool has_entries = false;
    int error;

    if (strncmp(name, "logs-", strlen("logs-")) != 0 ||
        snprintf(path, sizeof(path), "%s/%s", search->dir, name) >= (int)sizeof(path))
        return;
    error = search->driver->ops->dir_list(search->driver, path, entry_note, &has_entries);
    if (has_entries || error == GF_EACCES || error == GF_EMFILE || error == GF_ENOMEM)
        memcpy(search->found, path, sizeof(path));
}

/* The directory does not say what it is. If it has logs, it is not a new one. */
static int unnamed_check(const struct gf_settings *settings, struct gf_driver *driver,
                         char *ret_why, size_t why_size)
{
    struct search search = {.driver = driver, .dir = settings->dir};
    int error = driver->ops->dir_list(driver, settings->dir, logs_note, &search);

    if (error != GF_OK) {
        explain(settings->dir, error, ret_why, why_size);
        return error;
    }
    if (!search.found[0])
        return GF_OK;
    snprintf(ret_why, why_size,
             "dir: there is data in %s, but %s/gofish, which says what it is, is missing; put that "
             "file back from a copy, or choose another directory with --dir",
             search.found, settings->dir);
    return GF_ECORRUPT;
}

struct removal {
    struct gf_driver *driver;
    const char *dir;
    int error;
};

static void log_remove(void *context, const char *name)
{
    struct removal *removal = context;
    char path[GF_DATADIR_PATH_MAX];

    if (removal->error != GF_OK || strncmp(name, "core-", strlen("core-")) != 0)
        return; /* an operator's note */
    if (snprintf(path, sizeof(path), "%s/%s", removal->dir, name) < (int)sizeof(path))
        removal->error = gf_journal_remove(removal->driver, path);
}

/* A first start that ended before any core had a log: there is no data. */
static bool is_unused(const struct gf_settings *settings, const struct gf_datadir *datadir,
                      struct gf_driver *driver)
{
    char path[GF_DATADIR_PATH_MAX];

    for (uint16_t core = 0; !datadir->has_logs && core < datadir->cores; core++) {
        gf_datadir_log(settings->dir, datadir->layout, core, path);
        if (gf_journal_exists(driver, path))
            return false;
    }
    return !datadir->has_logs;
}

/* A first start that ended before all cores had a log: the missing ones are empty. The others stay,
 * since they may hold data. */
static int logs_add_missing(const struct gf_settings *settings, const struct gf_datadir *datadir,
                            struct gf_driver *driver)
{
    char path[GF_DATADIR_PATH_MAX];
    int error = GF_OK;

    for (uint16_t core = 0; !datadir->has_logs && core < datadir->cores && error == GF_OK; core++) {
        gf_datadir_log(settings->dir, datadir->layout, core, path);
        error = driver->ops->dir_make(driver, path);
    }
    return error;
}

/* The logs of a layout that is not the data; fine if there are none. */
static int logs_remove(const struct gf_settings *settings, uint64_t layout,
                       struct gf_driver *driver)
{
    char dir[GF_DATADIR_PATH_MAX];
    struct removal removal = {.driver = driver, .dir = dir};
    int error;

    (void)snprintf(dir, sizeof(dir), "%s/logs-%llu", settings->dir, (unsigned long long)layout);
    error = driver->ops->dir_list(driver, dir, log_remove, &removal);
    if (error == GF_ENOENT)
        return GF_OK;
    if (error == GF_OK)
        error = removal.error;
    if (error == GF_OK)
        error = driver->ops->file_remove(driver, dir);
    return error == GF_EEXIST ? GF_OK : error;
}

int gf_datadir_change(const struct gf_settings *settings, const struct gf_datadir *datadir,
                      struct gf_driver *driver, char *ret_why, size_t why_size)
{
    int error = datadir_write(driver, settings->dir, datadir);

    if (error == GF_OK)
        error = logs_remove(settings, datadir->layout - 1, driver);
    if (error != GF_OK)
        explain(settings->dir, error, ret_why, why_size);
    return error;
}

/* ---- the start ----------------------------------------------------------------------------- */

static int datadir_make(struct gf_driver *driver, const char *dir, struct gf_datadir *datadir)
{
    datadir->is_standalone = true;
    while (datadir->node == 0)
        driver->ops->random(driver, &datadir->node, sizeof(datadir->node));
    driver->ops->random(driver, &datadir->hash_seed, sizeof(datadir->hash_seed));
    return datadir_write(driver, dir, datadir);
}

int gf_datadir_read(struct gf_driver *driver, const char *dir, struct gf_datadir *ret_datadir)
{
    struct gf_buf text = {0};
    int error;

    if (strlen(dir) >= GF_DATADIR_PATH_MAX - LOG_SIZE)
        return GF_EINVAL;
    error = gf_small_file_read(driver, dir, "gofish", &text);
    if (error == GF_OK)
        error = datadir_parse(gf_buf_bytes(&text), ret_datadir);
    gf_buf_deinit(&text);
    return error;
}

void gf_datadir_choose_durability(struct gf_settings *settings, struct gf_driver *driver)
{
    struct gf_datadir datadir;

    if (settings->durability != GF_DURABILITY_NONE || !settings->durability_is_implied)
        return;
    if (gf_datadir_read(driver, settings->dir, &datadir) != GF_OK || datadir.is_standalone)
        return;
    settings->durability = GF_DURABILITY_ASYNC;
    gf_log_line(GF_LOG_NOTICE,
                "durability: async, because an earlier version stored data in %s; to keep nothing, "
                "start with --durability none",
                settings->dir);
}

void gf_datadir_choose_partitions(struct gf_settings *settings, uint16_t cores,
                                  struct gf_driver *driver)
{
    struct gf_datadir datadir;

    if (settings->partitions != 0)
        return;
    settings->partitions_is_chosen = true;
    settings->partitions = PARTITIONS_MIN;
    while (settings->partitions < (uint64_t)PARTITIONS_PER_CORE * cores)
        settings->partitions *= 2;
    if (settings->durability == GF_DURABILITY_NONE ||
        gf_datadir_read(driver, settings->dir, &datadir) != GF_OK)
        return;
    if (datadir.partitions >= cores)
        settings->partitions = datadir.partitions;
    if (settings->peers[0] && !is_unused(settings, &datadir, driver) &&
        settings->partitions < GF_PARTITIONS_TO_SPREAD)
        settings->partitions = GF_PARTITIONS_TO_SPREAD;
}

int gf_datadir_open(const struct gf_settings *settings, uint16_t cores, struct gf_driver *driver,
                    struct gf_datadir *ret_datadir, char *ret_why, size_t why_size)
{
    struct gf_datadir datadir = {.partitions = settings->partitions, .cores = cores, .layout = 1};
    int error;

    if (strlen(settings->dir) >= GF_DATADIR_PATH_MAX - LOG_SIZE) {
        snprintf(ret_why, why_size, "dir: the path is too long");
        return GF_EINVAL;
    }
    error = driver->ops->dir_make(driver, settings->dir);
    if (error == GF_OK)
        error = driver->ops->dir_lock(driver, settings->dir);
    if (error == GF_OK)
        error = gf_datadir_read(driver, settings->dir, &datadir);
    if (error == GF_ENOENT) {
        error = unnamed_check(settings, driver, ret_why, why_size);
        if (error != GF_OK)
            return error;
        error = datadir_make(driver, settings->dir, &datadir);
        datadir.is_new = true;
    } else if (error == GF_OK && is_unused(settings, &datadir, driver)) {
        datadir.partitions = settings->partitions;
        datadir.cores = cores;
        datadir.is_new = true;
        error = logs_remove(settings, datadir.layout, driver);
        if (error == GF_OK)
            error = datadir_write(driver, settings->dir, &datadir);
    } else if (error == GF_OK) {
        error = logs_check(&datadir, settings, driver, ret_why, why_size);
        if (error != GF_OK)
            return error;
        /* A change of them that a crash has ended. */
        error = logs_remove(settings, datadir.layout - 1, driver);
        if (error == GF_OK)
            error = logs_remove(settings, datadir.layout + 1, driver);
        if (error == GF_OK)
            error = logs_add_missing(settings, &datadir, driver);
    }
    if (error != GF_OK) {
        explain(settings->dir, error, ret_why, why_size);
        return error;
    }
    *ret_datadir = datadir;
    return GF_OK;
}
