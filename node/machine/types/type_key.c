/* type_key.c - commands for keys of any type, such as DEL, EXPIRE and
 * RENAME. */
#include "node/machine/types/type_key.h"

#include "node/machine/calls/args.h"
#include "node/machine/calls/functions.h"
#include "node/machine/collection/collection.h"
#include "node/machine/collection/paged.h"
#include "node/machine/types/bloom/bloom_value.h"
#include "node/machine/types/string/string_value.h"
#include "proto/old_levels.h"

void call_key_del(struct call *c)
{
    struct held h;
    int64_t n = 0;

    for (uint32_t i = 1; i < c->n; i++)
        if (call_read_record(c, c->words[i], 0, &h)) {
            call_remove(c, c->words[i]);
            call_key_event(c, c->words[i], KEY_EVENT_DEL);
            n++;
        }
    answer_integer(c->out, n);
}

void call_key_exists(struct call *c)
{
    struct held h;
    int64_t n = 0;

    for (uint32_t i = 1; i < c->n; i++)
        n += call_read_record(c, c->words[i], 0, &h);
    answer_integer(c->out, n);
}

void call_key_type(struct call *c)
{
    struct held h;
    bool there = call_read_record(c, c->words[1], 0, &h);
    const uint8_t type = layout_public_type(h.type);

    answer_text(c->out, ANSWER_STATUS,
                slice_str(there ? args_type(type) : "none"));
}

/* ---- deadlines ---- */

uint64_t key_deadline_of(const struct call *c, const struct operation *o)
{
    if (o->flags & OPERATION_TTL)
        return c->clock_ms + o->expire;
    return o->flags & OPERATION_DEADLINE ? o->expire : 0;
}

/* Returns true if deadline `a` is later than `b`. 0 (none) is infinitely
 * late. */
static bool is_later(uint64_t a, uint64_t b)
{
    return b && (!a || a > b);
}

bool key_may_expire(uint32_t flags, uint64_t was, uint64_t deadline)
{
    return !(flags & (was ? OPERATION_EXPIRE_NX : OPERATION_EXPIRE_XX) ||
             (flags & OPERATION_EXPIRE_GT && !is_later(deadline, was)) ||
             (flags & OPERATION_EXPIRE_LT && !is_later(was, deadline)));
}

bool key_give_deadline(struct call *c, const struct operation *o,
                       const struct held *h)
{
    uint64_t was = h->deadline, deadline = key_deadline_of(c, o);

    if (!key_may_expire(o->flags, was, deadline))
        return false;
    if (deadline && deadline <= c->clock_ms) {
        call_remove(c, o->key);
        call_key_event(c, o->key, KEY_EVENT_DEL);
    } else if (deadline || was) {
        call_expire(c, o->key, deadline);
        call_key_event(c, o->key,
                       deadline ? KEY_EVENT_EXPIRE : KEY_EVENT_PERSIST);
    }
    return true;
}

void call_key_expire(struct call *c)
{
    const struct call_words w = call_words_of(c);
    struct args_error room;
    struct operation o;
    struct held h;

    if (!call_fails(c, args_expire(&w, &o, &room)))
        answer_integer(c->out, call_read_record(c, o.key, 0, &h) &&
                                   key_give_deadline(c, &o, &h));
}

void call_key_ttl(struct call *c)
{
    struct held h;

    answer_integer(c->out,
                   call_read_record(c, c->words[1], 0, &h)
                       ? args_time_left(c->kind, h.deadline, c->clock_ms)
                       : -2);
}

/* ---- two keys ---- */

void call_key_rename(struct call *c)
{
    struct slice from = c->words[1], to = c->words[2];
    bool only_new = c->kind->number == CALL_RENAMENX;
    struct held source, target;
    bool moves;

    call_read_record(c, from, HELD_WHOLE, &source);
    call_read_record(c, to, HELD_WHOLE, &target);
    if (!source.present) {
        call_error(c, ARGS_NO_SUCH_KEY);
        return;
    }
    moves = !slice_equal(from, to) && !(only_new && target.present);
    if (moves) {
        call_rename(c, from, to);
        call_key_event(c, from, KEY_EVENT_RENAME_FROM);
        call_key_event(c, to, KEY_EVENT_RENAME_TO);
    }
    if (only_new)
        answer_integer(c->out, moves);
    else
        answer_ok(c->out);
}

