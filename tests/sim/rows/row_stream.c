/* row_stream.c - a stream's consumer group: no entry is lost, and none is
 * delivered to two consumers without a claim. See rows.h.
 *
 * The first client adds entries with the ids 1, 2, ... The others are
 * consumers: they read new entries and their history, claim and acknowledge.
 * Replies may arrive out of order, so the checks assume that a command may take
 * effect as soon as it is sent. */
#include "tests/sim/rows/rows.h"

#include <inttypes.h>

#include "tests/sim/rows/model.h"
#include "tests/sim/rows/stored_calls.h"

enum { AHEAD_MAX = 150, BATCH_MAX = 8 };
enum step { CREATE, ADD, READ, HISTORY /* reread */, CLAIM, ACK };

/* What is known about a stream entry. The masks have one bit per consumer. */
struct entry {
    bool added;
    uint8_t read;    /* consumers that received it as a new entry */
    uint8_t heard;   /* consumers that received it in any way */
    bool ack_asked, acked;
    uint8_t pending; /* scratch space for quiet() */
};

struct stream_row {
    bool created;
    struct buf entries; /* struct entry, indexed by id - 1 */
    uint64_t highest;   /* highest id delivered */
    uint8_t doubtful;   /* consumers that lost a reply to a read or claim */
    struct {
        enum step step;
        /* The entry to ADD or ACK; for READ, `highest` when it was sent. */
        uint64_t id;
    } of[ASKERS_OF_ROW_MAX];
    struct arg_list words;
};

static void init(struct rows *r UNUSED, void *row UNUSED)
{
}

static const char *key_of(const struct rows *r)
{
    return (const char *)rows_key(r, 1, "stream").data;
}

static uint64_t count_of(const struct stream_row *s)
{
    return s->entries.size / sizeof(struct entry);
}

static struct entry *entry_of(struct rows *r, struct stream_row *s, uint64_t id)
{
    if (!id || id > count_of(s))
        cluster_fail(r->c, "stream: entry %" PRIu64 " was never added", id);
    return (struct entry *)(void *)s->entries.data + id - 1;
}

/* The oldest entry that the consumer has yet to acknowledge; 0: none. */
static uint64_t unfinished(struct asker *x)
{
    struct stream_row *s = x->row;

    for (uint64_t id = 1; id <= s->highest; id++) {
        const struct entry *e = entry_of(x->of, s, id);
        if (e->heard & 1u << x->number && !e->acked)
            return id;
    }
    return 0;
}

static void produce(struct asker *x)
{
    struct stream_row *s = x->row;

    s->of[0].step = s->created ? ADD : CREATE;
    if (!s->created) {
        asker_call(x, 1, 0, "xgroup create %s g 0 mkstream", key_of(x->of));
    } else if (count_of(s) < s->highest + AHEAD_MAX) {
        buf_append(&s->entries, &(struct entry){0}, sizeof(struct entry));
        s->of[0].id = count_of(s);
        asker_call(x, 1, 0, "xadd %s %" PRIu64 " f %0100d", key_of(x->of),
                   count_of(s), 0);
    }
}

static void consume(struct asker *x)
{
    struct stream_row *s = x->row;
    unsigned n = 1 + (unsigned)asker_below(x, BATCH_MAX);
    uint64_t how = asker_below(x, 8), id = how < 4 ? unfinished(x) : 0;
    enum step step = id ? ACK : how == 4 ? CLAIM : how == 5 ? HISTORY : READ;
    const char *key = key_of(x->of);

    s->of[x->number].step = step;
    s->of[x->number].id = id ? id : s->highest;
    if (step == ACK) {
        entry_of(x->of, s, id)->ack_asked = true;
        asker_call(x, 1, 0, "xack %s g %" PRIu64, key, id);
    } else if (step == CLAIM) {
        asker_call(x, 1, 0, "xautoclaim %s g %u 0 - count %u", key, x->number,
                   n);
    } else {
        /* Some reads go through the coordinator, which replays them in the
         * stream's group. */
        asker_call(x, 1, x->of->c->o.across && n == 1 ? OPERATION_ANY_GROUP : 0,
                   "xreadgroup group g %u count %u streams %s %s", x->number, n,
                   key, step == READ ? ">" : "0");
    }
}

static void next(struct asker *x)
{
    struct stream_row *s = x->row;

    if (!x->number)
        produce(x);
    else if (s->created)
        consume(x);
}

static struct answer_item item_of(struct rows *r, struct reader *in)
{
    struct answer_item item;

    if (answer_read(in, &item) != STATUS_OK || item.kind == ANSWER_ERROR)
        cluster_fail(r->c, "stream: %s", "an error, or an answer that is cut");
    return item;
}

