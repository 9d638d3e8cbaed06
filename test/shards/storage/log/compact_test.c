/* Writing the log anew on a disk that has hardly any room.
 *
 * Whether there is enough depends on how fast the disk is, and on who looks when. So the files are
 * real ones, but the room, the clock and the time that the disk takes are counted here: a test does
 * the same each time, on any machine.
 */
#include "shards/storage/log/compact.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/alloc.h"
#include "core/core.h"
#include "core/log.h"
#include "shards/storage/log/compact_room.h"
#include "support/folder.h"
#include "support/node_fixture.h"
#include "support/small_disk.h"

#define CLIENTS_MAX 4
#define VALUE_SIZE 60000
#define VALUE_SIZE_MAX 130000
#define PATIENCE_NS 10000000000ull
#define REFUSED "-MISCONF the disk is full"

static struct node node;
static struct node_client client;
static struct gf_driver_ops small; /* a disk that is */
static uint32_t segment_size;
static bool together; /* every write is one over both cores, in an epoch (epoch.h) */
static bool compresses;
static uint32_t partitions;       /* 0: as the fixture likes */
static int64_t bloat_size;        /* bytes that the data takes more after the next start */
static char line_said[512];       /* the last line of the log */
static const char *line_expected; /* ... when the process ends */
static unsigned early_warnings;   /* lines about the room that is left */
static unsigned lines_of_disk;    /* other lines about the disk */

/* The process would end: with the one line that was written last. */
static void small_end(struct gf_driver *driver, int status)
{
    (void)driver;
    folder_remove(folder);
    _exit(strstr(line_said, line_expected) ? status : 2);
}

static void hear(struct gf_log *log, const char *line, size_t size)
{
    (void)log;
    if (memmem(line, size, "clock", 5)) /* the system's clock does not follow the test's */
        return;
    if (memmem(line, size, "running out", 11)) {
        early_warnings++;
        return;
    }
    snprintf(line_said, sizeof(line_said), "%.*s", (int)size, line);
    lines_of_disk += strstr(line_said, "the disk ") != NULL;
}

static void listen(void)
{
    static struct gf_log log = {.level = GF_LOG_NOTICE, .write = hear};

    gf_log_use(&log);
}

static void expect_end(const char *line)
{
    line_expected = line;
    listen();
}

/* ---- A node on it ---- */

static void configure(struct gf_settings *settings)
{
    settings->durability = together ? GF_DURABILITY_ASYNC : GF_DURABILITY_SYNC;
    settings->durability_segment_size = segment_size;
    settings->partitions = partitions > 0 ? partitions : settings->partitions;
    settings->log_compression = together || compresses; /* else it is as large as its values */
    node_use_folder(settings, folder);
}

/* A start, until all cores have what was kept. */
static void start(uint16_t cores)
{
    node_start(&node, cores, configure);
    clock_ns = node.server.cores[cores - 1].now_ns;
    for (uint16_t id = 0; id < cores; id++) {
        struct gf_worker *worker = node_enter(&node, id);

        real = worker->core->driver->ops;
        small = *real;
        small.file_allocate = small_allocate;
        small.disk_free = small_free;
        small.file_read_at = small_read_at;
        small.file_write_at = small_write_at;
        small.now_ns = small_now;
        small.run = small_run;
        small.end = small_end;
        gf_list_init(&disk[id].ops);
        worker->core->driver->ops = &small;
        gf_memory_add(GF_MEMORY_DATA, bloat_size);
    }
    node_load_logs(&node);
    node_client_open(&client, &node, 0);
}

static void begin_on(uint16_t cores, uint32_t segments, uint32_t size)
{
    cr_assert_not_null(mkdtemp(folder));
    segment_size = size;
    disk_size = segments * (uint64_t)size + GF_FILE_BLOCK; /* and what the folder says of itself */
    start(cores);
}

static void begin(uint32_t segments, uint32_t size)
{
    begin_on(1, segments, size);
}

static void stop(void)
{
    node_client_close(&client);
    node_end_with_logs(&node);
}

static void start_again(uint16_t cores)
{
    stop();
    start(cores);
}

static void end(void)
{
    disk_size = UINT64_MAX;
    stop();
    folder_remove(folder);
}

/* What a client is answered. */
static const char *answer(struct node_client *from)
{
    from->in_size = 0;
    while (from->in_size < 2 || from->in[from->in_size - 1] != '\n') {
        node_turn_all(&node, 1);
        node_client_read(from);
        cr_assert_not(from->ended);
    }
    return from->in;
}

