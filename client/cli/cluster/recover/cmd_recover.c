/* cmd_recover.c - the `recover` command, for a cluster that has lost most of
 * its machines, or of a group's replicas (proto/map/recover.h). */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/cli/admin/meta_request.h"
#include "client/cli/admin/slot_locks.h"
#include "client/cli/admin/survey.h"
#include "client/cli/cluster/recover/recover_force.h"
#include "client/cli/cluster/recover/recover_read.h"
#include "client/cli/options.h"
#include "client/cli/report.h"
#include "proto/map/map_recover.h"
#include "proto/map/recover.h"
#include "proto/op/round.h"

enum { KEY_LOST = 300, KEY_PREFER };

struct args {
    uint32_t lost[NODE_COUNT_MAX];
    unsigned n_lost;
    bool force, no_read;
    enum { PREFER_UNSAID, PREFER_SOUND, PREFER_LATEST } prefer;
};

/* Parses a list such as "2,3". Returns NULL, or an error message. */
static const char *take_lost(struct args *a, const char *text)
{
    for (;;) {
        char *end;
        unsigned long node;
        errno = 0;
        node = strtoul(text, &end, 10);
        if (errno || end == text || *text < '0' || *text > '9' || !node ||
            node > UINT32_MAX)
            return "must be a list of node numbers, such as 2,3";
        if (a->n_lost == NODE_COUNT_MAX)
            return "lists more nodes than a cluster can have";
        a->lost[a->n_lost++] = (uint32_t)node;
        if (!*end)
            return NULL;
        if (*end != ',')
            return "must be a list of node numbers, such as 2,3";
        text = end + 1;
    }
}

static const struct option_row rows[] = {
    {"lost", "NODE,...", OPTION_CASE(KEY_LOST),
     "The numbers of the nodes that are permanently lost, if any"},
    {"force", NULL, OPTION_FLAG(args, force),
     "Restart the affected groups from their surviving replicas; writes that "
     "those replicas lack are lost"},
    {"prefer", "WHICH", OPTION_CASE(KEY_PREFER),
     "If the replica with the latest writes has a damaged store and another "
     "replica does not: continue from the 'sound' or the 'latest' one"},
    {"no-read", NULL, OPTION_FLAG(args, no_read),
     "Do not verify the surviving stores first; this is faster, but a damaged "
     "store may be chosen"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct args *a = state->input;
    const char *wrong;

    switch (key) {
    case KEY_LOST:
        wrong = take_lost(a, arg);
        if (wrong)
            argp_error(state, "--lost %s", wrong);
        return 0;
    case KEY_PREFER:
        a->prefer = !strcmp(arg, "sound")    ? PREFER_SOUND
                    : !strcmp(arg, "latest") ? PREFER_LATEST
                                             : PREFER_UNSAID;
        if (a->prefer == PREFER_UNSAID)
            argp_error(state, "--prefer must be sound or latest");
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state,
                   "unexpected argument '%s': list the lost nodes with --lost",
                   arg);
        return 0;
    default:
        return options_take(rows, a, key, arg, state);
    }
}

static const struct argp argp = {
    options, take, "",
    "Use this after machines are lost permanently, or if so many replicas are "
    "damaged that the cluster cannot rebuild them. It shows which groups have "
    "lost the majority of their replicas, which replicas survive, and the time "
    "after which acknowledged writes may be missing. It changes nothing "
    "without --force.\v"
    "The command is refused if a node listed in --lost answers or is in "
    "contact with another node, or if any other node does not answer. After "
    "--force, keep the lost nodes switched off. Safe to repeat: it continues "
    "where it stopped.",
    cli_common, NULL, NULL};

/* ---- the report ---- */

/* Formats a time as "2026-12-24 21:03:11.123 UTC". */
static void moment_format(uint64_t ms, char *text, size_t size)
{
    time_t s = (time_t)(ms / 1000);
    char day[32] = "";
    struct tm tm;

    if (gmtime_r(&s, &tm))
        strftime(day, sizeof day, "%Y-%m-%d %H:%M:%S", &tm);
    snprintf(text, size, "%s.%03u UTC", day, (unsigned)(ms % 1000));
}

static void name_group(uint32_t group, char *text, size_t size)
{
    if (group)
        snprintf(text, size, "group %" PRIu32, group);
    else
        snprintf(text, size, "the meta group");
}

