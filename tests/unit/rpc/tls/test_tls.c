/* test_tls.c - the TLS stream over in-memory transports. A busy loop never
 * settles, so it fails the test by timeout. */
#include "tests/unit/rpc/bench.h"

#include <stdlib.h>

#include "proto/base/rng.h"
#include "tests/unit/rpc/duplex.h"
#include "tests/unit/rpc/pki.h"

enum { LARGE = 1 << 20 };

static struct pki ca, node;
static uint8_t noise[LARGE];

static int setup(void **state UNUSED)
{
    struct rng rng;

    rules_begin();
    rng_init(&rng, 1);
    for (size_t i = 0; i < sizeof noise; i++)
        noise[i] = (uint8_t)rng_next(&rng);
    ca = pki_authority();
    node = pki_node(&ca, "n1");
    return 0;
}

static int teardown(void **state UNUSED)
{
    pki_forget();
    rules_end();
    return 0;
}

static void says(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("'%s' is not in '%s'", part, text);
}

static struct duplex *begin(enum tls_port port, const struct pki *client)
{
    return duplex_new(pki_node_context(&node, ca.cert), port,
                      pki_client_context(client, ca.cert), NULL);
}

static struct duplex *settled(struct duplex *d)
{
    duplex_settle(d);
    assert_true(d->client.shaken);
    return d;
}

static struct duplex *connected(const struct pki *client)
{
    struct duplex *d = settled(begin(TLS_PORT_NATIVE, client));

    assert_true(d->server.shaken);
    assert_int_equal(d->server.result, TLS_DONE);
    assert_int_equal(d->client.result, TLS_DONE);
    return d;
}

static void has_got(const struct end *e, size_t size)
{
    assert_int_equal(e->got.size, size);
    assert_memory_equal(e->got.data, noise, size);
}

static const struct stream_identity *peer_of(struct end *e)
{
    return e->stream->ops->identity(e->stream);
}

/* ---- data transfer ---- */

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if a fragmented record or handshake is lost. */
FIXTURE_TEST(bytes_arrive_however_the_stream_is_cut)
{
    static const size_t cuts[] = {1, 2, 5, 6, 100, 16384, 16406, 16407};

    for (unsigned i = 0; i < ARRAY_LEN(cuts); i++) {
        struct duplex *d = begin(TLS_PORT_NATIVE, NULL);
        d->server.cut = d->client.cut = cuts[i];
        settled(d);
        assert_true(end_send(&d->client, slice_of(noise, 40000)));
        assert_true(end_send(&d->server, slice_of(noise, 3)));
        duplex_settle(d);
        has_got(&d->server, 40000);
        has_got(&d->client, 3);
        assert_null(memmem(d->server.wire.inbox.data, d->server.wire.inbox.size,
                           noise, 16));
        duplex_free(d);
    }
}

/* Breaks if data is lost that arrives in the same read as the end of the
 * handshake. */
FIXTURE_TEST(bytes_right_behind_the_handshake_are_not_lost)
{
    struct duplex *d = begin(TLS_PORT_NATIVE, NULL);

    while (!d->client.shaken)
        duplex_turn(d);
    assert_false(d->server.shaken);
    assert_true(end_send(&d->client, slice_of(noise, 50000)));
    duplex_settle(d);
    has_got(&d->server, 50000);
    duplex_free(d);
}

FIXTURE_TEST(a_socket_that_takes_little_gets_all_in_the_end)
{
    struct duplex *d = begin(TLS_PORT_NATIVE, NULL);
    size_t unsent;

    d->server.room = d->client.room = 700;
    settled(d);
    end_read(&d->client, false);
    assert_true(end_send(&d->server, slice_of(noise, LARGE)));
    duplex_settle(d);
    assert_true(d->server.writing);
    unsent = d->server.stream->ops->look(d->server.stream).unsent;
    assert_int_equal(unsent, LARGE - 16384); /* one record is buffered */
    assert_int_equal(d->server.stream->ops->look(d->server.stream).under_way,
                     unsent);
    assert_true(end_shutdown(&d->server));
    end_read(&d->client, true);
    duplex_settle(d);
    has_got(&d->client, LARGE);
    assert_int_equal(d->server.writes, 1);
    assert_int_equal(d->server.wrote, STATUS_OK);
    assert_true(d->server.shut);
    assert_int_equal(d->client.ended, STATUS_CLOSED);
    duplex_free(d);
}

/* Breaks if sending a log batch takes one system call per TLS record. */
FIXTURE_TEST(nodes_hand_several_records_down_at_once)
{
    struct duplex *d = begin(TLS_PORT_PEER, &node);

    d->server.room = d->client.room = 700;
    settled(d);
    end_read(&d->client, false);
    assert_true(end_send(&d->server, slice_of(noise, LARGE)));
    duplex_settle(d);
    assert_int_equal(d->server.stream->ops->look(d->server.stream).unsent,
                     LARGE - 4 * 16384);
    end_read(&d->client, true);
    duplex_settle(d);
    has_got(&d->client, LARGE);
    duplex_free(d);
}

