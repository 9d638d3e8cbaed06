/* Binary floats of 64, 32 and 16 bits. `tag` is one of GF_DOC_TAG_FP64 .. GF_DOC_TAG_BF16. */
#pragma once

#include "modules/document/format.h"

/* gf_doc_float_bits - of the nearest float; ties go to even, and too large a value to infinity. */
uint64_t gf_doc_float_bits(uint8_t tag, double value);

/* gf_doc_float_value - exact. */
double gf_doc_float_value(uint8_t tag, uint64_t bits);
