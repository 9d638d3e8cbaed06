/* Functions of numbers, texts, times and places. Texts are bytes, and times are seconds in UTC. */
#include "modules/aggregate/functions.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <time.h> /* tidy: allow determinism - only the calendar, never the clock */

#include "modules/index/lookup.h"

#define TIME_MAX 0x1p55   /* seconds; the year still fits an int */
#define TIME_TEXT_MAX 256 /* of a format, and of a formatted time */
#define DAY_SECONDS 86400.0
#define SLOW_STEPS 8 /* of formatting a number or a time */

/* ---- numbers --------------------------------------------------------------------------------- */

static struct gf_datum run_math(const struct gf_apply_call *call)
{
    double number;

    if (!gf_datum_to_number(call->arguments[0], &number))
        return gf_datum_of_number(NAN);
    return gf_datum_of_number(call->function->math(number));
}

static struct gf_datum wrong_type(const struct gf_apply_call *call, uint32_t index)
{
    gf_work_fail(call->scratch->work, "Invalid type for argument %u in function '%s'", index,
                 call->function->name);
    return GF_NULL_DATUM;
}

static struct gf_datum run_to_number(const struct gf_apply_call *call)
{
    double number = 0;

    if (!gf_datum_to_number(call->arguments[0], &number))
        gf_work_fail(call->scratch->work, "to_number: cannot convert the value to a number");
    return gf_datum_of_number(number);
}

/* ---- texts ----------------------------------------------------------------------------------- */

static struct gf_bytes text_or(const struct gf_apply_call *call, uint32_t index, const char *usual)
{
    return index < call->count ? gf_datum_text(call->arguments[index]) : gf_bytes_of(usual);
}

static struct gf_datum text_view(const struct gf_apply_call *call, const char *text, size_t size)
{
    return gf_datum_of_text(call->scratch->work, (struct gf_bytes){.data = text, .size = size});
}

/* Whether a loop over single bytes may go on at this offset. */
static bool byte_step(const struct gf_apply_call *call, size_t offset)
{
    return offset % 16 != 0 || gf_work_step(call->scratch->work, 1);
}

static struct gf_datum run_to_str(const struct gf_apply_call *call)
{
    char room[GF_DOUBLE_TEXT_MAX];

    gf_work_step(call->scratch->work, SLOW_STEPS);
    return gf_scratch_text(call->scratch, gf_datum_to_text(call->arguments[0], room));
}

static struct gf_datum text_map(const struct gf_apply_call *call, int (*map)(int letter))
{
    struct gf_datum text = call->arguments[0];
    char *mapped = text.kind == GF_DATUM_TEXT ? gf_scratch_alloc(call->scratch, text.length) : NULL;

    if (!mapped)
        return GF_NULL_DATUM;
    for (uint32_t i = 0; i < text.length && byte_step(call, i); i++)
        mapped[i] = (char)map((uint8_t)text.text[i]);
    return text_view(call, mapped, text.length);
}

static struct gf_datum run_lower(const struct gf_apply_call *call)
{
    return text_map(call, tolower);
}

static struct gf_datum run_upper(const struct gf_apply_call *call)
{
    return text_map(call, toupper);
}

static struct gf_datum run_strlen(const struct gf_apply_call *call)
{
    return gf_datum_of_number(call->arguments[0].length);
}

static struct gf_datum run_startswith(const struct gf_apply_call *call)
{
    struct gf_datum text = call->arguments[0], prefix = call->arguments[1];

    return gf_datum_of_number(prefix.length <= text.length &&
                              memcmp(text.text, prefix.text, prefix.length) == 0);
}

/* Counts the occurrences, also those that overlap. */
static struct gf_datum run_contains(const struct gf_apply_call *call)
{
    struct gf_datum text = call->arguments[0], part = call->arguments[1];
    const char *end = text.text + text.length;
    uint32_t count = 0;

    if (part.length == 0)
        return gf_datum_of_number(text.length + 1);
    for (const char *at = text.text; gf_work_step(call->scratch->work, 1 + part.length / 8) &&
                                     (at = memmem(at, (size_t)(end - at), part.text, part.length));
         at++)
        count++;
    return gf_datum_of_number(count);
}

