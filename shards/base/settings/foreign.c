/* The lines of foreign.h, as of Redis 8.8 and Valkey 9.1. */
#include "shards/base/settings/foreign.h"

#include "shards/base/settings/settings.h"

static const struct foreign {
    const char *name;
    const char *only; /* the value that asks for nothing; NULL: any does */
} options[] = {
    {.name = "aof-disable-auto-gc"},
    {.name = "aof-load-corrupt-tail-max-size"},
    {.name = "cluster-announce-client-ipv4", .only = ""},
    {.name = "cluster-announce-client-ipv6", .only = ""},
    {.name = "cluster-announce-client-port", .only = "0"},
    {.name = "cluster-announce-client-tls-port", .only = "0"},
    {.name = "cluster-compatibility-sample-ratio"},
    {.name = "cluster-config-save-behavior"},
    {.name = "cluster-databases"},
    {.name = "cluster-message-gossip-perc"},
    {.name = "cluster-ping-interval"},
    {.name = "cluster-slot-migration-handoff-max-lag-bytes"},
    {.name = "cluster-slot-migration-log-max-len"},
    {.name = "cluster-slot-migration-max-archived-tasks"},
    {.name = "cluster-slot-migration-sync-buffer-drain-timeout"},
    {.name = "cluster-slot-migration-write-pause-timeout"},
    {.name = "debug-context"},
    {.name = "enable-debug-assert"},
    {.name = "hash-seed"},
    {.name = "io-threads-always-active"},
    {.name = "key-load-delay"},
    {.name = "key-memory-histograms"},
    {.name = "lazyexpire-nested-arbitrary-keys"},
    {.name = "loading-process-events-interval-bytes"},
    {.name = "lookahead"},
    {.name = "lua-enable-deprecated-api", .only = "no"},
    {.name = "lua-enable-insecure-api", .only = "no"},
    {.name = "lua-replicate-commands"},
    {.name = "min-io-threads-avoid-copy-reply"},
    {.name = "min-string-size-avoid-copy-reply"},
    {.name = "min-string-size-avoid-copy-reply-threaded"},
    {.name = "mptcp"},
    {.name = "rdb-key-save-delay"},
    {.name = "rdma-bind"},
    {.name = "rdma-completion-vector"},
    {.name = "rdma-port", .only = "0"},
    {.name = "rdma-rx-size"},
    {.name = "repl-rdb-channel"},
    {.name = "slot-migration-max-failover-repl-bytes"},
    {.name = "slowlog-entry-max-argc"},
    {.name = "slowlog-entry-max-string-len"},
    {.name = "use-exit-on-panic"},
    {.name = "vset-force-single-threaded-execution"},
    {.name = "watchdog-period"},
};

static const struct foreign *foreign_find(struct gf_bytes name)
{
    for (size_t i = 0; i < GF_COUNT(options); i++) {
        if (gf_bytes_is(name, options[i].name))
            return &options[i];
    }
    return NULL;
}

bool gf_foreign_is_option(struct gf_bytes name)
{
    return foreign_find(name) != NULL;
}

static void warn_of(struct gf_loader *loader, const struct gf_option *row)
{
    char name[64];

    gf_loader_warn(loader, "%s has no effect. %s", gf_option_public_name(row, name), row->doc);
}

bool gf_foreign_take(struct gf_loader *loader, struct gf_bytes name, struct gf_bytes value)
{
    const struct gf_option *row = gf_settings_find(name);

    if (!row) {
        const struct foreign *option = foreign_find(name);

        if (option->only && !gf_bytes_is(value, option->only))
            gf_loader_complain(loader, "%s: only '%s' works in this build", option->name,
                               option->only);
        return true;
    }
    if (row->offset == offsetof(struct gf_settings, replicaof) && gf_bytes_is(value, "no one")) {
        loader->settings->replicaof[0] = '\0';
        return true;
    }
    if (row->offset == offsetof(struct gf_settings, latency_tracking_info_percentiles) &&
        !gf_bytes_match(GF_BYTES("*[^0-9. ]*"), value, false)) {
        if (!gf_bytes_is(value, row->initial.text))
            warn_of(loader, row);
        return true;
    }
    return false;
}

void gf_foreign_check(struct gf_loader *loader)
{
    static const char *const promises[] = {"bind-source-addr", "syslog-enabled", "tls-cluster"};

    for (size_t i = 0; i < GF_COUNT(promises); i++) {
        const struct gf_option *row = gf_settings_find(gf_bytes_of(promises[i]));

        if (!gf_option_is_initial(row, loader->settings))
            warn_of(loader, row);
    }
    if (loader->asks_for_sync && loader->settings->durability != GF_DURABILITY_SYNC)
        gf_loader_warn(loader, "appendfsync always has no effect: answers do not wait for the "
                               "disk. They do with durability sync");
}
