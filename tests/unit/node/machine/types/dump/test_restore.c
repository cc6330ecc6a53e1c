/* test_restore.c - DUMP and RESTORE. */
#include "tests/unit/test.h"

#include "proto/backup/copy_item.h"
#include "proto/rdb/bloom.h"
#include "proto/rdb/rdb_io.h"
#include "tests/unit/node/machine/calling.h"
#include "tests/unit/node/machine/calls/caller.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
#define DOCUMENT(string)                                                       \
    BYTES("\7\x81\x45\xe2\x52\x38\xdf\x91\x2c\3\5" string "\0")

/* Runs "RESTORE k ttl payload options" and returns the reply as text. */
static const char *restore_payload(struct caller *c, const char *ttl,
                                   struct slice payload, const char *option)
{
    struct slice words[8] = {slice_str("RESTORE"), slice_str("k"),
                             slice_str(ttl), payload};
    struct call_words w = {call_kind(CALL_RESTORE), words, 4};
    struct buf answer = {0};
    enum status st;

    for (const char *at = option; *at; at += *at == ' ') {
        words[w.n] = slice_of(at, strcspn(at, " "));
        at += words[w.n++].size;
    }
    st = scratch_host_run(c->scratch, &w, 0, c->clock_ms, &answer);
    if (st != STATUS_OK && st != STATUS_NOT_MET) {
        buf_release(&answer);
        return status_name(st);
    }
    buf_clear(&c->text);
    caller_text(buf_slice(&answer), &c->text);
    buf_u8(&c->text, 0);
    buf_release(&answer);
    return (const char *)c->text.data;
}

static void restores(struct caller *c, const char *ttl, struct slice body,
                     const char *option, const char *reply)
{
    struct buf payload = {0};
    const char *got;

    buf_append(&payload, body.data, body.size);
    rdb_payload_finish(&payload, 0, RDB_VERSION_REDIS_7_4);
    got = restore_payload(c, ttl, buf_slice(&payload), option);
    buf_release(&payload);
    if (!strstr(got, reply))
        fail_msg("%s", got);
}

/* Restores the dump of `from` into k, and checks that k dumps identically. */
static void round_trip(struct caller *c, const char *from)
{
    struct buf first = {0};

    caller_says(c, "DUMP %s", from);
    buf_append(&first, c->answer.data, c->answer.size);
    assert_string_equal(
        restore_payload(c, "0", slice_of(first.data + 5, first.size - 5),
                        "REPLACE"),
        "+OK");
    caller_says(c, "DUMP k");
    assert_true(slice_equal(buf_slice(&first), buf_slice(&c->answer)));
    buf_release(&first);
}

static const char *logged(struct rig *r, struct slice body, unsigned version,
                          bool checksum)
{
    struct slice words[] = {slice_str("RESTORE"), slice_str("k"),
                            slice_str("0"), {0}, slice_str("REPLACE")};
    struct buf payload = {0}, value = {0};
    struct operation o;

    buf_append(&payload, body.data, body.size);
    rdb_payload_finish(&payload, 0, version);
    if (!checksum)
        put_u64(payload.data + payload.size - 8, 0);
    words[3] = buf_slice(&payload);
    call_encode(&(struct call_words){call_kind(CALL_RESTORE), words, 5}, 0,
                &value, &o);
    rig_add(r, &o);
    buf_release(&payload);
    buf_release(&value);
    return rig_ends(r);
}

/* Newer DUMP formats are accepted only in log entries of feature level 7. Would
 * break: replicas of this and the previous release get different results. */
