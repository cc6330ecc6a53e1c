/* test_json_index.c - indexed documents behave like those of level 8, and a
 * command touches only the pages that it needs. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/machine/types/json/json_value.h"
#include "proto/backup/copy_item.h"
#include "proto/base/crc.h"
#include "tests/unit/node/machine/calls/mock_host.h"

#define says(line, reply) assert_string_equal(mock_reply(s, "%s", line), reply)

static struct rng rng;

static unsigned draw(unsigned n)
{
    return (unsigned)(rng_next(&rng) % n);
}

static void add(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

#define ADD_ONE_OF(out, ...)                                                   \
    do {                                                                       \
        static const char *const all[] = {__VA_ARGS__};                        \
        add(out, all[draw(ARRAY_LEN(all))]);                                   \
    } while (0)

static void add_number(struct buf *out, int n)
{
    out->size += (size_t)snprintf((char *)buf_reserve(out, 12), 12, "%d", n);
}

/* Some names have a comma, so that a chunk can end inside them. */
static void add_name(struct buf *out, unsigned n)
{
    add(out, n % 3 ? "\"k" : "\"\\\",");
    add_number(out, (int)n);
    add(out, "\"");
}

/* Appends about `size` bytes of a value that begins with a byte of `kinds`. */
static void add_value(struct buf *out, size_t size, const char *kinds)
{
    const char kind = kinds[draw((unsigned)strlen(kinds))];
    const size_t end = out->size + size;

    if (kind == '0') {
        ADD_ONE_OF(out, "1", "-20.50", "null", "null", "true", "{}", "[]");
        return;
    }
    buf_u8(out, (uint8_t)kind);
    for (unsigned i = 0; out->size < end; i++) {
        if (kind == '"') {
            ADD_ONE_OF(out, "abcdefghi", "\\\\", "\\\"", "\\u0001", "é", "]}",
                       "\\\\u", "{", "\\n", ":");
            buf_append(out, ",", !draw(100));
            continue;
        }
        buf_append(out, ",", i > 0);
        if (kind == '{') {
            add_name(out, i + draw(2));
            add(out, ":");
        }
        add_value(out, i < 3 ? size / (2 + draw(6)) : draw(12),
                  i < 3 && size > 200 ? "{{[[\"" : "000{[\"");
    }
    add(out, kind == '"' ? "\"" : kind == '[' ? "]" : "}");
}

static void add_index(struct buf *out)
{
    add_number(out, draw(3) ? (int)draw(5) - 1 : (int)draw(800) - 400);
}

/* Appends a path that mostly exists in `s`. */
static void add_path(struct mock_host *s, struct buf *out)
{
    const size_t start = out->size;

    ADD_ONE_OF(out, "$", "$", ".");
    for (unsigned n = draw(8) ? 1 + draw(3) : 0; n; n--) {
        const char *type = mock_reply(s, "json.type k %.*s",
                                      (int)(out->size - start),
                                      (const char *)out->data + start);
        const bool array = strstr(type, "array");

        if (!array && !strstr(type, "object") && draw(10))
            return;
        add(out, "[");
        if (!draw(12))
            ADD_ONE_OF(out, "*", "1:300:7", "0,2,-1", "?@==1", "'k1','k2'");
        else if (array)
            add_index(out);
        else
            add_name(out, draw(draw(3) ? 4 : 400));
        add(out, "]");
    }
}

/* In a pattern, P is a path, I an index, V a value and M a patch. */
static void add_command(struct mock_host *s, struct buf *out)
{
    static const char *const patterns[] = {
        "set k P V", "set k P V nx", "mset k P V k P V", "merge k P M",
        "merge k P M", "merge k P V", "del k P", "clear k P", "get k P",
        "get k P P", "mget k k P", "type k P", "arrlen k P", "objlen k P",
        "strlen k P", "objkeys k P", "arrappend k P V", "arrappend k P 1 V",
        "arrinsert k P I V", "arrpop k P", "arrpop k P I", "arrtrim k P I I",
        "arrindex k P 1", "strappend k P S", "numincrby k P 7", "toggle k P",
        "debug memory k P"};

    add(out, "json.");
    for (const char *p = patterns[draw(ARRAY_LEN(patterns))]; *p; p++) {
        const size_t size = draw(draw(5) ? 60 : 12000);

        if (*p == 'P')
            add_path(s, out);
        else if (*p == 'I')
            add_index(out);
        else if (strchr("VMS", *p))
            add_value(out, size, *p == 'V' ? "0{[\"" : *p == 'M' ? "{" : "\"");
        else
            buf_u8(out, (uint8_t)*p);
    }
}

