/* type_hash_expiry.c - the calls about deadlines of a hash's fields, as Valkey
 * 9.1 has them: HEXPIRE and HTTL in their four forms, HPERSIST, HSETEX, HGETEX,
 * HGETDEL; and the internal HSWEEP. */
#include "node/machine/calls/args.h"
#include "node/machine/calls/functions.h"
#include "node/machine/collection/collection.h"
#include "node/machine/types/type_key.h"

#define WRONG_COUNT                                                            \
    "ERR numfields should be greater than 0 and match the provided number of " \
    "fields"

/* The per-field result codes in replies. */
enum { NO_FIELD = -2, NO_DEADLINE = -1, NOT_SET = 0, SET = 1, REMOVED = 2 };

static struct collection *open_hash(struct call *c)
{
    return collection_open(c, c->words[1], LAYOUT_TYPE_HASH);
}

/* ---- arguments ---- */

enum timing { NONE, EX, PX, EXAT, PXAT, KEEPTTL, PERSIST };

/* Returns the index of FIELDS from argument `i` on, or fails the call and
 * returns 0. */
static uint32_t find_fields(struct call *c, uint32_t i)
{
    for (; i + 1 < c->n; i++)
        if (call_is(c, i, "FIELDS"))
            return i;
    call_error(c, WRONG_COUNT);
    return 0;
}

/* Checks the count after FIELDS against the remaining arguments, with `each`
 * arguments per field. */
static bool count_fits(struct call *c, uint32_t fields, uint32_t each,
                       const char *error)
{
    uint32_t left = c->n - fields - 2;
    int64_t n;

    if (call_integer(c, fields + 1, NULL, &n) &&
        (!left || left % each || n != left / each))
        call_error(c, "%s", error);
    return !c->failed;
}

/* Parses argument `i` as a nonzero deadline. Returns false on failure. */
static bool take_deadline(struct call *c, uint32_t i, enum timing unit,
                          uint64_t *out)
{
    uint64_t ms = unit == EX || unit == EXAT ? 1000 : 1;
    uint64_t base = unit == EX || unit == PX ? c->clock_ms : 0;
    int64_t time;

    if (!call_integer(c, i, NULL, &time))
        return false;
    if (time < 0 || (uint64_t)time > OPERATION_EXPIRE_MAX / ms ||
        base + (uint64_t)time * ms > OPERATION_EXPIRE_MAX) {
        call_error(c, "ERR invalid expire time in '%s' command", c->kind->name);
        return false;
    }
    *out = MAX_OF(base + (uint64_t)time * ms, UINT64_C(1));
    return true;
}

/* The options of HSETEX and HGETEX. An option that is not given is 0. */
enum presence { MUST_LACK = 1, MUST_HAVE = 2 };
struct options {
    unsigned timing; /* enum timing */
    unsigned key;    /* enum presence: NX, XX */
    unsigned fields; /* enum presence: FNX, FXX */
    uint32_t time;   /* argument index of the time, or 0 */
    uint32_t first;  /* argument index of the first field */
};

/* Sets `*chosen` to the 1-based index of argument `i` in `names`. Returns false
 * if it is not there or conflicts with an earlier choice. */
static bool choose(const struct call *c, uint32_t i, const char *const *names,
                   unsigned n, unsigned *chosen)
{
    for (unsigned k = 1; k <= n; k++)
        if (names[k - 1] && call_is(c, i, names[k - 1]) &&
            (!*chosen || *chosen == k)) {
            *chosen = k;
            return true;
        }
    return false;
}

static bool take_options(struct call *c, struct options *o)
{
    static const char *const key[] = {"NX", "XX"}, *const of[] = {"FNX", "FXX"};
    bool sets = c->kind->number == CALL_HSETEX;
    const char *const timings[] = {"EX", "PX", "EXAT", "PXAT",
                                   sets ? "KEEPTTL" : NULL,
                                   sets ? NULL : "PERSIST"};
    uint32_t end = find_fields(c, 2);

    *o = (struct options){.first = end + 2};
    for (uint32_t i = 2; i < end && !c->failed; i++) {
        bool timing = choose(c, i, timings, ARRAY_LEN(timings), &o->timing);
        if (timing && o->timing <= PXAT)
            o->time = ++i;
        if (timing ? i == end
                   : !sets || !(choose(c, i, key, 2, &o->key) ||
                                choose(c, i, of, 2, &o->fields)))
            call_syntax_error(c);
    }
    return !c->failed && count_fits(c, end, sets ? 2 : 1, WRONG_COUNT);
}

