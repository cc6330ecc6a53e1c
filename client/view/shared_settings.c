/* shared_settings.c - see shared_settings.h. */
#include "client/view/shared_settings.h"

#define TEXT(s) (int)(s).size, (const char *)(s).data

json_t *shared_settings_json(const struct node_status *s)
{
    json_t *j = json_object();
    char name[64];

    for (unsigned i = 0; i < s->n_settings; i++) {
        snprintf(name, sizeof name, "%.*s", TEXT(s->settings[i].name));
        json_set_bytes(j, name, s->settings[i].value);
    }
    return j;
}

static const struct shared_setting *find(const struct survey_node *n,
                                         struct slice name)
{
    for (unsigned i = 0; n->answered && i < n->status.n_settings; i++)
        if (slice_equal(n->status.settings[i].name, name))
            return &n->status.settings[i];
    return NULL;
}

/* Compares `own`, a setting of `n`, with that of the other nodes, unless an
 * earlier node has it too. */
static void compare(const struct survey *s, const struct survey_node *n,
                    const struct shared_setting *own, json_t *notes)
{
    for (const struct survey_node *o = s->nodes; o < s->nodes + s->n_nodes;
         o++) {
        const struct shared_setting *its = find(o, own->name);
        if (its && o < n)
            return;
        if (!its || slice_equal(its->value, own->value))
            continue;
        json_array_append_new(
            notes, json_sprintf("%.*s is %.*s on %s, but %.*s on %s: give all "
                                "nodes the same value", TEXT(own->name),
                                TEXT(own->value), n->text, TEXT(its->value),
                                o->text));
        return;
    }
}

void shared_settings_notes(const struct survey *s, json_t *notes)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->n_nodes; n++)
        for (unsigned i = 0; n->answered && i < n->status.n_settings; i++)
            compare(s, n, &n->status.settings[i], notes);
}
