/* What peers send to a replica, between its ticks, writes and restarts.
 *
 * Random bytes hardly ever make a message that fits. So the input is mostly read as steps of four
 * bytes, which describe messages near the replica's own term and index. No lie may end the process,
 * lower the commit index, or leave a log that does not open. Each input is played twice, the second
 * time in a spread cluster. There, and in half of the first plays as in the map's group, terms may
 * be those of other recoveries, and the replica may seize its group.
 */
#include "fuzz/fuzz.h"
#include "raft/journal/replica_fixture.h"
#include "raft/journal/wal_memory.h"
#include "raft/recovery.h"
#include "raft/spread.h"

#define STEP_SIZE 4u
#define RECOVERY (UINT64_C(1) << GF_RECOVERY_SHIFT) /* what one adds to a term */

enum step {
    STEP_TICK = GF_RPC_VITALS,
    STEP_SYNC,
    STEP_PLAY,
    STEP_RESTART,
    STEP_PROPOSE,
    STEP_BYTES,
    STEP_WISH,
    STEP_VITALS,
    STEP_QUIET,
    STEP_WAKE,
    STEPS_COUNT
};

_Static_assert(STEP_TICK == 023, "the seeds name steps by their numbers");
_Static_assert(GF_RPC_WAKE + 1 == GF_RPC_TYPES_END, "each later message needs a step");

#define SEED(text)                                                                                 \
    {                                                                                              \
        .data = (text), .size = sizeof(text) - 1                                                   \
    }
#define SYNC "\24\0\0\0"
#define FOLLOW "\1\1\0\0\1\0\0\3\1\0\0\4" SYNC "\1\0\0\172\2\0\0\0\25\0\0\0\1\5\0\0"
#define LEAD SYNC "\23\37\0\0\14\1\0\5" SYNC "\14\0\0\4" SYNC "\7\0\0\0\27\0\0\0" SYNC "\7\0\0\0"

const struct gf_bytes fuzz_seeds[] = {
    SEED(FOLLOW "\4\14\0\70" SYNC "\26\0\0\0" FOLLOW "\5\0\0\0\13\1\0\2"),
    SEED(LEAD "\10\10\1\0\23\3\0\0\11\0\0\0\12\0\0\0" FOLLOW LEAD),
    SEED("\31\7\0\4" LEAD "\16\0\0\0\20\0\0\0\21\0\1\0\22\0\0\1\31\13\0\11\7\0\0\0" FOLLOW
         "\31\6\0\22" SYNC FOLLOW "\17\0\0\0"),
    SEED(FOLLOW "\2\0\100\0" SYNC "\4\14\0\70" FOLLOW "\13\1\200\0" LEAD "\13\1\101\0"),
    SEED(FOLLOW "\31\1\0\40" SYNC LEAD "\2\0\200\0\26\0\0\0\31\6\0\121" SYNC FOLLOW),
    SEED("\30\0\0\0\6\0\0\0\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0"),
    SEED(LEAD "\32\3\0\1\23\37\0\0\27\0\0\0" SYNC),
    SEED("\31\0\0\1\1\1\0\0" SYNC
         "\2\0\0\0\25\0\0\0\23\4\0\0\33\0\0\0\23\2\0\0\34\0\0\0\33\0\0\0" FOLLOW),
    {0},
};

static uint64_t near(uint64_t number, unsigned bits, bool mostly_above)
{
    static const int64_t distances[] = {0, 1, 2, -3};

    return number + (uint64_t)(mostly_above ? distances[bits & 3] : -distances[bits & 3]);
}

static const char *message_send(struct replica_fixture *f, uint32_t seat, const uint8_t *step)
{
    static const uint8_t kinds[8] = {0x01, 0x02, 0x03, 0x11, 0x21, 0x31, 0x01, 0x04};
    struct gf_rpc message = {.type = step[0] % STEPS_COUNT, .kind = step[3] & 7};
    struct gf_bytes payload = GF_BYTES("");
    struct gf_members members = {0};
    char bytes[GF_MEMBERS_SIZE_MAX];
    uint64_t term;

    if (step[0] % STEPS_COUNT >= STEP_QUIET)
        message.type = step[0] % STEPS_COUNT == STEP_QUIET ? GF_RPC_QUIET : GF_RPC_WAKE;
    message.term = near(f->history->term, step[1], true);
    if (step[2] & 64)
        message.term += RECOVERY;
    else if ((step[2] & 128) && message.term > RECOVERY)
        message.term -= RECOVERY;
    message.index = near(f->history->last_index, step[1] >> 2, false);
    term = gf_history_term_of(f->history, message.index);
    message.index_term = near(term ? term : message.term, step[1] >> 4, true);
    message.commit = near(message.index, step[1] >> 6, false);
    message.entry_term = near(message.term, step[2] >> 1, false);
    for (uint32_t i = 0; i < 3; i++) {
        if (step[3] & (8u << i))
            gf_members_put(&members, PEER_ID(i), !(step[2] & (8u << i)));
    }
    if (message.type == GF_RPC_ENTRY) {
        message.kind = kinds[message.kind];
        payload = message.kind == GF_ENTRY_BARRIER ? payload : GF_BYTES("entry");
    }
    if (message.type == GF_RPC_RESET || (payload.size > 0 && message.kind == GF_ENTRY_MEMBERS))
        payload = gf_members_format(&members, bytes);
    if (message.type == GF_RPC_POLL || message.type == GF_RPC_POLLED || message.type == GF_RPC_NEED)
        message.term = 0;
    return replica_tell(f, seat, message, payload);
}

