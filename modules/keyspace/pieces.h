/* A large value, saved in pieces while commands go on changing it.
 *
 *     the value    | already saved ............ | not yet saved ............ |
 *                      ^ a change here           ^ cursor    ^ a change here needs nothing:
 *                        is noted as a patch                   a later piece has its result
 *
 *     a piece      type id | the patches since the last piece | some more elements | GF_PIECE_END
 *     the last     ... and then what the type keeps beside its elements
 *
 * The writer attaches a tap to the value, and the type tells the tap of each change. The reader
 * applies patches and elements in their order to a draft. After the last piece the draft is the
 * value as it was at that moment, and behaves the same, as after gf_type.load. Neither side ever
 * holds a second copy, and a piece is never smaller than one element.
 *
 * A tap is lost when its value is removed, replaced or changed beyond its limit of patches. The
 * writer then begins again with whatever the key holds, and the reader drops its draft.
 *
 * A keyspace has at most one tap and owns it. So the tap goes along when a partition is lent. A
 * value that nobody can change needs no keyspace: its writer opens a tap of its own.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "modules/keyspace/dump.h"
#include "modules/keyspace/keyspace.h"

#define GF_PIECE_END 0u /* each type numbers its own operations from 1 */

struct gf_heap;
struct gf_tap;

/* What a type adds to gf_type so that its values can go in pieces. */
struct gf_piece_type {
    /* The structure tells `tap` of its changes from now on; NULL: nobody. Strings have none. */
    void (*attach)(void *value, struct gf_tap *tap);
    /* Appends elements until the chain has `end` bytes, and GF_PIECE_END. Returns true, and appends
     * the rest of the value, when no element is left. */
    bool (*save)(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                 size_t end);
    /* Returns the empty structure of a new draft. Strings have none. */
    void *(*create)(uint64_t hash_seed);
    /* Applies one operation. Any bytes may come; after false the draft is still one that
     * gf_value_deinit can free. */
    bool (*load)(struct gf_value *draft, uint64_t operation, struct gf_loader *loader);
    /* Reads the rest of the last piece. False: the draft is no value. */
    bool (*finish)(struct gf_loader *loader, struct gf_value *draft);
};

struct gf_tap {
    const struct gf_piece_type *type;
    struct gf_keyspace *keyspace; /* NULL: the tap is its writer's own */
    void *value;                  /* the structure; NULL for a string */
    uint64_t hash;                /* of the key */
    struct gf_bytes key;          /* lies behind this struct */
    uint64_t cursor[2];           /* the type's; zero at first */
    struct gf_chain patches;      /* since the last piece; owned */
    struct gf_saver saver;        /* ... appends to them */
    size_t patches_size;          /* bytes that they were reckoned at */
    size_t patches_size_max;
    bool has_begun; /* a piece has been saved */
};

/* ---- the writer ------------------------------------------------------------------------------ */

/* gf_tap_attach - to an object with a pointer or a block. An earlier tap is lost. */
void gf_tap_attach(struct gf_keyspace *keyspace, const struct gf_object *object,
                   const struct gf_piece_type *type, size_t patches_size_max);

/* gf_tap_detach - frees the keyspace's tap, if it has one. */
void gf_tap_detach(struct gf_keyspace *keyspace);

/* gf_keyspace_tap - NULL: there is none, or it was lost. */
struct gf_tap *gf_keyspace_tap(const struct gf_keyspace *keyspace);

struct gf_piece {
    const struct gf_object *object; /* good until the keyspace changes */
    bool is_first;
    bool is_last; /* the tap is freed then */
};

/* gf_tap_save - appends the next piece, with about `size` bytes of new elements. No command may be
 * in the middle of a change of the value. */
struct gf_piece gf_tap_save(struct gf_tap *tap, struct gf_chain *chain, size_t size);

/* gf_value_of - what an object holds, as a view. */
struct gf_value gf_value_of(const struct gf_object *object);

/* gf_tap_open - for a value that does not change until its last piece, and has no other tap. */
void gf_tap_open(struct gf_tap *tap, const struct gf_value *value,
                 const struct gf_piece_type *type);

/* gf_tap_next - gf_tap_save for such a tap. Returns true after the last piece, which closes it. */
bool gf_tap_next(struct gf_tap *tap, const struct gf_value *value, struct gf_chain *chain,
                 size_t size);

/* ---- the types ------------------------------------------------------------------------------- */

/* gf_tap_of - the tap of this object; NULL as a rule. */
struct gf_tap *gf_tap_of(const struct gf_keyspace *keyspace, const struct gf_object *object);

/* gf_tap_patch - where to write a patch that holds about `size` bytes of elements.
 *
 * Returns    NULL when that is too much: the tap is lost then, and has been freed
 */
struct gf_saver *gf_tap_patch(struct gf_tap *tap, size_t size);

/* gf_keyspace_grow_tapped - gf_keyspace_resize that keeps the tap: the caller makes the patches. */
struct gf_object *gf_keyspace_grow_tapped(struct gf_keyspace *keyspace, uint64_t hash,
                                          struct gf_object *object, size_t size, char **ret_data);

/* ---- the reader ------------------------------------------------------------------------------ */

/* gf_piece_load - applies a piece to `draft`, which is zeroed before the first one.
 *
 * loader     at the piece; its first byte has chosen `type`
 * Returns    false: the bytes are no such piece, or there is no memory
 */
bool gf_piece_load(const struct gf_piece_type *type, struct gf_loader *loader, bool is_last,
                   struct gf_value *draft);

/* gf_draft_drop - zeroes a draft, and has `heap` free it in slices. `types` is indexed by id. */
void gf_draft_drop(struct gf_value *draft, struct gf_heap *heap,
                   const struct gf_type *const *types);

static inline bool gf_draft_is_begun(const struct gf_value *draft)
{
    return draft->pointer || draft->bytes.data;
}
