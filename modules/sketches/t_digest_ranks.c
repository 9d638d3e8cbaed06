/* The commands that ask a t-digest about its values. They fold a copy, and so change nothing.
 *
 * A centroid of weight 1 is one exact value. A heavier one spreads half of its weight evenly over
 * the gap to each neighbour. So a digest of few values answers exactly.
 */
#include <math.h>

#include "modules/sketches/call.h"
#include "modules/sketches/t_digest.h"

/* The nodes are the minimum, the centroids and the maximum; the outer two weigh nothing. */
struct curve {
    const struct gf_t_digest *digest;
    struct gf_centroid *sums; /* owned; each weight includes those before it */
    uint32_t count;           /* of centroids */
};

static double mean_of(const struct curve *curve, uint32_t node)
{
    if (node == 0)
        return curve->digest->min;
    return node > curve->count ? curve->digest->max : curve->sums[node - 1].mean;
}

/* The weight up to and with a node. */
static double end_of(const struct curve *curve, uint32_t node)
{
    if (node == 0)
        return 0;
    return (double)(node > curve->count ? curve->digest->weight : curve->sums[node - 1].weight);
}

/* The weight that a node has in the gap on each of its sides. */
static double spread_of(const struct curve *curve, uint32_t node)
{
    double weight = node > 0 ? end_of(curve, node) - end_of(curve, node - 1) : 0;

    return weight > 1 ? weight / 2 : 0;
}

