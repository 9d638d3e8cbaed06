/* See codec.h. Integers wrap around, so any bits unpack to something. */
#include "modules/series/codec.h"

#include <math.h>

#include "core/assert.h"

#define GROUP_COUNT 32u
#define WIDTH_BITS 7u /* of a number from 0 to 64 */
#define EXPONENT_BITS 4u
#define EXPONENT_MAX 15u
#define SCALED_MAX 0x1p62
#define NEAR_DISTANCE 8u /* in zigzag form: what a few roundings leave */
#define MISS_BITS 70u    /* about the cost of a value that needs more digits */
#define PROBES_MIN 6u

static const double powers[EXPONENT_MAX + 1] = {1e0, 1e1, 1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                                1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};

static uint32_t width_of(uint64_t number)
{
    return number ? 64 - (uint32_t)__builtin_clzll(number) : 0;
}

static uint64_t low_bits(uint64_t number, uint32_t count)
{
    return count < 64 ? number & ((UINT64_C(1) << count) - 1) : number;
}

static uint64_t zigzag(uint64_t number)
{
    return number << 1 ^ -(number >> 63);
}

static uint64_t unzigzag(uint64_t number)
{
    return number >> 1 ^ -(number & 1);
}

static uint64_t bits_of(double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof(bits));
    return bits;
}

static uint64_t unscaled_bits(uint64_t scaled, uint32_t exponent)
{
    return bits_of((double)(int64_t)scaled / powers[exponent]);
}

/* ---- packing --------------------------------------------------------------------------------- */

struct writer {
    char *at;
    const char *limit; /* beyond it, raw samples are shorter */
    uint64_t bits;     /* not yet at `at` */
    uint32_t count;    /* of them */
};

static inline void bits_put(struct writer *w, uint64_t bits, uint32_t count)
{
    w->bits |= bits << w->count;
    if (w->count + count < 64) {
        w->count += count;
        return;
    }
    memcpy(w->at, &w->bits, sizeof(w->bits));
    w->at += sizeof(w->bits);
    w->bits = w->count > 0 ? bits >> (64 - w->count) : 0;
    w->count = w->count + count - 64;
}

static void number_put(struct writer *w, uint64_t number)
{
    bits_put(w, width_of(number), WIDTH_BITS);
    bits_put(w, number, width_of(number));
}

/* A zero for each bit that the number has beyond `order`, a one, and the bits below its highest. */
static inline void code_put(struct writer *w, uint64_t number, uint32_t order)
{
    uint32_t excess = width_of(number >> order);
    uint32_t count = excess > 0 ? order + excess - 1 : order;

    if (excess + 1 + count < 64) {
        bits_put(w, (low_bits(number, count) << 1 | 1) << excess, excess + 1 + count);
        return;
    }
    bits_put(w, 0, excess);
    bits_put(w, 1, 1);
    bits_put(w, low_bits(number, count), count);
}

static uint32_t code_size(uint32_t width, uint32_t order)
{
    return width > order ? 2 * width - order : order + 1;
}

/* Returns the order of the best code plus 1; or 0, if all numbers are 0. */
static uint32_t group_choose(const uint64_t *numbers, uint32_t count)
{
    uint32_t sum = 0, size_least = 0, size_mean = 0, size_more = 0, mean;

    for (uint32_t i = 0; i < count; i++)
        sum += width_of(numbers[i]);
    if (sum == 0)
        return 0;
    mean = sum / count < 62 ? sum / count : 62;
    for (uint32_t i = 0; i < count; i++) {
        size_least += code_size(width_of(numbers[i]), 0);
        size_mean += code_size(width_of(numbers[i]), mean);
        size_more += code_size(width_of(numbers[i]), mean + 1);
    }
    if (size_least <= size_mean && size_least <= size_more)
        return 1;
    return size_mean <= size_more ? mean + 1 : mean + 2;
}

static void groups_put(struct writer *w, const uint64_t *numbers, uint32_t count)
{
    for (uint32_t first = 0; first < count && w->at <= w->limit; first += GROUP_COUNT) {
        uint32_t end = count - first < GROUP_COUNT ? count : first + GROUP_COUNT;
        uint32_t choice = group_choose(numbers + first, end - first);

        bits_put(w, choice > 0, 1);
        if (choice > 0)
            bits_put(w, choice - 1, WIDTH_BITS - 1);
        for (uint32_t i = first; i < end && choice > 0; i++)
            code_put(w, numbers[i], choice - 1);
    }
}

static uint64_t divisor_of(uint64_t a, uint64_t b)
{
    while (a > 0) {
        uint64_t rest = b % a;

        b = a;
        a = rest;
    }
    return b;
}

