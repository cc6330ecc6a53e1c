/* peer_load.h - what the closed loop of peer_load.c needs from each system. */
#ifndef TESTS_BENCH_PEER_LOAD_H
#define TESTS_BENCH_PEER_LOAD_H

#include <stdint.h>
#include <uv.h>

#include "client/coatcheck.h"
#include "tests/bench/loopback.h"

enum {
    PREFIXES = 100,
    KEYS_PER_PREFIX = 50,
    KEY_MAX = 32,
    VALUE_SIZE = 128,
    MESSAGE_MAX = 1024, /* of a request */
    INPUT_MAX = 1 << 14,
};

enum operation {
    OP_PARENTS, /* creates each prefix as a key, which ZooKeeper needs */
    OP_CREATE,  /* creates each key */
    OP_PUT,
    OP_GET,
    OP_STALE_GET,
    OP_CAS,  /* writes the client's own key, if `version` is still its own */
    OP_LIST, /* the names of the keys below `key`, which ends with '/' */
};

/* One request at a time, on its own connections. */
struct client {
    enum operation op;
    char key[KEY_MAX];
    char value[VALUE_SIZE + 1];
    uint64_t version; /* of its last OP_CAS; 0 before the first */
    uint64_t listed;  /* bit i: the listing had key i */
    uint64_t asked_ns;
    bool started; /* its first request, which is not measured, has ended */

    struct coat_client *library;

    struct loopback socket;
    uv_poll_t *poll;
    uint32_t requests;  /* on this connection */
    bool has_session;   /* ZooKeeper */
    bool passed;        /* etcd: the reply's message came, and was right */
    uint32_t unclaimed; /* etcd: bytes to give back to the receive window */
    size_t in_size;
    char in[INPUT_MAX + 1]; /* NUL-terminated */
};

struct system {
    const char *name;
    /* Sends the request that `op`, `key` and `value` describe. */
    void (*ask)(struct client *c);
    /* Handles the first message of `in`, and returns its size, or 0 if it is
     * incomplete. NULL for the library, which has its own sockets. */
    size_t (*parse)(struct client *c);
};

extern const struct system system_coatcheck, system_etcd, system_consul,
    system_zookeeper;

void client_send(struct client *c, const void *data, size_t size);

/* Ends the request, and starts the next. `good` is the result of its checks. */
void client_end(struct client *c, bool good);

/* Checks of replies. A listing is right if client_end() finds each key noted;
 * a name is the part of the key after the prefix. */
bool client_has_value(const struct client *c, const void *value, size_t size);
bool client_note_name(struct client *c, const char *name, size_t size);
bool client_note_key(struct client *c, const char *key, size_t size);
bool client_note_version(struct client *c, uint64_t version);

#endif
