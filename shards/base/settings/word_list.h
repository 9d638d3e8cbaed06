/* Options whose lines add up: disabled-commands, renamed-commands and load-module.
 *
 * The value is a list of items with spaces between them. An item is a word or, of renamed-commands,
 * a pair of words. No line takes back what another has said.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

struct gf_buf;
struct gf_option;

/* gf_word_list_item_words - words in one item of this option; 0: its lines do not add up. */
uint32_t gf_word_list_item_words(const struct gf_option *row);

/* gf_word_list_next - takes the first word off `rest`; empty at the end. */
struct gf_bytes gf_word_list_next(struct gf_bytes *rest);

/* gf_word_list_add_missing - appends to `list` those of `items` that are not among `known`. */
void gf_word_list_add_missing(struct gf_buf *list, const struct gf_option *row,
                              struct gf_bytes items, struct gf_bytes known);