/* How many nodes have a mean or an end below `bound`, or also equal to it. */
static uint32_t nodes_below(const struct curve *curve,
                            double (*measure)(const struct curve *curve, uint32_t node),
                            double bound, bool or_equal)
{
    uint32_t low = 0, high = curve->count + 2;

    while (low < high) {
        uint32_t middle = (low + high) / 2;
        double found = measure(curve, middle);

        if (found < bound || (or_equal && found == bound))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The gap behind a node. The difference of two doubles may need a long double. */
struct gap {
    long double mean, mean_span;
    long double rank, rank_span;
};

static struct gap gap_behind(const struct curve *curve, uint32_t node)
{
    long double mean = mean_of(curve, node);

    return (struct gap){.mean = mean,
                        .mean_span = mean_of(curve, node + 1) - mean,
                        .rank = end_of(curve, node) - spread_of(curve, node),
                        .rank_span = spread_of(curve, node) + spread_of(curve, node + 1)};
}

/* The rank counts from 0, and is below the weight. */
static double value_at(const struct curve *curve, uint64_t rank)
{
    double middle = (double)rank + 0.5;
    uint32_t node = nodes_below(curve, end_of, middle, true);
    struct gap gap;

    if (rank == 0 || rank == curve->digest->weight - 1)
        return rank == 0 ? curve->digest->min : curve->digest->max;
    if (spread_of(curve, node) == 0)
        return mean_of(curve, node);
    gap = gap_behind(curve, node - (middle < end_of(curve, node) - spread_of(curve, node)));
    return (double)(gap.mean + gap.mean_span * (middle - gap.rank) / gap.rank_span);
}

/* How many values are smaller, and half of those that are equal. */
static double weight_below(const struct curve *curve, double value)
{
    uint32_t smaller = nodes_below(curve, mean_of, value, false);
    uint32_t end = nodes_below(curve, mean_of, value, true);
    struct gap gap;

    if (end == 0 || smaller == curve->count + 2)
        return end == 0 ? 0 : (double)curve->digest->weight;
    if (end > smaller)
        return (end_of(curve, smaller - (smaller > 0)) + end_of(curve, end - 1)) / 2;
    gap = gap_behind(curve, smaller - 1);
    return (double)(gap.rank + gap.rank_span * (value - gap.mean) / gap.mean_span);
}

/* The rank of the value that has this fraction of all below it. */
static uint64_t rank_at(const struct gf_t_digest *digest, double fraction)
{
    uint64_t rank = (uint64_t)(fraction * (double)digest->weight);

    return rank < digest->weight ? rank : digest->weight - 1;
}

/* False: no memory, which is answered. */
static bool curve_open(struct gf_exec *x, struct curve *curve)
{
    curve->sums = gf_t_digest_folded(curve->digest, GF_MEMORY_OTHER, &x->pace, &curve->count);
    if (!curve->sums) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return false;
    }
    for (uint32_t i = 1; i < curve->count; i++) {
        curve->sums[i].weight += curve->sums[i - 1].weight;
        gf_exec_pause(x, i % 32 == 0);
    }
    return true;
}

/* NULL if that is answered or postponed. */
static const struct gf_t_digest *next_existing(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    const struct gf_t_digest *digest = gf_sketch_existing(x, &place, &gf_t_digest_kind);

    if (!digest || gf_sketch_is_long(x, 4, (gf_sketch_length(digest) + digest->buffered) / 4))
        return NULL;
    return digest;
}

/* ---- one answer for each word: each reader returns an error, or NULL ------------------------- */

static const char *fraction_read(struct gf_bytes word, double *ret_number)
{
    if (!gf_bytes_parse_double(word, ret_number))
        return "ERR T-Digest: error parsing quantile";
    return *ret_number >= 0 && *ret_number <= 1 ? NULL
                                                : "ERR T-Digest: quantile should be in [0,1]";
}

static const char *cdf_value_read(struct gf_bytes word, double *ret_number)
{
    return gf_bytes_parse_double(word, ret_number) ? NULL : "ERR T-Digest: error parsing cdf";
}

static const char *value_read(struct gf_bytes word, double *ret_number)
{
    return gf_bytes_parse_double(word, ret_number) ? NULL : "ERR T-Digest: error parsing value";
}

static const char *rank_read(struct gf_bytes word, double *ret_number)
{
    int64_t rank;

    if (!gf_bytes_parse_i64(word, &rank))
        return "ERR T-Digest: error parsing rank";
    *ret_number = (double)rank;
    return rank < 0 ? "ERR T-Digest: rank needs to be non negative" : NULL;
}

static double quantile_of(const struct curve *curve, double fraction)
{
    return value_at(curve, rank_at(curve->digest, fraction));
}

static double cdf_of(const struct curve *curve, double value)
{
    return weight_below(curve, value) / (double)curve->digest->weight;
}

static double rank_of(const struct curve *curve, double value)
{
    return value < curve->digest->min ? -1 : weight_below(curve, value);
}

static double revrank_of(const struct curve *curve, double value)
{
    return value > curve->digest->max ? -1
                                      : (double)curve->digest->weight - weight_below(curve, value);
}

static double byrank_of(const struct curve *curve, double rank)
{
    return rank < (double)curve->digest->weight ? value_at(curve, (uint64_t)rank) : INFINITY;
}

static double byrevrank_of(const struct curve *curve, double rank)
{
    uint64_t weight = curve->digest->weight;

    return rank < (double)weight ? value_at(curve, weight - 1 - (uint64_t)rank) : -INFINITY;
}

struct question {
    const char *(*read)(struct gf_bytes word, double *ret_number);
    double (*answer)(const struct curve *curve, double number); /* the digest is not empty */
    bool is_rank;                                               /* the answer is an integer */
};

static void ask(struct gf_exec *x, struct question question)
{
    struct curve curve = {.digest = next_existing(x)};
    double number = 0;

    for (uint32_t i = x->args->index; curve.digest && i < x->args->count; i++) {
        if (!gf_sketch_passes(x, question.read(x->args->words[i], &number)))
            return;
        gf_exec_pause(x, 1);
    }
    if (!curve.digest || !curve_open(x, &curve))
        return;
    gf_reply_array(x->reply, gf_args_left(x->args));
    while (gf_args_left(x->args) > 0) {
        (void)question.read(gf_args_next(x->args), &number);
        if (question.is_rank)
            gf_reply_int(x->reply, curve.count > 0 ? (int64_t)question.answer(&curve, number) : -2);
        else
            gf_reply_double(x->reply, curve.count > 0 ? question.answer(&curve, number) : NAN);
        gf_exec_pause(x, 3);
    }
    gf_free(GF_MEMORY_OTHER, curve.sums);
}

static void quantile(struct gf_exec *x)
{
    ask(x, (struct question){.read = fraction_read, .answer = quantile_of});
}

static void cdf(struct gf_exec *x)
{
    ask(x, (struct question){.read = cdf_value_read, .answer = cdf_of});
}

static void rank(struct gf_exec *x)
{
    ask(x, (struct question){.read = value_read, .answer = rank_of, .is_rank = true});
}

static void revrank(struct gf_exec *x)
{
    ask(x, (struct question){.read = value_read, .answer = revrank_of, .is_rank = true});
}

static void byrank(struct gf_exec *x)
{
    ask(x, (struct question){.read = rank_read, .answer = byrank_of});
}

static void byrevrank(struct gf_exec *x)
{
    ask(x, (struct question){.read = rank_read, .answer = byrevrank_of});
}

/* ---- one answer ------------------------------------------------------------------------------ */

static void min(struct gf_exec *x)
{
    const struct gf_t_digest *digest = gf_sketch_of_word(x, 1, &gf_t_digest_kind);

    if (digest)
        gf_reply_double(x->reply, digest->weight > 0 ? digest->min : NAN);
}

static void max(struct gf_exec *x)
{
    const struct gf_t_digest *digest = gf_sketch_of_word(x, 1, &gf_t_digest_kind);

    if (digest)
        gf_reply_double(x->reply, digest->weight > 0 ? digest->max : NAN);
}

static const char *cuts_read(struct gf_args *args, double *ret_low, double *ret_high)
{
    if (!gf_bytes_parse_double(gf_args_next(args), ret_low))
        return "ERR T-Digest: error parsing low_cut_percentile";
    if (!gf_bytes_parse_double(gf_args_next(args), ret_high))
        return "ERR T-Digest: error parsing high_cut_percentile";
    if (*ret_low < 0 || *ret_low > 1 || *ret_high < 0 || *ret_high > 1)
        return "ERR T-Digest: low_cut_percentile and high_cut_percentile should be in [0,1]";
    if (*ret_low >= *ret_high)
        return "ERR T-Digest: low_cut_percentile should be lower than high_cut_percentile";
    return NULL;
}

/* A value that a cut goes through counts in full. */
static double mean_between(const struct curve *curve, double low, double high, struct gf_pace *pace)
{
    double begin = (double)rank_at(curve->digest, low);
    double end = fmax(begin + 1, ceil(high * (double)curve->digest->weight));
    long double sum = 0;

    for (uint32_t node = 1; node <= curve->count; node++) {
        double weight = fmin(end, end_of(curve, node)) - fmax(begin, end_of(curve, node - 1));

        sum += (long double)mean_of(curve, node) * fmax(weight, 0);
        gf_pace_step(pace, node % 4 == 0);
    }
    return (double)(sum / (end - begin));
}

static void trimmed_mean(struct gf_exec *x)
{
    struct curve curve = {.digest = next_existing(x)};
    double low = 0, high = 0;

    if (!curve.digest || !gf_sketch_passes(x, cuts_read(x->args, &low, &high)) ||
        !curve_open(x, &curve))
        return;
    gf_reply_double(x->reply, curve.count > 0 ? mean_between(&curve, low, high, &x->pace) : NAN);
    gf_free(GF_MEMORY_OTHER, curve.sums);
}

/* clang-format off */
#define ROW GF_SKETCH_ROW("tdigest")
#define ASKS(name, type) GF_SKETCH_READS(GF_SLICED), .arity = -3,                                  \
    .complexity = "O(C + N log C), C = centroids, N = arguments",                                  \
    GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARGS(name, type))
