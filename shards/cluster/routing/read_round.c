/* Fills batches, sends them, and hands out their answers. See read_round.h. */
#include "shards/cluster/routing/read_round.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/routing/exec.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/requests/words.h"
#include "shards/server.h"
#include "shards/worker.h"

#define OWN_NODE GF_NODES_MAX /* its index in gf_read_round.nodes; the map may lack it */
#define HEAD_SIZE_MAX 30u     /* bytes of three numbers */

struct gf_read_part {
    struct gf_read *read;
    struct gf_read_trip *trip;
    struct gf_read_part *next; /* of the trip */
    uint32_t keys_count;
    bool is_counted; /* it has run, in this attempt or before */
    size_t at;       /* the rest of its reply, in gf_read.replies */
    size_t end;
};

/* One batch, from its first part to its answer. */
struct gf_read_trip {
    struct gf_read_round *round;
    struct gf_read_trip *next;
    uint64_t life;
    uint16_t node;
    uint16_t core;
    uint32_t words_count;
    struct gf_read_mark since;
    struct gf_chain bytes; /* of the parts */
    struct gf_read_part *first;
    struct gf_read_part *last;
};

struct core {
    struct gf_read_mark heard;
    struct gf_read_trip *trip; /* that is being filled; or NULL */
};

struct gf_read_node {
    uint64_t life;
    uint16_t cores_count;
    const uint16_t *owners; /* its core of each partition; borrowed */
    struct core *cores;     /* owned */
};

struct gf_read *gf_read_create(const struct gf_queued *commands, uint32_t count)
{
    uint32_t keys_count = gf_commands_keys_count(commands, count);
    struct gf_read *read;
    size_t size;

    size = sizeof(*read) + ((keys_count + 1) & ~1u) * sizeof(struct gf_read_key);
    read = gf_alloc(GF_MEMORY_BUFFERS, size + keys_count * sizeof(*read->parts));
    *read = (struct gf_read){.parts = (void *)((char *)read + size)};
    for (const struct gf_queued *it = commands; it < commands + count; it++) {
        for (uint32_t i = 0, end = gf_queued_keys_count(it); i < end; i++)
            read->keys[read->keys_count++] =
                (struct gf_read_key){.slot = gf_slot_of(gf_queued_key(it, i))};
        read->words_count += it->words_count;
        read->size += gf_words_size(it->words + 1, it->words_count - 1) +
                      (it->words_count - 1) * (sizeof(*it->words) + sizeof(*read->parts));
    }
    GF_ASSERT(keys_count > 0 && read->words_count <= GF_READ_WORDS_MAX);
    return read;
}

void gf_read_destroy(struct gf_read *read)
{
    GF_ASSERT(read->unanswered_count == 0);
    gf_buf_deinit(&read->replies);
    gf_free(GF_MEMORY_BUFFERS, read);
}

bool gf_read_is_counted(const struct gf_read *read, uint32_t key_index)
{
    GF_ASSERT(read->parts_count > 0);
    return read->parts[read->keys[key_index].part].is_counted;
}

/* ---- splitting ------------------------------------------------------------------------------- */

/* Each life of a node counts its stamps from zero. */
static struct gf_read_node *node_of(struct gf_read_round *round, uint16_t index)
{
    struct gf_directory *directory = round->worker->directory;
    struct gf_read_node *node = &round->nodes[index];
    uint64_t life = index == OWN_NODE ? 0 : directory->map.nodes[index].life;

    if (GF_LIKELY(node->cores && node->life == life))
        return node;
    gf_free(GF_MEMORY_OTHER, node->cores);
    node->life = life;
    node->cores_count =
        index == OWN_NODE ? round->worker->core->count : directory->map.nodes[index].cores;
    node->owners = gf_directory_owners(directory, node->cores_count);
    node->cores = gf_alloc_zero(GF_MEMORY_OTHER, node->cores_count * sizeof(*node->cores));
    return node;
}

/* A partition without an owner is asked of this node, which refuses it. */
static struct gf_read_trip *trip_of(struct gf_read_round *round, uint32_t partition)
{
    const struct gf_directory *directory = round->worker->directory;
    uint16_t owner = directory->map.partitions[partition].owner;
    uint16_t index = owner == directory->self || owner == GF_NO_NODE ? OWN_NODE : owner;
    struct gf_read_node *node = node_of(round, index);
    struct core *core = &node->cores[node->owners[partition]];

