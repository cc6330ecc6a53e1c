/* columns.c - see columns.h. */
#include "client/cli/file/columns.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "client/cli/parse.h"
#include "proto/codec/codec.h"
#include "proto/text/base64.h"

static const char *const ours[] = {"key", "key_base64", "value",
                                   "value_base64", "deadline_ms", "ttl_ms"};

void record_release(struct record *r)
{
    buf_release(&r->key);
    buf_release(&r->value);
}

void columns_release(struct columns *c)
{
    for (unsigned i = 0; i < c->n_unused; i++)
        free(c->unused[i]);
    c->n_unused = 0;
}

static bool fail(struct columns *c, const char *fmt, const char *name)
{
    snprintf(c->why, sizeof c->why, fmt, name);
    return false;
}

bool columns_base64(struct slice s, struct buf *out)
{
    return base64_decode(s, BASE64_ANY_PAD_BITS, out);
}

/* ---- the parts ---- */

/* As much as fits, nothing that moves a terminal. */
static void name_print(struct slice name, char *text, size_t size)
{
    size_t n = MIN_OF(name.size, size - 1);

    for (size_t i = 0; i < n; i++)
        text[i] = iscntrl(name.data[i]) ? '?' : (char)name.data[i];
    text[n] = 0;
}

/* With those that there are: a line above the header shows so. */
static bool fail_missing(struct columns *c, const struct fields *f,
                         const char *name)
{
    char one[40];
    size_t n;

    (void)fail(c, "there is no field \"%s\"; use --key FIELD and --value "
                  "FIELD to choose others", name);
    for (unsigned i = 0; i < f->n; i++) {
        name_print(field_name(f, i), one, sizeof one);
        n = strlen(c->why);
        snprintf(c->why + n, sizeof c->why - n, "%s\"%s\"", i ? ", " : ": ",
                 one);
    }
    return false;
}

static bool bytes_read(struct columns *c, const struct fields *f,
                       const char *name, const char *base64_name,
                       struct buf *out)
{
    int i = fields_find(f, name);
    int packed = base64_name ? fields_find(f, base64_name) : -1;

    buf_clear(out);
    if (i >= 0 && packed >= 0)
        return fail(c, "\"%s\" is given both as text and in base64", name);
    if (i < 0 && packed < 0)
        return fail_missing(c, f, name);
    if (packed >= 0)
        return (f->v[packed].kind == FIELD_TEXT &&
                columns_base64(field_value(f, (unsigned)packed), out)) ||
               fail(c, "\"%s\" is not valid base64", base64_name);
    if (f->v[i].kind == FIELD_NULL)
        return fail(c, "\"%s\" is null", name);
    buf_append(out, field_value(f, (unsigned)i).data, f->v[i].value_size);
    return true;
}

/* Missing, empty and null are 0. A time is what load deletes by: only our own
 * spelling counts. */
static bool time_read(struct columns *c, const struct fields *f,
                      const char *name, uint64_t *out)
{
    int i = fields_find(f, name);
    char text[32] = "", *point;

    *out = 0;
    if (i < 0 || !slice_equal(field_name(f, (unsigned)i), slice_str(name)) ||
        f->v[i].kind == FIELD_NULL || !f->v[i].value_size)
        return true;
    if (f->v[i].value_size < sizeof text)
        memcpy(text, field_value(f, (unsigned)i).data, f->v[i].value_size);
    /* A column with gaps becomes one of floats in many tools: 1500.0 */
    point = strchr(text, '.');
    if (point && !point[1 + strspn(point + 1, "0")])
        *point = 0;
    return parse_u64(text, out) ||
           fail(c, "\"%s\" must be a whole number of milliseconds", name);
}

/* "expires_at", "TTL", "deadline": it will not have meant nothing. */
static bool is_time(struct slice name)
{
    static const char *const words[] = {"ttl", "expir", "deadline"};
    char text[32] = "";

    for (size_t i = 0; i < name.size && i + 1 < sizeof text; i++)
        text[i] = (char)tolower(name.data[i]);
    for (unsigned i = 0; i < ARRAY_LEN(words); i++)
        if (strstr(text, words[i]))
            return true;
    return false;
}

