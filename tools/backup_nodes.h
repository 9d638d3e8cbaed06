/* The nodes that a backup talks to, with ARCHIVE (shards/admin/commands/archive_command.c).
 *
 * A function that fails returns false, and backup_nodes.why tells the user. A node is connected
 * when it is first asked, and again after a failure.
 */
#pragma once

#include "shards/base/partitions/view.h"
#include "shards/storage/log/archive_format.h"
#include "tools/backup_capture.h"

struct backup_node {
    struct backup_nodes *nodes;
    char host[GF_NODE_NAME_MAX];
    char port[sizeof("65535")];
    bool runs;     /* as far as the cluster knows */
    bool has_logs; /* the backup reads some partition here */
    bool is_open;
    struct client client;
    struct gf_chain request;
    struct client_element answer;
};

struct backup_nodes {
    struct client_options options;
    struct backup_node contact; /* that describes the others */
    uint32_t turns_count;       /* how often that has changed */

    /* By the last description. */
    struct gf_archive_origin origin;
    struct backup_node *all; /* owned; a copy of the contact comes last */
    uint32_t count;
    struct backup_node **by_partition; /* where it is read; owned */

    char why[BACKUP_REASON_MAX];
    bool is_final; /* another try would fail, too */
    bool is_busy;  /* the last failure was an answer that says to try again */
};

void backup_nodes_init(struct backup_nodes *nodes, const struct client_options *options,
                       int timeout_s);
void backup_nodes_deinit(struct backup_nodes *nodes);

/* backup_nodes_describe - replaces all nodes by those that the contact names. After a failure,
 * another known node is the contact. */
bool backup_nodes_describe(struct backup_nodes *nodes);

void backup_nodes_change_contact(struct backup_nodes *nodes);

/* backup_nodes_next_source - the next node with logs; NULL gives the first. */
struct backup_node *backup_nodes_next_source(const struct backup_nodes *nodes,
                                             struct backup_node *node);

/* backup_node_send - ARCHIVE, the words of the format, and `last` unless that is NULL. */
bool backup_node_send(struct backup_node *node, struct gf_chain *last, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* backup_node_receive - the next element of this type, into node->answer. */
bool backup_node_receive(struct backup_node *node, char type);

/* backup_node_receive_if_known - OK; or it sets *is_unknown, if the node lacks the subcommand. */
bool backup_node_receive_if_known(struct backup_node *node, bool *is_unknown);

/* backup_node_ask_info - INFO, into node->answer. */
bool backup_node_ask_info(struct backup_node *node);

/* backup_node_blame - sets backup_nodes.why, and keeps the connection. */
void backup_node_blame(const struct backup_node *node, const char *why);
/* Both return false. After backup_node_refuse, the backup cannot go on. */
bool backup_node_fail(struct backup_node *node, const char *why);
bool backup_node_refuse(struct backup_node *node, const char *why);

#define BACKUP_NONSENSE "its answer makes no sense"
#define BACKUP_NO_LOG "it cannot give its log to the backup; see its own messages"
