/* test_string_value.c - strings stored in pages behave like those in a single
 * ("flat") record, at a cost that depends only on the request. */
#include "tests/unit/node/machine/txn/rounds.h"

#include "node/machine/paged_string.h"

enum { SPAN = 10 * STRING_PAGE_BYTES, TEXT_MAX = 9000 };

static struct rng rng;

PRINTF(1, 2) static const char *line_of(const char *format, ...)
{
    static char line[TEXT_MAX + 200];
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    return line;
}

static int below(int n)
{
    return (int)rng_below(&rng, (uint64_t)n);
}

/* Returns a random offset, usually near a page boundary. */
static int any_offset(void)
{
    return below(3) ? (1 + below(9)) * STRING_PAGE_BYTES - 9 + below(18)
                    : below(SPAN);
}

static bool is_paged(const struct rig *r, const char *key)
{
    struct layout_value v;

    return rig_record(r, key, &v) && v.type == LAYOUT_TYPE_PAGED;
}

static void assert_number(struct rig *r, const char *line, int expected)
{
    assert_int_equal(strtol(rig_says(r, line), NULL, 10), expected);
    assert_int_equal(r->results[0].status, STATUS_OK);
}

/* Sets `key` to `size` bytes of 0xff, stored in a single record. */
static void fill(struct rig *r, const char *key, int size)
{
    struct operation o = rig_op(OP_SET, key, "", 0);
    void *ones = memset(xmalloc((size_t)size), 0xff, (size_t)size);

    o.value = slice_of(ones, (size_t)size);
    assert_int_equal(rig_do(r, NOW, o)->status, STATUS_OK);
    free(ones);
}

/* ---- against an array ---- */

static struct {
    uint8_t bytes[SPAN + 2 * TEXT_MAX];
    int size;
} model;

static int model_bit(int at)
{
    return model.bytes[at / 8] >> (7 - at % 8) & 1;
}

static void model_set(int at, int bit)
{
    model.bytes[at / 8] ^= (uint8_t)((model_bit(at) ^ bit) << (7 - at % 8));
    model.size = MAX_OF(model.size, at / 8 + 1);
}

static void change_both(struct rig *r)
{
    int at = any_offset(), bit = at * 8 + below(8), what = below(5);
    int n = 1 + below(below(4) ? 9 : TEXT_MAX);
    const char *line;

    if (what < 2) {
        assert_number(r, line_of("setbit k %d %d", bit, what), model_bit(bit));
        model_set(bit, what);
    } else if (what == 2) {
        n = below(2) * below(1 << 30);
        rig_says(r, line_of("bitfield k set u30 %d %d", bit, n));
        for (int i = 0; i < 30; i++)
            model_set(bit + i, n >> (29 - i) & 1);
    } else {
        at = what == 3 && model.size < SPAN ? model.size : at;
        for (int i = 0; i < n; i++)
            model.bytes[at + i] = (uint8_t)(128 + below(128));
        line = at == model.size
                   ? line_of("append k %.*s", n, model.bytes + at)
                   : line_of("setrange k %d %.*s", at, n, model.bytes + at);
        model.size = MAX_OF(model.size, at + n);
        assert_number(r, line, model.size);
    }
}

static void assert_bytes(struct rig *r, const char *line, int from, int end)
{
    struct answer_item item;
    struct reader in;

    rig_says(r, line);
    in = reader_of(rig_value(r, 0));
    assert_int_equal(answer_read(&in, &item), STATUS_OK);
    end = MAX_OF(MIN_OF(end, model.size), from);
    assert_true(slice_equal(
        item.bytes, slice_of(model.bytes + from, (size_t)(end - from))));
}

