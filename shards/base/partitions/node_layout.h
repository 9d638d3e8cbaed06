/* What a node's layout means for the code that runs on it.
 *
 * Code asks for the property that it needs, and not for the layout. So it is right for every layout
 * that has the property, also for a later one. engine.c has the table of layouts, and chooses one
 * row before the cores run. Each core has a copy, which only CLUSTER SPREAD changes.
 */
#pragma once

#include <stdbool.h>

struct gf_node_layout {
    /* The node belongs to a cluster. Other nodes know its address, and need the same modules and
     * passwords. */
    bool has_peers;
    /* Other nodes keep copies of its logs. A write counts when its group has committed it, and the
     * outcome of a transaction must be found in the logs. */
    bool has_copies;
    /* Other nodes own some of the keys, and run the requests of their own clients. So a request may
     * have to leave, and a transaction may be a part of a larger one. */
    bool splits_keys;
    /* A core leads some groups of its log and follows others. So it cannot rewrite that log alone,
     * and each partition may have another successor. */
    bool mixes_leaders;
    /* The node may be cut off without knowing it, so it serves only while it has a lease. */
    bool needs_lease;
    /* Requests may read the keys of a partition while the node applies its leader's entries. */
    bool reads_on_followers;
    /* Libraries, users and indexes are stored in the log of GF_LIBRARIES_PARTITION, and not with a
     * map (admin/commands/shared_state.h). */
    bool logs_shared_state;
    /* That log also brings the shared settings and the scripts to the other nodes. A node that
     * lags behind it may have outdated passwords. */
    bool replicates_settings;
};