/* A negative offset counts from the end. A negative count leaves out so many bytes at the end. */
static struct gf_datum run_substr(const struct gf_apply_call *call)
{
    struct gf_datum text = call->arguments[0];
    double offset, count, left;

    for (uint32_t i = 1; i < call->count; i++) {
        if (call->arguments[i].kind != GF_DATUM_NUMBER)
            return wrong_type(call, i);
    }
    offset = call->arguments[1].number;
    count = call->arguments[2].number;
    offset = trunc(offset) + (offset <= -1 ? text.length : 0);
    if (!(offset >= 0 && offset < text.length))
        return text_view(call, "", 0);
    left = text.length - offset;
    count = count <= -1 ? left + trunc(count) : count;
    return text_view(call, text.text + (size_t)offset, (size_t)fmin(fmax(count, 0), left));
}

/* What %s or %% stands for. `next` is the index of the next unused argument. */
static struct gf_bytes format_piece(const struct gf_apply_call *call, char letter, uint32_t *next,
                                    char *room)
{
    struct gf_work *work = call->scratch->work;
    struct gf_datum argument;

    if (letter == '%')
        return GF_BYTES("%");
    if (letter != 's' || *next == call->count) {
        gf_work_fail(work, letter == 's' ? "Not enough arguments for format"
                                         : "Unknown format specifier passed");
        return GF_BYTES("");
    }
    argument = call->arguments[(*next)++];
    gf_work_step(work, SLOW_STEPS + argument.length / GF_DATUM_STEP_SIZE);
    return gf_datum_exists(argument) ? gf_datum_to_text(argument, room) : GF_BYTES("(null)");
}

/* Returns the size of the result, and writes it unless `to` is NULL. */
static size_t format_write(const struct gf_apply_call *call, char *to)
{
    struct gf_bytes format = gf_datum_text(call->arguments[0]);
    char room[GF_DOUBLE_TEXT_MAX];
    uint32_t next = 1;
    size_t size = 0;

    for (size_t i = 0, pieces = 0; i < format.size && byte_step(call, pieces); i++, pieces++) {
        struct gf_bytes piece = {.data = format.data + i, .size = 1};

        if (format.data[i] == '%')
            piece = format_piece(call, (char)(++i < format.size ? format.data[i] : 0), &next, room);
        if (to)
            gf_pace_copy(call->scratch->work->budget.pace, to + size, piece);
        size += piece.size;
    }
    return size;
}

static struct gf_datum run_format(const struct gf_apply_call *call)
{
    uint32_t size = text_view(call, "", format_write(call, NULL)).length; /* checks the limit */
    char *text = gf_scratch_alloc(call->scratch, size);

    if (!text || !gf_work_ok(call->scratch->work))
        return GF_NULL_DATUM;
    return text_view(call, text, format_write(call, text));
}

enum split_role { SPLIT_KEPT, SPLIT_STRIPPED, SPLIT_SEPARATOR };

/* Returns the number of items, and writes them unless `items` is NULL. */
static uint32_t split_write(const struct gf_apply_call *call, const uint8_t *roles,
                            struct gf_datum *items)
{
    struct gf_bytes text = gf_datum_text(call->arguments[0]);
    size_t first = 0, end = 0; /* of the kept bytes of the current item; 0: it has none yet */
    uint32_t count = 0;

    for (size_t i = 0; i <= text.size && byte_step(call, i); i++) {
        uint8_t role = i < text.size ? roles[(uint8_t)text.data[i]] : SPLIT_SEPARATOR;

        if (role == SPLIT_KEPT) {
            first = end > 0 ? first : i;
            end = i + 1;
        } else if (role == SPLIT_SEPARATOR && end > 0) {
            if (items)
                items[count] = text_view(call, text.data + first, end - first);
            count++;
            end = 0;
        }
    }
    return count;
}

static struct gf_datum run_split(const struct gf_apply_call *call)
{
    struct gf_bytes separators = text_or(call, 1, ","), stripped = text_or(call, 2, " ");
    uint8_t roles[UINT8_MAX + 1] = {SPLIT_KEPT};
    struct gf_datum *items;

