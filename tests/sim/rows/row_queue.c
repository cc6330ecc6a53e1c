/* row_queue.c - a list as a queue: each element is popped once, in order. See
 * rows.h.
 *
 * The first client pushes consecutive numbers, and the others pop them.
 *
 * In the workload `blocking`, the list is mostly empty, and a client that finds
 * it empty waits to be woken (sleeper.h). Two clients must not be woken for
 * elements that one of them will take. Once faults have ended, no client may
 * sleep while the list has an element, and every canceled wait must end.
 *
 * In the workload `jobs`, scripts pop (cluster_scripts.c) and push the number
 * to an undeclared list, in a group that depends on the number. So no element
 * may be missing, even if the reply to its pop was lost. */
#include "tests/sim/rows/rows.h"

#include <inttypes.h>

#include "proto/call/eval.h"
#include "tests/sim/clients/sleeper.h"
#include "tests/sim/rows/model.h"
#include "tests/sim/rows/stored_calls.h"

enum { BATCH_MAX = 30, DIGITS = 20, AHEAD_MAX = 400 };
enum { POPPERS = ASKERS_OF_ROW_MAX - 1 };
enum { BLOCKING_BATCH_MAX = 3, POLL_MS = 40, PUSH_MS = 500 };
enum fate { ASKED, PUSHED, POPPED };

struct queue_row {
    const char *name;      /* name of the workload and of its key */
    struct buf fates;      /* enum fate of each number, at number - 1 */
    uint64_t popped;       /* highest number that a pop has returned */
    uint64_t popped_by;    /* the version of that pop */
    /* No number above `popped` was pushed before this time. */
    uint64_t filled_at;
    /* Since when an element has been available to the blocked client, or 0. */
    uint64_t overdue_since;
    struct sleeper sleepers[POPPERS];
    /* Elements that pops with lost replies may have taken. */
    uint64_t doubtful;
    struct {
        /* For a pop, `popped` when it was sent; for a push, the index of its
         * first element. */
        uint64_t floor;
        unsigned n;
    } of[ASKERS_OF_ROW_MAX];
    struct arg_list words;  /* scratch space, like `value` */
    struct buf value;
};

static void init(struct rows *r UNUSED, void *row)
{
    ((struct queue_row *)row)->name = "queue";
}

static struct slice key_of(const struct rows *r, const struct queue_row *s)
{
    return rows_key(r, 1, "%s", s->name);
}

/* Sends a push of `n` elements for client 0, and a pop for the others. */
static void ask(struct asker *x, unsigned n)
{
    struct queue_row *s = x->row;
    struct call_words w;
    struct operation o;

    s->of[x->number].n = n;
    s->of[x->number].floor = x->number ? s->popped : s->fates.size;
    arg_list_begin(&s->words, x->number ? "lpop" : "rpush", key_of(x->of, s));
    if (x->number)
        arg_list_add(&s->words, "%u", n);
    for (unsigned i = 0; !x->number && i < n; i++) {
        buf_u8(&s->fates, ASKED);
        arg_list_add(&s->words, "%0*zu", DIGITS, s->fates.size);
    }
    w = arg_list_end(&s->words);
    buf_clear(&s->value);
    call_encode(&w, 0, &s->value, &o);
    /* A push through the coordinator must wake blocked clients too. */
    if (x->of->c->o.across && !x->number && !asker_below(x, 3))
        o.flags = OPERATION_ANY_GROUP;
    asker_ask(x, 1, &o);
}

static void next(struct asker *x)
{
    struct queue_row *s = x->row;
    /* Pops are smaller than pushes, so the list grows into a tree. It drains
     * while the pusher pauses. */
    unsigned n = 1 + (unsigned)asker_below(x, x->number ? 8 : BATCH_MAX);

    if (!x->number && s->fates.size > s->popped + AHEAD_MAX) {
        x->rest = 1 + asker_below(x, 5000);
        s->of[0].n = 0;
        if (asker_below(x, 4))
            return;
    }
    ask(x, n);
}

/* Reads a reply's next number, which must exceed `last` and be unpopped. */
static uint64_t take(struct rows *r, struct queue_row *s, struct reader *in,
                     uint64_t last)
{
    struct answer_item item;
    uint64_t n;

    if (answer_read(in, &item) != STATUS_OK || item.kind != ANSWER_BYTES)
        cluster_fail(r->c, "queue: %s", "an answer that has no element");
    n = (uint64_t)rows_number(r, item.bytes);
    if (n <= last || n > s->fates.size || s->fates.data[n - 1] == POPPED)
        cluster_fail(r->c, "%s: %" PRIu64 " behind %" PRIu64 ": out of its "
                     "order, or once more", s->name, n, last);
    return n;
}

