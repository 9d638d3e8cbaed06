/* See t_digest.h. */
#include "modules/sketches/t_digest.h"

#include <math.h>
#include <string.h>

#include "core/assert.h"

#define BUFFER_MAX 1024u      /* a new value moves the larger ones */
#define TAIL_SHARE 40.0       /* over the compression: of all that lies beyond it, for a centroid */
#define CENTROIDS_MAX 4000000 /* of a loaded digest; the highest compression makes fewer */
#define STEP_CENTROIDS 4u     /* are folded in about one step of the pace */

struct gf_t_digest *gf_t_digest_create(uint32_t compression)
{
    struct gf_t_digest *digest = gf_sketch_create(&gf_t_digest_kind);

    digest->compression = compression;
    return digest;
}

/* ---- the buffer ------------------------------------------------------------------------------ */

/* About as many as there are centroids, so a fold costs each value a constant. */
static uint32_t buffer_max(const struct gf_t_digest *digest)
{
    uint32_t count = 2 * digest->compression + 10;

    return count < BUFFER_MAX ? count : BUFFER_MAX;
}

uint32_t gf_t_digest_room(const struct gf_t_digest *digest)
{
    return buffer_max(digest) - digest->buffered;
}

bool gf_t_digest_reserve(struct gf_t_digest *digest, uint32_t count)
{
    uint32_t needed = digest->buffered + count, capacity = needed + needed / 4;
    double *buffer;

    GF_ASSERT(count <= gf_t_digest_room(digest));
    if (needed <= digest->buffer_capacity)
        return true;
    capacity = capacity < buffer_max(digest) ? capacity : buffer_max(digest);
    buffer = gf_realloc_try(GF_MEMORY_DATA, digest->buffer, capacity * sizeof(*buffer));
    if (!buffer)
        return false;
    digest->buffer = buffer;
    digest->buffer_capacity = (uint16_t)capacity;
    return true;
}

static void range_widen(struct gf_t_digest *digest, double min, double max)
{
    if (digest->weight == 0 || min < digest->min)
        digest->min = min;
    if (digest->weight == 0 || max > digest->max)
        digest->max = max;
}

void gf_t_digest_add(struct gf_t_digest *digest, double value)
{
    uint32_t low = 0, high = digest->buffered;

    GF_ASSERT(digest->buffered < digest->buffer_capacity);
    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (digest->buffer[middle] <= value)
            low = middle + 1;
        else
            high = middle;
    }
    memmove(digest->buffer + low + 1, digest->buffer + low,
            (digest->buffered++ - low) * sizeof(value));
    digest->buffer[low] = value;
    range_widen(digest, value, value);
    digest->weight++;
}

/* ---- folding --------------------------------------------------------------------------------- */

/* What is left of a digest, in the order of the means. */
struct run {
    const struct gf_t_digest *digest;
    uint32_t centroid, value;
};

static uint32_t run_left(const struct run *run)
{
    return run->digest->sketch.entries_count - run->centroid + run->digest->buffered - run->value;
}

static bool run_is_at_value(const struct run *run)
{
    const struct gf_t_digest *digest = run->digest;

    return run->centroid == digest->sketch.entries_count ||
           (run->value < digest->buffered &&
            digest->buffer[run->value] < digest->centroids[run->centroid].mean);
}

static struct gf_centroid run_peek(const struct run *run)
{
    return run_is_at_value(run) ? (struct gf_centroid){run->digest->buffer[run->value], 1}
                                : run->digest->centroids[run->centroid];
}

static struct gf_centroid runs_pop(struct run runs[2])
{
    struct run *run =
        &runs[run_left(&runs[0]) == 0 ||
              (run_left(&runs[1]) > 0 && run_peek(&runs[1]).mean < run_peek(&runs[0]).mean)];
    struct gf_centroid next = run_peek(run);

    ++*(run_is_at_value(run) ? &run->value : &run->centroid);
    return next;
}

/* Whether one centroid may have this weight, with so much before and after it. The first bound is
 * that of the paper's scale function k1, by its derivative. The second keeps the far tails fine. */