/* Which one is asked for only where rows are as dump writes them. */
static int keyspace_field(const struct columns *c, const struct fields *f)
{
    int i = c->one_keyspace || c->key || c->value ? -1
                                                  : fields_find(f, "keyspace");

    return i >= 0 && f->v[i].kind != FIELD_NULL && f->v[i].value_size ? i : -1;
}

static bool keyspace_read(struct columns *c, const struct fields *f,
                          struct record *out)
{
    int i = keyspace_field(c, f);
    struct slice name = i < 0 ? slice_str("") : field_value(f, (unsigned)i);

    if (keyspace_check(name))
        return fail(c, "\"%s\" is not a valid keyspace name", "keyspace");
    if (slice_equal(name, slice_str("default")))
        name.size = 0;
    memcpy(out->keyspace, name.data, name.size);
    out->keyspace[name.size] = 0;
    return true;
}

/* Only there, too; with another value it is somebody else's field. */
static int persist_field(const struct columns *c, const struct fields *f)
{
    int i = c->key || c->value ? -1 : fields_find(f, "persist");

    return i >= 0 && slice_equal(field_value(f, (unsigned)i), slice_str("true"))
               ? i
               : -1;
}

static bool is_taken(const struct columns *c, const struct fields *f,
                     unsigned i)
{
    const char *key = c->key ? c->key : "key";

    for (unsigned k = 0; k < ARRAY_LEN(ours); k++)
        if (slice_equal(field_name(f, i), slice_str(ours[k])))
            return true;
    return fields_find(f, key) == (int)i || keyspace_field(c, f) == (int)i ||
           persist_field(c, f) == (int)i ||
           fields_find(f, c->value ? c->value : "value") == (int)i ||
           (!c->key && fields_find(f, "key_base64") == (int)i) ||
           (!c->value && fields_find(f, "value_base64") == (int)i);
}

/* ---- the fields of other programs ---- */

/* Returns true if `word` is in a list with commas, in any case. */
static bool is_listed(const char *list, struct slice word)
{
    for (size_t n; list && *list; list += n + (list[n] == ',')) {
        n = strcspn(list, ",");
        if (n == word.size && !strncasecmp(list, (const char *)word.data, n))
            return true;
    }
    return false;
}

const char *columns_origin(const struct columns *c, const struct fields *f)
{
    static const char of_consul[] = "key,flags,value,namespace,partition,"
                                    "session,lockindex,createindex,modifyindex";
    const int value = fields_find(f, "value");

    if (c->key || c->value || !f->json.size)
        return NULL;
    if (fields_find(f, "create_revision") >= 0 &&
        fields_find(f, "mod_revision") >= 0)
        return "etcd";
    if (fields_find(f, "flags") < 0 || value < 0 ||
        f->v[value].kind == FIELD_OTHER)
        return NULL;
    for (unsigned i = 0; i < f->n; i++)
        if (!is_listed(of_consul, field_name(f, i)))
            return NULL;
    return "Consul";
}

/* Both leave an empty value out, or write null. */
static bool export_read(struct columns *c, const struct fields *f,
                        const char *name, struct buf *out)
{
    const int i = fields_find(f, name);

    buf_clear(out);
    return i < 0 || f->v[i].kind == FIELD_NULL ||
           columns_base64(field_value(f, (unsigned)i), out) ||
           fail(c, "the row has the fields of Consul or etcd, but \"%s\" is "
                   "not base64: --value value loads it as it is", name);
}

/* Returns true if the row means something else without this field. */
static bool has_meaning(const struct columns *c, const struct fields *f,
                        unsigned i)
{
    static const struct {
        const char *names, *harmless; /* values, besides an empty one */
    } known[] = {
        {"type,datatype,data_type,value_type,valuetype", "string,str,text"},
        {"encoding,value_encoding,key_encoding,charset",
         "utf-8,utf8,text,plain,raw,embstr,int"},
        {"base64,binary,compressed,compression,encrypted,deleted,persist",
         "false,0,no,none"},
        {"flags,lease,session,exp,exptime", "0"},
        {"db,database,namespace,partition", "0,default"},
        {"field,member,score,elements,elements_base64", ""},
        {"event", "put"},
    };
    const struct slice name = field_name(f, i), value = field_value(f, i);
    const bool is_type = is_listed("type", name);

    /* This may be an export of Consul that another tool has converted. */
    if (is_listed("flags", name) && fields_find(f, "value") >= 0 &&
        !columns_origin(c, f))
        return true;
    if (f->v[i].kind == FIELD_NULL || !value.size ||
        (is_type && c->documents && is_listed("json,ReJSON-RL", value)))
        return false;
    /* In the row of a collection, these two are ours. */
    if ((is_type || is_listed("elements,elements_base64", name)) &&
        fields_find(f, "value") < 0 && fields_find(f, "value_base64") < 0 &&
        (fields_find(f, "elements") >= 0 ||
         fields_find(f, "elements_base64") >= 0))
        return false;
    for (unsigned k = 0; k < ARRAY_LEN(known); k++)
        if (is_listed(known[k].names, name))
            return !is_listed(known[k].harmless, value);
    return false;
}

