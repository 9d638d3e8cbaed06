/* An example of a module in C++17. No exception may leave a function that the server calls.
 *
 *   c++ -O2 -fPIC -shared -I PREFIX/include/gofish -o greet.so greet.cc
 *
 *   GREET name    "hello, name"
 */
#include <new>
#include <string>

#include "core/assert.h"
#include "modules/module.h"

static void greet(gf_exec *x) noexcept
{
    gf_bytes name = gf_args_next(x->args);

    if (!gf_args_finish(x->args, x->reply))
        return;
    try {
        std::string text = "hello, " + std::string(name.data, name.size);

        gf_reply_bulk(x->reply, {text.data(), text.size()});
    } catch (const std::bad_alloc &) {
        gf_reply_error(x->reply, GF_MSG_OOM);
    }
}

/* C++ wants the fields in the order of their struct. */
static const gf_command commands[] = {
    {
        .name = "GREET",
        .run = greet,
        .flags = GF_FAST,
        .arity = 2,
        .since = "1.0.0",
        .group = "module",
        .complexity = "O(1)",
        .summary = "Greets somebody.",
        GF_ARGS({.name = "name", .type = GF_ARG_STRING}),
    },
};

/* Without `extern`, a constant is local to its file. */
extern "C" const struct gf_module gf_module = {
    .abi = GF_MODULE_ABI,
    .name = "greet",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
