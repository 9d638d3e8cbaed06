/* What an entry costs on its way through the journal and Raft, besides the disk: a turn adds some
 * writes of 64 bytes each, spread over all groups, and each turn's batch is durable before the
 * next.
 *
 *   journal_bench [--short]
 */
#include <stdio.h>
#include <string.h>

#include "core/core.h"
#include "core/error.h"
#include "raft/journal.h"
#include "raft/journal/wal_memory.h"

#define GROUPS_COUNT 256
#define WRITE_SIZE 64
#define ROUNDS 50

static void nothing_applied(struct gf_journal_owner *owner, uint16_t group, struct gf_bytes entry,
                            bool cut)
{
    (void)owner;
    (void)group;
    (void)entry;
    (void)cut;
}

static void nothing_opened(struct gf_journal_owner *owner, int error, const char *reason)
{
    (void)owner;
    (void)error;
    (void)reason;
}

static void nothing_settled(struct gf_journal_owner *owner)
{
    (void)owner;
}

static struct gf_journal_owner owner = {.apply = nothing_applied,
                                        .opened = nothing_opened,
                                        .settled = nothing_settled,
                                        .failed = nothing_opened};

/* Returns the nanoseconds of a turn, as in the best of ROUNDS rounds: others use the machine,
 * too. */
static double bench_turns(struct gf_core *core, struct gf_journal *journal, uint32_t writes,
                          uint32_t turns)
{
    static const char bytes[WRITE_SIZE];
    uint64_t best_ns = UINT64_MAX;

    for (uint32_t round = 0; round < ROUNDS; round++) {
        uint64_t begin_ns = gf_core_clock_ns(core);
        uint64_t round_ns;

        for (uint32_t turn = 0; turn < turns; turn++) {
            for (uint32_t i = 0; i < writes; i++)
                gf_buf_add(gf_journal_begin(journal, (uint16_t)(i * 7 % GROUPS_COUNT)),
                           (struct gf_bytes){bytes, sizeof(bytes)});
            gf_core_turn(core, false);
            wal_memory_sync();
        }
        round_ns = gf_core_clock_ns(core) - begin_ns;
        if (round_ns < best_ns)
            best_ns = round_ns;
    }
    return (double)best_ns / turns;
}

int main(int argc, char **argv)
{
    struct gf_driver_options driver_options = {
        .recv_buffer_size = 4096, .recv_buffer_count = 8, .queue_size = 8, .backlog = 1};
    uint32_t turns = argc > 1 && strcmp(argv[1], "--short") == 0 ? 1 : 200;
    struct gf_core core;
    struct gf_core *peers[1] = {&core};
    uint16_t groups[GROUPS_COUNT];
    struct gf_journal_options options = {
        .dir = "", .node = 1, .groups = groups, .groups_count = GROUPS_COUNT};
    struct gf_journal *journal;
    double idle_ns;

    gf_core_init(&core, 0, 1, peers);
    gf_core_enter(&core);
    if (gf_driver_epoll_create(&driver_options, &core.driver) != GF_OK)
        return 1;
    for (uint16_t i = 0; i < GROUPS_COUNT; i++)
        groups[i] = i;
    journal = gf_journal_open(&core, &options, &owner);
    wal_memory_read();
    wal_memory_sync();

    idle_ns = bench_turns(&core, journal, 0, turns);
    for (uint32_t writes = 1; writes <= 4096; writes *= 4) {
        uint32_t entries = writes < GROUPS_COUNT ? writes : GROUPS_COUNT;
        double turn_ns = bench_turns(&core, journal, writes, turns) - idle_ns;

        printf("journal: %4u writes a turn, %3u entries: %7.1f ns per entry, %6.1f per write\n",
               writes, entries, turn_ns / entries, turn_ns / writes);
    }
    gf_journal_close(journal);
    gf_core_deinit(&core);
    return 0;
}
