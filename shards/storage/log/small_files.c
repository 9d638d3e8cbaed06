/* Reads and writes small files, and refuses those of a later release. See small_files.h. */
#include "shards/storage/log/small_files.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/driver.h"
#include "core/error.h"
#include "shards/storage/log/datadir.h"

static const struct small_file {
    const char *name;
    uint64_t format; /* the latest that this release reads */
} files[] = {
    {"access", 1},  {"access-changes", 1}, {"access-baseline", 1}, {"shared", 1},
    {"scripts", 1}, {"location", 1},       {"duplicate", 1},
};

static const char *path_of(const char *dir, const char *name, char path[GF_DATADIR_PATH_MAX])
{
    if (!dir)
        return name;
    snprintf(path, GF_DATADIR_PATH_MAX, "%s/%s", dir, name);
    return path;
}

int gf_small_file_read(struct gf_driver *driver, const char *dir, const char *name,
                       struct gf_buf *content)
{
    char path[GF_DATADIR_PATH_MAX];
    char *data;
    size_t size;
    int error = driver->ops->file_read(driver, path_of(dir, name, path), &data, &size);

    if (error != GF_OK)
        return error;
    if (content)
        gf_buf_add(content, (struct gf_bytes){.data = data, .size = size});
    gf_free(GF_MEMORY_OTHER, data);
    return GF_OK;
}

int gf_small_file_replace(struct gf_driver *driver, const char *dir, const char *name,
                          struct gf_bytes content)
{
    char path[GF_DATADIR_PATH_MAX];

    return driver->ops->file_replace(driver, path_of(dir, name, path), content);
}

int gf_small_file_remove(struct gf_driver *driver, const char *dir, const char *name)
{
    char path[GF_DATADIR_PATH_MAX];

    return driver->ops->file_remove(driver, path_of(dir, name, path));
}

static uint64_t format_read(struct gf_driver *driver, const char *dir, const char *name)
{
    struct gf_buf text = {0};
    struct gf_bytes rest;
    uint64_t format;

    (void)gf_small_file_read(driver, dir, name, &text); /* then it has no mark */
    rest = gf_buf_bytes(&text);
    if (!gf_text_take(&rest, "gofish-format ") ||
        !gf_bytes_parse_u64(gf_text_cut(&rest, '\n'), &format))
        format = 1;
    gf_buf_deinit(&text);
    return format;
}

int gf_small_files_check(struct gf_driver *driver, const char *dir, char *ret_why, size_t why_size)
{
    for (const struct small_file *file = files; file < files + GF_COUNT(files); file++) {
        uint64_t format = format_read(driver, dir, file->name);

        if (format <= file->format)
            continue;
        snprintf(ret_why, why_size,
                 "dir: %s/%s was written by a newer gofish, in format %" PRIu64
                 ", which this one cannot read",
                 dir, file->name, format);
        return GF_EUNSUPPORTED;
    }
    return GF_OK;
}
