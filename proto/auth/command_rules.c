/* command_rules.c - see command_rules.h. */
#include "proto/auth/command_rules.h"

#include <stdlib.h>

enum { NAME_SIZE = COMMAND_RULE_BYTES_MAX + 1 };

/* Copies `text` as a lowercase string. Returns false if it is not a name. */
static bool lower(struct slice text, char out[NAME_SIZE])
{
    if (!text.size || text.size >= NAME_SIZE || memchr(text.data, 0, text.size))
        return false;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        out[i] = (char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
    }
    out[text.size] = 0;
    return true;
}

static struct slice tail(struct slice text)
{
    return slice_of(text.data + 1, text.size - 1);
}

static int by_name(const void *name, const void *row)
{
    return strcmp(name, ((const struct command_row *)row)->name);
}

static const struct command_row *row_named(const char *name)
{
    return bsearch(name, command_table, command_table_rows,
                   sizeof *command_table, by_name);
}

const struct command_row *command_row_find(struct slice name, struct slice sub)
{
    char text[2 * NAME_SIZE];
    const struct command_row *row = lower(name, text) ? row_named(text) : NULL;
    const struct command_row *inner;

    /* A command with subcommands is in neither of these categories. */
    if (!row || row->categories & (CATEGORY_READ | CATEGORY_WRITE) ||
        !lower(sub, text + name.size + 1))
        return row;
    text[name.size] = '|';
    inner = row_named(text);
    return inner ? inner : row;
}

uint32_t command_category_find(struct slice name)
{
    char text[NAME_SIZE];

    if (!lower(name, text))
        return 0;
    for (unsigned i = 0; i < COMMAND_CATEGORIES; i++)
        if (!strcmp(text, command_categories[i]))
            return 1u << i;
    return 0;
}

/* ---- evaluation ---- */

bool command_rules_next(struct slice *list, struct slice *rule)
{
    const uint8_t *space;

    if (!list->size)
        return false;
    space = memchr(list->data, ' ', list->size);
    *rule = slice_of(list->data,
                     space ? (size_t)(space - list->data) : list->size);
    *list = space ? slice_of(space + 1, list->size - rule->size - 1)
                  : slice_of("", 0);
    return true;
}

/* Returns the categories that a rule names, or 0. */
static uint32_t categories_of(struct slice rule)
{
    if (rule.size < 2 || rule.data[1] != '@')
        return 0;
    return slice_equal(tail(rule), slice_str("@all"))
               ? UINT32_MAX
               : command_category_find(tail(tail(rule)));
}

/* Returns true if the rule names `row`, or the command that it belongs to. */
static bool names(struct slice rule, const struct command_row *row)
{
    const char *name = row->name;

    for (size_t i = 1; i < rule.size; i++, name++)
        if (!*name || (uint8_t)*name != rule.data[i])
            return false;
    return !*name || *name == '|';
}

bool command_rule_matches(struct slice rule, const struct command_row *row)
{
    return row->categories & categories_of(rule) || names(rule, row);
}

struct slice command_rules_last(struct slice list,
                                const struct command_row *row)
{
    struct slice rule, last = slice_of("", 0);

    while (command_rules_next(&list, &rule))
        if (command_rule_matches(rule, row))
            last = rule;
    return last;
}

static void apply(struct command_set *denied, struct slice rule,
                  const struct command_row *row)
{
    size_t i = (size_t)(row - command_table);

    denied->bits[i / 64] &= ~(UINT64_C(1) << i % 64);
    denied->bits[i / 64] |= (uint64_t)(rule.data[0] == '-') << i % 64;
}

struct command_set command_rules_denied(struct slice list)
{
    const struct command_row *end = command_table + command_table_rows, *row;
    struct command_set denied = {0};
    struct slice rule;

    while (command_rules_next(&list, &rule)) {
        uint32_t categories = categories_of(rule);
        for (row = command_table; categories && row < end; row++)
            if (row->categories & categories)
                apply(&denied, rule, row);
        /* Subcommands are among the following rows with the same prefix. */
        for (row = command_row_find(tail(rule), slice_of("", 0));
             row && row < end &&
             !strncmp(row->name, (const char *)rule.data + 1, rule.size - 1);
             row++)
            if (names(rule, row))
                apply(&denied, rule, row);
    }
    return denied;
}

/* ---- validation and editing ---- */

static bool is_rule(struct slice rule)
{
    if (rule.size < 2 || rule.size > COMMAND_RULE_BYTES_MAX ||
        (rule.data[0] != '+' && rule.data[0] != '-'))
        return false;
    for (size_t i = 1; i < rule.size; i++) {
        uint8_t c = rule.data[i];
        if ((c < 'a' || c > 'z') && (!c || !strchr("0123456789@|._-", c)))
            return false;
    }
    return true;
}

bool command_rules_valid(struct slice list)
{
    struct slice rule;

    if (list.size > COMMAND_RULES_BYTES_MAX ||
        (list.size && list.data[list.size - 1] == ' '))
        return false;
    while (command_rules_next(&list, &rule))
        if (!is_rule(rule))
            return false;
    return true;
}

const char *command_rules_add(struct buf *list, struct slice rule)
{
    struct slice rest = buf_slice(list), old;
    struct buf next = {0};
    char text[NAME_SIZE];

    rule = slice_str(lower(rule, text) ? text : "");
    if (!is_rule(rule) || (!categories_of(rule) && !row_named(text + 1)))
        return "Unknown command or category name in ACL";
    if (categories_of(rule) == UINT32_MAX)
        rest.size = 0;
    while (command_rules_next(&rest, &old))
        if (!slice_equal(tail(old), tail(rule))) {
            buf_append(&next, old.data, old.size);
            buf_u8(&next, ' ');
        }
    buf_append(&next, rule.data, rule.size);
    if (next.size > COMMAND_RULES_BYTES_MAX) {
        buf_release(&next);
        return "The command rules of a user or role have at most 4096 bytes";
    }
    buf_release(list);
    *list = next;
    return NULL;
}
