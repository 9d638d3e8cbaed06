/* Any entry from a leader: a follower applies it or refuses it, and its data stays sound.
 *
 * The input is entries, separated by '|'. Each is given to both partitions of a node.
 * Its steps are separated by ';'. A step that begins with a letter is a command, split at spaces.
 * Any other is taken as it is (shards/storage/log/entry.h).
 */
#include "fuzz/fuzz.h"

#include <ctype.h>
#include <string.h>

#include "sim/clock.h"
#include "sim/node.h"
#include "support/follower_fixture.h"

#define INPUT_MAX 2048
#define ENTRIES_MAX 32
#define WORDS_MAX 32
#define CORES 2
#define STEPS_MAX 2000000
#define BULK_MAX 65536 /* values are no larger: memory is not what this is about */

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("0SET a 1 PX 5;INCR a;APPEND a x|MSET a 1 b 2|RENAME a b|COPY b c DB 3|MOVE b 2"),
    GF_BYTES("0RPUSH a 3 1 2;BLPOP a 0;BLMOVE a b LEFT LEFT 0|BLPOP c 0|SORT a BY * GET b STORE d"),
    GF_BYTES(
        "0SADD a 1 2 x;SPOP a;SUNIONSTORE d a b|ZADD c 1 m;ZUNIONSTORE b 2 c a|BZMPOP 0 1 c MIN"),
    GF_BYTES(
        "0XADD a * f v;XGROUP CREATE a g 0;XREADGROUP GROUP g c BLOCK 0 STREAMS a >|SWAPDB 0 1"),
    GF_BYTES("0HSET a f v g w;HPEXPIRE a 1 FIELDS 1 f;\1zzz\0\0\0\0\0\1zzz\0\0\0\0\0|FLUSHALL"),
    GF_BYTES("0FUNCTION LOAD l text f 256 about g 1 x;FUNCTION LOAD m t f 0 x|FUNCTION DELETE l|"
             "FUNCTION FLUSH|EVAL return 0|MULTI"),
    GF_BYTES(
        "0CONFIG SET maxmemory 1gb;CONFIG SET requirepass x|CONFIG SET notify-keyspace-events KEA"),
    GF_BYTES("0\10abcdefgh\2\0\1\12\1\5\2\4INCR\1a|\11abcdefgh|\16\5;DEL a;\17\5\20\1"),
    GF_BYTES("0\3\177\1\1\1\1\1\1\1\1\1\1\1;RPUSH a b c d;PFADD d x;\2\3\4abcdefgh;SET a b"),
    GF_BYTES("1\12\7\0\1a\4\0\1\1v\13\1\0;INCR a;\14|\6\0\1b\4\0\1\1v|\15\3\4\60\2\1\2"),
    /* A string, a list, a set and a stream in pieces. */
    GF_BYTES("1\12\25\1\0\1a\11\0\1\4\2\0\2ab\0\25\2\0\1a\7\0\2\2\2cd\0\14|"
             "\25\3\0\1b\15\1\1\1x\1\1y\4\0\1\0\1;RPUSH b z"),
    GF_BYTES("1\12\25\3\0\1a\16\2\1\3\1x\3\1y\5\0\0\2\2;SPOP a|"
             "\25\3\0\1b\21\5\6\1g\1\1\1c\0\1\0\1\1\1\0\0\0;XACK b g 1-1"),
    /* A draft that is stored, and one that is discarded. */
    GF_BYTES("0\26abcdefgh\1\11\0\1\4\2\0\2ab\0;INCR b|\26abcdefgh\2\7\0\2\2\2cd\0|"
             "\27abcdefgh\0\1a;APPEND a e|\26bbcdefgh\1\5\1\1\1x\0\26bbcdefgh\0\0"),
    {0},
};

static struct sim_world world;
static struct sim_node node;
static struct follower followers[CORES];

