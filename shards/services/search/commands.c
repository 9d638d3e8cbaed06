/* The rows of the commands that query an index. */
#include "shards/services/search/commands.h"

#include <string.h>

#include "modules/aggregate/aggregate.h"
#include "modules/command/command.h"
#include "modules/hybrid/hybrid.h"
#include "modules/trait.h"
#include "shards/execution/dispatch/session.h"
#include "shards/services/search/cursor_command.h"
#include "shards/services/search/rounds.h"

const struct gf_search_engine *gf_search_engine_of(const struct gf_command *command)
{
    static const struct {
        const char *name;
        const struct gf_search_engine *engine;
    } rows[] = {
        {"FT.SEARCH", &gf_search_engine},   {"FT.AGGREGATE", &gf_aggregate_engine},
        {"FT.TAGVALS", &gf_tagvals_engine}, {"FT.INFO", &gf_info_engine},
        {"FT.DROPINDEX", &gf_drop_engine},  {"FT.DROP", &gf_drop_engine},
        {"FT.EXPLAIN", &gf_explain_engine}, {"FT.HYBRID", &gf_hybrid_engine},
    };

    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        if (strcmp(command->name, rows[i].name) == 0)
            return rows[i].engine;
    }
    return NULL;
}

void gf_search_run(struct gf_exec *x)
{
    const struct gf_search_engine *engine = gf_search_engine_of(x->command);
    struct gf_origin *origin;

    if (x->db != 0) {
        gf_reply_error_text(x->reply, "ERR indexes are in database 0 only");
    } else if (engine == &gf_drop_engine && gf_session_of(x)->queued) {
        gf_reply_error_text(x->reply, "ERR a transaction cannot delete the documents of an index");
    } else {
        origin = gf_origin_start(x, gf_search_rounds);
        origin->order.engine = engine;
        origin->outlives_client = engine == &gf_drop_engine;
    }
}

/* clang-format off */
#define QUERIES_SINCE(version) .flags = GF_HOME | GF_READ | GF_NOSCRIPT, .traits = GF_SEARCHES, \
                               .since = (version), .group = "search"
#define QUERIES QUERIES_SINCE("8.0.0")
#define TEXT(name_) {.name = (name_), .type = GF_ARG_STRING}
#define FLAG(name_, token_) \
    {.name = (name_), .type = GF_ARG_TOKEN, .token = (token_), .flags = GF_ARG_OPTIONAL}
#define NUMBER(name_, token_) \
    {.name = (name_), .type = GF_ARG_INTEGER, .token = (token_), .flags = GF_ARG_OPTIONAL}
#define BLOCK(name_, token_, ...) \
    {.name = (name_), .type = GF_ARG_BLOCK, .token = (token_), .flags = GF_ARG_OPTIONAL, \
     GF_ARGS(__VA_ARGS__)}
#define LIST(name_, token_, item) \
    BLOCK(name_, token_, {.name = "count", .type = GF_ARG_INTEGER}, \
          {.name = (item), .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE})
#define LIMIT_ARG \
    BLOCK("limit", "LIMIT", {.name = "offset", .type = GF_ARG_INTEGER}, \
          {.name = "num", .type = GF_ARG_INTEGER})
#define SHARED_ARGS \
    LIMIT_ARG, FLAG("verbatim", "VERBATIM"), LIST("params", "PARAMS", "name-or-value"), \
    NUMBER("milliseconds", "TIMEOUT"), NUMBER("dialect", "DIALECT")
#define STAGE_ARGS \
    LIST("load", "LOAD", "field"), LIST("groupby", "GROUPBY", "property"), \
    BLOCK("reduce", "REDUCE", TEXT("function"), LIST("arguments", NULL, "argument")), \
    BLOCK("apply", "APPLY", TEXT("expression"), \
          {.name = "name", .type = GF_ARG_STRING, .token = "AS"}), \
    BLOCK("filter", "FILTER", TEXT("expression")), LIST("sortby", "SORTBY", "property")
#define YIELD(name_) BLOCK(name_, "YIELD_SCORE_AS", TEXT("name"))
#define CURSOR_ARGS TEXT("index"), {.name = "cursor", .type = GF_ARG_INTEGER}

