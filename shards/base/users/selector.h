/* A selector: commands, keys, channels and databases that a user may use together.
 *
 * Commands stay a list of rules, of which the last that fits decides. So a rule also holds for a
 * module that is loaded later.
 */
#pragma once

#include "core/buf.h"

struct gf_registry;

#define GF_RULES_MAX 4096u /* of one kind, in one selector */
#define GF_RULE_SYNTAX "Syntax error"
#define GF_RULE_TOO_MANY "Too many rules of this kind"
#define GF_RULE_SPACES GF_BYTES(" \t\n\v\f\r\0") /* no name or pattern has these */

enum gf_grant {
    GF_GRANT_NONE = 0,
    GF_GRANT_READ = 1,
    GF_GRANT_WRITE = 2,
    GF_GRANT_ALL = 3,
};

struct gf_rule {
    struct gf_bytes text; /* a pattern, a number, "get", "config|get" or "@read"; owned */
    uint8_t grant;        /* enum gf_grant; only keys tell reading from writing */
    bool is_prefix;       /* a pattern whose only wildcard is a star at its end */
};

struct gf_rules {
    struct gf_rule *items; /* owned */
    uint32_t count;
    bool has_all; /* of commands: before the items apply. The other kinds have no items then. */
};

enum gf_rule_kind {
    GF_RULES_KEYS,
    GF_RULES_CHANNELS,
    GF_RULES_DATABASES,
    GF_RULES_COMMANDS,
    GF_RULES_KINDS,
};

struct gf_selector {
    struct gf_rules rules[GF_RULES_KINDS];
    uint8_t *verdicts; /* by row id, as rights.c finds them; NULL until the first; owned */
};

/* How rules are read. */
struct gf_rule_context {
    const struct gf_registry *registry; /* NULL: any name of a command is taken */
    bool grants_channels;               /* a new selector has all channels */
};

void gf_selector_init(struct gf_selector *selector, struct gf_rule_context context);
void gf_selector_deinit(struct gf_selector *selector);

/* gf_selector_apply - one rule, which is not empty. Returns NULL, or what is wrong with it. */
const char *gf_selector_apply(struct gf_selector *selector, struct gf_bytes rule,
                              struct gf_rule_context context);

/* gf_selector_format - appends rules that make this selector, each behind a space.
 * gf_selector_format_kind - those of one kind that grant something, as ACL GETUSER shows them. */
void gf_selector_format(const struct gf_selector *selector, struct gf_buf *out);
void gf_selector_format_kind(const struct gf_selector *selector, enum gf_rule_kind kind,
                             struct gf_buf *out);
