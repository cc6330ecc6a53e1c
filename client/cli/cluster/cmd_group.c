/* cmd_group.c - the `group` command: argument parsing and dispatch. */
#include "client/cli/cluster/cmd_group.h"

#include <string.h>

#include "client/cli/parse.h"
#include "proto/map/map_group.h"

enum { KEY_WEIGHT = 300, KEY_LINGER };

static const struct argp_option options[] = {
    {"weight", KEY_WEIGHT, "N", 0,
     "With add: the group's relative share of the slots, 1 to 1000 (default: "
     "100)", 0},
    {"linger", KEY_LINGER, "TIME", 0,
     "With remove or merge: how long to keep a group's replicas after its "
     "slots have moved, so that they can redirect clients with an old map "
     "(default: 5m). Unless this is 0, they also stay until their change "
     "streams expire", 0},
    {0},
};

static const struct verb {
    const char *name, *operands;
    unsigned least, most; /* allowed number of operands */
    int (*run)(struct cli *cli, const struct group_args *a);
} verbs[] = {
    {"list", "", 0, 0, group_list},
    {"add", "[N]", 0, 1, group_change},
    {"merge", "[N]", 0, 1, group_merge},
    {"remove", "GROUP", 1, 1, group_change},
    {"keep", "GROUP", 1, 1, group_change},
    {"weight", "GROUP N", 2, 2, group_change},
    {"replicas", "GROUP N", 2, 2, group_replicas},
};

struct parsing {
    struct group_args a;
    const struct verb *verb;
    const char *operands[2];
    unsigned n;
    bool linger;
};

static uint64_t number(const char *arg, uint64_t least, uint64_t most,
                       const char *what, struct argp_state *state)
{
    uint64_t n;

    if (!parse_u64(arg, &n) || n < least || n > most)
        argp_error(state, "%s, not '%.50s'", what, arg);
    return n;
}

static void find_verb(struct parsing *p, const char *name,
                      struct argp_state *state)
{
    for (unsigned i = 0; i < ARRAY_LEN(verbs); i++)
        if (!strcmp(verbs[i].name, name))
            p->verb = &verbs[i];
    if (!p->verb)
        argp_error(state, "expected list, add, merge, remove, keep, weight or "
                          "replicas, not '%.50s'", name);
    p->a.verb = name;
}

static void check(struct parsing *p, struct argp_state *state)
{
    struct group_args *a = &p->a;
    const char *last = p->n ? p->operands[p->n - 1] : NULL;

    if (!p->verb)
        argp_error(state, "expected list, add, merge, remove, keep, weight or "
                          "replicas");
    if (p->n < p->verb->least)
        argp_error(state, "group %s %s", a->verb, p->verb->operands);
    if (p->verb->run == group_list && (a->how.wait || a->how.dry_run))
        argp_error(state, "--wait and --dry-run do not apply to list");
    if (a->weight && strcmp(a->verb, "add") != 0)
        argp_error(state, "--weight applies only to add");
    if (p->linger && strcmp(a->verb, "remove") != 0 &&
        p->verb->run != group_merge)
        argp_error(state, "--linger applies only to remove and merge");
    if (!strcmp(a->verb, "add") || p->verb->run == group_merge)
        a->value = last ? number(last, 1, GROUP_COUNT_MAX,
                                 "the number of groups must be 1 to 1024",
                                 state)
                        : 1;
    else if (p->n)
        a->group = (uint32_t)number(p->operands[0], 1, UINT32_MAX,
                                    "GROUP must be a group number, 1 or higher",
                                    state);
    if (!strcmp(a->verb, "weight"))
        a->value = number(last, 1, MAP_WEIGHT_MAX,
                          "the weight must be 1 to 1000",
                          state);
    if (!strcmp(a->verb, "replicas"))
        a->value = number(last, 3, REPLICA_COUNT_MAX,
                          "the number of replicas must be 3 to 7", state);
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct parsing *p = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &p->a.how;
        return 0;
    case KEY_WEIGHT:
        p->a.weight = (uint32_t)number(arg, 1, MAP_WEIGHT_MAX,
                                       "--weight must be 1 to 1000", state);
        return 0;
    case KEY_LINGER:
        if (strcmp(arg, "0") != 0 && (!parse_lifetime(arg, &p->a.linger_ms) ||
                                      p->a.linger_ms > GROUP_LINGER_MAX_MS))
            argp_error(state, "--linger must be a time from 0 to 1d, with a "
                       "unit, such as 90s, not '%.50s'", arg);
        if (!strcmp(arg, "0"))
            p->a.linger_ms = 0;
        p->linger = true;
        return 0;
    case ARGP_KEY_ARG:
        if (!p->verb) {
            find_verb(p, arg, state);
            return 0;
        }
        if (p->n == p->verb->most)
            return ARGP_ERR_UNKNOWN;
        p->operands[p->n++] = arg;
        return 0;
    case ARGP_KEY_END:
        check(p, state);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp argp = {
    options, take,
    "list\nadd|merge [N]\nremove|keep GROUP\nweight GROUP N\nreplicas GROUP N",
    "Change the groups over which the keys are spread. add creates N groups "
    "(default: 1), which take their share of the slots. merge prints its cost, "
    "then removes all but N groups (default: 1). remove moves a group's slots "
    "to the others and deletes its data a few minutes later; until then, keep "
    "cancels the removal. weight changes a group's share (default: 100). "
    "replicas sets its number of replicas, 3 to 7: 3 tolerate one failed node, "
    "5 tolerate two.\v"
    "Clients are served throughout. Slots move in the background: see "
    "`coatcheck group list` and `coatcheck plan`. A change that cannot be "
    "completed safely is refused before anything is changed: exit code 4.",
    wait_children, NULL, NULL};

int cmd_group(struct cli *cli, int argc, char **argv)
{
    struct parsing p = {.a.linger_ms = GROUP_LINGER_MS};

    if (cli_parse(cli, &argp, argc, argv, &p))
        return EXIT_USAGE;
    return p.verb->run(cli, &p.a);
}