static uint32_t count_of(struct rows *r, struct reader *in)
{
    struct answer_item item;

    if (answer_read(in, &item) != STATUS_OK ||
        (item.kind != ANSWER_ARRAY && item.kind != ANSWER_NO_ARRAY))
        cluster_fail(r->c, "queue: %s", "an answer that is no array");
    return item.kind == ANSWER_ARRAY ? item.n : 0;
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct queue_row *s = x->row;
    uint64_t last = s->of[x->number].floor;
    struct reader in = reader_of(r->value);

    if (r->status == STATUS_EXPIRED || r->status == STATUS_WRONG_VERSION) {
        s->doubtful += x->number ? s->of[x->number].n : 0;
        return;
    }
    if (r->status != STATUS_OK)
        rows_fail(x, "told %s", status_name(r->status));
    for (unsigned i = 0; !x->number && i < s->of[0].n; i++)
        if (s->fates.data[last + i] == ASKED)
            s->fates.data[last + i] = PUSHED;
    for (uint32_t n = x->number ? count_of(x->of, &in) : 0; n; n--) {
        last = take(x->of, s, &in, last);
        s->fates.data[last - 1] = POPPED;
        s->popped = MAX_OF(s->popped, last);
        s->popped_by = MAX_OF(s->popped_by, r->version);
    }
}

/* Returns a reader of the stored list. The caller must call stored_calls_end()
 * on `on`. */
static struct reader stored_list(struct rows *r, struct queue_row *s,
                                 struct slice key, struct stored_calls *on)
{
    struct call_words w;

    arg_list_begin(&s->words, "lrange", key);
    arg_list_add(&s->words, "%d", 0);
    arg_list_add(&s->words, "%d", -1);
    w = arg_list_end(&s->words);
    stored_calls_begin(on, r, 0, key);
    return reader_of(stored_calls_run(on, &w));
}

static void quiet(struct rows *r, void *row)
{
    struct queue_row *s = row;
    uint64_t last = s->popped, missing = 0;
    struct stored_calls on;
    struct reader in = stored_list(r, s, key_of(r, s), &on);

    for (size_t i = 0; i < s->fates.size; i++)
        missing += s->fates.data[i] == PUSHED;
    for (uint32_t n = count_of(r, &in); n; n--) {
        last = take(r, s, &in, last);
        missing -= s->fates.data[last - 1] == PUSHED;
    }
    stored_calls_end(&on);
    if (missing > s->doubtful)
        cluster_fail(r->c, "%s: %" PRIu64 " elements are missing, %" PRIu64
                     " may have been popped for nobody", s->name, missing,
                     s->doubtful);
}

static void release(void *row)
{
    struct queue_row *s = row;

    buf_release(&s->fates);
    arg_list_release(&s->words);
    buf_release(&s->value);
}

const struct row_kind row_queue = {
    .asker = {next, on_reply}, .bytes = sizeof(struct queue_row), .init = init,
    .quiet = quiet, .release = release,
};

/* ---- jobs ---- */

static void jobs_init(struct rows *r UNUSED, void *row)
{
    ((struct queue_row *)row)->name = "jobs";
}

static struct slice done_key(const struct rows *r, uint64_t number)
{
    return rows_key(r, 1 + (uint32_t)(number % r->groups), "done");
}

static void jobs_next(struct asker *x)
{
    struct queue_row *s = x->row;
    struct slice words[3 + CLUSTER_FIRST_GROUPS_MAX] = {
        slice_str("j"), slice_str("1"), key_of(x->of, s)};
    unsigned groups = x->of->groups;
    struct operation o;

    if (!x->number) {
        if (s->fates.size < s->popped + AHEAD_MAX)
            ask(x, 1 + (unsigned)asker_below(x, 2));
        return;
    }
    for (unsigned i = 0; i < groups; i++)
        words[3 + i] = done_key(x->of, i);
    s->of[x->number].floor = s->popped;
    buf_clear(&s->value);
    if (eval_encode(words, 3 + groups, false, &s->value, &o))
        rows_fail(x, "its script is refused");
    asker_ask(x, 1, &o);
}

/* Checks a list of finished jobs, and sets seen[n - 1] for each job n in it. */
static void note_done(struct rows *r, struct queue_row *s, unsigned list,
                      uint8_t *seen)
{
    struct stored_calls on;
    struct reader in = stored_list(r, s, done_key(r, list), &on);
    struct answer_item item;
    uint64_t last = 0;

    for (count_of(r, &in); answer_read(&in, &item) == STATUS_OK;) {
        uint64_t n = (uint64_t)rows_number(r, item.bytes);
        if (n <= last || n > s->fates.size || n % r->groups != list)
            cluster_fail(r->c, "jobs: %" PRIu64 " was done after %" PRIu64, n,
                         last);
        seen[n - 1] = true;
        last = n;
    }
    stored_calls_end(&on);
}

/* Checks that every popped job is finished, and all others are still queued. */
static void jobs_quiet(struct rows *r, void *row)
{
    struct queue_row *s = row;
    uint8_t *seen = xcalloc(s->fates.size + 1, 1);

    for (unsigned i = 0; i < r->groups; i++)
        note_done(r, s, i, seen);
    for (size_t i = 0; i < s->fates.size; i++) {
        if (s->fates.data[i] == POPPED && !seen[i])
            cluster_fail(r->c, "jobs: %zu was popped, but not done", i + 1);
        if (seen[i])
            s->fates.data[i] = POPPED;
    }
    free(seen);
    s->doubtful = 0;
    quiet(r, row);
}

