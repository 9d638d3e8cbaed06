/* A connection to a server that speaks RESP, for programs that have nothing else to do: they wait.
 *
 * What goes wrong ends the program: one line on stderr, and status CLIENT_FAILED.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

#include "core/buf.h"
#include "core/bytes.h"

#define CLIENT_FAILED 1
#define CLIENT_USAGE 2 /* wrong arguments */

struct client_options {
    const char *host;
    const char *port;
    const char *socket;   /* a Unix socket in their place; or NULL */
    const char *user;     /* or NULL */
    const char *password; /* or NULL */
    bool uses_tls;
    const char *cacert, *cert, *key, *sni; /* or NULL */
    int timeout_s;                         /* of each wait for the server; 0: none */
};

/* What redis-cli takes, too. */
#define CLIENT_OPTIONS_DEFAULT                                                                     \
    (struct client_options)                                                                        \
    {                                                                                              \
        .host = "127.0.0.1", .port = "6379", .password = getenv("REDISCLI_AUTH")                   \
    }

#define CLIENT_TLS_USAGE                                                                           \
    "  --tls              connect with TLS; the next four imply it\n"                              \
    "  --cacert FILE      the server's certificate, or its CA (the system's)\n"                    \
    "  --sni NAME         the name that it must have (the host's)\n"                               \
    "  --cert FILE        this client's certificate\n"                                             \
    "  --key FILE         and its key\n"

struct client {
    int fd;
    struct ssl_st *tls; /* owned; or NULL */
    struct gf_buf in;   /* what has arrived; owned */
    size_t in_used;     /* of it, understood */
    int failure;        /* the program's status when the connection fails */
    int timeout_ms;     /* as for poll */
};

/* One element of an answer. Those of an array are read one by one behind it. */
struct client_element {
    char type;            /* '+', '-', ':', '$' or '*' */
    int64_t number;       /* ':' its value; '$' and '*' its size or count, -1 = null */
    struct gf_bytes text; /* '+', '-', '$'; valid until more is read or sent */
};

/* client_option - take an option that all such programs have, such as --host.
 *
 * place      its index in argv, which ends with NULL; it moves on to the option's value
 * Returns    whether it is one. A port that cannot be one ends the program with CLIENT_USAGE.
 */
bool client_option(struct client_options *options, char **argv, int *place);

/* client_open - connect, and give the password if there is one. */
void client_open(struct client *client, const struct client_options *options);
/* client_open_as_probe - the same, but it begins with HEALTH, and so gets in above maxclients. */
void client_open_as_probe(struct client *client, const struct client_options *options);
void client_close(struct client *client);

/* client_wait - until the server has read its own data. Says so once, if it has to wait. */
void client_wait(struct client *client, bool is_quiet);

/* client_no_touch - its reads no longer count as uses of keys, by which a cache evicts.
 * A refusal is no failure: Redis before 7.2 lacks the command. A user who lacks the right is told.
 */
void client_no_touch(struct client *client, bool is_quiet);

/* client_send - all that the chain holds; it is empty then. What arrives meanwhile is kept, so that
 * neither side waits for the other. */
void client_send(struct client *client, struct gf_chain *requests);

struct client_element client_read(struct client *client);

/* client_skip - the elements behind this one that belong to it. */
void client_skip(struct client *client, const struct client_element *element);

/* client_quote - a key as a message names it: what cannot be printed is a question mark. */
#define CLIENT_QUOTED_MAX 100 /* bytes of it */
const char *client_quote(struct gf_bytes key, char text[CLIENT_QUOTED_MAX + 4]);

/* client_try - a CLIENT_FAILED within `step` ends only the step. Its client must be closed then.
 * A step may try steps of its own.
 *
 * Returns    false: it has failed, and ret_why has the line
 */
#define CLIENT_WHY_MAX 256
bool client_try(void (*step)(void *context), void *context, char ret_why[CLIENT_WHY_MAX]);

/* client_fail - end the program with this status: its name, and why. */
_Noreturn void client_fail(int status, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* client_stop - the same with CLIENT_FAILED, also within a client_try. */
_Noreturn void client_stop(const char *format, ...) __attribute__((format(printf, 1, 2)));
