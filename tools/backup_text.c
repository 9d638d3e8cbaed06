/* Parsing and formatting for gofish-backup. See backup_text.h. */
#include "tools/backup_text.h"

#include <ctype.h>
#include <stdio.h>
#include <time.h>

#include "core/text.h"

#define SECONDS_MAX INT64_C(99999999999) /* a larger number was meant as milliseconds */

uint64_t backup_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

struct backup_text backup_time_text(uint64_t time_ms)
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct backup_text out;
    struct tm parts;
    size_t size = strftime(out.text, sizeof(out.text), "%FT%T", gmtime_r(&seconds, &parts));

    snprintf(out.text + size, sizeof(out.text) - size, ".%03uZ", (unsigned)(time_ms % 1000));
    return out;
}

struct backup_text backup_size_text(uint64_t size)
{
    const char *unit = "KMGTPE";
    double number = (double)size / 1024;
    struct backup_text out;

    for (; number >= 1024; unit++)
        number /= 1024;
    snprintf(out.text, sizeof(out.text), "%.1f %ciB", number, *unit);
    return out;
}

/* The next three return what follows that which they have read, or NULL. */

static const char *number_parse(const char *text, int64_t *number)
{
    struct gf_bytes digits = {text, strspn(text, "0123456789")};

    return gf_bytes_parse_i64(digits, number) && *number <= SECONDS_MAX ? text + digits.size : NULL;
}

static const char *date_parse(const char *text, int64_t *seconds)
{
    struct tm parts = {0};
    const char *rest = strptime(text, strchr(text, 'T') ? "%FT%T" : "%F %T", &parts);
    int day = parts.tm_mday;

    *seconds = timegm(&parts);
    return parts.tm_mday == day ? rest : NULL; /* timegm turns February 30 into March */
}

static const char *fraction_parse(const char *text, int64_t *ms)
{
    for (int64_t worth = 100; isdigit((uint8_t)*text); worth /= 10)
        *ms += (*text++ - '0') * worth;
    return text;
}

bool backup_time_parse(const char *text, uint64_t *ret_time_ms)
{
    bool is_date = strchr(text, ':') != NULL;
    int64_t seconds = 0, ms = 0;
    const char *rest = is_date ? date_parse(text, &seconds) : number_parse(text, &seconds);
    struct tm zone = {0};

    if (rest && *rest == '.')
        rest = fraction_parse(rest + 1, &ms);
    if (rest && *rest && is_date)
        rest = strptime(rest, "%z", &zone);
    if (!rest || *rest || seconds <= zone.tm_gmtoff)
        return false;
    *ret_time_ms = (uint64_t)((seconds - zone.tm_gmtoff) * 1000 + ms);
    return true;
}

bool backup_duration_parse(const char *text, uint64_t *ret_duration_ms)
{
    static const struct {
        const char *name;
        uint64_t seconds;
    } units[] = {{"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86400}};
    int64_t count;
    const char *unit = number_parse(text, &count);

    for (size_t i = 0; unit && count > 0 && i < GF_COUNT(units); i++) {
        if (strcmp(unit, units[i].name) == 0) {
            *ret_duration_ms = (uint64_t)count * units[i].seconds * 1000;
            return true;
        }
    }
    return false;
}
