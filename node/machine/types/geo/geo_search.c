/* geo_search.c - GEOSEARCH, GEORADIUS and their variants. */
#include "node/machine/calls/functions.h"

#include "node/machine/calls/merge_sort.h"
#include "node/machine/types/geo/geo.h"

enum origin { FROM_NOWHERE, FROM_POINT, FROM_MEMBER };
enum { WITH_DIST = 1, WITH_HASH = 2, WITH_COORD = 4 };
enum { MATCHES_AT_FIRST = 64 };
enum { EDGE_TESTS_MAX = 1 << 30 }; /* members times vertices: about a second */

struct match {
    struct slice name;
    double score, meters;
    double order;    /* primary sort key */
    uint64_t number; /* order of discovery, to break ties */
};

struct search {
    struct call *c;
    struct collection *k;
    bool general; /* GEOSEARCH or GEOSEARCHSTORE */
    enum origin origin;
    struct geo_shape shape;
    double unit;    /* in meters */
    unsigned with;
    int direction;  /* 1: nearest first; -1: farthest first; 0: unsorted */
    int64_t count;  /* 0: all */
    bool any;
    uint32_t store; /* argument index of the destination, or 0 */
    bool store_distance;

    struct match *matches;
    size_t n, room;
    uint64_t found;
};

/* ---- parsing; `i` is the index of the first argument to parse ---- */

static void parse_member(struct search *s, uint32_t i)
{
    enum { SHOWN_MAX = 400 };
    struct slice name = s->c->words[i];

    if (collection_count(s->k) && !geo_find(s->k, name, &s->shape.center))
        call_error(s->c, "ERR member %.*s does not exist",
                   (int)MIN_OF(name.size, (size_t)SHOWN_MAX),
                   name.size ? (const char *)name.data : "");
}

static void parse_circle(struct search *s, uint32_t i)
{
    double radius;

    s->shape.form = GEO_CIRCLE;
    if (!call_double(s->c, i, "ERR need numeric radius", &radius))
        return;
    if (radius < 0)
        call_error(s->c, "ERR radius cannot be negative");
    geo_parse_unit(s->c, i + 1, &s->unit);
    s->shape.half_width = s->shape.half_height = radius * s->unit;
}

static void parse_box(struct search *s, uint32_t i)
{
    double width, height;

    s->shape.form = GEO_BOX;
    if (!call_double(s->c, i, "ERR need numeric width", &width) ||
        !call_double(s->c, i + 1, "ERR need numeric height", &height))
        return;
    if (width < 0 || height < 0)
        call_error(s->c, "ERR height or width cannot be negative");
    geo_parse_unit(s->c, i + 2, &s->unit);
    s->shape.half_width = width * s->unit / 2;
    s->shape.half_height = height * s->unit / 2;
}

