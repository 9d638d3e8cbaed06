/* MEMORY SAMPLE slice slices: the keys of one slice of a database, each with its bytes in memory
 * and on disk.
 *
 * The range of the keys' hashes is cut into equal slices. A hash depends on the whole name, so
 * every key has the same chance to be in a slice, whatever its hash tag, partition or node. A sum
 * over one slice, times their number, thus estimates the sum over all keys.
 * Tables are in the order of the hashes, so a slice costs only what its own keys do.
 *
 * It reads no value from disk, and is no use of a key. routing/session_calls.c joins the answers of
 * a spread cluster's nodes.
 */
#include "shards/admin/commands/memory_sample.h"

#include "core/text.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "shards/admin/commands/key_walk.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

#define CURSORS_COUNT (UINT64_C(1) << (64 - GF_CURSOR_SHIFT))
#define SLICES_MAX (1 << 24)
#define KEYS_MAX 20000u    /* of one node, in one answer */
#define NAME_SIZE_MAX 256u /* longer names are cut, as by HOTKEYS */
#define MEMORY_SAMPLES 5   /* as MEMORY USAGE */
#define ROUND_STEPS 256u   /* keys and partitions, after which a core begins no other partition */

struct row {
    uint64_t memory_size;
    uint64_t disk_size;
    char name[NAME_SIZE_MAX]; /* as much of it as the row's size says */
};

struct core_walk {
    struct gf_key_walk walk;
    uint32_t index; /* among the core's partitions */
    bool finished;
};

struct sample_fanout {
    struct gf_fanout_command fanout; /* first */
    uint64_t user;
    uint64_t first_cursor;
    uint64_t keys_count; /* of all rounds */
    bool gave_up;
    struct core_walk walks[GF_CORES_MAX];
};

/* One round on one core. */
struct visit {
    struct gf_fanout_command *fanout;
    struct gf_worker *worker;
    struct gf_user *limits; /* or NULL */
    struct gf_rights_request request;
    uint32_t steps;
};

static void key_measure(void *context, struct gf_object *object)
{
    struct visit *visit = context;
    const struct gf_type *type = gf_registry_types(visit->request.registry)[gf_object_type(object)];
    struct gf_bytes name = gf_text_head(gf_object_key(object), NAME_SIZE_MAX);
    struct row row;

    visit->steps++;
    if (visit->limits &&
        !gf_rights_allow_finding(visit->limits, &visit->request, gf_object_key(object)))
        return;
    row.memory_size = gf_type_memory(type, object, MEMORY_SAMPLES, NULL);
    row.disk_size = gf_object_cold_size(object);
    memcpy(row.name, name.data, name.size);
    gf_fanout_command_add_row(
        visit->fanout, visit->worker, 0,
        (struct gf_bytes){(const char *)&row, offsetof(struct row, name) + name.size});
    visit->fanout->total++;
}

static void sample_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct sample_fanout *sample = gf_container(fanout, struct sample_fanout, fanout);
    struct core_walk *own = &sample->walks[worker->core->id];
    struct visit visit = {
        .fanout = fanout,
        .worker = worker,
        .limits = gf_permit_limits_of(worker, sample->user),
        .request = gf_permit_request(worker, fanout->command, fanout->words, fanout->words_count),
    };

    visit.request.db = own->walk.db;
    for (; own->index < worker->owned_count; own->index++) {
        own->walk.partition = worker->owned[own->index];
        if (worker->homes[own->walk.partition] != GF_NOT_HERE &&
            (visit.steps++ >= ROUND_STEPS ||
             !gf_key_walk_step(worker, &own->walk, key_measure, &visit) || own->walk.gave_up))
            return;
        own->walk.cursor = sample->first_cursor;
    }
    own->finished = true;
}

static bool sample_again(struct gf_fanout_command *fanout)
{
    struct sample_fanout *sample = gf_container(fanout, struct sample_fanout, fanout);
    bool finished = true;

    sample->keys_count += fanout->total;
    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        finished &= sample->walks[core].finished;
        sample->gave_up |= sample->walks[core].walk.gave_up;
    }
    return !finished && !sample->gave_up && sample->keys_count <= KEYS_MAX;
}

static void reply_rows(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    size_t count;
    const struct gf_fanout_row *rows = gf_fanout_command_rows(fanout, &count);

    gf_reply_array(reply, count);
    for (size_t i = 0; i < count; i++) {
        const struct row *row = (const void *)rows[i].bytes.data;

        gf_reply_array(reply, 3);
        gf_reply_bulk(reply, gf_text_skip(rows[i].bytes, offsetof(struct row, name)));
        gf_reply_int(reply, (int64_t)row->memory_size);
        gf_reply_int(reply, (int64_t)row->disk_size);
    }
}

static void sample_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct sample_fanout *sample = gf_container(fanout, struct sample_fanout, fanout);

    if (sample->gave_up)
        gf_reply_error(reply, GF_MSG_SLOT_IN_USE);
    else if (sample->keys_count > KEYS_MAX)
        gf_reply_error_text(reply, "ERR the slice has too many keys; ask for one of more slices");
    else
        reply_rows(fanout, reply);
}

static const struct gf_fanout_command_kind sample_kind = {
    .size = sizeof(struct sample_fanout),
    .has_rows = true,
    .on_core = sample_on_core,
    .again = sample_again,
    .answer = sample_answer,
};

void gf_memory_sample(struct gf_exec *x)
{
    struct gf_key_walk walk = gf_key_walk_of(x, 0);
    struct sample_fanout *sample;
    uint64_t slice, slices, width;

    x->args->index = 2;
    slice = (uint64_t)gf_args_next_range(x->args, 0, SLICES_MAX - 1, GF_MSG_SYNTAX);
    slices = (uint64_t)gf_args_next_range(x->args, (int64_t)slice + 1, SLICES_MAX, GF_MSG_SYNTAX);
    if (!gf_args_finish(x->args, x->reply))
        return;
    width = (CURSORS_COUNT + slices - 1) / slices;
    walk.cursor = slice * width;
    walk.end = walk.cursor + width;
    walk.reads_values = true;

    sample = gf_container(gf_fanout_command_create(x, &sample_kind), struct sample_fanout, fanout);
    sample->user = gf_session_of(x)->conn->session.user;
    sample->first_cursor = walk.cursor;
    for (uint32_t core = 0; core < sample->fanout.cores_count; core++)
        sample->walks[core].walk = walk;
    sample->fanout.reads_keys = true;
    gf_fanout_command_keep_words(&sample->fanout, x);
    gf_fanout_command_start(&sample->fanout);
}
