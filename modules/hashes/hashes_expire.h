/* What the commands on expiries do to fields, once their words are read. Sets use it, too. */
#pragma once

#include "modules/hashes/hashes.h"

/* A type whose parts can expire. The functions are those of hashes.h with the same names. */
struct gf_expiring_type {
    bool (*get)(const struct gf_hash *hash, struct gf_bytes part, struct gf_dict_entry *ret_entry);
    bool (*set_expire)(struct gf_hash *hash, struct gf_bytes part, uint64_t expire_ms);
    bool (*remove)(struct gf_hash *hash, struct gf_bytes part);
    void (*changed)(struct gf_hash *hash, const char *event, struct gf_buf *parts);
    uint32_t subkeys; /* its class of GF_EVENT_SUBKEYS */
    const char *expire_event;
    const char *remove_event;
    const char *persist_event;
};

enum gf_expiry_condition {
    GF_EXPIRY_ALWAYS,
    GF_EXPIRY_NX,
    GF_EXPIRY_XX,
    GF_EXPIRY_GT,
    GF_EXPIRY_LT,
};

struct gf_expiry {
    uint64_t when_ms;
    enum gf_expiry_condition condition;
};

/* gf_expiry_condition_read - takes the next word if it is a condition. */
enum gf_expiry_condition gf_expiry_condition_read(struct gf_args *args);

/* Each of these answers a number for each word that is left of `parts`. */

/* gf_expiries_set - as HEXPIRE. */
void gf_expiries_set(const struct gf_expiring_type *type, struct gf_hash *hash,
                     struct gf_args *parts, struct gf_expiry expiry);

/* gf_expiries_answer - as HTTL: from base_ms to the expiry, in units of unit_ms, rounded up. */
void gf_expiries_answer(const struct gf_expiring_type *type, const struct gf_hash *hash,
                        struct gf_args *parts, uint64_t unit_ms, uint64_t base_ms);

/* gf_expiries_remove - as HPERSIST. */
void gf_expiries_remove(const struct gf_expiring_type *type, struct gf_hash *hash,
                        struct gf_args *parts);

/* clang-format off */
/* For the arguments of rows: a condition; the ways to say a time, and one more choice. */
#define GF_EXPIRY_CONDITION                                                                       \
    {.name = "condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,                         \
     GF_ARGS({.name = "nx", .type = GF_ARG_TOKEN, .token = "NX"},                                 \
             {.name = "xx", .type = GF_ARG_TOKEN, .token = "XX"},                                 \
             {.name = "gt", .type = GF_ARG_TOKEN, .token = "GT"},                                 \
             {.name = "lt", .type = GF_ARG_TOKEN, .token = "LT"})}
#define GF_EXPIRY_TIMES(...)                                                                      \
    {.name = "expiration", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,                        \
     GF_ARGS({.name = "seconds", .type = GF_ARG_INTEGER, .token = "EX"},                          \
             {.name = "milliseconds", .type = GF_ARG_INTEGER, .token = "PX"},                     \
             {.name = "unix-time-seconds", .type = GF_ARG_UNIX_TIME, .token = "EXAT"},            \
             {.name = "unix-time-milliseconds", .type = GF_ARG_UNIX_TIME, .token = "PXAT"},       \
             __VA_ARGS__)}
/* clang-format on */
