/* Gives the keyspace the values of its stubs, and decides whether they stay in memory.
 *
 * A value stays if its key was also used a short time ago. Any other is a *guest*: its record is
 * kept, and once the key is free, the value is saved again and compared with it. If they are equal,
 * the stub comes back without a write. So a scan neither wears the disk nor pushes hot values out,
 * and nobody has to tell this file whether a command has changed the value.
 *
 * A guest's record pins its segment, and a command may have guests in all of them. So a locked
 * guest gives up a record that is in the cleaner's way, and goes out later like any other value.
 *
 * Failure: a cache without a log loses the key. Any other node ends, since its log has the value.
 * A lack of memory is no failure: the value is made from the reserve (core/reserve.h), as a guest.
 */
#include "core/assert.h"
#include "core/core.h"
#include "core/log.h"
#include "core/reserve.h"
#include "modules/keyspace/payload.h"
#include "modules/keyspace/uses.h"
#include "shards/storage/cold/offer.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define STAYING_PART 128u /* of maxmemory */
#define STEP_GUESTS 128u
#define STEP_SIZE (1u << 20)

static struct gf_cold *cold_of(struct gf_stub_store *store)
{
    return gf_container(store, struct gf_cold, file.store);
}

/* ---- reading; any core ----------------------------------------------------------------------- */

/* A copy of a Redis must not lose a key either: the source's next APPEND would go wrong. */
static void value_lose(struct gf_cold *cold, int error)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_driver *driver = worker->core->driver;

    if (worker->settings.durability != GF_DURABILITY_NONE ||
        gf_source_clock_is_on(&worker->source_clock)) {
        gf_log_line(GF_LOG_WARNING,
                    "core %u: a cold value cannot be read (%s): stopping. Check the disk of "
                    "cold-dir; a start writes the cold values anew",
                    worker->core->id, gf_error_text(error));
        driver->ops->end(driver, 1);
    }
    gf_incident_log(worker, GF_INCIDENT_COLD_READ,
                    "a cold value cannot be read (%s): its key is evicted", gf_error_text(error));
    gf_cold_file_lock(&cold->file);
    cold->counts.read_errors++;
    gf_cold_file_unlock(&cold->file);
}

/* false: its type does not accept what it has saved. */
static bool value_make(const struct gf_keyspace *keyspace, struct gf_bytes payload,
                       struct gf_value *ret_value)
{
    const struct gf_keyspace_context *context = gf_keyspace_context_of(keyspace);
    size_t refusals;
    bool is_made;

    if (gf_payload_read(context, payload, NULL, ret_value))
        return true;
    refusals = gf_reserve_refusals();
    gf_reserve_open();
    is_made = gf_payload_read(context, payload, NULL, ret_value);
    gf_reserve_close();
    if (!is_made && gf_reserve_refusals() != refusals)
        gf_reserve_give_up(payload.size);
    return is_made;
}

/* The value takes the block that the string was read into. */
static struct gf_value long_value_make(const struct gf_object *stub, struct gf_cold_read *read)
{
    return (struct gf_value){.type = GF_TYPE_STRING,
                             .encoding = gf_object_encoding(stub),
                             .bytes = {gf_cold_read_take(read), read->value->size}};
}

/* The stub's record, and with a `keyspace` its value. NULL: it is lost. */
static struct gf_cold_read *value_read(struct gf_cold *cold, const struct gf_keyspace *keyspace,
                                       const struct gf_object *stub, struct gf_value *ret_value)
{
    struct gf_cold_read *read = gf_cold_read_acquire(cold, gf_stub_place(stub));
    int error = read->error;

    GF_ASSERT(error != GF_OK || read->value || gf_object_key_is(stub, read->record.key));
    if (error == GF_OK && keyspace && read->value)
        *ret_value = long_value_make(stub, read);
    else if (error == GF_OK && keyspace && !value_make(keyspace, read->record.payload, ret_value))
        error = GF_ECORRUPT;
    if (error == GF_OK)
        return read;
    gf_cold_read_release(read);
    value_lose(cold, error);
    return NULL;
}

static void store_release(struct gf_stub_store *store, uint64_t place)
{
    struct gf_cold_file *file = &cold_of(store)->file;

    if (gf_place_is_long(place)) {
        gf_long_value_release(gf_long_value_of(place));
        return;
    }
    gf_cold_file_lock(file);
    gf_cold_file_release(file, place);
    gf_cold_file_unlock(file);
}