static const char *ask(const char *command)
{
    node_client_send(&client, command);
    return answer(&client);
}

/* A value that is most of what its entry in the log is. */
static void send_set(struct node_client *to, unsigned key, int value_size)
{
    static char text[VALUE_SIZE_MAX + 100];
    int size =
        snprintf(text, sizeof(text), "*3\r\n$3\r\nSET\r\n$4\r\nk%03u\r\n$%d\r\n", key, value_size);

    memset(text + size, 'v', (size_t)value_size);
    memcpy(text + size + value_size, "\r\n", 3);
    node_client_send(to, text);
}

/* Keys of both cores, with values that cannot be compressed. */
static const char *set_together(unsigned key)
{
    static char text[VALUE_SIZE + 1000];
    static uint32_t random = 1;
    int size = snprintf(text, sizeof(text), "MSET");

    for (unsigned i = 0; i < 8; i++) {
        size += snprintf(text + size, sizeof(text) - (size_t)size, " k%03u:%u ", key, i);
        for (int end = size + VALUE_SIZE / 8; size < end; size++) {
            random = random * 1664525u + 1013904223u;
            text[size] = (char)('0' + (random >> 26));
        }
    }
    memcpy(text + size, "\r\n", 3);
    return ask(text);
}

static const char *set(unsigned key)
{
    if (together)
        return set_together(key);
    send_set(&client, key, VALUE_SIZE);
    return answer(&client);
}

static bool is_refused(const char *said)
{
    return strncmp(said, REFUSED, strlen(REFUSED)) == 0;
}

/* Until it is written; false: not within some seconds. */
static bool set_at_last(unsigned key)
{
    uint64_t start_ns = node.server.cores[0].now_ns;

    while (is_refused(set(key))) {
        if (node.server.cores[0].now_ns > start_ns + PATIENCE_NS)
            return false;
    }
    return true;
}

/* Nearly all that is in the log are old values: it is written anew, again and again, and the disk
 * never becomes full. */
Test(compact, makes_room_before_the_disk_is_full)
{
    begin(3, 1 << 20);
    for (unsigned i = 0; i < 200; i++)
        cr_assert_not(is_refused(set(1)), "after %u", i);
    end();
}

/* There is room for the data and little more than once again, and nobody who writes waits until the
 * log has been written anew. */
Test(compact, keeps_the_room_that_it_needs)
{
    begin(20, 1 << 20);
    for (unsigned i = 0; i < 800; i++)
        cr_assert_not(is_refused(set(i % 100)), "after %u", i);
    end();
}

/* Nor do several who write at once take the room from a log that is being written anew. */
Test(compact, keeps_its_room_from_a_crowd)
{
    struct node_client crowd[CLIENTS_MAX];

    begin(22, 1 << 20);
    for (unsigned i = 0; i < CLIENTS_MAX; i++)
        node_client_open(&crowd[i], &node, 0);
    for (unsigned i = 0; i < 800; i += CLIENTS_MAX) {
        for (unsigned j = 0; j < CLIENTS_MAX; j++)
            send_set(&crowd[j], (i + j) % 100, VALUE_SIZE);
        for (unsigned j = 0; j < CLIENTS_MAX; j++)
            cr_assert_not(is_refused(answer(&crowd[j])), "after %u", i + j);
    }
    for (unsigned i = 0; i < CLIENTS_MAX; i++)
        node_client_close(&crowd[i]);
    end();
}

/* Writers take all the room that a slow round leaves them. When it ends, the keys turn out to take
 * a little more of the log than was thought. */
Test(compact, keeps_room_for_a_round_that_is_larger_than_the_last)
{
    struct gf_worker *worker;

    disk_byte_ns = 0;
    begin(80, 256 << 10);
    worker = node_worker(&node, 0);
    worker->settings.command_slice_elements = 1; /* a key in each turn */
    for (unsigned i = 0; worker->compact.rounds < 4 * (uint64_t)worker->owned_count; i++) {
        if (worker->compact.active)
            worker->compact.ratio = 0.9;
        if (i < 400)
            send_set(&client, i, VALUE_SIZE / 4);
        else
            send_set(&client, 400, VALUE_SIZE_MAX);
        cr_assert_not(is_refused(answer(&client)), "after %u", i);
    }
    end();
}

/* Sets the keys from 0 on. Returns the bytes of their values. */
static uint64_t fill(unsigned count, int value_size)
{
    for (unsigned i = 0; i < count; i++) {
        send_set(&client, i, value_size);
        cr_assert_not(is_refused(answer(&client)));
    }
    return count * (uint64_t)value_size;
}

