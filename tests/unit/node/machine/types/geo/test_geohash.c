/* test_geohash.c - scores, distances, and the cells that cover a shape. */
#include "tests/unit/test.h"

#include <math.h>

#include "node/machine/types/geo/geohash.h"
#include "proto/base/rng.h"

static double between(struct rng *r, double low, double high)
{
    return low + (high - low) * (double)(rng_next(r) >> 11) * 0x1p-53;
}

/* Returns a random point within `spread` degrees of `p`, biased toward the
 * map's edges. */
static struct geo_point near(struct rng *r, struct geo_point p, double spread)
{
    p.lon = remainder(p.lon + between(r, -spread, spread), 360);
    p.lat += between(r, -spread, spread) / 2;
    p.lat = fmax(-85.05112878, fmin(p.lat, 85.05112878));
    if (fabs(p.lon) > 175 && rng_next(r) % 2)
        p.lon = copysign(180, p.lon);
    return p;
}

static unsigned ranges_with(const struct geo_range *v, unsigned n, double score)
{
    unsigned found = 0;

    for (unsigned i = 0; i < n; i++)
        found += score >= v[i].from && score < v[i].to;
    return found;
}

/* Would break: a search misses a member or returns it twice, near a pole,
 * across the 180th meridian, or with a huge radius. */
TEST(each_point_of_a_shape_is_in_one_range)
{
    struct rng r = {1};
    unsigned inside = 0;

    for (unsigned i = 0; i < 6000; i++) {
        double degrees = exp2(between(&r, -18, 9)), meters = degrees * 50000;
        struct geo_shape s = {GEO_CIRCLE + i % 3,
                              near(&r, (struct geo_point){0, 0}, 180), meters,
                              i % 3 ? between(&r, 0, meters) : meters};
        struct geo_range v[GEO_RANGES_MAX];
        struct geo_point vertices[4], around = s.center;
        unsigned n;
        for (size_t j = 0; j < ARRAY_LEN(vertices); j++)
            vertices[j] = near(&r, around, degrees);
        s.vertices = vertices;
        s.n_vertices = ARRAY_LEN(vertices);
        if (s.form == GEO_POLYGON)
            geo_center_polygon(&s);
        n = geo_cover(&s, v);
        for (unsigned j = 0; j < 40; j++) {
            struct geo_point p = near(&r, around, degrees * (1 + j % 4));
            double score = geohash_score(p);
            if (!geo_contains(&s, geohash_point(score), &meters))
                continue;
            inside++;
            assert_int_equal(ranges_with(v, n, score), 1);
        }
    }
    assert_true(inside > 10000);
}

/* Would break: a search reads the whole set. */
TEST(a_small_circle_has_small_ranges)
{
    const struct geo_shape s = {GEO_CIRCLE, {179.999, 52}, 1000, 1000};
    struct geo_range v[GEO_RANGES_MAX];
    double share = 0;

    for (unsigned n = geo_cover(&s, v); n--;)
        share += (v[n].to - v[n].from) * 0x1p-52;
    assert_true(share > 0 && share < 1e-6);
}

/* Any score must decode to a valid position, since ZADD can store any. */
TEST(any_score_is_a_point)
{
    static const double scores[] = {-INFINITY, -1, 0.5, 1e19, 1e300};

    for (size_t i = 0; i < ARRAY_LEN(scores); i++)
        assert_true(geo_is_valid(geohash_point(scores[i])));
}

/* Would break: replicas on different machines or of different releases store
 * different distances. */
TEST(distances_are_the_same_bits_everywhere)
{
    uint64_t sum = 0, bits;

    for (int i = 0; i < 1000; i++) {
        double meters = geo_distance(
            geohash_point((double)(i * 4503599627370LL)),
            geohash_point((double)(i * 2718281828459LL)));
        memcpy(&bits, &meters, sizeof bits);
        sum = sum * 31 + bits;
    }
    assert_int_equal(sum, 0xfdd75a7a694bb4de);
}