static bool differences_are_shorter(const uint64_t *numbers, uint32_t count)
{
    int32_t gain = 0;

    for (uint32_t i = 1; i < count; i++)
        gain += (int32_t)(width_of(numbers[i]) - width_of(zigzag(numbers[i] - numbers[i - 1])));
    return gain > 0;
}

/* The numbers are signed, and are used up. */
static void column_put(struct writer *w, uint64_t *numbers, uint32_t count)
{
    uint64_t least = count > 0 ? numbers[0] : 0, factor = 0;
    bool has_differences;

    for (uint32_t i = 1; i < count; i++)
        least = (int64_t)numbers[i] < (int64_t)least ? numbers[i] : least;
    for (uint32_t i = 0; i < count; i++) {
        numbers[i] -= least;
        factor = factor == 1 || numbers[i] == 0 ? factor : divisor_of(factor, numbers[i]);
    }
    number_put(w, zigzag(least));
    number_put(w, factor);
    if (factor == 0)
        return;
    for (uint32_t i = 0; i < count && factor > 1; i++)
        numbers[i] /= factor;
    has_differences = differences_are_shorter(numbers, count);
    for (uint32_t i = count; i-- > 0 && has_differences;)
        numbers[i] = zigzag(numbers[i] - (i > 0 ? numbers[i - 1] : 0));
    bits_put(w, has_differences, 1);
    groups_put(w, numbers, count);
}

/* Returns the distance, in zigzag form. */
static inline uint64_t value_scale(double value, uint32_t exponent, uint64_t *ret_scaled)
{
    double scaled = value * powers[exponent];

    *ret_scaled = fabs(scaled) < SCALED_MAX ? (uint64_t)(int64_t)rint(scaled) : 0;
    return zigzag(bits_of(value) - unscaled_bits(*ret_scaled, exponent));
}

static uint32_t digits_of(double value)
{
    uint32_t exponent = 0;
    uint64_t scaled;

    while (exponent < EXPONENT_MAX && isfinite(value) &&
           value_scale(value, exponent, &scaled) > NEAR_DISTANCE)
        exponent++;
    return exponent;
}

/* Each further digit costs all values 3.3 bits. Some of the values are enough to tell. */
static uint32_t exponent_choose(const struct gf_sample *samples, uint32_t count)
{
    uint32_t step = 1 + count / (PROBES_MIN + count / 16);
    uint32_t needs[EXPONENT_MAX + 1] = {0};
    uint32_t probes = 0, misses = 0, best = 0, best_cost = UINT32_MAX;

    for (uint32_t i = 0; i < count; i += step, probes++)
        needs[digits_of(samples[i].value)]++;
    for (uint32_t exponent = EXPONENT_MAX + 1; exponent-- > 0; misses += needs[exponent]) {
        uint32_t cost = probes * exponent * 10 / 3 + misses * MISS_BITS;

        if (cost <= best_cost) {
            best_cost = cost;
            best = exponent;
        }
    }
    return best;
}

static void samples_put(struct writer *w, const struct gf_sample *samples, uint32_t count)
{
    uint64_t numbers[GF_BLOCK_SAMPLES], distances[GF_BLOCK_SAMPLES];
    uint32_t exponent = exponent_choose(samples, count);

    bits_put(w, 1, 1);
    number_put(w, (uint64_t)samples[0].time_ms);
    for (uint32_t i = 1; i < count; i++)
        numbers[i - 1] = (uint64_t)(samples[i].time_ms - samples[i - 1].time_ms);
    column_put(w, numbers, count - 1);
    for (uint32_t i = 0; i < count; i++)
        distances[i] = value_scale(samples[i].value, exponent, &numbers[i]);
    bits_put(w, exponent, EXPONENT_BITS);
    column_put(w, numbers, count);
    groups_put(w, distances, count);
    memcpy(w->at, &w->bits, sizeof(w->bits));
    w->at += (w->count + 7) / 8;
}

struct gf_bytes gf_codec_pack(const struct gf_sample *samples, uint32_t count, bool is_raw,
                              char room[GF_CODEC_ROOM])
{
    size_t raw_size = count * sizeof(*samples);
    struct writer w = {.at = room, .limit = room + raw_size};

    GF_ASSERT(count > 0 && count <= GF_BLOCK_SAMPLES);
    if (!is_raw)
        samples_put(&w, samples, count);
    if (!is_raw && w.at <= w.limit)
        return (struct gf_bytes){room, (size_t)(w.at - room)};
    room[0] = 0;
    memcpy(room + 1, samples, raw_size);
    return (struct gf_bytes){room, 1 + raw_size};
}

