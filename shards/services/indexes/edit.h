/* What the commands that change indexes and aliases make of the setting `search-indexes`. */
#pragma once

#include "modules/index/schema.h"

struct gf_command;
struct gf_rope;
struct gf_pace;
struct gf_worker;

struct gf_indexes_edit {
    const struct gf_worker *worker;
    uint64_t user; /* its id */
    const struct gf_command *command;
    const struct gf_bytes *words; /* of the request, behind the command's name */
    uint32_t words_count;
    struct gf_rope *setting;          /* out, unless there is an error; held */
    char error[GF_SCHEMA_ERROR_SIZE]; /* out: the whole reply; or empty */
    bool is_denied;                   /* out: the error is that the index has keys of others */
};

void gf_indexes_edit_create(struct gf_indexes_edit *edit);
void gf_indexes_edit_alter(struct gf_indexes_edit *edit);
void gf_indexes_edit_drop(struct gf_indexes_edit *edit);
void gf_indexes_edit_drop_all(struct gf_indexes_edit *edit);
void gf_indexes_edit_add_alias(struct gf_indexes_edit *edit);
void gf_indexes_edit_update_alias(struct gf_indexes_edit *edit);
void gf_indexes_edit_remove_alias(struct gf_indexes_edit *edit);

/* gf_indexes_edit_add_synonyms - it pauses, and builds on the setting that it began with. The
 * caller holds that. */
void gf_indexes_edit_add_synonyms(struct gf_indexes_edit *edit, struct gf_pace *pace);

/* gf_indexes_edit_reset - frees what an edit has put out. It can then run again. */
void gf_indexes_edit_reset(struct gf_indexes_edit *edit);

/* gf_indexes_edit_permit - the user may write all keys that the index of this name or alias covers,
 * or there is none. Otherwise the edit fails. The functions above check that themselves. */
bool gf_indexes_edit_permit(struct gf_indexes_edit *edit, struct gf_bytes name);

/* gf_indexes_edit_permit_reading - the index words[0] exists, and the user may read all its keys.
 * Otherwise the edit fails. */
bool gf_indexes_edit_permit_reading(struct gf_indexes_edit *edit);

void gf_indexes_edit_fail(struct gf_indexes_edit *edit, const char *error);
