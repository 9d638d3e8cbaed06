/* What the tests of this folder share. */
#pragma once

#include <criterion/criterion.h>

#include "core/assert.h"
#include "support/lualibs_fixture.h"

static struct lualibs_fixture fixture;

static inline void setup(void)
{
    lualibs_fixture_init(&fixture);
}

static inline void teardown(void)
{
    lualibs_fixture_deinit(&fixture);
}

/* The script's results, or its error, read as `expected`. */
static inline void expect(const char *script, const char *expected)
{
    const char *actual = lualibs_fixture_run(&fixture, script, GF_BYTES(""));

    cr_expect(strcmp(actual, expected) == 0, "%s\n  gave: %.300s\n  not:  %s", script, actual,
              expected);
}

/* The script ends without an error. */
static inline void run(const char *script)
{
    expect(script, "");
}
