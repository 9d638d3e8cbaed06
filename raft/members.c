/* The members of a group, byte by byte. */
#include "raft/members.h"

#include "core/assert.h"
#include "core/error.h"

enum member_role {
    MEMBER_STANDBY,
    MEMBER_VOTER,
    MEMBER_SPARE,
};

/* Takes a number of `size` bytes from the front; false when there are fewer. */
static bool members_take(struct gf_bytes *rest, size_t size, uint64_t *ret_value)
{
    uint64_t value = 0;

    if (rest->size < size)
        return false;
    for (size_t i = 0; i < size; i++)
        value |= (uint64_t)(uint8_t)rest->data[i] << (8 * i);
    rest->data += size;
    rest->size -= size;
    *ret_value = value;
    return true;
}

/* Takes one member; false when it is none. */
static bool members_take_one(struct gf_bytes *rest, uint64_t *ret_id, uint64_t *ret_role)
{
    const char *end;

    if (!members_take(rest, 8, ret_id) || *ret_id == 0)
        return false;
    end = rest->size ? memchr(rest->data, 0, rest->size) : NULL;
    if (!end || end == rest->data)
        return false;
    rest->size -= (size_t)(end + 1 - rest->data);
    rest->data = end + 1;
    return members_take(rest, 1, ret_role) && *ret_role <= MEMBER_SPARE;
}

/* What is left behind the last member. */
static bool members_are_over(struct gf_bytes rest)
{
    if (rest.size >= 8)
        return false;
    for (size_t i = 0; i < rest.size; i++)
        if (rest.data[i] != 0)
            return false;
    return true;
}

int gf_members_parse(struct gf_bytes payload, uint64_t node, struct gf_members *ret_members)
{
    struct gf_members members = {0};
    uint64_t *ids = members.ids;
    struct gf_bytes rest = payload;
    uint64_t format;
    uint64_t count;

    if (payload.size % 8 != 0 || !members_take(&rest, 1, &format) || format != 1)
        return GF_ECORRUPT;
    if (!members_take(&rest, 8, &count) || count == 0 || count > GF_MEMBERS_MAX)
        return GF_ECORRUPT;
    for (; members.count < count; members.count++) {
        uint64_t role;

        if (!members_take_one(&rest, &ids[members.count], &role))
            return GF_ECORRUPT;
        for (uint32_t i = 0; i < members.count; i++)
            if (ids[i] == ids[members.count])
                return GF_ECORRUPT;
        if (role == MEMBER_VOTER) {
            members.votes[members.count] = true;
            members.voters_count++;
            members.has_vote |= ids[members.count] == node;
        }
    }
    if (!members_are_over(rest))
        return GF_ECORRUPT;
    *ret_members = members;
    return GF_OK;
}

bool gf_members_parse_exact(struct gf_bytes payload, struct gf_members *ret_members)
{
    char data[GF_MEMBERS_SIZE_MAX];
    struct gf_members members;

    if (gf_members_parse(payload, 0, &members) != GF_OK || members.voters_count == 0 ||
        !gf_bytes_equal(payload, gf_members_format(&members, data)))
        return false;
    *ret_members = members;
    return true;
}

static size_t number_format(char *data, uint64_t value)
{
    for (size_t i = 0; i < sizeof(value); i++)
        data[i] = (char)(value >> (8 * i));
    return sizeof(value);
}

struct gf_bytes gf_members_format(const struct gf_members *members, char data[GF_MEMBERS_SIZE_MAX])
{
    size_t size = 0;

    data[size++] = 1;
    size += number_format(data + size, members->count);
    for (uint32_t i = 0; i < members->count; i++) {
        size += number_format(data + size, members->ids[i]);
        size += gf_u64_format(data + size, members->ids[i]);
        data[size++] = '\0';
        data[size++] = members->votes[i] ? MEMBER_VOTER : MEMBER_STANDBY;
    }
    while (size % 8 != 0)
        data[size++] = '\0';
    return (struct gf_bytes){.data = data, .size = size};
}

/* Its place; or the count of members. */
static uint32_t members_find(const struct gf_members *members, uint64_t id)
{
    uint32_t place = 0;

    while (place < members->count && members->ids[place] != id)
        place++;
    return place;
}

bool gf_members_has(const struct gf_members *members, uint64_t id)
{
    return members_find(members, id) < members->count;
}

bool gf_members_votes(const struct gf_members *members, uint64_t id)
{
    uint32_t place = members_find(members, id);

    return place < members->count && members->votes[place];
}

void gf_members_put(struct gf_members *members, uint64_t id, bool votes)
{
    uint32_t place = members_find(members, id);

    GF_ASSERT(place < GF_MEMBERS_MAX);
    members->voters_count += (uint32_t)votes - gf_members_votes(members, id);
    members->count += place == members->count;
    members->ids[place] = id;
    members->votes[place] = votes;
}

void gf_members_remove(struct gf_members *members, uint64_t id)
{
    struct gf_members others = {0};

    for (uint32_t i = 0; i < members->count; i++) {
        if (members->ids[i] != id)
            gf_members_put(&others, members->ids[i], members->votes[i]);
    }
    *members = others;
}
