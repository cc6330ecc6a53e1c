/* cmd_settings.c - the commands that change a setting of the cluster: pause,
 * resume, replace-after, copies, auto-groups, move-rate, read-leases,
 * follow-clients and value-limit. */
#include <argp.h>
#include <string.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/current_map.h"
#include "client/cli/admin/survey.h"
#include "client/cli/parse.h"
#include "client/cli/report.h"

static const struct argp pause_argp = {
    .args_doc = "",
    .children = cli_common,
    .doc =
    "Pause automatic moves and replacements until `coatcheck resume`. Running "
    "changes are finished; `coatcheck plan` still shows what would be done.",
};

static const struct argp resume_argp = {
    .args_doc = "",
    .children = cli_common,
    .doc = "Resume automatic moves and replacements after `coatcheck pause`.",
};

static int set(struct cli *cli, bool paused)
{
    struct change_map m = {.what = paused ? "pause" : "resume",
                           .change = {.kind = MAP_PAUSE, .value = paused}};
    int code = change_map(cli, &m);
    json_t *j;

    if (code)
        return code;
    if (cli->output == OUTPUT_JSON) {
        j = json_object();
        json_object_set_new(j, "paused", json_boolean(paused));
        json_object_set_new(j, "changed", json_boolean(!m.same));
        json_print(j, cli->out);
    } else {
        fprintf(cli->out, "%s%s\n", m.same ? "already " : "",
                paused ? "paused" : "resumed");
    }
    return 0;
}

int cmd_pause(struct cli *cli, int argc, char **argv)
{
    if (cli_parse(cli, &pause_argp, argc, argv, NULL))
        return EXIT_USAGE;
    return set(cli, true);
}

int cmd_resume(struct cli *cli, int argc, char **argv)
{
    if (cli_parse(cli, &resume_argp, argc, argv, NULL))
        return EXIT_USAGE;
    return set(cli, false);
}

/* ---- replace-after ---- */

