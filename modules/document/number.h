/* The numbers of a document: from text and to text, and their smallest packed form. */
#pragma once

#include "modules/document/node.h"

#define GF_DOC_NUMBER_SIZE_MAX 9  /* packed */
#define GF_DOC_NUMBER_TEXT_MAX 40 /* printed */

/* These write a number as a document of its own, at most GF_DOC_NUMBER_SIZE_MAX bytes.
 * They return its size; or 0 if the number is out of range. */
size_t gf_doc_pack_integer(char *to, __int128 value);
size_t gf_doc_pack_double(char *to, double value);
/* `text` is a number by RFC 8259. One of GF_LONG_DOUBLE_TEXT_MAX characters is out of range. */
size_t gf_doc_pack_text(char *to, struct gf_bytes text);

/* gf_doc_number_format - the shortest text, as RedisJSON has it: 1, 1.0, 0.00001, 1e-6, 1e16.
 * Returns its size. */
size_t gf_doc_number_format(char *text, struct gf_doc_node number);

/* gf_doc_number_check - a number from untrusted bytes is within the range of its form. */
bool gf_doc_number_check(struct gf_doc_node number);
