/* What the server must know of its own commands beyond their flags: the bits of gf_command.traits.
 *
 * Code asks a row for a trait, and does not compare its name. A name is not unique: SLOWLOG RESET
 * has the name of RESET, and a module may choose any. The rows of a loaded module have no traits.
 */
#pragma once

enum gf_trait {
    /* Transactions. The first four run at once between MULTI and EXEC. */
    GF_BEGINS_TRANSACTION = 1u << 0,
    GF_RUNS_TRANSACTION = 1u << 1,
    GF_ENDS_TRANSACTION = 1u << 2,
    GF_WATCHES = 1u << 3,
    GF_SELECTS = 1u << 4, /* it chooses the database of the commands behind it */
    GF_STRICT = 1u << 27, /* its answer always waits for the commit (strict.h) */
    GF_GUARDS = 1u << 31, /* with GF_STRICT: if it fails, the commands behind it do not run */

    /* Messages. */
    GF_SUBSCRIBES = 1u << 5,
    GF_PUBLISHES = 1u << 6,
    GF_SUBSCRIBER_OK = 1u << 7, /* a RESP2 subscriber may use it */
    GF_PINGS = 1u << 8,         /* ... and gets an answer in the shape of a message */
    GF_KEEPS_CACHING = 1u << 9, /* of a container: it does not use up a CLIENT CACHING */
    GF_SETS_PROTOCOL = 1u << 10,

    /* Scripts. */
    GF_RUNS_SCRIPT = 1u << 11,
    GF_SCRIPT_OK = 1u << 12,   /* scripts may call it, although COMMAND INFO says noscript */
    GF_COMPOUND = 1u << 13,    /* with GF_HOME: it calls other commands, and runs like a script */
    GF_COUNTS_KEYS = 1u << 14, /* with GF_HOME: it always counts or lists keys */
    GF_SEARCHES = 1u << 29,    /* with GF_HOME: it queries an index, and may wait for any key */

    /* The node and its cluster. */
    GF_PAUSE_OK = 1u << 15,        /* CLIENT PAUSE ALL does not hold it */
    GF_CONFIRMS_WRITES = 1u << 16, /* it waits for the connection's earlier writes to be safe */
    GF_ABOUT_REPLICAS = 1u << 17,  /* of the group "cluster": it needs no cluster-enabled */
    GF_MOVES_LEADER = 1u << 18,    /* of a command of sentinel-port */

    /* Keys. */
    GF_TELLS_USE = 1u << 19, /* it tells when, or how often, its key was used */
    GF_TOUCHES = 1u << 20,   /* it counts as an access in spite of CLIENT NO-TOUCH */
    GF_FLUSHES = 1u << 21,
    GF_MAKES_INDEX = 1u << 28, /* which a later flush of its transaction drops */
    GF_ROUTED_ONLY = 1u << 30, /* its "key" only chooses a partition: the cursor of CLUSTERSCAN */

    /* Users. */
    GF_NAMES_DATABASES = 1u << 22, /* any number behind its keys is one */
    GF_ALL_DATABASES = 1u << 23,
    GF_NAMES_PATTERNS = 1u << 24, /* with GF_SUBSCRIBES */
    GF_CHANGES_USERS = 1u << 25,
    GF_UNWATCHES = 1u << 26,
};
