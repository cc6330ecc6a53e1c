/* takes.c - see takes.h. */
#include "proto/call/takes.h"

#include "proto/call/eval.h"
#include "proto/op/guard.h"

static bool has_word(struct slice words, unsigned skipped, const char *word)
{
    for (struct reader r = reader_of(words); reader_left(&r) && !r.failed;) {
        struct slice next = eval_word(&r);
        if (skipped)
            skipped--;
        else if (call_word_is(next, word))
            return true;
    }
    return false;
}

/* The rule is a reply with stored data from a call that adds none. */
static bool call_takes(const struct operation *o)
{
    const struct call_kind *k = call_kind_of(o);

    switch (k ? k->number : CALL_GETSET) {
    case CALL_GETSET:
        return true;
    case CALL_SET:
        return has_word(o->value, 2, "GET");
    case CALL_DELIFEQ:
    case CALL_GETEX:
    case CALL_HGETEX:
    case CALL_JSON_TOGGLE:
    case CALL_RENAME:
    case CALL_RENAMENX:
        return false;
    default: /* a move between lists adds what it takes */
        return k->traits & CALL_REVEALS &&
               (!(k->traits & CALL_ADDS) || k->family == FAMILY_LIST);
    }
}

static bool step_takes(const struct operation *o, bool scripts)
{
    if (o->op == OP_EVAL)
        return scripts && (uint8_t)o->argument == EVAL_SCRIPT &&
               !(o->argument & EVAL_READ_ONLY);
    if (o->op == OP_CALL)
        return call_takes(o);
    return (o->op == OP_SET || o->op == OP_DELETE) &&
           o->flags & OPERATION_PREVIOUS;
}

static bool step_removes(const struct operation *o)
{
    const struct call_kind *k = o->op == OP_CALL ? call_kind_of(o) : NULL;

    if (k && k->family == FAMILY_KEY)
        return k->number == CALL_DEL || k->number == CALL_UNLINK;
    return k ? !(k->traits & CALL_ADDS) : o->op == OP_DELETE;
}

/* A read and a removal take something together. */
static bool steps_take(struct reader steps, bool scripts)
{
    bool reads = false, removes = false;
    struct operation o;

    while (reader_left(&steps) && operation_decode(&steps, &o) == STATUS_OK) {
        reads |= (o.op == OP_GET && !guard_is_step(&o)) || o.op == OP_LOOK;
        removes |= step_removes(&o);
        if (step_takes(&o, scripts))
            return true;
    }
    return reads && removes;
}

bool operation_takes(const struct operation *o, bool scripts)
{
    struct transaction t;
    struct exec x;
    struct eval e;

    if (o->op == OP_TRANSACT)
        return !transaction_decode(o->value, &t) &&
               steps_take(t.operations, scripts);
    if (o->op == OP_EXEC)
        return !exec_decode(o->value, &x) &&
               steps_take(reader_of(x.calls), scripts);
    if (o->op == OP_EVAL && (uint8_t)o->argument == EVAL_MULTI)
        return !eval_decode(o, &e) && steps_take(reader_of(e.steps), scripts);
    return step_takes(o, scripts);
}