static bool store_copy(struct gf_stub_store *store, const struct gf_keyspace *keyspace,
                       const struct gf_object *stub, struct gf_value *ret_value)
{
    struct gf_cold_read *read = value_read(cold_of(store), keyspace, stub, ret_value);

    if (!read)
        return false;
    gf_cold_read_release(read);
    return true;
}

static bool store_save(struct gf_stub_store *store, const struct gf_object *stub,
                       struct gf_chain *out)
{
    struct gf_cold_read *read = value_read(cold_of(store), NULL, stub, NULL);

    if (!read)
        return false;
    if (read->value) {
        struct gf_saver saver = {.chain = out};

        gf_chain_append(out, (struct gf_bytes){&(char){GF_TYPE_STRING}, 1});
        gf_save_u64(&saver, gf_object_encoding(stub));
        gf_save_bytes(&saver, (struct gf_bytes){read->data, read->value->size});
    } else {
        gf_chain_append(out, read->record.payload);
    }
    gf_cold_read_release(read);
    return true;
}

/* Under a cap, values that stay would use up the reserve. */
static bool has_headroom(struct gf_worker *worker)
{
    return !gf_reserve_is_capped() || (!worker->headroom.is_exhausted && gf_headroom_renew(worker));
}

/* Reads do not wait for memory, so they could keep values faster than others go out. */
static bool is_overfull(struct gf_worker *worker)
{
    if (gf_core_data_size(worker->core) > worker->memory_ceiling && worker->shutdown.since_ms == 0)
        gf_maxmemory_check(worker);
    return worker->maxmemory.is_overfull;
}

/* With a full file, other keys would be evicted for it before any write has asked for that. */
static bool would_evict(const struct gf_cold *cold, const struct gf_object *stub)
{
    uint64_t size = gf_object_cold_size(stub);

    return size > gf_worker_of(gf_core_here())->settings.maxmemory / STAYING_PART &&
           gf_cold_room_size(cold->worker) < size;
}

static bool store_load(struct gf_stub_store *store, const struct gf_keyspace *keyspace,
                       const struct gf_object *stub, uint64_t idle_ms, struct gf_value *ret_value)
{
    struct gf_worker *here = gf_worker_of(gf_core_here());
    struct gf_cold *cold = cold_of(store);
    struct gf_cold_read *read;
    bool stays = has_headroom(here) &&
                 (idle_ms == GF_STUB_NO_GUEST || (!is_overfull(here) && !would_evict(cold, stub)));

    here->cold->data_size_before = gf_core_data_size(gf_core_here());
    if (gf_object_is_long_stub(stub) && !gf_fetch_is_needed(cold->worker, stub))
        here->cold->data_size_before -= gf_object_cold_size(stub); /* its fetch has booked that */
    read = value_read(cold, keyspace, stub, ret_value);
    if (!read)
        return false;
    gf_cold_file_lock(&cold->file);
    stays &= (idle_ms == GF_STUB_NO_GUEST ? 0 : idle_ms) < cold->stay_idle_ms;
    if (!stays && read->value) {
        here->cold->long_guest = read->value;
        read->value->references++;
    } else if (!stays) {
        read->host = keyspace;
        gf_list_push_back(&cold->guests, &read->link);
        cold->guests_in++;
    }
    gf_cold_file_unlock(&cold->file);
    if (stays) /* followers are to keep it, too */
        gf_keyspace_note_use((struct gf_keyspace *)keyspace, stub, gf_core_now_ms(gf_core_here()));
    if (stays || read->value)
        gf_cold_read_release(read);
    else if (gf_core_here() == cold->worker->core)
        gf_cold_poke(cold);
    return true;
}

/* The owner will free the value. Left in the borrower's account, mere reads would shift the two
 * accounts without end, and those decide which core spills and how large its log may be. */
static void store_loaded(struct gf_stub_store *store, struct gf_keyspace *keyspace,
                         struct gf_object *object)
{
    struct gf_cold *cold = cold_of(store), *here = gf_cold_here();
    int64_t size = gf_core_data_size(gf_core_here()) - here->data_size_before;

    if (here->long_guest)
        gf_long_guest_add(cold, here->long_guest, keyspace, object);
    here->long_guest = NULL;
    if (here == cold) {
        cold->loaded_size += size;
        return;
    }
    gf_memory_add(GF_MEMORY_DATA, -size);
    gf_memory_add(GF_MEMORY_BUFFERS, size);
    atomic_fetch_add_explicit(&cold->unbooked_size, size, memory_order_relaxed);
}

int64_t gf_cold_loaded_size(const struct gf_worker *worker)
{
    return worker->cold ? worker->cold->loaded_size : 0;
}