    if (GF_LIKELY(core->trip != NULL))
        return core->trip;
    core->trip = gf_alloc(GF_MEMORY_OTHER, sizeof(*core->trip));
    *core->trip = (struct gf_read_trip){.round = round,
                                        .next = round->trips,
                                        .life = node->life,
                                        .node = index,
                                        .core = node->owners[partition],
                                        .since = core->heard};
    return round->trips = core->trip;
}

/* first      the index that the first part of the same command has */
static struct gf_read_part *part_of(struct gf_read_trip *trip, struct gf_read *read, uint32_t first)
{
    struct gf_read_part *part = trip->last;

    if (part && part->read == read && part >= read->parts + first)
        return part;
    part = &read->parts[read->parts_count++];
    *part = (struct gf_read_part){.read = read, .trip = trip};
    *(trip->last ? &trip->last->next : &trip->first) = part;
    return trip->last = part;
}

static void part_begin(const struct gf_read_part *part, struct gf_bytes name, uint32_t others_count)
{
    const struct gf_read *read = part->read;
    struct gf_saver saver = {.chain = &part->trip->bytes};
    uint32_t words_count = 1 + part->keys_count + others_count;

    gf_save_u64(&saver, read->request->caller.db);
    gf_save_u64(&saver, read->flags | (part->is_counted ? GF_READ_REPEATED : 0));
    gf_save_u64(&saver, read->lock_us);
    gf_save_u64(&saver, words_count);
    gf_save_bytes(&saver, name);
    part->trip->words_count += words_count;
}

/* The words behind its last key go where that key does. */
static void command_split(struct gf_read_round *round, struct gf_read *read,
                          const struct gf_queued *command, struct gf_read_key *keys)
{
    uint32_t shift = round->worker->server->router.slot_shift;
    uint32_t keys_count = gf_queued_keys_count(command), first = read->parts_count;

    for (struct gf_read_key *key = keys; key < keys + keys_count; key++) {
        struct gf_read_part *part =
            part_of(trip_of(round, (uint32_t)key->slot >> shift), read, first);

        part->keys_count++;
        part->is_counted |= key->is_counted;
        key->part = (uint16_t)(part - read->parts);
    }
    for (uint32_t i = first; i < read->parts_count; i++)
        part_begin(&read->parts[i], command->words[0], command->words_count - 1 - keys_count);
    for (uint32_t i = 1; i < command->words_count; i++) {
        const struct gf_read_key *key = &keys[(i < keys_count ? i : keys_count) - 1];

        gf_save_bytes(&(struct gf_saver){.chain = &read->parts[key->part].trip->bytes},
                      command->words[i]);
    }
}

void gf_read_round_add(struct gf_read_round *round, struct gf_read *read)
{
    struct gf_read_key *keys = read->keys;
    struct gf_commands commands;

    GF_ASSERT(read->unanswered_count == 0);
    if (!round->nodes)
        round->nodes = gf_alloc_zero(GF_MEMORY_OTHER, (OWN_NODE + 1) * sizeof(*round->nodes));
    for (uint32_t i = 0; read->parts_count > 0 && i < read->keys_count; i++)
        read->keys[i].is_counted = gf_read_is_counted(read, i);
    read->verdict = GF_READ_GOOD;
    read->parts_count = 0;
    read->replies.size = 0;
    gf_commands_init(&commands, read->request);
    for (uint32_t i = 0; i < commands.count; keys += gf_queued_keys_count(&commands.items[i++]))
        command_split(round, read, &commands.items[i], keys);
    read->unanswered_count = read->parts_count;
}

/* ---- answers --------------------------------------------------------------------------------- */

static void mark_hear(const struct gf_read_trip *trip, struct gf_loader *loader)
{
    struct gf_read_node *node = &trip->round->nodes[trip->node];
    struct gf_read_mark mark;

    mark.stamp = gf_load_u64(loader);
    mark.time_ms = gf_load_u64(loader);
    if (gf_loader_ok(loader) && node->life == trip->life && trip->core < node->cores_count &&
        mark.stamp > node->cores[trip->core].heard.stamp)
        node->cores[trip->core].heard = mark;
}

