/* peer_coatcheck.c - peer_load's requests through the C library. */
#include "tests/bench/peer_load.h"

static void on_reply(const struct coat_reply *reply, void *user)
{
    struct client *c = user;
    bool good = reply->status == COAT_OK;

    if (!good)
        warnx("%s %s", coat_status_text(reply->status), reply->detail);
    else if (c->op == OP_GET || c->op == OP_STALE_GET)
        good = client_has_value(c, reply->value.data, reply->value.size);
    else if (c->op == OP_CAS)
        good = client_note_version(c, reply->version);
    client_end(c, good);
}

static void on_entry(const struct coat_entry *entry, void *user)
{
    if (!client_note_key(user, entry->key.data, entry->key.size))
        client_end(user, false);
}

static void on_listed(enum coat_status status, const char *detail, void *user)
{
    if (status)
        warnx("%s %s", coat_status_text(status), detail);
    client_end(user, status == COAT_OK);
}

static enum coat_status submit(struct client *c)
{
    const struct coat_bytes key = COAT_STR(c->key);
    const struct coat_bytes value = COAT_BYTES(c->value, VALUE_SIZE);
    const struct coat_call stale = {.consistency = COAT_STALE};
    const struct coat_write cas = {.flags = COAT_IF_VERSION,
                                   .if_version = c->version};
    struct coat_scan_options names = COAT_SCAN_OPTIONS;

    switch (c->op) {
    case OP_GET:
        return coat_get(c->library, key, NULL, on_reply, c);
    case OP_STALE_GET:
        return coat_get(c->library, key, &stale, on_reply, c);
    case OP_CAS:
        return coat_set_with(c->library, key, value, &cas, NULL, on_reply, c);
    case OP_LIST:
        names.prefix = key;
        names.flags = COAT_KEYS_ONLY;
        return coat_scan_start(c->library, &names, on_entry, on_listed, c,
                               NULL);
    default:
        return coat_set(c->library, key, value, NULL, on_reply, c);
    }
}

static void ask(struct client *c)
{
    const enum coat_status status = submit(c);

    if (status)
        errx(1, "the library refused a request: %s", coat_status_text(status));
}

const struct system system_coatcheck = {"coatcheck", ask, NULL};