/* Takes what comes before the next separator. */
static struct gf_bytes piece_next(struct gf_bytes *text, char separator)
{
    const char *end = memchr(text->data, separator, text->size);
    struct gf_bytes piece = {.data = text->data,
                             .size = end ? (size_t)(end - text->data) : text->size};

    text->data += piece.size + (end != NULL);
    text->size -= piece.size + (end != NULL);
    return piece;
}

static void entry_make(struct gf_buf *entry, struct gf_bytes line, const struct gf_limits *limits)
{
    const struct gf_entry_seen seen = {.now_ms = 1000};
    struct gf_entry_state state = {0};

    gf_entry_add_limits(entry, &state, limits);
    while (line.size > 0) {
        struct gf_bytes step = piece_next(&line, ';');
        struct gf_bytes words[WORDS_MAX];
        uint32_t count = 0;

        if (step.size == 0 || !isalpha((unsigned char)step.data[0])) {
            gf_buf_add(entry, step);
            continue;
        }
        while (step.size > 0 && count < WORDS_MAX)
            words[count++] = piece_next(&step, ' ');
        gf_entry_add_words(entry, &state, &seen, words, count);
    }
}

static void steps_until(bool (*reached)(const struct sim_node *node))
{
    uint64_t limit = world.steps + STEPS_MAX;

    while (!reached(&node)) {
        if (!sim_world_step(&world) || world.steps > limit)
            sim_fail(&world, "it does not come to an end");
    }
}

static bool is_done(const struct sim_node *it)
{
    return follower_is_done(&followers[0]) && follower_is_done(&followers[1]) &&
           sim_node_is_quiet(it);
}

static struct gf_worker *enter(uint16_t core)
{
    gf_core_enter(&node.server.cores[core]);
    return &node.server.workers[core];
}

static void play(enum gf_play_kind kind, struct gf_bytes line)
{
    for (uint16_t core = 0; core < CORES; core++) {
        const struct gf_worker *worker = enter(core);
        struct gf_buf entry = {0};

        entry_make(&entry, line, &worker->limits);
        follower_forgive(&followers[core]);
        follower_play(&followers[core], kind, worker->owned[0], &entry);
    }
    gf_core_enter(NULL);
    steps_until(is_done);
}

static void node_start(void)
{
    struct gf_settings settings;

    gf_settings_init(&settings);
    settings.cores = CORES;
    settings.partitions = CORES;
    settings.durability = GF_DURABILITY_NONE;
    settings.pin_cores = false;
    settings.proto_max_bulk_len = BULK_MAX;
    settings.command_slice_elements = 1;
    sim_node_init(&node, &world, 1);
    if (!sim_node_start(&node, &settings))
        sim_fail(&world, "it does not start");
    gf_settings_deinit(&settings);
    steps_until(sim_node_is_serving);
    for (uint16_t core = 0; core < CORES; core++)
        follower_start(&followers[core], enter(core));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct sim_clock clock;
    struct gf_bytes input;

    if (size < 1 || size > INPUT_MAX)
        return 0;
    input = (struct gf_bytes){.data = (const char *)data + 1, .size = size - 1};
    sim_world_init(&world, data[0]);
    sim_clock_init(&clock, &world);
    world.climate.stall_one_in = 0;
    node_start();
    play(data[0] % 2 ? GF_PLAY_CUT : GF_PLAY_EMPTY, GF_BYTES(""));
    for (uint32_t i = 0; i < ENTRIES_MAX && input.size > 0; i++)
        play(GF_PLAY_ENTRY, piece_next(&input, '|'));
    for (uint16_t core = 0; core < CORES; core++) {
        (void)enter(core);
        follower_stop(&followers[core]);
    }
    gf_core_enter(NULL);
    sim_node_check(&node);
    sim_node_stop(&node);
    steps_until(sim_node_has_stopped);
    while (world.events_busy > 0)
        sim_world_step(&world);
    sim_clock_stop(&clock);
    sim_node_end(&node);
    sim_node_deinit(&node);
    sim_world_deinit(&world);
    return 0;
}