#define KNOWS GF_SKETCH_READS(GF_FAST), .arity = 2, .complexity = "O(1)", GF_ARGS(GF_SKETCH_KEY)

static const struct gf_command commands[] = {
    {
        .name = "TDIGEST.QUANTILE", .run = quantile, ROW, ASKS("quantile", DOUBLE),
        .summary = "The values of a t-digest that have these fractions of all below them.",
    },
    {
        .name = "TDIGEST.CDF", .run = cdf, ROW, ASKS("value", DOUBLE),
        .summary = "The fractions of a t-digest that are below these values.",
    },
    {
        .name = "TDIGEST.RANK", .run = rank, ROW, ASKS("value", DOUBLE),
        .summary = "How many values of a t-digest are below each of these.",
    },
    {
        .name = "TDIGEST.REVRANK", .run = revrank, ROW, ASKS("value", DOUBLE),
        .summary = "How many values of a t-digest are above each of these.",
    },
    {
        .name = "TDIGEST.BYRANK", .run = byrank, ROW, ASKS("rank", INTEGER),
        .summary = "The values of a t-digest at these ranks; 0 is the smallest.",
    },
    {
        .name = "TDIGEST.BYREVRANK", .run = byrevrank, ROW, ASKS("reverse-rank", INTEGER),
        .summary = "The values of a t-digest at these ranks; 0 is the largest.",
    },
    {
        .name = "TDIGEST.MIN", .run = min, ROW, KNOWS,
        .summary = "The smallest value of a t-digest.",
    },
    {
        .name = "TDIGEST.MAX", .run = max, ROW, KNOWS,
        .summary = "The largest value of a t-digest.",
    },
    {
        .name = "TDIGEST.TRIMMED_MEAN", .run = trimmed_mean, .arity = 4, ROW,
        GF_SKETCH_READS(GF_SLICED), .complexity = "O(C), C = centroids",
        .summary = "The mean of the values of a t-digest between two quantiles.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARG("low-cut-quantile", DOUBLE),
                GF_SKETCH_ARG("high-cut-quantile", DOUBLE)),
    },
};
/* clang-format on */

const struct gf_module gf_t_digest_ranks_module = {
    .abi = GF_MODULE_ABI,
    .name = "t_digest_ranks",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
