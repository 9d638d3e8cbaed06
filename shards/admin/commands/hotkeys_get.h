/* HOTKEYS GET. Its row is in hotkeys_command.c. */
#pragma once

#define GF_HOTKEYS_MAX 64 /* the highest COUNT */

struct gf_exec;

void gf_hotkeys_get(struct gf_exec *x);