void key_write_with_tree(struct call *c, struct slice key, const struct held *h,
                         uint64_t tree)
{
    uint8_t *body = call_alloc(c, h->body.size);
    struct held to = *h;

    if (!body)
        return;
    to.body = slice_of(memcpy(body, h->body.data, h->body.size), h->body.size);
    put_u64(h->flags & LAYOUT_FIELD_DEADLINES ? body + LAYOUT_FIELDS_BYTES
                                              : body,
            tree);
    call_write(c, key, &to);
}

static void copy_tree(struct call *c, const struct held *source)
{
    struct layout_collection head;
    uint64_t tree = 0;

    if (c->host->clone_tree && !call_over(c) &&
        !layout_collection_parse(source->flags, source->body, &head) &&
        head.tree)
        call_stop(c, c->host->clone_tree(c, &head, &tree));
    if (tree)
        key_write_with_tree(c, c->words[2], source, tree);
    else if (source->type == LAYOUT_TYPE_PAGED)
        string_copy_pages(c, c->words[1], c->words[2]);
    else
        collection_copy(c, c->words[1], c->words[2]);
    /* The transaction coordinator copies a collection of any size. */
    if (c->stop == STATUS_TOO_LARGE && c->host->applies &&
        call_allows(c, LEVEL_OF_PAGE_TRANSFER))
        c->stop = STATUS_CROSS_GROUP;
}

/* COPY. This code does not know its database number and rejects any DB option:
 * see copy_database.h. */
void call_key_copy(struct call *c)
{
    const struct call_words w = call_words_of(c);
    struct slice from = c->words[1], to = c->words[2];
    struct held source, target;
    int64_t database = -1;
    bool replace, copies;

    if (call_fails(c, args_copy(&w, &replace, &database)) ||
        call_fails(c, database >= 0           ? ARGS_OTHER_DATABASE
                      : slice_equal(from, to) ? ARGS_SAME_KEYS
                                              : NULL))
        return;
    call_read(c, to, 0, &target);
    call_read_record(c, from, HELD_WHOLE, &source);
    copies = source.present && (replace || !target.present);
    if (copies && source.type == LAYOUT_TYPE_BYTES)
        call_write(c, to, &source);
    else if (copies && source.type == LAYOUT_TYPE_PAGED &&
             !(source.flags & SPARSE_RECORD_FLAG))
        string_copy_pages(c, from, to);
    else if (copies)
        copy_tree(c, &source);
    if (copies)
        call_key_event(c, to, KEY_EVENT_COPY_TO);
    answer_integer(c->out, copies);
}

/* ---- OBJECT: the encoding that Redis would use by default ---- */

enum {
    EMBEDDED_MAX = 44, /* longest "embstr" string */
    LISTPACK_ENTRIES = 128,
    HASH_LISTPACK_ENTRIES = 512,
    LISTPACK_BYTES = 64,
    INTSET_ENTRIES = 512,
};

struct encoding_check {
    bool integers; /* test for integers instead of short elements */
    bool small;    /* all elements so far passed the test */
};

static bool check_element(void *arg, const struct element *e)
{
    struct encoding_check *x = arg;
    int64_t unused;

    x->small = x->integers
                   ? call_word_integer(e->name, &unused)
                   : MAX_OF(e->name.size, e->value.size) <= LISTPACK_BYTES;
    return x->small;
}

static bool is_small(struct call *c, enum layout_type type, uint64_t most)
{
    struct collection *k = collection_open(c, c->words[2], type);
    struct encoding_check x = {.integers = type == LAYOUT_TYPE_SET};

    if (k && collection_count(k) <= most)
        collection_walk(k, 0, most, false, check_element, &x);
    return x.small;
}

