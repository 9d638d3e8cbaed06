/* The type of t-digests, and the commands that change one or tell its size. */
#include <math.h>

#include "modules/sketches/call.h"
#include "modules/sketches/t_digest.h"

#define COMPRESSION 100 /* unless the client chooses */
#define FIRST_SOURCE 3  /* word of TDIGEST.MERGE */
#define WRONG_KEYWORD "ERR T-Digest: wrong keyword"
#define OVERFLOW "ERR T-Digest: overflow detected"

/* Returns an error, or NULL. */
static const char *compression_read(struct gf_args *args, uint64_t *ret_compression)
{
    int64_t compression;

    if (!gf_args_skip_if(args, "COMPRESSION"))
        return WRONG_KEYWORD;
    if (!gf_bytes_parse_i64(gf_args_next(args), &compression))
        return "ERR T-Digest: error parsing compression parameter";
    if (compression < 1)
        return "ERR T-Digest: compression parameter needs to be a positive integer";
    if (compression > GF_T_DIGEST_COMPRESSION_MAX)
        return "ERR T-Digest: compression parameter must not exceed 100000";
    *ret_compression = (uint64_t)compression;
    return NULL;
}

static void create(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    uint64_t compression = COMPRESSION;
    uint32_t left = gf_args_left(x->args);

    if (left != 0 && left != 2)
        gf_sketch_wrong_arity(x, "tdigest.create");
    else if (gf_sketch_passes(x, left > 0 ? compression_read(x->args, &compression) : NULL) &&
             gf_sketch_may_create(x, &place, &gf_t_digest_kind, 0) &&
             gf_sketch_store(x, &place, gf_t_digest_create((uint32_t)compression)))
        gf_reply_ok(x->reply);
}

static void reset(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    const struct gf_t_digest *digest = gf_sketch_existing(x, &place, &gf_t_digest_kind);

    if (digest && gf_sketch_store(x, &place, gf_t_digest_create(digest->compression)))
        gf_reply_ok(x->reply);
}

/* ---- TDIGEST.ADD ----------------------------------------------------------------------------- */

static const char *values_check(struct gf_exec *x, const struct gf_t_digest *digest)
{
    for (uint32_t i = x->args->index; i < x->args->count; i++) {
        double value;

        if (!gf_bytes_parse_double(x->args->words[i], &value) || isnan(value))
            return "ERR T-Digest: error parsing val parameter";
        if (!isfinite(value))
            return "ERR T-Digest: val parameter needs to be a finite number";
        gf_exec_pause(x, 1);
    }
    return gf_args_left(x->args) > GF_T_DIGEST_WEIGHT_MAX - digest->weight ? OVERFLOW : NULL;
}

/* False: no memory. Nothing has changed then, if the values had room in the buffer. */
static bool values_add(struct gf_exec *x, struct gf_t_digest *digest)
{
    while (gf_args_left(x->args) > 0) {
        uint32_t count = gf_args_left(x->args);

        if (gf_t_digest_room(digest) == 0 && !gf_t_digest_fold(digest, &x->pace))
            return false;
        count = count < gf_t_digest_room(digest) ? count : gf_t_digest_room(digest);
        if (!gf_t_digest_reserve(digest, count))
            return false;
        for (; count > 0; count--) {
            gf_t_digest_add(digest, gf_args_next_double(x->args));
            gf_exec_pause(x, 2);
        }
    }
    return true;
}

/* Folds happen to a copy, so that a lack of memory changes nothing. */
static bool values_fold(struct gf_exec *x, struct gf_t_digest *digest)
{
    struct gf_t_digest *copy = gf_sketch_copy(digest, &x->pace);

    if (!copy || !values_add(x, copy)) {
        gf_sketch_destroy(copy);
        return false;
    }
    gf_t_digest_take(digest, copy);
    return true;
}

static void add(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_t_digest *digest = gf_sketch_existing(x, &place, &gf_t_digest_kind);
    bool folds = digest && gf_args_left(x->args) > gf_t_digest_room(digest);

    if (!digest || gf_sketch_is_long(x, 3, folds ? digest->sketch.entries_count : 0) ||
        !gf_sketch_passes(x, values_check(x, digest)))
        return;
    if (!(folds ? values_fold : values_add)(x, digest)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, NULL);
    gf_reply_ok(x->reply);
}

/* ---- TDIGEST.MERGE --------------------------------------------------------------------------- */

struct merge {
    const struct gf_t_digest *kept; /* of the destination; or NULL */
    uint64_t count;                 /* of sources */
    uint64_t compression;           /* 0: not given */
    bool overrides;
};

/* Returns an error, or NULL. */
static const char *merge_read(struct gf_args *args, struct merge *merge)
{
    const char *error = NULL;
    int64_t count;

    if (!gf_bytes_parse_i64(gf_args_next(args), &count))
        return "ERR T-Digest: error parsing numkeys";
    if (count < 1)
        return "ERR T-Digest: numkeys needs to be a positive integer";
    if (count > gf_args_left(args))
        return "ERR wrong number of arguments for 'tdigest.merge' command";
    merge->count = (uint64_t)count;
    args->index += (uint32_t)count;
    while (!error && gf_args_left(args) > 0) {
        if (gf_args_skip_if(args, "OVERRIDE"))
            merge->overrides = true;
        else
            error = compression_read(args, &merge->compression);
    }
    return error;
}