/* As a map would say it. The fourth node has no lane. */
static void wish_tell(struct replica_fixture *f, const uint8_t *step)
{
    const struct gf_group_history *history = f->history;
    struct gf_group_wish wish = {.leader = PEER_ID(step[3] & 3),
                                 .heir = step[3] & 8 ? PEER_ID(1) : 0};

    for (uint32_t i = 0; i < 4; i++) {
        if (step[1] >> i & 1)
            wish.members[wish.members_count++] = PEER_ID(i);
    }
    if (step[3] & 16) {
        wish.agreed_index = history->last_index;
        wish.agreed_term = history->term + (step[3] & 64 ? RECOVERY : 0);
    } else {
        wish.change = step[1];
    }
    if (step[3] & 32)
        wish.recoveries = gf_recoveries_of(history->term) + (step[2] < 128);
    gf_group_wish(f->set, 0, &wish);
    replica_turn(f);
}

static const char *step_run(struct replica_fixture *f, uint32_t seat, const uint8_t *step,
                            size_t rest_size)
{
    switch (step[0] % STEPS_COUNT) {
    case STEP_TICK:
        replica_tick(f, step[1] % 32);
        return NULL;
    case STEP_SYNC:
        (void)wal_memory_sync();
        return NULL;
    case STEP_PLAY:
        (void)replica_play(f);
        return NULL;
    case STEP_RESTART:
        replica_restart(f);
        return NULL;
    case STEP_PROPOSE:
        if (f->replica->leads)
            gf_replicas_propose(f->set, 0, GF_BYTES("own"));
        replica_turn(f);
        return NULL;
    case STEP_BYTES:
        return gf_lane_receive(f->peers[seat].lane,
                               (struct gf_bytes){(const char *)step + STEP_SIZE, rest_size});
    case STEP_WISH:
        if (f->is_spread)
            wish_tell(f, step);
        else if (f->set->may_recover && !f->replica->leads && (step[3] & 32))
            gf_recovery_seize(f->set, 0, gf_recoveries_of(f->history->term) + 1);
        return NULL;
    case STEP_VITALS:
        return replica_tell(
            f, seat,
            (struct gf_rpc){
                .type = GF_RPC_VITALS, .kind = step[3], .term = step[1], .index = step[2]},
            GF_BYTES(""));
    default:
        return message_send(f, seat, step);
    }
}

/* A replica that the map has removed drops its log, and so does one that meets a recovery. */
static void input_play(struct replica_fixture *f, const uint8_t *data, size_t size)
{
    bool may_recover = size / STEP_SIZE % 2 == 1;

    for (; size >= STEP_SIZE; data += STEP_SIZE, size -= STEP_SIZE) {
        uint64_t commit_index = f->history->commit_index;
        uint64_t recoveries = gf_recoveries_of(f->history->term);
        uint32_t seat = 1 + (data[2] & 1u);

        gf_quiet_allow(f->set, true);
        if (may_recover)
            gf_recovery_allow(f->set);
        if (step_run(f, seat, data, size - STEP_SIZE))
            replica_connect(f, PEER_ID(seat));
        gf_history_check(f->history);
        GF_ASSERT(!f->replica->quiet.is_quiet || gf_quiet_is_idle(f->replica));
        GF_ASSERT(
            f->history->commit_index >= commit_index ||
            ((may_recover || f->is_spread) && gf_recoveries_of(f->history->term) > recoveries) ||
            (f->history->floor > 0 && f->history->last_index == 1));
    }
    replica_restart(f);
    (void)replica_play(f);
    replica_deinit(f);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct replica_fixture f;

    replica_init(&f);
    input_play(&f, data, size);
    replica_init_spread(&f);
    input_play(&f, data, size);
    return 0;
}
