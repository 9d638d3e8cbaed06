/* What the files of streams share: ids and options as clients write them, and how a stream is found
 * and answered.
 *
 *   streams.c           the type
 *   streams_args.c      ids, intervals, trimming options
 *   streams_write.c     XADD XTRIM XDEL XSETID
 *   streams_delete.c    XDELEX XACKDEL
 *   streams_idmp.c      XCFGSET XIDMPRECORD
 *   streams_range.c     XLEN XRANGE XREVRANGE
 *   streams_read.c      XREAD XREADGROUP
 *   streams_pending.c   XACK XPENDING
 *   streams_claim.c     XCLAIM XAUTOCLAIM
 *   streams_nack.c      XNACK
 *   streams_groups.c    XGROUP
 *   streams_info.c      XINFO
 *
 *   stream.h            the structure under them
 */
#pragma once

#include "core/assert.h"
#include "core/bytes.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/object.h"
#include "modules/module.h"
#include "modules/place.h"
#include "modules/streams/stream.h"
#include "modules/streams/stream_group.h"

#define GF_STREAMS_ENTRY_STEPS 4u /* of gf_exec_pause: an id, and some fields with their values */

/* GF_STREAMS_COUNT - that option in a row's arguments. */
#define GF_STREAMS_COUNT                                                                           \
    {                                                                                              \
        .name = "count", .type = GF_ARG_INTEGER, .token = "COUNT", .flags = GF_ARG_OPTIONAL        \
    }