static void stop_reading(struct end *e)
{
    end_read(e, false);
}

/* Buffered data and the end of input must wait until reading resumes. */
FIXTURE_TEST(reading_may_stop_in_each_callback)
{
    struct duplex *d = connected(NULL);

    d->server.space = 1000;
    d->server.hook = stop_reading;
    assert_true(end_send(&d->client, slice_of(noise, 100000)));
    assert_true(end_shutdown(&d->client));
    for (size_t before = 0; d->server.got.size < 100000;) {
        duplex_settle(d);
        assert_in_range(d->server.got.size, before + 1, before + 1000);
        assert_int_equal(d->server.ended, STATUS_OK);
        before = d->server.got.size;
        end_read(&d->server, true);
    }
    duplex_settle(d);
    has_got(&d->server, 100000);
    assert_int_equal(d->server.ended, STATUS_CLOSED);
    /* The client can still read after its shutdown. */
    assert_true(end_send(&d->server, slice_of(noise, 10)));
    duplex_settle(d);
    has_got(&d->client, 10);
    duplex_free(d);
}

static void have_no_time(struct end *e)
{
    e->space = 0;
}

/* A deferred read must be retried, because the loop's other connections wait
 * for it (conn_fairness.c). */
FIXTURE_TEST(a_deferred_read_is_retried)
{
    struct duplex *d = connected(NULL);
    unsigned asked;

    d->server.space = 10;
    d->server.hook = have_no_time;
    assert_true(end_send(&d->client, slice_of(noise, 20)));
    while (!d->server.got.size)
        duplex_turn(d);
    asked = d->server.spaces;
    duplex_turn(d);
    assert_true(d->server.spaces > asked);
    d->server.space = 10;
    duplex_settle(d);
    has_got(&d->server, 20);
    /* Without input, on_space is not called. */
    asked = d->server.spaces;
    duplex_settle(d);
    assert_int_equal(d->server.spaces, asked);
    duplex_free(d);
}

FIXTURE_TEST(closing_is_legal_in_each_callback_and_state)
{
    for (unsigned turns = 0; turns < 12; turns++) {
        struct duplex *d = begin(TLS_PORT_NATIVE, NULL);
        d->client.room = 200;
        for (unsigned i = 0; i < turns; i++)
            duplex_turn(d);
        end_close(&d->client);
        duplex_settle(d);
        assert_true(d->client.closed);
        assert_true(d->server.result == TLS_BROKEN ||
                    d->server.ended == STATUS_CLOSED);
        duplex_free(d);
    }
    for (unsigned server = 0; server < 2; server++) {
        struct duplex *d = connected(NULL);
        struct end *e = server ? &d->server : &d->client;
        d->client.room = 5000;
        e->hook = end_close;
        assert_true(end_send(&d->client, slice_of(noise, LARGE)));
        duplex_settle(d);
        assert_true(e->closed);
        assert_int_equal(d->client.wrote,
                         server ? STATUS_CONNECTION : STATUS_OK);
        duplex_free(d);
    }
}

FIXTURE_TEST(a_changed_byte_ends_the_stream)
{
    struct duplex *d = connected(NULL);

    assert_true(end_send(&d->client, slice_of(noise, 20000)));
    d->server.wire.inbox.data[d->server.wire.inbox.size - 100] ^= 1;
    duplex_settle(d);
    has_got(&d->server, 16384);
    assert_int_equal(d->server.ended, STATUS_CONNECTION);
    says(d->server.why, "TLS: ");
    assert_int_equal(d->client.ended, STATUS_CONNECTION);
    assert_false(end_send(&d->server, slice_of(noise, 1)));
    duplex_free(d);
}

/* ---- peer identity ---- */

