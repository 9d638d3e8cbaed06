/* What a type adds so that the log can take a large value in pieces, while commands change it.
 *
 *     the value    | already saved ............ | not yet saved ............ |
 *                      ^ a change here           ^ cursor    ^ a change here needs nothing:
 *                        is noted as a patch                   a later piece has its result
 *
 *     a piece      the patches since the last piece | some more elements | GF_PIECE_END
 *     the last     ... and then what the type keeps beside its elements
 *
 * Patches and elements are operations: a number that the type chooses, and whatever it saves behind
 * that. The writer attaches a tap to the value, and the type tells the tap of each change. The
 * reader applies the operations in their order to a draft. After the last piece the draft is the
 * value as it was at that moment, and behaves the same, as after gf_type.load.
 *
 * Nodes compare a large value of a built-in type by its pieces (modules/keys/digest_module.h). So
 * such a type's `save` changes only the tap, takes any cursor, and writes the same on every copy.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "modules/keyspace/dump.h"
#include "modules/keyspace/keyspace.h"

#define GF_PIECE_END 0u /* each type numbers its own operations from 1 */

struct gf_long_string;
struct gf_tap;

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
     * gf_type.free can free. */
    bool (*load)(struct gf_value *draft, uint64_t operation, struct gf_loader *loader);
    /* Reads the rest of the last piece. False: the draft is no value. */
    bool (*finish)(struct gf_loader *loader, struct gf_value *draft);

    /* Only for a type that calls gf_tap_save_long: adds that element behind the others. It keeps a
     * block by setting its pointer to NULL. */
    bool (*load_long)(struct gf_value *draft, struct gf_long_string *strings,
                      struct gf_loader *loader);
    uint32_t long_front_size; /* bytes that such a block has in front of the string */
    uint32_t long_back_size;  /* ... and behind it */
};

/* gf_tap_cursor - two numbers in which the type notes how far it has saved; zero at first. */
uint64_t *gf_tap_cursor(struct gf_tap *tap);

/* gf_tap_patch - where to write a patch that holds about `size` bytes of elements.
 *
 * Returns    NULL when that is too much: the tap is detached then, and has been freed
 */
struct gf_saver *gf_tap_patch(struct gf_tap *tap, size_t size);

/* ---- an element that is longer than many pieces ---------------------------------------------- */

#define GF_LONG_STRINGS_MAX 2u /* of one element */
#define GF_LONG_SIZE_MIN 4097u /* bytes; no shorter string is ever long */

/* A long string of an element, as the reader has put it together. The element can live in its
 * block, so the string is never in memory twice. */
struct gf_long_string {
    char *block; /* gf_alloc(GF_MEMORY_DATA); NULL: this string of the element is not long */
    size_t size; /* of the string */
    size_t filled_size;
};

/* gf_tap_is_long - a string of this size does not go into one piece. */
bool gf_tap_is_long(const struct gf_tap *tap, size_t size);

/* gf_tap_save_long - for `save`: appends the next part of the element at the cursor.
 *
 * strings    of the element, at least one of them long
 * Returns    false: the piece is full, and the next one calls this again. True: the reader has all
 *            long strings, which are empty now; the caller appends what `load_long` reads
 */
bool gf_tap_save_long(struct gf_tap *tap, struct gf_saver *saver, size_t end,
                      struct gf_bytes strings[GF_LONG_STRINGS_MAX]);

/* gf_tap_forget_long - the element at the cursor changes or goes, so the parts that were saved of
 * it are void. It may detach the tap. */
void gf_tap_forget_long(struct gf_tap *tap);
