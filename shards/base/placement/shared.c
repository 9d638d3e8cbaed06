/* The list of shared commands. See shared.h. */
#include "shards/base/placement/shared.h"

#include "core/text.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/rope.h"

void gf_proposal_deinit(struct gf_proposal *proposal)
{
    gf_buf_deinit(&proposal->subject);
    gf_buf_deinit(&proposal->request);
    gf_rope_release(proposal->list);
    gf_buf_deinit(&proposal->patch);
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

void gf_shared_write(struct gf_buf *list, const struct gf_shared_command *command)
{
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    gf_save_u64(&saver, command->version);
    gf_save_bytes(&saver, command->subject);
    gf_save_bytes(&saver, command->request);
    gf_buf_take_chain(list, &chain);
}

bool gf_shared_is_valid(struct gf_bytes list)
{
    struct gf_shared_command command;

    while (gf_shared_next(&list, &command))
        continue;
    return list.size == 0;
}
