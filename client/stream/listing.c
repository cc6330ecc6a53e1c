/* listing.c - see listing.h. */
#include "client/stream/listing.h"

#include <strings.h>

#include "client/stream/cursor.h"
#include "client/stream/scan_snapshot.h"
#include "proto/base/glob.h"
#include "proto/slot.h"

/* Also accepts plain names for the types that Redis names after modules. */
static enum layout_type type_named(const char *name)
{
    return !strcasecmp(name, "json")    ? LAYOUT_TYPE_JSON
           : !strcasecmp(name, "bloom") ? LAYOUT_TYPE_BLOOM
                                        : value_type_named(slice_str(name));
}

const char *listing_configure(struct coat_scan *s,
                              const struct coat_scan_options *o, instant now)
{
    struct scan_listing *l = &s->listing;

    if (o->delimiter.size > sizeof s->delimiter)
        return "a delimiter can have at most 64 bytes";
    if (o->budget > COAT_TIMEOUT_MAX)
        return "the budget is out of range";
    if (o->type) {
        enum layout_type type = type_named(o->type);
#define X(constant, number, name, ...) " " name
        if (type == LAYOUT_TYPES)
            return "the type must be one of:" VALUE_TYPE_TABLE(X) " json bloom";
#undef X
        l->types = (uint8_t)(1u << type);
    }
    if (o->delimiter.size) {
        memcpy(s->delimiter, o->delimiter.data, o->delimiter.size);
        l->delimiter = slice_of(s->delimiter, o->delimiter.size);
        l->offset = (uint32_t)o->prefix.size;
    }
    if (l->delimiter.size || l->types || o->flags & COAT_LENGTHS)
        s->flags |= SCAN_LISTING;
    if (o->budget)
        s->budget_end = instant_add(now, MS(o->budget));
    return NULL;
}

/* Returns `key` up to the end of its hash tag, or an empty slice. */
static struct slice through_tag(struct slice key)
{
    const uint8_t *brace;

    key.size = MIN_OF(key.size, (size_t)KEY_BYTES_MAX);
    if (!slot_is_decided(0, key))
        return slice_of("", 0);
    for (brace = memchr(key.data, '{', key.size); *brace != '}';)
        brace++;
    return slice_of(key.data, (size_t)(brace + 1 - key.data));
}

bool listing_infer_tag(struct coat_scan *s)
{
    struct slice tag = through_tag(buf_slice(&s->begin));
    struct buf above = {0}, literal = {0};

    scan_prefix_end(tag, &above);
    if (!s->end.size ||
        slice_compare(buf_slice(&s->end), buf_slice(&above)) > 0) {
        glob_prefix(buf_slice(&s->pattern), &literal);
        tag = through_tag(buf_slice(&literal));
    }
    if (!s->tag.size)
        buf_append(&s->tag, tag.data, tag.size);
    buf_release(&above);
    buf_release(&literal);
    return s->tag.size > 0;
}

/* ---- cursors ---- */

uint32_t listing_identity(const struct coat_scan *s, uint32_t identity)
{
    const struct scan_listing *l = &s->listing;
    uint8_t numbers[5] = {l->types};

    if (!l->delimiter.size && !l->types)
        return identity;
    put_u32(numbers + 1, l->offset);
    identity = cursor_identity(identity, slice_of(numbers, sizeof numbers));
    return cursor_identity(identity, l->delimiter);
}

/* The position replaces one bound of the range. A cursor may come from an
 * application's own users, who can compute its checksum. */
static bool widens_range(const struct coat_scan *s)
{
    bool reverse = s->flags & SCAN_REVERSE;
    struct slice start = buf_slice(reverse ? &s->end : &s->begin);
    struct buf position = {0};
    int order = 0;

    if (start.size && listing_position(s, &position))
        order = slice_compare(buf_slice(&position), start);
    buf_release(&position);
    return reverse ? order > 0 : order < 0;
}

enum status listing_parse_cursor(struct coat_scan *s, const char *cursor)
{
    const bool has_views = s->is_snapshot && !s->borrows;
    enum status rv = has_views
                         ? scan_snapshot_parse(s, cursor)
                         : cursor_parse(cursor, CURSOR_SCAN, s->identity,
                                        &s->last);
    size_t size_max;

