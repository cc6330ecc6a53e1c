/* idempotency.c - see idempotency.h. */
#include "node/front/http/idempotency.h"

#include "node/front/http/server.h"
#include "proto/levels.h"

const char *idempotency_key_parse(const struct http_request *r,
                                  struct slice *key)
{
    static const char malformed[] =
        "Idempotency-Key takes 1 to 255 visible ASCII characters, without "
        "commas, backslashes or inner quotes";
    unsigned count = 0;

    *key = slice_str("");
    for (unsigned i = 0; i < r->n_fields; i++)
        if (http_is(r->fields[i].name, "idempotency-key")) {
            *key = r->fields[i].value;
            count++;
        }
    if (count != 1)
        return count ? "a request takes only one Idempotency-Key" : NULL;
    if (key->size > 1 && key->data[0] == '"' && key->data[key->size - 1] == '"')
        *key = slice_of(key->data + 1, key->size - 2);
    for (size_t i = 0; i < key->size; i++) {
        uint8_t c = key->data[i];
        if (c <= ' ' || c > '~' || strchr(",\\\"", c))
            return malformed;
    }
    return key->size && key->size <= ONCE_ID_MAX ? NULL : malformed;
}

bool idempotency_parse(struct exchange *x, const struct http_request *r,
                       struct once *once)
{
    const struct shard *shard = exchange_loop(x)->shard;
    struct slice key;
    const char *why = idempotency_key_parse(r, &key);

    if (!why && key.size && shard && shard_map(shard)->level < LEVEL_OF_GUARDS)
        why = "this request takes an Idempotency-Key only after "
              "`coatcheck upgrade`";
    *once = key.size ? once_of_id(exchange_login(x), key) : (struct once){0};
    if (why)
        exchange_fail(x, STATUS_INVALID, why);
    return !why;
}
