/* Writing, crashing, and comparing. */
#include "support/wal_fixture.h"

#include <stdio.h>
#include <string.h>

#include "core/hash.h"
#include "core/random.h"
#include "raft/segment.h"
#include "sim/driver_sim.h"

#define TURNS_MAX 1000000
#define BOOT_LARGE UINT16_MAX /* of records with a payload of their own */

/* ---- What a record is made of ---- */

static size_t payload_size(const struct wal_fixture *fixture, uint64_t index, uint64_t boot)
{
    uint64_t seed = index * 1000 + boot;
    uint64_t draw = gf_random_next(&seed);

    /* Most are small. */
    return gf_random_next(&seed) % (draw % 16 == 0 ? fixture->payload_max : 100);
}

static char *payload_make(uint64_t index, uint64_t boot, size_t size)
{
    char *data = gf_alloc(GF_MEMORY_OTHER, size + sizeof(uint64_t));
    uint64_t seed = index * 1000 + boot;

    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t word = gf_random_next(&seed);

        memcpy(data + at, &word, sizeof(word));
    }
    return data;
}

static struct gf_record record_make(const struct wal_fixture *fixture, uint64_t index)
{
    uint64_t boot = fixture->boots[index];
    size_t size = payload_size(fixture, index, boot);

    return (struct gf_record){.type = 1 + index % (GF_RECORD_TYPES_END - 1),
                              .kind = (uint8_t)(index * 7),
                              .group = (uint16_t)(index * 13),
                              .index = index,
                              .term = boot,
                              .payload = {.data = payload_make(index, boot, size), .size = size}};
}

void wal_fixture_compare(struct wal_fixture *fixture, const struct gf_record *record)
{
    struct gf_record own;

    if (fixture->boots[record->index] == BOOT_LARGE) {
        fixture->large_hash = gf_hash64(record->payload.data, record->payload.size, 0);
        return;
    }
    own = record_make(fixture, record->index);

    SIM_CHECK(&fixture->world, record->term == own.term);
    SIM_CHECK(&fixture->world, record->type == own.type);
    SIM_CHECK(&fixture->world, record->kind == own.kind);
    SIM_CHECK(&fixture->world, record->group == own.group);
    SIM_CHECK(&fixture->world, gf_bytes_equal(record->payload, own.payload));
    gf_free(GF_MEMORY_OTHER, (char *)own.payload.data);
}

/* ---- The owner ---- */

static void mark_set(struct wal_fixture *fixture)
{
    fixture->mark = fixture->appended + 1;
    fixture->mark_boot = fixture->boot;
    fixture->mark_position = gf_wal_position(fixture->wal);
}

static int owner_record(struct gf_wal_owner *owner, const struct gf_record *record)
{
    struct wal_fixture *fixture = gf_container(owner, struct wal_fixture, owner);

    SIM_CHECK(&fixture->world, !fixture->is_told);
    if (fixture->first == 0) {
        fixture->first = record->index;
        SIM_CHECK(&fixture->world, record->index == 1 || record->index <= fixture->released);
    } else {
        SIM_CHECK(&fixture->world, record->index == fixture->appended + 1);
    }
    SIM_CHECK(&fixture->world, record->index < WAL_FIXTURE_RECORDS_MAX);
    wal_fixture_compare(fixture, record);
    if (record->index == fixture->mark && record->term == fixture->mark_boot)
        SIM_CHECK(&fixture->world, gf_wal_position(fixture->wal) >= fixture->mark_position);
    fixture->appended = record->index;
    return GF_OK;
}

/* Another record of the batch in which this one was appended. */
static void batch_note(struct wal_fixture *fixture, uint64_t index)
{
    uint64_t number = gf_wal_collecting(fixture->wal);

    fixture->batches[index] = (fixture->boot << 16) + (uint16_t)number;
    fixture->collected[number % 4] = index;
}

static bool batch_ends_with(const struct wal_fixture *fixture, uint64_t index)
{
    uint32_t number = fixture->batches[index]; /* 0 = somebody else wrote it */

    return number == 0 || number != fixture->batches[index + 1];
}

static void owner_opened(struct gf_wal_owner *owner, int error, const char *reason)
{
    struct wal_fixture *fixture = gf_container(owner, struct wal_fixture, owner);

    SIM_CHECK(&fixture->world, !fixture->is_told);
    fixture->is_told = true;
    fixture->opened = error;
    (void)snprintf(fixture->reason, sizeof(fixture->reason), "%s", reason);
    /* All that was ever durable is there. */
    if (error != GF_OK)
        return;
    SIM_CHECK(&fixture->world, fixture->appended >= fixture->safe);
    SIM_CHECK(&fixture->world, batch_ends_with(fixture, fixture->appended));
    fixture->safe = fixture->appended;
    mark_set(fixture);
}

static void owner_durable(struct gf_wal_owner *owner)
{
    struct wal_fixture *fixture = gf_container(owner, struct wal_fixture, owner);
    uint64_t last = fixture->collected[gf_wal_durable(fixture->wal) % 4];

    SIM_CHECK(&fixture->world, last > fixture->safe);
    fixture->safe = last;
}

static void owner_failed(struct gf_wal_owner *owner, int error, const char *reason)
{
    struct wal_fixture *fixture = gf_container(owner, struct wal_fixture, owner);

    SIM_CHECK(&fixture->world, fixture->failed == GF_OK);
    fixture->failed = error;
    (void)snprintf(fixture->reason, sizeof(fixture->reason), "%s", reason);
}

/* ---- The process ---- */

