/* What was done to keys: told as it was said, or left to their values. */
#include "shards/storage/log/effects.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

static struct gf_effects effects;
static char told[256];

static void forget(void)
{
    gf_effects_clear(&effects);
}

TestSuite(effects, .fini = forget, .timeout = 5);

static void say(const char *name, const char *key)
{
    const struct gf_bytes words[] = {gf_bytes_of(name), gf_bytes_of(key)};

    gf_effects_say(&effects, words, 2);
}

static void change(const char *key)
{
    gf_effects_change(&effects, 3, gf_bytes_of(key));
}

static void tell(struct gf_bytes text)
{
    size_t size = strlen(told);

    snprintf(told + size, sizeof(told) - size, " %.*s", (int)text.size, text.data);
}

/* All of them as text: "l: LPOP l; m;" */
static const char *tell_all(void)
{
    struct gf_effect effect;
    size_t place = 0;

    told[0] = '\0';
    while (gf_effects_next(&effects, &place, &effect)) {
        cr_assert_eq(effect.db, 3);
        tell(effect.key);
        strcat(told, effect.words_count > 0 ? ":" : "");
        for (uint32_t i = effect.words_count; i > 0; i--)
            tell(gf_effect_word(&effect));
        strcat(told, ";");
    }
    return told;
}

Test(effects, are_told_in_their_order)
{
    cr_assert_str_eq(tell_all(), "");
    say("RPUSH", "to");
    change("to");
    say("LPOP", "");
    change("");
    cr_assert_str_eq(tell_all(), " to: RPUSH to; : LPOP ;");
}

/* A value holds everything: what was said of the same key would be done a second time. */
Test(effects, are_values_as_soon_as_one_was_not_said)
{
    say("LPOP", "a");
    change("a");
    change("a");
    say("LPOP", "b");
    change("b");
    cr_assert_str_eq(tell_all(), " a; a; b;");
    gf_effects_clear(&effects);
    say("LPOP", "a");
    change("a");
    cr_assert_str_eq(tell_all(), " a: LPOP a;");
}

/* A command says what it is about to do, and then there is no memory for it. */
Test(effects, that_were_not_done_are_forgotten)
{
    say("RPUSH", "a");
    say("SADD", "b");
    change("b");
    say("RPUSH", "c");
    cr_assert_str_eq(tell_all(), " b: SADD b;");
}
