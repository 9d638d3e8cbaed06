/* MEMORY SAMPLE. Its row is in memory_command.c. */
#pragma once

struct gf_exec;

void gf_memory_sample(struct gf_exec *x);