RIG_TEST(random_histories_match_an_array)
{
    struct rig *r = *state;

    r->level = 7;
    rng_init(&rng, 1);
    for (int i = 0; i < 1000; i++) {
        int from = any_offset() * 8 + below(8), to = from + below(70000);
        int first[2] = {-1, -1}, ones = 0;

        if (i % 40 == 0) {
            rig_says(r, "set k \"\"");
            assert_false(is_paged(r, "k"));
            memset(&model, 0, sizeof model);
        }
        change_both(r);
        assert_int_equal(is_paged(r, "k"), model.size > STRING_FLAT_MAX);
        for (int at = MIN_OF(to, model.size * 8 - 1); at >= from; at--) {
            first[model_bit(at)] = at;
            ones += model_bit(at);
        }
        assert_number(r, line_of("bitcount k %d %d bit", from, to), ones);
        assert_number(r, line_of("bitpos k 0 %d %d bit", from, to), first[0]);
        assert_number(r, line_of("bitpos k 1 %d %d bit", from, to), first[1]);
        assert_number(r, line_of("getbit k %d", from), model_bit(from));
        assert_bytes(r, line_of("getrange k %d %d", from / 8, to / 8), from / 8,
                     to / 8 + 1);
        assert_bytes(r, "get k", 0, model.size);
    }
}

/* ---- against strings in a single record ---- */

/* Appends a random string command and a ';' to `out`. In the templates, K
 * stands for a key, O for a byte offset and B for a bit offset. */
static void append_any_call(struct buf *out)
{
    static const char *const calls[] = {
        "setbit K B 1", "setbit K B 0", "setrange K O OOO", "append K O",
        "bitfield K incrby i64 B -O get u63 B set u9 B 0",
        "bitfield_ro K get i64 B get u5 B", "getbit K B", "strlen K",
        "getrange K O -O", "bitcount K", "bitcount K -O O", "bitpos K 0",
        "bitpos K 1 O", "get K", "mget K K K", "getset K O", "getdel K",
        "getex K px B", "set K 1 ifeq 2 get", "delifeq K 1", "incr K",
        "incrbyfloat K 1", "bitop not K K", "bitop and K K K",
        "bitop xor K K K K", "dump K", "type K", "object encoding K",
        "memory usage K", "pfadd K x", "pfcount K K", "copy K K replace",
        "rename K K", "renamenx K K", "pexpiretime K", "persist K", "llen K",
        "lcs K none len", "sort_ro {a}l by * alpha get *", "zunion 1 K"};

    for (const char *c = calls[below(below(3) ? ARRAY_LEN(calls) : 5)]; *c;
         c++) {
        const char *text = *c == 'K'   ? line_of("%c", 'a' + below(3))
                           : *c == 'O' ? line_of("%d", any_offset())
                           : *c == 'B'
                               ? line_of("%d", any_offset() * 8 + below(8))
                               : line_of("%c", *c);
        buf_append(out, text, strlen(text));
    }
    buf_u8(out, ';');
}

/* Random transactions get the same replies whether strings are stored in pages
 * or not, within a group or across groups. The group of key c is still below
 * feature level 7, so it uses no pages. */
ROUNDS_TEST(all_calls_answer_alike_in_multi_and_rounds)
{
    struct buf lines = {0};
    unsigned paged = 0;
    struct rig flat;

    rig_init(&flat, 1);
    rng_init(&rng, 2);
    w.one.level = rig_of("a")->level = rig_of("b")->level = 7;
    for (int i = 0; i < 1000; i++) {
        const char *line;

        buf_clear(&lines);
        for (int n = below(5); n >= 0; n--)
            append_any_call(&lines);
        buf_u8(&lines, 0);
        line = i ? (const char *)lines.data : "rpush {a}l a b c a;";
        rig_exec(&flat, (struct exec){0}, line);
        rig_exec(&w.one, (struct exec){0}, line);
        rig_ends(&flat);
        rig_ends(&w.one);
        across(line);
        assert_int_equal(flat.results[0].status, STATUS_OK);
        if (!slice_equal(rig_value(&flat, 0), rig_value(&w.one, 0)) ||
            !slice_equal(rig_value(&flat, 0), reply_of(0).value))
            fail_msg("%d: %s", i, line);
        paged += is_paged(rig_of("a"), "a") && is_paged(&w.one, "a");
    }
    assert_true(paged > 300);
    assert_int_equal(rig_rows(&flat, LAYOUT_PAGE), 0);
    assert_int_equal(rig_rows(rig_of("c"), LAYOUT_PAGE), 0);
    rig_release(&flat);
    buf_release(&lines);
}

