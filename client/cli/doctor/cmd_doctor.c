/* cmd_doctor.c - the command doctor: its options and its output. */
#include <string.h>

#include "client/cli/cli.h"
#include "client/cli/doctor/facts.h"
#include "client/cli/options.h"
#include "client/cli/report.h"
#include "client/view/doctor/findings.h"
#include "proto/alarm.h"

enum { KEY_IGNORE = 300 };

static const struct option_row rows[] = {
    {"backup-age", "TIME",
     OPTION_NUMBER(doctor_policy, backup_age_ms, parse_duration, 1, UINT64_MAX),
     "The greatest acceptable age of the last backup (default: 36h)",
     "--backup-age must be a time such as 8d, not '%s'"},
    {"ignore", "CHECK,...", OPTION_CASE(KEY_IGNORE),
     "Accept the findings of these checks or alarms"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

#define COMMA_NAME(constant, name, severity, meaning, advice) "," #name

static error_t on_option(int key, char *arg, struct argp_state *state)
{
    struct doctor_policy *p = state->input;

    if (key != KEY_IGNORE)
        return options_take(rows, p, key, arg, state);
    if (p->ignored[0])
        argp_error(state, "give --ignore once, with commas between the names");
    p->ignored = arg;
    for (size_t n; *arg; arg += n + (arg[n] == ',')) {
        char name[64];
        n = strcspn(arg, ",");
        snprintf(name, sizeof name, "%.*s", (int)n, arg);
        if (!findings_list_has(DOCTOR_CHECKS ALARM_LIST(COMMA_NAME), name))
            argp_error(state, "--ignore: '%s' is neither an alarm nor one of "
                       DOCTOR_CHECKS, name);
    }
    return 0;
}

static const struct argp doctor_argp = {
    .options = options,
    .parser = on_option,
    .args_doc = "",
    .children = cli_common,
    .doc = "Check whether the cluster is ready for production, and print each "
           "finding with its fix, in the order in which to apply them. Changes "
           "nothing. Exits with 1 if a finding is critical or a warning; notes "
           "and skipped checks do not count. Fails with 4 if you lack the "
           "right `operate`.",
};

static const char *member(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static json_int_t node_of(const json_t *object)
{
    return json_integer_value(json_object_get(object, "node"));
}

/* Prints what precedes the settings of `node`. */
static void print_restart(const json_t *f, json_int_t node, FILE *out)
{
    const json_t *v;
    size_t i;

    json_array_foreach(json_object_get(f, "node_commands"), i, v)
        if (node_of(v) == node)
            fprintf(out, "  then copy the files to node %" JSON_INTEGER_FORMAT
                         ", and run there:\n    %s\n", node,
                    member(v, "command"));
    fprintf(out, "  then restart node %" JSON_INTEGER_FORMAT
                 " with these settings:\n", node);
}

static void print_finding(const json_t *f, FILE *out)
{
    const json_t *nodes = json_object_get(f, "nodes"), *v;
    json_int_t node = 0;
    size_t i;

    fprintf(out, "%s %s", member(f, "severity"), member(f, "check"));
    json_array_foreach(nodes, i, v)
        fprintf(out, "%s%" JSON_INTEGER_FORMAT,
                i ? ", " : json_array_size(nodes) > 1 ? " on nodes "
                                                      : " on node ",
                json_integer_value(v));
    fprintf(out, ": %s\n  fix: %s\n", member(f, "reason"), member(f, "advice"));
    json_array_foreach(json_object_get(f, "commands"), i, v)
        fprintf(out, "    %s\n", json_string_value(v));
    json_array_foreach(json_object_get(f, "settings"), i, v) {
        if (node_of(v) != node)
            print_restart(f, node = node_of(v), out);
        fprintf(out, "    %s: %s\n", member(v, "name"), member(v, "value"));
    }
    fputc('\n', out);
}

static void print_report(const json_t *report, FILE *out)
{
    const json_t *findings = json_object_get(report, "findings"),
                 *skipped = json_object_get(report, "skipped"), *v;
    size_t i;

    json_array_foreach(findings, i, v)
        print_finding(v, out);
    json_array_foreach(skipped, i, v)
        fprintf(out, "skipped %s: %s\n", member(v, "checks"),
                member(v, "reason"));
    fprintf(out, "%sdoctor cannot see (docs/how-to/production.md):\n",
            json_array_size(skipped) ? "\n" : "");
    json_array_foreach(json_object_get(report, "unseen"), i, v)
        fprintf(out, "  %s\n", json_string_value(v));
    fprintf(out, "\n%s; findings: %zu, ignored: %zu%s\n",
            json_is_true(json_object_get(report, "ok")) ? "passed" : "failed",
            json_array_size(findings),
            json_array_size(json_object_get(report, "ignored")),
            json_array_size(skipped) ? "; some checks were skipped" : "");
}

int cmd_doctor(struct cli *cli, int argc, char **argv)
{
    struct doctor_policy policy = {DOCTOR_BACKUP_AGE_MS, ""};
    struct doctor_facts f = {0};
    int code;

    if (cli_parse(cli, &doctor_argp, argc, argv, &policy))
        return EXIT_USAGE;
    code = doctor_facts_gather(cli, &f);
    if (!code) {
        json_t *report = doctor_examine(&f, &policy);
        json_object_set_new(report, "unseen", json_pack(
            "[ssssss]",
            "whether nodes have their own machines, enough memory, and restart",
            "whether the cluster carries your load with a node stopped",
            "where ca.key is, and whether users have only the rights they need",
            "whether applications fail over, and repeat only safe writes",
            "whether backups are outside the cluster, and can be restored",
            "whether alerts reach a person who has practiced the repairs"));
        if (!json_is_true(json_object_get(report, "ok")))
            code = EXIT_NOT_FOUND;
        if (cli->output == OUTPUT_JSON)
            json_print(json_incref(report), cli->out);
        else
            print_report(report, cli->out);
        json_decref(report);
    }
    doctor_facts_release(&f);
    return code;
}
