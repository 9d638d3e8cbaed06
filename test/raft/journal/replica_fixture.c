/* See replica_fixture.h. */
#include "raft/journal/replica_fixture.h"

#include <stdio.h>
#include <string.h>

#include "raft/journal/wal_memory.h"

static void owner_ignore(struct gf_journal_owner *owner)
{
    (void)owner;
}

static void owner_expect_ok(struct gf_journal_owner *owner, int error, const char *reason)
{
    (void)owner;
    if (error != GF_OK)
        fprintf(stderr, "%s\n", reason);
    GF_ASSERT(error == GF_OK);
}

static void op_ignore(struct gf_op *op, int result)
{
    (void)op;
    (void)result;
}

static void wake_ignore(struct gf_lane_owner *owner)
{
    (void)owner;
}

static void peer_close(struct replica_peer *peer)
{
    if (peer->lane)
        gf_lane_close(peer->lane);
    gf_chain_clear(&peer->owner.out);
    *peer = (struct replica_peer){.owner.wake = wake_ignore};
}

void replica_connect(struct replica_fixture *f, uint64_t id)
{
    struct replica_peer *peer = &f->peers[gf_seat_of(id)];

    peer_close(peer);
    peer->lane = gf_lane_open(f->set, &peer->owner, id, &f->history->group, 1);
}

static bool is_no_note(struct gf_bytes entry)
{
    return !gf_bytes_is(entry, "note");
}

static void journal_open(struct replica_fixture *f)
{
    const struct gf_replicas_options replicas = {
        .id = PEER_ID(0),
        .founders = {PEER_ID(0), PEER_ID(1), PEER_ID(2)},
        .election_timeout_ms = UINT32_MAX,
        .entry_size_max = 1u << 20,
        .is_spread = f->is_spread,
        .changes_data = is_no_note,
        .playable = &f->playable,
    };
    const struct gf_journal_options options = {
        .dir = "data",
        .node = 7,
        .groups = &(uint16_t){0},
        .groups_count = 1,
        .interval_ms = UINT32_MAX, /* a batch leaves at gf_journal_flush */
        .replicas = &replicas,
    };

    f->journal = gf_journal_open(&f->core, &options, &f->owner);
    f->set = gf_journal_replicas(f->journal);
    f->replica = &f->set->groups[0];
    f->history = &f->replica->history;
    wal_memory_read();
    replica_sync(f);
    gf_replicas_steer(f->set, &f->course);
    replica_connect(f, PEER_ID(1));
    replica_connect(f, PEER_ID(2));
}

static void journal_close(struct replica_fixture *f)
{
    peer_close(&f->peers[1]);
    peer_close(&f->peers[2]);
    gf_journal_freeze(f->journal);
    gf_journal_abandon(f->journal);
    gf_journal_flush(f->journal);
    replica_sync(f);
    gf_journal_leave(f->journal);
    replica_sync(f);
    gf_journal_close(f->journal);
}

static void fixture_init(struct replica_fixture *f, bool is_spread)
{
    const struct gf_driver_options options = {.recv_buffer_size = 4096, .recv_buffer_count = 1};

    *f = (struct replica_fixture){
        .cores = {&f->core},
        .owner = {.opened = owner_expect_ok,
                  .failed = owner_expect_ok,
                  .closing = owner_ignore,
                  .settled = owner_ignore},
        .course = {.first_seat = GF_NO_SEAT, .rest_seat = GF_NO_SEAT},
        .playable.done = op_ignore,
        .is_spread = is_spread,
    };
    GF_ASSERT(gf_core_init(&f->core, 0, 1, f->cores) == GF_OK);
    GF_ASSERT(gf_driver_epoll_create(&options, &f->core.driver) == GF_OK);
    gf_core_enter(&f->core);
    gf_core_read_clocks(&f->core);
    wal_memory_format(true);
    journal_open(f);
}

void replica_init(struct replica_fixture *f)
{
    fixture_init(f, false);
}

void replica_init_spread(struct replica_fixture *f)
{
    fixture_init(f, true);
}

void replica_deinit(struct replica_fixture *f)
{
    journal_close(f);
    wal_memory_format(false);
    gf_core_enter(NULL);
    gf_core_deinit(&f->core);
}

void replica_restart(struct replica_fixture *f)
{
    journal_close(f);
    journal_open(f);
}

void replica_turn(struct replica_fixture *f)
{
    while (gf_core_turn(&f->core, false))
        continue;
}

void replica_sync(struct replica_fixture *f)
{
    do
        replica_turn(f);
    while (wal_memory_sync());
}

void replica_tick(struct replica_fixture *f, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        f->set->ticker.fired(&f->set->ticker);
    replica_turn(f);
}

const char *replica_tell(struct replica_fixture *f, uint32_t seat, struct gf_rpc message,
                         struct gf_bytes payload)
{
    char header[GF_RPC_HEADER_MAX];
    const char *wrong = NULL;
    size_t size;

    message.size = payload.size;
    size = gf_rpc_format(&message, header);
    for (size_t i = 0; i < size + payload.size && !wrong; i++) {
        const char *byte = i < size ? header + i : payload.data + (i - size);

        wrong = gf_lane_receive(f->peers[seat].lane, (struct gf_bytes){.data = byte, .size = 1});
    }
    replica_turn(f);
    return wrong;
}

static void text_add(struct replica_fixture *f, struct gf_bytes word)
{
    size_t size = strlen(f->text);

    snprintf(f->text + size, sizeof(f->text) - size, "%.*s ", (int)word.size, word.data);
}

struct gf_rpc replica_heard(struct replica_fixture *f, uint32_t seat, enum gf_rpc_type type)
{
    struct gf_chain *out = &f->peers[seat].owner.out;
    struct gf_rpc found = {0};
    struct gf_buf all = {0};

    f->text[0] = '\0';
    gf_chain_seal(out);
    for (const struct gf_chunk *chunk = out->first; chunk; chunk = chunk->next)
        gf_buf_add(&all, (struct gf_bytes){.data = chunk->data, .size = chunk->used});
    for (size_t at = 0; at < all.size;) {
        struct gf_rpc message;

        GF_ASSERT(gf_rpc_parse(all.data + at, &message));
        at += gf_rpc_header_size((uint8_t)message.type);
        if (message.type == GF_RPC_ENTRY && (message.kind & GF_KIND_MASK) == GF_ENTRY_COMMAND)
            text_add(f, (struct gf_bytes){.data = all.data + at, .size = message.size});
        if (message.type == type)
            found = message;
        at += message.size;
    }
    gf_buf_deinit(&all);
    gf_chain_clear(out);
    return found;
}

const char *replica_play(struct replica_fixture *f)
{
    struct gf_play play;

    f->text[0] = '\0';
    do {
        replica_turn(f);
        while (gf_replicas_next(f->set, &play))
            text_add(f, play.kind == GF_PLAY_ENTRY ? play.entry
                        : play.kind == GF_PLAY_CUT ? GF_BYTES("<cut>")
                                                   : GF_BYTES("<empty>"));
    } while (gf_op_is_deferred(&f->playable));
    return f->text;
}