static const struct gf_command cursor_subcommands[] = {
    {
        .name = "READ", .run = gf_cursor_command, QUERIES, .arity = -4,
        .complexity = "O(N), N rows",
        .summary = "The next rows of a cursor, and its id; 0 after the last rows.",
        GF_ARGS(CURSOR_ARGS, NUMBER("count", "COUNT")),
    },
    {
        .name = "DEL", .run = gf_cursor_command, QUERIES, .arity = 4,
        .complexity = "O(1)",
        .summary = "Frees a cursor.",
        GF_ARGS(CURSOR_ARGS),
    },
    GF_HELP_ROW("8.0.0", "search"),
};

static const struct gf_command commands[] = {
    {
        .name = "FT.SEARCH", .run = gf_search_run, QUERIES, .arity = -3,
        .complexity = "O(N), N matches",
        .summary = "The number of documents that match a query, and a page of them.",
        GF_ARGS(TEXT("index"), TEXT("query"), FLAG("nocontent", "NOCONTENT"),
                FLAG("withscores", "WITHSCORES"), LIST("inkeys", "INKEYS", "name"),
                LIST("infields", "INFIELDS", "field"), LIST("return", "RETURN", "field"),
                NUMBER("slop", "SLOP"), FLAG("inorder", "INORDER"),
                BLOCK("sortby", "SORTBY", TEXT("field"), FLAG("desc", "DESC")), SHARED_ARGS),
    },
    {
        .name = "FT.AGGREGATE", .run = gf_search_run, QUERIES, .arity = -3,
        .complexity = "O(N), N matches",
        .summary = "Groups, computes, filters and sorts the documents that match a query.",
        GF_ARGS(TEXT("index"), TEXT("query"), STAGE_ARGS,
                BLOCK("cursor", "WITHCURSOR", NUMBER("count", "COUNT"), NUMBER("idle", "MAXIDLE")),
                SHARED_ARGS),
    },
    {
        .name = "FT.HYBRID", .run = gf_search_run, QUERIES_SINCE("8.4.0"), .arity = -7,
        .complexity = "O(N), N matches",
        .summary = "Ranks documents by a query and by a vector, and fuses the two rankings.",
        GF_ARGS(TEXT("index"), {.name = "query", .type = GF_ARG_STRING, .token = "SEARCH"},
                BLOCK("scorer", "SCORER", TEXT("name")), YIELD("text-score"),
                {.name = "field", .type = GF_ARG_STRING, .token = "VSIM"}, TEXT("vector"),
                LIST("knn", "KNN", "name-or-value"), LIST("range", "RANGE", "name-or-value"),
                BLOCK("vector-filter", "FILTER", TEXT("query")), YIELD("vector-score"),
                BLOCK("combine", "COMBINE", TEXT("method"),
                      {.name = "count", .type = GF_ARG_INTEGER},
                      {.name = "name-or-value", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
                STAGE_ARGS, FLAG("nosort", "NOSORT"), LIMIT_ARG,
                LIST("params", "PARAMS", "name-or-value"), NUMBER("milliseconds", "TIMEOUT")),
    },
    {
        .name = "FT.CURSOR", .arity = -2,
        .since = "8.0.0", .group = "search", .complexity = "As the subcommand's.",
        .summary = "The cursors of FT.AGGREGATE.",
        .subcommands = cursor_subcommands, .subcommands_count = GF_COUNT(cursor_subcommands),
    },
    {
        .name = "FT.EXPLAIN", .run = gf_search_run, QUERIES, .arity = -3,
        .complexity = "O(N), N bytes of the query",
        .summary = "How a query is understood, as a tree.",
        GF_ARGS(TEXT("index"), TEXT("query"), NUMBER("dialect", "DIALECT")),
    },
    {
        .name = "FT.INFO", .run = gf_search_run, QUERIES, .arity = 2,
        .complexity = "O(1)",
        .summary = "The definition of an index, and its figures from all cores and nodes.",
        GF_ARGS(TEXT("index")),
    },
    {
        .name = "FT.TAGVALS", .run = gf_search_run, QUERIES, .arity = 3,
        .complexity = "O(N), N tags",
        .summary = "The distinct values of a TAG field.",
        GF_ARGS(TEXT("index"), TEXT("field")),
    },
};
/* clang-format on */

const struct gf_module gf_query_module = {
    .abi = GF_MODULE_ABI,
    .name = "query",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