/* ---- costs and limits ---- */

RIG_TEST(a_change_writes_one_page_and_the_record)
{
    static const char *const lines[] = {
        "setbit k 9000000 0", "setbit k 9000000 0", "append k x",
        "setrange k 70000 hello", "bitfield k incrby u8 #99999 1"};
    struct rig *r = *state;
    struct layout_value v;

    r->level = 7;
    fill(r, "k", 4 << 20);
    assert_string_equal(rig_says(r, "bitfield k set u8 0 255"), "[255]");
    /* Nothing changed, so the string was not split into pages. */
    assert_int_equal(rig_rows(r, LAYOUT_OWNER), 0);
    rig_says(r, "setbit k 0 0");
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        rig_says(r, lines[i]);
        assert_true(write_set_bytes(&r->step.set) < STRING_PAGE_BYTES + 512);
        assert_true(rig_record(r, "k", &v) && v.version == rig_version(r, 0));
    }
    rig_says(r, "set k v");
    assert_int_equal(rig_rows(r, LAYOUT_DEAD), 1);
}

RIG_TEST(partial_reads_need_little_memory_in_either_form)
{
    static const char *const lines[][2] = {
        {"getbit k 30000000", "1"}, {"strlen k", "4194304"},
        {"getrange k -1 -1", "'\xff'"}, {"bitcount k -9 -1", "72"},
        {"bitpos k 1 4000000 4000009", "32000000"},
        {"bitfield_ro k get u8 #4000000", "[255]"}};
    struct rig *r = *state;
    const struct scratch_host_setup little = {
        .read = read_stored, .arg = &r->store, .bytes_max = 32 << 10,
        .pages_max = 1};
    void *caller;

    caller_setup(&caller);
    r->level = 7;
    fill(r, "k", 4 << 20);
    for (int paged = 0; paged < 2; paged++) {
        assert_int_equal(is_paged(r, "k"), paged);
        scratch_host_reset(((struct caller *)caller)->scratch, &little);
        for (size_t i = 0; i < ARRAY_LEN(lines); i++)
            assert_says(caller, lines[i][0], lines[i][1]);
        rig_says(r, "setbit k 0 0");
    }
    rig_says(r, "setbit sparse 30000000 1");
    assert_says(caller, "get sparse", "!TOO_LARGE");
    caller_teardown(&caller);
}

/* Would break: each GETBIT of a script copies a longer prefix of the string,
 * until the script runs out of memory. */
RIG_TEST(a_script_walks_through_a_flat_string)
{
    struct rig *r = *state;
    const struct scratch_host_setup setup = {
        .read = read_stored, .arg = &r->store, .bytes_max = 4 << 20};
    void *caller;

    caller_setup(&caller);
    scratch_host_reset(((struct caller *)caller)->scratch, &setup);
    fill(r, "k", 1 << 20);
    for (int at = 0; at < 8 << 20; at += 20000)
        assert_says(caller, line_of("getbit k %d", at), "1");
    caller_teardown(&caller);
}