static const char *flaw_of(enum inspection store)
{
    return store == INSPECTION_DAMAGED  ? "is damaged"
           : store == INSPECTION_FAILED ? "could not be verified"
                                        : "was not verified";
}

static void print_survivor(const struct cli *cli,
                           const struct recover_group *g)
{
    if (g->ahead.node)
        fprintf(cli->out, "  node %" PRIu32 " has the latest data, up to entry "
                "%" PRIu64 " of term %" PRIu64 ", but its store %s\n",
                g->ahead.node, g->ahead.last_index, g->ahead.last_term,
                flaw_of(g->ahead.store));
    fprintf(cli->out, "  node %" PRIu32 " %s, up to entry %" PRIu64 " of term %"
            PRIu64 "\n", g->node,
            g->ahead.node ? "is used with --prefer sound"
                          : "has the latest data",
            g->last_index, g->last_term);
}

static void print_store(const struct cli *cli, const struct recover_group *g)
{
    if (g->store == INSPECTION_SOUND)
        return;
    fprintf(cli->out, "  the store of node %" PRIu32 " %s: %s\n", g->node,
            flaw_of(g->store),
            g->store == INSPECTION_DAMAGED
                ? "records of any age are missing or wrong, and the group may "
                  "stop"
                : "it may be damaged");
}

static void print_damage(const struct cli *cli, const struct recover_group *g)
{
    if (g->damaged && !g->awaited)
        fprintf(cli->out, "  %u of its replicas %s damaged; --force keeps the "
                "damaged files\n", g->damaged, g->damaged == 1 ? "is" : "are");
    if (g->awaited)
        fprintf(cli->out, "  but check node %" PRIu32 ": %s\n", g->awaited,
                g->not_yet);
}

static void print_lost(const struct cli *cli, const struct recover_group *g,
                       const char *name, unsigned slots)
{
    uint64_t open = g->last_index - MIN_OF(g->certain, g->last_index);
    char since[64] = "at any time";

    if (g->since_ms) {
        memcpy(since, "after ", 7);
        moment_format(g->since_ms, since + 6, sizeof since - 6);
    }
    fprintf(cli->out,
            "%s has lost its majority: %u of %u voters %s left\n", name,
            g->left, g->voters, g->left == 1 ? "is" : "are");
    print_damage(cli, g);
    print_survivor(cli, g);
    if (g->quarantined)
        fputs("  that replica is quarantined: it continues from its store and "
              "the readable start of its log\n", cli->out);
    if (g->entries_lost)
        fprintf(cli->out, "  at least %" PRIu64 " later %s lost\n",
                g->entries_lost,
                g->entries_lost == 1 ? "entry is" : "entries are");
    fprintf(cli->out, "  %s acknowledged %s may be missing\n",
            g->group ? "writes" : "cluster map changes", since);
    if (open == 1)
        fputs("  its last entry may or may not have been acknowledged\n",
              cli->out);
    else if (open)
        fprintf(cli->out, "  its last %" PRIu64 " entries may or may not have "
                "been acknowledged\n", open);
    print_store(cli, g);
    if (g->group)
        fprintf(cli->out, "  it has %u of %d slots\n", slots, SLOT_COUNT);
}

static void print_gone(const struct cli *cli, const struct recover_group *g,
                       const char *name, unsigned slots)
{
    fprintf(cli->out, "%s %s (%u of %d slots)\n", name,
            g->awaited ? "is out of service, but its data may be intact"
                       : "is gone: no surviving node has its data",
            slots, SLOT_COUNT);
    print_damage(cli, g);
    if (!g->not_yet && g->group)
        fprintf(cli->out, "  --force removes it from the cluster and gives its "
                "slots, without their keys, to the other groups\n");
}

static void print_count(const struct cli *cli, unsigned n, const char *text)
{
    if (n)
        fprintf(cli->out, "%u slot%s: %s\n", n, n == 1 ? "" : "s", text);
}

/* Reports the slots that may have lost more than their latest writes. */
static void print_slots(const struct cli *cli,
                        const struct claims_summary *said)
{
    print_count(cli, said->disputed, "two groups claim them; they go to the "
                "group that owned them last");
    print_count(cli, said->sent, "only the copy made by a move survives; "
                "writes since that move began may be missing");
    print_count(cli, said->partly, "only part of the copy made by a move "
                "survives; any of their keys may be missing, however old");
    print_count(cli, said->empty, "no surviving group has them; all their "
                "keys are lost, however old");
    print_count(cli, said->unsure, "they were being moved, and the outcome "
                "depends on entries that are not applied yet; any of their "
                "keys may be missing, however old");
}

