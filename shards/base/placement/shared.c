/* The list of shared commands. See shared.h. */
#include "shards/base/placement/shared.h"

#include <string.h>

#include "core/text.h"
#include "shards/base/placement/wire_format.h"

void gf_proposal_deinit(struct gf_proposal *proposal)
{
    gf_buf_deinit(&proposal->subject);
    gf_buf_deinit(&proposal->request);
}

void gf_shared_subject(struct gf_buf *subject, const char *kind, struct gf_bytes name)
{
    gf_buf_add_text(subject, kind);
    gf_buf_add(subject, name);
    gf_buf_add(subject, (struct gf_bytes){.data = "", .size = name.size > 0});
}

bool gf_shared_next(struct gf_bytes *rest, struct gf_shared_command *ret_command)
{
    struct gf_loader loader = gf_loader_of(*rest);

    ret_command->version = gf_load_u64(&loader);
    ret_command->subject = gf_load_bytes(&loader);
    ret_command->request = gf_load_bytes(&loader);
    if (!gf_loader_ok(&loader))
        return false;
    *rest = (struct gf_bytes){.data = loader.at, .size = gf_loader_left(&loader)};
    return true;
}

static void command_save(const struct gf_shared_command *command, struct gf_saver *saver)
{
    gf_save_u64(saver, command->version);
    gf_save_bytes(saver, command->subject);
    gf_save_bytes(saver, command->request);
}

void gf_shared_put(struct gf_buf *list, const struct gf_shared_command *command)
{
    struct gf_bytes rest = gf_buf_bytes(list);
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};
    struct gf_shared_command old;

    while (gf_shared_next(&rest, &old)) {
        if (old.subject.size < command->subject.size ||
            memcmp(old.subject.data, command->subject.data, command->subject.size) != 0)
            command_save(&old, &saver);
    }
    command_save(command, &saver);
    list->size = 0;
    gf_buf_take_chain(list, &chain);
}

bool gf_shared_is_valid(struct gf_bytes list)
{
    struct gf_shared_command command;

    while (gf_shared_next(&list, &command))
        continue;
    return list.size == 0;
}

uint64_t gf_shared_version(struct gf_bytes list)
{
    struct gf_shared_command command;
    uint64_t version = 0;

    while (gf_shared_next(&list, &command))
        version = command.version;
    return version;
}

static bool sets(struct gf_bytes subject, const char *option)
{
    return gf_text_take(&subject, option);
}

/* A node that asks again, after a change of the leader, may find its own command. */
bool gf_shared_is_overtaken(struct gf_bytes list, const struct gf_shared_command *command,
                            uint64_t known_version)
{
    const char *option = sets(command->subject, GF_SHARED_USERS)     ? GF_SHARED_USERS
                         : sets(command->subject, GF_SHARED_INDEXES) ? GF_SHARED_INDEXES
                                                                     : GF_SHARED_DESTINATIONS;
    struct gf_shared_command old;

    while (sets(command->subject, option) && gf_shared_next(&list, &old)) {
        if (old.version > known_version && sets(old.subject, option) &&
            !gf_bytes_equal(old.request, command->request))
            return true;
    }
    return false;
}
