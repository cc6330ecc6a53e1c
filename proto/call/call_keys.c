/* call_keys.c - see call_keys.h. */
#include "proto/call/call_keys.h"

#include "proto/call/calls.h"
#include "proto/call/exec.h"

struct visiting {
    operation_key *visit;
    void *arg;
    struct call_words w;
    struct buf room;
};

static bool visit_word(void *arg, uint32_t place, unsigned use)
{
    const struct visiting *x = arg;

    (void)use;
    return x->visit(x->arg, x->w.words[place]);
}

static bool has_one_key(const struct call_kind *k)
{
    return k->first && k->first == k->last && !k->counted &&
           !call_stores_by_option(k);
}

static bool of_call(struct visiting *x, const struct operation *o)
{
    const struct call_kind *k = call_kind_of(o);

    if (!k || has_one_key(k) || call_decode(o, &x->room, &x->w) != STATUS_OK)
        return x->visit(x->arg, o->key);
    return call_keys(&x->w, visit_word, x);
}

static bool of_exec(struct visiting *x, const struct operation *o)
{
    struct exec_check check;
    struct operation call;
    struct reader r;
    struct exec e;

    if (exec_decode(o->value, &e) != STATUS_OK)
        return x->visit(x->arg, o->key);
    for (r = reader_of(e.checks); exec_check_decode(&r, &check) == STATUS_OK;)
        if (!x->visit(x->arg, check.key))
            return false;
    for (r = reader_of(e.calls); operation_decode(&r, &call) == STATUS_OK;)
        if (!of_call(x, &call))
            return false;
    return true;
}

bool operation_named_keys(const struct operation *o, operation_key *visit,
                          void *arg)
{
    struct visiting x = {.visit = visit, .arg = arg};
    bool all = o->op == OP_EXEC ? of_exec(&x, o) : of_call(&x, o);

    buf_release(&x.room);
    return all;
}

static bool sorts_by_pattern(const struct operation *call)
{
    const struct call_kind *k = call_kind_of(call);
    struct buf room = {0};
    struct call_words w;
    bool any = k && (k->number == CALL_SORT || k->number == CALL_SORT_RO) &&
               call_decode(call, &room, &w) == STATUS_OK && call_reads_any(&w);

    buf_release(&room);
    return any;
}

bool operation_reads_any(const struct operation *o)
{
    struct operation call;
    struct reader r;
    struct exec e;

    if (o->op != OP_EXEC)
        return operation_has_calls(o->op) && sorts_by_pattern(o);
    if (exec_decode(o->value, &e) != STATUS_OK)
        return false;
    for (r = reader_of(e.calls); operation_decode(&r, &call) == STATUS_OK;)
        if (sorts_by_pattern(&call))
            return true;
    return false;
}

static bool is_only_read(void *arg, uint32_t place, unsigned use)
{
    (void)arg, (void)place;
    return use == USE_READ;
}

bool call_only_reads(const struct call_words *w)
{
    return call_keys(w, is_only_read, NULL);
}
