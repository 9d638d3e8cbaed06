/* Comparing values of documents. */
#pragma once

#include "modules/document/node.h"

/* gf_doc_compare_numbers - <0, 0 or >0; exact also between an integer and a float. */
int gf_doc_compare_numbers(struct gf_doc_node a, struct gf_doc_node b);

/* gf_doc_equal - as in RFC 9535: 1 equals 1.0, and members may have any order. Linear time. */
bool gf_doc_equal(struct gf_doc_node a, struct gf_doc_node b, struct gf_budget *budget);

/* gf_doc_identical - the same, but no integer equals a float. */
bool gf_doc_identical(struct gf_doc_node a, struct gf_doc_node b, struct gf_budget *budget);
