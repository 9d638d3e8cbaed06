/* Formats messages, and parses them strictly. See rpc.h. */
#include "raft/rpc.h"

#include <endian.h>
#include <string.h>

#include "raft/history.h"

#define PREFIX_SIZE 4u
#define NUMBERS_MAX 7u
#define NUMBER_LIMIT (UINT64_C(1) << 62) /* no sum of two overflows */

_Static_assert(GF_RPC_HEADER_MAX == PREFIX_SIZE + 8 * NUMBERS_MAX, "the header of an ENTRY");

static const uint8_t numbers_count[GF_RPC_TYPES_END] = {
    [GF_RPC_ENTRY] = 7,     [GF_RPC_HEARTBEAT] = 5, [GF_RPC_COMMIT] = 5,  [GF_RPC_RESET] = 6,
    [GF_RPC_TAKE_OVER] = 3, [GF_RPC_QUESTION] = 2,  [GF_RPC_ACK] = 2,     [GF_RPC_REJECT] = 2,
    [GF_RPC_CONFIRM] = 2,   [GF_RPC_REWRITE] = 2,   [GF_RPC_CANVASS] = 3, [GF_RPC_VOTE] = 1,
    [GF_RPC_CREDIT] = 2,    [GF_RPC_POLL] = 2,      [GF_RPC_POLLED] = 2,  [GF_RPC_READY] = 1,
    [GF_RPC_DROPPED] = 1,   [GF_RPC_NEED] = 2,      [GF_RPC_VITALS] = 4,  [GF_RPC_QUIET] = 2,
    [GF_RPC_WAKE] = 1,
};

size_t gf_rpc_header_size(uint8_t first)
{
    if (first == GF_RPC_NONE || first >= GF_RPC_TYPES_END)
        return 0;
    return PREFIX_SIZE + sizeof(uint64_t) * numbers_count[first];
}

size_t gf_rpc_format(const struct gf_rpc *message, char data[GF_RPC_HEADER_MAX])
{
    const uint64_t numbers[NUMBERS_MAX] = {
        htole64(message->term),       htole64(message->index), htole64(message->index_term),
        htole64(message->commit),     htole64(message->match), htole64(message->size),
        htole64(message->entry_term),
    };

    data[0] = (char)message->type;
    data[1] = (char)message->kind;
    data[2] = (char)(message->group & 0xff);
    data[3] = (char)(message->group >> 8);
    memcpy(data + PREFIX_SIZE, numbers, sizeof(numbers));
    return gf_rpc_header_size((uint8_t)message->type);
}

static bool names_an_entry(const struct gf_rpc *m)
{
    return m->index > 0 && m->index_term > 0 && m->index_term <= m->term;
}

static bool is_possible(const struct gf_rpc *m)
{
    switch (m->type) {
    case GF_RPC_ENTRY:
        return names_an_entry(m) && m->entry_term >= m->index_term && m->entry_term <= m->term &&
               gf_entry_kind_fits(m->kind, m->size);
    case GF_RPC_RESET:
        return names_an_entry(m) && m->kind == 0 && gf_entry_kind_fits(GF_ENTRY_MEMBERS, m->size);
    case GF_RPC_HEARTBEAT:
    case GF_RPC_COMMIT:
    case GF_RPC_TAKE_OVER:
        return names_an_entry(m) && m->kind == 0;
    case GF_RPC_QUESTION:
    case GF_RPC_ACK:
    case GF_RPC_REJECT:
    case GF_RPC_CONFIRM:
    case GF_RPC_REWRITE:
    case GF_RPC_READY:
    case GF_RPC_DROPPED:
    case GF_RPC_QUIET:
    case GF_RPC_WAKE:
        return m->term > 0 && m->kind == 0;
    case GF_RPC_CANVASS:
        return names_an_entry(m) && m->kind <= GF_VOTE_INVITED;
    case GF_RPC_VOTE:
        return m->term > 0 && (m->kind & ~(GF_VOTE_PRE | GF_VOTE_GRANTED)) == 0;
    case GF_RPC_CREDIT:
    case GF_RPC_POLL:
    case GF_RPC_POLLED:
        return m->term == 0 && m->kind == 0 && m->group == 0;
    case GF_RPC_NEED:
        return m->term == 0 && m->group == 0;
    case GF_RPC_VITALS:
        return m->group == 0;
    case GF_RPC_NONE:
    case GF_RPC_TYPES_END:
        break;
    }
    return false;
}

bool gf_rpc_parse(const char *data, struct gf_rpc *ret_message)
{
    const uint8_t *bytes = (const uint8_t *)data;
    uint64_t numbers[NUMBERS_MAX] = {0};
    uint64_t all_bits = 0;

    for (uint32_t i = 0; i < numbers_count[bytes[0]]; i++) {
        memcpy(&numbers[i], data + PREFIX_SIZE + sizeof(uint64_t) * i, sizeof(uint64_t));
        numbers[i] = le64toh(numbers[i]);
        all_bits |= numbers[i];
    }
    *ret_message = (struct gf_rpc){
        .type = (enum gf_rpc_type)bytes[0],
        .kind = bytes[1],
        .group = (uint16_t)(bytes[2] | bytes[3] << 8),
        .term = numbers[0],
        .index = numbers[1],
        .index_term = numbers[2],
        .commit = numbers[3],
        .match = numbers[4],
        .size = numbers[5],
        .entry_term = numbers[6],
    };
    return all_bits < NUMBER_LIMIT && is_possible(ret_message);
}
