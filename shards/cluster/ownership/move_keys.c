/* Walks a moving partition, and sends its changed keys again. See move_keys.h. */
#include "shards/cluster/ownership/move_keys.h"

#include "modules/keyspace/cursor.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/stub.h"
#include "shards/cluster/ownership/move_notes.h"
#include "shards/cluster/ownership/move_records.h"
#include "shards/cluster/ownership/parcel.h"
#include "shards/server.h"
#include "shards/worker.h"

#define SLICE_SIZE (32u << 10) /* bytes of parcels, and one more; about 0.2 ms of small keys */
#define SLICE_KEYS 512u
#define FETCH_KEYS 64u
#define FETCH_SIZE (512u << 10)
#define FEW_KEYS 256u
#define ROUNDS_MAX 8u /* then the writers are as fast as the move */
#define DOUBLINGS_MAX 24u

static struct gf_move_notes *notes_of(const struct gf_move_keys *keys)
{
    return keys->partition->move_notes;
}

static struct gf_parcel_place place_of(const struct gf_move_keys *keys, uint32_t origin,
                                       struct gf_bytes key)
{
    uint32_t db = notes_of(keys)->dbs[origin];

    return (struct gf_parcel_place){.keyspace = keys->partition->databases[db],
                                    .db = db,
                                    .key = key,
                                    .now_ms = gf_core_now_ms(keys->worker->core)};
}

/* A key that has expired and is not freed yet goes along, so that the target announces it. */
static const struct gf_object *object_find(struct gf_parcel_place place)
{
    place.now_ms = 0;
    return gf_parcel_find(&place);
}

static struct gf_chain *parcel_begin(struct gf_chain *out)
{
    gf_save_u64(&(struct gf_saver){.chain = out}, GF_MOVE_PARCEL);
    return out;
}

static bool is_locked(const struct gf_move_keys *keys, uint64_t hash)
{
    return gf_locks_has_holder(&keys->worker->locks, hash);
}

/* ---- values on disk -------------------------------------------------------------------------- */

/* Returns false while the last fetch is under way. */
static bool fetch_renew(struct gf_move_keys *keys, bool is_background)
{
    if (keys->fetch.missing_count > 0)
        return false;
    gf_fetch_end(&keys->fetch);
    keys->fetch.is_background = is_background;
    return true;
}

struct readiness {
    const struct gf_worker *worker;
    uint32_t count; /* of keys before the first that must be fetched ... */
    bool is_cut;    /* ... if there is one */
};

static bool readiness_visit(void *context, struct gf_object *object)
{
    struct readiness *it = context;

    it->is_cut |= !gf_object_is_long_stub(object) && gf_fetch_is_needed(it->worker, object);
    it->count += !it->is_cut;
    return !it->is_cut;
}

/* Returns how many keys the walk can take now. If none, a fetch is under way. */
static uint32_t walk_prepare(struct gf_move_keys *keys, struct gf_keyspace *keyspace)
{
    struct readiness it = {.worker = keys->worker};
    uint64_t cursor = notes_of(keys)->cursor;

    if (!keys->worker->cold)
        return SLICE_KEYS;
    (void)gf_keyspace_scan_while(keyspace, cursor, FETCH_KEYS, 0, readiness_visit, &it);
    if (!it.is_cut)
        return FETCH_KEYS;
    if (it.count == 0 && fetch_renew(keys, true)) {
        (void)gf_fetch_add_ahead(keys->worker, &keys->fetch, keyspace, cursor);
        (void)gf_fetch_start(keys->worker, &keys->fetch); /* the first is missing */
    }
    return it.count;
}

/* NULL also for a key that is locked. */
static const struct gf_object *noted_find(const struct gf_move_keys *keys, struct gf_link *link)
{
    const struct gf_key_node *it = &gf_move_note_of(link)->keyed;

    return is_locked(keys, it->named.hash) ? NULL : object_find(place_of(keys, it->db, it->key));
}

/* Returns whether a note of this list can be handled now. If not, a fetch is under way. It is not
 * in the background, because clients may be waiting for the end of the pause. */