static bool may_weigh(double compression, double weight, double before, double after)
{
    double scaled = weight * compression;

    return scaled * scaled <= M_PI * M_PI * before * after &&
           scaled <= TAIL_SHARE * (before < after ? before : after);
}

/* The difference of the means could overflow, and rounding must not leave their range. */
static struct gf_centroid centroids_join(struct gf_centroid low, struct gf_centroid high)
{
    uint64_t weight = low.weight + high.weight;
    double share = (double)high.weight / (double)weight;
    double mean = low.mean * (1 - share) + high.mean * share;

    mean = mean < low.mean ? low.mean : mean > high.mean ? high.mean : mean;
    return (struct gf_centroid){mean, weight};
}

/* Of both digests, at the compression of the first. */
static struct gf_centroid *folded(struct run runs[2], enum gf_memory_kind kind,
                                  struct gf_pace *pace, uint32_t *ret_count)
{
    uint32_t left = run_left(&runs[0]) + run_left(&runs[1]), count = 0;
    uint64_t total = runs[0].digest->weight + runs[1].digest->weight, passed = 0;
    struct gf_centroid *all = gf_alloc_try(kind, (left + 1) * sizeof(*all));

    for (; all && left > 0; left--) {
        struct gf_centroid next = runs_pop(runs);
        uint64_t joined = next.weight + (count > 0 ? all[count - 1].weight : 0);

        passed += next.weight;
        if (count > 0 && may_weigh(runs[0].digest->compression, (double)joined,
                                   (double)(passed - joined), (double)(total - passed)))
            all[count - 1] = centroids_join(all[count - 1], next);
        else
            all[count++] = next;
        gf_pace_step(pace, left % STEP_CENTROIDS == 0);
    }
    *ret_count = count;
    return all;
}

static const struct gf_t_digest empty;

struct gf_centroid *gf_t_digest_folded(const struct gf_t_digest *digest, enum gf_memory_kind kind,
                                       struct gf_pace *pace, uint32_t *ret_count)
{
    return folded((struct run[]){{.digest = digest}, {.digest = &empty}}, kind, pace, ret_count);
}

/* The allocator would keep a block that shrinks by less than half. */
static struct gf_centroid *centroids_shrink(struct gf_centroid *all, uint32_t count,
                                            struct gf_pace *pace)
{
    struct gf_bytes bytes = {(const char *)all, count * sizeof(*all)};
    struct gf_centroid *fitting = gf_alloc_try(GF_MEMORY_DATA, bytes.size);

    if (!fitting)
        return all;
    gf_pace_copy(pace, (char *)fitting, bytes);
    gf_free(GF_MEMORY_DATA, all);
    return fitting;
}

bool gf_t_digest_merge(struct gf_t_digest *digest, const struct gf_t_digest *source,
                       struct gf_pace *pace)
{
    uint32_t count;
    struct gf_centroid *all = folded((struct run[]){{.digest = digest}, {.digest = source}},
                                     GF_MEMORY_DATA, pace, &count);

    if (!all)
        return false;
    gf_free(GF_MEMORY_DATA, digest->centroids);
    digest->centroids = centroids_shrink(all, count, pace);
    digest->sketch.entries_count = count;
    digest->buffered = 0;
    if (source->weight > 0)
        range_widen(digest, source->min, source->max);
    digest->weight += source->weight;
    digest->folds++;
    return true;
}

bool gf_t_digest_fold(struct gf_t_digest *digest, struct gf_pace *pace)
{
    return gf_t_digest_merge(digest, &empty, pace);
}

void gf_t_digest_take(struct gf_t_digest *digest, struct gf_t_digest *other)
{
    struct gf_t_digest old = *digest;

    *digest = *other;
    digest->sketch.tap = old.sketch.tap;
    *other = old;
    gf_sketch_destroy(other);
    gf_sketch_tell_entries(&digest->sketch, sizeof(struct gf_centroid));
}

/* ---- the kind -------------------------------------------------------------------------------- */

static void entry_save(const struct gf_sketch *sketch, uint32_t index, struct gf_saver *saver)
{
    const struct gf_centroid *centroid = &((const struct gf_t_digest *)sketch)->centroids[index];

    gf_save_double(saver, centroid->mean);
    gf_save_u64(saver, centroid->weight);
}

