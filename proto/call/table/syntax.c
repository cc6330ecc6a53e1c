/* syntax.c - see syntax.h. */
#include "proto/call/table/syntax.h"

/* The types, and the names that imply one. */
static const struct {
    const char *word;
    enum syntax_type type;
} types[] = {
    {"key", SYNTAX_KEY},           {"source", SYNTAX_KEY},
    {"destination", SYNTAX_KEY},   {"int", SYNTAX_INTEGER},
    {"count", SYNTAX_INTEGER},     {"cursor", SYNTAX_INTEGER},
    {"numkeys", SYNTAX_INTEGER},   {"offset", SYNTAX_INTEGER},
    {"seconds", SYNTAX_INTEGER},   {"milliseconds", SYNTAX_INTEGER},
    {"float", SYNTAX_DOUBLE},      {"timeout", SYNTAX_DOUBLE},
    {"time", SYNTAX_TIME},         {"unix-milliseconds", SYNTAX_TIME},
    {"unix-seconds", SYNTAX_TIME}, {"pattern", SYNTAX_PATTERN},
};

static enum syntax_type type_of(struct slice word)
{
    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        if (slice_equal(word, slice_str(types[i].word)))
            return types[i].type;
    return SYNTAX_STRING;
}

/* When the array is full, fails the parse and returns its last element. */
static struct syntax_arg *add(struct syntax *s, enum syntax_type type,
                              struct syntax_arg *children)
{
    s->failed |= s->n == SYNTAX_ARGS_MAX;
    s->n += s->n < SYNTAX_ARGS_MAX;
    s->args[s->n - 1] = (struct syntax_arg){type, .children = children};
    return &s->args[s->n - 1];
}

static bool take(struct syntax *s, const char *text)
{
    if (strncmp(s->at, text, strlen(text)))
        return false;
    s->at += strlen(text);
    return true;
}

static struct slice take_word(struct syntax *s)
{
    const char *start = s->at;

    while (*s->at && !strchr(" []()|.:", *s->at))
        s->at++;
    s->failed |= s->at == start;
    return slice_of(start, (size_t)(s->at - start));
}

static struct syntax_arg *parse_word(struct syntax *s)
{
    struct syntax_arg *a = add(s, SYNTAX_TOKEN, NULL);

    if (*s->at < 'a' || *s->at > 'z') {
        a->token = take_word(s);
        return a;
    }
    a->name = take_word(s);
    a->type = type_of(a->name);
    if (take(s, ":")) {
        a->type = type_of(take_word(s));
        s->failed |= a->type == SYNTAX_STRING;
    }
    return a;
}

/* Turns a list of arguments into a single one. */
static struct syntax_arg *join(struct syntax *s, struct syntax_arg *list)
{
    struct syntax_arg *rest = list->next;

    if (!rest)
        return list;
    if (list->type != SYNTAX_TOKEN || list->optional || list->multiple)
        return add(s, SYNTAX_BLOCK, list);
    if (rest->next || rest->optional || rest->token.size)
        rest = add(s, SYNTAX_BLOCK, rest);
    rest->token = list->token;
    return rest;
}

static struct syntax_arg *parse_list(struct syntax *s);

static struct syntax_arg *parse_brackets(struct syntax *s, const char *end)
{
    struct syntax_arg *first = join(s, parse_list(s)), *last = first;

    while (!s->failed && take(s, "| ")) {
        struct syntax_arg *a = join(s, parse_list(s));
        last->next = a;
        last = a;
    }
    s->failed |= !take(s, end);
    return first == last ? first : add(s, SYNTAX_ONE_OF, first);
}

static struct syntax_arg *parse_arg(struct syntax *s)
{
    bool optional = take(s, "[");
    struct syntax_arg *a = optional       ? parse_brackets(s, "]")
                           : take(s, "(") ? parse_brackets(s, ")")
                                          : parse_word(s);

    if (take(s, "...")) {
        if (a->multiple)
            a = add(s, SYNTAX_BLOCK, a);
        a->multiple = true;
        a->multiple_token = a->token.size != 0;
    }
    a->optional |= optional;
    return a;
}

static struct syntax_arg *parse_list(struct syntax *s)
{
    struct syntax_arg *first = parse_arg(s), *last = first;

    while (!s->failed && take(s, " ") && *s->at != '|') {
        struct syntax_arg *a = parse_arg(s);
        last->next = a;
        last = a;
    }
    return first;
}

bool syntax_parse(const char *text, struct syntax *out)
{
    out->n = 0;
    out->at = text;
    out->failed = false;
    out->first = *text ? parse_list(out) : NULL;
    return !out->failed && !*out->at;
}