/* The first read is never put off, so each round gets somewhere. */
static enum gf_read_verdict part_take(struct gf_read_part *part, struct gf_loader *loader,
                                      bool is_first)
{
    enum gf_read_verdict verdict = (enum gf_read_verdict)gf_load_up_to(loader, GF_READ_DROPPED);
    struct gf_buf *replies = &part->read->replies;

    part->at = replies->size;
    if (verdict == GF_READ_GOOD && gf_buf_append(replies, gf_load_bytes(loader)) != GF_OK)
        return GF_READ_REFUSED;
    part->end = replies->size;
    if (verdict == GF_READ_GOOD ? part->at == part->end : verdict == GF_READ_PUT_OFF && is_first)
        gf_loader_fail(loader);
    return gf_loader_ok(loader) ? verdict : GF_READ_REFUSED;
}

static void trip_end(void *owner, struct gf_bytes answer)
{
    struct gf_read_trip *trip = owner;
    struct gf_loader loader = gf_loader_of(answer);
    bool is_first = true;

    mark_hear(trip, &loader);
    for (struct gf_read_part *part = trip->first, *next; part; part = next) {
        enum gf_read_verdict verdict = part_take(part, &loader, is_first);
        struct gf_read *read = part->read;

        next = part->next;
        is_first = is_first && next && next->read == read;
        part->is_counted |=
            verdict == GF_READ_GOOD || verdict == GF_READ_CHANGED || verdict == GF_READ_DROPPED;
        read->verdict = verdict > read->verdict ? verdict : read->verdict;
        if (--read->unanswered_count == 0)
            trip->round->back(read);
    }
    gf_chain_clear(&trip->bytes);
    gf_free(GF_MEMORY_OTHER, trip);
}

static void trip_answered(void *trip, struct gf_bytes reply)
{
    trip_end(trip, gf_resp_is(reply, '$') ? gf_resp_body(reply) : GF_BYTES(""));
}

/* ---- sending --------------------------------------------------------------------------------- */

/* The rights of the users were checked here. */
static void trip_relay(struct gf_read_trip *trip, struct gf_bytes head)
{
    struct gf_worker *worker = trip->round->worker;
    struct gf_relay *relay = gf_relay_to(worker, trip->node);
    struct gf_circuit_terms terms = {.user = GF_USER_UNCHECKED};
    struct gf_chain *out;

    if (gf_relay_is_resting(relay)) {
        trip_end(trip, GF_BYTES(""));
        return;
    }
    out = gf_circuit_out(gf_circuit_ask(relay, &terms, trip_answered, trip));
    gf_chain_append(out, GF_BYTES("*3\r\n$5\r\n@read\r\n"));
    gf_resp_put_number(out, trip->core);
    gf_resp_put_header(out, '$', head.size + gf_chain_size(&trip->bytes));
    gf_chain_append(out, head);
    gf_chain_splice(out, &trip->bytes);
    gf_chain_append(out, GF_BYTES("\r\n"));
}

static void trip_start(struct gf_read_trip *trip)
{
    _Alignas(struct gf_chunk) char inside[sizeof(struct gf_chunk) + HEAD_SIZE_MAX];
    struct gf_chain head;
    struct gf_buf bytes = {0};

    trip->round->nodes[trip->node].cores[trip->core].trip = NULL;
    gf_chain_init_inside(&head, (struct gf_chunk *)(void *)inside, HEAD_SIZE_MAX);
    gf_save_u64(&(struct gf_saver){.chain = &head}, trip->since.stamp);
    gf_save_u64(&(struct gf_saver){.chain = &head}, trip->since.time_ms);
    gf_save_u64(&(struct gf_saver){.chain = &head}, trip->words_count);
    gf_chain_seal(&head);
    if (trip->node != OWN_NODE) {
        trip_relay(trip, gf_chunk_bytes(head.first));
        return;
    }
    gf_buf_take_chain(&bytes, &head);
    gf_buf_take_chain(&bytes, &trip->bytes);
    gf_read_batch_start(trip->round->worker, trip->core, &bytes, trip_end, trip);
}