RIG_TEST(newer_payloads_need_a_marked_entry)
{
    const char *const wrong = "-ERR DUMP payload version or checksum are wrong";
    const struct slice hash = BYTES("\37\1\1\1f\1v"), text = BYTES("\0\1v");
    struct rig *r = *state;

    r->level = SINCE_6;
    assert_string_equal(logged(r, text, 15, true), wrong);
    assert_string_equal(logged(r, text, 16, true), wrong);
    assert_string_equal(logged(r, text, 14, false), wrong);
    assert_string_equal(
        logged(r, hash, 14, true),
        "-ERR Bad data format: the type of the value is unknown");
    r->level = SINCE_7;
    assert_non_null(strstr(logged(r, text, 14, false), "OK"));
    assert_non_null(strstr(logged(r, hash, 15, true), "OK"));
    assert_non_null(strstr(logged(r, text, 16, true), "version 16"));
    assert_string_equal(rig_says(r, "HGET k f"), "'v'");
}

/* Would break: a replica of 0.2.0 gets another result than this one. */
RIG_TEST(documents_and_filters_need_an_entry_of_level_8)
{
    const struct slice filter =
        BYTES("\7\x81\x30\x16\xe5\xa2\x89\xbe\xf8\4\0");
    struct rig *r = *state;

    r->level = SINCE_7;
    assert_string_equal(
        logged(r, DOCUMENT("\2[]"), 9, true),
        "-ERR the value cannot be restored: it is module data (ReJSON-RL)");
    assert_string_equal(
        logged(r, filter, 9, true),
        "-ERR the value cannot be restored: it is module data (MBbloom--)");
    r->level = SINCE_8;
    assert_non_null(strstr(logged(r, DOCUMENT("\2[]"), 9, true), "OK"));
    assert_non_null(strstr(logged(r, filter, 9, true), "damaged"));
}

/* Runs `command key word bytes`, where `bytes` end an earlier reply. */
static const char *with_bytes(struct rig *r, enum call_number command,
                              const char *word, const struct buf *reply)
{
    struct slice words[] = {slice_str(""), slice_str("new"), slice_str(word),
                            {0}};
    struct answer_item item;
    struct buf value = {0};
    struct operation o;

    for (struct reader in = reader_of(buf_slice(reply)); reader_left(&in);) {
        assert_int_equal(answer_read(&in, &item), STATUS_OK);
        words[3] = item.bytes;
    }
    call_encode(&(struct call_words){call_kind(command), words, 4}, 0, &value,
                &o);
    rig_add(r, &o);
    buf_release(&value);
    return rig_ends(r);
}

static void keep_reply(struct rig *r, const char *line, struct buf *out)
{
    rig_says(r, line);
    buf_append(out, rig_value(r, 0).data, rig_value(r, 0).size);
}

static bool has_many_layers(struct rig *r, const char *name)
{
    uint8_t room[LAYOUT_KEY_BYTES_MAX];
    const struct slice key =
        slice_of(room, layout_data_key(room, 0, slice_str(name)));
    struct buf items = {0};
    const struct slice record = mem_row_value(mem_table_get(&r->store, key));

    copy_item_append(&(struct copy_item){COPY_RECORD, 0, key, record}, &items);
    assert_int_equal(copy_items_level(buf_slice(&items)), 0);
    buf_release(&items);
    return get_u16(record.data + 2) & BLOOM_MANY_LAYERS;
}

#define FEW_LAYERS "a Bloom filter has at most 32 layers"

RIG_TEST(more_than_32_layers_need_level_9)
{
    struct rig *r = *state;
    struct buf dump = {0}, header = {0};
    char add[] = "bf.add f A";

    r->level = SINCE_8;
    rig_says(r, "bf.reserve f 1e-9 1 expansion 1");
    rig_many(r, "bf.madd f", 50, 1);
    while (!strcmp(rig_says(r, add), "#0")) /* a false positive */
        add[sizeof add - 2]++;
    assert_string_equal(rig_says(r, add), "-ERR " FEW_LAYERS);
    assert_false(has_many_layers(r, "f"));
    r->level = SINCE_9;
    assert_string_equal(rig_says(r, add), "#1");
    rig_says(r, "copy f copy");
    rig_says(r, "bf.loadchunk copy 2 x");
    assert_true(has_many_layers(r, "copy"));
    keep_reply(r, "dump f", &dump);
    keep_reply(r, "bf.scandump f 0", &header);
    r->level = SINCE_8;
    assert_string_equal(with_bytes(r, CALL_BF_LOADCHUNK, "1", &header),
                        "-ERR " FEW_LAYERS);
    assert_string_equal(with_bytes(r, CALL_RESTORE, "0", &dump),
                        "-ERR the value cannot be restored: " FEW_LAYERS);
    r->level = SINCE_9;
    assert_string_equal(with_bytes(r, CALL_RESTORE, "0", &dump), "+OK");
    assert_string_equal(rig_says(r, "bf.card new"), "33");
    assert_string_equal(with_bytes(r, CALL_BF_LOADCHUNK, "1", &header), "+OK");
    assert_true(has_many_layers(r, "new"));
    buf_release(&dump);
    buf_release(&header);
}