static bool touches_data(const struct cluster_map *map,
                         const struct recover_group *all)
{
    for (unsigned i = 1; i < map->n_groups; i++)
        if (all[i].state != RECOVER_FINE)
            return true;
    return false;
}

/* Counts the moves that --force ends: all of them, unless only the meta group
 * needs recovery. */
static unsigned moves_ended(const struct cluster_map *map,
                            const struct recover_group *all)
{
    return touches_data(map, all) ? map->n_moves : 0;
}

/* Warns that transactions across groups may be half applied. Does so even if no
 * slot is locked, because the locks may be in lost log entries. */
static void print_transactions(const struct cli *cli, const struct survey *s)
{
    slot_locks_print(s, 0, "unfinished transactions have locked these slots:\n",
                     cli->out);
    fputs("transactions across groups may be half applied: the last round of "
          "each keyspace, and any whose writes are among those missing\n",
          cli->out);
}

/* Prints the report. `said` is NULL if the outcome for the slots is unknown. */
static void print_report(const struct cli *cli, const struct survey *s,
                         const struct recover_group *all,
                         const struct claims_summary *said, bool forced)
{
    const struct cluster_map *map = s->map;
    unsigned fine = 0, lost = 0, moves = moves_ended(map, all);
    char name[32];

    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct recover_group *g = &all[i];
        unsigned slots = map_slots_of(map, g->group);
        name_group(g->group, name, sizeof name);
        fine += g->state == RECOVER_FINE;
        lost += g->state == RECOVER_LOST || g->awaited;
        if (g->state == RECOVER_LOST)
            print_lost(cli, g, name, slots);
        else if (g->state == RECOVER_GONE)
            print_gone(cli, g, name, slots);
    }
    for (unsigned i = 0; i < map->n_groups; i++) {
        name_group(all[i].group, name, sizeof name);
        if (all[i].state == RECOVER_FINE)
            fprintf(cli->out, "%s has its majority and all its data\n", name);
    }
    if (moves)
        fprintf(cli->out, "--force ends all slot moves (%u)\n", moves);
    if (said)
        print_slots(cli, said);
    else
        fprintf(cli->out, "some groups did not report their slots: in slots "
                "that have moved, any key may be missing, however old\n");
    if (touches_data(map, all))
        print_transactions(cli, s);
    if (map->archive_interval_ms && fine < map->n_groups)
        fputs("the archive or a standby may have the missing writes; after "
              "--force, the archive starts a new timeline, and standbys must "
              "be created again\n", cli->out);
    fprintf(cli->out, "%u of %u groups have their majority, %u have lost it, "
            "%u are gone%s\n", fine, map->n_groups, lost,
            map->n_groups - fine - lost,
            forced ? "" : "; nothing was changed");
}

static const char *store_word(enum inspection store)
{
    return store == INSPECTION_SOUND     ? "sound"
           : store == INSPECTION_DAMAGED ? "damaged"
           : store == INSPECTION_FAILED  ? "unreadable"
                                         : "unread";
}

static json_t *group_json(const struct cluster_map *map,
                          const struct recover_group *g)
{
    static const char *const states[] = {
        [RECOVER_FINE] = "fine", [RECOVER_LOST] = "lost",
        [RECOVER_GONE] = "gone"};
    const char *state =
        g->state == RECOVER_GONE && g->awaited ? "waiting" : states[g->state];
    json_t *j = json_object();

    json_object_set_new(j, "group", json_integer(g->group));
    json_object_set_new(j, "state", json_string(state));
    json_object_set_new(j, "slots", json_integer(map_slots_of(map, g->group)));
    json_object_set_new(j, "voters", json_integer(g->voters));
    json_object_set_new(j, "voters_left", json_integer(g->left));
    json_object_set_new(j, "damaged", json_integer(g->damaged));
    if (g->state != RECOVER_LOST)
        return j;
    json_object_set_new(j, "node", json_integer(g->node));
    json_object_set_new(j, "replica", json_u64(g->replica));
    json_object_set_new(j, "last_term", json_u64(g->last_term));
    json_object_set_new(j, "last_index", json_u64(g->last_index));
    json_object_set_new(j, "certain_index", json_u64(g->certain));
    json_object_set_new(j, "missing_after_ms", json_u64(g->since_ms));
    json_object_set_new(j, "quarantined", json_boolean(g->quarantined));
    json_object_set_new(j, "entries_lost", json_u64(g->entries_lost));
    json_object_set_new(j, "store", json_string(store_word(g->store)));
    if (g->ahead.node)
        json_object_set_new(
            j, "ahead",
            json_pack("{sIsososs}", "node", (json_int_t)g->ahead.node,
                      "last_term", json_u64(g->ahead.last_term), "last_index",
                      json_u64(g->ahead.last_index), "store",
                      store_word(g->ahead.store)));
    return j;
}

