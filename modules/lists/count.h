/* The length of a list, for code that does not know its forms. */
#pragma once

#include <stdint.h>

struct gf_object;

uint64_t gf_list_count_of(const struct gf_object *object);
