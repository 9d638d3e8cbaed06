/* See long_values.h. */
#include "shards/storage/cold/long_values.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/share.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/sharing.h"
#include "shards/base/stats/bounds.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define STEP_EXTENTS 2u
#define FILE_PART 16u /* by which one string may take the file beyond counting as full */
#define LOOK_NS_MIN 300000u
#define LOOK_NS_MAX 50000000u
#define LOOKS_PER_AGE 8u

struct guest {
    struct gf_link link;
    struct gf_long_value *value; /* a reference; NULL once the key is done with */
    struct gf_share *share;
    const char *block;
    const struct gf_keyspace *host; /* it may be gone, so it is only compared */
    uint64_t since_ns;
    uint32_t size, key_size;
    char key[];
};

static uint64_t place_of(const struct gf_long_value *value)
{
    return (uintptr_t)value / GF_LONG_PLACE_ALIGNMENT << GF_STUB_SIZE_BITS;
}

void gf_long_value_release(struct gf_long_value *value)
{
    if (atomic_fetch_sub_explicit(&value->references, 1, memory_order_acq_rel) > 1)
        return;
    GF_ASSERT(!value->share);
    for (uint32_t i = 0; i < value->written_count; i++)
        gf_disk_extent_release(value->extents[i]);
    gf_free(GF_MEMORY_DATA, value);
}

/* ---- going out ------------------------------------------------------------------------------- */

bool gf_long_value_send_out(struct gf_cold *cold, struct gf_keyspace *keyspace, uint64_t hash,
                            struct gf_object *object)
{
    size_t size = gf_object_bytes(object).size, each = cold->extents.store.size;
    uint32_t count = (uint32_t)((size + each - 1) / each);
    struct gf_long_value *value;
    struct gf_share *share;
    const char *block;

    if (cold->longs.outgoing ||
        size > gf_cold_room_size(cold->worker) + gf_cold_file_size(&cold->file) / FILE_PART ||
        !(share = gf_object_share(object)))
        return false;
    value = gf_alloc_aligned(GF_MEMORY_DATA, sizeof(*value) + count * sizeof(value->extents[0]),
                             GF_LONG_PLACE_ALIGNMENT);
    *value = (struct gf_long_value){
        .size = (uint32_t)size, .references = 2, .count = count, .home = cold, .share = share};
    block = gf_share_acquire(share, size);
    if (!gf_stub_make(keyspace, hash, object, place_of(value))) {
        gf_share_release(share, size);
        gf_free(GF_MEMORY_DATA, value);
        return false;
    }
    cold->longs.outgoing = value;
    cold->longs.block = block;
    gf_cold_poke(cold);
    return true;
}

static void outgoing_end(struct gf_cold *cold)
{
    struct gf_long_value *value = cold->longs.outgoing;
    struct gf_share *share = value->share;

    gf_cold_file_lock(&cold->file);
    value->share = NULL;
    gf_cold_file_unlock(&cold->file);
    gf_share_release(share, value->size);
    gf_long_value_release(value);
    cold->longs.outgoing = NULL;
}

/* The file counts as full earlier than it is, so the rest of a string always finds room. */
bool gf_long_value_write(struct gf_cold *cold)
{
    struct gf_long_value *value = cold->longs.outgoing;
    size_t each = cold->extents.store.size;
    uint32_t steps = 0;

    if (!value)
        return false;
    for (; steps < STEP_EXTENTS && value->written_count < value->count && value->references > 1 &&
           gf_cold_file_room(&cold->file, false) == GF_COLD_ROOM;
         steps++) {
        size_t offset = value->written_count * each;
        struct gf_bytes bytes = {cold->longs.block + offset, gf_lesser(each, value->size - offset)};

        value->extents[value->written_count++] = gf_extent_write(cold, bytes, 0);
    }
    if (value->written_count == value->count || value->references == 1) {
        outgoing_end(cold);
        steps++;
    }
    if (steps > 0)
        gf_cold_poke(cold);
    return steps > 0;
}

bool gf_long_value_is_waiting(const struct gf_long_value *value)
{
    const struct gf_cold *cold = value->home;
    bool is_waiting;

    gf_cold_file_lock(&cold->file);
    is_waiting = value->share != NULL;
    gf_cold_file_unlock(&cold->file);
    return is_waiting;
}

bool gf_long_value_copy_waiting(struct gf_long_value *value, size_t offset, size_t size, char *to)
{
    struct gf_cold *cold = value->home;
    struct gf_share *share;
    const char *block;

    gf_cold_file_lock(&cold->file);
    share = value->share;
    block = share ? gf_share_acquire(share, 0) : NULL;
    gf_cold_file_unlock(&cold->file);
    if (!block)
        return false;
    memcpy(to, block + offset, size);
    gf_share_release(share, 0);
    return true;
}

/* ---- a part ---------------------------------------------------------------------------------- */

/* Another reader of the key may load the string while this one pauses. */
static bool store_copy_part(const struct gf_object *stub, size_t offset, size_t size, char *to)
{
    struct gf_long_value *value = gf_long_value_of(gf_stub_place(stub));
    size_t each = value->home->extents.store.size, end = offset + size;
    const char *bytes = "";

    if (size == 0 || gf_long_value_copy_waiting(value, offset, size, to))
        return true;
    value->references++;
    for (size_t at = offset, part; bytes && at < end; at += part) {
        part = gf_lesser(each - at % each, end - at);
        for (size_t i = at / each + 1; i <= at / each + GF_EXTENTS_AHEAD && i * each < end; i++)
            (void)gf_extent_read_ahead(value->extents[i]);
        bytes = gf_extent_read(value->extents[at / each], &(bool){false});
        if (bytes)
            memcpy(to + (at - offset), bytes + at % each, part);
    }
    gf_long_value_release(value);
    return bytes != NULL;
}