FIXTURE_TEST(each_end_knows_who_the_other_is)
{
    struct pki alice = pki_user(&ca, "alice"), n2 = pki_node(&ca, "n2");
    struct pki plain = pki_make((struct pki_options){&ca, .names = "DNS:n3"});
    struct duplex *d = connected(&alice);

    assert_int_equal(peer_of(&d->server)->party, STREAM_USER);
    assert_string_equal(peer_of(&d->server)->name, "alice");
    assert_false(tls_is_node(d->server.stream, "alice"));
    assert_int_equal(peer_of(&d->client)->party, STREAM_NODE);
    assert_string_equal(peer_of(&d->client)->name, "n1");
    assert_int_equal(tls_hub_handshakes(d->server.hub, TLS_DONE), 1);
    assert_false(tls_is_node(&d->server.wire.stream, "n1"));
    duplex_free(d);

    d = settled(begin(TLS_PORT_PEER, &n2));
    assert_true(tls_is_node(d->server.stream, "n2"));
    assert_true(tls_is_node(d->server.stream, "127.0.0.1"));
    assert_false(tls_is_node(d->server.stream, "n1"));
    assert_false(tls_is_node(d->server.stream, ""));
    duplex_free(d);

    for (unsigned i = 0; i < 2; i++) {
        d = connected(i ? &plain : NULL);
        assert_int_equal(peer_of(&d->server)->party, STREAM_NOBODY);
        assert_string_equal(peer_of(&d->server)->name, "");
        assert_false(tls_is_node(d->server.stream, "n3"));
        duplex_free(d);
    }
}

/* Checks that the server rejects the client's certificate with `why`, and that
 * the client sees `told`. Frees `d`. */
static void server_refuses(struct duplex *d, const char *why, const char *told)
{
    settled(d);
    assert_int_equal(d->server.result, TLS_UNTRUSTED);
    says(d->server.why, why);
    assert_int_equal(tls_hub_handshakes(d->server.hub, TLS_UNTRUSTED), 1);
    assert_int_equal(d->client.ended, STATUS_DENIED);
    says(d->client.why, told);
    duplex_free(d);
}

FIXTURE_TEST(the_peer_port_is_for_nodes_alone)
{
    struct pki alice = pki_user(&ca, "alice"), other = pki_authority();
    struct pki plain = pki_make((struct pki_options){&ca, .names = "DNS:n2"});
    struct pki foreign = pki_node(&other, "n2");

    server_refuses(begin(TLS_PORT_PEER, &alice), "user alice's, not a node's",
                   "refuses our certificate");
    server_refuses(begin(TLS_PORT_PEER, NULL), "presented no certificate",
                   "requires a node's certificate");
    server_refuses(begin(TLS_PORT_PEER, &plain), "lacks the URI coatcheck:node",
                   "refuses our certificate");
    server_refuses(begin(TLS_PORT_PEER, &foreign),
                   "not signed by a trusted authority",
                   "unknown CA");
}

FIXTURE_TEST(a_bad_certificate_is_worse_than_none)
{
    static const struct {
        struct pki_options wish;
        const char *why;
    } cases[] = {
        {{.begins = 2, .names = "URI:coatcheck:user/a"}, "not valid before"},
        {{.uses = "serverAuth"}, "not for this use"},
        {{.names = "URI:coatcheck:user/a b"}, "has a user name that is not"},
        {{.names = "URI:coatcheck:user/"}, "has a user name that is not"},
        {{.names = "URI:coatcheck:user/a,URI:coatcheck:node"}, "more than one"},
    };

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        struct pki_options w = cases[i].wish;
        struct pki bad;
        w.by = &ca;
        bad = pki_make(w);
        server_refuses(begin(TLS_PORT_NATIVE, &bad), cases[i].why, "refuses");
    }
}

/* Breaks if the CA for users can certify nodes, or the reverse. */
FIXTURE_TEST(only_the_authority_of_nodes_makes_nodes)
{
    struct pki theirs = pki_authority(), claims = pki_node(&ca, "n2");
    struct pki own = pki_make(
        (struct pki_options){&theirs, .names = "DNS:n1,IP:127.0.0.1"});
    struct pki user = pki_user(&theirs, "alice");
    const struct tls_files f = {own.cert, own.key, ca.cert, theirs.cert};
    char error[TLS_ERROR_SIZE];
    struct tls_context *c = tls_context_node(&f, error);
    struct duplex *d;

    assert_non_null(c);
    d = settled(duplex_new(tls_context_ref(c), TLS_PORT_PEER,
                           tls_context_ref(c), NULL));
    assert_true(tls_is_node(d->server.stream, "n1"));
    duplex_free(d);
    d = settled(duplex_new(tls_context_ref(c), TLS_PORT_NATIVE,
                           pki_client_context(&claims, theirs.cert), NULL));
    assert_int_equal(d->server.result, TLS_DONE);
    assert_int_equal(peer_of(&d->server)->party, STREAM_NOBODY);
    duplex_free(d);
    server_refuses(duplex_new(tls_context_ref(c), TLS_PORT_PEER,
                              pki_client_context(&claims, theirs.cert), NULL),
                   "tls-peer-ca", "refuses");
    server_refuses(duplex_new(c, TLS_PORT_NATIVE,
                              pki_client_context(&user, theirs.cert), NULL),
                   "signed by the authority of nodes", "refuses");
}

