/* channel_rules.c - see channel_rules.h. */
#include "proto/auth/channel_rules.h"

#include "proto/base/glob.h"
#include "proto/call/eval.h"
#include "proto/call/key_event.h"

static bool is_for_tracking(struct slice name)
{
    return slice_equal(name, slice_str("__redis__:invalidate"));
}

static bool can_be_granted(struct slice name)
{
    return !channel_is_notification(name) && !is_for_tracking(name);
}

static bool matches(struct slice pattern, struct slice name, bool is_pattern)
{
    if (slice_equal(pattern, slice_str("*")))
        return true;
    return is_pattern ? slice_equal(pattern, name) : glob_match(pattern, name);
}

static bool has_match(const struct holder *h, struct slice name,
                      bool is_pattern)
{
    struct reader r = reader_of(h->user->rules.bytes);
    struct slice pattern;

    while (channel_rules_next(&r, &pattern))
        if (matches(pattern, name, is_pattern))
            return true;
    return false;
}

bool channel_rules_only_restrict(const struct access_user *u)
{
    struct reader r = reader_of(u->rules.bytes);
    struct slice pattern;

    while (access_channel_next(&r, &pattern))
        if (slice_equal(pattern, slice_str(CHANNEL_RULES_RESTRICT)))
            return true;
    return false;
}

bool channel_rules_allow(const struct holder *h, struct slice name,
                         bool is_pattern)
{
    return !h->has_channel_rules || has_match(h, name, is_pattern);
}

bool channel_rules_grant(const struct holder *h, enum right right,
                         struct slice name, bool is_pattern)
{
    return h->channel_rights & right && can_be_granted(name) &&
           has_match(h, name, is_pattern);
}

bool channel_rules_allow_subscription(const struct holder *h, struct slice name,
                                      bool is_pattern)
{
    return channel_rules_allow(h, name, is_pattern) || is_for_tracking(name);
}

static bool allow_steps(const struct holder *h, struct slice steps)
{
    struct reader r = reader_of(steps);
    struct buf room = {0};
    struct call_words w;
    struct operation o;
    bool may = true;

    while (may && operation_decode(&r, &o) == STATUS_OK)
        if (o.op != OP_EVAL && o.op != OP_GET &&
            call_kind_of(&o) == call_kind(CALL_MESSAGE))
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

void channel_rules_encode(const struct holder *h, struct buf *grants)
{
    const uint8_t kind = EVAL_GRANT_CHANNEL |
                         (h->channel_rights & RIGHT_READ ? USE_READ : 0) |
                         (h->channel_rights & RIGHT_WRITE ? USE_WRITE : 0);
    struct slice pattern;
    struct reader r;

    if (!h->has_channel_rules && !h->channel_rights)
        return;
    r = reader_of(h->user->rules.bytes);
    while (access_channel_next(&r, &pattern))
        eval_add_grant(grants, kind, pattern);
}

/* Looks among the script's patterns that have all bits of `use`. */
static bool script_has_match(const struct eval *e, unsigned use,
                             struct slice name, bool is_pattern)
{
    struct reader r = reader_of(e->grants);

    while (e->has_channel_rules && reader_left(&r)) {
        uint8_t kind = reader_u8(&r);
        struct slice pattern = reader_bytes(&r, reader_u8(&r));
        if (kind & EVAL_GRANT_CHANNEL && (kind & use) == use &&
            matches(pattern, name, is_pattern))
            return true;
    }
    return false;
}

bool channel_rules_allow_script(const struct eval *e, struct slice channel)
{
    return !e->has_channel_rules || script_has_match(e, 0, channel, false);
}

bool channel_rules_grant_script(const struct eval *e, unsigned use,
                                struct slice name, bool is_pattern)
{
    return can_be_granted(name) && script_has_match(e, use, name, is_pattern);
}
