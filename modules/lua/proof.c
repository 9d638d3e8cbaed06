/* The grammar of Lua 5.1, read in one pass by recursive descent. Every value that an expression
 * yields is handed to a rule of proof_rules.h. After a failure there are no more tokens, so all
 * loops end. */
#include "modules/lua/proof.h"

#include "core/alloc.h"
#include "modules/lua/proof_rules.h"
#include "core/assert.h"

#define DEPTH_MAX 40u /* of blocks and expressions */
#define NAMES_MAX 16u /* that one statement declares */

static const struct gf_proof_value any = {.kind = GF_PROOF_ANY};
static const struct gf_proof_value nil = {.kind = GF_PROOF_KEY};

static struct gf_proof_value expression(struct gf_proof *proof);
static void statements(struct gf_proof *proof);

/* ---- tokens -------------------------------------------------------------------------------- */

static bool token_is(struct gf_lua_token token, const char *text)
{
    return (token.kind == GF_LUA_TOKEN_WORD || token.kind == GF_LUA_TOKEN_SYMBOL) &&
           token.text.data[0] == text[0] && gf_bytes_equal(token.text, gf_bytes_of(text));
}

static bool at(const struct gf_proof *proof, const char *text)
{
    return token_is(proof->token, text);
}

static bool at_name_before(const struct gf_proof *proof, const char *text)
{
    struct gf_bytes rest = proof->rest;

    return proof->token.kind == GF_LUA_TOKEN_WORD && token_is(gf_lua_token_pop(&rest), text);
}

static bool at_literal(const struct gf_proof *proof)
{
    return proof->token.kind == GF_LUA_TOKEN_STRING || proof->token.kind == GF_LUA_TOKEN_LITERAL;
}

static bool at_block_end(const struct gf_proof *proof)
{
    return proof->token.kind == GF_LUA_TOKEN_END || at(proof, "end") || at(proof, "else") ||
           at(proof, "elseif") || at(proof, "until");
}

static struct gf_bytes advance(struct gf_proof *proof)
{
    struct gf_bytes text = proof->token.text;

    proof->token = gf_lua_token_pop(&proof->rest);
    return text;
}

static bool skip(struct gf_proof *proof, const char *text)
{
    if (!at(proof, text))
        return false;
    advance(proof);
    return true;
}

static bool skip_operator(struct gf_proof *proof)
{
    static const char *const operators[] = {
        "+", "-", "*", "/", "%", "^", "..", "==", "~=", "<", "<=", ">", ">=", "and", "or"};

    for (size_t i = 0; i < GF_COUNT(operators); i++) {
        if (skip(proof, operators[i]))
            return true;
    }
    return false;
}

static void expect(struct gf_proof *proof, const char *text)
{
    gf_proof_require(proof, skip(proof, text));
}

static struct gf_bytes name(struct gf_proof *proof)
{
    return gf_proof_require(proof, proof->token.kind == GF_LUA_TOKEN_WORD) ? advance(proof)
                                                                           : GF_BYTES("");
}

static uint32_t name_list(struct gf_proof *proof, struct gf_bytes ret_names[NAMES_MAX])
{
    uint32_t count = 0;

    do
        ret_names[count++] = name(proof);
    while (skip(proof, ",") && gf_proof_require(proof, count < NAMES_MAX));
    return count;
}

/* ---- expressions --------------------------------------------------------------------------- */

static void escaping_expressions(struct gf_proof *proof)
{
    do
        gf_proof_escape(proof, expression(proof));
    while (skip(proof, ","));
}

static struct gf_proof_value literal(struct gf_proof *proof)
{
    bool is_plain = proof->token.kind == GF_LUA_TOKEN_STRING;

    return (struct gf_proof_value){.kind = is_plain ? GF_PROOF_STRING : GF_PROOF_ANY,
                                   .text = advance(proof)};
}

static struct gf_proof_value function_body(struct gf_proof *proof, struct gf_proof_value function)
{
    struct gf_proof_value parameter = any;
    uint32_t outer_count = proof->outer_count;

    if (function.kind == GF_PROOF_CALLBACK)
        parameter = (struct gf_proof_value){.kind = GF_PROOF_KEYS, .premise = function.premise};
    proof->outer_count = proof->locals_count;
    expect(proof, "(");
    for (bool more = !at(proof, ")"); more; more = skip(proof, ",")) {
        if (skip(proof, "..."))
            gf_proof_declare(proof, GF_BYTES("arg"), any); /* Lua 5.1 does so, too */
        else if (function.kind == GF_PROOF_HELPER)
            gf_proof_declare_parameter(proof, name(proof), function);
        else
            gf_proof_declare(proof, name(proof), parameter);
        parameter = any;
    }
    expect(proof, ")");
    statements(proof);
    expect(proof, "end");
    proof->locals_count = proof->outer_count;
    proof->outer_count = outer_count;
    return function;
}

