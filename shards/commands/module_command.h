/* The list of loaded modules, which MODULE LIST and HELLO share. */
#pragma once

struct gf_exec;

/* gf_modules_reply - an array of those that were loaded: MODULE LIST, and part of HELLO. */
void gf_modules_reply(struct gf_exec *x);
