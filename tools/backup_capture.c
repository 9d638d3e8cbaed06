/* Reads the logs of all partitions from cut to cut (shards/storage/log/archive.h).
 *
 *     for (;;) {
 *         unless they are open: find the nodes, and open a reader on each;
 *         take a cut;  read up to it;  mark it;
 *     }
 *
 * Only committed entries are read, and a place means the same on every node. So after a failover or
 * a restart, new readers go on where the old ones have stopped.
 *
 * A new copy of a partition begins at its last rewrite. So after a move in a spread cluster, the
 * next entries may be on no node any more. That partition then *restarts*: it is read from that
 * rewrite on, within the same backup.
 */
#include "tools/backup_capture.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "shards/base/placement/wire_format.h"
#include "shards/storage/log/partial.h"
#include "tools/backup_chunks.h"
#include "tools/backup_cut.h"
#include "tools/progress.h"

#define CUT_EVERY_MS 1000u
#define SILENCE_S 60 /* then a node drops the reader */
#define TIMEOUT_S 20 /* for an answer, and for a cut to be committed */
#define REPORT_TIMEOUT_S 5
#define PATIENCE_MS 60000u /* with tries that get no further */
#define RENEWALS_MAX 10 /* of that patience for one cut: other logs get further while one fails */
#define RETRY_MS_MIN 10u
#define RETRY_MS_MAX 200u
#define RETRY_PART 16u /* of the time that it has failed */
#define SHARED_TRIES_MAX 3
#define POLL_MS_MAX 32u
#define CHUNK_SIZE (1u << 20) /* bytes that make a chunk worth passing on */

#define LOG_IS_GONE "its log was rewritten or replaced since the last read"
#define IS_PARTIAL "its data is not whole, because a restore is unfinished: " GF_PARTIAL_ADVICE

struct capture {
    struct backup_nodes nodes;
    struct backup_sink *sink;
    uint64_t id; /* of its readers */
    bool are_open;
    uint64_t failing_since_ms; /* or 0 */
    uint32_t renewals_count;
    struct gf_archive_origin origin;
    struct gf_log_place *places; /* by partition: how far it has been read; owned */
    struct backup_cut cut;       /* ... and how far it is to be; its places are owned */
    bool has_cut;                /* that is yet to be read */
    bool has_mark;
    uint64_t shared_version;
    struct gf_buf chunk;
};

static struct gf_bytes rest_of(const struct gf_loader *loader)
{
    return (struct gf_bytes){.data = loader->at, .size = gf_loader_left(loader)};
}

/* ---- chunks ---------------------------------------------------------------------------------- */

static void chunk_end(struct capture *capture)
{
    if (capture->chunk.size > 0)
        capture->sink->chunk(capture->sink, gf_buf_bytes(&capture->chunk));
    capture->chunk.size = 0;
}

static void chunk_begin(struct capture *capture, enum backup_chunk_kind kind)
{
    chunk_end(capture);
    gf_buf_add(&capture->chunk, (struct gf_bytes){.data = &(char){(char)kind}, .size = 1});
}

/* During a long full backup, each partition of a spread cluster may move. */
static uint32_t renewals_max(const struct capture *capture)
{
    return RENEWALS_MAX + (capture->origin.is_spread ? capture->origin.partitions_count : 0);
}

static bool fragments_take(struct capture *capture, struct gf_loader *loader)
{
    struct gf_bytes fragments = rest_of(loader);
    struct gf_buf *chunk = &capture->chunk;
    struct gf_fragment fragment;

    if (fragments.size == 0)
        return gf_loader_ok(loader);
    while (gf_loader_left(loader) > 0) {
        if (!gf_archive_load_fragment(loader, capture->places, capture->origin.partitions_count,
                                      &fragment))
            return false;
    }
    if (chunk->size == 0 || chunk->data[0] != BACKUP_CHUNK_LOG || chunk->size >= CHUNK_SIZE)
        chunk_begin(capture, BACKUP_CHUNK_LOG);
    gf_buf_add(chunk, fragments);
    if (capture->failing_since_ms != 0 && capture->renewals_count++ < renewals_max(capture))
        capture->failing_since_ms = 0;
    return chunk->size <= BACKUP_CHUNK_MAX;
}

/* ---- readers --------------------------------------------------------------------------------- */

/* Those of the partitions that are read on this node. */
static void places_save(const struct backup_node *node, const struct gf_log_place *places,
                        struct gf_chain *chain)
{
    for (uint32_t id = 0; id < node->nodes->origin.partitions_count; id++) {
        if (node->nodes->by_partition[id] == node)
            gf_archive_save_place(&(struct gf_saver){.chain = chain}, (uint16_t)id, places[id]);
    }
}

