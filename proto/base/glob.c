/* glob.c - see glob.h. */
#include "proto/base/glob.h"

/* Does the set whose inside begins at p[*at] hold `c`? Moves *at behind the
 * set. */
static bool set_has(struct slice p, size_t *at, uint8_t c)
{
    size_t i = *at;
    bool negated = i < p.size && p.data[i] == '^', found = false;

    i += negated;
    while (i < p.size && p.data[i] != ']') {
        uint8_t low, high;
        if (p.data[i] == '\\' && i + 1 < p.size)
            i++;
        low = high = p.data[i++];
        if (i + 1 < p.size && p.data[i] == '-' && p.data[i + 1] != ']') {
            i++;
            if (p.data[i] == '\\' && i + 1 < p.size)
                i++;
            high = p.data[i++];
        }
        found |= low <= high ? c >= low && c <= high : c >= high && c <= low;
    }
    *at = i + (i < p.size);
    return found != negated;
}

/* Does one item of the pattern, no *, take the byte? Moves *at behind it. */
static bool item_takes(struct slice p, size_t *at, uint8_t c)
{
    uint8_t item = p.data[(*at)++];

    switch (item) {
    case '?':
        return true;
    case '[':
        return set_has(p, at, c);
    case '\\':
        if (*at < p.size)
            item = p.data[(*at)++];
        return item == c;
    default:
        return item == c;
    }
}

/* Only the last * seen has to give bytes back: what an earlier one could take
 * more, the later one can take as well. */
enum glob_verdict glob_go_on(struct glob *g, struct slice p, struct slice key,
                             int64_t *steps)
{
    size_t at = g->at, i = g->i, star = g->star, taken = g->taken;
    int64_t left = *steps;
    bool failed = false;

    while (i < key.size && left > 0 && !failed) {
        size_t before = at;
        bool takes;
        if (at < p.size && p.data[at] == '*') {
            star = ++at;
            taken = i;
            i = at == p.size ? key.size : i;
            left--;
            continue;
        }
        takes = at < p.size && item_takes(p, &at, key.data[i]);
        left -= (int64_t)(at - before) + !takes;
        if (takes) {
            i++;
        } else if (star) {
            at = star;
            i = ++taken;
        } else {
            failed = true;
        }
    }
    for (; i == key.size && at < p.size && p.data[at] == '*'; at++)
        left--;
    *steps = left;
    *g = (struct glob){at, i, star, taken};
    if (i < key.size)
        return failed ? GLOB_NO : GLOB_OPEN;
    return at == p.size ? GLOB_YES : GLOB_NO;
}

bool glob_match(struct slice p, struct slice key)
{
    int64_t steps = INT64_MAX;

    return glob_go_on(&(struct glob){0}, p, key, &steps) == GLOB_YES;
}

/* Is there a ] for the set whose inside begins at p[*at]? Moves *at behind
 * it. */
static bool set_ends(struct slice p, size_t *at)
{
    while (*at < p.size) {
        uint8_t c = p.data[(*at)++];
        if (c == ']')
            return true;
        *at += c == '\\';
    }
    return false;
}

const char *glob_check(struct slice p)
{
    for (size_t at = 0; at < p.size;) {
        uint8_t c = p.data[at++];
        at += c == '\\';
        if (c == '[' && !set_ends(p, &at))
            return "the pattern has a [ without a ]: close the set, or write "
                   "\\[ for a literal [";
    }
    return NULL;
}

void glob_prefix(struct slice p, struct buf *out)
{
    for (size_t i = 0; i < p.size; i++) {
        uint8_t c = p.data[i];
        if (c == '*' || c == '?' || c == '[')
            return;
        if (c == '\\' && i + 1 < p.size)
            c = p.data[++i];
        buf_u8(out, c);
    }
}

static bool begins_with(struct slice text, struct slice prefix)
{
    text.size = MIN_OF(text.size, prefix.size);
    return slice_equal(text, prefix);
}

bool glob_bound_is_outside(struct slice prefix, struct slice pattern,
                           struct slice bound)
{
    struct buf fixed = {0};
    bool inside;

    glob_prefix(pattern, &fixed);
    inside =
        begins_with(bound, prefix) && begins_with(bound, buf_slice(&fixed));
    buf_release(&fixed);
    return bound.size && !inside;
}
