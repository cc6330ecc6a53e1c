/* test_password_worker.c - the password hashing thread. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "node/shell/node.h"
#include "node/shell/security/password_worker.h"

static struct node node;
static struct loop loop;
static unsigned answered;

static void on_letters(struct mailbox *m UNUSED, struct letters *in,
                       void *user UNUSED)
{
    while (letters_pop(in))
        answered++;
}

static void begin(void)
{
    node.secrets = password_worker_new();
    loop = (struct loop){.node = &node, .uv = uv_default_loop()};
    loop.mailbox = mailbox_new(loop.uv, 1000, on_letters, NULL);
}

static void answer(struct hashing *h)
{
    unsigned before = answered;

    assert_int_equal(password_worker_submit(&loop, h), STATUS_OK);
    while (answered == before)
        uv_run(loop.uv, UV_RUN_ONCE);
    assert_int_equal(h->status, STATUS_OK);
    assert_string_equal(h->password, "");
}

/* Breaks if a token is treated as a password, the second password does not
 * match, or setting an existing password adds a duplicate. */
TEST(it_says_which_password_it_is)
{
    struct access_user u = {.n_secrets = 1,
                            .secrets = {{.kind = SECRET_TOKEN}}};
    struct hashing made[2], h;

    begin();
    for (unsigned i = 0; i < 2; i++) {
        hashing_init(&made[i], slice_str(i ? "two" : "one"), &u);
        made[i].make = true;
        answer(&made[i]);
        assert_int_equal(made[i].match, HASHING_NO_MATCH);
        u.secrets[u.n_secrets++] = (struct access_secret){
            .kind = SECRET_PASSWORD, .hash = slice_str(made[i].made)};
    }
    hashing_init(&h, slice_str("two"), &u);
    h.make = true;
    answer(&h);
    assert_int_equal(h.match, 1);
    assert_string_equal(h.made, "");
    hashing_init(&h, slice_str("two"), NULL);
    answer(&h);
    assert_int_equal(h.match, HASHING_NO_MATCH);
}

/* Breaks if the queue is unbounded or blocks shutdown. */
TEST(only_so_many_wait)
{
    static struct hashing many[8 * PASSWORD_WORKER_WAITING_MAX];
    unsigned taken = 0;

    for (unsigned i = 0; i < ARRAY_LEN(many); i++)
        hashing_init(&many[i], slice_str("x"), NULL);
    while (taken < ARRAY_LEN(many) &&
           !password_worker_submit(&loop, &many[taken]))
        taken++;
    assert_in_range(taken, PASSWORD_WORKER_WAITING_MAX, ARRAY_LEN(many) - 1);
    password_worker_stop(node.secrets);
    assert_int_equal(password_worker_submit(&loop, &many[taken]), STATUS_BUSY);
}
