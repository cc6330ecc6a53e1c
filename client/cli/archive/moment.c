/* moment.c - see moment.h.
 *
 * A wall time is what a clock shows, in seconds, counted as if it were UTC. */
#include "client/cli/archive/moment.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400 };

static const char DIGITS[] = "0123456789";

/* A date and time of day as it was typed. */
struct typed_time {
    bool has_date, has_offset;
    /* Wall time of the day's start; without a date, relative to today's. */
    int64_t day;
    int64_t seconds, offset;
    unsigned ms;
    const char *zone; /* an abbreviation, or empty */
};

/* ---- tokens: each advances `*p` if it succeeds ---- */

static void skip_spaces(const char **p)
{
    *p += strspn(*p, " ");
}

static bool take_char(const char **p, const char *any_of)
{
    if (!**p || !strchr(any_of, **p))
        return false;
    ++*p;
    return true;
}

/* Also skips the spaces around the word. */
static bool take_word(const char **p, const char *word)
{
    size_t size = strlen(word);

    skip_spaces(p);
    if (strncasecmp(*p, word, size) != 0 || isalpha((uint8_t)(*p)[size]))
        return false;
    *p += size;
    skip_spaces(p);
    return true;
}

static bool take_digits(const char **p, size_t min, size_t max, int64_t *out)
{
    size_t n = MIN_OF(strspn(*p, DIGITS), max);

    if (n < min)
        return false;
    for (*out = 0; n--; ++*p)
        *out = *out * 10 + (**p - '0');
    return true;
}

/* Returns an optional decimal fraction in thousandths, rounded down. */
static unsigned take_fraction(const char **p)
{
    unsigned value = 0;

    if (!**p || !isdigit((uint8_t)(*p)[1]) || !take_char(p, ".,"))
        return 0;
    for (unsigned scale = 100; isdigit((uint8_t)**p); ++*p, scale /= 10)
        value += scale * (unsigned)(**p - '0');
    return value;
}

/* Returns a unit of time in milliseconds, or 0. */
static uint64_t take_unit(const char **p)
{
    static const struct {
        uint64_t ms;
        const char *names[6];
    } units[] = {
        {1, {"ms"}},
        {1000, {"s", "sec", "secs", "second", "seconds"}},
        {60000, {"m", "min", "mins", "minute", "minutes"}},
        {3600000, {"h", "hr", "hrs", "hour", "hours"}},
        {86400000, {"d", "day", "days"}},
        {604800000, {"w", "week", "weeks"}},
    };

    for (size_t i = 0; i < ARRAY_LEN(units); i++)
        for (const char *const *name = units[i].names; *name; name++)
            if (take_word(p, *name))
                return units[i].ms;
    return 0;
}

/* ---- forms without a time zone ---- */

static bool parse_ago(const char *p, uint64_t now_ms, uint64_t *ms)
{
    *ms = now_ms;
    do {
        uint64_t thousandths, unit, span;
        int64_t count;
        if (!take_digits(&p, 1, 7, &count))
            return false;
        thousandths = (uint64_t)count * 1000 + take_fraction(&p);
        unit = take_unit(&p);
        span = thousandths * unit / 1000;
        if (!unit || span > *ms)
            return false;
        *ms -= span;
    } while (!take_word(&p, "ago"));
    return !*p;
}

/* Only the lengths of recent times count, so "1403" is not a time in 1970. */
static bool parse_unix(const char *p, uint64_t *ms)
{
    int64_t value;

    (void)take_char(&p, "@");
    if (take_digits(&p, 13, 13, &value))
        *ms = (uint64_t)value;
    else if (take_digits(&p, 10, 10, &value))
        *ms = (uint64_t)value * 1000 + take_fraction(&p);
    else
        return false;
    skip_spaces(&p);
    return !*p;
}

/* ---- dates and times of day ---- */

static bool parse_day(const char **p, struct typed_time *t)
{
    int64_t year, month, day;
    struct tm date;

    if (take_word(p, "yesterday")) {
        t->day = -DAY_S;
        return true;
    }
    if (take_word(p, "today") || !take_digits(p, 4, 4, &year))
        return true;
    (void)take_char(p, "-/");
    if (!take_digits(p, 1, 2, &month))
        return false;
    (void)take_char(p, "-/");
    if (!take_digits(p, 1, 2, &day) || !take_char(p, "Tt "))
        return false;
    date = (struct tm){.tm_year = (int)year - 1900, .tm_mon = (int)month - 1,
                       .tm_mday = (int)day};
    t->day = timegm(&date);
    t->has_date = true;
    return date.tm_mon == month - 1; /* timegm() normalizes February 30 */
}

static bool parse_time_of_day(const char **p, struct typed_time *t)
{
    int64_t hour, minute = 0, second = 0;
    bool colons, has_minute, pm;

    (void)take_word(p, "at");
    if (!take_digits(p, 1, 2, &hour))
        return false;
    colons = take_char(p, ":");
    has_minute = take_digits(p, 2, 2, &minute);
    if (colons ? take_char(p, ":") : isdigit((uint8_t)**p)) {
        if (!take_digits(p, 2, 2, &second))
            return false;
        t->ms = take_fraction(p);
    }
    pm = take_word(p, "pm");
    if (pm || take_word(p, "am")) {
        if (hour < 1 || hour > 12 || (colons && !has_minute))
            return false;
        hour = hour % 12 + (pm ? 12 : 0);
    } else if (!has_minute) {
        return false;
    }
    t->seconds = hour * HOUR_S + minute * MINUTE_S + second;
    return hour < 24 && minute < 60 && second < 60;
}

