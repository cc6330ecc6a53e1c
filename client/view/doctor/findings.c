/* findings.c - see findings.h. */
#include "client/view/doctor/findings.h"

#include <stdarg.h>
#include <string.h>

json_t *say(const char *format, ...)
{
    char text[2048];
    va_list ap;
    json_t *j;

    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    j = json_string(text);
    for (char *c = text; !j && *c; c++) /* a node's text may not be UTF-8 */
        if (*c & 0x80)
            *c = '?';
    return j ? j : json_string(text);
}

static void add_once(json_t *array, json_t *value)
{
    bool has = false;

    for (size_t i = 0; i < json_array_size(array); i++)
        has |= json_equal(json_array_get(array, i), value);
    if (!has)
        json_array_append(array, value);
    json_decref(value);
}

static bool agree(const json_t *a, const json_t *b, const char *member)
{
    return json_equal(json_object_get(a, member), json_object_get(b, member));
}

void finding(struct findings *to, const char *severity, const char *check,
             uint32_t node, json_t *reason, json_t *advice)
{
    json_t *f = json_pack("{so ss so so s[] s[] s[] s[]}", "check",
                          say("%s", check), "severity", severity, "reason",
                          reason, "advice", advice, "nodes", "commands",
                          "node_commands", "settings");
    size_t i;

    json_array_foreach(to->list, i, to->current)
        if (agree(to->current, f, "check") && agree(to->current, f, "reason"))
            break;
    if (i == json_array_size(to->list))
        json_array_append(to->list, to->current = f);
    json_decref(f);
    if (node)
        add_once(json_object_get(to->current, "nodes"), json_integer(node));
}

void finding_command(struct findings *to, json_t *command)
{
    add_once(json_object_get(to->current, "commands"), command);
}

void finding_node_command(struct findings *to, uint32_t node, json_t *command)
{
    add_once(json_object_get(to->current, "node_commands"),
             json_pack("{sI so}", "node", (json_int_t)node, "command",
                       command));
}

void finding_setting(struct findings *to, uint32_t node, const char *name,
                     json_t *value)
{
    add_once(json_object_get(to->current, "settings"),
             json_pack("{sI so so}", "node", (json_int_t)node, "name",
                       say("%s", name), "value", value));
}

void findings_skip(struct findings *to, const char *checks, json_t *reason)
{
    json_array_append_new(
        to->skipped, json_pack("{ss so}", "checks", checks, "reason", reason));
}

bool findings_list_has(const char *list, const char *name)
{
    for (size_t n; *list; list += n + (list[n] == ',')) {
        n = strcspn(list, ",");
        if (n == strlen(name) && !memcmp(list, name, n))
            return true;
    }
    return false;
}

json_t *findings_finish(struct findings *from, const char *ignored)
{
    json_t *sorted = json_array(), *aside = json_array(), *f;
    bool ok = true;
    size_t i;

    for (int notes = 0; notes < 2; notes++)
        json_array_foreach(from->list, i, f) {
            const bool counts = !findings_list_has(
                ignored, json_string_value(json_object_get(f, "check")));
            const bool is_note = !strcmp(
                json_string_value(json_object_get(f, "severity")), "note");
            if (is_note != notes)
                continue;
            json_array_append(counts ? sorted : aside, f);
            ok &= !counts || is_note;
        }
    json_decref(from->list);
    return json_pack("{sb so so so}", "ok", ok, "findings", sorted, "ignored",
                     aside, "skipped", from->skipped);
}