static void expect_writes_go_on(void)
{
    for (unsigned i = 0; i < 200; i++)
        cr_assert_not(is_refused(set(400)), "after %u", i);
}

/* A round takes one small key in each turn. Returns the bytes of the values. */
static uint64_t begin_slow_rounds(void)
{
    disk_byte_ns = 0;
    begin(1000, 256 << 10);
    node_worker(&node, 0)->settings.command_slice_elements = 1;
    return fill(900, 2000);
}

Test(compact, writers_do_not_outrun_a_round)
{
    uint64_t data = (begin_slow_rounds() + VALUE_SIZE) / 8 * 9; /* with keys, and as allocated */
    const struct gf_worker *worker = node_worker(&node, 0);

    while (worker->compact.rounds < 2 * (uint64_t)worker->owned_count) {
        cr_assert_not(is_refused(set(900)));
        cr_assert_leq(gf_journal_size(worker->durable.journal), 4 * data + 6 * segment_size);
    }
    end();
}

/* Each SWAPDB makes the partition begin again. */
Test(compact, a_round_ends_in_a_storm_of_swapdb)
{
    begin_slow_rounds();
    ask("BGSAVE\r\n");
    for (unsigned i = 0; node_worker(&node, 0)->compact.asked; i++) {
        cr_assert_lt(i, 2000);
        cr_assert_str_eq(ask("SWAPDB 0 1\r\n"), "+OK\r\n");
    }
    end();
}

static void misbook(int64_t size)
{
    for (uint16_t id = 0; id < 2; id++) {
        node_enter(&node, id);
        gf_memory_add(GF_MEMORY_DATA, id == 0 ? size : -size);
    }
}

/* The other core has freed what this one has allocated for it, far more than there is data. */
Test(compact, begins_though_the_data_of_others_is_booked_here)
{
    begin_on(2, 400, 256 << 10);
    misbook(1 << 30);
    for (unsigned i = 0; i < 400; i++)
        cr_assert_not(is_refused(set(i % 10)));
    cr_expect_gt(node_worker(&node, 0)->compact.rounds, 0);
    misbook(-(1 << 30));
    end();
}

/* Stops a round when it has written so many bytes, or all keys. */
static void interrupt_round(uint64_t size)
{
    struct gf_worker *worker = node_worker(&node, 0);

    fill(400, VALUE_SIZE / 4);
    while (!worker->compact.active)
        cr_assert_not(is_refused(set(400)));
    worker->settings.command_slice_elements = 1;
    while (worker->compact.written < size && worker->compact.rounds < worker->owned_count)
        node_turn_all(&node, 1);
    start_again(1);
    expect_writes_go_on();
    start_again(1);
    cr_expect_str_eq(ask("DBSIZE\r\n"), ":401\r\n");
    end();
}

/* The room that is left is enough for the rest of the round, but for no new one. */
Test(compact, a_start_finishes_the_round_that_was_begun)
{
    begin(80, 256 << 10);
    interrupt_round(5 << 20);
}

Test(compact, a_start_releases_the_files_of_a_round_that_was_written)
{
    begin(80, 256 << 10);
    interrupt_round(UINT64_MAX);
}

/* What is written of the only partition is of no use to the next run. */
Test(compact, begins_while_there_is_room_to_be_interrupted)
{
    partitions = 1;
    begin(27, 1 << 20);
    interrupt_round(5800000);
}

/* The disk has room for the compressed keys, but not for as many bytes as they take in memory. */
Test(compact, a_start_knows_how_large_a_round_is)
{
    compresses = true;
    begin(400, 256 << 10);
    fill(400, VALUE_SIZE / 4);
    ask("BGSAVE\r\n");
    while (node_worker(&node, 0)->compact.asked)
        node_turn_all(&node, 1);
    disk_size = 12 * segment_size;
    expect_writes_go_on();
    start_again(1);
    expect_writes_go_on();
    end();
}

/* Tables that are filled in the order of their hashes can be twice as large as they were. */
Test(compact, a_start_is_not_misled_by_keys_that_take_more_memory)
{
    int64_t size;

    begin(400, 256 << 10);
    size = (int64_t)fill(400, VALUE_SIZE / 4);
    ask("BGSAVE\r\n");
    while (node_worker(&node, 0)->compact.asked)
        node_turn_all(&node, 1);
    disk_size = 64 * segment_size;
    expect_writes_go_on();
    bloat_size = size / 4 * 3;
    start_again(1);
    expect_writes_go_on();
    gf_memory_add(GF_MEMORY_DATA, -bloat_size);
    end();
}

