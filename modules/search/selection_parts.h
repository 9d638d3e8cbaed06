/* A selection as FT.SEARCH sees it, which chooses its own way through the matches. */
#pragma once

#include "modules/query/score.h"
#include "modules/search/selection.h"

struct gf_selection {
    struct gf_search_plan *plan;
    struct gf_bytes query; /* the request's third word, unless the engine sets another */
    struct gf_query_tree tree;
    struct gf_args keys; /* of INKEYS; `words` is NULL without that option */
    enum gf_scorer scorer;
    bool is_scored;
};

/* gf_selection_next_list - a count, and that many words. It is empty after a mistake. */
struct gf_args gf_selection_next_list(struct gf_args *args);

/* gf_selection_next_texts - the TEXT fields that such a list names; all, if it is empty. */
struct gf_text_fields gf_selection_next_texts(const struct gf_search_plan *plan,
                                              struct gf_args *args);

/* gf_selection_check_option - fails the work if `args` has an error. */
void gf_selection_check_option(struct gf_work *work, const struct gf_args *args, const char *name);

/* gf_selection_confirm_keys - for each key, whether the user may read it and it still matches. It
 * enters and leaves the index. Returns NULL if the work fails. */
const bool *gf_selection_confirm_keys(const struct gf_selection *selection,
                                      struct gf_search_host *host, const struct gf_bytes *keys,
                                      uint32_t count);

/* gf_selection_confirm_value - whether a value that the index has not seen matches. */
bool gf_selection_confirm_value(const struct gf_selection *selection,
                                const struct gf_object *object, uint64_t now_ms);

/* A part's matches, while its index is entered. It must not be moved. */
struct gf_matches {
    struct gf_search_host *host;
    struct gf_audience *audience; /* of a limited user; held; or NULL */
    struct gf_match match;
    struct gf_scoring scoring;
};

/* gf_matches_open - enters the index and matches. If it returns false, nothing is open. */
bool gf_matches_open(struct gf_matches *matches, struct gf_selection *selection,
                     struct gf_search_host *host, struct gf_bytes statistics);

/* gf_matches_close - leaves the index. Returns gf_work_ok. */
bool gf_matches_close(struct gf_matches *matches);
