/* duplex.h - two ends of TLS over wires in memory, which a test turns by hand.
 *
 * Both the wires and the users assert the contract of rpc/net/stream.h. */
#ifndef TESTS_UNIT_RPC_DUPLEX_H
#define TESTS_UNIT_RPC_DUPLEX_H

#include "rpc/tls/tls.h"

enum { DUPLEX_SPACE = 64 * 1024 };

struct end;

/* What is below one end. */
struct wire {
    struct stream stream;
    struct end *end;
    struct wire *other;
    struct buf inbox;    /* sent to it, from `at` on not read */
    size_t at;
    struct slice flight; /* of the write under way */
    bool reading, flying, shutting, shut, end_told, closing, gone;
};

struct end {
    /* Set by the test. */
    size_t cut;   /* bytes that a read from below brings at most */
    size_t room;  /* that its wire's socket holds */
    size_t space; /* that it gives for a read; 0: none now */
    void (*hook)(struct end *e); /* called last in on_bytes and on_wrote */

    struct wire wire;
    struct tls_hub *hub;
    struct stream *stream;
    bool calling; /* the test is inside an operation */
    bool reading, writing, closing;

    /* What it was told. */
    bool shaken, shut, closed;
    enum tls_result result;
    enum status ended, wrote; /* OK: not; or well */
    char why[256];
    struct buf got;
    unsigned spaces, writes;
    uint8_t memory[DUPLEX_SPACE];
};

struct duplex {
    uv_loop_t loop;
    struct end server, client;
};

/* Takes the contexts. The client dials "127.0.0.1"; `how` may be NULL, its hub
 * is not looked at. Nothing has happened on return. */
struct duplex *duplex_new(struct tls_context *server, enum tls_port port,
                          struct tls_context *client,
                          const struct tls_dialling *how);
/* Closes what is open; nothing may stay in the loop. */
void duplex_free(struct duplex *d);

/* One turn of wires and loop; false if nothing has happened or is about to. */
bool duplex_turn(struct duplex *d);
void duplex_settle(struct duplex *d);

/* Operations, which assert that no callback comes from inside. end_send() is
 * try_write, then write of the rest: `bytes` has to stay. False: broken. */
void end_read(struct end *e, bool on);
bool end_send(struct end *e, struct slice bytes);
bool end_shutdown(struct end *e);
void end_close(struct end *e);

#endif