/* ---- deadlines ---- */

/* Sets an existing field's deadline, or removes the field if that has
 * passed. */
static int expire(struct call *c, struct collection *k, struct slice field,
                  uint64_t deadline)
{
    if (deadline <= c->clock_ms) {
        c->expired_fields += collection_remove(k, field);
        return REMOVED;
    }
    collection_set_field_deadline(k, field, deadline);
    return SET;
}

static enum key_event event_of(const struct call *c, uint64_t deadline)
{
    return deadline <= c->clock_ms ? KEY_EVENT_HEXPIRED_AT_ONCE
                                   : KEY_EVENT_HEXPIRE;
}

static int persist(struct collection *k, struct slice field)
{
    uint64_t was;

    if (!collection_field_deadline(k, field, &was))
        return NO_FIELD;
    if (!was)
        return NO_DEADLINE;
    collection_set_field_deadline(k, field, 0);
    return SET;
}

void call_hexpire(struct call *c)
{
    unsigned call = c->kind->number;
    enum timing unit = call == CALL_HEXPIRE     ? EX
                       : call == CALL_HPEXPIRE  ? PX
                       : call == CALL_HEXPIREAT ? EXAT
                                                : PXAT;
    const struct call_words before = {c->kind, c->words, find_fields(c, 3)};
    struct args_error room;
    struct collection *k;
    uint64_t deadline, was;
    uint32_t flags = 0;

    if (c->failed ||
        call_fails(c, args_expire_options(&before, &flags, &room)) ||
        !count_fits(c, before.n, 1, WRONG_COUNT) ||
        !take_deadline(c, 2, unit, &deadline) || !(k = open_hash(c)))
        return;
    answer_begin(c->out, ANSWER_ARRAY, c->n - before.n - 2);
    for (uint32_t i = before.n + 2; i < c->n && !call_aborted(c); i++) {
        if (!collection_field_deadline(k, c->words[i], &was))
            answer_integer(c->out, NO_FIELD);
        else if (!key_may_expire(flags, was, deadline))
            answer_integer(c->out, NOT_SET);
        else
            answer_integer(c->out, expire(c, k, c->words[i], deadline));
    }
    collection_end(k, event_of(c, deadline));
}

/* Opens the hash and starts the reply for a command without options. The
 * keyword FIELDS is not checked. Returns NULL on failure. */
static struct collection *open_fields(struct call *c, const char *error)
{
    struct collection *k = count_fits(c, 2, 1, error) ? open_hash(c) : NULL;

    if (k)
        answer_begin(c->out, ANSWER_ARRAY, c->n - 4);
    return k;
}

void call_hpersist(struct call *c)
{
    struct collection *k = open_fields(c, WRONG_COUNT);

    if (!k)
        return;
    for (uint32_t i = 4; i < c->n && !call_aborted(c); i++)
        answer_integer(c->out, persist(k, c->words[i]));
    collection_end(k, KEY_EVENT_HPERSIST);
}

void call_httl(struct call *c)
{
    unsigned call = c->kind->number;
    const struct call_kind *of_keys =
        call_kind(call == CALL_HTTL          ? CALL_TTL
                  : call == CALL_HPTTL       ? CALL_PTTL
                  : call == CALL_HEXPIRETIME ? CALL_EXPIRETIME
                                             : CALL_PEXPIRETIME);
    struct collection *k = open_fields(c, ARGS_SYNTAX);
    uint64_t deadline;

    for (uint32_t i = 4; k && i < c->n && !call_aborted(c); i++)
        answer_integer(c->out,
                       collection_field_deadline(k, c->words[i], &deadline)
                           ? args_time_left(of_keys, deadline, c->clock_ms)
                           : NO_FIELD);
}

/* ---- values ---- */