static void loads_book(struct gf_cold *cold)
{
    int64_t size = atomic_exchange_explicit(&cold->unbooked_size, 0, memory_order_relaxed);

    gf_memory_add(GF_MEMORY_DATA, size);
    gf_memory_add(GF_MEMORY_BUFFERS, -size);
}

/* ---- guests ---------------------------------------------------------------------------------- */

static void guest_leave(const struct gf_cold_read *guest, struct gf_cold_key key)
{
    struct gf_cold *cold = guest->cold;
    struct gf_keyspace *keyspace = gf_cold_has_keyspace(cold->worker, key.partition, guest->host)
                                       ? (struct gf_keyspace *)guest->host
                                       : NULL;
    struct gf_object *object =
        keyspace ? gf_keyspace_peek_key(keyspace, key.hash, guest->record.key, 0) : NULL;
    struct gf_cold_record now;

    if (!object || !gf_cold_record_of(cold, keyspace, object, &now))
        return;
    if (gf_bytes_equal(now.payload, guest->record.payload)) {
        if (gf_stub_make(keyspace, key.hash, object, guest->place))
            gf_cold_file_revive(&cold->file, guest->place);
    } else if (cold->worker->settings.cold_eager) {
        (void)gf_cold_send_out(cold, keyspace, key.hash, object);
    }
}

/* With a full file, its value could not go out again. */
static bool guest_is_in_the_way(const struct gf_cold_read *guest)
{
    return gf_cleaner_wants(guest->cold, guest->place) &&
           gf_cold_room_size(guest->cold->worker) >= gf_stub_place_size(guest->place);
}

static struct gf_cold_read *guest_pop(struct gf_cold *cold)
{
    struct gf_link *link;

    gf_cold_file_lock(&cold->file);
    link = gf_list_pop_front(&cold->guests);
    gf_cold_file_unlock(&cold->file);
    cold->guests_out += link != NULL;
    return link ? gf_container(link, struct gf_cold_read, link) : NULL;
}

void gf_cold_keys_released(struct gf_worker *worker)
{
    struct gf_cold *cold = worker->cold;
    bool has_guests;

    if (cold->credit <= 0 && cold->has_met_locks)
        gf_cold_search_again(worker);
    gf_cold_file_lock(&cold->file);
    has_guests = !gf_list_empty(&cold->guests) || !gf_list_empty(&cold->longs.guests);
    gf_cold_file_unlock(&cold->file);
    if ((has_guests || cold->is_awaited) && !cold->is_leaving)
        gf_cold_poke(cold);
}

void gf_cold_keep_guests(struct gf_worker *worker, bool keeps)
{
    if (worker->cold)
        worker->cold->keeps_guests = keeps;
}

bool gf_cold_guests_leave(struct gf_cold *cold)
{
    struct gf_cold_read *guest;
    struct gf_list busy;
    uint32_t busy_count = 0;
    size_t size = 0;
    bool has_more;

    loads_book(cold);
    if (cold->keeps_guests) {
        gf_cold_poke(cold);
        return false;
    }
    gf_list_init(&busy);
    for (uint32_t i = 0; i < STEP_GUESTS && size < STEP_SIZE && (guest = guest_pop(cold)); i++) {
        struct gf_cold_key key = gf_cold_key_of(cold->worker, guest->record.key);
        bool is_free = key.is_free || gf_cold_is_second(cold->worker, key.partition, guest->host);

        if (!is_free && !guest_is_in_the_way(guest)) {
            gf_list_push_back(&busy, &guest->link);
            busy_count++;
            continue;
        }
        size += gf_stub_place_size(guest->place);
        if (is_free)
            guest_leave(guest, key);
        gf_cold_read_release(guest);
    }
    gf_cold_file_lock(&cold->file);
    has_more = size > 0 && !gf_list_empty(&cold->guests);
    gf_list_splice_back(&cold->guests, &busy);
    cold->guests_in += busy_count;
    gf_cold_file_unlock(&cold->file);
    if (has_more)
        gf_cold_poke(cold);
    return gf_long_guests_leave(cold) || size > 0;
}

void gf_cold_load_init(struct gf_cold *cold)
{
    gf_list_init(&cold->guests);
    cold->file.store.copy = store_copy;
    cold->file.store.load = store_load;
    cold->file.store.loaded = store_loaded;
    cold->file.store.save = store_save;
    cold->file.store.release = store_release;
}

void gf_cold_load_deinit(struct gf_cold *cold)
{
    loads_book(cold);
    for (struct gf_cold_read *guest; (guest = guest_pop(cold));)
        gf_cold_read_release(guest);
}
