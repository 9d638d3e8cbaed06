/* What users ask of a family of keys, and what one Redis would answer. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "sim/reply.h"
#include "sim/world.h"

#define SIM_FAMILY_KEYS 4
#define SIM_ITEMS_MAX 40
#define SIM_NIL INT32_MIN

enum sim_family_type { SIM_STRINGS, SIM_LISTS, SIM_SETS, SIM_FAMILY_TYPES };

/* A string is one number, and a set is sorted. A missing key has no items. */
struct sim_value {
    uint32_t count;
    int32_t items[SIM_ITEMS_MAX];
};

struct sim_keys {
    struct sim_value of[SIM_FAMILY_KEYS];
};

/* What fills the gaps of a verb's text. */
struct sim_arguments {
    uint8_t keys[SIM_FAMILY_KEYS]; /* $a to $d: the family's, in any order */
    int32_t number;                /* $n: no other call has it; $m is a set member made of it */
    int32_t watched[2];            /* what $a and $b held after WATCH */
};

enum sim_verb_flag {
    SIM_VERB_READS = 1u << 0,
    SIM_VERB_BLOCKS = 1u << 1,  /* $t is its timeout */
    SIM_VERB_PUSHES = 1u << 2,  /* one more element is in the lists */
    SIM_VERB_POPS = 1u << 3,    /* ... or one less, unless it answers null */
    SIM_VERB_WATCHES = 1u << 4, /* sim_verb_swap follows */
    SIM_VERB_STRAYS = 1u << 5,  /* it has no undo for $a, so a failure leaves sim_verb_debit */
};

struct sim_run;

struct sim_verb {
    const char *text; /* words are separated by spaces, and commands by semicolons */
    void (*run)(struct sim_run *run);
    uint32_t keys_count; /* it uses the first so many */
    uint32_t flags;      /* enum sim_verb_flag */
};

extern const struct sim_verb sim_verb_get; /* of a string */
extern const struct sim_verb sim_verb_increment;
extern const struct sim_verb sim_verb_push;  /* to a list */
extern const struct sim_verb sim_verb_swap;  /* the transaction after WATCH */
extern const struct sim_verb sim_verb_debit; /* the first half of a transfer */
extern const struct sim_verb sim_verb_flush;
extern const struct sim_verb sim_verb_lose; /* no request: the key goes missing */

/* sim_verb_draw - any for that type that blocks, or any that does not. */
const struct sim_verb *sim_verb_draw(struct sim_world *world, enum sim_family_type type,
                                     bool blocks);
/* sim_verb_audit - the one that reads all keys. */
const struct sim_verb *sim_verb_audit(enum sim_family_type type);

/* sim_verb_run - changes `keys`. Returns the answer: a digest of the numbers and nulls in it. */
uint64_t sim_verb_run(const struct sim_verb *verb, const struct sim_arguments *arguments,
                      struct sim_keys *keys);

/* sim_answer_of - the same digest of a real reply. sim_number_of - of one element; or SIM_NIL. */
uint64_t sim_answer_of(const struct sim_reply *reply);
int32_t sim_number_of(const struct sim_reply *element);