    for (size_t i = 0; i < stripped.size && byte_step(call, i); i++)
        roles[(uint8_t)stripped.data[i]] = SPLIT_STRIPPED;
    for (size_t i = 0; i < separators.size && byte_step(call, i); i++)
        roles[(uint8_t)separators.data[i]] = SPLIT_SEPARATOR;
    items = gf_scratch_alloc(call->scratch, split_write(call, roles, NULL) * sizeof(*items));
    return items ? gf_datum_of_list(items, split_write(call, roles, items)) : GF_NULL_DATUM;
}

static struct gf_datum run_matched_terms(const struct gf_apply_call *call)
{
    struct gf_datum terms = call->arguments[0];
    double max;

    if (call->count > 1 && gf_datum_to_number(call->arguments[1], &max) && max >= 1 &&
        max < terms.length)
        terms.length = (uint32_t)max;
    return terms.length > 0 ? terms : GF_NULL_DATUM;
}

/* ---- times ----------------------------------------------------------------------------------- */

static struct tm date_of(double seconds)
{
    time_t whole = (time_t)seconds;
    struct tm date = {0};

    (void)gmtime_r(&whole, &date); /* cannot fail below TIME_MAX */
    return date;
}

static double minute_start(double seconds)
{
    return seconds - fmod(seconds, 60);
}

static double hour_start(double seconds)
{
    return seconds - fmod(seconds, 3600);
}

static double day_start(double seconds)
{
    return seconds - fmod(seconds, DAY_SECONDS);
}

static double month_start(double seconds)
{
    return day_start(seconds) - (date_of(seconds).tm_mday - 1) * DAY_SECONDS;
}

static double day_of_week(double seconds)
{
    return date_of(seconds).tm_wday;
}

static double day_of_month(double seconds)
{
    return date_of(seconds).tm_mday;
}

static double day_of_year(double seconds)
{
    return date_of(seconds).tm_yday;
}

static double month_of_year(double seconds)
{
    return date_of(seconds).tm_mon;
}

static double year_of(double seconds)
{
    return date_of(seconds).tm_year + 1900;
}

static struct gf_datum run_calendar(const struct gf_apply_call *call)
{
    double seconds;

    if (!gf_datum_to_number(call->arguments[0], &seconds) || !(seconds >= 0 && seconds < TIME_MAX))
        return GF_NULL_DATUM;
    return gf_datum_of_number(call->function->math(floor(seconds)));
}

/* Copies a text to TIME_TEXT_MAX bytes as a C string. Returns whether it fits. */
static bool time_text(const struct gf_apply_call *call, struct gf_bytes text, char *to)
{
    if (text.size >= TIME_TEXT_MAX)
        return false;
    memcpy(to, text.data, text.size);
    to[text.size] = '\0';
    return gf_work_step(call->scratch->work, SLOW_STEPS + text.size);
}

/* Replaces each %s, for which strftime would use the local time zone. Returns whether that fits. */
static bool seconds_expand(char *format, double seconds)
{
    for (char *at = format; (at = strchr(at, '%')) && at[1];) {
        char rest[TIME_TEXT_MAX];
        int size;

        if (at[1] != 's') {
            at += 2;
            continue;
        }
        size = snprintf(rest, sizeof(rest), "%lld%s", (long long)seconds, at + 2);
        if (size >= TIME_TEXT_MAX - (at - format))
            return false;
        memcpy(at, rest, (size_t)size + 1);
    }
    return true;
}

static struct gf_datum run_timefmt(const struct gf_apply_call *call)
{
    char format[TIME_TEXT_MAX], text[TIME_TEXT_MAX];
    double seconds;
    struct tm date;

    if (call->count > 1 && call->arguments[1].kind != GF_DATUM_TEXT)
        return wrong_type(call, 1);
    if (!gf_datum_to_number(call->arguments[0], &seconds) || !(fabs(seconds) < TIME_MAX) ||
        !time_text(call, text_or(call, 1, "%FT%TZ"), format) || !seconds_expand(format, seconds))
        return GF_NULL_DATUM;
    date = date_of(seconds);
    if (strftime(text, sizeof(text), format, &date) == 0)
        return GF_NULL_DATUM;
    return gf_scratch_text(call->scratch, gf_bytes_of(text));
}

static struct gf_datum run_parsetime(const struct gf_apply_call *call)
{
    char format[TIME_TEXT_MAX], text[TIME_TEXT_MAX];
    struct tm date = {.tm_mday = 1};

