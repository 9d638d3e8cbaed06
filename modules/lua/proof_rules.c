/* The rules of the key proof. See proof_rules.h. */
#include "modules/lua/proof_rules.h"

#include <string.h>

#include "modules/calls.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "modules/trait.h"

static const struct gf_proof_value any = {.kind = GF_PROOF_ANY};

/* These lead neither to the table of globals nor to the compiler. */
static const char *const harmless_globals[] = {
    "ARGV",     "tonumber", "tostring", "math",   "string", "table",        "type", "cjson",
    "cmsgpack", "struct",   "bit",      "assert", "error",  "next",         "os",   "pcall",
    "xpcall",   "select",   "rawequal", "rawget", "rawset", "setmetatable",
};

static bool is(struct gf_bytes name, const char *text)
{
    return gf_bytes_equal(name, gf_bytes_of(text));
}

bool gf_proof_require(struct gf_proof *proof, bool condition)
{
    if (!condition) {
        proof->failed = true;
        proof->token.kind = GF_LUA_TOKEN_END;
        proof->rest.size = 0;
    }
    return condition;
}

/* ---- premises ------------------------------------------------------------------------------ */

static bool is_of_parameter(const struct gf_proof_premise *premise)
{
    return premise && premise->is_of_parameter;
}

static struct gf_proof_premise *premise_add(struct gf_proof *proof, struct gf_proof_premise *parent)
{
    if (!gf_proof_require(proof, proof->premises_count < GF_PROOF_PREMISES_MAX))
        return NULL;
    proof->premises[proof->premises_count] =
        (struct gf_proof_premise){.parent = parent, .is_of_parameter = is_of_parameter(parent)};
    return &proof->premises[proof->premises_count++];
}

static void premise_need(struct gf_proof *proof, struct gf_proof_premise *premise)
{
    for (; premise && !premise->needed; premise = premise->parent) {
        premise->needed = true;
        gf_proof_require(proof, !premise->broken);
    }
}

static void premise_break(struct gf_proof *proof, struct gf_proof_premise *premise)
{
    if (gf_proof_require(proof, premise && !premise->needed))
        premise->broken = true;
}

/* ---- values -------------------------------------------------------------------------------- */

void gf_proof_escape(struct gf_proof *proof, struct gf_proof_value value)
{
    gf_proof_require(proof, value.kind != GF_PROOF_REDIS && value.kind != GF_PROOF_CALL);
    if (value.kind == GF_PROOF_KEYS || value.kind == GF_PROOF_KEY_LOOP ||
        value.kind == GF_PROOF_CALLBACK || value.kind == GF_PROOF_HELPER)
        premise_break(proof, value.premise);
}

struct gf_proof_value gf_proof_function(struct gf_proof *proof)
{
    return (struct gf_proof_value){.kind = proof->is_library ? GF_PROOF_CALLBACK : GF_PROOF_HELPER,
                                   .premise = premise_add(proof, NULL)};
}

struct gf_proof_value gf_proof_index(struct gf_proof *proof, struct gf_proof_value table,
                                     struct gf_bytes field)
{
    if (table.kind == GF_PROOF_KEYS)
        return (struct gf_proof_value){.kind = GF_PROOF_KEY, .premise = table.premise};
    if (table.kind != GF_PROOF_REDIS || field.size == 0)
        gf_proof_escape(proof, table);
    else if (is(field, "call") || is(field, "pcall"))
        return (struct gf_proof_value){.kind = GF_PROOF_CALL};
    else if (is(field, "register_function"))
        return (struct gf_proof_value){.kind = GF_PROOF_REGISTER};
    return any;
}

/* ---- variables ----------------------------------------------------------------------------- */

static const struct gf_proof_local *local_find(const struct gf_proof *proof, struct gf_bytes name)
{
    for (uint32_t i = proof->locals_count; i > 0; i--) {
        if (gf_bytes_equal(proof->locals[i - 1].name, name))
            return &proof->locals[i - 1];
    }
    return NULL;
}

/* An upvalue in a library can carry a key from one FCALL to the next, which has other keys. */
static bool outlives_run(const struct gf_proof *proof, const struct gf_proof_local *local)
{
    return proof->is_library && local < proof->locals + proof->outer_count;
}