/* Parses BYPOLYGON's vertices. Returns the number of arguments consumed. */
static uint32_t parse_polygon(struct search *s, uint32_t i)
{
    struct call *c = s->c;
    struct geo_point *vertices;
    int64_t n = 0;

    if (call_integer_in(c, i, INT32_MIN, INT32_MAX,
                        "ERR invalid number of vertices", &n) &&
        (n < 3 || n > (c->n - i - 1) / 2))
        call_error(c, "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    vertices = c->failed ? NULL : call_alloc(c, (size_t)n * sizeof *vertices);
    if (!vertices)
        return 1;
    for (uint32_t v = 0; v < n; v++)
        if (!geo_parse_point(c, i + 1 + 2 * v, &vertices[v]))
            return 1;
    s->shape = (struct geo_shape){.form = GEO_POLYGON, .vertices = vertices,
                                  .n_vertices = (uint32_t)n};
    geo_center_polygon(&s->shape);
    return 1 + 2 * (uint32_t)n;
}

/* Returns true if argument `i` is `name` and at least `more` arguments
 * follow. */
static bool is_option(const struct call *c, uint32_t i, const char *name,
                      uint32_t more)
{
    return i + more < c->n && call_is(c, i, name);
}

/* Parses the center or shape of a GEOSEARCH. An option may be repeated, but not
 * combined with an alternative. Returns the number of arguments consumed, or
 * 0. */
static uint32_t parse_area(struct search *s, uint32_t i)
{
    struct call *c = s->c;
    enum geo_form form = s->shape.form;

    if (is_option(c, i, "FROMMEMBER", 1) && s->origin != FROM_POINT &&
        form != GEO_POLYGON) {
        s->origin = FROM_MEMBER;
        parse_member(s, i + 1);
        return 2;
    }
    if (is_option(c, i, "FROMLONLAT", 2) && s->origin != FROM_MEMBER &&
        form != GEO_POLYGON) {
        s->origin = FROM_POINT;
        geo_parse_point(c, i + 1, &s->shape.center);
        return 3;
    }
    if (is_option(c, i, "BYRADIUS", 2) && (!form || form == GEO_CIRCLE)) {
        parse_circle(s, i + 1);
        return 3;
    }
    if (is_option(c, i, "BYBOX", 3) && (!form || form == GEO_BOX)) {
        parse_box(s, i + 1);
        return 4;
    }
    if (is_option(c, i, "BYPOLYGON", 2) && (!form || form == GEO_POLYGON) &&
        !s->origin)
        return 1 + parse_polygon(s, i + 1);
    return 0;
}

/* Parses one option. Returns the number of arguments consumed; 0 if unknown. */
static uint32_t parse_option(struct search *s, uint32_t i)
{
    struct call *c = s->c;

    if (is_option(c, i, "COUNT", 1)) {
        if (call_integer(c, i + 1, NULL, &s->count) && s->count < 1)
            call_error(c, "ERR COUNT must be > 0");
        return 2;
    }
    if (call_stores_by_option(c->kind) &&
        (is_option(c, i, "STORE", 1) || is_option(c, i, "STOREDIST", 1))) {
        s->store = i + 1;
        s->store_distance = call_is(c, i, "STOREDIST");
        return 2;
    }
    if (call_is(c, i, "WITHDIST"))
        s->with |= WITH_DIST;
    else if (call_is(c, i, "WITHHASH"))
        s->with |= WITH_HASH;
    else if (call_is(c, i, "WITHCOORD"))
        s->with |= WITH_COORD;
    else if (call_is(c, i, "ANY"))
        s->any = true;
    else if (call_is(c, i, "ASC"))
        s->direction = 1;
    else if (call_is(c, i, "DESC"))
        s->direction = -1;
    else if (call_is(c, i, "STOREDIST") && s->general && s->store)
        s->store_distance = true;
    else
        return s->general ? parse_area(s, i) : 0;
    return 1;
}

static void check_options(const struct search *s)
{
    const char *name = s->store ? "GEOSEARCHSTORE" : "GEOSEARCH";

    if (s->store && s->with)
        call_error(s->c, "ERR %s is not compatible with WITHDIST, WITHHASH and "
                         "WITHCOORD options",
                   s->general ? name : "STORE option in GEORADIUS");
    if (s->general && !s->origin && s->shape.form != GEO_POLYGON)
        call_error(s->c, "ERR exactly one of FROMMEMBER or FROMLONLAT can be "
                         "specified for %s", name);
    if (s->general && !s->shape.form)
        call_error(s->c, "ERR exactly one of BYRADIUS, BYBOX and BYPOLYGON can "
                         "be specified for %s", name);
    if (s->any && !s->count)
        call_error(s->c, "ERR the ANY argument requires COUNT argument");
}

/* Opens the sorted set and parses all arguments. Returns false on failure. */
static bool parse(struct search *s)
{
    struct call *c = s->c;
    unsigned call = c->kind->number;
    uint32_t i = (uint32_t)-c->kind->arity;

    s->store = call == CALL_GEOSEARCHSTORE;
    s->general = s->store || call == CALL_GEOSEARCH;
    s->k = collection_open(c, c->words[1 + s->store], LAYOUT_TYPE_ZSET);
    if (!s->k)
        return false;
    if (s->general) {
        i = 2 + s->store;
    } else if (call == CALL_GEORADIUS || call == CALL_GEORADIUS_RO) {
        geo_parse_point(c, 2, &s->shape.center);
        parse_circle(s, 4);
    } else if (collection_count(s->k)) {
        parse_member(s, 2);
        parse_circle(s, 3);
    }
    while (i < c->n && !c->failed) {
        uint32_t taken = parse_option(s, i);
        if (!taken)
            call_syntax_error(c);
        i += taken;
    }
    check_options(s);
    if (s->count && !s->any && !s->direction)
        s->direction = 1;
    return !c->failed;
}

/* ---- searching ---- */

static int compare(const void *left, const void *right)
{
    const struct match *a = left, *b = right;

    pause_point(1);
    if (a->order != b->order)
        return a->order < b->order ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

static void sort_and_trim(struct search *s)
{
    if (s->direction && s->n)
        merge_sort(s->matches, s->n, sizeof *s->matches, compare);
    if (s->count && s->n > (uint64_t)s->count)
        s->n = (size_t)s->count;
}

/* Makes room for another match. With COUNT, the worst matches are dropped, so
 * that memory does not grow with their number. */
static bool make_room(struct search *s)
{
    size_t room = MAX_OF(2 * s->room, (size_t)MATCHES_AT_FIRST);
    struct match *more;

    if (s->count && (uint64_t)s->count <= s->n / 2) {
        sort_and_trim(s);
        return true;
    }
    more = call_alloc(s->c, room * sizeof *more);
    if (!more)
        return false;
    if (s->n)
        memcpy(more, s->matches, s->n * sizeof *more);
    s->matches = more;
    s->room = room;
    return true;
}

static bool wants_more(const struct search *s)
{
    return !s->any || s->n < (uint64_t)s->count;
}

static bool consider(void *arg, const struct element *e)
{
    struct search *s = arg;
    double meters;

    pause_point(8 + s->shape.n_vertices / 4);
    if (!geo_contains(&s->shape, geohash_point(e->score), &meters))
        return true;
    if (s->n == s->room && !make_room(s))
        return false;
    s->matches[s->n++] = (struct match){e->name, e->score, meters,
                                        s->direction * meters, s->found++};
    return wants_more(s);
}

static bool is_below(const void *arg, const struct element *e)
{
    return e->score < *(const double *)arg;
}

/* Collects the members inside the shape. All score ranges are located first, so
 * that their missing pages share one fetch. */
static void search(struct search *s)
{
    struct geo_range ranges[GEO_RANGES_MAX];
    uint64_t from[GEO_RANGES_MAX], to[GEO_RANGES_MAX];
    unsigned n = geo_cover(&s->shape, ranges);
    uint64_t members = 0;

    for (unsigned i = 0; i < n; i++) {
        from[i] = collection_search(s->k, is_below, &ranges[i].from);
        to[i] = collection_search(s->k, is_below, &ranges[i].to);
        members += to[i] - MIN_OF(from[i], to[i]);
    }
    if (members * s->shape.n_vertices > EDGE_TESTS_MAX)
        call_error(s->c, "ERR the polygon has too many vertices for the number "
                         "of members near it; use a simpler or smaller one");
    if (call_over(s->c))
        return;
    for (unsigned i = 0; i < n && wants_more(s) && !call_aborted(s->c); i++)
        if (from[i] < to[i])
            (s->any ? collection_walk_lazy : collection_walk)(
                s->k, from[i], to[i] - from[i], false, consider, s);
    sort_and_trim(s);
}

/* ---- the result ---- */

static void answer(const struct search *s)
{
    struct buf *out = s->c->out;

    answer_begin(out, ANSWER_ARRAY, (uint32_t)s->n);
    for (size_t i = 0; i < s->n && !call_over(s->c); i++) {
        const struct match *m = &s->matches[i];
        if (s->with)
            answer_begin(out, ANSWER_ARRAY,
                         1 + (uint32_t)__builtin_popcount(s->with));
        answer_bytes(out, m->name);
        if (s->with & WITH_DIST)
            geo_answer_distance(out, m->meters / s->unit);
        /* Avoid an undefined cast of a corrupt score. */
        if (s->with & WITH_HASH)
            answer_integer(out, m->score >= 0 && m->score < 0x1p63
                                    ? (int64_t)m->score
                                    : 0);
        if (s->with & WITH_COORD)
            geo_answer_point(out, geohash_point(m->score));
    }
}

static void store(const struct search *s)
{
    struct call *c = s->c;
    struct collection *to =
        collection_create(c, c->words[s->store], LAYOUT_TYPE_ZSET);
    struct bulk b = {to};

    if (!to)
        return;
    for (size_t i = 0; i < s->n && !call_over(c); i++) {
        const struct match *m = &s->matches[i];
        bulk_add(&b, &(struct element){
            .name = m->name,
            .score = s->store_distance ? m->meters / s->unit : m->score});
    }
    bulk_end(&b);
    collection_end(to, s->general ? KEY_EVENT_GEOSEARCHSTORE
                                  : KEY_EVENT_GEORADIUSSTORE);
    answer_integer(c->out, (int64_t)s->n);
}

void call_geosearch(struct call *c)
{
    struct search s = {.c = c, .unit = 1};

    if (!parse(&s))
        return;
    if (collection_count(s.k) && !call_over(c))
        search(&s);
    if (s.store)
        store(&s);
    else
        answer(&s);
}
