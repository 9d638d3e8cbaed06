/* The way from a running command to its slice. slice.h has the rest of slice_pace.c. */
#pragma once

struct gf_exec;
struct gf_slice;
struct gf_worker;

/* gf_slice_of_exec - NULL: the command runs in one go, or in a replay, or on copies of its keys. */
struct gf_slice *gf_slice_of_exec(const struct gf_worker *worker, const struct gf_exec *x);
