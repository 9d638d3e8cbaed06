/* A dictionary of suggestions as RediSearch saves it: a count, and these fields for each.
 *
 *   FIELD      SINCE VERSION   MEANING
 *   string     0               the text, and a zero byte
 *   double     0               the score
 *   string     1               the payload, and a zero byte
 *   unsigned   2               a count of documents, which suggestions do not use
 */
#pragma once

#include "protocol/rdb/values.h"

#define GF_RDB_TRIE_NAME "trietype0"
#define GF_TRIE_PAYLOAD_SIZE_MAX (1u << 20) /* it is copied without a pause */

/* gf_trie_length - the characters of a text in UTF-8. */
uint32_t gf_trie_length(struct gf_bytes text);

/* gf_trie_text_fits - it is not empty, and has at most 255 characters and 512 bytes. RediSearch
 * drops other texts without a word. */
bool gf_trie_text_fits(struct gf_bytes text);

/* gf_rdb_trie_read - behind the module's id: visits each suggestion. All are within the limits. */
void gf_rdb_trie_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context);

/* A dictionary is written as its head, each suggestion, and gf_rdb_module_write_end. */
void gf_rdb_trie_write_head(struct gf_chain *chain, uint64_t count);
void gf_rdb_trie_write(struct gf_chain *chain, const struct gf_rdb_element *suggestion,
                       struct gf_pace *pace);
