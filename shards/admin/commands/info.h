/* What the files of INFO share: the sections, and how their lines are written.
 *
 *   info_command.c   the command, and the list of sections
 *   info_node.c      server, clients, persistence, cpu, cluster
 *   role_command.c   replication
 *   info_memory.c    memory
 *   info_stats.c     stats, commandstats, errorstats, latencystats, keyspace, cores
 *   info_hints.c     hints
 *   figures_command  figures
 *
 * Figures that are simply added up over the cores are rows of gauges.def and need no code here.
 * Every field of Redis 7.2 is there; docs/info.md says where the meaning differs.
 */
#pragma once

#include "core/buf.h"
#include "shards/admin/commands/report.h"

/* gf_info_line - one line, its end included. */
void gf_info_line(struct gf_buf *text, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* gf_info_number - "name:value". */
void gf_info_number(struct gf_buf *text, const char *name, uint64_t value);

/* gf_info_zeros, GF_INFO_ZEROS - "name:0" for each: how often something happened, or how much there
 * is of it, that this build does not have. */
void gf_info_zeros(struct gf_buf *text, const char *const *names, size_t count);

#define GF_INFO_ZEROS(text, ...)                                                                   \
    gf_info_zeros(text, (const char *const[]){__VA_ARGS__},                                        \
                  sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *))

/* gf_info_size - "name:bytes" and "name_human:1.50M". */
void gf_info_size(struct gf_buf *text, const char *name, uint64_t size);

/* gf_info_option - "label:value" of the option `name`, as CONFIG GET shows it. */
void gf_info_option(const struct gf_report *report, const char *label, const char *name,
                    struct gf_buf *text);

/* gf_info_gauges - a line for each row of gauges.def that names this section. */
void gf_info_gauges(const struct gf_report *report, const char *section, struct gf_buf *text);

/*          section        title            shown by */
#define GF_INFO_SECTIONS(X)                                                                        \
    X(server, "Server", DEFAULT)                                                                   \
    X(clients, "Clients", DEFAULT)                                                                 \
    X(memory, "Memory", DEFAULT)                                                                   \
    X(persistence, "Persistence", DEFAULT)                                                         \
    X(stats, "Stats", DEFAULT)                                                                     \
    X(replication, "Replication", DEFAULT)                                                         \
    X(hints, "Hints", DEFAULT)                                                                     \
    X(cpu, "CPU", DEFAULT)                                                                         \
    X(cores, "Cores", DEFAULT)                                                                     \
    X(modules, "Modules", DEFAULT)                                                                 \
    X(commandstats, "Commandstats", ALL)                                                           \
    X(errorstats, "Errorstats", DEFAULT)                                                           \
    X(latencystats, "Latencystats", ALL)                                                           \
    X(cluster, "Cluster", DEFAULT)                                                                 \
    X(keyspace, "Keyspace", DEFAULT)                                                               \
    X(figures, "Figures", NAME)

/* gf_info_<section> - the lines of a section, without its title. */
#define GF_INFO_DECLARE(section, title, shown)                                                     \
    void gf_info_##section(const struct gf_report *report, struct gf_buf *text);
GF_INFO_SECTIONS(GF_INFO_DECLARE)
#undef GF_INFO_DECLARE

/* Lines that only some kinds of cluster have (cluster_kind.h). */
void gf_info_seats(const struct gf_report *report, struct gf_buf *text);
void gf_info_version(const struct gf_report *report, struct gf_buf *text);
void gf_info_map(const struct gf_report *report, struct gf_buf *text);