static bool parse_zone(const char *p, struct typed_time *t)
{
    bool utc =
        take_word(&p, "Z") || take_word(&p, "UTC") || take_word(&p, "GMT");
    int64_t sign = *p == '-' ? -1 : 1, hours = 0, minutes = 0;

    t->has_offset = utc;
    if (take_char(&p, "+-")) {
        if (!take_digits(&p, 1, 2, &hours) ||
            ((take_char(&p, ":") || isdigit((uint8_t)*p)) &&
             !take_digits(&p, 2, 2, &minutes)))
            return false;
        t->has_offset = true;
        skip_spaces(&p);
    }
    t->offset = sign * (hours * HOUR_S + minutes * MINUTE_S);
    t->zone = p;
    /* An abbreviation after an offset is ignored, but "pm" must not be. */
    while (!utc && isalpha((uint8_t)*p))
        p++;
    return !*p && (p == t->zone || p - t->zone > 2) && hours < 24 &&
           minutes < 60;
}

static PRINTF(2, 3) bool fail(struct moment *m, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    vsnprintf(m->why, sizeof m->why, format, ap);
    va_end(ap);
    return false;
}

static struct tm local_time(int64_t seconds)
{
    const time_t t = seconds;
    struct tm tm = {.tm_zone = ""};

    tzset();
    localtime_r(&t, &tm);
    return tm;
}

/* Finds the one moment at which the local clock showed `wall`, by trying the
 * offsets from before and after any clock change on that day. */
static bool resolve_local(const char *text, const struct typed_time *t,
                          int64_t wall, struct moment *out)
{
    uint64_t found[2];
    unsigned n = 0;

    for (int64_t near = wall - DAY_S; near <= wall + DAY_S; near += DAY_S) {
        int64_t at = wall - local_time(near).tm_gmtoff;
        const struct tm tm = local_time(at);
        uint64_t ms = (uint64_t)at * 1000 + t->ms;
        if (at + tm.tm_gmtoff == wall && (!n || (n == 1 && found[0] != ms)) &&
            (!*t->zone || !strcasecmp(t->zone, tm.tm_zone)))
            found[n++] = ms;
    }
    if (n == 2)
        return fail(out, "'%.60s' is ambiguous because the clocks were set "
                    "back: use '%s' or '%s'", text,
                    moment_format(found[0]).text, moment_format(found[1]).text);
    if (!n && *t->zone)
        return fail(out, "'%.60s' is not the local time zone at that time: use "
                    "UTC or an offset such as +01:00", t->zone);
    if (!n)
        return fail(out, "'%.60s' does not exist in the local time zone "
                    "because the clocks were set forward", text);
    out->ms = found[0];
    return true;
}

static bool resolve(const char *text, const struct typed_time *t, int64_t now,
                    struct moment *out)
{
    int64_t wall = t->day + t->seconds;

    if (!t->has_date) {
        now += t->has_offset ? t->offset : local_time(now).tm_gmtoff;
        wall += now - now % DAY_S;
    }
    if (wall < DAY_S)
        return fail(out, "'%.60s' is too long ago", text);
    if (!t->has_offset)
        return resolve_local(text, t, wall, out);
    out->ms = (uint64_t)(wall - t->offset) * 1000 + t->ms;
    return true;
}

bool moment_parse(const char *text, uint64_t now_ms, struct moment *out)
{
    struct typed_time t = {0};
    const char *p = text;

    *out = (struct moment){.ms = MOMENT_LATEST, .relative = true};
    if ((take_word(&p, "latest") || take_word(&p, "now")) && !*p)
        return true;
    p = text + strspn(text, " ");
    if (parse_ago(p, now_ms, &out->ms))
        return true;
    out->relative = false;
    if (parse_unix(p, &out->ms))
        return true;
    if (!parse_day(&p, &t) || !parse_time_of_day(&p, &t) || !parse_zone(p, &t))
        return fail(out, "'%.60s' is not a time: use a form such as 14:03, "
                    "'yesterday 14:03', '10m ago', 2027-01-31T14:03:00Z, a "
                    "Unix time or latest", text);
    out->relative = !t.has_date;
    return resolve(text, &t, (int64_t)(now_ms / 1000), out);
}

struct moment_text moment_format(uint64_t ms)
{
    const struct tm tm = local_time((int64_t)(ms / 1000));
    long minutes = labs(tm.tm_gmtoff) / MINUTE_S;
    bool named = isalpha((uint8_t)tm.tm_zone[0]);
    struct moment_text out;
    size_t n = strftime(out.text, sizeof out.text, "%F %T", &tm);

    if (!minutes)
        snprintf(out.text + n, sizeof out.text - n, ".%03u UTC",
                 (unsigned)(ms % 1000));
    else
        snprintf(out.text + n, sizeof out.text - n, ".%03u %c%02ld:%02ld%s%s",
                 (unsigned)(ms % 1000), tm.tm_gmtoff < 0 ? '-' : '+',
                 minutes / 60, minutes % 60, named ? " " : "",
                 named ? tm.tm_zone : "");
    return out;
}