/* Appends the field's value or null. Returns true if the field exists. */
static bool answer_value(struct call *c, struct collection *k,
                         struct slice field)
{
    struct element e;
    bool there = collection_find(k, field, &e);

    if (there)
        call_answer_bytes(c->out, e.value);
    else
        answer_null(c->out);
    return there;
}

void call_hgetdel(struct call *c)
{
    struct collection *k = open_fields(c, WRONG_COUNT);

    if (!k)
        return;
    for (uint32_t i = 4; i < c->n && !call_aborted(c); i++)
        if (answer_value(c, k, c->words[i]))
            collection_remove(k, c->words[i]);
    collection_end(k, KEY_EVENT_HDEL);
}

void call_hgetex(struct call *c)
{
    struct options o;
    struct collection *k = take_options(c, &o) ? open_hash(c) : NULL;
    uint64_t deadline = 0;

    if (!k || (o.time && !take_deadline(c, o.time, o.timing, &deadline)))
        return;
    answer_begin(c->out, ANSWER_ARRAY, c->n - o.first);
    for (uint32_t i = o.first; i < c->n && !call_aborted(c); i++) {
        if (!answer_value(c, k, c->words[i]))
            continue;
        if (deadline)
            expire(c, k, c->words[i], deadline);
        else if (o.timing == PERSIST)
            persist(k, c->words[i]);
    }
    collection_end(k, deadline ? event_of(c, deadline) : KEY_EVENT_HPERSIST);
}

static bool holds(unsigned presence, bool there)
{
    return presence != (there ? MUST_LACK : MUST_HAVE);
}

/* Checks FNX or FXX. All fields are looked up, so that one fetch gets their
 * pages. */
static bool fields_hold(struct call *c, struct collection *k,
                        const struct options *o)
{
    bool all = true;

    for (uint32_t i = o->first; o->fields && i < c->n && !call_aborted(c);
         i += 2)
        all &= holds(o->fields, collection_find(k, c->words[i], NULL));
    return all;
}

static void set_fields(struct call *c, struct collection *k,
                       const struct options *o, uint64_t deadline)
{
    for (uint32_t i = o->first; i < c->n && !call_aborted(c); i += 2) {
        struct element e = {.name = c->words[i], .value = c->words[i + 1],
                            .deadline = deadline};
        if (o->timing == KEEPTTL &&
            !collection_field_deadline(k, e.name, &e.deadline))
            e.deadline = 0;
        collection_put(k, &e);
    }
    collection_end(k, KEY_EVENT_HSET);
}

void call_hsetex(struct call *c)
{
    struct options o;
    struct collection *k = take_options(c, &o) ? open_hash(c) : NULL;
    uint64_t deadline = 0;
    bool sets = k && holds(o.key, collection_exists(k));

    if (!k ||
        (sets && o.time && !take_deadline(c, o.time, o.timing, &deadline)))
        return;
    sets = sets && fields_hold(c, k, &o);
    answer_integer(c->out, sets);
    if (!sets)
        return;
    set_fields(c, k, &o, deadline > c->clock_ms ? deadline : 0);
    if (deadline)
        call_key_event(c, c->words[1], KEY_EVENT_HEXPIRE);
    if (!deadline || deadline > c->clock_ms)
        return;
    for (uint32_t i = o.first; i < c->n && !call_aborted(c); i += 2)
        c->expired_fields += collection_remove(k, c->words[i]);
    collection_end(k, KEY_EVENT_HEXPIRED_AT_ONCE);
}

/* ---- the leader's expiry sweep (state/expiry.h) ---- */

/* HSWEEP key n: removes about `n` expired fields; replies with how many
 * remain. */
void call_hsweep(struct call *c)
{
    int64_t most;
    struct collection *k =
        call_integer_in(c, 2, 1, UINT32_MAX, NULL, &most) ? open_hash(c) : NULL;

    if (!k)
        return;
    answer_integer(c->out,
                   (int64_t)collection_remove_expired(k, (uint64_t)most));
    collection_end(k, KEY_EVENT_HEXPIRED);
    if (!collection_exists(k)) /* remove a hash whose fields all expired */
        call_remove(c, c->words[1]);
}