static void read_text(struct call *c, void *out)
{
    struct json_value v;

    buf_clear(out);
    if (json_value_open(c, slice_str("k"), &v) && v.exists &&
        json_value_read(c, &v))
        buf_append(out, v.text.data, v.text.size);
}

static bool was_written(struct mock_host *s)
{
    return mock_key(s, slice_str("k"))->changed == s->round;
}

/* Runs a command at both levels, and returns the size of the document. */
static size_t compare(struct mock_host *old, struct mock_host *s,
                      struct buf *line)
{
    struct buf texts[2] = {0};
    size_t size;

    buf_u8(line, 0);
    says((char *)line->data, mock_reply(old, "%s", (char *)line->data));
    assert_int_equal(was_written(s), was_written(old));
    assert_int_equal(mock_do(old, read_text, &texts[0]), STATUS_OK);
    assert_int_equal(mock_do(s, read_text, &texts[1]), STATUS_OK);
    assert_true(slice_equal(buf_slice(&texts[0]), buf_slice(&texts[1])));
    size = texts[0].size;
    buf_release(&texts[0]);
    buf_release(&texts[1]);
    buf_clear(line);
    return size;
}

/* Half of the documents start in the old form. An indexed one is also edited at
 * level 8, because a group may learn of the upgrade after a coordinator. */
MOCK_TEST(random_commands_agree_with_the_whole_text)
{
    struct mock_host *s = *state, *old = mock_new();
    struct buf line = {0};

    for (unsigned seed = 0; seed < 40; seed++) {
        const size_t size = seed % 10 ? 2200 + 700 * (size_t)seed : 300000;

        rng = (struct rng){seed};
        s->level = 8 + seed % 2;
        add(&line, "json.set k $ ");
        add_value(&line, size, "{{{[[\"");
        for (unsigned n = 100; compare(old, s, &line) > size / 8 && n; n--) {
            s->level = draw(10) ? 9 : 8;
            s->uncached = draw(3) ? 0 : 50;
            add_command(old, &line);
        }
        mock_check(s);
    }
    buf_release(&line);
    mock_free(old);
}

static void costs(struct mock_host *s, const char *line, const char *reply,
                  unsigned touched, unsigned written)
{
    says(line, reply);
    assert_in_range(s->touched, 1, touched);
    assert_in_range(s->written, 0, written);
    assert_in_range(s->named, 1, touched + 1);
}

/* Would break: a command reads or writes the chunks between its changes. The
 * document has 4 MB, in more than 1,000 chunks. */
MOCK_TEST(a_command_touches_few_pages)
{
    struct mock_host *s = *state;

    s->level = 9;
    says("json.set k $ {\"n\":0,\"a\":[],\"s\":\"\",\"z\":{\"y\":1}}", "+OK");
    mock_fill(s, "json.arrappend k a",
              "{\"id\":#,\"text\":\"0123456789012345678901234567890123\"}", 0,
              60000);
    for (unsigned i = 0; i < 10; i++)
        mock_reply(s, "json.strappend k s \"%0*d\"", 50000, 0);
    s->uncached = 100;
    costs(s, "json.arrappend k a 1", "60001", 9, 6);
    costs(s, "json.arrlen k a", "60001", 8, 0);
    costs(s, "json.arrpop k a", "'1'", 9, 6);
    costs(s, "json.numincrby k a[31000].id 1", "'31001'", 9, 6);
    costs(s, "json.get k a[-2].id", "'59998'", 8, 0);
    costs(s, "json.set k a[20000].new 1", "+OK", 9, 6);
    costs(s, "json.del k a[10000]", "1", 9, 6);
    costs(s, "json.arrtrim k a 1 -1", "59998", 9, 6);
    costs(s, "json.strappend k s \"\\n\"", "500001", 10, 4);
    costs(s, "json.merge k $ {\"n\":1,\"z\":{\"x\":2}}", "+OK", 10, 5);
    says("json.get k n z", "'{\"n\":1,\"z\":{\"y\":1,\"x\":2}}'");
    says("json.numincrby k $.a[0,-1].id 1", "'[2,60000]'");
    assert_in_range(s->written, 1, 5);
    assert_in_range(s->rounds, 1, 10);
}

