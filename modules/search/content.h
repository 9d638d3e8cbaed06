/* The fields of a hash or a JSON document, as text for a reply. */
#pragma once

#include "modules/index/extract.h"
#include "modules/search/engine.h"

/* Where a value comes from: a field of the schema or of a hash, a JSON path, or "__key". */
struct gf_content_source;

/* Reads the values of one query, a key at a time. Zeroed but for the first four: ready. */
struct gf_content {
    struct gf_search_plan *plan;
    const struct gf_selection *selection; /* which a value must still match; or NULL */
    uint32_t dialect;                     /* from 3 on, a path gives an array of all its matches */
    bool is_peek;                         /* the values are not returned, so keys are not used */
    struct gf_content_source *sources;    /* owned */
    struct gf_bytes key;                  /* the open one; borrowed */
    struct gf_search_host *host;          /* of the open key */
    const struct gf_object *object;       /* of the open key */
    bool may_be_newer;                    /* the open key, than what the index showed */
    const struct gf_content_source *root; /* the path $, once it has been needed */
    struct gf_buf text;                   /* owned; the last value of gf_content_get ... */
    enum gf_loaded kind;                  /* ... and what it was in the document */
};

void gf_content_deinit(struct gf_content *content);

/* gf_content_source - looks a name up, once for all keys. NULL if the work has failed. */
const struct gf_content_source *gf_content_source(struct gf_content *content, struct gf_bytes name);

/* gf_content_open - false if the key is gone or no longer matches; nothing is open then. */
bool gf_content_open(struct gf_content *content, struct gf_search_host *host, struct gf_bytes key);
void gf_content_close(struct gf_content *content);

/* Gets one field. Its bytes are valid only during the call. */
typedef void (*gf_content_visitor)(void *context, struct gf_bytes name, struct gf_bytes value);

/* gf_content_get - a value of the open key, valid until the next call; false if it has none. */
bool gf_content_get(struct gf_content *content, const struct gf_content_source *source,
                    struct gf_bytes *ret_value);

/* gf_content_first - the same, but in any dialect only the first match of a path. */
bool gf_content_first(struct gf_content *content, const struct gf_content_source *source,
                      struct gf_bytes *ret_value);

bool gf_content_shows_arrays(const struct gf_content *content);

/* gf_content_visit - every field of the open hash, or the open JSON document under the name "$". */
void gf_content_visit(struct gf_content *content, gf_content_visitor visitor, void *context);