/* clang-format off */
#define GF_STREAMS_REFS                                                                            \
    {.name = "condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,                          \
     GF_ARGS({.name = "keepref", .type = GF_ARG_TOKEN, .token = "KEEPREF"},                        \
             {.name = "delref", .type = GF_ARG_TOKEN, .token = "DELREF"},                          \
             {.name = "acked", .type = GF_ARG_TOKEN, .token = "ACKED"})}

#define GF_STREAMS_IDS                                                                             \
    {.name = "ids", .type = GF_ARG_BLOCK, .token = "IDS",                                          \
     GF_ARGS({.name = "numids", .type = GF_ARG_INTEGER},                                           \
             {.name = "id", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE})}
/* clang-format on */

/* gf_streams_of - the stream of an object, or NULL for NULL. False when it holds another type: the
 * error is answered. */
static inline bool gf_streams_of(struct gf_exec *x, const struct gf_object *object,
                                 struct gf_stream **ret_stream)
{
    if (object && GF_UNLIKELY(gf_object_type(object) != GF_TYPE_STREAM)) {
        gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
        return false;
    }
    *ret_stream = object ? gf_object_pointer(object) : NULL;
    return true;
}

/* gf_streams_find - the stream at a place, NULL when there is no such key. False: as above. */
static inline bool gf_streams_find(struct gf_exec *x, const struct gf_place *place,
                                   struct gf_stream **ret_stream)
{
    return gf_streams_of(x, gf_place_find(x, place), ret_stream);
}

/* gf_streams_place - the command's only key. */
static inline struct gf_place gf_streams_place(struct gf_exec *x)
{
    x->args->index = (uint32_t)x->command->key_first;
    return gf_place_next(x);
}

/* gf_streams_grew - there is an entry more at `place`, or a stream that was not there.
 * gf_streams_changed - something else is not what it was. */
static inline void gf_streams_grew(struct gf_exec *x, const struct gf_place *place,
                                   const char *event)
{
    gf_exec_changed(x, x->db, place->key, GF_EVENT_STREAM, event);
}
static inline void gf_streams_changed(struct gf_exec *x, const struct gf_place *place,
                                      const char *event)
{
    gf_exec_changed(x, x->db, place->key, GF_EVENT_STREAM | GF_EVENT_BARREN, event);
}

/* gf_streams_add - an empty stream under a key that does not exist. */
struct gf_stream *gf_streams_add(struct gf_exec *x, const struct gf_place *place);

/* gf_streams_find_group - a group that must exist, or NULL: the error is answered then. */
struct gf_stream_group *gf_streams_find_group(struct gf_exec *x, struct gf_bytes key,
                                              const struct gf_stream *stream, struct gf_bytes name);

/* gf_streams_consumer - the consumer with this name, made when there is none; it is seen now. NULL
 * when there is no memory: the error is answered then. */
struct gf_stream_consumer *gf_streams_consumer(struct gf_exec *x, const struct gf_place *place,
                                               struct gf_stream_group *group, struct gf_bytes name);

/* Ids as clients write them; the readers remember an error in `args` (protocol/args.h). */

/* gf_streams_parse_id - "ms-seq" or "ms", whose seq is `seq` then. False when it is none. */
bool gf_streams_parse_id(struct gf_bytes text, uint64_t seq, struct gf_id *ret_id);

/* gf_streams_next_id - the next word as an id; a missing seq is 0. */
struct gf_id gf_streams_next_id(struct gf_args *args);
/* gf_streams_check_ids - all words that are left of `ids` are ids; false when the error is
 * answered. May pause. */
bool gf_streams_check_ids(struct gf_exec *x, struct gf_args ids);

/* gf_streams_next_ids - what follows IDS: a count, and so many words, which are returned. */
struct gf_args gf_streams_next_ids(struct gf_args *args, enum gf_message_id bad_count,
                                   enum gf_message_id too_few);

/* gf_streams_next_refs - reads KEEPREF, DELREF or ACKED, unless one of them was read before. */
bool gf_streams_next_refs(struct gf_args *args, enum gf_stream_refs *refs);

/* gf_streams_next_start, gf_streams_next_end - the next word as the lowest or highest id of an
 * interval: an id, "-", "+", or "(" and an id that is not included. */
struct gf_id gf_streams_next_start(struct gf_args *args);
struct gf_id gf_streams_next_end(struct gf_args *args);

/* gf_streams_next_count - a COUNT: negative is 0. */
static inline uint64_t gf_streams_next_count(struct gf_args *args)
{
    int64_t count = gf_args_next_i64(args);

    return count > 0 ? (uint64_t)count : 0;
}

/* Options of XADD and XTRIM. */
struct gf_streams_trim_options {
    struct gf_stream_trim trim;
    bool limited; /* LIMIT was given */
};

/* gf_streams_next_trim - reads an option of trimming if the next word is one; false: it is
 * not, or the words are broken. */
bool gf_streams_next_trim(struct gf_args *args, struct gf_streams_trim_options *options);

/* gf_streams_finish_trim - what the options mean together; an error is remembered in `args`. */
void gf_streams_finish_trim(struct gf_args *args, const struct gf_limits *limits,
                            struct gf_streams_trim_options *options);

/* Answers. */

void gf_streams_reply_id(struct gf_reply *reply, struct gf_id id);
/* gf_streams_reply_entry - id, and fields and values. */
void gf_streams_reply_entry(struct gf_reply *reply, struct gf_stream_entry *entry);
/* gf_streams_reply_fields - only the fields and values. */
void gf_streams_reply_fields(struct gf_reply *reply, struct gf_stream_entry *entry);

/* gf_streams_entry_size - bytes that gf_streams_reply_entry answers. NULL: an entry that is gone.
 * gf_streams_line_size - bytes of an integer in an answer, or of an aggregate's header. */
size_t gf_streams_entry_size(struct gf_id id, const struct gf_stream_entry *entry);
size_t gf_streams_line_size(int64_t number);

/* MAXCOUNT and MAXSIZE of XREAD and XREADGROUP: what is left of them. Both begin
 * at UINT64_MAX. An entry is answered while neither is 0, so the last one may pass MAXSIZE. */
struct gf_stream_caps {
    uint64_t count;
    uint64_t size; /* bytes of entries */
};

static inline bool gf_stream_caps_are_spent(const struct gf_stream_caps *caps)
{
    return caps->count == 0 || caps->size == 0;
}

static inline void gf_stream_caps_spend(struct gf_stream_caps *caps, uint64_t count, uint64_t size)
{
    caps->count -= count < caps->count ? count : caps->count;
    if (caps->size != UINT64_MAX)
        caps->size -= size < caps->size ? size : caps->size;
}

/* gf_streams_read_has_caps - these words of XREAD or XREADGROUP have one of the two options. */
bool gf_streams_read_has_caps(const struct gf_bytes *words, uint32_t count);