static bool note_prepare(struct gf_move_keys *keys, const struct gf_list *list,
                         struct gf_link *link)
{
    if (!keys->worker->cold || !gf_fetch_is_needed(keys->worker, noted_find(keys, link)))
        return true;
    if (!fetch_renew(keys, false))
        return false;
    for (uint32_t i = 0; link && i < FETCH_KEYS && keys->fetch.size < FETCH_SIZE; i++) {
        gf_fetch_add(keys->worker, &keys->fetch, noted_find(keys, link));
        link = gf_list_next(list, link);
    }
    return gf_fetch_start(keys->worker, &keys->fetch);
}

/* ---- the walk -------------------------------------------------------------------------------- */

struct visit {
    struct gf_move_keys *keys;
    struct gf_chain *out;
};

static bool key_visit(void *context, struct gf_object *object)
{
    const struct visit *visit = context;
    struct gf_move_notes *notes = notes_of(visit->keys);
    struct gf_parcel_place place = place_of(visit->keys, notes->origin, gf_object_key(object));
    uint64_t hash = gf_keyspace_hash(visit->keys->worker->server->hash_seed, place.key);

    visit->keys->walked_count++;
    if (is_locked(visit->keys, hash) || gf_parcel_is_large(visit->keys->worker, &place, object))
        gf_move_notes_add(notes, notes->origin, hash, place.key);
    else
        gf_parcel_save(parcel_begin(visit->out), &place, object);
    return gf_chain_size(visit->out) < SLICE_SIZE;
}

static bool is_walked(const struct gf_move_keys *keys)
{
    return notes_of(keys)->origin == keys->partition->databases_count;
}

static void walk(struct gf_move_keys *keys, struct gf_chain *out)
{
    struct gf_move_notes *notes = notes_of(keys);
    struct visit visit = {.keys = keys, .out = out};

    for (; !is_walked(keys); notes->origin++) {
        struct gf_keyspace *keyspace = keys->partition->databases[notes->dbs[notes->origin]];

        if (keyspace) {
            uint32_t count = walk_prepare(keys, keyspace);

            if (count == 0)
                return;
            notes->cursor =
                gf_keyspace_scan_while(keyspace, notes->cursor, count, 0, key_visit, &visit);
            notes->origin += notes->cursor == 0;
            return;
        }
        notes->cursor = 0;
    }
}

/* ---- keys that have changed ------------------------------------------------------------------ */

static void small_send(struct gf_move_keys *keys, struct gf_chain *out)
{
    struct gf_move_notes *notes = notes_of(keys);
    struct gf_move_note *note = gf_move_note_of(gf_list_pop_front(&notes->small));
    struct gf_parcel_place place = place_of(keys, note->keyed.db, note->keyed.key);
    const struct gf_object *object;

    if (is_locked(keys, note->keyed.named.hash)) {
        gf_list_push_back(&notes->small, &note->link);
        return;
    }
    notes->small_count--;
    object = object_find(place);
    if (gf_parcel_is_large(keys->worker, &place, object)) {
        gf_list_push_front(&notes->large, &note->link);
        return;
    }
    gf_parcel_save(parcel_begin(out), &place, object);
    gf_move_notes_free(notes, note);
}

static void smalls_send(struct gf_move_keys *keys, struct gf_chain *out)
{
    const struct gf_move_notes *notes = notes_of(keys);

    if (keys->round_left == 0) {
        keys->round_left = notes->small_count;
        keys->rounds++;
    }
    for (uint32_t count = 0; count < SLICE_KEYS && gf_chain_size(out) < SLICE_SIZE; count++) {
        if (keys->round_left == 0 ||
            !note_prepare(keys, &notes->small, gf_list_peek_front(&notes->small)))
            return;
        keys->round_left--;
        small_send(keys, out);
    }
}

