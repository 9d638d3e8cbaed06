/* A stable sort of pointers that can pause. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct gf_pace;

typedef bool gf_series_precedes(const void *a, const void *b);

/* gf_series_sort - `items` has room for twice their count. */
void gf_series_sort(const void **items, size_t count, gf_series_precedes *precedes,
                    struct gf_pace *pace);
