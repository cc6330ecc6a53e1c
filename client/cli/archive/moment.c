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

#include "client/cli/archive/zone.h"

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400 };

static const char DIGITS[] = "0123456789";
static const char *const WEEKDAYS[] = {
    "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday",
    "Saturday", NULL};
static const char *const MONTHS[] = {
    "January", "February", "March", "April", "May", "June", "July", "August",
    "September", "October", "November", "December", NULL};

/* A date and time of day as it was typed. */
struct typed_time {
    bool has_year, has_offset, yesterday;
    int64_t year, month, day; /* the month is 0 without a date */
    int weekday;              /* 1 for Sunday; 0 if there is none */
    int64_t seconds, offset;
    unsigned ms;
    char zone[64]; /* a name, an abbreviation, or empty */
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

/* Takes one of `names`, or its first three letters. Returns its position,
 * counted from 1, or 0. */
static int take_name(const char **p, const char *const *names)
{
    for (int i = 0; names[i]; i++) {
        const char start[] = {names[i][0], names[i][1], names[i][2], 0};
        if (take_word(p, names[i]) || take_word(p, start))
            return i + 1;
    }
    return 0;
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

static void take_year(const char **p, struct typed_time *t)
{
    skip_spaces(p);
    if (t->month && !t->has_year && strspn(*p, DIGITS) == 4)
        t->has_year = take_digits(p, 4, 4, &t->year);
    skip_spaces(p);
}

/* Takes "Jan 31" or "31 Jan", and a year if one follows. */
static bool take_named_date(const char **p, struct typed_time *t)
{
    const char *at = *p;
    int month = take_name(&at, MONTHS);

    if (!take_digits(&at, 1, 2, &t->day) || !take_char(&at, " ,"))
        return false;
    t->month = month ? month : take_name(&at, MONTHS);
    if (!t->month)
        return false;
    take_year(&at, t);
    *p = at;
    return true;
}

static bool parse_day(const char **p, struct typed_time *t)
{
    t->yesterday = take_word(p, "yesterday");
    if (t->yesterday || take_word(p, "today"))
        return true;
    t->weekday = take_name(p, WEEKDAYS);
    if (t->weekday && take_char(p, ","))
        skip_spaces(p);
    if (take_named_date(p, t))
        return true;
    t->has_year = take_digits(p, 4, 4, &t->year);
    if (!t->has_year)
        return !t->weekday;
    (void)take_char(p, "-/");
    if (!take_digits(p, 1, 2, &t->month) || !t->month)
        return false;
    (void)take_char(p, "-/");
    return take_digits(p, 1, 2, &t->day) && take_char(p, "Tt ");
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

/* Also takes the year that `date` prints last. */
static bool parse_zone(const char *p, struct typed_time *t)
{
    bool utc =
        take_word(&p, "Z") || take_word(&p, "UTC") || take_word(&p, "GMT");
    int64_t sign = *p == '-' ? -1 : 1, hours = 0, minutes = 0;
    size_t n = 0;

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
    if (!utc && isalpha((uint8_t)*p))
        while (isalpha((uint8_t)p[n]) ||
               (!t->has_offset && p[n] && strchr("/_+-0123456789", p[n])))
            n++;
    /* An abbreviation after an offset is ignored, but "pm" must not be. */
    if (n >= sizeof t->zone || (t->has_offset && n && n <= 2))
        return false;
    memcpy(t->zone, p, n);
    p += n;
    take_year(&p, t);
    return !*p && hours < 24 && minutes < 60;
}

static PRINTF(2, 3) bool fail(struct moment *m, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    vsnprintf(m->why, sizeof m->why, format, ap);
    va_end(ap);
    return false;
}

static bool fail_form(struct moment *m, const char *text)
{
    return fail(m, "'%.60s' is not a time: use a form such as 14:03, "
                "'yesterday 14:03', '10m ago', 2027-01-31T14:03:00Z, the "
                "output of `LC_ALL=C date`, a Unix time or latest", text);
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
        return fail(out, "'%.60s' does not exist in its time zone "
                    "because the clocks were set forward", text);
    out->ms = found[0];
    return true;
}

/* Finds the wall time at which the typed day began. Without a year, that is the
 * last such day up to tomorrow, which it may be in the zone of a log. */
static bool find_day(const char *text, const struct typed_time *t,
                     time_t wall_now, int64_t *day, struct moment *out)
{
    const time_t tomorrow = wall_now + DAY_S;
    struct tm date;
    int year;

    *day = wall_now - wall_now % DAY_S - (t->yesterday ? DAY_S : 0);
    if (!t->month)
        return true;
    gmtime_r(&tomorrow, &date);
    year = t->has_year ? (int)t->year - 1900 : date.tm_year;
    do {
        date = (struct tm){.tm_year = year--, .tm_mon = (int)t->month - 1,
                           .tm_mday = (int)t->day};
        *day = timegm(&date);
    } while (!t->has_year && *day > tomorrow);
    if (date.tm_mon != t->month - 1) /* timegm() normalizes February 30 */
        return fail_form(out, text);
    return !t->weekday || t->weekday == date.tm_wday + 1 ||
           fail(out, "'%.60s' has the wrong weekday: in %d, that date is a %s",
                text, date.tm_year + 1900, WEEKDAYS[date.tm_wday]);
}

static bool resolve(const char *text, const struct typed_time *t, int64_t now,
                    struct moment *out)
{
    int64_t wall;

    now += t->has_offset ? t->offset : local_time(now).tm_gmtoff;
    if (!find_day(text, t, now, &wall, out))
        return false;
    wall += t->seconds;
    if (wall < DAY_S)
        return fail(out, "'%.60s' is too long ago", text);
    if (!t->has_offset)
        return resolve_local(text, t, wall, out);
    out->ms = (uint64_t)(wall - t->offset) * 1000 + t->ms;
    return true;
}

/* Returns true if the local zone has used this abbreviation within a year. */
static bool is_local(const char *abbreviation, int64_t now)
{
    for (int64_t days = 0; days <= 360; days += 30)
        if (!strcasecmp(abbreviation, local_time(now - days * DAY_S).tm_zone))
            return true;
    return false;
}

static bool resolve_in_zone(const char *text, struct typed_time *t, int64_t now,
                            struct moment *out)
{
    const struct zone_abbreviation *known = zone_abbreviation(t->zone);
    const char *unknown = zone_unknown_local();
    char *before;
    bool ok;

    if (t->has_offset || (!unknown && (!*t->zone || is_local(t->zone, now))))
        return resolve(text, t, now, out);
    if (known && known->choices)
        return fail(out, "'%s' is ambiguous, and is not the local time zone: "
                    "use an offset, or a name such as %s", t->zone,
                    known->choices);
    if (known) {
        t->has_offset = true;
        t->offset = (int64_t)known->minutes * MINUTE_S;
        return resolve(text, t, now, out);
    }
    if (!*t->zone || !zone_exists(t->zone))
        return fail(out, "'%.60s'%s is not a known time zone: use UTC, an "
                    "offset such as +01:00, or a name such as Europe/Berlin, "
                    "which needs the package tzdata",
                    *t->zone ? t->zone : unknown, *t->zone ? "" : " in $TZ");
    before = zone_enter(t->zone);
    t->zone[0] = 0;
    ok = resolve(text, t, now, out);
    zone_leave(before);
    return ok;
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
        return fail_form(out, text);
    out->relative = !t.has_year;
    return resolve_in_zone(text, &t, (int64_t)(now_ms / 1000), out);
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