static void print_json(const struct cli *cli, const struct survey *s,
                       const struct recover_group *all,
                       const struct claims_summary *said, bool changed)
{
    const struct cluster_map *map = s->map;
    json_t *j = json_object(), *groups = json_array();

    for (unsigned i = 0; i < map->n_groups; i++)
        json_array_append_new(groups, group_json(map, &all[i]));
    json_object_set_new(j, "groups", groups);
    json_object_set_new(j, "changed", json_boolean(changed));
    json_object_set_new(j, "moves_ended", json_integer(moves_ended(map, all)));
    json_object_set_new(j, "locks", slot_locks_json(s, 0));
    if (said) {
        json_object_set_new(j, "slots_disputed", json_integer(said->disputed));
        json_object_set_new(j, "slots_sent", json_integer(said->sent));
        json_object_set_new(j, "slots_partly", json_integer(said->partly));
        json_object_set_new(j, "slots_empty", json_integer(said->empty));
        json_object_set_new(j, "slots_unsure", json_integer(said->unsure));
    }
    json_print(j, cli->out);
}

/* ---- the command ---- */

/* Joins the lines of `why` into one error message. */
static int refuse(struct cli *cli, const struct buf *why)
{
    char *text = NULL;
    size_t size;
    FILE *f = open_memstream(&text, &size);
    int code;

    if (!f)
        abort();
    for (size_t i = 0; i + 1 < why->size; i++) /* omit the final newline */
        fputs(why->data[i] == '\n' ? "; " : (char[]){(char)why->data[i], 0}, f);
    fclose(f);
    code = cli_error(cli, EXIT_REFUSED, "recover: refused: %s", text);
    free(text);
    return code;
}

/* Returns 0 if every group can be recovered, otherwise the exit code. */
static int check(struct cli *cli, const struct recover_input *q,
                 const struct recover_group *all, const struct args *a)
{
    unsigned gone = 0, heirs = 0;

    for (unsigned i = 0; i < q->map->n_groups; i++) {
        char name[32];
        gone += all[i].state == RECOVER_GONE;
        heirs += i && all[i].state != RECOVER_GONE &&
                 q->map->groups[i].state == GROUP_SERVING;
        name_group(all[i].group, name, sizeof name);
        if (all[i].awaited)
            return cli_error(cli, EXIT_REFUSED, "recover: refused: %s cannot "
                             "be recovered yet: on node %" PRIu32 ", %s", name,
                             all[i].awaited, all[i].not_yet);
        if (all[i].state == RECOVER_GONE && !all[i].group)
            return cli_error(cli, EXIT_REFUSED, "recover: refused: no "
                             "surviving node has the meta group's data: save "
                             "the keys with `coatcheck dump --all-keyspaces`, "
                             "or restore a backup, into a new cluster");
        if (all[i].not_yet)
            return cli_error(cli, EXIT_REFUSED, "recover: refused: %s cannot "
                             "be recovered yet: %s", name, all[i].not_yet);
        if (all[i].ahead.node && a->prefer == PREFER_UNSAID)
            return cli_error(cli, EXIT_REFUSED, "recover: refused: node "
                             "%" PRIu32 " has the latest data of %s, but its "
                             "store %s: review the report without --force, "
                             "then add --prefer sound or --prefer latest",
                             all[i].ahead.node, name,
                             flaw_of(all[i].ahead.store));
    }
    if (gone && !heirs)
        return cli_error(cli, EXIT_REFUSED, "recover: refused: no serving "
                         "group is left to take the slots: restore a backup "
                         "into a new cluster");
    return 0;
}