void gf_proof_declare(struct gf_proof *proof, struct gf_bytes name, struct gf_proof_value value)
{
    if (value.kind == GF_PROOF_KEY || value.kind == GF_PROOF_KEY_LIST) {
        value.kind = GF_PROOF_KEY;
        value.premise = premise_add(proof, value.premise);
    } else if (value.kind == GF_PROOF_ANY_LIST || value.kind == GF_PROOF_STRING ||
               value.kind == GF_PROOF_KEY_LOOP) {
        gf_proof_escape(proof, value);
        value = any;
    }
    if (gf_proof_require(proof, proof->locals_count < GF_PROOF_LOCALS_MAX))
        proof->locals[proof->locals_count++] =
            (struct gf_proof_local){.name = name, .value = value};
}

void gf_proof_declare_parameter(struct gf_proof *proof, struct gf_bytes name,
                                struct gf_proof_value helper)
{
    gf_proof_declare(proof, name,
                     (struct gf_proof_value){.kind = GF_PROOF_KEY, .premise = helper.premise});
    if (!proof->failed)
        helper.premise[++helper.premise->parameters_count].is_of_parameter = true;
}

/* Most parameters are no keys, so an assignment must not make the proof depend on them. */
void gf_proof_assign(struct gf_proof *proof, struct gf_bytes name, struct gf_proof_value value)
{
    const struct gf_proof_local *local = local_find(proof, name);

    gf_proof_escape(proof, value);
    if (!gf_proof_require(proof, local != NULL) || local->value.kind == GF_PROOF_ANY)
        return;
    if (local->value.kind == GF_PROOF_KEY && value.kind == GF_PROOF_KEY &&
        !outlives_run(proof, local) && !is_of_parameter(value.premise) &&
        !is_of_parameter(local->value.premise))
        premise_need(proof, value.premise);
    else
        premise_break(proof, local->value.premise);
}

static struct gf_proof_value global_read(struct gf_proof *proof, struct gf_bytes name)
{
    if (is(name, "KEYS") && !proof->is_library)
        return (struct gf_proof_value){.kind = GF_PROOF_KEYS, .premise = &proof->keys_unchanged};
    if (is(name, "redis") || is(name, "server"))
        return (struct gf_proof_value){.kind = GF_PROOF_REDIS};
    if (is(name, "unpack"))
        return (struct gf_proof_value){.kind = GF_PROOF_UNPACK};
    if (is(name, "ipairs") || is(name, "pairs"))
        return (struct gf_proof_value){.kind = GF_PROOF_PAIRS};
    for (size_t i = 0; i < GF_COUNT(harmless_globals); i++) {
        if (is(name, harmless_globals[i]))
            return any;
    }
    gf_proof_require(proof, false);
    return any;
}

struct gf_proof_value gf_proof_read(struct gf_proof *proof, struct gf_bytes name)
{
    const struct gf_proof_local *local = local_find(proof, name);

    if (!local)
        return global_read(proof, name);
    if (outlives_run(proof, local) &&
        (local->value.kind == GF_PROOF_KEY || local->value.kind == GF_PROOF_KEYS)) {
        gf_proof_escape(proof, local->value);
        return any;
    }
    return local->value;
}

/* ---- calls --------------------------------------------------------------------------------- */

/* In a script, some forms of these commands take all keys, though their rows do not say so. */
static bool may_count_keys(const struct gf_command *command)
{
    return is(gf_bytes_of(command->name), "INFO") || is(gf_bytes_of(command->name), "CLUSTER");
}

/* NULL unless the command's keys have fixed positions. A module's command may be replaced later. */
static const struct gf_command *command_find(const struct gf_registry *registry,
                                             struct gf_proof_value name, struct gf_proof_value next)
{
    const struct gf_bytes words[] = {name.text, next.text};
    const struct gf_command *command =
        name.kind == GF_PROOF_STRING ? gf_registry_find_public(registry, name.text) : NULL;
    const struct gf_command *container;

