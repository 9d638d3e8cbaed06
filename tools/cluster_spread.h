/* The actions of tools/cluster on a spread cluster. Each returns the exit status. */
#pragma once

#include "tools/client.h"

struct spread_options {
    const char *name;    /* of the node to drain; NULL: the one that is asked */
    unsigned timeout_s;  /* for each answer */
    unsigned patience_s; /* for a drain that makes no progress */
};

int spread_status(struct client *client, const struct spread_options *options);
int spread_drain(struct client *client, const struct spread_options *options);
int spread_drain_cancel(struct client *client, const struct spread_options *options);
