/* The settings and function libraries of a spread cluster, as the commands that make them.
 *
 * A node runs those that are newer than what it has, oldest first. Each command has a subject, such
 * as an option's name. A later command replaces the earlier ones whose subjects begin with its own.
 * So the list stays as short as the state that it describes.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

#define GF_SHARED_SIZE_MAX (16u << 20) /* bytes; one entry of the map's group holds them all */

/* How subjects begin. */
#define GF_SHARED_SETTINGS "c"
#define GF_SHARED_LIBRARIES "f"
#define GF_SHARED_USERS GF_SHARED_SETTINGS "user "
#define GF_SHARED_INDEXES GF_SHARED_SETTINGS "search_indexes "
#define GF_SHARED_DESTINATIONS GF_SHARED_SETTINGS "hint_destinations "

/* A node runs a new value of a long list as "CONFIG SET name patch PATCH". With this error, it
 * runs the whole value. */
#define GF_SHARED_MISFIT "ERR the patch is for another value"

struct gf_rope;

struct gf_shared_command {
    uint64_t version; /* of the map that brought it */
    struct gf_bytes subject;
    struct gf_bytes request; /* in RESP */
};

enum gf_proposal_kind {
    GF_PROPOSAL_NONE,
    GF_PROPOSAL_APPLIED,   /* for the list; this node has made the change already */
    GF_PROPOSAL_EDIT,      /* for the list; a new value that follows from this node's old one */
    GF_PROPOSAL_BROADCAST, /* for each other node, and stored nowhere; it has no subject */
};

/* What a command that has run on one node wants all nodes to run. Zeroed at first. */
struct gf_proposal {
    enum gf_proposal_kind kind;
    struct gf_buf subject;
    struct gf_buf request; /* in RESP; empty if there is a `list` */
    /* Of an edit that sets only the users, or only the indexes: */
    struct gf_bytes option; /* static */
    struct gf_rope *list;   /* its new value; held */
    struct gf_buf patch;    /* from the old one (settings/rope_diff.h) */
};

void gf_proposal_deinit(struct gf_proposal *proposal);

/* gf_shared_subject - appends the subject for a name of that kind. It ends with a zero byte, so
 * that it replaces no longer name. That of the empty name replaces all of the kind. */
void gf_shared_subject(struct gf_buf *subject, const char *kind, struct gf_bytes name);

/* gf_shared_write - appends a command to the bytes of a list (shared_list.h). */
void gf_shared_write(struct gf_buf *list, const struct gf_shared_command *command);

/* gf_shared_next - takes the first command off `rest`. false: there is none, or it is malformed. */
bool gf_shared_next(struct gf_bytes *rest, struct gf_shared_command *ret_command);

bool gf_shared_is_valid(struct gf_bytes list);
