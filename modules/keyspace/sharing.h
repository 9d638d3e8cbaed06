/* Long strings that replies point at (core/share.h).
 *
 * While a reply waits, every change of its string goes to another block: an overwrite makes a new
 * one, and gf_keyspace_resize and gf_keyspace_take copy the old one first.
 */
#pragma once

struct gf_keyspace;
struct gf_object;
struct gf_share;

/* gf_keyspace_share - the share of the block behind a string, which has GF_OBJECT_BLOCK. Good until
 * the next change of the keyspace. NULL: the bytes have to be copied. */
struct gf_share *gf_keyspace_share(const struct gf_keyspace *keyspace, struct gf_object *object);

/* Called by the keyspace only, for objects with GF_OBJECT_BLOCK. */

/* gf_object_share - makes the share if there is none yet; NULL when there is no memory. */
struct gf_share *gf_object_share(struct gf_object *object);

/* gf_object_unshare - the block behind the object may be written, resized or given away
 * afterwards. It is a copy if the old block had readers. The object does not move, and loses its
 * annexes. */
void gf_object_unshare(struct gf_object *object);