/* registers: the table is the argument of redis.register_function, so nothing else can see it. */
static struct gf_proof_value table(struct gf_proof *proof, bool registers)
{
    expect(proof, "{");
    for (bool more = true; more && !at(proof, "}"); more = skip(proof, ",") || skip(proof, ";")) {
        struct gf_proof_value value;

        if (skip(proof, "[")) {
            escaping_expressions(proof);
            expect(proof, "]");
            expect(proof, "=");
        } else if (at_name_before(proof, "=")) {
            advance(proof);
            expect(proof, "=");
        }
        value = expression(proof);
        if (!registers || value.kind != GF_PROOF_CALLBACK)
            gf_proof_escape(proof, value);
    }
    expect(proof, "}");
    return any;
}

static struct gf_proof_value arguments(struct gf_proof *proof, struct gf_proof_value callee)
{
    struct gf_proof_call call = gf_proof_call_begin(proof, callee);
    bool registers = callee.kind == GF_PROOF_REGISTER;

    if (!skip(proof, "(")) {
        gf_proof_call_add(proof, &call,
                          at_literal(proof) ? literal(proof) : table(proof, registers), true);
        return gf_proof_call_result(&call);
    }
    for (bool more = !at(proof, ")"); more; more = skip(proof, ",")) {
        struct gf_proof_value argument =
            registers && at(proof, "{") ? table(proof, true) : expression(proof);

        gf_proof_call_add(proof, &call, argument, !at(proof, ","));
    }
    expect(proof, ")");
    return gf_proof_call_result(&call);
}

static struct gf_proof_value primary(struct gf_proof *proof)
{
    if (!skip(proof, "("))
        return gf_proof_read(proof, name(proof));
    escaping_expressions(proof);
    expect(proof, ")");
    return any;
}

/* A primary with its fields and calls. may_assign: it may be the target of an assignment. */
static struct gf_proof_value suffixed(struct gf_proof *proof, bool may_assign)
{
    struct gf_proof_value value = primary(proof);

    for (;;) {
        struct gf_proof_value before = value;

        if (skip(proof, ".")) {
            value = gf_proof_index(proof, value, name(proof));
        } else if (skip(proof, "[")) {
            escaping_expressions(proof);
            expect(proof, "]");
            value = gf_proof_index(proof, value, GF_BYTES(""));
        } else if (skip(proof, ":")) {
            gf_proof_escape(proof, value);
            name(proof);
            value = arguments(proof, any);
        } else if (at(proof, "(") || at(proof, "{") || at_literal(proof)) {
            value = arguments(proof, value);
        } else {
            return value;
        }
        if (may_assign && (at(proof, "=") || at(proof, ",")))
            gf_proof_escape(proof, before);
    }
}

static struct gf_proof_value simple(struct gf_proof *proof)
{
    if (at_literal(proof))
        return literal(proof);
    if (skip(proof, "nil"))
        return nil;
    if (skip(proof, "true") || skip(proof, "false"))
        return any;
    if (skip(proof, "..."))
        return (struct gf_proof_value){.kind = GF_PROOF_ANY_LIST};
    if (skip(proof, "function"))
        return function_body(proof, gf_proof_function(proof));
    return at(proof, "{") ? table(proof, false) : suffixed(proof, false);
}

/* A unary operator does not let KEYS escape. But `^` binds tighter, and may call a metamethod. */
static struct gf_proof_value operand(struct gf_proof *proof)
{
    struct gf_proof_value value;
    bool has_operator = false;

    while (skip(proof, "#") || skip(proof, "-") || skip(proof, "not"))
        has_operator = true;
    value = simple(proof);
    if (!has_operator)
        return value;
    if (value.kind != GF_PROOF_KEYS || at(proof, "^"))
        gf_proof_escape(proof, value);
    return any;
}

/* Both sides of a binary operator escape, so precedence does not matter. */
static struct gf_proof_value expression(struct gf_proof *proof)
{
    struct gf_proof_value value;

    if (!gf_proof_require(proof, !proof->failed && proof->depth < DEPTH_MAX))
        return any;
    proof->depth++;
    for (value = operand(proof); skip_operator(proof); value = any) {
        gf_proof_escape(proof, value);
        gf_proof_escape(proof, operand(proof));
    }
    proof->depth--;
    return value;
}

/* ---- statements ---------------------------------------------------------------------------- */

static void block(struct gf_proof *proof)
{
    uint32_t locals_count = proof->locals_count;

    statements(proof);
    proof->locals_count = locals_count;
}

static void do_statement(struct gf_proof *proof)
{
    expect(proof, "do");
    block(proof);
    expect(proof, "end");
}

static void if_statement(struct gf_proof *proof)
{
    do {
        escaping_expressions(proof);
        expect(proof, "then");
        block(proof);
    } while (skip(proof, "elseif"));
    if (skip(proof, "else"))
        block(proof);
    expect(proof, "end");
}

