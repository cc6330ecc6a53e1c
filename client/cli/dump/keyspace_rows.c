/* keyspace_rows.c - see keyspace_rows.h. */
#include "client/cli/dump/keyspace_rows.h"

#include <string.h>

#include "client/cli/parse.h"
#include "client/cli/report.h"
#include "proto/codec/codec.h"

void keyspace_row_write(FILE *f, const char *name,
                        const struct coat_keyspace *k)
{
    json_t *j = json_object();

    json_object_set_new(j, "keyspace", json_string(name));
    if (k->set & COAT_KEYSPACE_KEYS)
        json_object_set_new(j, "keys_max", json_u64(k->keys_max));
    if (k->set & COAT_KEYSPACE_BYTES)
        json_object_set_new(j, "bytes_max", json_u64(k->bytes_max));
    if (k->default_ttl)
        json_object_set_new(j, "default_ttl_ms", json_u64(k->default_ttl));
    if (k->set & COAT_KEYSPACE_TOGETHER)
        json_object_set_new(j, "together", json_true());
    json_print_line(j, f);
}

static int find(const struct fields *f, const char *name)
{
    int i = fields_find(f, name);

    return i >= 0 && f->v[i].kind != FIELD_NULL && f->v[i].value_size ? i : -1;
}

bool keyspace_row_is(const struct fields *f)
{
    return find(f, "keyspace") >= 0 && fields_find(f, "key") < 0 &&
           fields_find(f, "key_base64") < 0;
}

static bool number(const struct fields *f, const char *name, unsigned flag,
                   struct coat_keyspace *k, uint64_t *out)
{
    int i = find(f, name);
    char text[32] = "";

    if (i < 0)
        return true;
    k->set |= flag;
    if (f->v[i].value_size >= sizeof text)
        return false;
    memcpy(text, field_value(f, (unsigned)i).data, f->v[i].value_size);
    return parse_u64(text, out);
}

const char *keyspace_row_read(const struct fields *f,
                              char name[KEYSPACE_NAME_MAX + 1],
                              struct coat_keyspace *k)
{
    struct slice s = field_value(f, (unsigned)find(f, "keyspace"));
    int together = find(f, "together");

    *k = (struct coat_keyspace){0};
    if (keyspace_check(s))
        return "a keyspace name must be 1 to 64 characters from A-Z a-z 0-9 . "
               "_ -";
    memcpy(name, s.data, s.size);
    name[s.size] = 0;
    if (!number(f, "keys_max", COAT_KEYSPACE_KEYS, k, &k->keys_max) ||
        !number(f, "bytes_max", COAT_KEYSPACE_BYTES, k, &k->bytes_max) ||
        !number(f, "default_ttl_ms", COAT_KEYSPACE_TTL, k, &k->default_ttl))
        return "keyspace settings must be integers";
    if (together >= 0 && slice_equal(field_value(f, (unsigned)together),
                                     slice_str("true")))
        k->set |= COAT_KEYSPACE_TOGETHER;
    return NULL;
}
