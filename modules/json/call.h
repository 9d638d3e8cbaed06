/* One run of a JSON command: its budget, its document and path, and its first error.
 *
 * A command prepares all it needs in the call's buffers. Only then does it change the key, and
 * answer. So it can stop at any point before, and gf_json_run answers the error.
 *
 * Nobody knows beforehand how much work a path is. So the first run is a trial with few steps.
 * If they do not suffice, the command runs again, in slices.
 */
#pragma once

#include "modules/document/parse.h"
#include "modules/document/tables.h"
#include "modules/jsonpath/jsonpath.h"
#include "modules/place.h"

#define GF_JSON_ROOM_SIZE 2048 /* bytes of a buffer that need no allocation */
#define GF_JSON_ERROR_SIZE 256

#define GF_JSON_NO_KEY "ERR could not perform this operation on a key that doesn't exist"

struct gf_json_call {
    struct gf_exec *x;
    struct gf_budget budget;
    uint64_t bytes_in_reserve; /* that the budget may still gain from large inputs */
    uint64_t bytes_below_cap;  /* ... as far as maxmemory goes */
    uint64_t largest_size;     /* of the documents that a read has opened */

    struct gf_place place;
    struct gf_object *object; /* NULL: the key does not exist */
    struct gf_bytes document; /* empty: there is none */
    struct gf_doc_tables tables;
    struct gf_bytes path_text;
    struct gf_jsonpath path; /* owned */

    struct gf_doc_parsing parsing;
    struct gf_doc_output values; /* packed arguments, and other new bytes for edits */
    uint32_t values_depth;       /* of the deepest argument */
    struct gf_doc_output edits;  /* struct gf_doc_edit */
    struct gf_doc_output results;

    char error[GF_JSON_ERROR_SIZE]; /* empty so far */
};

/* gf_json_run - `body` returns true if it has answered. Otherwise it has changed nothing, and there
 * is a mistake in x->args, a failure, or the end of the budget. */
void gf_json_run(struct gf_exec *x, bool (*body)(struct gf_json_call *call));

/* gf_json_fail - notes the error, and returns false. */
bool gf_json_fail(struct gf_json_call *call, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* gf_json_fail_path - the same for an old path without a match; `more` ends the sentence. */
bool gf_json_fail_path(struct gf_json_call *call, const char *more);

static inline bool gf_json_fail_memory(struct gf_json_call *call)
{
    return gf_budget_close(&call->budget, GF_BUDGET_NO_MEMORY);
}

static inline bool gf_json_is_ok(const struct gf_json_call *call)
{
    return gf_budget_is_open(&call->budget) && call->error[0] == '\0' &&
           call->x->args->error == GF_MSG_NONE;
}

/* gf_json_size_max - proto-max-bulk-len. A replay has no such limit: the setting may have been
 * lowered while the command paused. */
uint64_t gf_json_size_max(const struct gf_json_call *call);

/* gf_json_allow - the command has `size` more bytes to work on, so its budget grows. */
void gf_json_allow(struct gf_json_call *call, uint64_t size);

/* gf_json_open - finds the document of a key, if it exists. Fails for another type. */
bool gf_json_open(struct gf_json_call *call, struct gf_place place);

/* gf_json_use_path - compiles the path, in place of the one before. */
bool gf_json_use_path(struct gf_json_call *call, struct gf_bytes text);

/* gf_json_begin - opens the next word as a key. The word behind it is the path, by default ".". */
bool gf_json_begin(struct gf_json_call *call);

/* gf_json_reserve - makes room for about `size` bytes, so that a large output need not double. */
void gf_json_reserve(struct gf_doc_output *out, size_t size);

/* gf_json_parse - appends a value to `values`. */
bool gf_json_parse(struct gf_json_call *call, struct gf_bytes text);

/* gf_json_argument - the first of `values`. It moves when they grow. */
static inline struct gf_doc_node gf_json_argument(const struct gf_json_call *call)
{
    return gf_doc_at(call->values.buf.data);
}

/* gf_json_words_end - fails if a word is left over, or if anything else has failed. */
bool gf_json_words_end(struct gf_json_call *call);

/* gf_json_visit - runs the path over the document. Returns gf_json_is_ok. */
bool gf_json_visit(struct gf_json_call *call, gf_jsonpath_visit *visit, void *context);

/* gf_json_results_fit - fails if `results` are too large for a reply, or if anything has failed. */
bool gf_json_results_fit(struct gf_json_call *call);

/* gf_json_answer_text, gf_json_answer_null - they return true, for the end of a body. */
bool gf_json_answer_text(struct gf_json_call *call, struct gf_bytes text);
bool gf_json_answer_null(struct gf_json_call *call);
