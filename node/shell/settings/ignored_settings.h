/* ignored_settings.h - finds a node's settings that are valid, but have no
 * effect.
 *
 * config.c rejects most settings that lack a prerequisite. The ones here depend
 * on the cluster, or were accepted by an earlier release. A setting that has
 * done its job, such as `founders` or `initial-groups`, is not reported. */
#ifndef NODE_SHELL_SETTINGS_IGNORED_SETTINGS_H
#define NODE_SHELL_SETTINGS_IGNORED_SETTINGS_H

#include "proto/map/map.h"

struct loop;
struct node_options;

enum ignorable {
    IGNORED_ZONE,
    IGNORED_WEIGHT,
    IGNORED_ADMIN_PASSWORD,
    IGNORED_REQUIREPASS,
    IGNORED_VALUE_MIB,
    IGNORED_REDIS_ORDERED,
    IGNORED_REDIS_OUTAGE_ERROR,
    IGNORED_SLOW_KEYS,
    IGNORABLES
};

enum { IGNORED_TEXT_SIZE = 400 };

struct setting_facts {
    const struct cluster_map *map; /* NULL: the node is not a member */
    uint32_t node;
    bool without_users; /* false while the users are unknown */
    bool has_default;   /* the cluster stores a user `default` */
    bool settled;       /* the cluster has had time to apply initial settings */
};

/* Returns true if `which` has no effect. Then writes the setting's name, the
 * cause and the remedy to text[IGNORED_TEXT_SIZE]. Pure. */
bool ignored_settings_check(enum ignorable which, const struct node_options *o,
                            const struct setting_facts *f, char *text);
/* Describes the first ignored setting in text[IGNORED_TEXT_SIZE], and names the
 * others. Writes "" if there is none. Pure. */
void ignored_settings_describe(const struct node_options *o,
                               const struct setting_facts *f, char *text);

/* Call these on loop 0. */
struct setting_facts ignored_settings_facts(const struct loop *l);
/* Logs each setting when it begins to be ignored. Call with every tick. */
void ignored_settings_tick(struct loop *l);

#endif