/* Would break: a name is searched in every chunk, or a long search fetches its
 * pages one by one. */
MOCK_TEST(a_wide_object_is_searched_by_its_hashes)
{
    struct mock_host *s = *state;

    s->level = 9;
    says("json.set k $ {}", "+OK");
    mock_fill(s, "json.mset", "k user# \"0123456789012345678901234567890123\"",
              0, 10000);
    says("json.strlen k user9000", "34");
    assert_in_range(s->touched, 1, 16);
    says("json.merge k $ {\"user5000\":null,\"new\":1}", "+OK");
    assert_in_range(s->touched, 1, 18);
    s->uncached = 100;
    says("json.type k none", "null");
    assert_in_range(s->named, 1, 20);
    says("json.merge k $ {\"a\":1,\"b\":1,\"c\":1,\"d\":1,\"e\":1,\"f\":1,"
         "\"g\":1,\"h\":1,\"i\":1,\"j\":1,\"k\":1,\"l\":1,\"m\":1,\"n\":1,"
         "\"o\":1,\"p\":1,\"q\":1}", "+OK");
    assert_in_range(s->rounds, 1, 24);
    says("json.objlen k", "10017");
}

/* Returns the level that a restore of the key's record needs. */
static bool has_index(struct mock_host *s)
{
    const struct mock_value *v = &mock_key(s, slice_str("k"))->now;
    struct buf record = {0}, items = {0};
    const size_t note_at = (v->flags & 1 ? 28 : 4) + 1; /* collection.h */

    layout_value_header(buf_grow(&record, LAYOUT_VALUE_HEADER_BYTES),
                        &(struct layout_value){v->type, v->flags});
    buf_append(&record, v->data, v->size);
    copy_item_append(&(struct copy_item){COPY_RECORD, 0,
                                         slice_of("d\0\0\0\0k", 6),
                                         buf_slice(&record)},
                     &items);
    assert_int_equal(copy_items_level(buf_slice(&items)), 0);
    buf_release(&record);
    buf_release(&items);
    return v->data[note_at] == JSON_INDEX_NOTE_BYTES;
}

/* Would break: 0.3.0 meets an index, or the stored bytes change. */
MOCK_TEST(only_level_9_stores_an_index)
{
    struct mock_host *s = *state;
    const struct mock_value *v = &mock_key(s, slice_str("k"))->now;
    uint32_t checksum;

    s->level = 8;
    says("json.set k $ {}", "+OK");
    mock_fill(s, "json.mset", "k user# 1", 0, 1000);
    assert_false(has_index(s));
    s->level = 9;
    says("json.del k user8", "1");
    assert_false(has_index(s));
    says("json.numincrby k user7 1", "'2'");
    assert_true(has_index(s));
    checksum = crc32c(0, v->data, v->size); /* covers the root's checksum */
    says("json.clear k", "1");
    assert_false(has_index(s));
    assert_int_equal(checksum, 0xb3a35256);
}

MOCK_TEST(damage_to_any_element_is_detected)
{
    struct mock_host *s = *state;
    uint64_t tree;

    s->level = 9;
    says("json.set k $ {}", "+OK");
    mock_fill(s, "json.mset", "k user# 1", 0, 1000);
    tree = mock_shape(s, "k").head.tree;
    for (uint32_t page = 0; page < mock_shape(s, "k").head.pages; page++) {
        struct mock_value *v = &mock_page(s, tree, page)->now;

        if (!v->data)
            continue;
        v->data[20] ^= 1;
        says("json.get k", "!CORRUPT");
        v->data[20] ^= 1;
    }
}
