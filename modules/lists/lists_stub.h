/* What a list needs before its value goes to disk (keyspace/stub.h). */
#pragma once

struct gf_object;

/* gf_list_note_encoding - copies a big list's encoding into its object, so that a stub keeps it. */
void gf_list_note_encoding(struct gf_object *object);
