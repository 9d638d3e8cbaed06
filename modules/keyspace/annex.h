/* Memory that a type derives from a long value, to find things in it faster.
 *
 * An annex is no part of the value: it is never saved, copied or hashed, but counts as the key's
 * memory. The keyspace frees it when the value is replaced, resized, taken or removed. A type that
 * wants to keep it through a change takes it off first.
 */
#pragma once

struct gf_object;

/* The start of a block of gf_alloc(GF_MEMORY_DATA). */
struct gf_annex {
    struct gf_annex *next; /* owned; or NULL */
};

/* gf_object_annexes - the first one, or NULL. */
struct gf_annex *gf_object_annexes(const struct gf_object *object);

/* gf_object_set_annexes - the object owns this list, and no longer the one before. An object
 * without GF_OBJECT_BLOCK frees it at once. */
void gf_object_set_annexes(struct gf_object *object, struct gf_annex *first);

void gf_annexes_free(struct gf_annex *first);