/* ---- unpacking ------------------------------------------------------------------------------- */

#define PEEK_BITS 56u

struct reader {
    struct gf_bytes bytes;
    size_t at; /* in bits; beyond the end, all are 0 */
    bool failed;
};

static inline uint64_t bits_peek(const struct reader *r)
{
    size_t index = r->at / 8;
    uint64_t bits = 0;

    if (GF_LIKELY(index + sizeof(bits) <= r->bytes.size))
        memcpy(&bits, r->bytes.data + index, sizeof(bits));
    else if (index < r->bytes.size)
        memcpy(&bits, r->bytes.data + index, r->bytes.size - index);
    return bits >> r->at % 8;
}

static inline uint64_t bits_take(struct reader *r, uint32_t count)
{
    uint32_t low_count = count > PEEK_BITS ? PEEK_BITS : count;
    uint64_t bits = low_bits(bits_peek(r), low_count);

    r->at += low_count;
    if (GF_UNLIKELY(count > PEEK_BITS)) {
        r->failed |= count > 64;
        bits |= bits_peek(r) << PEEK_BITS;
        r->at += count - PEEK_BITS;
    }
    return low_bits(bits, count);
}

static uint64_t number_take(struct reader *r)
{
    return bits_take(r, (uint32_t)bits_take(r, WIDTH_BITS));
}

static inline uint64_t code_take(struct reader *r, uint32_t order)
{
    uint64_t bits = bits_peek(r);
    uint32_t excess = 0, count;

    if (GF_UNLIKELY(low_bits(bits, PEEK_BITS) == 0)) {
        excess = PEEK_BITS;
        r->at += PEEK_BITS;
        bits = bits_peek(r) | 1u << 16; /* a damaged code ends, too */
    }
    excess += (uint32_t)__builtin_ctzll(bits);
    r->at += (uint32_t)__builtin_ctzll(bits) + 1;
    count = order + excess - (excess > 0);
    r->failed |= count > 63;
    return bits_take(r, count & 63) | (uint64_t)(excess > 0) << (count & 63);
}

static void groups_take(struct reader *r, uint64_t *numbers, uint32_t count)
{
    for (uint32_t first = 0; first < count; first += GROUP_COUNT) {
        uint32_t end = count - first < GROUP_COUNT ? count : first + GROUP_COUNT;
        bool has_codes = bits_take(r, 1);
        uint32_t order = has_codes ? (uint32_t)bits_take(r, WIDTH_BITS - 1) : 0;

        for (uint32_t i = first; i < end; i++)
            numbers[i] = has_codes ? code_take(r, order) : 0;
    }
}

static void column_take(struct reader *r, uint64_t *numbers, uint32_t count)
{
    uint64_t least = unzigzag(number_take(r));
    uint64_t factor = number_take(r);
    bool has_differences = factor > 0 && bits_take(r, 1);
    uint64_t multiple = 0;

    if (factor > 0)
        groups_take(r, numbers, count);
    for (uint32_t i = 0; i < count; i++) {
        if (factor > 0)
            multiple = has_differences ? multiple + unzigzag(numbers[i]) : numbers[i];
        numbers[i] = least + multiple * factor;
    }
}

static void samples_take(struct reader *r, struct gf_sample *samples, uint32_t count)
{
    uint64_t numbers[GF_BLOCK_SAMPLES], distances[GF_BLOCK_SAMPLES];
    uint32_t exponent;

    samples[0].time_ms = (int64_t)number_take(r);
    column_take(r, numbers, count - 1);
    for (uint32_t i = 1; i < count; i++)
        samples[i].time_ms = (int64_t)((uint64_t)samples[i - 1].time_ms + numbers[i - 1]);
    exponent = (uint32_t)bits_take(r, EXPONENT_BITS);
    column_take(r, numbers, count);
    groups_take(r, distances, count);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t bits = unscaled_bits(numbers[i], exponent) + unzigzag(distances[i]);

        memcpy(&samples[i].value, &bits, sizeof(bits));
    }
}

bool gf_codec_unpack(struct gf_bytes bytes, uint32_t count, struct gf_sample *ret_samples)
{
    struct reader r = {.bytes = bytes};

    GF_ASSERT(count > 0 && count <= GF_BLOCK_SAMPLES);
    if (bits_take(&r, 1)) {
        samples_take(&r, ret_samples, count);
        return !r.failed && (r.at + 7) / 8 == bytes.size;
    }
    if (bytes.size != 1 + count * sizeof(*ret_samples))
        return false;
    memcpy(ret_samples, bytes.data + 1, bytes.size - 1);
    return true;
}