RIG_TEST(holes_take_no_space_but_count_when_assembled)
{
    struct rig *r = *state;
    struct buf lines = {0};

    r->level = 7;
    rig_says(r, "setbit k 134217727 1");
    rig_says(r, "setbit k 70000 0");
    rig_says(r, "copy k copy");
    assert_int_equal(rig_rows(r, LAYOUT_PAGE), 2);
    assert_number(r, "bitpos copy 1", 134217727);
    assert_memory_equal(rig_says(r, "append k x"), "-ERR string exceeds", 19);
    for (int i = 0; i < 33; i++)
        buf_append(&lines, "delifeq k x;", 12);
    buf_u8(&lines, 0);
    rig_exec(r, (struct exec){0}, (const char *)lines.data);
    assert_string_equal(rig_ends(r), "!TOO_LARGE");
    buf_release(&lines);
}

/* Would break: commands on the largest string fail because its pages count
 * twice toward the limits, or need one fetch per page. */
RIG_TEST(the_largest_string_stays_within_the_limits)
{
    struct rig *r = *state;
    struct buf lines = {0};

    r->level = 7;
    fill(r, "k", VALUE_BYTES_MAX);
    assert_number(r, "setbit k 134217727 0", 1);
    r->rounds = 0;
    assert_number(r, "bitpos k 0", 134217727);
    assert_in_range(r->rounds, 2, 5);
    for (int i = 0; i < 31; i++)
        buf_append(&lines, "delifeq k x;", 12);
    buf_u8(&lines, 0);
    rig_exec(r, (struct exec){0}, (const char *)lines.data);
    assert_memory_equal(rig_ends(r), "[0 0 ", 5);
    assert_number(r, "copy k copy", 1);
    rig_says(r, "setbit copy 5 0");
    assert_number(r, "bitop diff d k copy", VALUE_BYTES_MAX);
    assert_number(r, "bitcount d", 1);
    rig_says(r, "getdel k");
    assert_int_equal(rig_value(r, 0).size, VALUE_BYTES_MAX + 5);
    buf_release(&lines);
}

/* Would break: below level 11, a new bitmap gets the default TTL of a new
 * collection. */
ROUNDS_TEST(the_default_ttl_does_not_depend_on_the_form)
{
    w.run.default_ttl_ms = 500;
    w.run.level = SINCE_10;
    assert_string_equal(
        across("setbit a 1 1; setbit b 999999 1; pttl a; pttl b"),
        "[0 0 -1 -1]");
}

/* ---- sparse strings ---- */

#define BAD_OFFSET "-ERR bit offset is not an integer or out of range"

RIG_TEST(high_offsets_need_level_9)
{
    struct rig *r = *state;

    r->level = 8;
    assert_string_equal(rig_says(r, "setbit k 134217728 2"), BAD_OFFSET);
    assert_string_equal(rig_says(r, "getbit k 134217728"), BAD_OFFSET);
    assert_string_equal(rig_says(r, "bitfield k get u1 134217728"), BAD_OFFSET);
    assert_memory_equal(rig_says(r, "bitfield k set u2 134217727 1"),
                        "-ERR string exceeds", 19);
    r->level = 9;
    assert_number(r, "setbit k 4294967295 1", 0);
    assert_string_equal(rig_says(r, "setbit k 4294967296 1"), BAD_OFFSET);
    assert_memory_equal(rig_says(r, "bitfield k set u2 4294967295 1"),
                        "-ERR string exceeds", 19);
}

