/* The table of conditions, how each is read, and what it asks. See client_filter.h. */
#include "shards/admin/commands/client_filter.h"

#include <stdlib.h>

#include "core/alloc.h"
#include "core/text.h"
#include "shards/admin/commands/client_command.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

#define KNOWN_FLAGS "bcdeirtuxABEFIMNOPRSTU" /* Valkey's, and F */
#define KNOWN_CAPA "r"

struct condition {
    bool is_given;
    uint64_t number; /* or a set of letters */
    void *bytes;     /* a text, or ascending ids; owned */
    size_t size;
};

/* One condition that is being read. */
struct reading {
    struct gf_exec *x;
    enum gf_filter_use use;
    bool is_negated;
    struct gf_bytes value;
    struct condition *condition;
};

/* A bit for each of the letters, by its place in `known`. UINT64_MAX: one is not there. */
static uint64_t letters_of(struct gf_bytes text, const char *known)
{
    uint64_t letters = 0;

    for (size_t i = 0; i < text.size; i++) {
        const char *found = memchr(known, text.data[i], strlen(known));

        if (!found)
            return UINT64_MAX;
        letters |= UINT64_C(1) << (found - known);
    }
    return letters;
}

static int id_compare(const void *a, const void *b)
{
    int64_t left = *(const int64_t *)a;
    int64_t right = *(const int64_t *)b;

    return left < right ? -1 : left > right;
}

/* ---- reading values; false: an error was answered ------------------------------------------ */

static bool refuse(const struct reading *r, enum gf_message_id error)
{
    gf_reply_error(r->x->reply, error);
    return false;
}

static bool refuse_value(const struct reading *r, enum gf_message_id error)
{
    gf_reply_error_format(r->x->reply, error, r->value, GF_BYTES(""));
    return false;
}

static bool refuse_named(const struct reading *r, enum gf_message_id error, const char *name,
                         struct gf_bytes detail)
{
    gf_reply_error_format(r->x->reply, error, gf_bytes_of(name), detail);
    return false;
}

static bool read_text(const struct reading *r)
{
    struct condition *c = r->condition;

    gf_free(GF_MEMORY_OTHER, c->bytes);
    c->size = r->value.size;
    c->bytes = gf_alloc_try(GF_MEMORY_OTHER, c->size + 1);
    if (!c->bytes)
        return refuse(r, GF_MSG_OOM);
    if (c->size > 0)
        memcpy(c->bytes, r->value.data, c->size);
    return true;
}

/* Takes all numbers that follow. A last word cannot begin a condition, so it is a bad id. */
static bool read_ids(const struct reading *r)
{
    struct gf_args *args = r->x->args;
    struct condition *c = r->condition;
    bool is_listed = r->use == GF_FILTER_LIST && !r->is_negated;
    uint32_t first = --args->index;
    int64_t id;

    if (!c->bytes)
        c->bytes = gf_alloc_try(GF_MEMORY_OTHER, args->count * sizeof(id));
    if (!c->bytes)
        return refuse(r, GF_MSG_OOM);
    if (r->use == GF_FILTER_KILL && !r->is_negated)
        c->size = 0;
    for (; gf_args_left(args) > 0 && gf_bytes_parse_i64(args->words[args->index], &id);
         args->index++) {
        if (id < 1 && !is_listed)
            return refuse(r, GF_MSG_CLIENT_ID_POSITIVE);
        memcpy((char *)c->bytes + c->size, &id, sizeof(id));
        c->size += sizeof(id);
    }
    if (is_listed && (args->index == first || gf_args_left(args) == 1))
        return refuse(r, GF_MSG_CLIENT_ID);
    return args->index > first ||
           refuse(r, r->is_negated ? GF_MSG_SYNTAX : GF_MSG_CLIENT_ID_POSITIVE);
}

static bool read_type(const struct reading *r)
{
    enum gf_client_type type;

    if (!gf_client_type_parse(r->value, &type))
        return refuse_value(r, GF_MSG_CLIENT_TYPE);
    r->condition->number = type;
    return true;
}

static bool read_user(const struct reading *r)
{
    const struct gf_user *user = gf_users_find(&gf_session_of(r->x)->worker->users, r->value);

    if (!user)
        return refuse_value(r, GF_MSG_CLIENT_USER);
    r->condition->number = user->id;
    return true;
}

static bool read_age(const struct reading *r)
{
    int64_t seconds;

    if (!gf_bytes_parse_i64(r->value, &seconds))
        return refuse(r, GF_MSG_CLIENT_MAXAGE);
    r->condition->number = (uint64_t)seconds;
    return seconds > 0 || refuse(r, GF_MSG_CLIENT_MAXAGE_POSITIVE);
}

