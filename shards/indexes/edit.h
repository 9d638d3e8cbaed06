/* What the commands that change indexes and aliases make of the setting `search-indexes`. */
#pragma once

#include "modules/index/schema.h"

struct gf_worker;

struct gf_indexes_edit {
    const struct gf_worker *worker;
    const struct gf_bytes *words; /* behind the command's name */
    uint32_t words_count;
    struct gf_buf setting;            /* out, unless there is an error; owned */
    char error[GF_SCHEMA_ERROR_SIZE]; /* out: the whole reply; or empty */
};

void gf_indexes_edit_create(struct gf_indexes_edit *edit);
void gf_indexes_edit_alter(struct gf_indexes_edit *edit);
void gf_indexes_edit_drop(struct gf_indexes_edit *edit);
void gf_indexes_edit_drop_all(struct gf_indexes_edit *edit);
void gf_indexes_edit_add_alias(struct gf_indexes_edit *edit);
void gf_indexes_edit_update_alias(struct gf_indexes_edit *edit);
void gf_indexes_edit_remove_alias(struct gf_indexes_edit *edit);

void gf_indexes_edit_fail(struct gf_indexes_edit *edit, const char *error);
