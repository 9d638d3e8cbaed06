/* The writer and the reader of a value in pieces (piece_type.h). Neither ever holds a second copy.
 *
 * Each piece begins with its type, as a payload does (payload.h).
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

#include "modules/keyspace/piece_type.h"

#define GF_WHOLE_PIECES 32u  /* a value or element of up to so many pieces is saved whole */
#define GF_PATCH_PIECES 128u /* the limit of patches, in pieces; it doubles with each lost tap */

struct gf_heap;

struct gf_tap {
    const struct gf_piece_type *type;
    const char *type_name;
    struct gf_keyspace *keyspace; /* NULL: the tap is its writer's own */
    void *value;                  /* the structure; NULL for a string */
    uint64_t hash;                /* of the key */
    struct gf_bytes key;          /* lies behind this struct */
    uint64_t cursor[2];           /* the type's; zero at first */
    struct gf_chain patches;      /* since the last piece; owned */
    struct gf_saver saver;        /* ... appends to them */
    size_t patches_size;          /* bytes that they were reckoned at */
    size_t patches_size_max;
    size_t long_size_min; /* of a long string; set by the first piece */
    size_t long_size;     /* bytes that the reader has of the element at the cursor */
    uint8_t long_forgets; /* since the last long element was complete */
    bool has_begun;       /* a piece has been saved */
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
void gf_tap_open(struct gf_tap *tap, const struct gf_value *value, const struct gf_piece_type *type,
                 const char *type_name);

/* gf_tap_next - gf_tap_save for such a tap. Returns true after the last piece, which closes it. */
bool gf_tap_next(struct gf_tap *tap, const struct gf_value *value, struct gf_chain *chain,
                 size_t size);

/* ---- the types ------------------------------------------------------------------------------- */

/* gf_tap_of - the tap of this object; NULL as a rule. */
struct gf_tap *gf_tap_of(const struct gf_keyspace *keyspace, const struct gf_object *object);

/* gf_keyspace_grow_tapped - gf_keyspace_resize that keeps the tap: the caller makes the patches.
 * The value may also shrink, but not below half of its block. */
struct gf_object *gf_keyspace_grow_tapped(struct gf_keyspace *keyspace, uint64_t hash,
                                          struct gf_object *object, size_t size, char **ret_data);

/* ---- the reader ------------------------------------------------------------------------------ */

/* What the reader has so far; zeroed before the first piece. */
struct gf_piece_draft {
    struct gf_value value;                              /* owned */
    struct gf_long_string strings[GF_LONG_STRINGS_MAX]; /* of its next element; owned */
};

/* gf_piece_load - applies a piece to a draft.
 *
 * loader     at the piece; its first byte has chosen `type`
 * Returns    false: the bytes are no such piece, or there is no memory
 */
bool gf_piece_load(const struct gf_piece_type *type, const char *type_name,
                   struct gf_loader *loader, bool is_last, struct gf_piece_draft *draft);

/* gf_draft_drop - zeroes a draft, and has `heap` free it in slices. `types` is indexed by id. */
void gf_draft_drop(struct gf_piece_draft *draft, struct gf_heap *heap,
                   const struct gf_type *const *types);
