/* A temporary hash table of an object's names, so that work on all members takes linear time. */
#pragma once

#include "modules/document/node.h"

#define GF_DOC_NAMES_ROOM 64 /* slots that need no allocation */

struct gf_doc_names {
    const char *body;
    struct gf_budget *budget; /* borrowed */
    uint32_t *slots;          /* 1 + the offset of a name in `body`; 0: free */
    size_t slots_count;       /* a power of two */
    uint32_t count;           /* of different names */
    uint32_t room[GF_DOC_NAMES_ROOM];
};

/* gf_doc_names_init - for an object of `count` members, whose names may repeat. Its head is not
 * read. Call deinit also after the budget has ended. */
void gf_doc_names_init(struct gf_doc_names *names, struct gf_doc_node object, uint32_t count,
                       struct gf_budget *budget);
void gf_doc_names_deinit(struct gf_doc_names *names);

/* gf_doc_names_take - the last value with this name; or a zeroed node if there is none, if it has
 * been taken before, or if the budget has ended. */
struct gf_doc_node gf_doc_names_take(struct gf_doc_names *names, struct gf_bytes name);
