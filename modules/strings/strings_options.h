/* The options that SET, GETEX, MSETEX, INCREX and DELEX share: expiries and conditions. */
#pragma once

#include "modules/module.h"

enum gf_string_option {
    GF_STRING_EX = 1u << 0,
    GF_STRING_PX = 1u << 1,
    GF_STRING_EXAT = 1u << 2,
    GF_STRING_PXAT = 1u << 3,
    GF_STRING_KEEPTTL = 1u << 4,
    GF_STRING_PERSIST = 1u << 5,
    GF_STRING_NX = 1u << 6,
    GF_STRING_XX = 1u << 7,
    GF_STRING_GET = 1u << 8,
    GF_STRING_IFEQ = 1u << 9,
    GF_STRING_IFNE = 1u << 10,
    GF_STRING_IFDEQ = 1u << 11,
    GF_STRING_IFDNE = 1u << 12,
};

#define GF_STRING_EXPIRES (GF_STRING_EX | GF_STRING_PX | GF_STRING_EXAT | GF_STRING_PXAT)
#define GF_STRING_TTL (GF_STRING_EXPIRES | GF_STRING_KEEPTTL | GF_STRING_PERSIST)
#define GF_STRING_EXISTENCE (GF_STRING_NX | GF_STRING_XX)
#define GF_STRING_COMPARES (GF_STRING_IFEQ | GF_STRING_IFNE | GF_STRING_IFDEQ | GF_STRING_IFDNE)

/* The options of one command line. */
struct gf_string_options {
    uint32_t given;         /* enum gf_string_option */
    struct gf_bytes amount; /* what follows EX, PX, EXAT or PXAT; not yet a number */
    struct gf_bytes match;  /* what follows IFEQ, IFNE, IFDEQ or IFDNE */
};

/* gf_string_option_of - the option that a word names, or 0. */
uint32_t gf_string_option_of(struct gf_bytes word);

/* gf_string_options_read - all words that are left; false when an error was answered. */
bool gf_string_options_read(struct gf_exec *x, uint32_t allowed,
                            struct gf_string_options *ret_options);

/* gf_string_options_expire - the moment that EX, PX, EXAT or PXAT mean.
 *
 * ret_expire_ms  untouched when none of them was given
 * Returns        false when the time is no number or out of range: the error is answered then
 */
bool gf_string_options_expire(struct gf_exec *x, const struct gf_string_options *options,
                              uint64_t *ret_expire_ms);

/* gf_string_options_allow - whether NX and XX allow a write to a key that exists, or does not. */
static inline bool gf_string_options_allow(const struct gf_string_options *options, bool exists)
{
    return (options->given & (exists ? GF_STRING_NX : GF_STRING_XX)) == 0;
}

/* clang-format off */

/* The same options in a command's row. */
#define GF_STRING_ARGS_EXISTENCE                                                                  \
    {.name = "nx", .type = GF_ARG_TOKEN, .token = "NX"},                                          \
    {.name = "xx", .type = GF_ARG_TOKEN, .token = "XX"}
#define GF_STRING_ARGS_COMPARE(version)                                                           \
    {.name = "ifeq-value", .type = GF_ARG_STRING, .token = "IFEQ", .since = version},             \
    {.name = "ifne-value", .type = GF_ARG_STRING, .token = "IFNE", .since = version},             \
    {.name = "ifdeq-digest", .type = GF_ARG_INTEGER, .token = "IFDEQ", .since = version},         \
    {.name = "ifdne-digest", .type = GF_ARG_INTEGER, .token = "IFDNE", .since = version}
#define GF_STRING_ARGS_IN(version)                                                                \
    {.name = "seconds", .type = GF_ARG_INTEGER, .token = "EX", .since = version},                 \
    {.name = "milliseconds", .type = GF_ARG_INTEGER, .token = "PX", .since = version}
#define GF_STRING_ARGS_AT(version)                                                                \
    {.name = "unix-time-seconds", .type = GF_ARG_UNIX_TIME, .token = "EXAT", .since = version},   \
    {.name = "unix-time-milliseconds", .type = GF_ARG_UNIX_TIME, .token = "PXAT", .since = version}

/* clang-format on */