bool columns_check(struct columns *c, const struct fields *f)
{
    char name[40], value[24];

    /* A user who names the columns knows them. */
    for (unsigned i = 0; !c->key && !c->value && i < f->n; i++) {
        const struct slice s = field_name(f, i);
        if (is_taken(c, f, i) || is_listed(c->ignored, s) ||
            !(is_time(s) || has_meaning(c, f, i)))
            continue;
        name_print(s, name, sizeof name);
        name_print(field_value(f, i), value, sizeof value);
        snprintf(c->why, sizeof c->why, "the field \"%s\" (%s) %s, or load the "
                 "rows without it: --ignore %s%s%s", name, value,
                 is_time(s) ? "is ambiguous: set an expiry with ttl_ms "
                              "(milliseconds from now) or deadline_ms "
                              "(milliseconds since 1970)"
                            : "may change what the row means: convert the row "
                              "as docs/reference/dump-load.md shows",
                 c->ignored ? c->ignored : "", c->ignored ? "," : "", name);
        return false;
    }
    return true;
}

/* ---- rows ---- */

static bool times_read(struct columns *c, const struct fields *f,
                       struct record *out)
{
    if (!time_read(c, f, "deadline_ms", &out->deadline) ||
        !time_read(c, f, "ttl_ms", &out->ttl))
        return false;
    out->persist = persist_field(c, f) >= 0;
    if (out->persist && (out->deadline || out->ttl))
        return fail(c, "\"%s\" cannot be combined with an expiry time",
                    "persist");
    return !out->deadline || !out->ttl ||
           fail(c, "use deadline_ms or ttl_ms, not both%s", "");
}

bool columns_read(struct columns *c, const struct fields *f,
                  struct record *out)
{
    const char *origin = columns_origin(c, f);

    out->deadline = out->ttl = 0;
    out->persist = false;
    if (!columns_check(c, f) || !keyspace_read(c, f, out))
        return false;
    if (!bytes_read(c, f, c->key ? c->key : "key",
                    c->key ? NULL : "key_base64", &out->key))
        return false;
    if (origin)
        return (strcmp(origin, "etcd") != 0 ||
                export_read(c, f, "key", &out->key)) &&
               export_read(c, f, "value", &out->value) && times_read(c, f, out);
    if (c->key && !c->value) {
        buf_clear(&out->value);
        fields_write(f, &out->value);
        return true;
    }
    return bytes_read(c, f, c->value ? c->value : "value",
                      c->value ? NULL : "value_base64", &out->value) &&
           times_read(c, f, out);
}

bool columns_read_key(struct columns *c, const struct fields *f,
                      struct record *out)
{
    buf_clear(&out->value);
    return columns_check(c, f) && keyspace_read(c, f, out) &&
           bytes_read(c, f, "key", "key_base64", &out->key) &&
           times_read(c, f, out);
}

const char *columns_unused(struct columns *c, const struct fields *f)
{
    if (c->key && !c->value)
        return NULL; /* they are all in the value */
    for (unsigned i = 0; i < f->n; i++) {
        struct slice s = field_name(f, i);
        bool told = is_taken(c, f, i);
        for (unsigned k = 0; !told && k < c->n_unused; k++)
            told = slice_equal(slice_str(c->unused[k]), s);
        if (told || c->n_unused == COLUMNS_UNUSED_MAX)
            continue;
        c->unused[c->n_unused] = xcalloc(1, s.size + 1);
        memcpy(c->unused[c->n_unused], s.data, s.size);
        return c->unused[c->n_unused++];
    }
    return NULL;
}