static bool read_idle(const struct reading *r)
{
    int64_t seconds;

    if (!gf_bytes_parse_i64(r->value, &seconds))
        return refuse_named(r, GF_MSG_NAMED_NOT_INTEGER, "idle", GF_BYTES(""));
    r->condition->number = (uint64_t)seconds;
    return seconds > 0 || refuse_named(r, GF_MSG_FILTER_POSITIVE, "idle", GF_BYTES(""));
}

static bool read_db(const struct reading *r)
{
    uint64_t last = gf_session_of(r->x)->worker->settings.databases - 1;
    const char *name = r->is_negated ? "NOT-DB" : "DB";
    char text[GF_I64_TEXT_MAX];
    int64_t db;

    if (!gf_bytes_parse_i64(r->value, &db) || db < INT32_MIN || db > INT32_MAX)
        return refuse_named(r, GF_MSG_NAMED_NOT_INTEGER, name, GF_BYTES(""));
    r->condition->number = (uint64_t)db;
    return (uint64_t)db <= last ||
           refuse_named(r, GF_MSG_FILTER_DB, name, gf_bytes_of_u64(text, last));
}

static bool read_flags(const struct reading *r)
{
    r->condition->number = letters_of(r->value, KNOWN_FLAGS);
    return r->condition->number != UINT64_MAX ||
           refuse_named(r, GF_MSG_FILTER_FLAGS, r->is_negated ? "NOT-FLAGS" : "provided", r->value);
}

static bool read_capa(const struct reading *r)
{
    r->condition->number = letters_of(r->value, KNOWN_CAPA);
    return r->condition->number != UINT64_MAX ||
           refuse_named(r, GF_MSG_FILTER_CAPA, r->is_negated ? "NOT-CAPA" : "provided", r->value);
}

/* ---- asking a connection ------------------------------------------------------------------- */

static bool text_is(const struct condition *c, const char *text)
{
    return text && strlen(text) == c->size && memcmp(text, c->bytes, c->size) == 0;
}

static bool has_ip(const struct condition *c, struct gf_conn *conn)
{
    const char *peer = gf_conn_peer(conn);
    const char *end = strrchr(peer, peer[0] == '[' ? ']' : ':');

    peer += peer[0] == '[';
    return end && !conn->session.on_unix_socket && (size_t)(end - peer) == c->size &&
           memcmp(peer, c->bytes, c->size) == 0;
}

static bool has_flags(const struct condition *c, struct gf_conn *conn)
{
    char flags[GF_CLIENT_FLAGS_SIZE];

    gf_client_format_flags(conn, flags);
    return (c->number & ~letters_of(gf_bytes_of(flags), KNOWN_FLAGS)) == 0;
}

static bool has_id(const struct condition *c, struct gf_conn *conn)
{
    return bsearch(&conn->session.id, c->bytes, c->size / sizeof(int64_t), sizeof(int64_t),
                   id_compare) != NULL;
}

static bool has_type(const struct condition *c, struct gf_conn *conn)
{
    return gf_client_is(conn, (enum gf_client_type)c->number);
}

static bool has_user(const struct condition *c, struct gf_conn *conn)
{
    return c->number ==
           (conn->session.user != GF_USER_UNCHECKED ? conn->session.user : GF_USER_DEFAULT);
}

static bool has_peer(const struct condition *c, struct gf_conn *conn)
{
    return text_is(c, gf_conn_peer(conn));
}

static bool has_local(const struct condition *c, struct gf_conn *conn)
{
    return text_is(c, gf_conn_local(conn));
}

static bool has_name(const struct condition *c, struct gf_conn *conn)
{
    return text_is(c, conn->session.name);
}

static bool has_library(const struct condition *c, struct gf_conn *conn)
{
    return text_is(c, conn->session.library_name);
}

static bool has_version(const struct condition *c, struct gf_conn *conn)
{
    return text_is(c, conn->session.library_version);
}

static bool has_db(const struct condition *c, struct gf_conn *conn)
{
    return conn->session.db == c->number;
}

static bool has_capa(const struct condition *c, struct gf_conn *conn)
{
    return c->number == 0 || conn->session.takes_redirects;
}

static bool has_age(const struct condition *c, struct gf_conn *conn)
{
    return gf_conn_age_ms(conn) / 1000 >= c->number;
}

static bool has_idled(const struct condition *c, struct gf_conn *conn)
{
    return gf_conn_idle_ms(conn) / 1000 >= c->number;
}

/* ---- the filter ---------------------------------------------------------------------------- */