void wal_fixture_init(struct wal_fixture *fixture, uint64_t seed)
{
    memset(fixture, 0, sizeof(*fixture));
    fixture->owner = (struct gf_wal_owner){.record = owner_record,
                                           .opened = owner_opened,
                                           .durable = owner_durable,
                                           .failed = owner_failed};
    fixture->options = (struct gf_wal_options){
        .dir = WAL_FIXTURE_DIR, .node = 7, .segment_size = 64 << 10, .version = GF_SEGMENT_VERSION};
    fixture->payload_max = 5000;
    fixture->peers[0] = &fixture->core;
    sim_world_init(&fixture->world, seed);
    sim_clock_init(&fixture->clock, &fixture->world);
    fixture->world.clock = &fixture->clock;
    sim_machine_init(&fixture->machine, &fixture->world, 1);
}

void wal_fixture_deinit(struct wal_fixture *fixture)
{
    SIM_CHECK(&fixture->world, fixture->wal == NULL);
    sim_machine_deinit(&fixture->machine);
    sim_world_deinit(&fixture->world);
}

void wal_fixture_begin(struct wal_fixture *fixture)
{
    sim_disk_boot(&fixture->machine.disk);
    SIM_CHECK(&fixture->world, gf_core_init(&fixture->core, 0, 1, fixture->peers) == GF_OK);
    gf_core_enter(&fixture->core);
    fixture->core.driver = sim_driver_create(&fixture->machine, NULL);
    fixture->boot++;
    fixture->first = 0;
    fixture->appended = 0;
    fixture->is_told = false;
    fixture->opened = GF_OK;
    fixture->failed = GF_OK;
    fixture->wal = gf_wal_open(&fixture->core, &fixture->options, &fixture->owner);
}

static void process_end(struct wal_fixture *fixture)
{
    gf_wal_close(fixture->wal);
    fixture->wal = NULL;
    SIM_CHECK(&fixture->world, atomic_load(&fixture->core.memory.bytes[GF_MEMORY_LOG]) == 0);
    gf_core_deinit(&fixture->core);
    gf_core_enter(NULL);
}

int wal_fixture_open(struct wal_fixture *fixture)
{
    wal_fixture_begin(fixture);
    for (int turns = 0; !fixture->is_told; turns++) {
        SIM_CHECK(&fixture->world, turns < TURNS_MAX);
        wal_fixture_turn(fixture);
    }
    return fixture->opened;
}

void wal_fixture_close(struct wal_fixture *fixture)
{
    if (fixture->opened == GF_OK)
        wal_fixture_flush(fixture);
    process_end(fixture);
}

void wal_fixture_crash(struct wal_fixture *fixture, bool power)
{
    if (!fixture->machine.disk.dead)
        sim_disk_crash(&fixture->machine.disk, power);
    while (!fixture->is_told)
        wal_fixture_turn(fixture);
    if (fixture->opened == GF_OK)
        gf_wal_write(fixture->wal);
    while (gf_wal_busy(fixture->wal))
        wal_fixture_turn(fixture);
    process_end(fixture);
}

void wal_fixture_turn(struct wal_fixture *fixture)
{
    if (fixture->world.events_count == 0)
        fixture->world.now_ns += SIM_MS;
    gf_core_turn(&fixture->core, true);
}

void wal_fixture_append_large(struct wal_fixture *fixture, struct gf_bytes payload)
{
    struct gf_record record = {
        .type = GF_RECORD_ENTRY, .index = ++fixture->appended, .payload = payload};

    fixture->boots[record.index] = BOOT_LARGE;
    gf_wal_append(fixture->wal, &record);
    batch_note(fixture, fixture->appended);
}

void wal_fixture_append(struct wal_fixture *fixture, uint32_t count)
{
    while (count-- > 0) {
        struct gf_record record;

        SIM_CHECK(&fixture->world, fixture->appended + 1 < WAL_FIXTURE_RECORDS_MAX);
        fixture->boots[++fixture->appended] = (uint16_t)fixture->boot;
        record = record_make(fixture, fixture->appended);
        gf_wal_append(fixture->wal, &record);
        gf_free(GF_MEMORY_OTHER, (char *)record.payload.data);
        batch_note(fixture, fixture->appended);
    }
}

void wal_fixture_release(struct wal_fixture *fixture)
{
    fixture->released = fixture->mark;
    gf_wal_release(fixture->wal, fixture->mark_position);
    mark_set(fixture);
}

void wal_fixture_flush(struct wal_fixture *fixture)
{
    gf_wal_write(fixture->wal);
    for (int turns = 0; gf_wal_busy(fixture->wal); turns++) {
        SIM_CHECK(&fixture->world, turns < TURNS_MAX);
        wal_fixture_turn(fixture);
    }
}

const char *wal_fixture_path(uint64_t number)
{
    static char path[GF_SEGMENT_PATH_MAX];

    gf_segment_path(path, WAL_FIXTURE_DIR, number, true);
    return path;
}

static void files_add(void *context, const char *name)
{
    struct wal_fixture_files *files = context;
    uint64_t number;
    bool made;

    if (!gf_segment_name_read(name, &number, &made) || !made)
        return;
    files->count++;
    files->last = number;
}

struct wal_fixture_files wal_fixture_files(struct wal_fixture *fixture)
{
    struct wal_fixture_files files = {0};

    SIM_CHECK(&fixture->world, sim_disk_dir_list(&fixture->machine.disk, WAL_FIXTURE_DIR, files_add,
                                                 &files) == GF_OK);
    return files;
}

void wal_fixture_rest(struct wal_fixture *fixture)
{
    for (int i = 0; i < 1000; i++)
        wal_fixture_turn(fixture);
}
