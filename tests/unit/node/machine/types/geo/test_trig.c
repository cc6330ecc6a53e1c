/* test_trig.c - the functions agree with libm but for the last bits. */
#include "tests/unit/test.h"

#include <math.h>

#include "node/machine/types/geo/trig.h"
#include "proto/base/bytes.h"

static void assert_close(double ours, double exact)
{
    assert_true(fabs(ours - exact) <= 2e-15 * fabs(exact) + 1e-25);
}

TEST(sine_and_cosine_are_accurate)
{
    for (int i = -7200; i <= 7200; i++) {
        double angle = i * M_PI / 3600;
        assert_close(trig_sin(angle), sin(angle));
        assert_close(trig_cos(angle), cos(angle));
        assert_close(trig_sin(angle * 1e-9), sin(angle * 1e-9));
    }
}

TEST(the_arctangent_is_accurate_in_all_quadrants)
{
    for (int y = -50; y <= 50; y++)
        for (int x = -50; x <= 50; x++) {
            assert_close(trig_atan2(y, x), atan2(y, x));
            assert_close(trig_atan2(y * 1e-9, x), atan2(y * 1e-9, x));
        }
}