/* No file can go before the rest of the keys is written anew, so that needs a reserve. */
Test(compact, deleting_three_quarters_of_the_keys_ends_a_full_disk)
{
    unsigned count = 0;

    begin(60, 256 << 10);
    listen();
    do
        send_set(&client, count++, VALUE_SIZE / 4);
    while (!is_refused(answer(&client)));
    cr_expect_gt(used(), disk_size / 2);
    cr_expect(strstr(line_said, "% of the data"), "%s", line_said);
    for (unsigned i = 0; i < count * 3 / 4; i += 3) {
        char text[48];

        snprintf(text, sizeof(text), "DEL k%03u k%03u k%03u\r\n", i, i + 1, i + 2);
        cr_assert_str_eq(ask(text), ":3\r\n");
    }
    cr_assert(set_at_last(400), "it is refused for ever");
    expect_writes_go_on();
    end();
}

/* Sets keys until the disk is full. Returns how many there are. */
static unsigned fill_disk(int value_size)
{
    unsigned count = 0;

    do
        send_set(&client, count++, value_size);
    while (!is_refused(answer(&client)) && count < 1000);
    cr_assert_lt(count, 1000);
    return count - 1;
}

/* Each of these writes takes a block of the log, and makes the data no smaller. */
Test(compact, no_number_of_small_writes_uses_up_the_reserve)
{
    begin_on(2, 24, 256 << 10);
    fill_disk(VALUE_SIZE / 8);
    for (unsigned i = 0; i < 1500; i++)
        cr_assert_str_eq(ask(i % 2 ? "PERSIST k000\r\n" : "EXPIRE k000 1000\r\n"), ":1\r\n");
    end();
}

static void rewrite_partitions(uint32_t count)
{
    const struct gf_compact *compact = &node_worker(&node, 0)->compact;
    uint64_t end = compact->rounds + count;
    uint64_t end_ns = clock_ns + PATIENCE_NS;

    ask("BGSAVE\r\n");
    while (compact->rounds < end && clock_ns < end_ns)
        node_turn_all(&node, 1);
    cr_assert_geq(compact->rounds, end);
}

/* A round frees the files of the round before as it goes, also those of an earlier run. */
Test(compact, rewrites_more_than_half_of_the_disk_across_restarts)
{
    char keys[16];

    partitions = 64;
    begin(24, 1 << 20);
    snprintf(keys, sizeof(keys), ":%u\r\n", fill_disk(VALUE_SIZE / 3));
    cr_assert_gt(gf_compact_used_size(node_worker(&node, 0)), disk_size / 2);
    for (uint32_t stop = 1; stop < partitions; stop += 20) {
        rewrite_partitions(stop);
        start_again(1);
    }
    rewrite_partitions(partitions);
    start_again(1);
    cr_expect_str_eq(ask("DBSIZE\r\n"), keys);
    end();
}

/* What does not fit is not begun: it would take the room that DEL needs. When keys are deleted, it
 * fits. */
Test(compact, waits_until_it_fits)
{
    begin(2, 4 << 20);
    for (unsigned i = 0; i < 100 && !is_refused(set(i)); i++)
        continue;
    ask("BGSAVE\r\n");
    for (unsigned i = 0; i < 100; i++) {
        char text[32];

        snprintf(text, sizeof(text), "DEL k%03u\r\n", i);
        cr_assert_not(is_refused(ask(text)));
    }
    cr_assert(set_at_last(1), "it is refused for ever");
    end();
}

/* What clients write while it is being written anew is no measure of how large a log has to be. */
Test(compact, makes_a_log_short_that_has_little_in_it)
{
    const struct gf_journal *journal;

    begin(400, 1 << 20);
    journal = node_worker(&node, 0)->durable.journal;
    for (unsigned i = 0; i < 1500; i++)
        cr_assert_not(is_refused(set(i % 100)));
    cr_assert_str_eq(ask("FLUSHALL\r\n"), "+OK\r\n");
    for (unsigned i = 0; i < 20 && gf_journal_size(journal) > 5 << 20; i++)
        node_turn_all(&node, 1000);
    cr_assert_leq(gf_journal_size(journal), 5 << 20);
    end();
}

