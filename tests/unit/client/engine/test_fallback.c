/* test_fallback.c - advertised addresses that do not lead to their nodes. */
#include <stdio.h>

#include "client/engine/engine.h"
#include "tests/unit/client/fixture.h"

static void advertise(struct fixture *t, const struct fake_node *n,
                      const char *host, const struct fake_node *at)
{
    snprintf(t->f.map->nodes[n->id - 1].client_address, ADDRESS_MAX + 1,
             "%s:%u", host, (unsigned)listener_address(at->listener)->port);
}

static struct fixture *begin_forwarding(void)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t;

    o.timeout = o.attempt_timeout = 60000;
    o.user = "anna";
    o.password = "sesame";
    t = begin_with(3, o);
    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].mode = FAKE_FORWARD;
    fake_lead(&t->f, "k", 3);
    return t;
}

static void write_until_direct(struct fixture *t)
{
    while (!fake_leader(&t->f, "k")->requests) {
        assert_int_equal(set(t, "k", "v").status, COAT_OK);
        uv_sleep(5);
    }
}

/* Breaks if requests time out, or keep taking an extra hop. */
TEST(the_leader_is_found_among_the_endpoints)
{
    struct fixture *t = begin_forwarding();

    /* Advertise an address at which nothing listens. */
    for (unsigned i = 0; i < 3; i++)
        advertise(t, &t->f.nodes[i], "127.0.0.2", &t->f.nodes[i]);
    write_until_direct(t);
    stop(t);
}

/* Breaks if the client keeps mistaking another node for the leader. */
TEST(rotated_addresses_are_sorted_out)
{
    struct fixture *t = begin_forwarding();

    for (unsigned i = 0; i < 3; i++)
        advertise(t, &t->f.nodes[i], "127.0.0.1", &t->f.nodes[(i + 1) % 3]);
    write_until_direct(t);
    stop(t);
}

/* Breaks if another cluster at the advertised addresses receives the password
 * or writes. This can happen when a client reaches its cluster through a
 * tunnel, especially once the tunnel closes. */
TEST(another_cluster_gets_nothing)
{
    struct fixture *t = begin_forwarding();
    struct fake_cluster *other = calloc(1, sizeof *other);

    fake_cluster_init(other, &t->loop, 3, 8);
    other->map->cluster[0]++;
    for (unsigned i = 0; i < 3; i++)
        advertise(t, &t->f.nodes[i], "127.0.0.1", &other->nodes[i]);
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    for (unsigned i = 0; i < 3; i++)
        fake_stop(&t->f.nodes[i]);
    t->c->settings.timeout = MS(100);
    while (other->nodes[2].connections < 5)
        assert_int_not_equal(set(t, "k", "w").status, COAT_OK);
    for (const struct fake_node *n = other->nodes; n < other->nodes + 3; n++)
        assert_int_equal(n->logins + n->requests + n->map_requests, 0);
    fake_cluster_close(other);
    stop(t);
    free(other);
}
