/* The keys that were used lately, as one keyspace tells them to its copy on another node.
 *
 * A key is noted at its first use since a given time, and whenever its counter grows. So a hot
 * key costs one note for each such period, however often it is read. A note is:
 *
 *   OFFSET  SIZE  MEANING
 *   0       8     the key's hash, low bytes first
 *   8       1     its LFU counter; under hits, a new key's LFU counter plus its uses; otherwise 0
 */
#pragma once

#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"

#define GF_USE_SIZE 9u
#define GF_USES_SIZE_MAX (1u << 20) /* bytes that wait in one keyspace; more are not noted */

struct gf_keyspace;
struct gf_keyspace_context;
struct gf_object;

/* gf_keyspace_take_uses - gives the notes so far. From now on, a key is noted if it was last used
 * before `since_ms`; 0: none is. The context's `notes_uses` must be set meanwhile. */
struct gf_buf gf_keyspace_take_uses(struct gf_keyspace *keyspace, uint64_t since_ms);

/* gf_keyspace_note_use - notes a key again, if the keyspace takes notes. */
void gf_keyspace_note_use(struct gf_keyspace *keyspace, const struct gf_object *object,
                          uint64_t now_ms);

/* gf_keyspace_apply_use - the key of this note, if it is there, was used at `now_ms`. */
void gf_keyspace_apply_use(struct gf_keyspace *keyspace, const char note[GF_USE_SIZE],
                           uint64_t now_ms);

/* gf_object_use, gf_object_set_use - what a key takes along to another node: its LFU counter, or
 * else its idle milliseconds. Those are whole ticks, and the hits policies add the uses to them. So
 * a node with LRU, also of an older release, and one with hits understand each other. */
uint64_t gf_object_use(const struct gf_keyspace_context *context, const struct gf_object *object,
                       uint64_t now_ms);
void gf_object_set_use(const struct gf_keyspace_context *context, struct gf_object *object,
                       uint64_t use, uint64_t now_ms);

/* gf_object_unused_ms - as gf_object_idle_ms, but also under the policies that count. */
uint64_t gf_object_unused_ms(const struct gf_keyspace_context *context,
                             const struct gf_object *object, uint64_t now_ms);

/* gf_object_coldness_ms - the same, but less for a key that the hits policies know to be used. */
uint64_t gf_object_coldness_ms(const struct gf_keyspace_context *context,
                               const struct gf_object *object, uint64_t now_ms);
