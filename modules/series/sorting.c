/* A merge sort from the bottom up. See sorting.h. */
#include "modules/series/sorting.h"

#include "core/pace.h"

static size_t lesser(size_t a, size_t b)
{
    return a < b ? a : b;
}

void gf_series_sort(const void **items, size_t count, gf_series_precedes *precedes,
                    struct gf_pace *pace)
{
    const void **from = items, **to = items + count;

    for (size_t width = 1; width < count; width *= 2) {
        const void **other = from;

        for (size_t first = 0; first < count; first += 2 * width) {
            size_t middle = lesser(first + width, count), end = lesser(middle + width, count);

            for (size_t at = first, left = first, right = middle; at < end; at++) {
                bool takes_right =
                    left == middle || (right < end && precedes(from[right], from[left]));

                to[at] = from[takes_right ? right++ : left++];
                gf_pace_step(pace, at % 4 == 0);
            }
        }
        from = to;
        to = other;
    }
    if (from != items)
        gf_pace_copy(pace, (char *)items,
                     (struct gf_bytes){(const char *)from, count * sizeof(*from)});
}