static const char *encoding_of(struct call *c, const struct held *h)
{
    enum layout_type type = h->type;
    int64_t unused;

    if (type == LAYOUT_TYPE_BYTES && h->size <= EMBEDDED_MAX)
        return call_word_integer(h->body, &unused) ? "int" : "embstr";
    if (type == LAYOUT_TYPE_HASH && !(h->flags & LAYOUT_FIELD_DEADLINES) &&
        is_small(c, type, HASH_LISTPACK_ENTRIES))
        return "listpack";
    if (type == LAYOUT_TYPE_SET && is_small(c, type, INTSET_ENTRIES))
        return "intset";
    if (type == LAYOUT_TYPE_ZSET && is_small(c, type, LISTPACK_ENTRIES))
        return "listpack";
    return value_types[type].encoding;
}

enum sub { ENCODING, FREQ, IDLETIME, REFCOUNT, HELP, SEED, SUBS };

static const struct {
    const char *name, *small;
} subs[SUBS] = {
    [ENCODING] = {"ENCODING", "encoding"}, [FREQ] = {"FREQ", "freq"},
    [IDLETIME] = {"IDLETIME", "idletime"},
    [REFCOUNT] = {"REFCOUNT", "refcount"}, [HELP] = {"HELP", "help"},
    [SEED] = {"SEED", "seed"},
};

/* OBJECT HELP. It omits our newer subcommand SEED, because replicas of every
 * release must give the same reply. */
static void help(struct buf *out)
{
    answer_begin(out, ANSWER_ARRAY, SEED + 1);
    answer_text(out, ANSWER_STATUS,
                slice_str("OBJECT <subcommand> <key>. Subcommands are:"));
    for (unsigned i = 0; i < SEED; i++)
        answer_text(out, ANSWER_STATUS, slice_str(subs[i].name));
}

static void answer_property(struct call *c, enum sub sub)
{
    struct held h;

    if (!call_read(c, c->words[2], EMBEDDED_MAX, &h))
        answer_null(c->out);
    else if (sub == ENCODING)
        answer_bytes(c->out, slice_str(encoding_of(c, &h)));
    else if (sub == REFCOUNT)
        answer_integer(c->out, 1);
    else
        call_fails(c, sub == FREQ ? ARGS_NO_FREQUENCY : ARGS_NO_IDLE_TIME);
}

/* OBJECT SEED. Replies with the seed by which a large hash or set orders its
 * elements (paged.h), so that a loader can send them in that order. For a Bloom
 * filter, replies with its identity. */
static void answer_seed(struct call *c)
{
    struct layout_collection head;
    struct paged_roots roots;
    struct bloom_value filter;
    struct held h;

    if (call_read(c, c->words[2], 0, &h) &&
        (h.type == LAYOUT_TYPE_HASH || h.type == LAYOUT_TYPE_SET) &&
        h.flags & LAYOUT_TREE &&
        collection_roots(h.flags, h.body, &head, &roots))
        answer_integer(c->out, (int64_t)roots.seed);
    else if (h.type == LAYOUT_TYPE_BLOOM &&
             bloom_value_open(c, c->words[2], &filter))
        answer_integer(c->out, (int64_t)filter.identity);
    else
        answer_null(c->out);
}

void call_key_object(struct call *c)
{
    struct slice name = c->words[1];
    enum sub sub = ENCODING;

    while (sub < SUBS && !call_is(c, 1, subs[sub].name))
        sub++;
    if (sub == SUBS || (sub == SEED && !call_allows(c, SINCE_7)))
        call_error(c, "ERR unknown subcommand '%.*s'. Try OBJECT HELP.",
                   (int)MIN_OF(name.size, (size_t)64), (const char *)name.data);
    else if (c->n != (sub == HELP ? 2 : 3))
        call_error(c, "ERR wrong number of arguments for 'object|%s' command",
                   subs[sub].small);
    else if (sub == HELP)
        help(c->out);
    else if (sub == SEED)
        answer_seed(c);
    else
        answer_property(c, sub);
}
