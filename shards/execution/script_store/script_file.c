/* Writes and reads the file of script_file.h. */
#include "shards/execution/script_store/script_file.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/base/placement/wire_format.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/script_change.h"
#include "shards/server.h"
#include "shards/worker.h"

static const char *path_of(const struct gf_worker *worker, char path[GF_DATADIR_PATH_MAX])
{
    snprintf(path, GF_DATADIR_PATH_MAX, "%s/scripts", worker->settings.dir);
    return path;
}

static void list_save(struct gf_buf *content, const struct gf_worker *keeper,
                      enum gf_cached_state state)
{
    const struct gf_list *list = &keeper->catalog->scripts.lists[state];
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        gf_save_u64(&saver, state == GF_CACHED_PINNED);
        gf_save_bytes(&saver, gf_container(link, struct gf_cached_script, link)->script->text);
    }
    gf_buf_take_chain(content, &chain);
}

int gf_script_file_write(const struct gf_worker *keeper)
{
    struct gf_driver *driver = keeper->core->driver;
    char path[GF_DATADIR_PATH_MAX];
    struct gf_buf content = {0};
    int error = GF_OK;

    list_save(&content, keeper, GF_CACHED_PINNED);
    list_save(&content, keeper, GF_CACHED_EVICTABLE);
    if (content.size > 0)
        error = driver->ops->file_replace(driver, path_of(keeper, path), gf_buf_bytes(&content));
    gf_buf_deinit(&content);
    return error;
}

void gf_script_file_read(struct gf_worker *keeper)
{
    struct gf_driver *driver = keeper->core->driver;
    char path[GF_DATADIR_PATH_MAX];
    struct gf_loader loader;
    char *content;
    size_t size;

    GF_ASSERT(keeper->server->router.owners[GF_LIBRARIES_PARTITION] == keeper->core->id);
    if (driver->ops->file_read(driver, path_of(keeper, path), &content, &size) != GF_OK)
        return;
    loader = gf_loader_of((struct gf_bytes){.data = content, .size = size});
    while (!gf_loader_is_done(&loader)) {
        bool pins = gf_load_up_to(&loader, 1);
        struct gf_bytes text = gf_load_bytes(&loader);

        if (!gf_loader_ok(&loader) || !gf_script_change_replay(keeper, text, pins, GF_BYTES("")))
            break; /* clients get NOSCRIPT for the rest */
    }
    gf_free(GF_MEMORY_OTHER, content);
}

void gf_script_file_remove(const struct gf_worker *worker)
{
    struct gf_driver *driver = worker->core->driver;
    char path[GF_DATADIR_PATH_MAX];

    (void)driver->ops->file_remove(driver, path_of(worker, path));
}
