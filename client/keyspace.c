/* keyspace.c - keyspaces: made, changed, dropped and listed. */
#include "client/engine/engine.h"
#include "client/operate.h"
#include "client/session.h"
#include "proto/slot.h"

_Static_assert(
    (int)COAT_KEYSPACE_KEYS == (int)KEYSPACE_SET_KEYS &&
        (int)COAT_KEYSPACE_BYTES == (int)KEYSPACE_SET_BYTES &&
        (int)COAT_KEYSPACE_TTL == (int)KEYSPACE_SET_TTL &&
        (int)COAT_KEYSPACE_TOGETHER == (int)KEYSPACE_SET_TOGETHER &&
        (int)COAT_KEYSPACE_ATOMIC == (int)KEYSPACE_SET_ATOMIC &&
        (int)COAT_KEYSPACE_PER_KEY == (int)KEYSPACE_SET_PER_KEY &&
        (int)COAT_KEYSPACE_EVICT_NONE == (int)KEYSPACE_SET_EVICT_NONE &&
        (int)COAT_KEYSPACE_EVICT_TTL == (int)KEYSPACE_SET_EVICT_TTL &&
        (int)COAT_KEYSPACE_EVICT_OLDEST == (int)KEYSPACE_SET_EVICT_OLDEST &&
        (int)COAT_KEYSPACE_EVICT_UNUSED == (int)KEYSPACE_SET_EVICT_UNUSED &&
        (int)COAT_KEYSPACE_EVICT_VOLATILE_LRU ==
            (int)KEYSPACE_SET_EVICT_VOLATILE_LRU &&
        (int)COAT_KEYSPACE_STREAM_PLAIN == (int)KEYSPACE_SET_PLAIN &&
        (int)COAT_KEYSPACE_STREAM_PREVIOUS == (int)KEYSPACE_SET_PREVIOUS &&
        (int)COAT_KEYSPACE_STREAM_DOCUMENTS == (int)KEYSPACE_SET_DOCUMENTS,
    "one number each");

struct keyspace_change keyspace_change_of(enum keyspace_action action,
                                          const struct coat_keyspace *settings)
{
    /* The stream's bit in `set` is INVALID unless a retention is added. */
    struct keyspace_change change = {.action = action, .stream_ms = UINT64_MAX};

    if (settings) {
        change.set = settings->set;
        change.keys_max = settings->keys_max;
        change.bytes_max = settings->bytes_max;
        change.default_ttl_ms = settings->default_ttl;
    }
    return change;
}

enum coat_status keyspace_submit(struct coat_client *c, const char *name,
                                 struct keyspace_change change,
                                 const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user)
{
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str(name)};
    struct buf value = {0};
    enum coat_status rv;

    keyspace_change_encode(&change, &value);
    o.value = buf_slice(&value);
    rv = operate_submit(c, &o, how, on_reply, user);
    buf_release(&value);
    return rv;
}

static enum coat_status submit(struct coat_client *c,
                               enum keyspace_action action, const char *name,
                               const struct coat_keyspace *settings,
                               const struct coat_call *how,
                               coat_on_reply *on_reply, void *user)
{
    return keyspace_submit(c, name, keyspace_change_of(action, settings), how,
                           on_reply, user);
}

enum coat_status coat_keyspace_create(struct coat_client *client,
                                      const char *name,
                                      const struct coat_keyspace *settings,
                                      const struct coat_call *how,
                                      coat_on_reply *on_reply, void *user)
{
    return submit(client, KEYSPACE_CREATE, name, settings, how, on_reply,
                  user);
}

enum coat_status coat_keyspace_alter(struct coat_client *client,
                                     const char *name,
                                     const struct coat_keyspace *settings,
                                     const struct coat_call *how,
                                     coat_on_reply *on_reply, void *user)
{
    return submit(client, KEYSPACE_ALTER, name, settings, how, on_reply, user);
}

enum coat_status coat_keyspace_drop(struct coat_client *client,
                                    const char *name,
                                    const struct coat_call *how,
                                    coat_on_reply *on_reply, void *user)
{
    return submit(client, KEYSPACE_DROP, name, NULL, how, on_reply, user);
}

enum coat_status coat_keyspace_set_stream(struct coat_client *client,
                                          const char *name, uint64_t retention,
                                          const struct coat_call *how,
                                          coat_on_reply *on_reply, void *user)
{
    const struct keyspace_change change = {.action = KEYSPACE_ALTER,
                                           .set = KEYSPACE_SET_STREAM,
                                           .stream_ms = retention};

    return keyspace_submit(client, name, change, how, on_reply, user);
}

uint64_t coat_keyspace_stream(const struct coat_client *client,
                              const char *name)
{
    const struct cluster_map *map = client->routes.map;
    const struct map_keyspace *k =
        map ? map_keyspace_named(map, slice_str(name)) : NULL;

    return k ? k->stream_ms : 0;
}

static void tell(const struct map_keyspace *k, coat_on_keyspace *on_keyspace,
                 void *user)
{
    struct coat_keyspace out = {
        .set = (keyspace_is_together(k->id) ? COAT_KEYSPACE_TOGETHER : 0) |
               (k->atomic ? COAT_KEYSPACE_ATOMIC : 0) |
               (k->evict ? keyspace_policy_bit(k->evict) : 0) |
               k->stream_content * (unsigned)KEYSPACE_SET_PREVIOUS |
               (k->counted ? COAT_KEYSPACE_KEYS | COAT_KEYSPACE_BYTES : 0),
        .id = k->id,
        .dropping = k->state == KEYSPACE_DROPPING,
        .keys_max = k->keys_max,
        .bytes_max = k->bytes_max,
        .default_ttl = k->default_ttl_ms,
    };

    if (on_keyspace)
        on_keyspace(k->name, &out, user);
}

/* Wait until a node has told the map anew. */
static enum coat_status fetch_map(struct coat_session *s)
{
    struct coat_client *c = session_client(s);
    uint64_t fetches, born, end;

    session_begin(s);
    if (session_stopped(s))
        return session_stopped(s);
    fetches = c->counters.map_fetches;
    born = c->failures;
    end = uv_now(c->loop) + c->settings.timeout.ms;
    map_fetch_want(c);
    while (c->counters.map_fetches == fetches &&
           !map_fetch_is_denied(c, born) && uv_now(c->loop) < end) {
        session_turn(s);
        if (session_stopped(s))
            return COAT_CANCELLED;
    }
    if (c->counters.map_fetches != fetches && c->routes.map)
        return COAT_OK;
    if (map_fetch_is_denied(c, born)) {
        session_say(s, c->denial.text);
        return (enum coat_status)c->denial.status;
    }
    return session_end(s, COAT_TIMEOUT, c->trouble);
}

enum coat_status coat_keyspaces_wait(struct coat_session *session,
                                     coat_on_keyspace *on_keyspace, void *user)
{
    enum coat_status rv = fetch_map(session);
    struct cluster_map *map;

    if (rv)
        return rv;
    /* The callback may use the session, which may get another map. */
    map = map_copy(session_client(session)->routes.map);
    for (unsigned i = 0; i < map->n_keyspaces; i++)
        tell(&map->keyspaces[i], on_keyspace, user);
    map_free(map);
    return COAT_OK;
}