static void origin_take(struct capture *capture)
{
    size_t size = capture->nodes.origin.partitions_count * sizeof(struct gf_log_place);
    struct gf_chain chain = {0};

    capture->origin = capture->nodes.origin;
    capture->places = gf_alloc_zero(GF_MEMORY_OTHER, size);
    capture->origin.format = GF_ARCHIVE_FORMAT;
    capture->cut = (struct backup_cut){
        .nodes = &capture->nodes, .reader = capture->id, .places = gf_alloc(GF_MEMORY_OTHER, size)};
    gf_archive_save_origin(&(struct gf_saver){.chain = &chain}, &capture->origin);
    chunk_begin(capture, BACKUP_CHUNK_ORIGIN);
    gf_buf_take_chain(&capture->chunk, &chain);
}

static bool is_same(const struct gf_archive_origin *a, const struct gf_archive_origin *b)
{
    return a->id == b->id && a->hash_seed == b->hash_seed && a->is_spread == b->is_spread &&
           a->partitions_count == b->partitions_count;
}

/* Takes `places`. Returns the new reader's state. */
static enum gf_tail_state reader_open(const struct capture *capture, struct backup_node *node,
                                      struct gf_chain *places)
{
    struct gf_loader loader;

    if (!backup_node_send(node, places, "OPEN %" PRIu64 " %d", capture->id, SILENCE_S) ||
        !backup_node_receive(node, '+') ||
        !backup_node_send(node, NULL, "READ %" PRIu64, capture->id) ||
        !backup_node_receive(node, '$'))
        return GF_TAIL_BROKEN;
    loader = gf_loader_of(node->answer.text);
    switch (gf_load_up_to(&loader, GF_TAIL_GONE)) {
    case GF_TAIL_GONE:
        return GF_TAIL_GONE;
    case GF_TAIL_BROKEN:
        (void)backup_node_fail(node, BACKUP_NO_LOG);
        return GF_TAIL_BROKEN;
    default:
        return GF_TAIL_REACHED;
    }
}

static void partition_restart(struct capture *capture, uint16_t id)
{
    struct gf_chain chain = {0};

    capture->places[id] = (struct gf_log_place){0};
    capture->shared_version = 0; /* if the files were put back, the map has gone back too */
    gf_save_u64(&(struct gf_saver){.chain = &chain}, id);
    chunk_begin(capture, BACKUP_CHUNK_RESTART);
    gf_buf_take_chain(&capture->chunk, &chain);
}

/* A node does not say which of its partitions lack their next entries, so each is tried alone. */
static bool partitions_restart(struct capture *capture, struct backup_node *node)
{
    bool has_found = false;

    for (uint32_t id = 0; id < capture->origin.partitions_count; id++) {
        struct gf_chain place = {0};
        enum gf_tail_state state;

        if (capture->nodes.by_partition[id] != node || capture->places[id].index == 0)
            continue;
        gf_archive_save_place(&(struct gf_saver){.chain = &place}, (uint16_t)id,
                              capture->places[id]);
        state = reader_open(capture, node, &place);
        if (state == GF_TAIL_BROKEN)
            return false;
        if (state == GF_TAIL_GONE)
            partition_restart(capture, (uint16_t)id);
        has_found |= state == GF_TAIL_GONE;
    }
    return has_found || backup_node_fail(node, LOG_IS_GONE);
}

static bool source_open(struct capture *capture, struct backup_node *node)
{
    for (;;) {
        struct gf_chain places = {0};
        enum gf_tail_state state;

        places_save(node, capture->places, &places);
        state = reader_open(capture, node, &places);
        if (state != GF_TAIL_GONE)
            return state != GF_TAIL_BROKEN;
        if (!capture->origin.is_spread)
            return backup_node_refuse(node, LOG_IS_GONE);
        if (!partitions_restart(capture, node))
            return false;
    }
}

static bool readers_open(struct capture *capture)
{
    if (!backup_nodes_describe(&capture->nodes))
        return false;
    if (!capture->places)
        origin_take(capture);
    if (!is_same(&capture->origin, &capture->nodes.origin))
        return backup_node_refuse(&capture->nodes.contact, "it has other logs than before");
    capture->are_open = true;
    for (struct backup_node *node = NULL;
         capture->are_open && (node = backup_nodes_next_source(&capture->nodes, node));)
        capture->are_open = source_open(capture, node);
    if (!capture->are_open && capture->origin.is_spread) /* one that has left has an old map */
        backup_nodes_change_contact(&capture->nodes);
    /* A partition that has not begun will begin at a rewrite, which may end behind the cut. */
    for (uint32_t id = 0; id < capture->origin.partitions_count; id++)
        capture->has_cut &= capture->places[id].index != 0;
    capture->are_open = capture->are_open && backup_cut_learn(&capture->cut);
    return capture->are_open;
}

