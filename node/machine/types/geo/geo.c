/* geo.c - GEOADD, GEOPOS, GEOHASH and GEODIST; see geo.h. */
#include "node/machine/types/geo/geo.h"

#include <stdio.h>

#include "node/machine/calls/functions.h"

bool geo_parse_point(struct call *c, uint32_t i, struct geo_point *out)
{
    if (call_double(c, i, NULL, &out->lon) &&
        call_double(c, i + 1, NULL, &out->lat) && !geo_is_valid(*out))
        call_error(c, "ERR invalid longitude,latitude pair %f,%f", out->lon,
                   out->lat);
    return !c->failed;
}

bool geo_parse_unit(struct call *c, uint32_t i, double *meters)
{
    static const struct {
        const char *name;
        double meters;
    } units[] = {{"M", 1}, {"KM", 1000}, {"FT", 0.3048}, {"MI", 1609.34}};

    for (size_t u = 0; u < ARRAY_LEN(units); u++)
        if (call_is(c, i, units[u].name)) {
            *meters = units[u].meters;
            return true;
        }
    call_error(c, "ERR unsupported unit provided. please use M, KM, FT, MI");
    return false;
}

bool geo_find(struct collection *k, struct slice member, struct geo_point *out)
{
    struct element e;

    if (!collection_find(k, member, &e))
        return false;
    *out = geohash_point(e.score);
    return true;
}

void geo_answer_point(struct buf *out, struct geo_point p)
{
    answer_begin(out, ANSWER_ARRAY, 2);
    answer_double(out, p.lon);
    answer_double(out, p.lat);
}

void geo_answer_distance(struct buf *out, double distance)
{
    char text[ANSWER_DOUBLE_SIZE];

    snprintf(text, sizeof text, "%.4f", distance);
    answer_bytes(out, slice_str(text));
}

/* ---- the calls ---- */

struct adding {
    struct collection *k;
    bool nx, xx, ch;
    uint64_t updated;
};

/* Parses GEOADD's options. Returns the index of the first longitude, or 0 on an
 * error. */
static uint32_t parse_add_options(struct call *c, struct adding *o)
{
    uint32_t i = 2;

    for (;; i++) {
        if (call_is(c, i, "NX"))
            o->nx = true;
        else if (call_is(c, i, "XX"))
            o->xx = true;
        else if (call_is(c, i, "CH"))
            o->ch = true;
        else
            break;
    }
    if (i == c->n || (c->n - i) % 3 || (o->nx && o->xx))
        call_syntax_error(c);
    return c->failed ? 0 : i;
}

/* Returns true if it has added a member. */
static bool add_one(void *arg, const struct element *e)
{
    struct adding *o = arg;
    struct element old;
    bool found = collection_find(o->k, e->name, &old);

    if (found ? o->nx || old.score == e->score : o->xx)
        return false;
    collection_put(o->k, e);
    o->updated += found;
    return !found;
}

void call_geoadd(struct call *c)
{
    struct adding o = {0};
    uint32_t first = parse_add_options(c, &o), n = (c->n - first) / 3;
    struct geo_point *points = first ? call_alloc(c, n * sizeof *points) : NULL;
    struct bulk b = {.put = add_one, .arg = &o};
    uint64_t added;

    if (!points)
        return;
    for (uint32_t i = 0; i < n; i++)
        if (!geo_parse_point(c, first + 3 * i, &points[i]))
            return;
    o.k = b.k = collection_open(c, c->words[1], LAYOUT_TYPE_ZSET);
    if (!o.k)
        return;
    for (uint32_t i = 0; i < n && !call_aborted(c); i++) {
        const struct element e = {.name = c->words[first + 3 * i + 2],
                                  .score = geohash_score(points[i])};

        if (o.xx)
            add_one(&o, &e);
        else
            bulk_add(&b, &e);
    }
    added = bulk_end(&b);
    collection_end(o.k, KEY_EVENT_ZADD);
    answer_integer(c->out, (int64_t)(added + (o.ch ? o.updated : 0)));
}

/* Implements GEOPOS and GEOHASH. */
void call_geopos(struct call *c)
{
    struct collection *k = collection_open(c, c->words[1], LAYOUT_TYPE_ZSET);
    bool as_text = c->kind->number == CALL_GEOHASH;
    char text[GEOHASH_TEXT_BYTES];
    struct geo_point p;

    if (!k)
        return;
    answer_begin(c->out, ANSWER_ARRAY, c->n - 2);
    for (uint32_t i = 2; i < c->n && !call_aborted(c); i++) {
        if (!geo_find(k, c->words[i], &p)) {
            (as_text ? answer_null : answer_no_array)(c->out);
        } else if (as_text) {
            geohash_text(p, text);
            answer_bytes(c->out, slice_of(text, sizeof text));
        } else {
            geo_answer_point(c->out, p);
        }
    }
}

void call_geodist(struct call *c)
{
    struct geo_point a, b;
    struct collection *k;
    double unit = 1;
    bool has_a;

    if (c->n > 5)
        call_syntax_error(c);
    else if (c->n == 5)
        geo_parse_unit(c, 4, &unit);
    k = c->failed ? NULL : collection_open(c, c->words[1], LAYOUT_TYPE_ZSET);
    if (!k)
        return;
    has_a = geo_find(k, c->words[2], &a);
    if (geo_find(k, c->words[3], &b) && has_a)
        geo_answer_distance(c->out, geo_distance(a, b) / unit);
    else
        answer_null(c->out);
}
