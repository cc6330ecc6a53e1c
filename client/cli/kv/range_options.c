/* range_options.c - see range_options.h. */
#include "client/cli/kv/range_options.h"

#include <string.h>

#include "client/cli/options.h"
#include "proto/base/glob.h"

static const struct option_row rows[] = {
    {"prefix", "PREFIX", OPTION_TEXT(range_options, prefix),
     "Keys that begin with PREFIX"},
    {"match", "PATTERN", OPTION_TEXT(range_options, match),
     "Keys that match: * any bytes, ? one byte, [a-c] or [^a] one byte of a "
     "set, \\x a literal x"},
    {"from", "KEY", OPTION_TEXT(range_options, from),
     "This key and those after it; KEY must include any prefix"},
    {"to", "KEY", OPTION_TEXT(range_options, to),
     "Keys before this one; KEY must include any prefix"},
    {"tag", "KEY", OPTION_TEXT(range_options, tag),
     "Only in the group of this key, such as {cart7}: cheaper than the whole "
     "cluster"},
    {"stale", NULL, OPTION_FLAG(range_options, stale),
     "Read from any replica; may be out of date"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

void range_refuse_empty(const struct argp_option *list, const char *all,
                        int key, const char *arg, struct argp_state *state)
{
    for (unsigned i = 0; list[i].name; i++)
        if (list[i].key == key && list[i].arg && !*arg)
            argp_error(state, "--%s is empty (use %s for all keys)",
                       list[i].name,
                       all);
}

static void refuse_malformed(const char *pattern, struct argp_state *state)
{
    const char *why = pattern ? glob_check(slice_str(pattern)) : NULL;

    if (why)
        argp_error(state, "'%s': %s", pattern, why);
}

static struct slice slice_or_empty(const char *text)
{
    return slice_str(text ? text : "");
}

static bool is_outside(const struct range_options *r, const char *bound)
{
    return glob_bound_is_outside(slice_or_empty(r->prefix),
                                 slice_or_empty(r->match),
                                 slice_or_empty(bound));
}

bool range_has_bound_outside(const struct range_options *r)
{
    return is_outside(r, r->from) || is_outside(r, r->to);
}

void range_print_option(const char *name, const char *value, FILE *f)
{
    if (!value)
        return;
    fprintf(f, " %s '", name);
    for (; *value; value++)
        if (*value == '\'')
            fputs("'\\''", f);
        else
            fputc(*value, f);
    fputc('\'', f);
}

static void print_bound(const struct range_options *r, const char *name,
                        const char *bound, FILE *f)
{
    const struct slice prefix = slice_or_empty(r->prefix);
    struct buf key = {0};

    if (is_outside(r, bound)) {
        glob_prefix(slice_or_empty(r->match), &key);
        if (prefix.size > key.size) {
            buf_clear(&key);
            buf_append(&key, prefix.data, prefix.size);
        }
        buf_append(&key, bound, strlen(bound) + 1);
        bound = (const char *)key.data;
    }
    range_print_option(name, bound, f);
    buf_release(&key);
}

void range_print_corrected(const struct range_options *r, FILE *f)
{
    range_print_option("--prefix", r->prefix, f);
    range_print_option("--match", r->match, f);
    print_bound(r, "--from", r->from, f);
    print_bound(r, "--to", r->to, f);
    range_print_option("--tag", r->tag, f);
    fputs(r->stale ? " --stale\n" : "\n", f);
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct range_options *r = state->input;

    range_refuse_empty(options, "--match '*'", key, arg, state);
    switch (key) {
    case ARGP_KEY_END:
        refuse_malformed(r->match, state);
        if (!r->deletes && range_has_bound_outside(r)) {
            fprintf(state->err_stream, "%s: warning: %s. You may mean:",
                    state->name, RANGE_BOUND_OUTSIDE);
            range_print_corrected(r, state->err_stream);
        }
        return 0;
    default:
        return options_take(rows, r, key, arg, state);
    }
}

const struct argp range_argp = {.options = options, .parser = take};

bool range_given(const struct range_options *r)
{
    return r->prefix || r->match || r->from || r->to;
}

void range_take(struct range_options *r, const char *keys)
{
    if (strpbrk(keys, "*?["))
        r->match = keys;
    else
        r->prefix = keys;
}

static struct coat_bytes bytes_of(const char *text)
{
    return text ? COAT_STR(text) : COAT_BYTES(NULL, 0);
}

struct coat_scan_options range_scan(const struct range_options *r)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;

    o.prefix = bytes_of(r->prefix);
    o.pattern = bytes_of(r->match);
    o.begin = bytes_of(r->from);
    o.end = bytes_of(r->to);
    o.tag = bytes_of(r->tag);
    o.consistency = r->stale ? COAT_STALE : COAT_DEFAULT;
    return o;
}
