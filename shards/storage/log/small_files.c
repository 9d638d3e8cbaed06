/* Refuses the small files of a later release. See small_files.h. */
#include "shards/storage/log/small_files.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/driver.h"
#include "core/error.h"
#include "core/text.h"
#include "shards/storage/log/datadir.h"

static const struct small_file {
    const char *name;
    uint64_t format; /* the latest that this release reads */
} files[] = {
    {"access", 1},  {"access-changes", 1}, {"access-baseline", 1}, {"shared", 1},
    {"scripts", 1}, {"location", 1},       {"duplicate", 1},
};

static uint64_t format_read(struct gf_driver *driver, const char *path)
{
    struct gf_bytes rest;
    uint64_t format;
    char *data;

    if (driver->ops->file_read(driver, path, &data, &rest.size) != GF_OK)
        return 1;
    rest.data = data;
    if (!gf_text_take(&rest, "gofish-format ") ||
        !gf_bytes_parse_u64(gf_text_cut(&rest, '\n'), &format))
        format = 1;
    gf_free(GF_MEMORY_OTHER, data);
    return format;
}

int gf_small_files_check(struct gf_driver *driver, const char *dir, char *ret_why, size_t why_size)
{
    for (const struct small_file *file = files; file < files + GF_COUNT(files); file++) {
        char path[GF_DATADIR_PATH_MAX];
        uint64_t format;

        snprintf(path, sizeof(path), "%s/%s", dir, file->name);
        format = format_read(driver, path);
        if (format <= file->format)
            continue;
        snprintf(ret_why, why_size,
                 "dir: %s was written by a newer gofish, in format %" PRIu64
                 ", which this one cannot read",
                 path, format);
        return GF_EUNSUPPORTED;
    }
    return GF_OK;
}