/* Also settles the compression. Returns false if that is answered or postponed. */
static bool sources_check(struct gf_exec *x, struct merge *merge)
{
    uint64_t weight = merge->kept ? merge->kept->weight : 0;
    uint64_t nodes = merge->kept ? gf_sketch_length(merge->kept) + merge->kept->buffered : 0;
    uint32_t highest = 0;

    if (gf_exec_is_long(x, merge->count))
        return false;
    for (uint32_t word = FIRST_SOURCE; word < FIRST_SOURCE + merge->count; word++) {
        const struct gf_t_digest *source = gf_sketch_of_word(x, word, &gf_t_digest_kind);

        if (!source)
            return false;
        weight += source->weight;
        if (weight > GF_T_DIGEST_WEIGHT_MAX)
            return gf_sketch_passes(x, OVERFLOW);
        nodes += gf_sketch_length(source) + source->buffered;
        highest = source->compression > highest ? source->compression : highest;
        gf_exec_pause(x, 1);
    }
    if (merge->compression == 0)
        merge->compression = merge->kept ? merge->kept->compression : highest;
    return !gf_exec_is_long(x, nodes < UINT32_MAX ? nodes * merge->count : nodes);
}

/* NULL: no memory. */
static struct gf_t_digest *sources_merge(struct gf_exec *x, const struct merge *merge)
{
    struct gf_t_digest *sum = gf_t_digest_create((uint32_t)merge->compression);
    bool has_memory = !merge->kept || gf_t_digest_merge(sum, merge->kept, &x->pace);

    for (uint32_t word = FIRST_SOURCE; has_memory && word < FIRST_SOURCE + merge->count; word++) {
        gf_exec_pause(x, 1);
        has_memory =
            gf_t_digest_merge(sum, gf_sketch_of_word(x, word, &gf_t_digest_kind), &x->pace);
    }
    if (has_memory)
        return sum;
    gf_sketch_destroy(sum);
    return NULL;
}

static void merge_run(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct merge merge = {0};
    void *old;

    if (!gf_sketch_passes(x, merge_read(x->args, &merge)) ||
        !gf_sketch_find(x, &place, &gf_t_digest_kind, &old))
        return;
    merge.kept = merge.overrides ? NULL : old;
    if (sources_check(x, &merge))
        gf_sketch_store_merged(x, &place, sources_merge(x, &merge));
}

/* ---- TDIGEST.INFO ---------------------------------------------------------------------------- */

/* The capacity is what Redis would report. The memory leaves out spare room, so copies agree. */
static void info_reply(struct gf_reply *reply, const struct gf_t_digest *digest)
{
    uint64_t centroids = digest->sketch.entries_count;
    const struct gf_sketch_fact facts[] = {
        {"Compression", digest->compression},
        {"Capacity", 6 * digest->compression + 10},
        {"Merged nodes", centroids},
        {"Unmerged nodes", digest->buffered},
        {"Merged weight", digest->weight - digest->buffered},
        {"Unmerged weight", digest->buffered},
        {"Observations", digest->weight},
        {"Total compressions", digest->folds},
        {"Memory usage", sizeof(*digest) + centroids * sizeof(struct gf_centroid) +
                             digest->buffered * sizeof(double)},
    };

    gf_reply_map(reply, GF_COUNT(facts));
    gf_sketch_reply_facts(reply, facts, GF_COUNT(facts));
}

static void info(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    const struct gf_t_digest *digest = gf_sketch_existing(x, &place, &gf_t_digest_kind);

    if (digest)
        info_reply(x->reply, digest);
}

/* clang-format off */
#define ROW GF_SKETCH_ROW("tdigest")
#define COMPRESSION_ARG GF_SKETCH_OPTION("compression", INTEGER, "COMPRESSION")

static const struct gf_command commands[] = {
    {
        .name = "TDIGEST.CREATE", .run = create, .arity = -2, ROW, GF_SKETCH_CREATES(GF_FAST),
        .complexity = "O(1)", .summary = "Makes an empty t-digest.",
        GF_ARGS(GF_SKETCH_KEY, COMPRESSION_ARG),
    },
    {
        .name = "TDIGEST.RESET", .run = reset, .arity = 2, ROW, GF_SKETCH_WRITES(GF_FAST),
        .complexity = "O(1)", .summary = "Empties a t-digest.",
        GF_ARGS(GF_SKETCH_KEY),
    },
    {
        .name = "TDIGEST.ADD", .run = add, .arity = -3, ROW, GF_SKETCH_WRITES(GF_GROWS | GF_SLICED),
        .complexity = "O(N), N = values", .summary = "Adds values to a t-digest.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARGS("value", DOUBLE)),
    },
    {
        .name = "TDIGEST.MERGE", .run = merge_run, ROW, GF_SKETCH_MERGES,
        .complexity = "O(N), N = centroids of all digests",
        .summary = "Adds the values of t-digests to another.",
        GF_ARGS(GF_SKETCH_ARG("destination", KEY), GF_SKETCH_ARG("numkeys", INTEGER),
                GF_SKETCH_ARGS("source", KEY), COMPRESSION_ARG,
                GF_SKETCH_OPTION("override", TOKEN, "OVERRIDE")),
    },
    {
        .name = "TDIGEST.INFO", .run = info, .arity = 2, ROW, GF_SKETCH_READS(GF_FAST),
        .complexity = "O(1)", .summary = "The compression, weight and size of a t-digest.",
        GF_ARGS(GF_SKETCH_KEY),
    },
};
/* clang-format on */

GF_SKETCH_TYPE(gf_t_digest_kind, GF_TYPE_T_DIGEST, "TDIS-TYPE");

const struct gf_module gf_t_digest_module = {
    .abi = GF_MODULE_ABI,
    .name = "t_digest",
    .type = &sketch_type,
    .commands = commands,
    .commands_count = GF_COUNT(commands),
    .pieces = &sketch_pieces,
};
