/* cmd_move.c - the `move` and `rebalance` commands, which move slots between
 * groups. Each move is a change of the map, which the groups then carry out. */
#include <argp.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/current_map.h"
#include "client/cli/admin/plan.h"
#include "client/cli/admin/survey.h"
#include "client/cli/admin/wait_options.h"
#include "client/cli/admin/waiting.h"
#include "client/cli/cluster/cmd_group.h"
#include "client/cli/options.h"
#include "client/cli/report.h"
#include "proto/map/map_group.h"
#include "proto/map/map_move.h"
#include "proto/map/slot_balance.h"

enum { KEY_TO = 300, PLAN_MS = 1000 };

struct move_args {
    struct cli *cli;
    char what[64];
    const char *verb, *operand;
    bool all_of;           /* the operand is "group=N" */
    uint32_t group, to;
    struct slot_set slots;
    uint64_t id;           /* the move to cancel */
    bool compact, stop;
    struct wait_options how;
    /* The moves to wait for, including those that others started. */
    struct map_move *moves;
    unsigned n_moves;
    unsigned misplaced;       /* slots that ended up in the wrong group */
    const char *note;         /* what else a cancellation does, or NULL */
};

/* ---- arguments ---- */

/* Parses a list such as "0-99,500". Returns false if it is invalid. */
static bool read_slots(const char *text, struct slot_set *out)
{
    do {
        char *end;
        unsigned long first = strtoul(text, &end, 10), last = first;
        if (end == text || *text == '-' || *text == '+')
            return false;
        if (*end == '-') {
            text = end + 1;
            last = strtoul(text, &end, 10);
            if (end == text || *text == '-' || *text == '+')
                return false;
        }
        if (last < first || last >= SLOT_COUNT || (*end && *end != ','))
            return false;
        for (; first <= last; first++)
            slot_set_add(out, (unsigned)first);
        text = end + (*end == ',');
        if (!*end)
            return true;
    } while (*text);
    return false;
}

static uint32_t group_number(const char *text, const char *what,
                             struct argp_state *state)
{
    uint64_t n;

    if (!parse_u64(text, &n) || !n || n > UINT32_MAX)
        argp_error(state, "%s must be a group number, not '%.50s'", what,
                   text);
    return (uint32_t)n;
}

static void check(struct move_args *a, struct argp_state *state)
{
    bool slots = a->verb && !strcmp(a->verb, "slots");

    if (!a->verb || (!slots && strcmp(a->verb, "list") &&
                     strcmp(a->verb, "cancel")))
        argp_error(state, "expected slots, list or cancel%s%.50s%s",
                   a->verb ? ", not '" : "", a->verb ? a->verb : "",
                   a->verb ? "'" : "");
    if (!strcmp(a->verb, "list")) {
        if (a->operand || a->to || a->how.wait || a->how.dry_run)
            argp_error(state, "list takes no other arguments");
        return;
    }
    if (!a->operand)
        argp_error(state, slots ? "missing slots, such as 0-99,500 or group=2"
                                : "missing move number: see `coatcheck move "
                                  "list`");
    if (!slots) {
        if (!parse_u64(a->operand, &a->id) || !a->id)
            argp_error(state, "MOVE must be a number from `coatcheck move "
                              "list`, not '%.50s'", a->operand);
        if (a->to || a->how.dry_run)
            argp_error(state, "--to and --dry-run apply only to slots");
        return;
    }
    if (!a->to)
        argp_error(state, "missing --to=GROUP");
    a->all_of = !strncmp(a->operand, "group=", 6);
    if (a->all_of)
        a->group = group_number(a->operand + 6, "group=", state);
    else if (!read_slots(a->operand, &a->slots))
        argp_error(state, "SLOTS must be numbers from 0 to 16383, such as "
                          "0-99,500, or group=2, not '%.50s'", a->operand);
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct move_args *a = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &a->how;
        return 0;
    case KEY_TO:
        a->to = group_number(arg, "--to", state);
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num > 1)
            return ARGP_ERR_UNKNOWN;
        *(state->arg_num ? &a->operand : &a->verb) = arg;
        return 0;
    case ARGP_KEY_END:
        check(a, state);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