/* ---- guests ---------------------------------------------------------------------------------- */

/* Without shares, a module may write into the block unnoticed. */
void gf_long_guest_add(struct gf_cold *cold, struct gf_long_value *value,
                       const struct gf_keyspace *keyspace, struct gf_object *object)
{
    struct gf_share *share = cold->worker->heap->shares_strings ? gf_object_share(object) : NULL;
    struct gf_bytes key = gf_object_key(object);
    struct guest *guest;

    if (!share) {
        gf_long_value_release(value);
        return;
    }
    guest = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*guest) + key.size);
    *guest = (struct guest){.value = value,
                            .share = share,
                            .block = gf_share_acquire(share, 0),
                            .host = keyspace,
                            .since_ns = gf_core_here()->now_ns,
                            .size = value->size,
                            .key_size = (uint32_t)key.size};
    memcpy(guest->key, key.data, key.size);
    gf_passing_add_replies(cold->worker, guest->size);
    gf_cold_file_lock(&cold->file);
    gf_list_push_back(&cold->longs.guests, &guest->link);
    gf_cold_file_unlock(&cold->file);
    if (gf_core_here() == cold->worker->core)
        gf_cold_poke(cold);
}

static void guest_destroy(struct gf_cold *cold, struct guest *guest)
{
    if (guest->value)
        gf_long_value_release(guest->value);
    gf_share_release(guest->share, 0);
    gf_passing_add_replies(cold->worker, -(int64_t)guest->size);
    gf_free(GF_MEMORY_BUFFERS, guest);
}

enum leaving { STAYS, WAITS, HAS_LEFT };

/* A rewrite or a move has a tap on it until its last piece. */
static enum leaving key_leave(struct gf_cold *cold, struct guest *guest)
{
    struct gf_bytes name = {guest->key, guest->key_size};
    struct gf_cold_key key = gf_cold_key_of(cold->worker, name);
    struct gf_keyspace *host = (struct gf_keyspace *)guest->host;
    struct gf_object *object;

    if (!key.is_free && !gf_cold_is_second(cold->worker, key.partition, host))
        return WAITS;
    if (!gf_cold_has_keyspace(cold->worker, key.partition, host))
        return STAYS;
    object = gf_keyspace_peek_key(host, key.hash, name, 0);
    if (!object || gf_object_is_stub(object) || !(object->flags & GF_OBJECT_BLOCK) ||
        gf_object_block(object).data != guest->block)
        return STAYS;
    if (gf_tap_of(host, object))
        return WAITS;
    return gf_stub_make(host, key.hash, object, place_of(guest->value)) ? HAS_LEFT : STAYS;
}

/* Returns whether it has ended. A value that stays in its key is data, and passes no more. */
static bool guest_step(struct gf_cold *cold, struct guest *guest, bool *ret_has_left)
{
    enum leaving leaving = guest->value ? key_leave(cold, guest) : WAITS;

    if (leaving == HAS_LEFT) {
        guest->value = NULL; /* the stub has the reference */
        *ret_has_left = true;
    }
    if (leaving != STAYS && (guest->value || gf_share_has_readers(guest->share)))
        return false;
    guest_destroy(cold, guest);
    return true;
}

bool gf_long_guests_leave(struct gf_cold *cold)
{
    struct gf_core *core = cold->worker->core;
    uint64_t age_ns = UINT64_MAX;
    struct gf_list all, busy;
    struct gf_link *link;
    bool has_left = false;

    gf_list_init(&all);
    gf_list_init(&busy);
    gf_cold_file_lock(&cold->file);
    gf_list_splice_back(&all, &cold->longs.guests);
    gf_cold_file_unlock(&cold->file);
    while ((link = gf_list_pop_front(&all))) {
        struct guest *guest = gf_container(link, struct guest, link);

        if (guest_step(cold, guest, &has_left))
            continue;
        age_ns = gf_lesser(age_ns, gf_less(core->now_ns, guest->since_ns));
        gf_list_push_back(&busy, link);
    }
    if (gf_list_empty(&busy))
        return has_left;
    gf_cold_file_lock(&cold->file);
    gf_list_splice_back(&cold->longs.guests, &busy);
    gf_cold_file_unlock(&cold->file);
    gf_timer_stop(core, &cold->longs.look);
    gf_timer_start(core, &cold->longs.look,
                   gf_lesser(LOOK_NS_MIN + age_ns / LOOKS_PER_AGE, LOOK_NS_MAX));
    return has_left;
}

static void look_fired(struct gf_timer *timer)
{
    gf_cold_poke(gf_container(timer, struct gf_cold, longs.look));
}

void gf_long_values_init(struct gf_cold *cold)
{
    gf_list_init(&cold->longs.guests);
    cold->longs.look.fired = look_fired;
    cold->file.store.copy_part = store_copy_part;
    cold->file.store.long_size_max =
        gf_lesser(gf_cold_file_size(&cold->file) / 100 * GF_COLD_FULL_PERCENT, UINT32_MAX);
}

void gf_long_values_deinit(struct gf_cold *cold)
{
    struct gf_link *link;

    gf_timer_stop(cold->worker->core, &cold->longs.look);
    if (cold->longs.outgoing)
        outgoing_end(cold);
    while ((link = gf_list_pop_front(&cold->longs.guests)))
        guest_destroy(cold, gf_container(link, struct guest, link));
}
