/* config_file.c - see config_file.h. */
#include "node/config_file.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <yaml.h>

#include "proto/base/bytes.h"

enum { FILE_BYTES_MAX = 256 << 10 };

struct reading {
    yaml_document_t document;
    struct config_key *keys;
    unsigned n;
    char *error;
};

/* `line` counts from 0. */
static PRINTF(3, 4) bool fail(char *error, size_t line, const char *format, ...)
{
    int at = snprintf(error, CONFIG_ERROR_SIZE, "line %zu: ", line + 1);
    va_list ap;

    va_start(ap, format);
    vsnprintf(error + at, CONFIG_ERROR_SIZE - (size_t)at, format, ap);
    va_end(ap);
    for (char *c = error; *c; c++)
        if (iscntrl((unsigned char)*c))
            *c = '?';
    return false;
}

static bool fail_syntax(const yaml_parser_t *p, struct slice text, char *error)
{
    size_t line = 0;

    if (p->error == YAML_READER_ERROR) {
        for (size_t i = 0; i < MIN_OF(p->problem_offset, text.size); i++)
            line += text.data[i] == '\n';
        return fail(error, line, "a byte that is not valid UTF-8");
    }
    if (p->error == YAML_COMPOSER_ERROR)
        return fail(error, p->problem_mark.line,
                    "invalid alias or anchor: put a value that begins with * "
                    "or & in quotes");
    /* libyaml detects an unclosed quote or bracket only on a later line, so
     * report the line on which it was opened. */
    line = p->context && (p->error == YAML_SCANNER_ERROR ||
                          strstr(p->context, "flow"))
               ? p->context_mark.line
               : p->problem_mark.line;
    if (p->context && strstr(p->context, "plain scalar"))
        line = p->problem_mark.line;
    return fail(error, line,
                "not valid YAML: write `setting: value` without indentation "
                "or tabs, close quotes and brackets, and quote a value that "
                "has special characters");
}

static bool is_null(const char *text)
{
    return !strcmp(text, "~") || !strcasecmp(text, "null");
}

static bool append_scalar(const struct reading *r, struct config_key *k,
                          const yaml_node_t *node, struct buf *out)
{
    if (node->type != YAML_SCALAR_NODE)
        return fail(r->error, node->start_mark.line, "%s takes %s", k->name,
                    k->takes_list ? "a value or a list of values"
                                  : "one value; quote it if it has brackets");
    if (memchr(node->data.scalar.value, 0, node->data.scalar.length))
        return fail(r->error, node->start_mark.line, "%s has a NUL byte",
                    k->name);
    k->quoted = node->data.scalar.style != YAML_PLAIN_SCALAR_STYLE;
    if (!k->quoted && is_null((const char *)node->data.scalar.value))
        return fail(r->error, node->start_mark.line,
                    "%s is null: give it a value, or remove it", k->name);
    buf_append(out, node->data.scalar.value, node->data.scalar.length);
    return out->size <= CONFIG_VALUE_MAX ||
           fail(r->error, node->start_mark.line,
                "%s is longer than %d bytes", k->name, CONFIG_VALUE_MAX);
}

static bool take_value(struct reading *r, struct config_key *k,
                       const yaml_node_t *node)
{
    struct buf text = {0};
    bool good = true;

    if (node->type == YAML_SEQUENCE_NODE && k->takes_list) {
        for (const yaml_node_item_t *i = node->data.sequence.items.start;
             good && i < node->data.sequence.items.top; i++) {
            buf_append(&text, ",", text.size ? 1 : 0);
            good = append_scalar(r, k, yaml_document_get_node(&r->document, *i),
                                 &text);
        }
        if (good && !text.size)
            return true; /* an empty list leaves the setting unset */
    } else {
        good = append_scalar(r, k, node, &text);
    }
    buf_u8(&text, 0);
    k->value = (char *)text.data;
    return good;
}

static bool take_pair(struct reading *r, const yaml_node_pair_t *pair)
{
    const yaml_node_t *key = yaml_document_get_node(&r->document, pair->key);
    size_t line = key->start_mark.line;
    const char *name;

    if (key->type != YAML_SCALAR_NODE)
        return fail(r->error, line, "expected the name of a setting");
    name = (const char *)key->data.scalar.value;
    for (struct config_key *k = r->keys; k < r->keys + r->n; k++) {
        if (strcasecmp(k->name, name) != 0)
            continue;
        if (k->line)
            return fail(r->error, line, "%s is already set in line %u", k->name,
                        k->line);
        k->line = (unsigned)line + 1;
        return take_value(r, k,
                          yaml_document_get_node(&r->document, pair->value));
    }
    return fail(r->error, line,
                "there is no setting \"%.64s\": see `coatcheckd --help`", name);
}

static bool is_empty(const yaml_node_t *root)
{
    return root->type == YAML_SCALAR_NODE && !root->data.scalar.length;
}

static bool take_document(struct reading *r, const yaml_node_t *root)
{
    bool good = true;

    if (root->type != YAML_MAPPING_NODE)
        return fail(r->error, root->start_mark.line,
                    "expected lines of the form `setting: value`");
    for (const yaml_node_pair_t *p = root->data.mapping.pairs.start;
         good && p < root->data.mapping.pairs.top; p++)
        good = take_pair(r, p);
    return good;
}

static bool parse(struct reading *r, struct slice text)
{
    bool good = true, more = true, taken = false;
    yaml_parser_t parser;

    if (!yaml_parser_initialize(&parser))
        abort(); /* out of memory */
    yaml_parser_set_input_string(&parser, text.data, text.size);
    while (good && more) {
        const yaml_node_t *root;
        if (!yaml_parser_load(&parser, &r->document)) {
            good = fail_syntax(&parser, text, r->error);
            break;
        }
        root = yaml_document_get_root_node(&r->document);
        more = root;
        if (root && !is_empty(root)) {
            good = taken ? fail(r->error, r->document.start_mark.line,
                                "a second YAML document begins here: remove "
                                "the line `---`")
                         : take_document(r, root);
            taken = true;
        }
        yaml_document_delete(&r->document);
    }
    yaml_parser_delete(&parser);
    return good;
}

bool config_file_read(const char *path, struct config_key *keys, unsigned n,
                      char *error)
{
    struct reading r = {.keys = keys, .n = n, .error = error};
    uint8_t *text = xmalloc(FILE_BYTES_MAX + 1);
    FILE *f = fopen(path, "re");
    size_t size = f ? fread(text, 1, FILE_BYTES_MAX + 1, f) : 0;
    bool good = false;

    if (!f || ferror(f))
        snprintf(error, CONFIG_ERROR_SIZE, "cannot be read: %m");
    else if (size > FILE_BYTES_MAX)
        snprintf(error, CONFIG_ERROR_SIZE, "is larger than 256 KiB");
    else
        good = parse(&r, slice_of(text, size));
    if (f)
        fclose(f);
    free(text);
    return good;
}