const struct row_kind row_jobs = {
    .asker = {jobs_next, on_reply, .crosses = true},
    .bytes = sizeof(struct queue_row), .init = jobs_init, .quiet = jobs_quiet,
    .release = release,
};

/* ---- blocking ---- */

static void blocking_init(struct rows *r, void *row)
{
    struct queue_row *s = row;

    s->name = "blocking";
    for (unsigned i = 0; i < POPPERS; i++)
        sleeper_init(&s->sleepers[i], r, i);
}

/* Records how long an element has waited for the blocked client `z`. A trial
 * that bounds latency has only one such client, so every element should wake
 * it. */
static void note_sleep(struct asker *x, const struct sleeper *z)
{
    struct queue_row *s = x->row;
    bool overdue = z->state != SLEEPER_AWAKE && s->fates.size > s->popped &&
                   s->fates.data[s->popped] == PUSHED;

    if (!s->overdue_since)
        s->overdue_since = x->of->c->now;
    if (overdue || z->state == SLEEPER_WOKEN)
        waits_note(&x->of->waits, x->of->c, WAIT_POP, z->place,
                   s->overdue_since);
    if (!overdue || z->state == SLEEPER_WOKEN)
        s->overdue_since = 0;
    x->rest = WAITS_RETRY_MS;
}

static void blocking_next(struct asker *x)
{
    struct queue_row *s = x->row;
    unsigned n = 1 + (unsigned)asker_below(x, BLOCKING_BATCH_MAX);
    struct sleeper *z = x->number ? &s->sleepers[x->number - 1] : NULL;

    if (!z) {
        if (s->fates.size == s->popped)
            s->filled_at = x->of->c->now;
        if (s->fates.size < s->popped + AHEAD_MAX)
            ask(x, n);
        return;
    }
    x->rest = 1 + asker_below(x, POLL_MS);
    if (waits_are_bounded(&x->of->waits))
        note_sleep(x, z);
    if (z->state == SLEEPER_AWAKE)
        ask(x, n);
    else if (z->state == SLEEPER_WOKEN)
        ask(x, z->await.takes);
    else
        sleeper_ask(z);
}

static void blocking_on_reply(struct asker *x, const struct reply *r)
{
    struct queue_row *s = x->row;
    struct reader in = reader_of(r->value);
    struct sleeper *z;

    on_reply(x, r);
    x->rest = 1 + asker_below(x, x->number ? POLL_MS : PUSH_MS);
    if (!x->number)
        return;
    z = &s->sleepers[x->number - 1];
    if (r->status == STATUS_OK && !count_of(x->of, &in))
        sleeper_found_nothing(z, key_of(x->of, s), s->of[x->number].n,
                              r->clock);
    else
        sleeper_cancel(z);
}

/* Returns true if two blocked clients were woken, although all elements were
 * still reserved for the first. */
static bool one_too_many(const struct rows *r, const struct queue_row *s,
                         const struct sleeper *a, const struct sleeper *b)
{
    return sleepers_woken_together(a, b) && a->version > s->popped_by &&
           r->c->now < s->filled_at + AWAIT_CLAIM_MS / 2 &&
           s->fates.size - s->popped <= MIN_OF(a->await.takes, b->await.takes);
}

static bool blocking_replied(struct rows *r, void *row,
                             struct sim_node *n UNUSED, const struct effect *e)
{
    struct queue_row *s = row;

    for (unsigned i = 0; i < POPPERS; i++) {
        const struct sleeper *other = &s->sleepers[(i + 1) % POPPERS];
        if (!sleeper_replied(&s->sleepers[i], e))
            continue;
        if (one_too_many(r, s, &s->sleepers[i], other))
            cluster_fail(r->c, "blocking: two are woken for %" PRIu64
                         " elements, which either would take",
                         s->fates.size - s->popped);
        return true;
    }
    return false;
}

static void blocking_died(struct rows *r UNUSED, void *row, struct sim_node *n)
{
    struct queue_row *s = row;

    for (unsigned i = 0; i < POPPERS; i++)
        sleeper_died(&s->sleepers[i], n);
}

/* Returns NULL once no client is blocked. Pops have stopped, so reservations
 * for woken clients expire, and a remaining element must wake every client in
 * turn. */
static const char *blocking_waits(struct rows *r, void *row)
{
    struct queue_row *s = row;
    struct layout_value list;

    for (unsigned i = 0; i < POPPERS; i++) {
        if (s->sleepers[i].state != SLEEPER_ASKED)
            continue;
        if (rows_stored(r, key_of(r, s), &list))
            return "that nobody sleeps beside an element";
        sleeper_cancel(&s->sleepers[i]);
        return "the end of a wait that is called off";
    }
    return NULL;
}

const struct row_kind row_blocking = {
    .asker = {blocking_next, blocking_on_reply},
    .bytes = sizeof(struct queue_row),
    .init = blocking_init,
    .quiet = quiet,
    .release = release,
    .replied = blocking_replied,
    .died = blocking_died,
    .waits = blocking_waits,
};
