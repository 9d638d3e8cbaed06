/* The commands that have one result for each match of their path.
 *
 * A path with $ answers an array, with null for a match of the wrong kind. An old path answers one
 * result or an error: a read takes its first match, and a write its last one of the right kind.
 * Results wait in call->results as packed values, until the edits have been made.
 */
#pragma once

#include "modules/json/call.h"

#define GF_JSON_KIND(name) (1u << GF_DOC_##name)
#define GF_JSON_ANY_KIND UINT32_MAX
#define GF_JSON_NO_ARRAY " or not an array"

/* What a verb answers when something is missing. The default is an error. */
enum gf_json_manner {
    GF_JSON_NULL_WITHOUT_KEY = 1u << 0,
    GF_JSON_OLD_NULL_WITHOUT_KEY = 1u << 1, /* only for an old path */
    GF_JSON_OLD_NULL_WITHOUT_MATCH = 1u << 2,
    GF_JSON_OLD_NULL = GF_JSON_OLD_NULL_WITHOUT_KEY | GF_JSON_OLD_NULL_WITHOUT_MATCH,
    GF_JSON_BLAMES_PATH = 1u << 3, /* the error for a missing key is that for a missing match */
};

struct gf_json_verb {
    uint32_t kinds;   /* GF_JSON_KIND of the matches that it works on */
    uint32_t manners; /* enum gf_json_manner */
    /* Appends one result, and may note an edit or fail. */
    void (*visit)(struct gf_json_call *call, struct gf_doc_node match, const void *arguments);
    /* Answers one result; NULL: gf_json_answer_node. */
    void (*answer)(struct gf_json_call *call, struct gf_doc_node result);
    const char *event;     /* of a write */
    const char *complaint; /* ends "Path does not exist" for the wrong kind; NULL: WRONGTYPE */
};

/* gf_json_verb_run - the rest of a body that has read its words. `arguments` are for `visit`. */
bool gf_json_verb_run(struct gf_json_call *call, const struct gf_json_verb *verb,
                      const void *arguments);

/* gf_json_verb_collect - only its first part, which neither changes nor answers anything.
 * call->results then holds one value: the whole answer. */
bool gf_json_verb_collect(struct gf_json_call *call, const struct gf_json_verb *verb,
                          const void *arguments);

static inline struct gf_doc_node gf_json_result(const struct gf_json_call *call)
{
    return gf_doc_at(call->results.buf.data);
}

/* gf_json_answer_node - any value but an object, as the nearest type of RESP. It may pause. */
void gf_json_answer_node(struct gf_json_call *call, struct gf_doc_node node);

/* gf_json_kind_name - as JSON.TYPE has it. */
const char *gf_json_kind_name(enum gf_doc_kind kind);

bool gf_json_fail_kind(struct gf_json_call *call, enum gf_doc_kind expected,
                       enum gf_doc_kind found);