static const struct field {
    const char *name;
    bool (*read)(const struct reading *r);
    bool (*holds)(const struct condition *c, struct gf_conn *conn);
    bool lacks_negation; /* there is no NOT-name */
} fields[] = {
    {.name = "ID", .read = read_ids, .holds = has_id}, /* first */
    {.name = "TYPE", .read = read_type, .holds = has_type},
    {.name = "USER", .read = read_user, .holds = has_user},
    {.name = "ADDR", .read = read_text, .holds = has_peer},
    {.name = "LADDR", .read = read_text, .holds = has_local},
    {.name = "IP", .read = read_text, .holds = has_ip},
    {.name = "NAME", .read = read_text, .holds = has_name},
    {.name = "LIB-NAME", .read = read_text, .holds = has_library},
    {.name = "LIB-VER", .read = read_text, .holds = has_version},
    {.name = "DB", .read = read_db, .holds = has_db},
    {.name = "FLAGS", .read = read_flags, .holds = has_flags},
    {.name = "CAPA", .read = read_capa, .holds = has_capa},
    {.name = "MAXAGE", .read = read_age, .holds = has_age, .lacks_negation = true},
    {.name = "IDLE", .read = read_idle, .holds = has_idled, .lacks_negation = true},
};

struct gf_client_filter {
    const struct gf_conn *skipped;                    /* SKIPME; or NULL; only compared */
    struct condition conditions[GF_COUNT(fields)][2]; /* plain, and negated */
};

static bool condition_read(struct gf_client_filter *filter, struct reading *r, struct gf_bytes name)
{
    if (gf_args_left(r->x->args) == 0)
        return refuse(r, GF_MSG_SYNTAX);
    r->value = gf_args_next(r->x->args);
    if (gf_bytes_is(name, "SKIPME")) {
        filter->skipped = gf_bytes_is(r->value, "YES") ? gf_session_of(r->x)->conn : NULL;
        return filter->skipped || gf_bytes_is(r->value, "NO") || refuse(r, GF_MSG_SYNTAX);
    }
    r->is_negated = gf_text_take(&name, "NOT-");
    for (size_t i = 0; i < GF_COUNT(fields); i++) {
        if (!gf_bytes_is(name, fields[i].name) || (r->is_negated && fields[i].lacks_negation))
            continue;
        r->condition = &filter->conditions[i][r->is_negated];
        r->condition->is_given = true;
        return fields[i].read(r);
    }
    return refuse(r, GF_MSG_SYNTAX);
}

static void ids_sort(struct condition *c)
{
    if (c->is_given)
        qsort(c->bytes, c->size / sizeof(int64_t), sizeof(int64_t), id_compare);
}

static bool filter_read(struct gf_client_filter *filter, struct reading *r)
{
    struct gf_args *args = r->x->args;

    args->index = 2;
    if (r->use == GF_FILTER_KILL && gf_args_left(args) == 1)
        return condition_read(filter, r, GF_BYTES("ADDR"));
    if (r->use == GF_FILTER_KILL)
        filter->skipped = gf_session_of(r->x)->conn;
    while (gf_args_left(args) > 0) {
        if (!condition_read(filter, r, gf_args_next(args)))
            return false;
    }
    ids_sort(&filter->conditions[0][false]);
    ids_sort(&filter->conditions[0][true]);
    return true;
}

struct gf_client_filter *gf_client_filter_create(struct gf_exec *x, enum gf_filter_use use)
{
    struct gf_client_filter *filter = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*filter));

    gf_session_of(x)->conn->session.active_ms = gf_conn_turn_ms(gf_session_of(x)->worker);
    if (filter_read(filter, &(struct reading){.x = x, .use = use}))
        return filter;
    gf_client_filter_destroy(filter);
    return NULL;
}

void gf_client_filter_destroy(struct gf_client_filter *filter)
{
    for (size_t i = 0; filter && i < GF_COUNT(fields); i++) {
        gf_free(GF_MEMORY_OTHER, filter->conditions[i][false].bytes);
        gf_free(GF_MEMORY_OTHER, filter->conditions[i][true].bytes);
    }
    gf_free(GF_MEMORY_OTHER, filter);
}

bool gf_client_filter_matches(const struct gf_client_filter *filter, struct gf_conn *conn)
{
    if (conn->state != GF_CONN_OPEN && conn->state != GF_CONN_DRAINING)
        return false;
    if (conn->session.is_circuit || conn->session.is_internal || conn == filter->skipped)
        return false;
    if (gf_conn_is_tunnel(conn) && conn->session.is_anchored)
        return false; /* the tap of an outflow on a follower (to_redis/tap.h) */
    for (size_t i = 0; i < GF_COUNT(fields); i++) {
        const struct condition *plain = &filter->conditions[i][false];
        const struct condition *negated = &filter->conditions[i][true];

        if ((plain->is_given && !fields[i].holds(plain, conn)) ||
            (negated->is_given && fields[i].holds(negated, conn)))
            return false;
    }
    return true;
}
