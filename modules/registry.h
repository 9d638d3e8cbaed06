/* The registry: it finds a command's row by its name.
 *
 * A registry checks itself when it is built and is read-only afterwards: cores use the same one. A
 * module that is loaded later makes another. Names are found by a perfect hash, whose seed is
 * searched for when it is built.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "modules/module.h"
#include "modules/row.h"

struct gf_module_list;
struct gf_registry;

/* gf_registry_build - a registry of exactly these modules.
 *
 * ret_why    on failure: which row is wrong and how, for people; at least 200 bytes
 * Returns    GF_OK, or GF_EINVAL when the self-check fails: names unique, keys within arity, flags
 *            not contradictory, docs complete, type ids unique, ABI equal.
 */
int gf_registry_build(const struct gf_module_list *list, struct gf_registry **ret_registry,
                      char *ret_why, size_t why_size);
void gf_registry_destroy(struct gf_registry *registry);

/* gf_registry_add, gf_registry_remove - another registry with one module more, or less. Both stay
 * good: rows have the same addresses and numbers in all of them, those of a removed module too.
 *
 * Called by  one thread at a time; others may use the registries they have.
 * Returns    gf_registry_add: GF_OK, or GF_EINVAL and why
 * Owner      each is destroyed on its own
 */
int gf_registry_add(const struct gf_registry *registry, const struct gf_module *module,
                    struct gf_registry **ret_registry, char *ret_why, size_t why_size);
struct gf_registry *gf_registry_remove(const struct gf_registry *registry,
                                       const struct gf_module *module);

/* gf_registry_disable - a command is no longer listed, and its row says GF_DISABLED; logs still
 * find it. Before others use the registry. Returns false: there is no such command. */
bool gf_registry_disable(struct gf_registry *registry, struct gf_bytes name);

/* gf_registry_rename - clients must use `new_name` for a command; logs keep its own name. Before
 * others use the registry.
 *
 * Returns    GF_OK, GF_ENOENT (no such command), or GF_EEXIST (another command has the new name)
 * Owner      `new_name` is borrowed for as long as any registry lives
 */
int gf_registry_rename(struct gf_registry *registry, struct gf_bytes name,
                       struct gf_bytes new_name);

/* gf_registry_find_public - as gf_registry_find, but by the name that clients must use. */
const struct gf_command *gf_registry_find_public(const struct gf_registry *registry,
                                                 struct gf_bytes name);

/* gf_registry_find - the row of a command by its name, ignoring case; NULL if unknown. Container
 * commands (CLIENT, OBJECT …) give their own row. Hot: called once per request. */
const struct gf_command *gf_registry_find(const struct gf_registry *registry, struct gf_bytes name);

/* gf_registry_find_words - the row that will run: the subcommand's where there is one.
 *
 * Returns    NULL for an unknown command or subcommand; *ret_container is then the container of an
 *            unknown subcommand, or NULL.
 */
const struct gf_command *gf_registry_find_words(const struct gf_registry *registry,
                                                const struct gf_bytes *words, uint32_t count,
                                                const struct gf_command **ret_container);

/* Top-level rows in the order of registration: 0 .. count - 1. Subcommand rows hang off theirs. */
uint32_t gf_registry_count(const struct gf_registry *registry);
const struct gf_command *gf_registry_at(const struct gf_registry *registry, uint32_t index);

/* Every row, subcommands included, has a small number of its own: per-command statistics are arrays
 * of gf_registry_rows_max() elements. */
uint32_t gf_registry_rows(const struct gf_registry *registry);
/* gf_registry_rows_max - so many they can become: the size of such an array. */
uint32_t gf_registry_rows_max(const struct gf_registry *registry);
uint32_t gf_registry_row_id(const struct gf_registry *registry, const struct gf_command *row);
const struct gf_command *gf_registry_row(const struct gf_registry *registry, uint32_t row_id);
/* "get", "client|list": lower case, as INFO commandstats and COMMAND LIST say it; text holds 64
 * bytes. Returns its size, without the zero it ends with. */
size_t gf_registry_row_name(const struct gf_registry *registry, uint32_t row_id, char *text);

/* gf_registry_module_of - the module from outside that a top-level row belongs to; NULL: it is
 * built in. */
const struct gf_module *gf_registry_module_of(const struct gf_registry *registry,
                                              const struct gf_command *row);

/* gf_registry_types - GF_TYPE_IDS types by id, for struct gf_keyspace_context; also those of
 * modules that were unloaded. gf_registry_has_type - its module is loaded. */
const struct gf_type *const *gf_registry_types(const struct gf_registry *registry);
bool gf_registry_has_type(const struct gf_registry *registry, uint8_t id);

/* gf_registry_pieces - how values of the type with this id go in pieces; NULL: they do not. */
const struct gf_piece_type *gf_registry_pieces(const struct gf_registry *registry, uint8_t id);

/* gf_module_abi_fits - can a module that was compiled with this GF_MODULE_ABI run here? It may know
 * fewer messages than the server, and be of the released version. */
bool gf_module_abi_fits(uint32_t abi);

/* gf_module_pieces - gf_module.pieces; NULL for a module of the released version. */
const struct gf_piece_type *gf_module_pieces(const struct gf_module *module);
/* gf_module_observer - gf_module.observer; NULL for a module that is older than the field. */
const struct gf_observer *gf_module_observer(const struct gf_module *module);
