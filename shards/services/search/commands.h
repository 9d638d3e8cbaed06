/* The commands that run on all parts of an index, and their engines. */
#pragma once

#include "modules/search/engine.h"

struct gf_command;
struct gf_exec;

extern const struct gf_search_engine gf_info_engine; /* FT.INFO */
extern const struct gf_search_engine gf_drop_engine; /* FT.DROPINDEX with DD */

/* gf_search_engine_of - NULL: the command has none. */
const struct gf_search_engine *gf_search_engine_of(const struct gf_command *command);

/* gf_search_run - the `run` of a command with an engine. */
void gf_search_run(struct gf_exec *x);
