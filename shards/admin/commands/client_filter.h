/* The filter of CLIENT LIST and CLIENT KILL: conditions that a connection must all meet.
 *
 * It is read on the client's core, and then borrowed by all cores. It is no larger than the words.
 * A condition that is given twice counts as given last, but lists of ids add up.
 */
#pragma once

#include "modules/module.h"

struct gf_client_filter;
struct gf_conn;
struct gf_exec;

/* KILL spares the caller unless told otherwise, takes a single word as an address, and takes only
 * the last ID, as in Redis. */
enum gf_filter_use { GF_FILTER_LIST, GF_FILTER_KILL };

/* gf_client_filter_create - from the words behind the subcommand. NULL: an error was answered. */
struct gf_client_filter *gf_client_filter_create(struct gf_exec *x, enum gf_filter_use use);
void gf_client_filter_destroy(struct gf_client_filter *filter);

/* gf_client_filter_matches - on the connection's core. Closed ones and circuits never match. */
bool gf_client_filter_matches(const struct gf_client_filter *filter, struct gf_conn *conn);

/* clang-format off */
#define GF_FILTER_ARG(name_, token_, type_, since_) \
    {.name = (name_), .type = (type_), .token = (token_), .flags = GF_ARG_OPTIONAL, \
     .since = (since_)}

/* For the rows of both commands: the conditions that came with Valkey 9.0. */
#define GF_FILTER_ARGS \
    GF_FILTER_ARG("name", "NAME", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("idle", "IDLE", GF_ARG_INTEGER, "9.0.0"), \
    GF_FILTER_ARG("flags", "FLAGS", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("lib-name", "LIB-NAME", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("lib-ver", "LIB-VER", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("db", "DB", GF_ARG_INTEGER, "9.0.0"), \
    GF_FILTER_ARG("capa", "CAPA", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("ip", "IP", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-type", "NOT-TYPE", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-user", "NOT-USER", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-addr", "NOT-ADDR", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-laddr", "NOT-LADDR", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-ip", "NOT-IP", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-name", "NOT-NAME", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-lib-name", "NOT-LIB-NAME", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-lib-ver", "NOT-LIB-VER", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-db", "NOT-DB", GF_ARG_INTEGER, "9.0.0"), \
    GF_FILTER_ARG("not-flags", "NOT-FLAGS", GF_ARG_STRING, "9.0.0"), \
    GF_FILTER_ARG("not-capa", "NOT-CAPA", GF_ARG_STRING, "9.0.0"), \
    {.name = "not-id", .type = GF_ARG_INTEGER, .token = "NOT-ID", \
     .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE, .since = "9.0.0"}
/* clang-format on */
