/* What each version of a cluster has added. See release.h. */
#include "shards/map/release.h"

#include "modules/registry.h"
#include "shards/worker.h"

/* Such as {.name = "hgetdel", .version = 2}. A row can go once `oldest` has reached it. */
static const struct gf_novelty novelties[] = {
    {0},
};

static const struct gf_release this_release = {.oldest = 1, .newest = 2, .novelties = novelties};

const struct gf_release *gf_release_of(const struct gf_settings *settings)
{
    return settings->release ? settings->release : &this_release;
}

/* A follower logs nothing, and may not see a majority. It only tells early what EXEC would. */
static uint8_t version_for_clients(const struct gf_view *view)
{
    return view->role == GF_ROLE_FOLLOWER ? view->seats[view->self].version : view->version;
}

bool gf_release_holds_back(const struct gf_worker *worker, const struct gf_command *command,
                           const struct gf_bytes *words, uint32_t count)
{
    const struct gf_registry *registry = worker->plugins->registry;
    uint8_t version = version_for_clients(&worker->view);
    char name[64];

    gf_registry_row_name(registry, gf_registry_row_id(registry, command), name);
    for (const struct gf_novelty *row = gf_release_of(&worker->settings)->novelties; row->name;
         row++) {
        if (row->version > version && strcmp(row->name, name) == 0 &&
            (!row->applies || row->applies(words, count)))
            return true;
    }
    return false;
}
