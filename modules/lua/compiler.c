/* Repairs to Lua's compiler, which keep its time short. See layout.h. */
#include "modules/lua/layout.h"

#define OPERATOR_AND 13
#define OPERATOR_OR 14
#define NO_JUMPS (-1)
#define TOKEN_NAME 285

/* The unit of work is one comparison of two names. */
#define TOKEN_WORK 128
#define FUNCTION_WORK 16 /* to pass one enclosing function in the search for a name */

/* The beginnings of Lua's expdesc, FuncState and LexState. */
struct expression {
    int kind;
    lua_Number value;
    int jumps_if_true, jumps_if_false;
};

struct function {
    void *prototype, *constants;
    const struct function *outer;
    void *lexer, *L, *block;
    int position, last_target, jumps, free_register, constants_count, inner_count;
    short locals_count;
    uint8_t visible_locals_count;
};

struct lexer {
    int byte, line, last_line;
    struct {
        int kind;
        lua_Number value;
    } token, ahead;
    const struct function *function;
    lua_State *L;
};

_Noreturn void luaX_syntaxerror(struct lexer *lexer, const char *text);

void gf_lua_next_token(struct lexer *lexer) WRAPS(luaX_next);
void gf_lua_join_jumps(void *function, int *list, int more) WRAPS(luaK_concat);
void gf_lua_infix(void *function, int operation, struct expression *left) WRAPS(luaK_infix);
void real_next_token(struct lexer *lexer) REAL(luaX_next);
void real_join_jumps(void *function, int *list, int more) REAL(luaK_concat);
void real_infix(void *function, int operation, struct expression *left) REAL(luaK_infix);

/* Outside a run the compiler cannot pause, so its work is limited. It compares a name with every
 * visible local variable, and there can be tens of thousands. */
void gf_lua_next_token(struct lexer *lexer)
{
    struct gf_lua *lua = owner_of(lexer->L);

    real_next_token(lexer);
    if (!lua || lua->running)
        return;
    lua->compile_work_left -= TOKEN_WORK;
    if (lexer->token.kind == TOKEN_NAME) {
        for (const struct function *at = lexer->function; at; at = at->outer)
            lua->compile_work_left -= FUNCTION_WORK + at->visible_locals_count;
    }
    if (lua->compile_work_left < 0)
        luaX_syntaxerror(lexer, "script is too complex");
}

/* For each `elseif` and `break`, Lua walks to the end of a list of jumps, so a megabyte of them
 * takes seconds. The order of the list does not matter: here the new jumps go in front. */
void gf_lua_join_jumps(void *function, int *list, int more)
{
    real_join_jumps(function, &more, *list);
    *list = more;
}

/* Each `and` and `or` walks such a list, too. So the list is set aside while Lua adds to it. */
void gf_lua_infix(void *function, int operation, struct expression *left)
{
    int *list = operation == OPERATOR_AND ? &left->jumps_if_false : &left->jumps_if_true;
    int earlier = NO_JUMPS;

    if (operation == OPERATOR_AND || operation == OPERATOR_OR) {
        earlier = *list;
        *list = NO_JUMPS;
    }
    real_infix(function, operation, left);
    real_join_jumps(function, list, earlier);
}
