/* Hash tables that find the members of a stored document's large objects.
 *
 * They are annexes of the key's value, so the block's bytes stay as they are, and no result depends
 * on them. A table covers its object's first members, and a search passes over the others. A writer
 * first covers a quarter of those. So a table that is used only once costs about as much as that
 * one search, and members that are appended need no work of their own.
 */
#pragma once

#include "modules/document/node.h"

struct gf_annex;
struct gf_doc_splices;

/* A command's access to them. The functions also take NULL, and nodes of other blocks. */
struct gf_doc_tables {
    struct gf_object *owner; /* borrowed; or NULL */
    bool may_grow;           /* the command has the key to itself, and may take memory */
};

/* gf_doc_tables_member - as gf_doc_member. */
bool gf_doc_tables_member(const struct gf_doc_tables *tables, struct gf_doc_node object,
                          struct gf_bytes name, struct gf_budget *budget,
                          struct gf_doc_node *ret_node);

/* gf_doc_tables_serve - whether many searches in the object are cheap. */
bool gf_doc_tables_serve(const struct gf_doc_tables *tables, struct gf_doc_node object);

/* gf_doc_tables_seek - where the last known child begins that is not behind `at`. */
const char *gf_doc_tables_seek(const struct gf_doc_tables *tables, struct gf_doc_node container,
                               const char *at);

/* gf_doc_tables_take - takes them off their owner, and makes them fit the block as it will be after
 * the splices. The caller gives them to that block's owner, or frees them (keyspace/annex.h). */
struct gf_annex *gf_doc_tables_take(struct gf_object *owner, struct gf_doc_splices splices,
                                    struct gf_pace *pace);
