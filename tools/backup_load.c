/* The passes over the slices of a backup. See backup_load.h. */
#include "tools/backup_load.h"

#include <inttypes.h>

#include "core/text.h"
#include "tools/backup_copy.h"
#include "tools/server_facts.h"

#define SLICE_WEIGHT_MAX (256u << 20)
#define SLICE_PART 4 /* of the smallest limit of a node, at most */
#define PASSES_MAX 5
#define EXPIRY_PAUSE_MS 150 /* over one tick of the server */

static bool is_unfinished; /* atexit passes no argument */

static void unfinished_tell(void)
{
    if (is_unfinished)
        fprintf(stderr, "The target has a part of the data. Run the same command again to go on, "
                        "or send FLUSHALL.\n");
}

/* Replaces the slice that the tool's server has by the next. false: there is none. */
static bool slice_next(struct backup_load *load, struct backup_range *range)
{
    backup_link_close(&load->source);
    backup_scratch_stop(&load->scratch);
    if (!backup_spool_next(&load->spool, load->slice_weight, range))
        return false;
    backup_spool_extract(&load->spool, *range, load->scratch.dir);
    if (!backup_scratch_start(&load->scratch, load->spool.chunks.origin.cores_count))
        client_stop("the backup cannot be replayed; if it needs modules, give --load-module");
    return true;
}

/* ---- weighing -------------------------------------------------------------------------------- */

/* Keys that have expired since the backup take some ticks to go. */
static uint64_t slice_size(struct backup_link *source)
{
    uint64_t size = UINT64_MAX, before;

    do {
        if (size != UINT64_MAX)
            progress_rest(EXPIRY_PAUSE_MS);
        before = size;
        size = backup_field_number(backup_link_ask(source, "INFO memory").text,
                                   "\nused_memory_dataset:");
    } while (size < before - before / 100);
    return size;
}

static uint64_t slice_count(struct backup_load *load)
{
    struct server_facts facts = server_facts_ask(backup_link_connect(&load->source));
    uint64_t count = 0;

    for (uint64_t db = 0; db < SERVER_DATABASES_MAX; db++) {
        if (!facts.has_keys[db])
            continue;
        if (db >= load->target.databases_count)
            client_stop("the backup has keys in database %" PRIu64
                        ", which the target does not give: see its --databases",
                        db);
        backup_link_add(&load->source, "SELECT %u", db);
        count += (uint64_t)backup_link_ask(&load->source, "DBSIZE").number;
    }
    return count;
}

static void room_step(void *context)
{
    struct backup_load *load = context;

    backup_room_demand(&load->target.room, load->keys_size);
}

/* A restore that goes on has passed the check, and its keys take some of the room. */
static void slices_weigh(struct backup_load *load)
{
    for (struct backup_range range = {0}; slice_next(load, &range);) {
        if (!backup_scratch_is_whole(&load->scratch))
            client_stop("nothing was restored");
        load->keys_size += slice_size(&load->source);
        load->keys_count += slice_count(load);
        progress_tell(&load->progress, "measured %" PRIu64 " keys", load->keys_count);
    }
    if (load->target.time_ms == 0)
        backup_claim_try(&load->target, room_step, load);
}

/* ---- sending --------------------------------------------------------------------------------- */

/* Returns whether the target is known to have all keys. Their number does not tell if some have
 * expired meanwhile; then a pass must find nothing to add. A failover may also have lost libraries,
 * indexes or users, which the next pass sends again. */
static bool slices_send(struct backup_load *load, bool only_missing)
{
    uint32_t failures_count = load->target.failures_count;
    struct backup_copy copy = {.source = &load->source,
                               .target = &load->target,
                               .progress = &load->progress,
                               .only_missing = only_missing,
                               .expected_count = load->keys_count};
    bool has_count;

    for (struct backup_range range = {0}; slice_next(load, &range);) {
        if (range.first == 0)
            backup_copy_shared(&load->source, &load->target, !only_missing);
        backup_copy_keys(&copy);
    }
    has_count = backup_claim_count(&load->target) == copy.keys_count;
    load->keys_count = copy.keys_count;
    if (load->target.failures_count != failures_count && !only_missing)
        return false;
    return has_count ||
           (only_missing && copy.added_count == 0 && load->target.failures_count == failures_count);
}

void backup_load_open(struct backup_load *load, const struct backup_request *request,
                      const char *name)
{
    *load = (struct backup_load){.request = request, .slice_weight = request->slice_size << 20};
    backup_claim_open(&load->target, &request->server, request->is_quiet);
    if (load->slice_weight == 0) {
        uint64_t part = backup_room_limit_min(&load->target.room) / SLICE_PART;

        load->slice_weight = part < SLICE_WEIGHT_MAX ? part : SLICE_WEIGHT_MAX;
    }
    backup_scratch_open(&load->scratch, request, name, BACKUP_SCRATCH_READ);
    backup_spool_open(&load->spool, load->scratch.folder, request->without_settings);
    backup_link_init(&load->source, "the tool's own server",
                     (struct client_options){.socket = load->scratch.socket});
}

void backup_load_finish(struct backup_load *load, uint64_t id, uint64_t time_ms)
{
    bool goes_on = load->target.time_ms != 0;
    struct gf_bytes link;

    backup_claim_demand(&load->target, id, time_ms);
    backup_spool_finish(&load->spool);
    link = gf_buf_bytes(&load->spool.chunks.link);
    load->was_linked = link.size > 0;
    backup_claim_leave_trace(&load->target, link);
    progress_start(&load->progress, load->request->is_quiet);
    slices_weigh(load);
    atexit(unfinished_tell);
    for (uint32_t pass = 0;; pass++) {
        if (pass == PASSES_MAX)
            client_stop("the target keeps losing keys");
        backup_claim_begin(&load->target, id, time_ms);
        is_unfinished = true;
        if (slices_send(load, goes_on || pass > 0))
            break;
    }
    backup_copy_feeds(gf_buf_bytes(&load->spool.chunks.feeds), &load->target);
    backup_claim_leave_trace(&load->target, link); /* a link may have been on its way */
    backup_claim_end(&load->target);
    is_unfinished = false;
    progress_end(&load->progress);
    backup_spool_close(&load->spool);
    backup_scratch_close(&load->scratch);
    backup_claim_close(&load->target);
}
