/* A long list of lines, in blocks of a few kilobytes: the value of `user` or `search-indexes`.
 *
 * A rope never changes, and any thread may hold and release it. An edit makes a new rope, which
 * shares all untouched blocks with the old one. So an edit copies one block and the table of the
 * blocks, and rope_diff.h finds it again without reading the others.
 *
 * A block has whole lines, and a Bloom filter of their names.
 */
#pragma once

#include <stdatomic.h>

#include "core/buf.h"
#include "core/pace.h"

enum gf_rope_syntax {
    GF_ROPE_USERS,       /* users/table.h */
    GF_ROPE_DEFINITIONS, /* definition.h */
    GF_ROPE_BYTES,       /* it has no lines, and is not cut */
};

struct gf_rope_piece {
    struct gf_rope_block *block; /* held */
    struct gf_bytes bytes;       /* of the block; not empty */
    size_t offset;
};

struct gf_rope {
    _Atomic uint32_t holders_count;
    enum gf_rope_syntax syntax;
    size_t size;
    uint64_t digest;      /* the sum of the lines' hashes; the same on all nodes */
    _Atomic(char *) flat; /* of gf_rope_flatten; or NULL; owned */
    char initial[2];      /* the first byte, as a string */
    uint32_t pieces_count;
    struct gf_rope_piece pieces[];
};

struct gf_rope_range {
    size_t offset;
    size_t size;
};

struct gf_rope_line {
    struct gf_bytes text;       /* without its end; borrowed from the rope */
    struct gf_rope_range range; /* with its end, which only the last line may lack */
};

/* gf_rope_create - an empty one, which the caller holds. */
struct gf_rope *gf_rope_create(enum gf_rope_syntax syntax);
struct gf_rope *gf_rope_acquire(struct gf_rope *rope);
void gf_rope_release(struct gf_rope *rope); /* NULL is fine */

/* ---- edits: each exchanges the caller's hold of `*rope` for one of the new rope -------------- */

/* gf_rope_replace - `pace` may be NULL. */
void gf_rope_replace(struct gf_rope **rope, struct gf_rope_range range, struct gf_bytes text,
                     struct gf_pace *pace);

/* gf_rope_append - adds lines. It first ends a last line that has no end. */
void gf_rope_append(struct gf_rope **rope, struct gf_bytes lines);

/* gf_rope_assign - replaces all. It keeps the blocks with which `text` begins and ends. */
void gf_rope_assign(struct gf_rope **rope, struct gf_bytes text);

/* ---- reading --------------------------------------------------------------------------------- */

/* gf_rope_piece_at, gf_rope_line_at - the one that has this byte. */
const struct gf_rope_piece *gf_rope_piece_at(const struct gf_rope *rope, size_t offset);
struct gf_rope_line gf_rope_line_at(const struct gf_rope *rope, size_t offset);

/* gf_rope_find - the next line behind `line` that has `name` as this word.
 *
 * word       from 0. Of users it is 0. Of definitions it is 1 or 2, and `name` is decoded.
 * line       zeroed at first; unchanged if there is no further one
 */
bool gf_rope_find(const struct gf_rope *rope, uint32_t word, struct gf_bytes name,
                  struct gf_rope_line *line);

/* gf_rope_copy - appends to `out`. */
void gf_rope_copy(const struct gf_rope *rope, struct gf_rope_range range, struct gf_buf *out);

/* gf_rope_flatten - the whole text, with a zero byte behind it; borrowed. The first call copies all
 * blocks, so it is not for work that each change causes. */
struct gf_bytes gf_rope_flatten(struct gf_rope *rope);
