/* Beginning rewrites, and looking at them. See rewrite.h. */
#include "sim/rewrite.h"

#include "core/alloc.h"
#include "shards/worker.h"

#define BEGINS_ONE_IN 3000 /* steps */
#define FLUSHES_ONE_IN 200
#define TAGS 8
#define TAG_KEYS 6

/* On every core, between two of its turns. */
static void cores_do(struct sim_node *node, void (*what)(struct gf_worker *worker))
{
    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        gf_core_enter(&node->server.cores[core]);
        what(&node->server.workers[core]);
        sim_task_wake(&node->tasks[core]);
    }
    gf_core_enter(NULL);
}

static void core_begin(struct gf_worker *worker)
{
    if (worker->compact.wanted == 0)
        worker->compact.wanted = 1; /* a round that has begun goes on by itself */
    gf_compact_look(worker);
}

static void core_flush(struct gf_worker *worker)
{
    gf_journal_flush(worker->durable.journal);
}

void sim_rewrites_follow(struct sim_node *node)
{
    if (sim_one_in(node->world, BEGINS_ONE_IN))
        cores_do(node, core_begin);
    if (sim_one_in(node->world, FLUSHES_ONE_IN))
        cores_do(node, core_flush);
}

void sim_rewrites_save(struct sim_node *node)
{
    cores_do(node, gf_compact_now);
}

/* Others use the same keys, so any answer may be right: the next start is the check. */
static void play_answered(struct sim_request *request, const struct sim_reply *reply)
{
    (void)reply;
    gf_free(GF_MEMORY_OTHER, request);
}

void sim_rewrites_play(struct sim_client *client)
{
    static const struct {
        const char *name;
        int key;
        int second; /* a key, or its name as a value */
    } rows[] = {{"DEL", 0, 0}, {"RPUSH", 0, 0}, {"SET", 1, 0}, {"RENAME", 0, 1}, {"RPUSH", 1, 0}};
    unsigned tag = (unsigned)sim_below(client->world, TAGS);
    unsigned keys[2];

    for (size_t i = 0; i < GF_COUNT(keys); i++)
        keys[i] = (unsigned)sim_below(client->world, TAG_KEYS);
    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        struct sim_request *request = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*request));
        struct sim_command command = {0};

        request->answered = play_answered;
        sim_command_print(&command, "%s", rows[i].name);
        sim_command_print(&command, "{pair:%u}%u", tag, keys[rows[i].key]);
        sim_command_print(&command, "{pair:%u}%u", tag, keys[rows[i].second]);
        sim_client_send(client, &command, request);
        sim_command_deinit(&command);
    }
}

bool sim_rewrites_are_midway(const struct sim_node *node)
{
    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        const struct gf_compact *compact = &node->server.workers[core].compact;

        if (compact->active && compact->walk.cursor > 0)
            return true;
    }
    return false;
}
