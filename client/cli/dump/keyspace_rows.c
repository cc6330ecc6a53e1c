/* keyspace_rows.c - see keyspace_rows.h. */
#include "client/cli/dump/keyspace_rows.h"

#include <string.h>

#include "client/cli/parse.h"
#include "client/cli/report.h"
#include "proto/codec/codec.h"
#include "proto/op/keyspace.h"

void keyspace_row_write(FILE *f, const char *name,
                        const struct coat_keyspace *k, uint64_t stream_ms)
{
    json_t *j = json_object();

    json_object_set_new(j, "keyspace", json_string(name));
    if (k->set & COAT_KEYSPACE_KEYS)
        json_object_set_new(j, "keys_max", json_u64(k->keys_max));
    if (k->set & COAT_KEYSPACE_BYTES)
        json_object_set_new(j, "bytes_max", json_u64(k->bytes_max));
    if (k->default_ttl)
        json_object_set_new(j, "default_ttl_ms", json_u64(k->default_ttl));
    if (k->set & KEYSPACE_SET_EVICT)
        json_object_set_new(j, "evict",
                            json_string(keyspace_evict_name(k->set)));
    if (stream_ms)
        json_object_set_new(j, "stream_ms", json_u64(stream_ms));
    if (k->set & KEYSPACE_SET_CONTENT)
        json_object_set_new(j, "stream_with",
                            json_string(keyspace_content_name(k->set)));
    if (k->set & COAT_KEYSPACE_TOGETHER)
        json_object_set_new(j, "together", json_true());
    else
        json_object_set_new(
            j, "multi_key",
            json_string(k->set & COAT_KEYSPACE_ATOMIC ? "atomic" : "per-key"));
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

static const char *multi_key(const struct fields *f, struct coat_keyspace *k)
{
    int i = find(f, "multi_key");

    if (i < 0)
        return NULL;
    if (k->set & COAT_KEYSPACE_TOGETHER)
        return "multi_key does not apply to a keyspace with \"together\"";
    if (slice_equal(field_value(f, (unsigned)i), slice_str("atomic")))
        k->set |= COAT_KEYSPACE_ATOMIC;
    else if (slice_equal(field_value(f, (unsigned)i), slice_str("per-key")))
        k->set |= COAT_KEYSPACE_PER_KEY;
    else
        return "multi_key must be \"atomic\" or \"per-key\"";
    return NULL;
}

static const char *policy(const struct fields *f, struct coat_keyspace *k)
{
    int i = find(f, "evict");
    unsigned bit = i < 0 ? KEYSPACE_SET_EVICT_NONE
                         : keyspace_evict_bit(field_value(f, (unsigned)i));

    if (!bit)
        return "evict must be \"unused\", \"volatile-lru\", \"ttl\", "
               "\"oldest\" or \"none\"";
    if (bit == KEYSPACE_SET_EVICT_NONE)
        return NULL;
    k->set |= bit;
    return k->keys_max || k->bytes_max ? NULL
                                       : "evict needs keys_max or bytes_max";
}

static bool has_only_settings(const struct fields *f)
{
    static const char *const names[] = {
        "keyspace", "keys_max",  "bytes_max",   "default_ttl_ms", "evict",
        "together", "stream_ms", "stream_with", "multi_key"};
    unsigned unknown = 0;

    for (unsigned i = 0; i < f->n; i++)
        unknown += f->v[i].kind != FIELD_NULL && f->v[i].value_size;
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        unknown -= find(f, names[i]) >= 0;
    return !unknown;
}

const char *keyspace_row_read(const struct fields *f,
                              char name[KEYSPACE_NAME_MAX + 1],
                              struct coat_keyspace *k, uint64_t *stream_ms)
{
    struct slice s = field_value(f, (unsigned)find(f, "keyspace"));
    int together = find(f, "together"), with = find(f, "stream_with");
    const char *error;

    *k = (struct coat_keyspace){0};
    *stream_ms = 0;
    if (!has_only_settings(f))
        return "a row with \"keyspace\" and no \"key\" creates a keyspace, and "
               "takes only keys_max, bytes_max, default_ttl_ms, evict, "
               "stream_ms, stream_with, together and multi_key";
    if (keyspace_check(s))
        return "a keyspace name must be 1 to 64 characters from A-Z a-z 0-9 . "
               "_ -";
    memcpy(name, s.data, s.size);
    name[s.size] = 0;
    if (!number(f, "keys_max", COAT_KEYSPACE_KEYS, k, &k->keys_max) ||
        !number(f, "bytes_max", COAT_KEYSPACE_BYTES, k, &k->bytes_max) ||
        !number(f, "stream_ms", 0, k, stream_ms) ||
        !number(f, "default_ttl_ms", COAT_KEYSPACE_TTL, k, &k->default_ttl))
        return "keyspace settings must be integers";
    if (together >= 0 && slice_equal(field_value(f, (unsigned)together),
                                     slice_str("true")))
        k->set |= COAT_KEYSPACE_TOGETHER;
    if (with >= 0)
        k->set |= keyspace_content_bits(field_value(f, (unsigned)with));
    if (with >= 0 && !(k->set & KEYSPACE_SET_CONTENT))
        return "stream_with must be \"documents\", \"previous\", "
               "\"documents,previous\" or \"none\"";
    error = policy(f, k);
    return error ? error : multi_key(f, k);
}

/* Applies the file's settings to the keyspace "default", which always exists,
 * provided that it has no default TTL and no limits, as in a new cluster.
 * Different settings are an error, as for any keyspace, because they would
 * change which keys expire. */
static enum coat_status alter_default(const struct coat_keyspace *k,
                                      keyspace_row_send *send, void *user,
                                      const char **note)
{
    const struct coat_keyspace no_ttl = {0};
    const struct coat_keyspace same = {.set = k->set & KEYSPACE_SET_MULTI_KEY};
    enum coat_status rv = send(user, false, &no_ttl);

    if (rv)
        return rv;
    if (same.set && send(user, false, &same) == COAT_EXISTS)
        *note = same.set & COAT_KEYSPACE_ATOMIC
                    ? "its multi-key setting is now atomic, as in the file"
                    : "its multi-key setting is now per-key, as in the file";
    if (k->set & KEYSPACE_SET_EVICT)
        *note = "it now has the file's settings, and evicts keys at its limit";
    return send(user, true, k);
}

enum coat_status keyspace_row_apply(const char *name, struct coat_keyspace k,
                                    keyspace_row_send *send, void *user,
                                    const char **note)
{
    bool is_default = !strcmp(name, "default");
    bool implied;
    enum coat_status rv;

    *note = NULL;
    if (is_default && !k.keys_max && !k.bytes_max)
        k.set &=
            COAT_KEYSPACE_TTL | KEYSPACE_SET_MULTI_KEY | KEYSPACE_SET_CONTENT;
    /* Dumps from before feature level 6 lack "multi_key"; assume per-key. */
    implied = !(k.set & (KEYSPACE_SET_MULTI_KEY | COAT_KEYSPACE_TOGETHER));
    if (implied)
        k.set |= COAT_KEYSPACE_PER_KEY;
    rv = send(user, false, &k);
    if (rv == COAT_EXISTS && is_default && k.set)
        rv = alter_default(&k, send, user, note);
    /* The file gave no multi-key setting, so retry without one to accept that
     * of the existing keyspace. */
    if (rv == COAT_EXISTS && implied) {
        k.set &= ~(unsigned)KEYSPACE_SET_MULTI_KEY;
        rv = send(user, false, &k);
    }
    return rv;
}
