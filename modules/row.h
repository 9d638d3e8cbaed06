/* What a command's row says about a request: where its keys are, and how it may be run. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "modules/module.h"
#include "modules/trait.h"

/* gf_command_keys - word indexes of the keys of a request.
 *
 * Returns    how many there are (at most `max` are written); 0 when it has none or is broken.
 */
uint32_t gf_command_keys(const struct gf_command *row, const struct gf_bytes *words, uint32_t count,
                         uint32_t *ret_indexes, uint32_t max);

/* gf_command_key_flags - what the request does with the key in word `index`: enum gf_key_flag. */
uint32_t gf_command_key_flags(const struct gf_command *row, const struct gf_bytes *words,
                              uint32_t count, uint32_t index);

/* gf_command_counted_keys - for find_keys of commands in which words[at] says how many keys follow
 * it (SINTERCARD, ZUNION, LMPOP). Returns 0 when it is no number or there are not so many words. */
uint32_t gf_command_counted_keys(const struct gf_bytes *words, uint32_t count, uint32_t at,
                                 uint32_t *ret_indexes, uint32_t max);

/* gf_command_arity_ok - `count` words are enough and not too many. */
static inline bool gf_command_arity_ok(const struct gf_command *row, uint32_t count)
{
    return row->arity >= 0 ? count == (uint32_t)row->arity : count >= (uint32_t)-row->arity;
}

/* gf_command_has_keys - the command names keys, or works on all keys. */
static inline bool gf_command_has_keys(const struct gf_command *command)
{
    return command->key_first > 0 || command->find_keys ||
           (command->flags & (GF_ALL_KEYS | GF_CURSOR)) != 0;
}

/* gf_command_has_one_key - the command has one key, at a fixed position, and never blocks. */
static inline bool gf_command_has_one_key(const struct gf_command *command)
{
    return command->key_first > 0 && command->key_last == command->key_first &&
           !command->find_keys && !(command->flags & GF_BLOCKING);
}

/* gf_command_may_postpone - the command asks for slices itself, with gf_exec_is_long. */
static inline bool gf_command_may_postpone(const struct gf_command *command)
{
    return (command->flags & GF_SLICED) != 0 &&
           ((command->flags & GF_POSTPONES) != 0 || gf_command_has_one_key(command));
}

/* gf_command_sees_names - the command reads which keys exist, but not their values. */
static inline bool gf_command_sees_names(const struct gf_command *command)
{
    return (command->flags & GF_CURSOR) != 0 || (command->traits & GF_ROUTED_ONLY) != 0 ||
           ((command->flags & (GF_ALL_KEYS | GF_READ)) == (GF_ALL_KEYS | GF_READ) &&
            command->merge != GF_MERGE_XOR);
}

/* gf_command_is_sum - the command treats each key independently of the others: DEL, MSET. */
static inline bool gf_command_is_sum(const struct gf_command *command)
{
    return command->merge != GF_MERGE_NONE && command->key_first > 0;
}