static int force(struct cli *cli, const struct survey *s,
                 const struct recover_input *q, const struct recover_group *all,
                 const struct claims_summary *foreseen, const struct args *a)
{
    struct claims_summary said = {0};
    int code = check(cli, q, all, a);
    bool affected, damaged = false;

    if (code)
        return code;
    if (cli->output != OUTPUT_JSON)
        print_report(cli, s, all, foreseen, true);
    fflush(cli->out);
    code = recover_force(cli, s, q, &said);
    /* Report these slots after an error too: a later run may not see them. */
    affected = said.disputed || said.sent || said.partly || said.empty;
    if (cli->output == OUTPUT_JSON) {
        if (affected || !code)
            print_json(cli, s, all, &said, true);
        return code;
    }
    if (affected)
        fprintf(cli->out, "Outcome for the affected slots:\n");
    print_slots(cli, &said);
    if (code)
        return code;
    fprintf(cli->out,
            "All slots are served again. Each group that lost its majority has "
            "one replica until nodes are available for more (see `coatcheck "
            "plan`).\n");
    for (unsigned i = 0; i < q->map->n_groups; i++)
        damaged |= all[i].state != RECOVER_FINE && all[i].damaged;
    if (damaged)
        fputs("The damaged files stay in groups/*.damaged-* of the data "
              "directories until you delete them.\n", cli->out);
    if (q->n_lost)
        fputs("Keep the lost nodes off. A lost node that returns is refused "
              "and keeps its data. But if several return and cannot reach the "
              "other nodes, they could serve their old data.\n", cli->out);
    return 0;
}

/* Returns true if an earlier run has started a recovery that may be
 * unfinished. */
static bool is_begun(const struct cluster_map *map)
{
    bool begun = false;

    for (unsigned i = 0; i < map->n_nodes; i++)
        begun |= map->nodes[i].lost;
    for (unsigned i = 0; i < map->n_groups; i++)
        begun |= map->groups[i].sealed || map->groups[i].replicas[0].was;
    return begun;
}

static int judge(struct cli *cli, const struct survey *s,
                 const struct recover_input *q, const struct args *a)
{
    const struct cluster_map *map = q->map;
    struct recover_group *all = xcalloc(map->n_groups, sizeof *all);
    const struct claims_summary *foreseen;
    struct claims_summary said;
    struct buf why = {0};
    unsigned fine = 0;
    bool needed;
    int code = 0;

    if (!recover_possible(q, &why)) {
        code = refuse(cli, &why);
        goto out;
    }
    for (unsigned i = 0; i < map->n_groups; i++) {
        all[i] = recover_group(q, &map->groups[i]);
        fine += all[i].state == RECOVER_FINE;
    }
    foreseen = recover_predict(q, &said) ? &said : NULL;
    needed = fine < map->n_groups || is_begun(map);
    if (needed && map->role.kind == CLUSTER_STANDBY)
        code = cli_error(cli, EXIT_REFUSED,
                         "recover: refused: a recovered standby could lack "
                         "changes: create a new standby instead");
    else if (needed && map->restoring)
        code = cli_error(cli, EXIT_REFUSED,
                         "recover: refused: the restore did not finish, so "
                         "groups may hold only part of the backup: create a "
                         "new cluster and restore again");
    else if (needed && a->force)
        code = force(cli, s, q, all, foreseen, a);
    else if (fine == map->n_groups && !map_is_recovering(map))
        code = cli_error(cli, EXIT_REFUSED,
                         "recover: refused: there is nothing to do: every "
                         "group has its majority, and rebuilds damaged "
                         "replicas itself; use `coatcheck node replace` "
                         "or `node remove` for lost nodes");
    else if (cli->output == OUTPUT_JSON)
        print_json(cli, s, all, foreseen, false);
    else
        print_report(cli, s, all, foreseen, false);
out:
    buf_release(&why);
    free(all);
    return code;
}

/* The latest survey of the cluster. */
struct found {
    struct survey s;
    struct recover_status *told;
    struct recover_store *stores;
    struct recover_input q;
};