static error_t take_after(int key, char *arg, struct argp_state *state)
{
    struct map_change *c = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (c->value)
            argp_error(state, "expected only one TIME");
        if (!parse_lifetime(arg, &c->value) ||
            c->value < REPLACE_AFTER_MIN_MS || c->value > REPLACE_AFTER_MAX_MS)
            argp_error(state, "TIME must be 1s to 365d, with a unit, such as "
                              "30m, not '%.50s'", arg);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp after_argp = {
    .parser = take_after,
    .args_doc = "[TIME]",
    .children = cli_common,
    .doc =
    "Replace the replicas of a node that has been silent for TIME, such as 30m "
    "(default: 10m). Without TIME, print the current setting.\v"
    "For repairs that take longer, `coatcheck pause` suspends all "
    "replacements.",
};

/* A cluster setting that a command can change or print. */
struct setting {
    struct map_change change;
    bool off; /* set it to 0; otherwise 0 means that no value was given */
    uint64_t (*read)(const struct cluster_map *map);
    void (*print)(struct cli *cli, uint64_t value);
};

/* Sets the value if one was given, and otherwise prints the current value. */
static int set_or_print(struct cli *cli, const char *what,
                        const struct setting *t)
{
    struct change_map m = {.what = what, .change = t->change};
    struct survey s;
    int code;

    if (t->change.value || t->off) {
        code = change_map(cli, &m);
        if (!code)
            t->print(cli, t->change.value);
        return code;
    }
    code = survey_map(cli, &s);
    if (!code && !s.map)
        code = cli_fail(cli, what, COAT_NOT_INITIALISED, "");
    if (!code)
        t->print(cli, t->read(s.map));
    survey_release(&s);
    return code;
}

static void print_number(struct cli *cli, const char *name, uint64_t value)
{
    json_t *j = json_object();

    json_object_set_new(j, name, json_integer((json_int_t)value));
    json_print(j, cli->out);
}

static uint64_t read_after(const struct cluster_map *map)
{
    return map->replace_after_ms;
}

static void print_after(struct cli *cli, uint64_t ms)
{
    char text[32];

    duration_format(ms, text);
    if (cli->output == OUTPUT_JSON)
        print_number(cli, "replace_after_ms", ms);
    else
        fprintf(cli->out, "silent nodes are replaced after %s\n", text);
}

int cmd_replace_after(struct cli *cli, int argc, char **argv)
{
    struct setting t = {.change = {.kind = MAP_REPLACE_AFTER},
                        .read = read_after, .print = print_after};

    if (cli_parse(cli, &after_argp, argc, argv, &t.change))
        return EXIT_USAGE;
    return set_or_print(cli, "replace-after", &t);
}

/* ---- copies ---- */

static error_t take_copies(int key, char *arg, struct argp_state *state)
{
    struct setting *t = state->input;
    uint64_t *n = &t->change.value;

    if (key != ARGP_KEY_ARG)
        return ARGP_ERR_UNKNOWN;
    if (state->arg_num)
        argp_error(state, "expected only one number");
    t->off = !strcmp(arg, "auto");
    if (!t->off && (!parse_u64(arg, n) || !*n || *n > COPIES_MAX))
        argp_error(state, "N must be 1 to 64 or auto, not '%.50s'", arg);
    return 0;
}

static const struct argp copies_argp = {
    .parser = take_copies,
    .args_doc = "[N|auto]",
    .children = cli_common,
    .doc =
    "Let the cluster copy N replicas at a time to other nodes, 1 to 64. The "
    "default is auto: a third of the nodes, and at least 2. Without N, print "
    "the current number.\v"
    "A higher N finishes sooner, but puts more load on disks and network. A "
    "node receives one replica at a time, so raising N above the number of "
    "nodes has no effect.",
};

static uint64_t read_copies(const struct cluster_map *map)
{
    return map_copies(map);
}

static void print_copies(struct cli *cli, uint64_t n)
{
    if (cli->output == OUTPUT_JSON)
        print_number(cli, "copies", n);
    else if (!n)
        fputs("a third of the nodes, and at least 2, receive a replica at a "
              "time\n", cli->out);
    else
        fprintf(cli->out, "%u replica%s copied at a time\n", (unsigned)n,
                n == 1 ? " is" : "s are");
}

int cmd_copies(struct cli *cli, int argc, char **argv)
{
    struct setting t = {.change = {.kind = MAP_COPIES}, .read = read_copies,
                        .print = print_copies};

    if (cli_parse(cli, &copies_argp, argc, argv, &t))
        return EXIT_USAGE;
    return set_or_print(cli, "copies", &t);
}

/* ---- auto-groups ---- */

static error_t take_group_size(int key, char *arg, struct argp_state *state)
{
    struct map_change *c = state->input;

    if (key != ARGP_KEY_ARG)
        return ARGP_ERR_UNKNOWN;
    if (state->arg_num)
        argp_error(state, "expected only one argument");
    c->kind = MAP_AUTO_GROUPS;
    if (!strcmp(arg, "on-demand"))
        *c = (struct map_change){.kind = MAP_ON_DEMAND, .value = 1};
    else if (!strcmp(arg, "per-thread"))
        c->kind = MAP_ON_DEMAND;
    else if (!strcmp(arg, "on"))
        c->value = GROUP_BYTES_USUAL;
    else if (strcmp(arg, "off") != 0 &&
             (!parse_size(arg, &c->value) || c->value < GROUP_BYTES_MIN ||
              c->value > INT64_MAX))
        argp_error(state, "expected on, off, per-thread, on-demand or a SIZE "
                   "from 1M, such as 10G, not '%.50s'", arg);
    return 0;
}

static const struct argp groups_argp = {
    .parser = take_group_size,
    .args_doc = "[on|off|SIZE|per-thread|on-demand]",
    .children = cli_common,
    .doc =
    "Let the cluster add groups when most groups exceed SIZE (on: 25G). With "
    "per-thread, it also adds them when it gains nodes or threads; with "
    "on-demand, when they would relieve a saturated leader. Without an "
    "argument, print the setting.\v"
    "This is on in a new cluster that was formed without --groups. Groups are "
    "never removed automatically, and `group remove` turns the setting off.",
};

static void print_auto_groups(struct cli *cli, const struct cluster_map *map)
{
    const uint64_t bytes = map->group_bytes;
    char text[16];

    size_format(bytes, text);
    if (cli->output == OUTPUT_JSON)
        json_print(json_pack("{sbsIsb}", "auto_groups", bytes != 0,
                             "group_bytes", (json_int_t)bytes, "on_demand",
                             map->on_demand), cli->out);
    else if (bytes)
        fprintf(cli->out, "groups are added for %s, and when most exceed %s\n",
                map->on_demand ? "a saturated leader" : "new nodes", text);
    else
        fputs("automatic groups are off\n", cli->out);
}

int cmd_auto_groups(struct cli *cli, int argc, char **argv)
{
    struct change_map m = {.what = "auto-groups"};
    struct survey s = {0};
    int code;

    if (cli_parse(cli, &groups_argp, argc, argv, &m.change))
        return EXIT_USAGE;
    code = m.change.kind ? change_map(cli, &m) : EXIT_DONE;
    if (!code)
        code = survey_map(cli, &s);
    if (!code && !s.map)
        code = cli_fail(cli, m.what, COAT_NOT_INITIALISED, "");
    if (!code && s.map && s.map->epoch < m.epoch)
        code = current_map_need(cli, m.what, &s);
    if (!code && s.map)
        print_auto_groups(cli, s.map);
    survey_release(&s);
    return code;
}

/* ---- move-rate ---- */

static error_t take_rate(int key, char *arg, struct argp_state *state)
{
    struct map_change *c = state->input;

    if (key != ARGP_KEY_ARG)
        return ARGP_ERR_UNKNOWN;
    if (c->value)
        argp_error(state, "expected only one SIZE");
    if (!parse_size(arg, &c->value) || c->value < MOVE_RATE_MIN ||
        c->value > MOVE_RATE_MAX)
        argp_error(state, "SIZE must be 64K to 16G, such as 8M, not '%.50s'",
                   arg);
    return 0;
}

static const struct argp rate_argp = {
    .parser = take_rate,
    .args_doc = "[SIZE]",
    .children = cli_common,
    .doc =
    "Limit each slot move to SIZE bytes per second, 64K to 16G (default: 64M). "
    "Without SIZE, print the limit.\v"
    "The limit also applies to moves in progress. It does not apply to the "
    "last pass of a move, during which requests for its slots wait.",
};

static uint64_t read_rate(const struct cluster_map *map)
{
    return map->move_rate;
}

static void print_rate(struct cli *cli, uint64_t bytes)
{
    char text[16];

    size_format(bytes, text);
    if (cli->output == OUTPUT_JSON)
        print_number(cli, "move_rate", bytes);
    else
        fprintf(cli->out, "a slot move copies at most %s per second\n", text);
}

int cmd_move_rate(struct cli *cli, int argc, char **argv)
{
    struct setting t = {.change = {.kind = MAP_MOVE_RATE}, .read = read_rate,
                        .print = print_rate};

    if (cli_parse(cli, &rate_argp, argc, argv, &t.change))
        return EXIT_USAGE;
    return set_or_print(cli, "move-rate", &t);
}

/* ---- read-leases ---- */

#define LEASE_ASSUMPTION                                                       \
    "Leases assume that while any node's clock advances by 400 ms, every "     \
    "other node's advances by at least 300 ms. If a clock stops, as in a "     \
    "paused virtual machine, that node may return stale data for up to 300 "   \
    "ms after it resumes."

static error_t take_switch(int key, char *arg, struct argp_state *state)
{
    struct setting *t = state->input;

    if (key != ARGP_KEY_ARG)
        return ARGP_ERR_UNKNOWN;
    if (state->arg_num)
        argp_error(state, "expected only one of on and off");
    t->change.value = !strcmp(arg, "on");
    t->off = !strcmp(arg, "off");
    if (!t->change.value && !t->off)
        argp_error(state, "expected on or off, not '%.50s'", arg);
    return 0;
}

static const struct argp leases_argp = {
    .parser = take_switch,
    .args_doc = "[on|off]",
    .children = cli_common,
    .doc =
    "Let leaders answer reads under a lease, without a round trip to another "
    "node (default: off). Without an argument, print the current setting.\v"
    LEASE_ASSUMPTION,
};

static uint64_t read_leases(const struct cluster_map *map)
{
    return map->read_leases;
}

static void print_leases(struct cli *cli, uint64_t on)
{
    if (cli->output == OUTPUT_JSON)
        json_print(json_pack("{sb}", "read_leases", on != 0), cli->out);
    else
        fprintf(cli->out, "read leases are %s\n", on ? "on" : "off");
}

int cmd_read_leases(struct cli *cli, int argc, char **argv)
{
    struct setting t = {.change = {.kind = MAP_READ_LEASES},
                        .read = read_leases, .print = print_leases};
    int code;

    if (cli_parse(cli, &leases_argp, argc, argv, &t))
        return EXIT_USAGE;
    code = set_or_print(cli, "read-leases", &t);
    if (!code && t.change.value && cli->output != OUTPUT_JSON)
        fputs(LEASE_ASSUMPTION "\n", cli->out);
    return code;
}

/* ---- follow-clients ---- */

static const struct argp follow_argp = {
    .parser = take_switch,
    .args_doc = "[on|off]",
    .children = cli_common,
    .doc =
    "Lead each group on the node that receives nine tenths of its requests "
    "(default: on; off if upgraded from before 0.4). Without an argument, "
    "print the setting.\v"
    "This saves forwarding, but that node's failure then interrupts all those "
    "groups. With off, the leaders are spread again.",
};

static uint64_t read_following(const struct cluster_map *map)
{
    return !map->ignores_clients;
}

static void print_following(struct cli *cli, uint64_t on)
{
    if (cli->output == OUTPUT_JSON)
        json_print(json_pack("{sb}", "follow_clients", on != 0), cli->out);
    else
        fprintf(cli->out, "leaders %s their clients\n",
                on ? "follow" : "do not follow");
}

int cmd_follow_clients(struct cli *cli, int argc, char **argv)
{
    struct setting t = {.change = {.kind = MAP_FOLLOW_CLIENTS},
                        .read = read_following, .print = print_following};

    if (cli_parse(cli, &follow_argp, argc, argv, &t))
        return EXIT_USAGE;
    return set_or_print(cli, "follow-clients", &t);
}

/* ---- value-limit ---- */

static error_t take_value_limit(int key, char *arg, struct argp_state *state)
{
    struct map_change *c = state->input;

    if (key != ARGP_KEY_ARG)
        return ARGP_ERR_UNKNOWN;
    if (state->arg_num)
        argp_error(state, "expected only one SIZE");
    if (!parse_size(arg, &c->value) || !c->value ||
        c->value % VALUE_BYTES_MAX || c->value > LARGE_VALUE_BYTES_MAX)
        argp_error(state,
                   "SIZE must be a multiple of 16M, up to 128M, not '%.50s'",
                   arg);
    return 0;
}

static const struct argp value_limit_argp = {
    .parser = take_value_limit,
    .args_doc = "[SIZE]",
    .children = cli_common,
    .doc =
    "Let a string, a field or an element have up to SIZE, a multiple of 16M "
    "up to 128M (default: 16M). Without SIZE, print the setting.\v"
    "A higher limit is refused unless every node has the memory for it. After "
    "you lower it, larger values can still be read, moved and restored.",
};

static uint64_t read_value_limit(const struct cluster_map *map)
{
    return value_limit_bytes(map->value_limit);
}

static void print_value_limit(struct cli *cli, uint64_t bytes)
{
    if (cli->output == OUTPUT_JSON)
        print_number(cli, "value_limit", bytes);
    else
        fprintf(cli->out, "a value has at most %u MiB\n",
                (unsigned)(bytes >> 20));
}

int cmd_value_limit(struct cli *cli, int argc, char **argv)
{
    struct setting t = {.change = {.kind = MAP_VALUE_LIMIT},
                        .read = read_value_limit, .print = print_value_limit};

    if (cli_parse(cli, &value_limit_argp, argc, argv, &t.change))
        return EXIT_USAGE;
    return set_or_print(cli, "value-limit", &t);
}
