/* See session_record.h. */
#include "shards/execution/clients/session_record.h"

#include <endian.h>
#include <string.h>

#include "core/alloc.h"
#include "core/text.h"
#include "raft/seat.h"
#include "shards/base/users/user.h"
#include "shards/execution/clients/conn.h"

enum {
    NO_EVICT = 1,
    NO_TOUCH = 2,
    HASTY = 4,
    READ_ONLY = 8,
    IS_LOCAL = 16,
    WAS_HASTY = 32,
    ON_BALANCER_PORT = 64, /* since version 2 */
    HAS_USER = 128, /* the same; an older node refuses the record, and so runs nothing unchecked */
};

#define IMPORTS 128 /* in the byte of the reply mode; since version 2 */

struct __attribute__((packed)) head {
    uint64_t id;
    uint32_t db;
    uint8_t resp, reply_mode, flags, origin, hops, via;
};

static void write_text(const char *text, struct gf_buf *out)
{
    if (text)
        gf_buf_add(out,
                   (struct gf_bytes){.data = text, .size = strnlen(text, GF_SESSION_TEXT_MAX)});
    gf_buf_add(out, GF_BYTES("\0"));
}

void gf_session_record_write(const struct gf_session *session, struct gf_buf *out)
{
    uint64_t user = session->user;
    struct head head = {
        .id = htole64(session->id),
        .db = htole32(session->db),
        .resp = session->resp,
        .reply_mode = (uint8_t)(session->reply_mode | session->imports * IMPORTS),
        .flags = (uint8_t)(session->no_evict * NO_EVICT | session->no_touch * NO_TOUCH |
                           session->hasty * HASTY | session->read_only * READ_ONLY |
                           session->tunnel.is_local * IS_LOCAL | session->was_hasty * WAS_HASTY |
                           session->on_balancer_port * ON_BALANCER_PORT |
                           (user != GF_USER_DEFAULT) * HAS_USER),
        .origin = session->tunnel.origin,
        .hops = session->tunnel.hops,
        .via = session->tunnel.via,
    };

    gf_buf_add(out, (struct gf_bytes){.data = (const char *)&head, .size = sizeof(head)});
    user = htole64(user);
    if (head.flags & HAS_USER)
        gf_buf_add(out, (struct gf_bytes){.data = (const char *)&user, .size = sizeof(user)});
    write_text(session->peer, out);
    write_text(session->name, out);
    write_text(session->library_name, out);
    write_text(session->library_version, out);
}

/* An empty text becomes NULL. */
static bool read_text(struct gf_bytes *rest, size_t max, char **ret_text)
{
    size_t size = 0;

    while (size < rest->size && (uint8_t)rest->data[size] >= ' ')
        size++;
    if (size == rest->size || size > max || rest->data[size] != '\0')
        return false;
    if (size > 0)
        *ret_text = memcpy(gf_alloc(GF_MEMORY_OTHER, size + 1), rest->data, size + 1);
    rest->data += size + 1;
    rest->size -= size + 1;
    return true;
}

static bool read_texts(struct gf_bytes rest, struct gf_session *session)
{
    return read_text(&rest, GF_ADDRESS_TEXT_MAX - 1, &session->peer) &&
           read_text(&rest, GF_SESSION_TEXT_MAX, &session->name) &&
           read_text(&rest, GF_SESSION_TEXT_MAX, &session->library_name) &&
           read_text(&rest, GF_SESSION_TEXT_MAX, &session->library_version) && rest.size == 0;
}

static bool read_user(struct gf_bytes *rest, uint64_t *ret_user)
{
    if (rest->size < sizeof(*ret_user))
        return false;
    memcpy(ret_user, rest->data, sizeof(*ret_user));
    *ret_user = le64toh(*ret_user);
    *rest = gf_text_skip(*rest, sizeof(*ret_user));
    return true;
}

static bool head_is_valid(const struct head *head, uint32_t databases)
{
    return (int64_t)le64toh(head->id) > 0 && le32toh(head->db) < databases &&
           (head->resp == 2 || head->resp == 3) &&
           (head->reply_mode & ~IMPORTS) <= GF_REPLY_SKIP_NEXT && head->origin < GF_SEATS_MAX &&
           head->via < GF_SEATS_MAX && head->hops > 0 && head->hops <= GF_TUNNEL_HOPS_MAX;
}

bool gf_session_record_read(struct gf_bytes record, uint32_t databases,
                            struct gf_session *ret_session)
{
    struct head head;

    if (record.size < sizeof(head))
        return false;
    memcpy(&head, record.data, sizeof(head));
    if (!head_is_valid(&head, databases))
        return false;
    *ret_session = (struct gf_session){
        .id = le64toh(head.id),
        .user = GF_USER_DEFAULT,
        .db = le32toh(head.db),
        .resp = head.resp,
        .reply_mode = (enum gf_reply_mode)(head.reply_mode & ~IMPORTS),
        .imports = head.reply_mode & IMPORTS,
        .no_evict = head.flags & NO_EVICT,
        .no_touch = head.flags & NO_TOUCH,
        .hasty = head.flags & HASTY,
        .was_hasty = head.flags & WAS_HASTY,
        .read_only = head.flags & READ_ONLY,
        .on_balancer_port = head.flags & ON_BALANCER_PORT,
        .tunnel.is_local = head.flags & IS_LOCAL,
        .tunnel.origin = head.origin,
        .tunnel.hops = head.hops,
        .tunnel.via = head.via,
    };
    record = gf_text_skip(record, sizeof(head));
    if ((!(head.flags & HAS_USER) || read_user(&record, &ret_session->user)) &&
        read_texts(record, ret_session))
        return true;
    gf_session_deinit(ret_session);
    return false;
}
