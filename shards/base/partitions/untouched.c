/* Sets and clears gf_keyspace_context.untouched. See untouched.h. */
#include "shards/base/partitions/untouched.h"

#include "core/assert.h"
#include "modules/keyspace/keyspace.h"

static void marks_set(const struct gf_untouched_marks *marks, bool is_untouched)
{
    struct gf_keyspace_context **others;

    if (!marks || !marks->first)
        return;
    marks->first->untouched = is_untouched;
    others = (struct gf_keyspace_context **)(void *)marks->others.data;
    for (size_t i = 0; i < marks->others.size / sizeof(void *); i++)
        others[i]->untouched = is_untouched;
}

void gf_untouched_begin(struct gf_untouched *untouched, struct gf_untouched_marks *marks)
{
    GF_ASSERT(!untouched->marks);
    untouched->marks = marks;
    marks_set(marks, true);
}

struct gf_untouched_marks *gf_untouched_end(struct gf_untouched *untouched)
{
    struct gf_untouched_marks *marks = untouched->marks;

    marks_set(marks, false);
    untouched->marks = NULL;
    return marks;
}

void gf_untouched_add(const struct gf_untouched *untouched, struct gf_keyspace_context *context)
{
    struct gf_untouched_marks *marks = untouched->marks;

    if (context->untouched)
        return;
    context->untouched = true;
    if (!marks->first)
        marks->first = context;
    else
        gf_buf_add(&marks->others, (struct gf_bytes){(const char *)&context, sizeof(void *)});
}
