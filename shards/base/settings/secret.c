/* The list of secret options. */
#include "shards/base/settings/secret.h"

#include <string.h>

#include "core/assert.h"
#include "modules/module.h"
#include "shards/base/settings/settings.h"

/* What others must not see, whether it can be set here or not. */
static const char *const secrets[] = {
    "requirepass", "second-password",  "sentinel-password", "sentinel-second-password",
    "masterauth",  "masteruser",       "tls-key-file-pass", "tls-client-key-file-pass",
    "user",        "renamed-commands", "loadmodule",
};

bool gf_settings_is_secret(const struct gf_option *row)
{
    for (size_t i = 0; i < GF_COUNT(secrets); i++) {
        if (row == gf_settings_find(gf_bytes_of(secrets[i])))
            return true;
    }
    return false;
}

bool gf_config_is_secret(const struct gf_command *command, const struct gf_bytes *words,
                         uint32_t index)
{
    if (index < 3 || strcmp(command->name, "SET") != 0 || !gf_bytes_is(words[0], "CONFIG"))
        return false;
    return gf_settings_is_secret(gf_settings_find(words[index - 1]));
}