static int survey_once(struct cli *cli, struct found *f)
{
    int code;

    survey_release(&f->s);
    code = survey_map(cli, &f->s);
    if (!code && !f->s.map)
        code = cli_fail(cli, "recover", COAT_NOT_INITIALISED, "");
    if (code)
        return code;
    f->s.claims = true;
    survey_nodes(cli, &f->s);
    free(f->told);
    f->q.told = f->told = recover_answers(&f->s);
    f->q.n_told = f->s.n_nodes;
    f->q.map = f->s.map;
    return 0;
}

static bool map_is_outdated(const struct recover_input *q)
{
    for (unsigned i = 0; i < q->n_told; i++)
        if (q->told[i].answered && q->told[i].status.map_epoch > q->map->epoch)
            return true;
    return false;
}

/* Surveys the cluster, again if its map changed meanwhile. That is likely while
 * the controller reacts to the lost nodes. */
static int refresh(struct cli *cli, struct found *f)
{
    enum { SURVEYS_MAX = 8 };
    int code = survey_once(cli, f);

    for (unsigned i = 1; i < SURVEYS_MAX && !code && map_is_outdated(&f->q);
         i++)
        code = survey_once(cli, f);
    return code;
}

/* Returns true if the replica that an earlier run chose is not running yet. */
static bool survivor_is_starting(const struct recover_input *q)
{
    struct buf why = {0};
    bool possible = recover_possible(q, &why);

    buf_release(&why);
    for (unsigned i = 0; possible && i < q->map->n_groups; i++) {
        const struct map_group *g = &q->map->groups[i];
        if (g->n_replicas == 1 && g->replicas[0].was &&
            recover_group(q, g).awaited)
            return true;
    }
    return false;
}

static bool is_reopening(const struct recover_input *q)
{
    for (unsigned i = 0; i < q->n_told; i++) {
        const struct node_status *s = &q->told[i].status;
        for (unsigned k = 0; q->told[i].answered && k < s->n_replicas; k++)
            if (s->replicas[k].inspection == INSPECTION_PENDING &&
                !s->replicas[k].last_term)
                return true;
    }
    return false;
}

static int await_survivors(struct cli *cli, struct found *f)
{
    enum { POLL_MS = 200 };
    uint64_t end = meta_request_now() + cli->timeout;
    int code;

    while (!(code = refresh(cli, f)) &&
           (survivor_is_starting(&f->q) || is_reopening(&f->q)) &&
           meta_request_now() < end)
        meta_request_pause(POLL_MS);
    return code;
}

/* Has the nodes try again to open the stores that would be given up. */
static int reopen_stores(struct cli *cli, struct found *f)
{
    struct buf why = {0};
    unsigned n = 0;
    struct recover_store *stores =
        recover_possible(&f->q, &why) ? recover_closed(&f->q, &n) : NULL;
    int code = n ? recover_reopen(cli, &f->s, stores, n) : 0;

    buf_release(&why);
    free(stores);
    return code || !n ? code : await_survivors(cli, f);
}

/* Verifies the surviving stores, unless recovery would be refused anyway. That
 * can take long, so the cluster is surveyed again afterward. */
static int read_stores(struct cli *cli, struct found *f)
{
    struct buf why = {0};
    bool refused = !recover_possible(&f->q, &why) || f->s.map->restoring ||
                   f->s.map->role.kind == CLUSTER_STANDBY;
    struct recover_store *stores;
    unsigned n;
    int code;

    buf_release(&why);
    if (refused)
        return 0;
    stores = recover_stores(&f->q, &n);
    free(f->stores);
    f->q.stores = f->stores = stores;
    f->q.n_stores = n;
    if (!recover_unread(stores, n))
        return 0;
    code = recover_read(cli, &f->s, stores, n);
    return code ? code : refresh(cli, f);
}

int cmd_recover(struct cli *cli, int argc, char **argv)
{
    struct args a = {0};
    struct found f = {0};
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    f.q = (struct recover_input){.lost = a.lost, .n_lost = a.n_lost,
                                 .prefer_latest = a.prefer == PREFER_LATEST};
    code = await_survivors(cli, &f);
    if (!code)
        code = reopen_stores(cli, &f);
    /* Verify twice, to cover replicas that were not yet running the first
     * time. */
    for (unsigned i = 0; i < 2 && !code && !a.no_read; i++)
        code = read_stores(cli, &f);
    if (!code)
        code = judge(cli, &f.s, &f.q, &a);
    free(f.stores);
    free(f.told);
    survey_release(&f.s);
    return code;
}