/* ---- waiting ---- */

static unsigned slots_elsewhere(const struct cluster_map *map,
                                const struct slot_set *slots, uint32_t group)
{
    unsigned n = 0;

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        n += slot_set_has(slots, s) && map->owner[s] != group;
    return n;
}

/* Returns true once all our moves have left the map. Each result is checked as
 * soon as the move disappears, because its slots may move again later. */
static bool are_over(const struct waiting_poll *l, void *user, unsigned *left)
{
    const struct cluster_map *map = l->s->map;
    struct move_args *a = user;

    for (unsigned i = a->n_moves; i-- > 0;) {
        struct map_move *m = &a->moves[i];
        if (m->id >= map->next_move || map_move_find(map, m->id))
            continue;
        a->misplaced +=
            slots_elsewhere(map, &m->slots, a->id ? m->from : m->to);
        *m = a->moves[--a->n_moves];
    }
    *left = a->n_moves;
    return !*left;
}

/* Returns the exit code after all moves have ended. */
static int judge(struct cli *cli, const struct move_args *a)
{
    if (!a->misplaced)
        return EXIT_DONE;
    if (a->id)
        return cli_error(cli, EXIT_REFUSED, "%s: too late to cancel: the "
                         "target group has already taken over the slots",
                         a->what);
    return cli_error(cli, EXIT_REFUSED, "%s: %u slot%s not moved: a move was "
                     "cancelled in the meantime", a->what, a->misplaced,
                     a->misplaced == 1 ? " has" : "s have");
}

static int wait_for(struct cli *cli, struct move_args *a, uint64_t epoch)
{
    const struct waiting w = {.what = a->what, .unit = "moves",
                              .ms = a->how.ms, .epoch = epoch, .of_moves = true,
                              .done = are_over, .user = a};
    int code = wait_until(cli, &w);

    return code ? code : judge(cli, a);
}

/* ---- starting moves ---- */

/* Plans the next move from the assignment `owner` toward `wanted`: all slots
 * with the same source and target group. */
static int next_move(const uint32_t *owner, const uint32_t *wanted,
                     struct map_change *c)
{
    c->group = c->to = 0;
    c->slots = (struct slot_set){0};
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (owner[s] == wanted[s])
            continue;
        if (!c->group) {
            c->group = owner[s];
            c->to = wanted[s];
        }
        if (owner[s] == c->group && wanted[s] == c->to)
            slot_set_add(&c->slots, s);
    }
    return c->group ? 0 : CHANGED_ALREADY;
}

/* Records the moves that --wait covers, including those started earlier. */
static void note_moves(struct move_args *a, const struct cluster_map *map)
{
    a->moves = xrealloc(a->moves, (map->n_moves + 1) * sizeof *a->moves);
    a->n_moves = 0;
    for (unsigned i = 0; i < map->n_moves; i++) {
        const struct map_move *m = &map->moves[i];
        bool asked = !a->to /* `rebalance` waits for all moves */ ||
                     (m->to == a->to &&
                      (a->all_of ? m->from == a->group
                                 : slot_set_overlaps(&m->slots, &a->slots)));
        if (asked && !m->cancelled)
            a->moves[a->n_moves++] = *m;
    }
}

static int plan_slots(const struct cluster_map *map, struct map_change *c,
                      void *user)
{
    struct move_args *a = user;
    uint32_t owner[SLOT_COUNT], wanted[SLOT_COUNT];

    if (!map_group_find(map, a->to))
        return cli_error(a->cli, EXIT_NOT_FOUND, "%s: there is no group %u",
                         a->what, a->to);
    if (a->all_of && !map_group_find(map, a->group))
        return cli_error(a->cli, EXIT_NOT_FOUND, "%s: there is no group %u",
                         a->what, a->group);
    note_moves(a, map);
    map_owners_after_moves(map, owner);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        wanted[s] = (a->all_of ? owner[s] == a->group
                               : slot_set_has(&a->slots, s))
                        ? a->to
                        : owner[s];
    return next_move(owner, wanted, c);
}