CALLER_TEST(documents_and_filters_are_restored)
{
    struct caller *c = *state;

    restores(c, "70", DOCUMENT("\10[ 1.50 ]"), "", "+OK");
    restores(c, "0", DOCUMENT("\3[1,"), "REPLACE", "JSON at offset 3");
    restores(c, "0", DOCUMENT("\0"), "REPLACE", "JSON at offset 0");
    assert_says(c, "PTTL k", "70");
    round_trip(c, "k");
    assert_says(c, "JSON.GET k", "'[1.50]'");
    caller_says(c, "BF.INSERT f CAPACITY 1 ITEMS a b c d");
    round_trip(c, "f");
    assert_says(c, "BF.MEXISTS k a d e", "[#1 #1 #0]");
    restores(c, "1", DOCUMENT("\2[]"), "REPLACE ABSTTL", "+OK");
    assert_says(c, "EXISTS k", "0");
}

CALLER_TEST(append_completes_a_document)
{
    struct caller *c = *state;

    restores(c, "0", DOCUMENT("\2[]"), "APPEND", "no such key");
    assert_says(c, "SET k [tr", "+OK");
    restores(c, "0", DOCUMENT("\2ue"), "APPEND", "invalid JSON");
    restores(c, "0", DOCUMENT("\3ue]"), "APPEND", "+OK");
    restores(c, "0", DOCUMENT("\1 "), "APPEND", "-WRONGTYPE");
    assert_says(c, "JSON.GET k", "'[true]'");
}

CALLER_TEST(every_type_is_restored_from_its_dump)
{
    static const char *const lines[] = {
        "SET a 1", "RPUSH b x y", "SADD c x", "ZADD d -inf x 0.1 y",
        "HSET e f v g w", "HPEXPIRE e 500 FIELDS 1 g", "XADD f 1 a b",
        "XADD f 2 c d", "XGROUP CREATE f g 0",
        "XREADGROUP GROUP g me STREAMS f >", "XDEL f 1"};
    struct caller *c = *state;

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_true(caller_says(c, "%s", lines[i])[0] != '-');
    for (char key[2] = "a"; key[0] < 'f'; key[0]++)
        round_trip(c, key);
    assert_says(c, "HPTTL k FIELDS 2 f g", "[-1 500]");
    round_trip(c, "f");
    assert_says(c, "XPENDING k g", "[2 '1-0' '2-0' [['me' '2']]]");
    assert_says(c, "DUMP none", "null");
}

/* Would break: a bad payload would damage the key that it was to replace. */
CALLER_TEST(a_refused_payload_changes_nothing)
{
    struct caller *c = *state;

    assert_says(c, "SET k old", "+OK");
    restores(c, "0", BYTES("\0\1v"), "ABSTTL", "-BUSYKEY");
    restores(c, "0", BYTES("\2\2\1a\1a"), "REPLACE", "occurs twice");
    restores(c, "0", BYTES("\3\2\1a\0011\1a\0012"), "REPLACE", "occurs twice");
    restores(c, "0", BYTES("\4\2\1f\0\1f\0"), "REPLACE", "occurs twice");
    restores(c, "0", BYTES("\3\1\1a\xfd"), "REPLACE", "not a number");
    restores(c, "0", BYTES("\1\0"), "REPLACE", "is empty");
    restores(c, "0", BYTES("\0\1vv"), "REPLACE", "more data");
    restores(c, "0", BYTES("\7\1\0"), "REPLACE", "module data");
    restores(c, "0", BYTES("\100"), "REPLACE", "value type 64 is unknown");
    restores(c, "0", BYTES("\1\1\1a"), "APPEND", "-WRONGTYPE");
    restores(c, "-1", BYTES("\0\1v"), "REPLACE", "Invalid TTL");
    assert_says(c, "GET k", "'old'");
}