/* Those that miss this are dropped for their silence. */
static void readers_close(struct capture *capture)
{
    for (struct backup_node *node = NULL;
         (node = backup_nodes_next_source(&capture->nodes, node));) {
        if (node->is_open && backup_node_send(node, NULL, "CLOSE %" PRIu64, capture->id))
            (void)backup_node_receive(node, '+');
    }
}

static enum gf_tail_state reader_hear(struct capture *capture, struct backup_node *node)
{
    enum gf_tail_state state;
    struct gf_loader loader;

    if (!backup_node_receive(node, '$'))
        return GF_TAIL_BROKEN;
    loader = gf_loader_of(node->answer.text);
    state = (enum gf_tail_state)gf_load_up_to(&loader, GF_TAIL_GONE);
    if (!fragments_take(capture, &loader))
        (void)backup_node_refuse(node, BACKUP_NONSENSE);
    else if (state == GF_TAIL_GONE)
        (void)backup_node_refuse(node, LOG_IS_GONE);
    else if (state == GF_TAIL_BROKEN)
        (void)backup_node_fail(node, BACKUP_NO_LOG);
    return capture->nodes.is_final ? GF_TAIL_GONE : state;
}

/* One read on all nodes at once, also on those that are done: that keeps their readers. Returns
 * the worst state. */
static enum gf_tail_state readers_step(struct capture *capture, bool has_new_cut)
{
    enum gf_tail_state worst = GF_TAIL_REACHED;
    struct backup_node *node = NULL;

    while (worst < GF_TAIL_BROKEN && (node = backup_nodes_next_source(&capture->nodes, node))) {
        struct gf_chain goals = {0};

        if (has_new_cut)
            places_save(node, capture->cut.places, &goals);
        if (!backup_node_send(node, &goals, "READ %" PRIu64, capture->id))
            worst = GF_TAIL_BROKEN;
    }
    while (worst < GF_TAIL_BROKEN && (node = backup_nodes_next_source(&capture->nodes, node))) {
        enum gf_tail_state state = reader_hear(capture, node);

        worst = state > worst ? state : worst;
    }
    capture->are_open = worst < GF_TAIL_BROKEN;
    return worst;
}

/* ---- cuts ------------------------------------------------------------------------------------ */

static bool shared_take(struct capture *capture, struct backup_node *node)
{
    struct gf_loader loader;
    uint64_t version;

    if (!backup_node_send(node, NULL, "SHARED %" PRIu64, capture->shared_version) ||
        !backup_node_receive(node, '$'))
        return false;
    loader = gf_loader_of(node->answer.text);
    version = gf_load_u64(&loader);
    if (version <= capture->shared_version)
        return true;
    capture->shared_version = version;
    chunk_begin(capture, BACKUP_CHUNK_SHARED_ANEW);
    for (struct gf_bytes entry = rest_of(&loader); entry.size > 0;) {
        struct gf_bytes piece = gf_text_head(entry, CHUNK_SIZE);

        chunk_begin(capture, BACKUP_CHUNK_SHARED);
        gf_buf_add(&capture->chunk, piece);
        entry = gf_text_skip(entry, piece.size);
    }
    return true;
}

static bool cut_take(struct capture *capture)
{
    enum backup_cut_result result = backup_cut_take(&capture->cut);

    capture->are_open = result != BACKUP_CUT_FAILED;
    return result == BACKUP_CUT_TAKEN;
}

/* A cut does not cover a spread cluster's settings and libraries. They belong to it if they are the
 * same before and after it. Those that keep changing are taken from just after it. */
static bool cut_take_with_shared(struct capture *capture)
{
    for (int tries = 1;; tries++) {
        uint64_t version = capture->shared_version;

        if (!cut_take(capture))
            return false;
        if (capture->origin.is_spread && !shared_take(capture, capture->nodes.by_partition[0])) {
            capture->are_open = false;
            return false;
        }
        if (capture->shared_version == version || tries == SHARED_TRIES_MAX)
            return true;
    }
}