    if (!command || gf_registry_module_of(registry, command) || may_count_keys(command))
        return NULL;
    if (strcmp(command->name, "INFO") == 0 || strcmp(command->name, "CLUSTER") == 0)
        return NULL; /* a script takes all keys when these count them */
    if (command->subcommands_count > 0)
        command = next.kind == GF_PROOF_STRING
                      ? gf_registry_find_words(registry, words, 2, &container)
                      : NULL;
    if (!command || command->find_keys || command->finds_more ||
        (command->flags & (GF_ALL_KEYS | GF_CURSOR)) || (command->more_flags & GF_CALLS))
        return NULL;
    return command;
}

/* Whether the word at `index` may be a key; with `or_later`, also any word behind it. */
static bool may_be_key(const struct gf_command *command, int index, bool or_later)
{
    if (command->key_first == 0 || (command->key_last >= 0 && index > command->key_last))
        return false;
    if (or_later || index < command->key_first)
        return or_later;
    return command->key_step <= 1 || (index - command->key_first) % command->key_step == 0;
}

static bool is_list(struct gf_proof_value value)
{
    return value.kind == GF_PROOF_ANY_LIST || value.kind == GF_PROOF_KEY_LIST ||
           value.kind == GF_PROOF_KEY_LOOP;
}

static void key_require(struct gf_proof *proof, struct gf_proof_value value)
{
    gf_proof_require(proof, value.kind == GF_PROOF_KEY || value.kind == GF_PROOF_KEY_LIST);
    premise_need(proof, value.premise);
}

static void word_check(struct gf_proof *proof, struct gf_proof_call *call,
                       struct gf_proof_value word, bool is_last)
{
    if (call->count == 0 && !is_last)
        return;
    if (!call->command)
        call->command = command_find(proof->registry, call->first, call->count == 1 ? word : any);
    if (!gf_proof_require(proof, call->command != NULL) ||
        !gf_proof_require(proof,
                          !proof->must_be_silent || !(call->command->traits & GF_PUBLISHES)) ||
        !may_be_key(call->command, (int)call->count, is_last && is_list(word)))
        return;
    key_require(proof, word);
}

/* The helper's body has shown which parameters must be keys. If the call is within that body, the
 * rest of it must need no further one. */
static void argument_check(struct gf_proof *proof, const struct gf_proof_call *call,
                           struct gf_proof_value argument, bool is_last)
{
    for (uint32_t i = call->count; i < call->helper->parameters_count; i++) {
        struct gf_proof_premise *parameter = &call->helper[1 + i];

        if (parameter->needed)
            key_require(proof, argument);
        else
            premise_break(proof, parameter);
        if (!is_last || !is_list(argument))
            break;
    }
}

static bool reads_keys(const struct gf_proof_call *call)
{
    return call->first.kind == GF_PROOF_KEYS &&
           (call->callee == GF_PROOF_UNPACK || call->callee == GF_PROOF_PAIRS);
}

struct gf_proof_call gf_proof_call_begin(struct gf_proof *proof, struct gf_proof_value callee)
{
    if (callee.kind == GF_PROOF_HELPER)
        return (struct gf_proof_call){.callee = callee.kind, .helper = callee.premise};
    if (callee.kind != GF_PROOF_CALL)
        gf_proof_escape(proof, callee);
    return (struct gf_proof_call){.callee = callee.kind};
}

void gf_proof_call_add(struct gf_proof *proof, struct gf_proof_call *call,
                       struct gf_proof_value argument, bool is_last)
{
    bool registers = call->callee == GF_PROOF_REGISTER && argument.kind == GF_PROOF_CALLBACK;

    if (call->count == 0)
        call->first = argument;
    if (call->callee == GF_PROOF_CALL)
        word_check(proof, call, argument, is_last);
    if (call->helper)
        argument_check(proof, call, argument, is_last);
    if (!registers && !(call->count == 0 && reads_keys(call)))
        gf_proof_escape(proof, argument);
    call->count++;
}

struct gf_proof_value gf_proof_call_result(const struct gf_proof_call *call)
{
    if (!reads_keys(call))
        return (struct gf_proof_value){.kind = GF_PROOF_ANY_LIST};
    return (struct gf_proof_value){
        .kind = call->callee == GF_PROOF_UNPACK ? GF_PROOF_KEY_LIST : GF_PROOF_KEY_LOOP,
        .premise = call->first.premise,
    };
}