/* Nor is what was met before somebody emptied the databases. */
Test(compact, makes_a_log_short_that_was_emptied_meanwhile)
{
    const struct gf_worker *worker;

    begin(400, 1 << 20);
    worker = node_worker(&node, 0);
    for (unsigned i = 0; i < 300; i++)
        cr_assert_not(is_refused(set(i % 100)));
    node_client_send(&client, "BGSAVE\r\n");
    do
        node_turn_all(&node, 1);
    while (!worker->compact.active || worker->compact.data > 50 * VALUE_SIZE);
    node_client_send(&client, "FLUSHALL\r\n");
    for (unsigned i = 0; i < 5000; i++) {
        node_turn_all(&node, 1);
        cr_assert_lt(llabs(worker->compact.misbooked), VALUE_SIZE, "its keys are gone, too");
    }
    cr_assert_leq(gf_journal_size(worker->durable.journal), 5 << 20);
    end();
}

/* What a command over several cores has moved to this core is booked on another. The log of keys
 * that the account does not know must not be written anew for ever. */
Test(compact, ends_though_the_data_is_booked_elsewhere)
{
    const struct gf_compact *compact;
    uint64_t rounds;

    begin(400, 1 << 20);
    compact = &node_worker(&node, 0)->compact;
    for (unsigned i = 0; i < 300; i++)
        cr_assert_not(is_refused(set(i % 100)));
    node_enter(&node, 0);
    gf_memory_add(GF_MEMORY_DATA, -(50 << 20));
    ask("BGSAVE\r\n");
    node_turn_all(&node, 20000);
    rounds = compact->rounds;
    cr_assert_gt(rounds, 0);
    node_turn_all(&node, 20000);
    cr_assert_eq(compact->rounds, rounds);
    gf_memory_add(GF_MEMORY_DATA, 50 << 20);
    end();
}

/* Much is lost at the ends of small segments. No round gains that, so none is begun for it while
 * those who write wait. */
Test(compact, does_not_go_round_for_what_is_lost)
{
    const struct gf_compact *compact;
    unsigned i;

    begin(9, 256 << 10);
    compact = &node_worker(&node, 0)->compact;
    for (i = 0; i < 1000; i++) {
        send_set(&client, i, 3000);
        if (is_refused(answer(&client)))
            break;
    }
    cr_assert_lt(i, 1000);
    cr_assert_lt(compact->rounds, 20 * node_worker(&node, 0)->owned_count);
    end();
}

/* The last room is for who gives up everything: then there is some again. */
Test(compact, flushall_is_the_way_out)
{
    unsigned i;

    begin(100, 4 << 20);
    fill(110, VALUE_SIZE);
    disk_size = used(); /* another program takes the reserve */
    for (i = 0; i < 10000 && !is_refused(ask(i % 2 ? "PERSIST k000\r\n" : "EXPIRE k000 1000\r\n"));
         i++)
        continue;
    cr_assert_lt(i, 10000, "the disk has room for everything");
    cr_assert(is_refused(ask("DEL k000\r\n")));
    cr_assert_str_eq(ask("FLUSHALL\r\n"), "+OK\r\n");
    cr_assert(set_at_last(1), "it is refused for ever");
    end();
}

/* Fills the disk and empties it, again and again: each time the log ends elsewhere in a segment. */
static void fill_and_empty(unsigned rounds)
{
    for (unsigned round = 0; round < rounds; round++) {
        unsigned i = 0;

        while (!is_refused(set(i)))
            cr_assert_lt(++i, 1000);
        cr_assert_str_eq(ask("FLUSHALL\r\n"), "+OK\r\n");
        cr_assert(set_at_last(1), "it is refused for ever, the %uth time", round);
    }
}

/* The log was written anew without end, to gain a segment that the next round took again, and who
 * wrote waited for that. */
Test(compact, does_not_go_on_where_nothing_is_gained)
{
    begin(5, 1 << 20);
    fill_and_empty(20);
    end();
}

/* The core whose log is short again has old files that it could write to; the other one needs their
 * room to make its log short, too. */
Test(compact, a_core_does_not_keep_the_room_that_another_needs)
{
    begin_on(2, 9, 1 << 20);
    fill_and_empty(20);
    end();
}

/* What one core has written anew counts when the other one's disk has what belongs to it; and that
 * one may have no room until the first gives some back. With FLUSHALL, too, it was refused for
 * ever. */
Test(compact, cores_that_write_together_do_not_wait_for_each_others_room)
{
    together = true;
    disk_byte_ns = 20; /* slower than its client: much waits for it */
    begin_on(2, 9, 4 << 20);
    fill_and_empty(2);
    end();
}

