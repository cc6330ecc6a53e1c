/* channel_rules.c - see channel_rules.h. */
#include "proto/auth/channel_rules.h"

#include "proto/base/glob.h"
#include "proto/call/eval.h"

bool channel_rules_allow(const struct holder *h, struct slice name,
                         bool is_pattern)
{
    struct slice pattern;
    struct reader r;

    if (!h->has_channel_rules)
        return true;
    r = reader_of(h->user->rules.bytes);
    while (access_channel_next(&r, &pattern))
        if (is_pattern ? slice_equal(pattern, name) : glob_match(pattern, name))
            return true;
    return false;
}

bool channel_rules_allow_subscription(const struct holder *h, struct slice name,
                                      bool is_pattern)
{
    return channel_rules_allow(h, name, is_pattern) ||
           slice_equal(name, slice_str("__redis__:invalidate"));
}

static bool allow_steps(const struct holder *h, struct slice steps)
{
    struct reader r = reader_of(steps);
    struct buf room = {0};
    struct call_words w;
    struct operation o;
    bool may = true;

    while (may && operation_decode(&r, &o) == STATUS_OK)
        if (o.op != OP_EVAL && call_kind_of(&o) == call_kind(CALL_MESSAGE))
            may = call_decode(&o, &room, &w) == STATUS_OK &&
                  channel_rules_allow(h, w.words[2], false);
    buf_release(&room);
    return may;
}

bool channel_rules_allow_operation(const struct holder *h,
                                   const struct operation *o)
{
    struct exec exec;
    struct eval eval;

    if (!h->has_channel_rules)
        return true;
    if (o->op == OP_EXEC)
        return exec_decode(o->value, &exec) == STATUS_OK &&
               allow_steps(h, exec.calls);
    if (o->op == OP_EVAL && (uint8_t)o->argument == EVAL_MULTI)
        return eval_decode(o, &eval) == STATUS_OK && allow_steps(h, eval.steps);
    return true;
}

/* ---- scripts ---- */

void channel_rules_encode(const struct holder *h, unsigned level,
                          struct buf *grants)
{
    struct slice pattern;
    struct reader r;

    if (!h->has_channel_rules)
        return;
    if (level < LEVEL_OF_CHANNEL_RULES) {
        eval_add_grant(grants, EVAL_GRANT_RULE, slice_str("-publish"));
        eval_add_grant(grants, EVAL_GRANT_RULE, slice_str("-spublish"));
        eval_add_grant(grants, EVAL_GRANT_END, h->user->name);
        return;
    }
    r = reader_of(h->user->rules.bytes);
    while (access_channel_next(&r, &pattern))
        eval_add_grant(grants, EVAL_GRANT_CHANNEL, pattern);
}

bool channel_rules_allow_script(const struct eval *e, struct slice channel)
{
    struct reader r = reader_of(e->grants);

    while (e->has_channel_rules && reader_left(&r)) {
        uint8_t kind = reader_u8(&r);
        struct slice pattern = reader_bytes(&r, reader_u8(&r));
        if (kind == EVAL_GRANT_CHANNEL && glob_match(pattern, channel))
            return true;
    }
    return !e->has_channel_rules;
}
