/* The names, indexes and literals of a path. Each function reads from the front of `rest`. */
#pragma once

#include "modules/document/output.h"
#include "modules/jsonpath/rest.h"

#define GF_JSONPATH_NESTING_MAX 32 /* of expressions, and of a literal */
#define GF_JSONPATH_SPACES " \t\n\r"

void gf_jsonpath_skip_space(struct gf_bytes *rest);

/* gf_jsonpath_take_symbol - passes over space, and takes `symbol` if it comes next. */
bool gf_jsonpath_take_symbol(struct gf_bytes *rest, const char *symbol);

/* gf_jsonpath_take_name - a name without quotes; empty if there is none. */
struct gf_bytes gf_jsonpath_take_name(struct gf_bytes *rest);

/* gf_jsonpath_take_plain - the characters of a string, up to its quote or an escape. */
struct gf_bytes gf_jsonpath_take_plain(struct gf_bytes *rest, char quote);

/* gf_jsonpath_take_index - changes nothing if no valid integer comes next. */
bool gf_jsonpath_take_index(struct gf_bytes *rest, int64_t *ret_index);

/* gf_jsonpath_take_literal - packs a JSON value, whose strings may have either kind of quotes.
 * `depth` is the nesting so far. After a failure, `rest` begins at the mistake. */
bool gf_jsonpath_take_literal(struct gf_bytes *rest, struct gf_doc_output *out, unsigned depth);
