/* Collecting a command's edits, and applying them to its key: all of them, or none. */
#pragma once

#include "modules/document/series.h"
#include "modules/json/call.h"

/* gf_json_edit - notes an edit, in any order. Returns whether the budget is open. */
bool gf_json_edit(struct gf_json_call *call, struct gf_doc_edit edit);

/* gf_json_replace - notes that `node` becomes what call->values holds from `offset` on. */
bool gf_json_replace(struct gf_json_call *call, struct gf_doc_node node, size_t offset);

static inline size_t gf_json_edits_count(const struct gf_json_call *call)
{
    return call->edits.buf.size / sizeof(struct gf_doc_edit);
}

/* gf_json_rebuild - writes the edited document to an empty output. There is at least one edit.
 * Returns how many had an effect; 0 is a failure. */
size_t gf_json_rebuild(struct gf_json_call *call, struct gf_doc_output *out);

/* gf_json_size_fits - fails if the document may not grow to `size` bytes. */
bool gf_json_size_fits(struct gf_json_call *call, size_t size);

/* gf_json_store - the key gets the document in `out`, and keeps its expiry. Tells of `event`. */
bool gf_json_store(struct gf_json_call *call, struct gf_doc_output *out, const char *event);

/* gf_json_suits_series - whether the document is large enough to be worth one. */
bool gf_json_suits_series(const struct gf_json_call *call);

/* gf_json_series_add - as gf_doc_series_add, with the noted edits. */
bool gf_json_series_add(struct gf_json_call *call, struct gf_doc_series *series);

/* gf_json_series_prepare - closes it, and reserves its memory, which may move the document.
 * False: the document has not moved; it needs a new block, or the call has failed. */
bool gf_json_series_prepare(struct gf_json_call *call, struct gf_doc_series *series);

/* gf_json_series_apply - changes call->object at call->place by a prepared one. The caller tells of
 * the change. It may pause before the change. */
void gf_json_series_apply(struct gf_json_call *call, const struct gf_doc_series *series);

/* gf_json_commit - applies the edits, if there are any, and tells of `event`. The document's nodes
 * are of no use afterwards. Returns how many edits had an effect; see gf_json_is_ok for failure. */
size_t gf_json_commit(struct gf_json_call *call, const char *event);
