/* Lists the keys of a request. See keys.h. */
#include "shards/base/partitions/keys.h"

#include "core/alloc.h"
#include "modules/row.h"

void gf_keys_init(struct gf_keys *keys, const struct gf_command *command,
                  const struct gf_bytes *words, uint32_t count)
{
    keys->indexes = keys->inside;
    if (gf_command_has_one_key(command) && (uint32_t)command->key_first < count) {
        keys->inside[0] = (uint32_t)command->key_first;
        keys->count = 1;
        return;
    }
    keys->count = gf_command_keys(command, words, count, keys->inside, GF_KEYS_INSIDE);
    if (gf_command_is_sum(command) &&
        (count - (uint32_t)command->key_first) % (uint32_t)command->key_step != 0)
        keys->count = 0;
    if (keys->count <= GF_KEYS_INSIDE)
        return;
    keys->indexes = gf_alloc(GF_MEMORY_OTHER, keys->count * sizeof(*keys->indexes));
    keys->count = gf_command_keys(command, words, count, keys->indexes, keys->count);
}

void gf_keys_deinit(struct gf_keys *keys)
{
    if (keys->indexes != keys->inside)
        gf_free(GF_MEMORY_OTHER, keys->indexes);
}