/* This core reads its own keys after all marks were heard, and before any other core reads. So that
 * is the moment with which the others are compared, and it needs no check itself. */
void gf_read_round_send(struct gf_read_round *round)
{
    struct gf_read_trip **place = &round->trips;
    struct gf_read_trip *trip;

    while ((trip = *place) && (trip->node != OWN_NODE || trip->core != round->worker->core->id))
        place = &trip->next;
    if (trip) {
        *place = trip->next;
        trip->since = GF_READ_MARK_NOW;
        trip_start(trip);
    }
    while ((trip = round->trips)) {
        round->trips = trip->next;
        trip_start(trip);
    }
}

void gf_read_round_deinit(struct gf_read_round *round)
{
    GF_ASSERT(!round->trips);
    for (uint32_t i = 0; round->nodes && i <= OWN_NODE; i++)
        gf_free(GF_MEMORY_OTHER, round->nodes[i].cores);
    gf_free(GF_MEMORY_OTHER, round->nodes);
}

/* ---- merging --------------------------------------------------------------------------------- */

static struct gf_bytes rest_of(const struct gf_read_part *part)
{
    return (struct gf_bytes){part->read->replies.data + part->at, part->end - part->at};
}

/* Empty if there is none. */
static struct gf_bytes element_take(struct gf_read_part *part)
{
    struct gf_bytes rest = rest_of(part);
    struct gf_bytes element = {rest.data, 0};

    if (!gf_resp_is(rest, GF_RESP_BOUNCE) && !gf_resp_is(rest, GF_RESP_PUSH))
        element = gf_resp_next(&rest);
    part->at += element.size;
    return element;
}

/* Moves `*parts` behind those of the command. */
static bool split_merge(struct gf_read *read, const struct gf_queued *command,
                        const struct gf_read_key *keys, struct gf_read_part **parts,
                        struct gf_reply *reply)
{
    bool is_sum = command->command->merge == GF_MERGE_SUM;
    uint32_t keys_count = gf_queued_keys_count(command);
    uint64_t sum = 0;

    for (uint32_t found = 0; found < keys_count; found += (*parts)++->keys_count) {
        struct gf_bytes rest = rest_of(*parts);
        int64_t number = gf_resp_number(rest);

        if (!gf_resp_is(rest, is_sum ? ':' : '*') || (!is_sum && number != (*parts)->keys_count))
            return false;
        (*parts)->at += (size_t)(gf_resp_body(rest).data - rest.data);
        sum += (uint64_t)number;
    }
    if (is_sum) {
        gf_reply_int(reply, (int64_t)sum);
        return true;
    }
    gf_reply_array(reply, keys_count);
    for (uint32_t i = 0; i < keys_count; i++) {
        struct gf_bytes element = element_take(&read->parts[keys[i].part]);

        if (element.size == 0)
            return false;
        gf_reply_raw(reply, element, 1);
    }
    return true;
}

static bool whole_take(struct gf_read_part *part, struct gf_reply *reply)
{
    struct gf_bytes element = element_take(part);

    if (element.size == 0 || part->at != part->end)
        return false;
    gf_reply_raw(reply, element, 1);
    return true;
}

bool gf_read_merge(struct gf_read *read)
{
    struct gf_request *request = read->request;
    const struct gf_read_key *keys = read->keys;
    struct gf_read_part *parts = read->parts;
    struct gf_commands commands;
    bool fits = true;

    GF_ASSERT(read->verdict == GF_READ_GOOD && read->unanswered_count == 0);
    gf_commands_init(&commands, request);
    gf_exec_begin_reply(request);
    for (uint32_t i = 0; i < commands.count && fits;
         keys += gf_queued_keys_count(&commands.items[i++])) {
        struct gf_reply reply;

        gf_caller_reply(&request->caller, &reply, &request->reply);
        fits = gf_command_has_one_key(commands.items[i].command)
                   ? whole_take(parts++, &reply)
                   : split_merge(read, &commands.items[i], keys, &parts, &reply);
    }
    if (!fits)
        gf_request_drop_reply(request);
    return fits;
}
