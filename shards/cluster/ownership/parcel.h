/* A parcel: one key as bytes, with its expiry and its use. Moves send parcels, and so do commands
 * over several nodes, which also keep them to undo a write. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "modules/keyspace/keyspace.h"

struct gf_loader;
struct gf_pace;
struct gf_piece;
struct gf_piece_draft;
struct gf_registry;
struct gf_worker;

enum gf_parcel_kind {
    GF_PARCEL_MISSING, /* the key does not exist */
    GF_PARCEL_WHOLE,   /* `bytes` are its value (modules/keyspace/payload.h) */
    GF_PARCEL_PIECE,   /* ... a piece of it (modules/keyspace/pieces.h) */
};

struct gf_parcel {
    enum gf_parcel_kind kind;
    uint32_t db;
    struct gf_bytes key;
    uint64_t expire_ms;
    uint64_t use;  /* for gf_object_set_use */
    bool is_first; /* of the pieces */
    bool is_last;
    struct gf_bytes bytes;
};

/* Where a key is, and when it is looked at. */
struct gf_parcel_place {
    struct gf_keyspace *keyspace; /* NULL: an empty one */
    uint32_t db;
    struct gf_bytes key;
    uint64_t now_ms;
    struct gf_pace *pace; /* or NULL */
};

/* gf_parcel_find - the key's object, perhaps a stub; or NULL. It does not count as a use. */
const struct gf_object *gf_parcel_find(const struct gf_parcel_place *place);

/* gf_parcel_memory - about how many bytes the object takes, with its value on disk. */
size_t gf_parcel_memory(const struct gf_parcel_place *place, const struct gf_object *object);

/* gf_parcel_is_large - the value is better sent in pieces. `object` may be NULL. */
bool gf_parcel_is_large(const struct gf_worker *worker, const struct gf_parcel_place *place,
                        const struct gf_object *object);

/* gf_parcel_save - appends a WHOLE parcel; or a MISSING one, if `object` is NULL. */
void gf_parcel_save(struct gf_chain *out, const struct gf_parcel_place *place,
                    const struct gf_object *object);

/* gf_parcel_save_piece - the same for what gf_tap_save has written to `bytes`, which is emptied. */
void gf_parcel_save_piece(struct gf_chain *out, const struct gf_parcel_place *place,
                          const struct gf_piece *piece, struct gf_chain *bytes);

/* gf_parcel_load - the next parcel, as views of the loader's bytes. false: it is malformed. */
bool gf_parcel_load(struct gf_loader *loader, uint32_t databases, struct gf_parcel *ret_parcel);

/* gf_parcel_store - makes the key what the parcel says. Nobody hears of the change.
 *
 * value      what the pieces have made, which is taken; NULL for the other kinds
 * Returns    false: the bytes are no value, or there is no memory. The key is missing then
 */
bool gf_parcel_store(const struct gf_parcel *parcel, const struct gf_parcel_place *place,
                     struct gf_value *value);

/* gf_parcel_store_piece - adds a PIECE to the draft, and stores its value after the last one. */
bool gf_parcel_store_piece(const struct gf_parcel *parcel, const struct gf_parcel_place *place,
                           const struct gf_registry *registry, struct gf_piece_draft *draft);