static int plan_balance(const struct cluster_map *map, struct map_change *c,
                        void *user)
{
    struct slot_balance *b = slot_balance_new(map);
    bool found = false;

    note_moves(user, map);
    for (unsigned i = 1; i < b->n; i++)
        b->groups[i].placing = true;
    /* A compaction ends with the right shares, and would undo these moves. */
    for (unsigned i = 1; i < b->n && !found && !map->compacting; i++)
        found = slot_balance_next(b, i, c);
    free(b);
    return found ? 0 : CHANGED_ALREADY;
}

static void print_started(struct cli *cli, const struct map_change *c,
                          uint64_t id)
{
    unsigned n = slot_set_count(&c->slots);

    if (cli->output != OUTPUT_JSON)
        fprintf(cli->out,
                "move %lu: moving %u slot%s from group %u to group %u\n",
                (unsigned long)id, n, n == 1 ? "" : "s", c->group, c->to);
}

static void print_summary(struct cli *cli, json_t *list)
{
    json_t *j;

    if (cli->output == OUTPUT_JSON) {
        j = json_object();
        json_object_set(j, "moves", list);
        json_print(j, cli->out);
    } else if (!json_array_size(list)) {
        fprintf(cli->out, "no new moves are needed: the slots are already in "
                "place or being moved\n");
    }
}

static json_t *move_json(const struct map_change *c, uint64_t id)
{
    json_t *j = json_object();

    json_object_set_new(j, "move", json_integer((json_int_t)id));
    json_object_set_new(j, "from", json_integer(c->group));
    json_object_set_new(j, "to", json_integer(c->to));
    json_object_set_new(j, "slots", json_integer(slot_set_count(&c->slots)));
    return j;
}

/* For --dry-run: prints the moves that would be started. */
static int show_all(struct cli *cli, struct move_args *a,
                    int (*plan)(const struct cluster_map *,
                                struct map_change *, void *), json_t *list)
{
    struct map_change c = {.kind = MAP_MOVE_BEGIN};
    const char *why = NULL;
    struct survey s;
    uint64_t id;
    int code = survey_map(cli, &s);

    if (!code && !s.map)
        code = cli_fail(cli, a->what, COAT_NOT_INITIALISED, "");
    if (!code)
        current_map_try(cli, &s, CURRENT_MAP_QUICK_MS);
    while (!code && !(code = plan(s.map, &c, a))) {
        if (map_change_apply(s.map, &c, &id, &why)) {
            code = cli_error(cli, EXIT_REFUSED, "%s: refused: %s", a->what,
                             why);
            break;
        }
        json_array_append_new(list, move_json(&c, id));
        print_started(cli, &c, id);
    }
    survey_release(&s);
    return code;
}

/* Starts moves one at a time, until `plan` finds no more. */
static int begin_all(struct cli *cli, struct move_args *a,
                     int (*plan)(const struct cluster_map *,
                                 struct map_change *, void *))
{
    json_t *list = json_array();
    int code = a->how.dry_run ? show_all(cli, a, plan, list) : EXIT_DONE;
    uint64_t epoch = 0;

    while (!code && !a->how.dry_run) {
        struct change_map m = {.what = a->what, .plan = plan, .user = a,
                               .undoable = true,
                               .change = {.kind = MAP_MOVE_BEGIN}};
        code = change_map(cli, &m);
        epoch = m.epoch;
        if (code)
            break;
        json_array_append_new(list, json_integer((json_int_t)m.id));
        print_started(cli, &m.change, m.id);
    }
    if (code == CHANGED_ALREADY)
        code = EXIT_DONE;
    if (!code)
        print_summary(cli, list);
    json_decref(list);
    if (!code && a->n_moves && a->how.wait && !a->how.dry_run)
        code = wait_for(cli, a, epoch);
    free(a->moves);
    return code;
}

/* ---- list, cancel ---- */

static const char *state_of(const struct cluster_map *map,
                            const struct map_move *m)
{
    return m->taken                         ? "taken"
           : m->cancelled                   ? "cancelled"
           : map_move_of(map, m->from) == m ? "copying"
                                            : "waiting";
}