static void client_refuses(const struct pki *server, const char *trusted,
                           const struct tls_dialling *how, const char *why)
{
    struct duplex *d = settled(
        duplex_new(pki_client_context(server, ca.cert), TLS_PORT_NATIVE,
                   pki_client_context(NULL, trusted), how));

    assert_int_equal(d->client.result, TLS_UNTRUSTED);
    says(d->client.why, why);
    assert_int_equal(d->server.result, TLS_REFUSED);
    duplex_free(d);
}

FIXTURE_TEST(a_dialer_verifies_the_name)
{
    const struct tls_dialling n2 = {.whom = TLS_A_NODE, .name = "n2"};
    const struct tls_dialling any = {.whom = TLS_A_NODE};
    struct pki far = pki_make((struct pki_options){&ca, .names = "DNS:far"});
    struct pki nameless = pki_make((struct pki_options){&ca});
    struct pki user = pki_make((struct pki_options){
        &ca, .names = "IP:127.0.0.1,URI:coatcheck:user/eve"});
    struct pki old = pki_make(
        (struct pki_options){.authority = true, .begins = -9, .ends = -2});
    struct pki orphan = pki_node(&old, "n1");

    client_refuses(&node, ca.cert, &n2, "is for n1, not for n2");
    client_refuses(&far, ca.cert, NULL, "is for far, not for 127.0.0.1");
    client_refuses(&far, ca.cert, &any, "is not a node's");
    client_refuses(&nameless, ca.cert, NULL, "no DNS name or IP address");
    client_refuses(&user, ca.cert, NULL, "is user eve's");
    client_refuses(&node, old.cert, NULL, "not signed by a trusted authority");
    client_refuses(&orphan, old.cert, NULL, "an authority that expired on");
}

FIXTURE_TEST(a_port_of_another_protocol_says_so)
{
    for (unsigned port = TLS_PORT_REDIS; port <= TLS_PORT_HTTP; port++) {
        struct duplex *d = settled(begin((enum tls_port)port, NULL));
        assert_int_equal(d->server.result, TLS_REFUSED);
        assert_int_equal(d->client.result, TLS_REFUSED);
        says(d->client.why, "that port is for another protocol");
        duplex_free(d);
    }
}

/* ---- changing the trusted CAs ---- */

static void use(struct duplex *d, const struct pki *own, const char *trusted)
{
    struct tls_context *c = pki_node_context(own, trusted);

    tls_hub_use(d->server.hub, c);
    tls_context_unref(c);
    duplex_settle(d);
}

FIXTURE_TEST(streams_live_on_unless_their_peer_is_refused)
{
    struct pki alice = pki_user(&ca, "alice"), bob = pki_user(&ca, "bob");
    struct pki next = pki_authority(), renewed = pki_node(&next, "n1");
    struct duplex *d = connected(&alice), *nobody = connected(NULL);

    use(d, &node, pki_both(ca.cert, pki_crl(&ca, &bob, 5)));
    use(d, &renewed, pki_both(ca.cert, next.cert));
    assert_true(end_send(&d->client, slice_of(noise, 5)));
    duplex_settle(d);
    has_got(&d->server, 5);
    end_read(&d->server, false); /* the error is reported even while paused */
    use(d, &renewed, next.cert);
    assert_int_equal(d->server.ended, STATUS_DENIED);
    says(d->server.why, "on a recheck, its certificate is not signed");
    duplex_free(d);

    use(nobody, &renewed, next.cert);
    assert_int_equal(nobody->server.ended, STATUS_OK);
    duplex_free(nobody);

    /* An expired CRL revokes the certificate during the handshake. */
    d = begin(TLS_PORT_NATIVE, &alice);
    use(d, &node, pki_both(ca.cert, pki_crl(&ca, &alice, -2)));
    assert_int_equal(d->server.ended, STATUS_DENIED);
    says(d->server.why, "is revoked");
    duplex_free(d);
}

/* Breaks if a revoked user is accepted again once that CRL has expired. */
FIXTURE_TEST(each_crl_of_an_authority_counts)
{
    struct pki alice = pki_user(&ca, "alice"), bob = pki_user(&ca, "bob");
    struct pki carol = pki_user(&ca, "carol");
    const char *trusted = pki_both(
        ca.cert, pki_both(pki_crl(&ca, &alice, 5), pki_crl(&ca, &bob, -2)));
    const struct pki *users[] = {&alice, &bob, &carol};

    for (unsigned i = 0; i < ARRAY_LEN(users); i++) {
        struct duplex *d = connected(users[i]);
        use(d, &node, trusted);
        assert_int_equal(d->server.ended,
                         users[i] == &carol ? STATUS_OK : STATUS_DENIED);
        if (users[i] != &carol)
            says(d->server.why, "its certificate is revoked");
        duplex_free(d);
    }
}