static bool entry_load(struct gf_sketch *draft, uint32_t index, struct gf_loader *loader)
{
    struct gf_t_digest *digest = (struct gf_t_digest *)draft;
    struct gf_centroid *all = index < CENTROIDS_MAX
                                  ? gf_sketch_grow(digest->centroids, (index + 1) * sizeof(*all))
                                  : NULL;

    if (!all)
        return false;
    digest->centroids = all;
    all[index].mean = gf_load_double(loader);
    all[index].weight = gf_load_u64(loader);
    draft->entries_count += index == draft->entries_count;
    return true;
}

static void rest_save(const struct gf_sketch *sketch, struct gf_saver *saver)
{
    const struct gf_t_digest *digest = (const struct gf_t_digest *)sketch;

    gf_save_u64(saver, sketch->entries_count);
    gf_save_u64(saver, digest->compression);
    gf_save_u64(saver, digest->folds);
    gf_save_double(saver, digest->min);
    gf_save_double(saver, digest->max);
    gf_save_u64(saver, digest->buffered);
    for (uint32_t i = 0; i < digest->buffered; i++)
        gf_save_double(saver, digest->buffer[i]);
}

/* Sums up the weight, too. */
static bool contents_are_valid(struct gf_t_digest *digest, struct gf_pace *pace)
{
    struct run runs[] = {{.digest = digest}, {.digest = &empty}};
    double last = digest->min;

    while (run_left(&runs[0]) > 0) {
        struct gf_centroid next = runs_pop(runs);

        if (!(next.mean >= last) || next.weight == 0 ||
            next.weight > GF_T_DIGEST_WEIGHT_MAX - digest->weight)
            return false;
        last = next.mean;
        digest->weight += next.weight;
        gf_pace_step(pace, 1);
    }
    return isfinite(digest->min) && isfinite(digest->max) && last <= digest->max;
}

/* A draft may have more centroids than the digest, if a fold has come between its pieces. */
static bool rest_load(struct gf_sketch *draft, struct gf_loader *loader)
{
    struct gf_t_digest *digest = (struct gf_t_digest *)draft;
    uint64_t count = gf_load_u64(loader), compression = gf_load_u64(loader), buffered;

    if (draft->tables_count > 0 || count > draft->entries_count || compression == 0 ||
        compression > GF_T_DIGEST_COMPRESSION_MAX)
        return false;
    draft->entries_count = (uint32_t)count;
    digest->compression = (uint32_t)compression;
    digest->folds = gf_load_u64(loader) & INT64_MAX;
    digest->min = gf_load_double(loader);
    digest->max = gf_load_double(loader);
    buffered = gf_load_u64(loader);
    if (buffered > gf_t_digest_room(digest) || !gf_t_digest_reserve(digest, (uint32_t)buffered))
        return false;
    while (digest->buffered < buffered)
        digest->buffer[digest->buffered++] = gf_load_double(loader);
    return contents_are_valid(digest, loader->pace);
}

static size_t entries_memory(const struct gf_sketch *sketch)
{
    const struct gf_t_digest *digest = (const struct gf_t_digest *)sketch;

    return sketch->entries_count * sizeof(*digest->centroids) +
           digest->buffer_capacity * sizeof(*digest->buffer);
}

static bool entries_free(struct gf_sketch *sketch, uint64_t budget)
{
    struct gf_t_digest *digest = (struct gf_t_digest *)sketch;

    (void)budget;
    gf_free(GF_MEMORY_DATA, digest->centroids);
    gf_free(GF_MEMORY_DATA, digest->buffer);
    return true;
}

const struct gf_sketch_kind gf_t_digest_kind = {
    .type_id = GF_TYPE_T_DIGEST,
    .size = sizeof(struct gf_t_digest),
    .missing = "ERR T-Digest: key does not exist",
    .busy = "ERR T-Digest: key already exists",
    .save_rest = rest_save,
    .load_rest = rest_load,
    .save_entry = entry_save,
    .load_entry = entry_load,
    .entries_memory = entries_memory,
    .free_entries = entries_free,
};
