/* Lists the partitions of a spread cluster. See spread_partitions.h. */
#include "shards/admin/commands/spread_partitions.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/text.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/planner_loads.h"
#include "shards/cluster/ownership/metering.h"
#include "shards/cluster/ownership/weighing.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

struct listing {
    struct gf_fanout_command fanout; /* first */
    uint32_t first;                  /* of the partitions that are asked for */
    uint32_t end;
};

static void listing_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    const struct listing *listing = gf_container(fanout, struct listing, fanout);

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];

        if (id >= listing->first && id < listing->end &&
            worker->directory->states[id] != GF_PARTITION_AWAY)
            gf_text_format(gf_fanout_command_slot(fanout, worker->core->id),
                           "usage:partition=%u,core=%u,bytes=%" PRIu64 ",load=%u\r\n", id,
                           worker->core->id, gf_weighing_size(worker, id),
                           gf_metering_rate(worker, id));
    }
}

static const char *name_of(const struct gf_cluster_map *map, uint16_t node)
{
    return node != GF_NO_NODE ? map->nodes[node].name : "";
}

static void copies_write(const struct gf_cluster_map *map, const struct gf_map_copies *copies,
                         bool are_lacking, struct gf_buf *text)
{
    const char *separator = "";

    for (uint32_t i = 0; i < copies->count; i++) {
        if (gf_map_copies_lack(copies, i) != are_lacking)
            continue;
        gf_text_format(text, "%s%s", separator, name_of(map, copies->nodes[i]));
        separator = "+";
    }
}

static void partition_write(const struct gf_worker *worker, uint32_t id, struct gf_buf *text)
{
    static const char *const causes[] = {
        [GF_PIN_NONE] = "", [GF_PIN_OPERATOR] = "operator", [GF_PIN_LOAD] = "load"};
    const struct gf_cluster_map *map = &worker->directory->map;
    const struct gf_map_partition *it = &map->partitions[id];
    uint32_t shift = worker->server->router.slot_shift;

    gf_text_format(text, "partition:partition=%u,slots=%u-%u,owner=%s,copies=", id, id << shift,
                   ((id + 1) << shift) - 1, name_of(map, it->owner));
    copies_write(map, &it->copies, false, text);
    gf_buf_add_text(text, ",arriving=");
    copies_write(map, &it->copies, true, text);
    gf_text_format(text, ",leaving=%s,moves_to=%s,pinned_to=%s,pinned_by=%s\r\n",
                   name_of(map, it->copies.leaver), name_of(map, it->target),
                   it->pin.cause != GF_PIN_NONE ? name_of(map, it->pin.node) : "",
                   causes[it->pin.cause]);
}

/* A node that has not joined yet has no map. */
static void listing_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct listing *listing = gf_container(fanout, struct listing, fanout);
    const struct gf_worker *worker = fanout->worker;
    struct gf_buf text = {0};

    for (uint32_t id = listing->first; id < listing->end && !fanout->conn->session.is_circuit &&
                                       id < worker->directory->map.partitions_count;
         id++)
        partition_write(worker, id, &text);
    for (uint32_t core = 0; core < fanout->cores_count; core++)
        gf_buf_add(&text, gf_buf_bytes(gf_fanout_command_slot(fanout, core)));
    gf_reply_bulk(reply, gf_buf_bytes(&text));
    gf_buf_deinit(&text);
}

static void listing_deinit(struct gf_fanout_command *fanout)
{
    for (uint32_t core = 0; core < fanout->cores_count; core++)
        gf_buf_deinit(gf_fanout_command_slot(fanout, core));
}

static const struct gf_fanout_command_kind listing_kind = {
    .size = sizeof(struct listing),
    .slot_size = sizeof(struct gf_buf),
    .on_core = listing_on_core,
    .answer = listing_answer,
    .deinit = listing_deinit,
};

/* false: the word is no partition, and that is answered. */
static bool partition_parse(struct gf_exec *x, const char *command, uint32_t *ret_id)
{
    uint32_t count = gf_session_of(x)->worker->server->router.partitions_count;
    char why[64];
    uint64_t id;

    if (gf_bytes_parse_u64(x->args->words[2], &id) && id < count) {
        *ret_id = (uint32_t)id;
        return true;
    }
    snprintf(why, sizeof(why), "a partition is a number from 0 to %u", count - 1);
    gf_reply_error_explain(x->reply, GF_MSG_OFFICE_FAILED, command, why);
    return false;
}

void gf_cluster_partitions_run(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    struct listing *listing;
    uint32_t first = 0;

    if (x->args->count > 2 && x->args->count != 3u + gf_bytes_is(x->args->words[2], "KEY")) {
        gf_reply_error(x->reply, GF_MSG_SYNTAX);
        return;
    }
    if (x->args->count == 4)
        first = gf_router_partition(&worker->server->router, x->args->words[3]);
    else if (x->args->count == 3 && !partition_parse(x, "PARTITIONS", &first))
        return;
    listing = gf_container(gf_fanout_command_create(x, &listing_kind), struct listing, fanout);
    listing->first = first;
    listing->end = x->args->count > 2 ? first + 1 : worker->server->router.partitions_count;
    gf_fanout_command_start(&listing->fanout);
}

/* A leader of an older release would not know the request. */
void gf_cluster_move_run(struct gf_exec *x)
{
    const struct gf_directory *directory = gf_session_of(x)->worker->directory;
    uint32_t id;

    if (directory->map.cluster_version < GF_MAP_VERSIONED)
        gf_reply_error(x->reply, GF_MSG_CLUSTER_VERSION);
    else if (partition_parse(x, "MOVE", &id))
        gf_reply_ok(x->reply);
}

void gf_cluster_drain_run(struct gf_exec *x)
{
    if (x->args->count > 4 || (x->args->count == 4 && !gf_bytes_is(x->args->words[3], "CANCEL")))
        gf_reply_error(x->reply, GF_MSG_SYNTAX);
    else
        gf_reply_ok(x->reply);
}