    if (!time_text(call, gf_datum_text(call->arguments[0]), text) ||
        !time_text(call, text_or(call, 1, "%FT%TZ"), format) || !strptime(text, format, &date))
        return GF_NULL_DATUM;
    date.tm_sec -= (int)date.tm_gmtoff; /* %z and %s set it */
    return gf_datum_of_number((double)timegm(&date));
}

/* ---- places ---------------------------------------------------------------------------------- */

/* Reads "lon,lat" or two numbers from the arguments, beginning at `next`. */
static bool point_next(const struct gf_apply_call *call, uint32_t *next, struct gf_geo_point *point)
{
    struct gf_datum first = *next < call->count ? call->arguments[(*next)++] : GF_NULL_DATUM;

    if (!gf_datum_to_number(first, &point->lon))
        return first.kind == GF_DATUM_TEXT && gf_index_parse_point(gf_datum_text(first), point);
    return *next < call->count && gf_datum_to_number(call->arguments[(*next)++], &point->lat);
}

/* Metres, rounded to centimetres. */
static struct gf_datum run_geodistance(const struct gf_apply_call *call)
{
    struct gf_geo_point from, to;
    uint32_t next = 0;

    gf_work_step(call->scratch->work, SLOW_STEPS);
    if (!point_next(call, &next, &from) || !point_next(call, &next, &to) || next != call->count)
        return gf_datum_of_number(NAN);
    return gf_datum_of_number(round(gf_geo_distance(from, to) * 100) / 100);
}

/* ---- the table ------------------------------------------------------------------------------- */

static const struct gf_apply_function functions[] = {
    {"abs", 1, 1, 0, run_math, fabs},
    {"ceil", 1, 1, 0, run_math, ceil},
    {"exp", 1, 1, 0, run_math, exp},
    {"floor", 1, 1, 0, run_math, floor},
    {"log", 1, 1, 0, run_math, log},
    {"log2", 1, 1, 0, run_math, log2},
    {"sqrt", 1, 1, 0, run_math, sqrt},
    {"to_number", 1, 1, 0, run_to_number, NULL},
    {"to_str", 1, 1, 0, run_to_str, NULL},
    {"lower", 1, 1, 0, run_lower, NULL},
    {"upper", 1, 1, 0, run_upper, NULL},
    {"strlen", 1, 1, 1, run_strlen, NULL},
    {"startswith", 2, 2, 2, run_startswith, NULL},
    {"contains", 2, 2, 2, run_contains, NULL},
    {"substr", 3, 3, 1, run_substr, NULL},
    {"format", 1, UINT16_MAX, 1, run_format, NULL},
    {"split", 1, 3, 3, run_split, NULL},
    {GF_MATCHED_TERMS, 1, 2, 0, run_matched_terms, NULL},
    {"minute", 1, 1, 0, run_calendar, minute_start},
    {"hour", 1, 1, 0, run_calendar, hour_start},
    {"day", 1, 1, 0, run_calendar, day_start},
    {"month", 1, 1, 0, run_calendar, month_start},
    {"dayofweek", 1, 1, 0, run_calendar, day_of_week},
    {"dayofmonth", 1, 1, 0, run_calendar, day_of_month},
    {"dayofyear", 1, 1, 0, run_calendar, day_of_year},
    {"monthofyear", 1, 1, 0, run_calendar, month_of_year},
    {"year", 1, 1, 0, run_calendar, year_of},
    {"timefmt", 1, 2, 0, run_timefmt, NULL},
    {"parsetime", 1, 2, 2, run_parsetime, NULL},
    {"geodistance", 2, 4, 0, run_geodistance, NULL},
};

const struct gf_apply_function *gf_apply_function_find(struct gf_bytes name)
{
    for (size_t i = 0; i < GF_COUNT(functions); i++) {
        if (gf_bytes_is(name, functions[i].name))
            return &functions[i];
    }
    return NULL;
}

struct gf_datum gf_apply_function_call(const struct gf_apply_call *call)
{
    for (uint32_t i = 0; i < call->count && i < call->function->texts_count; i++) {
        if (call->arguments[i].kind != GF_DATUM_TEXT)
            return wrong_type(call, i);
    }
    return call->function->run(call);
}