/* The id of the next entry or pending entry in a list of them. */
static uint64_t id_of(struct rows *r, struct reader *in)
{
    struct reader one = *in;
    struct slice id;

    if (answer_skip(in) != STATUS_OK || !item_of(r, &one).n)
        cluster_fail(r->c, "stream: %s", "an entry that is no array");
    id = item_of(r, &one).bytes;
    /* Strip the suffix "-0". */
    return (uint64_t)rows_number(r, slice_of(id.data, id.size - 2));
}

static void delivered(struct asker *x, uint64_t id, uint64_t previous)
{
    struct stream_row *s = x->row;
    struct entry *e = entry_of(x->of, s, id);
    enum step step = s->of[x->number].step;
    uint8_t own = (uint8_t)(1u << x->number);

    if (id <= previous || (step == READ && e->read))
        rows_fail(x, "entry %" PRIu64 " is new once more, or too late", id);
    if (step == HISTORY && !((e->heard | s->doubtful) & own))
        rows_fail(x, "has entry %" PRIu64 " without a read or a claim", id);
    e->read |= step == READ ? own : 0;
    e->heard |= own;
    s->highest = MAX_OF(s->highest, id);
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct stream_row *s = x->row;
    enum step step = s->of[x->number].step;
    uint64_t id = s->of[x->number].id;
    struct reader in = reader_of(r->value);

    if (r->status == STATUS_EXPIRED && (step == READ || step == CLAIM))
        s->doubtful |= (uint8_t)(1u << x->number);
    if (r->status == STATUS_EXPIRED || r->status == STATUS_WRONG_VERSION)
        return;
    if (r->status != STATUS_OK)
        rows_fail(x, "told %s", status_name(r->status));
    /* A retried CREATE may get BUSYGROUP, which also means that the group
     * exists. */
    s->created = true;
    if (step == CREATE || item_of(x->of, &in).kind == ANSWER_NO_ARRAY)
        return;
    if (step == ADD) {
        entry_of(x->of, s, id)->added = true;
    } else if (step == ACK) {
        entry_of(x->of, s, id)->acked = true;
    } else {
        item_of(x->of, &in); /* skip the key or XAUTOCLAIM's cursor */
        id = step == READ ? id : 0;
        for (uint32_t n = item_of(x->of, &in).n; n; n--) {
            uint64_t previous = id;
            delivered(x, id = id_of(x->of, &in), previous);
        }
    }
}

/* Runs `command` on the stored stream, skips `skip` items of the reply, and
 * sets `bit` in `pending` of each entry listed. */
static void mark(struct rows *r, struct stream_row *s, const char *command,
                 const char *const *words, unsigned skip, unsigned bit)
{
    struct stored_calls on;
    struct call_words w;
    struct reader in;

    arg_list_begin(&s->words, command, slice_str(skip ? "group" : key_of(r)));
    for (; *words; words++)
        arg_list_add(&s->words, "%s", *words);
    w = arg_list_end(&s->words);
    stored_calls_begin(&on, r, 0, slice_str(key_of(r)));
    in = reader_of(stored_calls_run(&on, &w));
    while (reader_left(&in) && skip--)
        item_of(r, &in);
    for (uint32_t n = reader_left(&in) ? item_of(r, &in).n : 0; n; n--)
        entry_of(r, s, id_of(r, &in))->pending |= (uint8_t)(1u << bit);
    stored_calls_end(&on);
}

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Checks that each entry is unread, pending for one consumer that received it,
 * or acknowledged. In `pending`, bit 0 means unread, and bit n means pending
 * for consumer n. */
static void quiet(struct rows *r, void *row)
{
    struct stream_row *s = row;

    if (!s->created)
        return;
    mark(r, s, "xreadgroup", WORDS("g", "0", "streams", key_of(r), ">"), 2, 0);
    mark(r, s, "xpending", WORDS("g", "-", "+", "1000000", "1"), 0, 1);
    mark(r, s, "xpending", WORDS("g", "-", "+", "1000000", "2"), 0, 2);
    for (uint64_t id = 1; id <= count_of(s); id++) {
        struct entry *e = entry_of(r, s, id);
        unsigned may = e->acked ? 0 : e->heard | s->doubtful | !e->heard;
        if (!e->pending && (e->added || e->heard) && !e->ack_asked)
            cluster_fail(r->c, "stream: entry %" PRIu64 " is lost", id);
        if (e->pending & ~may || e->pending & (e->pending - 1))
            cluster_fail(r->c, "stream: entry %" PRIu64 " is held by the set "
                         "%u; one of %u may", id, e->pending, may);
        e->pending = 0;
    }
}

static void release(void *row)
{
    struct stream_row *s = row;

    buf_release(&s->entries);
    arg_list_release(&s->words);
}

const struct row_kind row_stream = {
    .asker = {next, on_reply, .crosses = true},
    .bytes = sizeof(struct stream_row),
    .init = init,
    .quiet = quiet,
    .release = release,
};
