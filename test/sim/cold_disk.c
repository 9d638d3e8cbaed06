/* Fails, loses and damages reads and writes. See cold_disk.h. */
#include "sim/cold_disk.h"

#include <string.h>

#define SPOILS_ONE_IN_MAX 60
#define SIZES_OFFSET 8 /* in a record's header */
#define SIZES_SIZE 8

void sim_cold_disk_init(struct sim_cold_disk *cold, struct sim_world *world)
{
    sim_disk_init(&cold->disk, world);
    cold->disk.handle_first += SIM_DISK_HANDLES_MAX;
}

void sim_cold_disk_drop(struct sim_cold_disk *cold)
{
    cold->disk.dead = true;
    sim_disk_drop(&cold->disk);
    sim_disk_boot(&cold->disk);
    if (cold->disk.files_count > 1) /* the folder */
        sim_fail(cold->disk.world, "cold values outlive their process");
    sim_cold_disk_heal(cold);
    cold->spoiled_count = 0;
    cold->woken = cold->closing = NULL;
}

void sim_cold_disk_spoil(struct sim_cold_disk *cold)
{
    cold->spoils_one_in = 4 + (uint32_t)sim_size(cold->disk.world, SPOILS_ONE_IN_MAX);
}

void sim_cold_disk_heal(struct sim_cold_disk *cold)
{
    cold->disk.delay_max_ns = 0;
    cold->spoils_one_in = 0;
    cold->bad_handle = 0;
}

static bool covers_bad_block(const struct sim_cold_disk *cold, int handle,
                             const struct gf_file_op *op)
{
    return handle == cold->bad_handle && cold->bad_offset - op->offset < op->size;
}

/* Flips one bit, but not in the padding. */
static void bad_block_damage(struct sim_cold_disk *cold)
{
    struct sim_world *world = cold->disk.world;
    size_t size = GF_FILE_BLOCK;

    while (size > 1 && cold->bad_block[size - 1] == 0)
        size--;
    size = sim_below(world, size);
    cold->bad_block[size] ^= (char)(1 << sim_below(world, 8));
}

/* The worst write to lose is one over a record of the same sizes. */
void sim_cold_disk_writes(struct sim_cold_disk *cold, int handle, const struct gf_file_op *op)
{
    struct sim_world *world = cold->disk.world;
    char block[GF_FILE_BLOCK];
    struct gf_file_op old = {.data = block, .size = GF_FILE_BLOCK};
    bool is_alike, is_lost;
    const char *data;

    if (sim_one_in(world, cold->refuses_one_in))
        cold->disk.error_at = cold->disk.steps;
    if (covers_bad_block(cold, handle, op))
        cold->bad_handle = 0;
    if (cold->spoils_one_in == 0)
        return;
    old.offset = op->offset + sim_below(world, op->size / GF_FILE_BLOCK) * GF_FILE_BLOCK;
    data = op->data + (old.offset - op->offset);
    SIM_CHECK(world, sim_disk_read(&cold->disk, handle, &old) == GF_OK);
    is_alike = memcmp(block + SIZES_OFFSET, data + SIZES_OFFSET, SIZES_SIZE) == 0;
    if (!is_alike && !sim_one_in(world, cold->spoils_one_in))
        return;
    is_lost = is_alike || sim_one_in(world, 4);
    sim_note(world, is_lost ? "lost write" : "damaged write", handle, (int64_t)old.offset);
    cold->bad_handle = handle;
    cold->bad_offset = old.offset;
    memcpy(cold->bad_block, is_lost ? block : data, GF_FILE_BLOCK);
    if (!is_lost)
        bad_block_damage(cold);
}

int sim_cold_disk_has_read(struct sim_cold_disk *cold, int handle, struct gf_file_op *op)
{
    /* Values are read more often than written. */
    if (sim_one_in(cold->disk.world, 8 * (uint64_t)cold->spoils_one_in)) {
        cold->spoiled_count++;
        memset(op->data, 0xdd, op->size);
        return GF_EIO;
    }
    if (covers_bad_block(cold, handle, op)) {
        cold->spoiled_count++;
        memcpy(op->data + (cold->bad_offset - op->offset), cold->bad_block, GF_FILE_BLOCK);
    }
    return GF_OK;
}
