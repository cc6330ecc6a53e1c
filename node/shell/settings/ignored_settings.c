/* ignored_settings.c - see ignored_settings.h. */
#include "node/shell/settings/ignored_settings.h"

#include <stdarg.h>
#include <stdio.h>

#include "node/shell/node.h"
#include "proto/auth/rights.h"
#include "proto/base/log.h"
#include "proto/map/map_change.h"

/* The meta group's leader applies initial-value-mib once it has heard from all
 * nodes. */
enum { SETTLE_TICKS = 100 };

static const char *const names[IGNORABLES] = {
    [IGNORED_ZONE] = "zone",
    [IGNORED_WEIGHT] = "weight",
    [IGNORED_ADMIN_PASSWORD] = "initial-admin-password-file",
    [IGNORED_REQUIREPASS] = "requirepass",
    [IGNORED_VALUE_MIB] = "initial-value-mib",
    [IGNORED_REDIS_ORDERED] = "redis-ordered",
    [IGNORED_REDIS_OUTAGE_ERROR] = "redis-outage-error",
    [IGNORED_SLOW_KEYS] = "slow-keys",
};

static PRINTF(2, 3) bool append(char *text, const char *format, ...)
{
    size_t at = strlen(text);
    va_list ap;

    va_start(ap, format);
    vsnprintf(text + at, IGNORED_TEXT_SIZE - at, format, ap);
    va_end(ap);
    return true;
}

/* Appends the command that gives a member the `value` of its `option`. */
static bool advise_node_add(const struct node_options *o, const char *option,
                            const char *value, char *text)
{
    /* A shell would take an IPv6 address for a pattern. */
    const char *quote = o->client_advertise[0] == '[' ? "'" : "";

    if (!o->client_listen.host[0])
        return append(text, "remove it, as this is a single node");
    return append(text, "run `coatcheck node add %s%s%s --%s %s`", quote,
                  o->client_advertise, quote, option, value);
}

static bool check_zone(const struct node_options *o, const struct map_node *row,
                       char *text)
{
    if (!row || !o->zone[0] || !strcmp(o->zone, row->zone))
        return false;
    append(text, "the node has joined, and has %s%s; ",
           row->zone[0] ? "zone " : "no zone", row->zone);
    return advise_node_add(o, "zone", o->zone, text);
}

static bool check_weight(const struct node_options *o,
                         const struct map_node *row, char *text)
{
    char value[16];

    if (!row || !o->weight || o->weight == row->weight)
        return false;
    snprintf(value, sizeof value, "%u", o->weight);
    append(text, "the node has joined, and has weight %u; ", row->weight);
    return advise_node_add(o, "weight", value, text);
}

static bool check_value_mib(const struct node_options *o,
                            const struct setting_facts *f, char *text)
{
    const struct value_limit wanted = {o->value_steps, 0};

    if (!f->map || !wanted.steps || f->map->value_limit.peak_steps)
        return false;
    return f->settled &&
           append(text, "the limit is still 16 MiB; `coatcheck value-limit "
                        "%zuM` raises it, or names the node that lacks memory",
                  value_limit_bytes(wanted) >> 20);
}

bool ignored_settings_check(enum ignorable which, const struct node_options *o,
                            const struct setting_facts *f, char *text)
{
    const struct map_node *row = f->map ? map_node_find(f->map, f->node) : NULL;
    const bool no_redis = !o->redis_listen.host[0];

    snprintf(text, IGNORED_TEXT_SIZE, "%s is ignored: ", names[which]);
    switch (which) {
    case IGNORED_ZONE:
        return check_zone(o, row, text);
    case IGNORED_WEIGHT:
        return check_weight(o, row, text);
    case IGNORED_ADMIN_PASSWORD:
        return o->initial_admin_password_file[0] && f->map &&
               f->without_users &&
               append(text, "the cluster was formed without users; run "
                            "`coatcheck user add admin --role admin`");
    case IGNORED_REQUIREPASS:
        return o->requirepass[0] && f->has_default &&
               append(text, "the cluster has its own user default; remove the "
                            "setting");
    case IGNORED_VALUE_MIB:
        return check_value_mib(o, f, text);
    case IGNORED_REDIS_ORDERED:
        return no_redis && o->redis_ordered &&
               append(text, "set redis-listen, or remove it");
    case IGNORED_REDIS_OUTAGE_ERROR:
        return no_redis && o->redis_loading &&
               append(text, "set redis-listen, or remove it");
    case IGNORED_SLOW_KEYS:
        return o->slow_keys && o->slow_us < 0 &&
               append(text, "slow-ms is off; remove one of the two");
    case IGNORABLES:
        break;
    }
    return false;
}

void ignored_settings_describe(const struct node_options *o,
                               const struct setting_facts *f, char *text)
{
    char one[IGNORED_TEXT_SIZE];
    unsigned count = 0;

    text[0] = 0;
    for (enum ignorable i = 0; i < IGNORABLES; i++) {
        if (!ignored_settings_check(i, o, f, one))
            continue;
        if (++count == 1)
            append(text, "%s", one);
        else
            append(text, "%s%s", count == 2 ? " (also: " : ", ", names[i]);
    }
    if (count > 1)
        append(text, ")");
}

struct setting_facts ignored_settings_facts(const struct loop *l)
{
    const struct access_user *u = access_user_find(
        rights_access(l->rights), slice_str(RIGHTS_DEFAULT_USER));

    return (struct setting_facts){
        .map = l->shard ? shard_map(l->shard) : NULL,
        .node = l->node->id,
        .without_users = !l->rights_unknown && !rights_has_users(l->rights),
        .has_default = u && u->created != RIGHTS_NOT_STORED,
        .settled = l->node->member_ticks >= SETTLE_TICKS};
}

void ignored_settings_tick(struct loop *l)
{
    struct node *n = l->node;
    struct setting_facts f;
    char text[IGNORED_TEXT_SIZE];
    unsigned ignored = 0;

    n->member_ticks += l->shard && n->member_ticks < SETTLE_TICKS;
    if (l->ticks % 10 != 1)
        return;
    f = ignored_settings_facts(l);
    for (enum ignorable i = 0; i < IGNORABLES; i++) {
        if (!ignored_settings_check(i, &n->o, &f, text))
            continue;
        ignored |= 1u << i;
        if (!(n->ignored_settings & 1u << i))
            log_warn("setting_ignored", "setting=%s why=\"%s\"", names[i],
                     text);
    }
    n->ignored_settings = ignored;
}
