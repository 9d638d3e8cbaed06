/* Writes and reads the file of script_file.h. */
#include "shards/execution/script_store/script_file.h"

#include "core/assert.h"
#include "shards/base/placement/wire_format.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/script_change.h"
#include "shards/server.h"
#include "shards/storage/log/small_files.h"
#include "shards/worker.h"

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
    struct gf_buf content = {0};
    int error = GF_OK;

    list_save(&content, keeper, GF_CACHED_PINNED);
    list_save(&content, keeper, GF_CACHED_EVICTABLE);
    if (content.size > 0)
        error =
            gf_small_file_replace(driver, keeper->settings.dir, "scripts", gf_buf_bytes(&content));
    gf_buf_deinit(&content);
    return error;
}

void gf_script_file_read(struct gf_worker *keeper)
{
    struct gf_driver *driver = keeper->core->driver;
    struct gf_loader loader;
    struct gf_buf content = {0};

    GF_ASSERT(keeper->server->router.owners[GF_LIBRARIES_PARTITION] == keeper->core->id);
    if (gf_small_file_read(driver, keeper->settings.dir, "scripts", &content) != GF_OK)
        return;
    loader = gf_loader_of(gf_buf_bytes(&content));
    while (!gf_loader_is_done(&loader)) {
        bool pins = gf_load_up_to(&loader, 1);
        struct gf_bytes text = gf_load_bytes(&loader);

        if (!gf_loader_ok(&loader) || !gf_script_change_replay(keeper, text, pins, GF_BYTES("")))
            break; /* clients get NOSCRIPT for the rest */
    }
    gf_buf_deinit(&content);
}

void gf_script_file_remove(const struct gf_worker *worker)
{
    (void)gf_small_file_remove(worker->core->driver, worker->settings.dir, "scripts");
}