CALLER_TEST(what_has_expired_is_not_restored)
{
    struct caller *c = *state;

    restores(c, "1", BYTES("\1\1\1a"), "ABSTTL", "+OK");
    restores(c, "0", BYTES("\26\1\1\1f\1v"), "ABSTTL", "+OK");
    assert_says(c, "EXISTS k", "0");
    restores(c, "70", BYTES("\26\2\1\1f\1v\0\1g\1w"), "REPLACE", "+OK");
    assert_says(c, "HKEYS k", "['g']");
    assert_says(c, "PTTL k", "70");
}

/* RESTORE ... APPEND loads a large key in several commands. Would break: a key
 * that is deleted in between comes back with only its last elements. */
CALLER_TEST(append_needs_the_key)
{
    struct caller *c = *state;

    restores(c, "0", BYTES("\1\1\1b"), "APPEND", "no such key");
    restores(c, "0", BYTES("\1\1\1a"), "REPLACE", "+OK");
    restores(c, "0", BYTES("\1\1\1b"), "APPEND", "+OK");
    assert_says(c, "LRANGE k 0 -1", "['a' 'b']");
}

CALLER_TEST(append_needs_a_hash_until_its_fields_have_expired)
{
    const struct slice hash = BYTES("\30\0\0\0\0\0\1\0\0\1\1\1f\1v");

    restores(*state, "0", hash, "APPEND", "no such key");
    restores(*state, "0", hash, "APPEND EMPTYAT 99999999999", "no such key");
    restores(*state, "0", hash, "APPEND EMPTYAT 0", "Invalid EMPTYAT");
    restores(*state, "0", hash, "EMPTYAT 1", "syntax error");
    restores(*state, "0", hash, "APPEND EMPTYAT 1", "+OK");
    assert_says(*state, "HKEYS k", "['f']");
}

/* Would break: a RESTORE of many elements is applied in one go, and blocks the
 * event loop until the leader is replaced. */
CALLER_TEST(many_elements_need_the_coordinator)
{
    enum { MEMBERS = CALL_RESTORE_STEP_ITEMS / 2 };
    struct buf body = {0};

    for (unsigned n = MEMBERS; n <= MEMBERS + 1; n++) {
        buf_clear(&body);
        buf_u8(&body, 3);
        rdb_write_length(&body, n);
        for (unsigned i = 0; i < n; i++)
            buf_append(&body, "\0\xfe", 2);
        restores(*state, "1", buf_slice(&body), "ABSTTL",
                 n == MEMBERS ? "+OK" : "CROSS_GROUP");
    }
    buf_release(&body);
}

/* RESTORE's work limit counts uncompressed bytes. Each element here expands
 * 88-fold, and together they exceed the limit. */
CALLER_TEST(compression_cannot_make_unbounded_work)
{
    enum { ELEMENTS = 5, COPIES = 60000 };
    struct buf body = {0};

    buf_append(&body, "\1\5", 2);
    for (unsigned i = 0; i < ELEMENTS; i++) {
        buf_u8(&body, 0xc3);
        rdb_write_length(&body, 2 + 3 * COPIES);
        rdb_write_length(&body, 1 + 264 * COPIES);
        buf_append(&body, "\0x", 2);
        for (unsigned k = 0; k < COPIES; k++)
            buf_append(&body, "\xe0\xff\0", 3);
    }
    restores(*state, "1", buf_slice(&body), "ABSTTL", "CROSS_GROUP");
    buf_release(&body);
}