RIG_TEST(a_sparse_string_costs_its_written_pages)
{
    static const char *const whole[] = {"get k", "getdel k", "dump k",
                                        "getrange k 0 -1", "pfcount k"};
    struct rig *r = *state;
    struct operation o = rig_op(OP_GET, "k", "", 0);

    r->level = 9;
    rig_says(r, "setbit k 200000 1"); /* this page outlives the dense form */
    rig_says(r, "setbit k 4294967295 1");
    assert_int_equal(rig_rows(r, LAYOUT_PAGE), 4);
    assert_number(r, "memory usage k", 1 + 4 * STRING_PAGE_BYTES);
    assert_number(r, "strlen k", STRING_SPARSE_MAX);
    assert_number(r, "bitpos k 1", 200000);
    rig_says(r, "setbit k 4294967294 1");
    assert_true(write_set_bytes(&r->step.set) < STRING_PAGE_BYTES + 1024);
    for (size_t i = 0; i < ARRAY_LEN(whole); i++)
        assert_memory_equal(rig_says(r, whole[i]), "-ERR the string is", 18);
    o.op = OP_APPEND;
    assert_int_equal(rig_do(r, NOW, o)->status, STATUS_VALUE_TOO_LARGE);
    assert_int_equal(rig_do(r, NOW, rig_op(OP_RENAME, "k", "a", 0))->status, 0);
    assert_int_equal(rig_do(r, NOW, rig_op(OP_COPY, "a", "b", 0))->status, 0);
    assert_number(r, "bitop xor c a b", STRING_SPARSE_MAX);
    assert_int_equal(rig_rows(r, LAYOUT_PAGE), 8);
    assert_number(r, "bitcount b", 3);
}

static char *shifted(const char *text, int shift)
{
    static char out[400];
    char *to = out, *end;

    for (; *text; text++) {
        if (*text != '@') {
            *to++ = *text;
            continue;
        }
        to += sprintf(to, "%ld", strtol(text + 1, &end, 10) + 8L * shift);
        text = end - 1;
    }
    *to = 0;
    return out;
}

/* The same bits, near the start of flat strings and across a boundary between
 * directories of sparse ones, in one group and in several. */
ROUNDS_TEST(sparse_strings_answer_like_flat_ones)
{
    enum { SHIFT = (256 << 20) - 5 * STRING_PAGE_BYTES };
    static const char *const calls[] = {
        "setbit K B 1", "setbit K B 0", "bitfield K incrby i64 B -77 get u9 B",
        "getbit K B", "copy K K replace", "rename K K", "bitop and K K K",
        "bitop or K K K K", "bitop xor K K K", "bitop diff K K K K",
        "bitop diff1 K K K", "bitop andor K K K K", "bitop one K K K K"};
    struct buf line = {0};
    struct rig flat;

    rig_init(&flat, 1);
    rng_init(&rng, 3);
    flat.level = w.one.level = w.run.level = 9;
    rig_of("a")->level = rig_of("b")->level = rig_of("c")->level = 9;
    for (int i = 0; i < 300; i++) {
        const char *c = calls[below(below(2) ? ARRAY_LEN(calls) : 3)];
        const bool is_bitop = !strncmp(c, "bitop", 5);
        const char *end = "; bitcount a; bitcount b; bitcount c;";
        const char *text;

        buf_clear(&line);
        for (; *c; c++) {
            text = *c == 'K'   ? line_of("%c", 'a' + below(3))
                   : *c == 'B' ? line_of("@%d", any_offset() * 8 + below(8))
                               : line_of("%c", *c);
            buf_append(&line, text, strlen(text));
        }
        buf_append(&line, end, strlen(end) + 1);
        text = (const char *)line.data;
        if (is_bitop) { /* its reply is the length */
            rig_exec(&flat, (struct exec){0}, shifted(text, 0));
            rig_ends(&flat);
            rig_exec(&w.one, (struct exec){0}, shifted(text, SHIFT));
            rig_ends(&w.one);
            across(shifted(text, SHIFT));
            text = end + 2;
        }
        rig_exec(&flat, (struct exec){0}, shifted(text, 0));
        rig_ends(&flat);
        rig_exec(&w.one, (struct exec){0}, shifted(text, SHIFT));
        rig_ends(&w.one);
        across(shifted(text, SHIFT));
        assert_int_equal(flat.results[0].status, STATUS_OK);
        if (!slice_equal(rig_value(&flat, 0), rig_value(&w.one, 0)) ||
            !slice_equal(rig_value(&flat, 0), reply_of(0).value))
            fail_msg("%d: %s", i, line.data);
    }
    rig_release(&flat);
    buf_release(&line);
}