/* Monitoring reads INFO, people read the log. */
Test(compact, says_when_the_disk_is_full_and_when_not)
{
    begin(2, 1 << 20);
    listen();
    cr_assert(strstr(ask("INFO persistence\r\n"), "aof_last_write_status:ok"));
    for (unsigned i = 0; !is_refused(set(i)); i++)
        cr_assert_lt(i, 100);
    cr_expect(strstr(ask("INFO persistence\r\n"), "aof_last_write_status:err"));
    cr_expect(strstr(line_said, "the disk is full: writes"), "%s", line_said);
    cr_expect(strstr(line_said, "0.0 MiB are free, each core needs 1.0 MiB"), "%s", line_said);
    cr_expect(is_refused(set(1)));
    cr_expect_eq(lines_of_disk, 1);
    disk_size = UINT64_MAX;
    cr_assert(set_at_last(1));
    cr_expect(strstr(ask("INFO persistence\r\n"), "aof_last_write_status:ok"));
    cr_expect(strstr(line_said, "the disk has room again"), "%s", line_said);
    cr_expect_eq(lines_of_disk, 2);
    cr_expect_eq(early_warnings, 1);
    end();
}

/* The disk is full of its own data: deleting that makes room, as before the stop. */
Test(compact, starts_on_a_full_disk)
{
    begin(3, 1 << 20);
    for (unsigned i = 0; !is_refused(set(i)); i++)
        cr_assert_lt(i, 100);
    expect_end("it does not end");
    start_again(1);
    cr_expect_eq(lines_of_disk, 1);
    cr_expect(is_refused(set(1)));
    cr_expect_str_eq(ask("STRLEN k001\r\n"), ":60000\r\n");
    cr_expect_str_eq(ask("FLUSHALL\r\n"), "+OK\r\n");
    cr_assert(set_at_last(1));
    end();
}

/* As a start after a crash does (gf_replay_conclude). */
static void conclude(struct gf_worker *worker)
{
    gf_record_void(worker, worker->owned[0], 1);
    gf_durable_started(worker);
}

/* Not even what a start writes has room. No read waits for that, nor a stop. */
Test(compact, starts_and_stops_on_a_disk_that_takes_no_write)
{
    begin_on(2, 8, 1 << 20);
    cr_assert_str_eq(ask("MSET a 1 b 2 c 3 d 4\r\n"), "+OK\r\n");
    cr_assert_str_eq(ask("SAVE\r\n"), "+OK\r\n");
    disk_copies = true;
    disk_size = 0;
    expect_end("it does not end");
    for (int i = 0; i < 2; i++) {
        start_again(2);
        conclude(node_enter(&node, 1));
        cr_expect(is_refused(set(1)));
        cr_expect(is_refused(ask("FLUSHALL\r\n")));
        cr_expect_str_eq(ask("EXISTS a b c d\r\n"), ":4\r\n");
        cr_expect_str_eq(ask("SAVE\r\n"), "+OK\r\n");
    }
    disk_size = UINT64_MAX;
    cr_assert(set_at_last(1));
    start_again(2);
    cr_expect_str_eq(ask("DBSIZE\r\n"), ":5\r\n");
    end();
}

/* Who starts with other cores is told that the disk has no room for that, and does not wait. */
Test(compact, ends_a_start_that_has_no_room, .exit_code = 1)
{
    begin(80, 1 << 20);
    fill(60, VALUE_SIZE);
    disk_size = 8 * segment_size + GF_FILE_BLOCK;
    expect_end("make room, or start with --cores 1");
    start_again(2);
    end();
}

/* A server that is told to stop does not wait for room for ever. */
Test(compact, ends_a_stop_that_has_no_room, .exit_code = 1)
{
    begin(100, 192 << 10);
    cr_assert_not(is_refused(set(1)));
    disk_size = used();
    send_set(&client, 2, VALUE_SIZE_MAX); /* the disk is found to be full when this is written */
    for (unsigned i = 0; i < 1000 && !gf_durable_has_no_place(node_worker(&node, 0)); i++)
        node_turn_all(&node, 1);
    cr_assert(gf_durable_has_no_place(node_worker(&node, 0)));
    expect_end("Nothing is lost but writes that were never acknowledged");
    atomic_store(&node.server.stopping, 1);
    for (uint64_t end_ns = clock_ns + PATIENCE_NS; clock_ns < end_ns;)
        node_turn_all(&node, 1);
    end();
}