static void for_statement(struct gf_proof *proof)
{
    struct gf_bytes names[NAMES_MAX];
    uint32_t count = name_list(proof, names);
    struct gf_proof_value element = any;
    struct gf_proof_value first;

    gf_proof_require(proof, skip(proof, "=") || skip(proof, "in"));
    first = expression(proof);
    if (first.kind == GF_PROOF_KEY_LOOP && at(proof, "do"))
        element = (struct gf_proof_value){.kind = GF_PROOF_KEY, .premise = first.premise};
    else
        gf_proof_escape(proof, first);
    if (skip(proof, ","))
        escaping_expressions(proof);
    for (uint32_t i = 0; i < count; i++)
        gf_proof_declare(proof, names[i], i == 1 ? element : any);
    do_statement(proof);
}

static void function_statement(struct gf_proof *proof)
{
    if (at_name_before(proof, "("))
        gf_proof_assign(proof, name(proof), any);
    else
        gf_proof_escape(proof, gf_proof_read(proof, name(proof)));
    while (skip(proof, "."))
        name(proof);
    if (skip(proof, ":")) {
        name(proof);
        gf_proof_declare(proof, GF_BYTES("self"), any);
    }
    function_body(proof, any);
}

static void local_function(struct gf_proof *proof)
{
    struct gf_proof_value function = gf_proof_function(proof);

    gf_proof_declare(proof, name(proof), function);
    function_body(proof, function);
}

static void local_variables(struct gf_proof *proof)
{
    struct gf_bytes names[NAMES_MAX];
    struct gf_proof_value values[NAMES_MAX];
    struct gf_proof_value rest = nil; /* for names without an expression of their own */
    uint32_t count = name_list(proof, names);
    uint32_t given = 0;

    for (bool more = skip(proof, "="); more && gf_proof_require(proof, given < count); given++) {
        values[given] = expression(proof);
        rest = values[given].kind == GF_PROOF_KEY_LIST ? values[given] : any;
        more = skip(proof, ",");
    }
    for (uint32_t i = 0; i < count; i++)
        gf_proof_declare(proof, names[i], i < given ? values[i] : rest);
}

static void assignment_or_call(struct gf_proof *proof)
{
    if (at_name_before(proof, "=")) {
        struct gf_bytes target = name(proof);

        expect(proof, "=");
        gf_proof_assign(proof, target, expression(proof));
        return;
    }
    do {
        if (at_name_before(proof, ",") || at_name_before(proof, "="))
            gf_proof_assign(proof, name(proof), any);
        else
            suffixed(proof, true);
    } while (skip(proof, ","));
    if (skip(proof, "="))
        escaping_expressions(proof);
}

/* Any but `local`. The variables that it declares end with it. */
static void statement(struct gf_proof *proof)
{
    uint32_t locals_count = proof->locals_count;

    if (skip(proof, "if")) {
        if_statement(proof);
    } else if (skip(proof, "for")) {
        for_statement(proof);
    } else if (skip(proof, "while")) {
        escaping_expressions(proof);
        do_statement(proof);
    } else if (at(proof, "do")) {
        do_statement(proof);
    } else if (skip(proof, "repeat")) {
        statements(proof);
        expect(proof, "until");
        escaping_expressions(proof);
    } else if (skip(proof, "function")) {
        function_statement(proof);
    } else if (skip(proof, "return")) {
        if (!at_block_end(proof) && !at(proof, ";"))
            escaping_expressions(proof);
    } else if (!skip(proof, "break") && !skip(proof, ";")) {
        assignment_or_call(proof);
    }
    proof->locals_count = locals_count;
}

static void statements(struct gf_proof *proof)
{
    gf_proof_require(proof, ++proof->depth < DEPTH_MAX);
    while (!at_block_end(proof)) {
        if (!skip(proof, "local"))
            statement(proof);
        else if (skip(proof, "function"))
            local_function(proof);
        else
            local_variables(proof);
    }
    proof->depth--;
}

static struct gf_bytes without_shebang(struct gf_bytes text)
{
    if (text.size == 0 || text.data[0] != '#')
        return text;
    for (; text.size > 0 && text.data[0] != '\n'; text.size--)
        text.data++;
    return text;
}

static bool prove(const struct gf_registry *registry, struct gf_bytes text, bool is_library,
                  bool must_be_silent)
{
    struct gf_proof *proof;
    bool is_proven;

    if (text.size > GF_LUA_PROOF_SIZE_MAX)
        return false;
    proof = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*proof));
    proof->registry = registry;
    proof->is_library = is_library;
    proof->must_be_silent = must_be_silent;
    proof->rest = without_shebang(text);
    advance(proof);
    statements(proof);
    is_proven = !proof->failed && proof->token.kind == GF_LUA_TOKEN_END;
    gf_free(GF_MEMORY_OTHER, proof);
    return is_proven;
}

bool gf_lua_prove_keys(const struct gf_registry *registry, struct gf_bytes text, bool is_library)
{
    return prove(registry, text, is_library, false);
}

bool gf_lua_prove_silent(const struct gf_registry *registry, struct gf_bytes text, bool is_library)
{
    return prove(registry, text, is_library, true);
}