/* Returns the plan's line of this kind for the move, or an empty line. */
static const struct plan_line *line_of(const struct plan_reply *plan,
                                       uint64_t move, enum plan_line_kind kind)
{
    static const struct plan_line none;

    for (unsigned i = 0; i < plan->n; i++)
        if (plan->lines[i].move == move && plan->lines[i].kind == kind)
            return &plan->lines[i];
    return &none;
}

static void list_one(struct cli *cli, const struct cluster_map *map,
                     const struct map_move *m, const struct plan_reply *plan,
                     json_t *all)
{
    const struct plan_line *now = line_of(plan, m->id, PLAN_LINE_NOW);
    const struct plan_line *waits = line_of(plan, m->id, PLAN_LINE_WAITING);
    unsigned slots = slot_set_count(&m->slots);
    char progress[PLAN_PROGRESS_SIZE];
    json_t *j;

    if (cli->output != OUTPUT_JSON) {
        plan_progress(now, progress);
        fprintf(cli->out, "move %lu: %u slot%s of group %u to group %u: %s%s\n",
                (unsigned long)m->id, slots, slots == 1 ? "" : "s", m->from,
                m->to, state_of(map, m), progress);
        if (waits->move)
            fprintf(cli->out, "  %s\n", waits->text);
        return;
    }
    j = json_object();
    json_object_set_new(j, "move", json_integer((json_int_t)m->id));
    json_object_set_new(j, "from", json_integer(m->from));
    json_object_set_new(j, "to", json_integer(m->to));
    json_object_set_new(j, "slots", json_integer(slots));
    json_object_set_new(j, "state", json_string(state_of(map, m)));
    plan_progress_json(now, j);
    if (waits->move)
        json_object_set_new(j, "waits", json_string(waits->text));
    json_array_append_new(all, j);
}

static int list(struct cli *cli)
{
    struct plan_reply plan = {0};
    json_t *all = json_array();
    struct survey s;
    int code = survey_map(cli, &s);

    if (!code && !s.map)
        code = cli_fail(cli, "move list", COAT_NOT_INITIALISED, "");
    /* If the meta group has no leader, list only what the map shows. */
    if (!code && s.map->n_moves &&
        plan_of(&s, 0, MIN_OF(cli->timeout, (unsigned)PLAN_MS), &plan))
        plan_reply_release(&plan);
    for (unsigned i = 0; !code && i < s.map->n_moves; i++)
        list_one(cli, s.map, &s.map->moves[i], &plan, all);
    if (!code && cli->output == OUTPUT_JSON)
        json_print(json_incref(all), cli->out);
    json_decref(all);
    plan_reply_release(&plan);
    survey_release(&s);
    return code;
}

static const char *cancel_note(const struct cluster_map *map,
                               const struct map_move *m)
{
    const struct map_group *from = map_group_find(map, m->from);

    if (!from->placing && !map_group_find(map, m->to)->placing &&
        !map->compacting)
        return NULL;
    if (from->state == GROUP_LEAVING)
        return "its source group is no longer being removed: `coatcheck group "
               "remove` resumes that";
    return map->compacting
               ? "the compaction has stopped: `coatcheck rebalance --compact` "
                 "resumes it"
               : "its groups keep the slots that they have: `coatcheck "
                 "rebalance` gives them their shares";
}

/* Remembers the move that is to be canceled. If it has since left the map, it
 * has ended, possibly through an attempt whose reply was lost; the owners of
 * its slots then show whether it was canceled. */
static int note_cancelled(const struct cluster_map *map, struct map_change *c,
                          void *user)
{
    const struct map_move *m = map_move_find(map, c->value);
    struct move_args *a = user;

    if (m) {
        a->moves[0] = *m;
        a->n_moves = 1;
        a->note = m->cancelled ? a->note : cancel_note(map, m);
    } else if (a->n_moves && c->value < map->next_move) {
        a->misplaced = slots_elsewhere(map, &a->moves->slots, a->moves->from);
        return CHANGED_ALREADY;
    }
    return 0;
}

