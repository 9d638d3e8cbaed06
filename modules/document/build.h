/* Writing a packed document, value by value. Failures end the output's budget.
 *
 * The caller keeps to GF_DOC_DEPTH_MAX and to UTF-8, or else runs check.h over the result.
 * In an object, names and values take turns; a name is written as a string.
 */
#pragma once

#include "modules/document/node.h"
#include "modules/document/output.h"

/* How arrays of numbers are packed. All but the first round them, as JSON.SET's FPHA does. */
enum gf_doc_floats {
    GF_DOC_EXACT,
    GF_DOC_FP64 = GF_DOC_TAG_FP64,
    GF_DOC_FP32 = GF_DOC_TAG_FP32,
    GF_DOC_FP16 = GF_DOC_TAG_FP16,
    GF_DOC_BF16 = GF_DOC_TAG_BF16,
};

void gf_doc_put_null(struct gf_doc_output *out);
void gf_doc_put_boolean(struct gf_doc_output *out, bool value);
void gf_doc_put_string(struct gf_doc_output *out, struct gf_bytes text);
/* gf_doc_put_integer, gf_doc_put_double - false if the number is out of range, or not finite. */
bool gf_doc_put_integer(struct gf_doc_output *out, __int128 value);
bool gf_doc_put_double(struct gf_doc_output *out, double value);
/* gf_doc_put_node - a copy of a value from another block. */
void gf_doc_put_node(struct gf_doc_output *out, struct gf_doc_node node);

/* gf_doc_open - begins a string, an array or an object. Returns `start` for the functions below. */
size_t gf_doc_open(struct gf_doc_output *out);

/* gf_doc_close - ends it as it was written, with `count` elements or members. */
void gf_doc_close(struct gf_doc_output *out, size_t start, enum gf_doc_kind kind, uint32_t count);

/* gf_doc_close_object - the same, but a repeated name keeps its first place and its last value. */
void gf_doc_close_object(struct gf_doc_output *out, size_t start, uint32_t count);

/* gf_doc_close_array - the same, but it packs floats. False if one is too large for `floats`. */
bool gf_doc_close_array(struct gf_doc_output *out, size_t start, uint32_t count,
                        enum gf_doc_floats floats);

/* gf_doc_head_write - the head of a string, an array or an object whose body has `size` bytes.
 * Returns the head's size, at most GF_DOC_HEAD_SIZE_MAX. */
size_t gf_doc_head_write(char *to, enum gf_doc_kind kind, size_t size, uint32_t count);
