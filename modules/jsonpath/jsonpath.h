/* Paths into documents: RFC 9535, and the forms that Redis adds.
 *
 * A compiled path never changes, so several cores may run it at once. The struct may be moved.
 * A short path of plain names and indexes is compiled and run without an allocation.
 */
#pragma once

#include "modules/budget.h"
#include "modules/document/node.h"

#define GF_JSONPATH_SIZE_MAX 65536 /* bytes of text */
#define GF_JSONPATH_STEPS_MAX 8    /* of a path that needs no allocation */
#define GF_JSONPATH_ERROR_SIZE 128

/* A name, or else an index. */
struct gf_jsonpath_step {
    const char *name;
    int64_t number; /* the size of the name, or the index */
};

struct gf_jsonpath {
    struct gf_jsonpath_tree *tree; /* owned; NULL if `steps` is the whole path */
    const char *mistake;           /* why the text was refused; NULL for lack of memory */
    /* NULL; or the caller lends those of the document (document/tables.h). */
    const struct gf_doc_tables *tables;
    uint32_t mistake_at;
    uint8_t steps_count;
    bool is_legacy;     /* the older form, which does not begin with $ */
    bool is_singular;   /* only single names and indexes: there is at most one match */
    bool needs_unicode; /* its matches may depend on the version of Unicode's tables */
    struct gf_jsonpath_step steps[GF_JSONPATH_STEPS_MAX];
};

/* Returns whether to go on. It may pause, but must not change the document. */
typedef bool gf_jsonpath_visit(void *context, struct gf_doc_node match);

/* gf_jsonpath_compile - `path` borrows `text` until gf_jsonpath_deinit. It never pauses.
 * Returns false if the text is no path, or memory is short. Nothing needs to be freed then. */
bool gf_jsonpath_compile(struct gf_jsonpath *path, struct gf_bytes text);

/* gf_jsonpath_deinit - also fine for a path that is zeroed, or was refused. Any core. */
void gf_jsonpath_deinit(struct gf_jsonpath *path);

/* gf_jsonpath_error - the whole error reply for a refused path, as a C string in `text`. */
const char *gf_jsonpath_error(const struct gf_jsonpath *path, char text[GF_JSONPATH_ERROR_SIZE]);

static inline bool gf_jsonpath_is_root(const struct gf_jsonpath *path)
{
    return !path->tree && path->steps_count == 0;
}

/* gf_jsonpath_run - visits the matches in the order of RFC 9535. That is not always the order of
 * the document; a value may be found twice, and one match may contain another.
 * Returns false if the budget has ended: some matches are missing then. */
bool gf_jsonpath_run(const struct gf_jsonpath *path, struct gf_doc_node root,
                     struct gf_budget *budget, gf_jsonpath_visit *visit, void *context);

/* gf_jsonpath_first - the first match. Returns false if there is none, or the budget has ended. */
bool gf_jsonpath_first(const struct gf_jsonpath *path, struct gf_doc_node root,
                       struct gf_budget *budget, struct gf_doc_node *ret_match);

/* gf_jsonpath_last_name - whether the path ends in one name, as $.a[*].b does and $..b does not. */
bool gf_jsonpath_last_name(const struct gf_jsonpath *path, struct gf_bytes *ret_name);

/* gf_jsonpath_run_parents - gf_jsonpath_run without the last segment of a path that is no root. */
bool gf_jsonpath_run_parents(const struct gf_jsonpath *path, struct gf_doc_node root,
                             struct gf_budget *budget, gf_jsonpath_visit *visit, void *context);
