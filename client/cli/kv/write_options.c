/* write_options.c - see write_options.h. */
#include "client/cli/kv/write_options.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "client/cli/cli.h"
#include "client/cli/options.h"

enum { KEY_VERSION = 500, KEY_VALUE, KEY_FENCE, KEY_PREVIOUS, KEY_PAST };

static const struct option_row condition_rows[] = {
    {"if-absent", NULL, OPTION_BITS(coat_write, flags, COAT_IF_ABSENT),
     "Only if the key does not exist"},
    {"if-present", NULL, OPTION_BITS(coat_write, flags, COAT_IF_PRESENT),
     "Only if the key exists"},
    {"if-version", "VERSION", OPTION_CASE(KEY_VERSION),
     "Only if the key has this version; 0: only if it does not exist"},
    {"if-value", "VALUE", OPTION_CASE(KEY_VALUE),
     "Only if the key has this value"},
    {"if-fence", "TOKEN", OPTION_CASE(KEY_FENCE),
     "Only if no higher fencing token has been presented for the key (see "
     "coatcheck lock)"},
    {0},
};
OPTIONS_FOR_ARGP(condition_options, condition_rows)

static error_t take_condition(int key, char *arg, struct argp_state *state)
{
    struct coat_write *w = state->input;
    bool absent, present;

    switch (key) {
    case KEY_VERSION:
        w->flags |= COAT_IF_VERSION;
        if (!parse_u64(arg, &w->if_version))
            argp_error(state, "--if-version must be a number, not '%s'", arg);
        return 0;
    case KEY_VALUE:
        w->flags |= COAT_IF_VALUE;
        w->if_value = COAT_STR(arg);
        return 0;
    case KEY_FENCE:
        w->flags |= COAT_IF_FENCE;
        if (!parse_u64(arg, &w->fence) || !w->fence)
            argp_error(state, "--if-fence must be a lock's token, not '%s'",
                       arg);
        return 0;
    case ARGP_KEY_END:
        absent = w->flags & COAT_IF_ABSENT ||
                 (w->flags & COAT_IF_VERSION && !w->if_version);
        present = w->flags & (COAT_IF_PRESENT | COAT_IF_VALUE) ||
                  (w->flags & COAT_IF_VERSION && w->if_version);
        if (absent && present)
            argp_error(state, "these conditions contradict each other");
        return 0;
    default:
        return options_take(condition_rows, w, key, arg, state);
    }
}

static const struct argp_option previous_options[] = {
    {"previous", KEY_PREVIOUS, NULL, 0, "Print the previous value", 0},
    {0},
};

static error_t take_previous(int key, char *arg UNUSED,
                             struct argp_state *state)
{
    struct coat_write *w = state->input;

    if (key != KEY_PREVIOUS)
        return ARGP_ERR_UNKNOWN;
    w->flags |= COAT_PREVIOUS;
    return 0;
}

static const struct option_row deadline_rows[] = {
    {"ttl", "TIME",
     OPTION_NUMBER(coat_write, ttl, parse_lifetime, 0, UINT64_MAX),
     "The key expires after this time: 1500ms, 90s, 30m, 12h, 7d",
     .error = "--ttl must be a time with a unit, such as 90s, not '%s'"},
    {"deadline", "MOMENT",
     OPTION_NUMBER(coat_write, deadline, parse_moment, 0, UINT64_MAX),
     "The key expires at this time: milliseconds since 1970, or "
     "2030-01-31T12:00:00Z",
     .error = "--deadline must be milliseconds since 1970 or a time such as "
              "2030-01-31T12:00:00Z, not '%s'"},
    {"past", NULL, OPTION_CASE(KEY_PAST),
     "Accept a --deadline in the past; it deletes the key"},
    {0},
};
OPTIONS_FOR_ARGP(deadline_options, deadline_rows)

static uint64_t wall_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static error_t take_deadline(int key, char *arg, struct argp_state *state)
{
    struct coat_write *w = state->input;

    switch (key) {
    case KEY_PAST:
        state->hook = w; /* anything but NULL */
        return 0;
    case ARGP_KEY_END:
        if (w->ttl && w->deadline)
            argp_error(state, "use --ttl or --deadline, not both");
        if (w->deadline && !state->hook && w->deadline <= wall_ms())
            argp_error(state, "--deadline is in the past%s and would delete "
                              "the key; add --past to allow that",
                       w->deadline < UINT64_C(100000000000)
                           ? " (in 1970: it is in milliseconds, not seconds)"
                           : "");
        return 0;
    default:
        return options_take(deadline_rows, w, key, arg, state);
    }
}

const struct argp write_conditions = {.options = condition_options,
                                      .parser = take_condition};
const struct argp write_deadlines = {.options = deadline_options,
                                     .parser = take_deadline};
const struct argp write_previous = {.options = previous_options,
                                    .parser = take_previous};

const struct argp_child write_children[] = {
    {&write_conditions, 0, "Conditions:", 5},
    {&cli_common_argp, 0, CLI_COMMON_TITLE, 10},
    {0},
};

const struct argp_child set_children[] = {
    {&write_conditions, 0, "Conditions:", 5},
    {&write_deadlines, 0, "Expiry:", 6},
    {&cli_common_argp, 0, CLI_COMMON_TITLE, 10},
    {0},
};
