/* test_predict.c - reruns and locks of scripts that stop at an absent key. */
#include "tests/unit/node/machine/txn/rounds.h"

static unsigned items; /* how many items the script reads */

static PRINTF(2, 3) bool gives(struct script_context *c, const char *format,
                               ...)
{
    struct slice words[4];
    struct answer_item item;
    struct buf got = {0};
    char line[64], *rest = line;
    struct reader r;
    uint32_t n = 0;
    va_list list;
    bool same;

    va_start(list, format);
    vsnprintf(line, sizeof line, format, list);
    va_end(list);
    while (rest)
        words[n++] = slice_str(strsep(&rest, " "));
    script_context_command(c, words, n - 1, false, &got);
    r = reader_of(buf_slice(&got));
    same = !answer_read(&r, &item) && item.kind == ANSWER_BYTES &&
           slice_equal(item.bytes, words[n - 1]);
    buf_release(&got);
    return same;
}

/* This fake script stops at the first unexpected reply. The last word of each
 * line is the expected one. */
static void count_items(void *arg UNUSED, struct script_context *c,
                        const struct eval *script UNUSED, struct buf *answer)
{
    unsigned i = 0;

    while (i < items && gives(c, "get item:%u:name n", i) &&
           gives(c, "get item:%u:stock s", i) &&
           gives(c, "hget offer:%u price p", i) &&
           gives(c, "hget offer:%u tax t", i))
        i++;
    answer_integer(answer, i);
}

static void run_on_catalog(unsigned size, unsigned read)
{
    char line[128];

    for (unsigned i = 0; i < size; i++) {
        snprintf(line, sizeof line, "mset item:%u:name n item:%u:stock s;"
                 "hset offer:%u price p tax t", i, i, i);
        across(line);
    }
    items = read;
    w.script = count_items;
    add_script("", "");
    round_run();
}

/* Would break: a cross-group script that stops at each key not yet fetched is
 * rerun once for each of its 900 keys. */
ROUNDS_TEST(a_loop_takes_few_passes_and_only_its_keys)
{
    run_on_catalog(400, 300);
    assert_string_equal(said(0), "300");
    assert_in_range(w.passes, 4, 12);
    assert_int_equal(remote_counts(w.run.remote)->wanted, 900);
    assert_int_equal(remote_counts(w.run.remote)->stalls, 0);
}

/* To find a script's keys, the coordinator predicts values that it has not
 * fetched. Would break: a loop up to the first absent key never ends, or its
 * result includes a predicted value. */
ROUNDS_TEST(predictions_are_bounded_and_never_count)
{
    run_on_catalog(100, UINT32_MAX);
    assert_string_equal(said(0), "100");
    assert_in_range(remote_counts(w.run.remote)->wanted, 301, 640);
}
