/* Frees a joint commit, and remembers those that are complete. See joint_commit.h. */
#include "shards/storage/log/joint_commit.h"

#include <stdlib.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/storage/log/record.h"

#define OUTCOMES_FIRST 16u
/* More joints than can begin while one is open. Numbers further up are an earlier leader's. */
#define OUTCOMES_SPAN (1ull << 40)

void gf_joint_deinit(struct gf_joint *joint)
{
    gf_staged_entries_free(joint->staged);
    gf_free(GF_MEMORY_LOG, joint->partitions);
    *joint = (struct gf_joint){0};
}

int gf_joint_number_compare(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

uint32_t gf_joint_numbers_sort(uint64_t *numbers, uint32_t count)
{
    uint32_t kept = 0;

    qsort(numbers, count, sizeof(*numbers), gf_joint_number_compare);
    for (uint32_t i = 0; i < count; i++) {
        if (kept == 0 || numbers[i] != numbers[kept - 1])
            numbers[kept++] = numbers[i];
    }
    return kept;
}

void gf_joints_add(struct gf_buf *joints, uint64_t number)
{
    if (joints->size >= 2 * GF_JOINTS_KEPT * sizeof(number))
        gf_buf_consume(joints, GF_JOINTS_KEPT * sizeof(number));
    gf_buf_add(joints, (struct gf_bytes){.data = (const char *)&number, .size = sizeof(number)});
}

void gf_outcomes_add(struct gf_outcomes *outcomes, uint64_t number)
{
    if (outcomes->count == outcomes->capacity) {
        outcomes->capacity = outcomes->capacity ? 2 * outcomes->capacity : OUTCOMES_FIRST;
        outcomes->numbers = gf_realloc_reserved(GF_MEMORY_OTHER, outcomes->numbers,
                                                outcomes->capacity * sizeof(number));
        GF_ASSERT(outcomes->numbers != NULL);
    }
    outcomes->numbers[outcomes->count++] = number;
}

void gf_outcomes_forget(struct gf_outcomes *outcomes, uint64_t floor)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < outcomes->count; i++) {
        if (outcomes->numbers[i] - floor <= OUTCOMES_SPAN)
            outcomes->numbers[kept++] = outcomes->numbers[i];
    }
    outcomes->count = kept;
    if (kept == 0 && outcomes->capacity > OUTCOMES_FIRST)
        gf_outcomes_deinit(outcomes);
}

void gf_outcomes_age(struct gf_outcomes *outcomes)
{
    outcomes->count -= outcomes->old_count;
    if (outcomes->count == 0) {
        gf_outcomes_deinit(outcomes);
        return;
    }
    memmove(outcomes->numbers, outcomes->numbers + outcomes->old_count,
            outcomes->count * sizeof(*outcomes->numbers));
    outcomes->old_count = outcomes->count;
}

bool gf_outcomes_have(const struct gf_outcomes *outcomes, uint64_t number)
{
    for (uint32_t i = outcomes->count; i > 0; i--) {
        if (outcomes->numbers[i - 1] == number)
            return true;
    }
    return false;
}

void gf_outcomes_deinit(struct gf_outcomes *outcomes)
{
    gf_free(GF_MEMORY_OTHER, outcomes->numbers);
    *outcomes = (struct gf_outcomes){0};
}
