/* The actions of tools/cluster on a spread cluster. Each returns the exit status. */
#pragma once

#include "tools/client.h"

struct spread_options {
    const char *name;    /* of the node to drain, or of a partition; or NULL */
    unsigned timeout_s;  /* for each answer */
    unsigned patience_s; /* for a drain or a move that makes no progress */
    bool yes;            /* a recovery needs no confirmation */
    bool force;          /* ... and makes a new map */
    const char *target;  /* of a move; NULL releases the partition */
    const char *key;     /* whose partition is to be shown; or NULL */
};

int spread_status(struct client *client, const struct spread_options *options);
int spread_recover(struct client *client, const struct spread_options *options);
int spread_partitions(struct client *client, const struct spread_options *options);
int spread_move(struct client *client, const struct spread_options *options);
int spread_drain(struct client *client, const struct spread_options *options);
int spread_drain_cancel(struct client *client, const struct spread_options *options);
