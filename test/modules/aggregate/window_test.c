/* The first rows of a stream, in any order of arrival. */
#include "modules/aggregate/window.h"

#include <criterion/criterion.h>

#define PRIME 4001u

/* Offers all numbers below PRIME, each with its own bytes as the payload. */
static void numbers_offer(struct gf_window *window, uint32_t stride)
{
    for (uint32_t i = 0; i < PRIME && gf_work_ok(window->work); i++) {
        uint32_t number = i * stride % PRIME;
        struct gf_datum row = gf_datum_of_number(number);

        if (gf_window_wants(window, &row))
            gf_window_add(window, &row, (struct gf_bytes){(char *)&number, number % 5});
    }
}

static bool has_first_numbers(struct gf_window *window)
{
    for (uint32_t i = 0; i < window->count; i++) {
        struct gf_loader row = gf_window_next(window);

        if (gf_datum_load_head(&row).number != i || gf_loader_left(&row) != i % 5 ||
            memcmp(row.at, &i, i % 5) != 0)
            return false;
    }
    return window->count > 0;
}

Test(window, has_the_first_rows_and_few_steps_for_each_offer)
{
    static const uint32_t strides[] = {1, PRIME - 1, 1543}, limits[] = {1, 300, 1500, PRIME};

    for (size_t i = 0; i < GF_COUNT(strides) * GF_COUNT(limits); i++) {
        struct gf_work work = {.budget = gf_budget_unlimited(NULL)};
        uint64_t limit = limits[i % GF_COUNT(limits)];
        struct gf_window window = {
            .work = &work, .order = {.width = 1, .limit = limit}, .size_max = UINT64_MAX};

        numbers_offer(&window, strides[i / GF_COUNT(limits)]);
        cr_expect_lt((UINT64_MAX - work.budget.steps_left) / PRIME, 16);
        cr_expect(window.count >= limit && window.count / 2 <= limit);
        gf_window_sort(&window);
        cr_expect(has_first_numbers(&window));
        gf_window_clear(&window);
        gf_work_deinit(&work);
    }
}

Test(window, obeys_its_size_and_stops_at_any_step)
{
    bool is_done = false;

    for (uint64_t steps = 0; !is_done; steps += 13) {
        struct gf_work work = {.budget = {.steps_left = steps, .bytes_left = 20000}};
        struct gf_window window = {
            .work = &work, .order = {.width = 1, .limit = UINT64_MAX}, .size_max = 400};

        numbers_offer(&window, 1543);
        gf_window_sort(&window);
        is_done = work.budget.end != GF_BUDGET_NO_STEPS;
        if (is_done)
            cr_expect(gf_work_ok(&work) && window.records.size <= 400 &&
                      has_first_numbers(&window));
        gf_window_clear(&window);
        gf_work_deinit(&work);
    }
}
