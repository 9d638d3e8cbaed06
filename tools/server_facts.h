/* What INFO tells a program that must see all data of a server. */
#pragma once

#include "tools/client.h"

#define SERVER_DATABASES_MAX 1024u

struct server_facts {
    bool is_gofish;
    bool is_redis_cluster;
    bool is_member;                      /* of a cluster of go-fish */
    bool has_libraries;                  /* of functions */
    bool has_partial_copy;               /* of the server that it follows */
    bool has_keys[SERVER_DATABASES_MAX]; /* on this node */
};

/* server_facts_ask - it ends the program if INFO is refused, or if the port is that of one core. */
struct server_facts server_facts_ask(struct client *client);

/* server_await_whole - after the key of a restore was deleted. The nodes notice that within a tick
 * or a beat, and whoever asks them after the tool has ended should not be told PARTIAL. */
void server_await_whole(struct client *client);
