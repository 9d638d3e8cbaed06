/* Walks a moving partition, and sends its changed keys again. See move_keys.h. */
#include "shards/nodes/move_keys.h"

#include "modules/keyspace/cursor.h"
#include "modules/keyspace/pieces.h"
#include "shards/log/draft.h"
#include "shards/nodes/move_notes.h"
#include "shards/nodes/parcel.h"
#include "shards/server.h"
#include "shards/worker.h"

#define SLICE_SIZE (32u << 10) /* bytes of parcels, and one more; about 0.2 ms of small keys */
#define SLICE_KEYS 512u
#define FEW_KEYS 256u
#define FEW_PIECES 4u
#define ROUNDS_MAX 8u     /* then the writers are as fast as the move */
#define PATCH_PIECES 128u /* as in log/compact_keys.c */
#define DOUBLINGS_MAX 24u

static struct gf_move_notes *notes_of(const struct gf_move_keys *keys)
{
    return keys->partition->move_notes;
}

static struct gf_parcel_place place_of(const struct gf_move_keys *keys, uint32_t db,
                                       struct gf_bytes key)
{
    return (struct gf_parcel_place){.keyspace = keys->partition->databases[db],
                                    .db = db,
                                    .key = key,
                                    .now_ms = gf_core_now_ms(keys->worker->core)};
}

/* Only a value outside its object can have a tap. */
static bool is_large(const struct gf_move_keys *keys, const struct gf_parcel_place *place,
                     const struct gf_object *object)
{
    struct gf_value value;

    if (!object || !(object->flags & (GF_OBJECT_POINTER | GF_OBJECT_BLOCK)))
        return false;
    value = gf_value_of(object);
    return gf_draft_is_large(keys->worker, &value, gf_parcel_memory(place, object));
}

static bool is_locked(const struct gf_move_keys *keys, uint64_t hash)
{
    return gf_locks_has_holder(&keys->worker->locks, hash);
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
    struct gf_parcel_place place = place_of(visit->keys, notes->db, gf_object_key(object));
    uint64_t hash = gf_keyspace_hash(visit->keys->worker->server->hash_seed, place.key);

    if (is_locked(visit->keys, hash) || is_large(visit->keys, &place, object))
        (void)gf_move_notes_add(notes, notes->db, hash, place.key);
    else
        gf_parcel_save(visit->out, &place, object);
    return gf_chain_size(visit->out) < SLICE_SIZE;
}

static bool is_walked(const struct gf_move_keys *keys)
{
    return notes_of(keys)->db == keys->partition->databases_count;
}

static void walk(struct gf_move_keys *keys, struct gf_chain *out)
{
    struct gf_move_notes *notes = notes_of(keys);
    struct visit visit = {.keys = keys, .out = out};

    while (!is_walked(keys) && !keys->partition->databases[notes->db])
        notes->db++;
    if (is_walked(keys))
        return;
    notes->cursor =
        gf_keyspace_scan_while(keys->partition->databases[notes->db], notes->cursor, SLICE_KEYS,
                               gf_core_now_ms(keys->worker->core), key_visit, &visit);
    notes->db += notes->cursor == 0;
}

/* ---- keys that have changed ------------------------------------------------------------------ */

static void small_send(struct gf_move_keys *keys, struct gf_chain *out)
{
    struct gf_move_notes *notes = notes_of(keys);
    struct gf_move_note *note = gf_move_note_of(gf_list_pop_front(&notes->small));
    struct gf_parcel_place place = place_of(keys, note->keyed.db, note->keyed.key);
    const struct gf_object *object;

    if (is_locked(keys, note->keyed.hash)) {
        gf_list_push_back(&notes->small, &note->link);
        return;
    }
    notes->small_count--;
    object = gf_parcel_find(&place);
    if (is_large(keys, &place, object)) {
        gf_list_push_front(&notes->large, &note->link);
        return;
    }
    gf_parcel_save(out, &place, object);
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
        if (keys->round_left == 0)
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

    if (keys->pieces_count > 0 && gf_keyspace_tap(place->keyspace))
        return gf_keyspace_tap(place->keyspace);
    keys->taps_lost += keys->pieces_count > 0 && keys->taps_lost < DOUBLINGS_MAX;
    keys->pieces_count = 0;
    gf_tap_attach(place->keyspace, object,
                  gf_registry_pieces(worker->plugins->registry, object->type),
                  worker->settings.log_piece_size * PATCH_PIECES << keys->taps_lost);
    return gf_keyspace_tap(place->keyspace);
}

static void large_end(struct gf_move_keys *keys)
{
    gf_list_remove(&keys->tapped->link);
    keys->tapped->pieces_count = keys->pieces_count > 0 ? keys->pieces_count : 1;
    gf_move_keys_abandon(keys);
}

static void large_send(struct gf_move_keys *keys, struct gf_chain *out)
{
    const struct gf_move_note *note = keys->tapped;
    struct gf_parcel_place place = place_of(keys, note->keyed.db, note->keyed.key);
    const struct gf_object *object = gf_parcel_find(&place);
    bool goes_on = object && keys->pieces_count > 0 && gf_keyspace_tap(place.keyspace);
    struct gf_chain bytes = {0};
    struct gf_piece piece;

    if (!goes_on && !is_large(keys, &place, object)) {
        gf_parcel_save(out, &place, object);
        keys->pieces_count = 0;
        large_end(keys);
        return;
    }
    piece =
        gf_tap_save(tap_find(keys, &place, object), &bytes, keys->worker->settings.log_piece_size);
    gf_parcel_save_piece(out, &place, &piece, &bytes);
    keys->pieces_count++;
    if (piece.is_last)
        large_end(keys);
}

void gf_move_keys_next(struct gf_move_keys *keys, struct gf_chain *out)
{
    if (!is_walked(keys)) {
        walk(keys, out);
        return;
    }
    smalls_send(keys, out);
    if (!keys->tapped)
        keys->tapped = gf_move_note_of(gf_list_peek_front(&notes_of(keys)->large));
    if (keys->tapped && !is_locked(keys, keys->tapped->keyed.hash))
        large_send(keys, out);
}

/* Large keys that were never sent stand in front. */
static bool larges_are_few(const struct gf_move_keys *keys)
{
    const struct gf_move_note *first = gf_move_note_of(gf_list_peek_front(&notes_of(keys)->large));

    if (!first)
        return true;
    return first->pieces_count > 0 &&
           (first == keys->tapped ? keys->pieces_count : 0) + FEW_PIECES >= first->pieces_count;
}

bool gf_move_keys_are_few(const struct gf_move_keys *keys)
{
    return is_walked(keys) && keys->rounds > 0 && larges_are_few(keys) &&
           (keys->rounds > ROUNDS_MAX ||
            (keys->round_left == 0 && notes_of(keys)->small_count <= FEW_KEYS));
}

bool gf_move_keys_are_sent(const struct gf_move_keys *keys)
{
    return is_walked(keys) && notes_of(keys)->small_count == 0 &&
           gf_list_empty(&notes_of(keys)->large);
}

void gf_move_keys_abandon(struct gf_move_keys *keys)
{
    struct gf_keyspace *keyspace =
        keys->tapped ? keys->partition->databases[keys->tapped->keyed.db] : NULL;

    if (keyspace)
        gf_tap_detach(keyspace);
    keys->tapped = NULL;
    keys->pieces_count = 0;
}