static bool cut_read(struct capture *capture)
{
    enum gf_tail_state state = readers_step(capture, true);
    uint64_t waited_ms = 0;

    while (state == GF_TAIL_READING || (state == GF_TAIL_WAITING && waited_ms < TIMEOUT_S * 1000)) {
        uint64_t pause_ms = waited_ms / 4 < POLL_MS_MAX ? waited_ms / 4 + 1 : POLL_MS_MAX;

        waited_ms = state == GF_TAIL_WAITING ? waited_ms + pause_ms : 0;
        if (state == GF_TAIL_WAITING)
            progress_rest(pause_ms);
        state = readers_step(capture, false);
    }
    capture->are_open &= state != GF_TAIL_WAITING;
    capture->has_cut = state == GF_TAIL_BROKEN && capture->origin.is_spread;
    if (state == GF_TAIL_WAITING || state == GF_TAIL_MISSED)
        (void)backup_node_fail(&capture->nodes.contact, "the latest writes are not committed");
    return state == GF_TAIL_REACHED;
}

/* No mark ever has a part of a restore, so whatever a backup offers is whole. */
static bool may_skip_mark(struct capture *capture)
{
    return capture->has_mark && capture->sink->gap && capture->sink->gap(capture->sink);
}

/* All nodes have answered just before a cut. A silent one would keep the others' writes waiting.
 * A spread cluster's cut stays good when a partition moves on: its terms tell if it was lost. */
static bool cut_capture(struct capture *capture)
{
    if (!capture->are_open && !readers_open(capture))
        return false;
    if (!capture->has_cut) {
        if (readers_step(capture, false) >= GF_TAIL_BROKEN || !cut_take_with_shared(capture))
            return false;
        if (capture->cut.is_partial && !may_skip_mark(capture))
            return backup_node_refuse(&capture->nodes.contact, IS_PARTIAL);
        capture->has_cut = true;
        capture->are_open = !capture->cut.has_moved;
    }
    return capture->are_open && cut_read(capture);
}

static bool may_retry(struct capture *capture)
{
    if (!capture->places && !capture->nodes.is_busy)
        return false;
    if (capture->failing_since_ms == 0)
        capture->failing_since_ms = progress_now_ms();
    return !capture->nodes.is_final && progress_now_ms() < capture->failing_since_ms + PATIENCE_MS;
}

static bool capture_run(struct capture *capture)
{
    for (;;) {
        uint64_t began_ms = progress_now_ms();
        uint64_t next_ms = began_ms + CUT_EVERY_MS;
        uint64_t now_ms;

        while (!cut_capture(capture)) {
            uint64_t rest_ms = RETRY_MS_MIN + (progress_now_ms() - began_ms) / RETRY_PART;

            if (!may_retry(capture))
                return false;
            progress_rest(rest_ms < RETRY_MS_MAX ? rest_ms : RETRY_MS_MAX);
        }
        capture->failing_since_ms = 0;
        capture->renewals_count = 0;
        chunk_end(capture);
        if (!capture->cut.is_partial && !capture->sink->mark(capture->sink, capture->cut.time_ms))
            return true;
        capture->has_mark = true;
        now_ms = progress_now_ms();
        progress_rest(next_ms > now_ms ? next_ms - now_ms : 0);
    }
}

/* A wrong password is not final for a running backup: another node may still take it. */
static bool is_refused(const struct backup_nodes *nodes)
{
    return nodes->is_final || strstr(nodes->why, "WRONGPASS");
}

bool backup_capture(const struct client_options *options, struct backup_sink *sink,
                    char reason[BACKUP_REASON_MAX])
{
    struct capture capture = {.sink = sink, .id = sink->id >> 1 | 1};
    bool has_ended;

    backup_nodes_init(&capture.nodes, options, TIMEOUT_S);
    has_ended = capture_run(&capture);
    if (!capture.places)
        client_fail(is_refused(&capture.nodes) ? sink->refused_status : CLIENT_FAILED, "%s",
                    capture.nodes.why);
    snprintf(reason, BACKUP_REASON_MAX, "%s", capture.nodes.why);
    readers_close(&capture);
    backup_nodes_deinit(&capture.nodes);
    gf_free(GF_MEMORY_OTHER, capture.places);
    gf_free(GF_MEMORY_OTHER, capture.cut.places);
    gf_buf_deinit(&capture.chunk);
    return has_ended;
}

void backup_report(const struct client_options *options, uint64_t time_ms)
{
    uint64_t end_ms = progress_now_ms() + TIMEOUT_S * 1000;
    struct backup_nodes nodes;

    backup_nodes_init(&nodes, options, REPORT_TIMEOUT_S);
    (void)backup_nodes_describe(&nodes);
    for (uint32_t i = nodes.count; i > 0 && progress_now_ms() < end_ms; i--) {
        struct backup_node *node = &nodes.all[i - 1];

        if (node->runs && backup_node_send(node, NULL, "STORED %" PRIu64, time_ms))
            (void)backup_node_receive(node, '+');
    }
    backup_nodes_deinit(&nodes);
}