/* Each time that a tap is lost, the next may have twice the patches. So the key ends some time. */
static struct gf_tap *tap_find(struct gf_move_keys *keys, const struct gf_parcel_place *place,
                               const struct gf_object *object)
{
    const struct gf_worker *worker = keys->worker;

    if (keys->has_pieces && gf_keyspace_tap(place->keyspace))
        return gf_keyspace_tap(place->keyspace);
    keys->taps_lost += keys->has_pieces && keys->taps_lost < DOUBLINGS_MAX;
    keys->has_pieces = true;
    gf_tap_attach(place->keyspace, object,
                  gf_registry_pieces(worker->plugins->registry, gf_object_type(object)),
                  worker->settings.log_piece_size * GF_PATCH_PIECES << keys->taps_lost);
    return gf_keyspace_tap(place->keyspace);
}

static struct gf_move_note *large_end(struct gf_move_keys *keys)
{
    struct gf_move_note *note = keys->tapped;

    gf_list_remove(&note->link);
    gf_move_keys_abandon(keys);
    return note;
}

/* Returns whether that was the last piece. */
static bool large_send(struct gf_move_keys *keys, struct gf_chain *out)
{
    const struct gf_move_note *note = keys->tapped;
    struct gf_parcel_place place = place_of(keys, note->keyed.db, note->keyed.key);
    const struct gf_object *object = gf_stub_load_long(place.keyspace, object_find(place));
    bool goes_on = object && keys->has_pieces && gf_keyspace_tap(place.keyspace);
    struct gf_chain bytes = {0};
    struct gf_piece piece;

    if (!goes_on && !gf_parcel_is_large(keys->worker, &place, object)) {
        gf_parcel_save(parcel_begin(out), &place, object);
        gf_move_notes_free(notes_of(keys), large_end(keys));
        return false;
    }
    piece =
        gf_tap_save(tap_find(keys, &place, object), &bytes, keys->worker->settings.log_piece_size);
    gf_parcel_save_piece(parcel_begin(out), &place, &piece, &bytes);
    if (piece.is_last)
        large_end(keys)->sendings++;
    return piece.is_last;
}

/* Returns whether it has ended a large key, which the target then checks. */
static bool slice_send(struct gf_move_keys *keys, struct gf_chain *out)
{
    if (!is_walked(keys)) {
        walk(keys, out);
        return false;
    }
    smalls_send(keys, out);
    if (!keys->tapped)
        keys->tapped = gf_move_note_of(gf_list_peek_front(&notes_of(keys)->large));
    return keys->tapped && !is_locked(keys, keys->tapped->keyed.named.hash) &&
           note_prepare(keys, &notes_of(keys)->large, &keys->tapped->link) && large_send(keys, out);
}

bool gf_move_keys_next(struct gf_move_keys *keys, struct gf_chain *out)
{
    bool is_slow = gf_chain_size(&notes_of(keys)->queue) > SLICE_SIZE;
    struct gf_chain slice = {0};

    gf_chain_splice(out, &notes_of(keys)->queue);
    is_slow |= slice_send(keys, &slice);
    gf_chain_splice(out, &slice);
    if (gf_move_keys_are_sent(keys))
        gf_fetch_end(&keys->fetch);
    return is_slow;
}

bool gf_move_keys_has_large(const struct gf_move_keys *keys)
{
    const struct gf_move_note *first = gf_move_note_of(gf_list_peek_front(&notes_of(keys)->large));

    return first && first->sendings < GF_MOVE_SENDINGS_MAX;
}

bool gf_move_keys_are_few(const struct gf_move_keys *keys)
{
    return is_walked(keys) && keys->rounds > 0 && !gf_move_keys_has_large(keys) &&
           (keys->rounds > ROUNDS_MAX ||
            (keys->round_left == 0 && notes_of(keys)->small_count <= FEW_KEYS));
}

bool gf_move_keys_are_sent(const struct gf_move_keys *keys)
{
    const struct gf_move_notes *notes = notes_of(keys);

    return is_walked(keys) && notes->small_count == 0 && gf_list_empty(&notes->large) &&
           gf_chain_empty(&notes->queue);
}

void gf_move_keys_abandon(struct gf_move_keys *keys)
{
    struct gf_keyspace *keyspace =
        keys->tapped ? keys->partition->databases[notes_of(keys)->dbs[keys->tapped->keyed.db]]
                     : NULL;

    if (keyspace)
        gf_tap_detach(keyspace);
    keys->tapped = NULL;
    keys->has_pieces = false;
}
