/* test_metrics.c - the Prometheus text format (exposition.c) and limits on
 * label values. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/http/exposition.h"
#include "node/front/http/metrics.h"

static unsigned times(const struct buf *text, const char *part)
{
    const char *at = (const char *)text->data;
    unsigned n = 0;

    for (; (at = strstr(at, part)); at++)
        n++;
    return n;
}

/* Breaks if Prometheus rejects the page or reads wrong values. */
TEST(numbers_and_labels_are_written_exactly)
{
    struct buf out = {0};
    struct exposition x = {.out = &out};

    expose_begin(&x, "m", "gauge", "Help.");
    expose(&x, NULL, UINT64_MAX);
    expose(&x, LABELS("a", "x\"\\\n", "b", ""), 0);
    expose_us(&x, NULL, 0);
    expose_us(&x, NULL, 1050);
    expose_us(&x, NULL, 20000000);
    buf_u8(&out, 0);
    assert_string_equal((const char *)out.data,
                        "# HELP m Help.\n# TYPE m gauge\n"
                        "m 18446744073709551615\n"
                        "m{a=\"x\\\"\\\\\\n\",b=\"\"} 0\n"
                        "m 0\nm 0.00105\nm 20\n");
    buf_release(&out);
}

/* Breaks if quantiles are wrong, or bucket bounds differ from previously
 * recorded data. */
TEST(a_histogram_counts_all_up_to_each_end)
{
    struct buf out = {0};
    struct exposition x = {.out = &out, .name = "h"};
    struct latency_buckets d = {0};

    latency_buckets_add(&d, 65);
    latency_buckets_add(&d, 66);
    latency_buckets_add(&d, 20000000);
    expose_durations(&x, NULL, &d);
    expose_durations(&x, LABELS("k", "v"), &d);
    buf_u8(&out, 0);
    assert_int_equal(times(&out, "h_bucket{le=\"0.000065536\"} 1\n"
                                 "h_bucket{le=\"0.000131072\"} 2\n"), 1);
    assert_int_equal(times(&out, "h_bucket{k=\"v\",le=\"17.179869184\"} 2\n"
                                 "h_bucket{k=\"v\",le=\"+Inf\"} 3\n"
                                 "h_sum{k=\"v\"} 20.000131\n"
                                 "h_count{k=\"v\"} 3\n"), 1);
    buf_release(&out);
}

/* Breaks if each of a thousand keyspaces gets a series, or a keyspace named
 * "other" causes duplicate labels. */
TEST(keyspaces_beyond_the_largest_are_one_series)
{
    enum { N = KEYSPACE_COUNT_MAX };
    static struct vitals v = {.frontends = {{"native"}, {"redis"}},
                              .n_keyspaces = N};
    static const struct process_figures process;
    static const struct health health;
    struct buf out = {0};

    v.keyspaces = xcalloc(N, sizeof *v.keyspaces);
    for (unsigned i = 0; i < N; i++) {
        struct keyspace_vitals *k = &v.keyspaces[i];
        *k = (struct keyspace_vitals){i, "other", 5000, 1, i};
        if (i < N - 1)
            snprintf(k->name, sizeof k->name, "k%u", i);
    }
    metrics_write(&v, &health, &process, false, &out);
    buf_u8(&out, 0);
    assert_int_equal(times(&out, "\ncoatcheck_keyspace_bytes{"), 101);
    assert_int_equal(times(&out, "\ncoatcheck_keyspace_limit_bytes{"), 100);
    assert_int_equal(times(&out, "_bytes{keyspace=\"k923\"} 923\n"), 1);
    assert_int_equal(times(&out, "\"k922\""), 0);
    assert_int_equal(times(&out, "_keys{keyspace=\"other\"} 924\n"), 1);
    assert_int_equal(times(&out, "coatcheck_group_"), 0);
    buf_release(&out);
    vitals_release(&v);
}
