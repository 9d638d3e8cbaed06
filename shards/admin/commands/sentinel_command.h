/* What INFO and ROLE answer on sentinel-port. */
#pragma once

struct gf_buf;
struct gf_exec;
struct gf_worker;

void gf_sentinel_role(struct gf_exec *x);

/* The lines of INFO's two sections, without their titles. */
void gf_sentinel_info_server(const struct gf_worker *worker, struct gf_buf *text);
void gf_sentinel_info(const struct gf_worker *worker, struct gf_buf *text);