static int cancel(struct cli *cli, struct move_args *a)
{
    struct change_map m = {.what = a->what, .plan = note_cancelled, .user = a,
                           .change = {.kind = MAP_MOVE_CANCEL,
                                      .value = a->id}};
    json_t *j;
    int code;

    a->moves = xcalloc(1, sizeof *a->moves);
    code = change_map(cli, &m);
    if (code == CHANGED_ALREADY)
        code = judge(cli, a);
    else if (!code && a->how.wait)
        code = wait_for(cli, a, m.epoch);
    free(a->moves);
    if (code)
        return code;
    if (cli->output == OUTPUT_JSON) {
        j = json_object();
        json_object_set_new(j, "move", json_integer((json_int_t)a->id));
        json_object_set_new(j, "state", json_string("cancelled"));
        json_print(j, cli->out);
    } else {
        fprintf(cli->out, "move %lu is cancelled\n", (unsigned long)a->id);
    }
    fflush(cli->out);
    if (a->note)
        fprintf(cli->err, "coatcheck: %s: %s\n", a->what, a->note);
    return EXIT_DONE;
}

/* ---- the commands ---- */

static const struct argp_option move_options[] = {
    {"to", KEY_TO, "GROUP", 0, "The group that receives the slots", 0},
    {0},
};

static const struct argp move_argp = {
    move_options, take, "slots SLOTS --to=GROUP\nlist\ncancel MOVE",
    "Move slots and their keys to another group while they are in use. SLOTS "
    "is a list of numbers and ranges, such as 0-99,500, or group=2 for all "
    "slots of group 2.\v"
    "Clients are served throughout. A group takes part in one move at a time; "
    "its other moves wait. You can cancel a move until the target group has "
    "taken over, and the slots then stay where they are. That also stops the "
    "change of groups or the compaction that needed the move. All of these "
    "commands are safe to repeat.",
    wait_children, NULL, NULL};

int cmd_move(struct cli *cli, int argc, char **argv)
{
    struct move_args a = {.cli = cli};

    if (cli_parse(cli, &move_argp, argc, argv, &a))
        return EXIT_USAGE;
    snprintf(a.what, sizeof a.what, "move %s%s%.30s", a.verb,
             a.operand ? " " : "", a.operand ? a.operand : "");
    if (!strcmp(a.verb, "list"))
        return list(cli);
    return a.id ? cancel(cli, &a) : begin_all(cli, &a, plan_slots);
}

static const struct option_row balance_rows[] = {
    {"compact", NULL, OPTION_FLAG(move_args, compact),
     "Give each group one range of slots"},
    {"stop", NULL, OPTION_FLAG(move_args, stop),
     "With --compact: start no further moves"},
    {0},
};
OPTIONS_FOR_ARGP(balance_options, balance_rows)

static error_t take_balance(int key, char *arg, struct argp_state *state)
{
    struct move_args *a = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &a->how;
        return 0;
    case ARGP_KEY_END:
        if (a->stop && (!a->compact || a->how.wait || a->how.dry_run))
            argp_error(state, "--stop needs --compact, and takes neither "
                              "--wait nor --dry-run");
        return 0;
    default:
        return options_take(balance_rows, a, key, arg, state);
    }
}

static const struct argp balance_argp = {
    balance_options, take_balance, "",
    "Give each group its share of the slots, according to its weight. Moves as "
    "few slots as possible; `coatcheck move list` shows the moves.\v"
    "--compact shrinks the slot table that clients download. In a cluster "
    "created by release 0.2.0 or earlier, it moves most of the data, so check "
    "its cost with --dry-run. It continues in the background, also after "
    "restarts, and is safe to repeat.",
    wait_children, NULL, NULL};

int cmd_rebalance(struct cli *cli, int argc, char **argv)
{
    struct move_args a = {.cli = cli, .what = "rebalance"};

    if (cli_parse(cli, &balance_argp, argc, argv, &a))
        return EXIT_USAGE;
    if (a.compact)
        return a.stop ? compact_stop(cli) : compact_start(cli, &a.how);
    return begin_all(cli, &a, plan_balance);
}