    if (rv != STATUS_OK && !has_views) {
        rv = cursor_parse(cursor, CURSOR_SCAN_BOUND, s->identity, &s->last);
        s->last_is_bound = true;
    }
    size_max = s->last_is_bound ? SCAN_BOUND_BYTES_MAX : KEY_BYTES_MAX;
    s->has_last = s->last.size > 0; /* empty: nothing was delivered yet */
    return s->last.size > size_max || widens_range(s) ? STATUS_BAD_CURSOR : rv;
}

char *coat_scan_cursor(const struct coat_scan *s)
{
    if (s->is_snapshot && !s->is_optional)
        return scan_snapshot_cursor(s, buf_slice(&s->last), s->last_is_bound);
    return cursor_text(s->last_is_bound ? CURSOR_SCAN_BOUND : CURSOR_SCAN,
                       s->identity,
                       s->has_last ? buf_slice(&s->last) : slice_of("", 0));
}

/* ---- common prefixes ---- */

static void assign(struct buf *to, struct slice bytes)
{
    buf_clear(to);
    buf_append(to, bytes.data, bytes.size);
}

/* Returns true if `entry` is the common prefix of `position`. */
static bool contains(const struct coat_scan *s, struct slice entry,
                     struct slice position)
{
    return entry.size &&
           slice_equal(entry, scan_common_prefix(&s->listing, position));
}

/* Sets `bound` past all keys with `prefix`. Returns false if that is outside
 * the range, where the user may have no right to read. */
static bool pass_prefix(const struct coat_scan *s, struct slice prefix,
                        struct buf *bound)
{
    if (s->flags & SCAN_REVERSE) {
        assign(bound, prefix);
        return slice_compare(prefix, buf_slice(&s->begin)) > 0;
    }
    buf_clear(bound);
    scan_prefix_end(prefix, bound);
    return bound->size &&
           (!s->end.size ||
            slice_compare(buf_slice(bound), buf_slice(&s->end)) < 0);
}

bool listing_position(const struct coat_scan *s, struct buf *bound)
{
    bool reverse = s->flags & SCAN_REVERSE;
    struct slice last = buf_slice(&s->last);

    if (!s->has_last) {
        assign(bound, buf_slice(reverse ? &s->end : &s->begin));
        return true;
    }
    if (!s->last_is_bound && scan_common_prefix(&s->listing, last).size)
        return pass_prefix(s, last, bound);
    assign(bound, last);
    if (!s->last_is_bound && !reverse)
        buf_u8(bound, 0); /* the key's successor */
    return true;
}

/* ---- the budget ---- */

bool listing_is_over_budget(const struct coat_scan *s)
{
    return s->budget_end.ms &&
           instant_reached(engine_now(s->flow.client), s->budget_end);
}

/* Returns true if a source whose next page starts at `bound` is past `key`. */
static bool has_passed(const struct coat_scan *s, struct slice bound,
                       struct slice key)
{
    bool reverse = s->flags & SCAN_REVERSE;

    return (slice_compare(key, bound) < 0) != reverse;
}

enum pulled listing_drain(struct coat_scan *s)
{
    struct slice slowest = {0};

    if (!listing_is_over_budget(s))
        return PULL_WAIT;
    for (unsigned i = 0; i < s->n_sources; i++) {
        const struct source *x = &s->sources[i];
        if (!x->answered)
            return PULL_WAIT;
        if (!x->has_entry && !x->done &&
            (!slowest.size || has_passed(s, slowest, buf_slice(&x->bound))))
            slowest = buf_slice(&x->bound);
    }
    if (s->merge.n) {
        struct slice top = s->sources[merge_top(&s->merge)].entry.key;
        if (has_passed(s, slowest, top) || contains(s, top, slowest))
            return PULL_ENTRY;
    }
    /* Resuming inside a delivered prefix would list it again. */
    if (!s->delivered || !contains(s, buf_slice(&s->last), slowest)) {
        assign(&s->last, slowest);
        s->has_last = s->last_is_bound = true;
    }
    s->unfinished = true;
    return PULL_END;
}
