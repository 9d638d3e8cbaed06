/* The rounds of a cut. See backup_cut.h. */
#include "tools/backup_cut.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "shards/base/placement/wire_format.h"
#include "shards/storage/log/partial.h"

/* A hold lasts for a round trip to the slowest node. Only if that fails just then does it last for
 * this limit, which doubles while it proves too short. */
#define HOLD_MS_MIN 25u

#define REQUEST_SIZE_MAX 64
#define QUESTION "PREPARE 2" /* no reader has an even id, so it changes nothing */

static bool all_send(const struct backup_cut *cut, const char *request)
{
    for (struct backup_node *node = NULL; (node = backup_nodes_next_source(cut->nodes, node));) {
        if (!backup_node_send(node, NULL, "%s", request))
            return false;
    }
    return true;
}

static bool all_ask(struct backup_cut *cut, const char *request)
{
    if (!all_send(cut, request))
        return false;
    for (struct backup_node *node = NULL; (node = backup_nodes_next_source(cut->nodes, node));) {
        if (!backup_node_receive(node, '+'))
            return false;
        cut->is_partial |= gf_bytes_is(node->answer.text, GF_PARTIAL_CODE);
    }
    return true;
}

bool backup_cut_learn(struct backup_cut *cut)
{
    GF_ASSERT(cut->reader % 2 == 1);
    cut->needs_locks = false;
    if (!all_send(cut, QUESTION))
        return false;
    for (struct backup_node *node = NULL; (node = backup_nodes_next_source(cut->nodes, node));) {
        if (!backup_node_receive_if_known(node, &cut->needs_locks))
            return false;
    }
    return true;
}

/* A time, and places. */
static bool part_take(struct backup_cut *cut, struct backup_node *node, struct gf_loader *loader)
{
    uint64_t time_ms = gf_load_up_to(loader, INT64_MAX) + 1;

    cut->time_ms = time_ms > cut->time_ms ? time_ms : cut->time_ms;
    while (gf_loader_left(loader) > 0) {
        struct gf_log_place place;
        uint16_t id = gf_archive_load_place(loader, cut->nodes->origin.partitions_count, &place);

        if (cut->places[id].index != 0)
            return backup_node_fail(node, "a partition has changed its node during a cut");
        cut->places[id] = place;
        cut->has_moved |= !cut->needs_locks && cut->nodes->by_partition[id] != node;
    }
    return gf_loader_ok(loader) || backup_node_refuse(node, BACKUP_NONSENSE);
}

static enum backup_cut_result locked_take(struct backup_cut *cut)
{
    struct backup_node *node = cut->nodes->by_partition[0];

    if (!backup_node_send(node, NULL, "CUT") || !backup_node_receive(node, '*'))
        return BACKUP_CUT_FAILED;
    for (int64_t count = node->answer.number; count > 0; count--) {
        struct gf_loader loader;

        if (!backup_node_receive(node, '$'))
            return BACKUP_CUT_FAILED;
        loader = gf_loader_of(node->answer.text);
        if (!part_take(cut, node, &loader))
            return BACKUP_CUT_FAILED;
    }
    return BACKUP_CUT_TAKEN;
}

/* Returns the worst result of the nodes. */
static enum gf_cut_result marks_hear(struct backup_cut *cut)
{
    enum gf_cut_result worst = GF_CUT_GOOD;

    for (struct backup_node *node = NULL; (node = backup_nodes_next_source(cut->nodes, node));) {
        enum gf_cut_result result;
        struct gf_loader loader;

        if (!backup_node_receive(node, '$'))
            return GF_CUT_BROKEN;
        loader = gf_loader_of(node->answer.text);
        result = (enum gf_cut_result)gf_load_up_to(&loader, GF_CUT_BROKEN);
        if (result == GF_CUT_BROKEN)
            (void)backup_node_fail(node, BACKUP_NO_LOG);
        if (result == GF_CUT_BROKEN || (result == GF_CUT_GOOD && !part_take(cut, node, &loader)))
            return GF_CUT_BROKEN;
        if (result > worst) {
            backup_node_blame(node, result == GF_CUT_LATE
                                        ? "the nodes answer too slowly to agree on a moment"
                                        : "its partitions keep changing during a cut");
            worst = result;
        }
    }
    return worst;
}

static enum backup_cut_result unlocked_take(struct backup_cut *cut)
{
    char prepare[REQUEST_SIZE_MAX], hold[REQUEST_SIZE_MAX], mark[REQUEST_SIZE_MAX];
    enum gf_cut_result result;

    cut->hold_ms = cut->hold_ms > HOLD_MS_MIN ? cut->hold_ms : HOLD_MS_MIN;
    snprintf(prepare, sizeof(prepare), "PREPARE %" PRIu64, cut->reader);
    snprintf(hold, sizeof(hold), "HOLD %" PRIu64 " %u", cut->reader, cut->hold_ms);
    snprintf(mark, sizeof(mark), "MARK %" PRIu64, cut->reader);
    if (!all_ask(cut, prepare) || (cut->nodes->origin.is_spread && !all_ask(cut, hold)) ||
        !all_send(cut, mark))
        return BACKUP_CUT_FAILED;
    result = marks_hear(cut);
    if (result == GF_CUT_GOOD)
        cut->hold_ms -= cut->hold_ms / 4;
    else if (result == GF_CUT_LATE)
        cut->hold_ms =
            2 * cut->hold_ms < GF_ARCHIVE_HOLD_MS_MAX ? 2 * cut->hold_ms : GF_ARCHIVE_HOLD_MS_MAX;
    if (result == GF_CUT_BROKEN || (result == GF_CUT_GOOD && !all_ask(cut, QUESTION)))
        return BACKUP_CUT_FAILED;
    return result == GF_CUT_GOOD ? BACKUP_CUT_TAKEN : BACKUP_CUT_AGAIN;
}

enum backup_cut_result backup_cut_take(struct backup_cut *cut)
{
    uint32_t count = cut->nodes->origin.partitions_count;
    enum backup_cut_result result;

    memset(cut->places, 0, count * sizeof(*cut->places));
    cut->time_ms++;
    cut->has_moved = cut->is_partial = false;
    result = cut->needs_locks ? locked_take(cut) : unlocked_take(cut);
    for (uint32_t id = 0; id < count && result == BACKUP_CUT_TAKEN; id++) {
        if (cut->places[id].index != 0)
            continue;
        backup_node_blame(cut->nodes->by_partition[id], "it does not serve all its partitions");
        return BACKUP_CUT_FAILED;
    }
    return result;
}
