/* test_credential_watch.c - when tokens and certificates count as expiring. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/shell/security/credential_watch.h"

#define HOUR UINT64_C(3600000)
#define DAYS(n) (24 * HOUR * (n))
#define DAY(n) DAYS(20000 + (n))

static const uint8_t digests[][ACCESS_DIGEST_BYTES] = {{9}, {3}};
static struct access_user web;
static struct access users;
static struct credential_watch *w;
static struct credential_report r;

static void restart(uint64_t now)
{
    credential_watch_free(w);
    w = credential_watch_new();
    credential_watch_set_users(w, &users, now);
}

static void begin(void)
{
    web = (struct access_user){.name = slice_str("web")};
    users = (struct access){.n_users = 1, .users = &web};
    restart(DAY(0));
}

static void create(const char *label, uint64_t now, uint64_t expires)
{
    web.secrets[web.n_secrets] = (struct access_secret){
        SECRET_TOKEN, expires, slice_str(label),
        slice_of(digests[web.n_secrets], ACCESS_DIGEST_BYTES)};
    web.n_secrets++;
    users.epoch++;
    credential_watch_set_users(w, &users, now);
}

static unsigned expiring(uint64_t now)
{
    credential_watch_report(w, &users, now, &r);
    return r.n_expiring;
}

TEST(a_token_is_expiring_for_21_days_and_not_afterward)
{
    begin();
    create("production", DAY(0), DAY(90));
    assert_int_equal(expiring(DAY(69) - 1), 0);
    assert_int_equal(r.next_ms[CREDENTIAL_TOKEN], DAY(90));
    assert_int_equal(expiring(DAY(69)), 1);
    assert_string_equal(r.first.user, "web");
    assert_string_equal(r.first.token, "production");
    restart(DAY(90) - HOUR);
    assert_int_equal(expiring(DAY(90) - HOUR), 1);
    assert_int_equal(expiring(DAY(90)), 0);
    assert_int_equal(r.next_ms[CREDENTIAL_TOKEN], 0);
    web.disabled = true;
    assert_int_equal(expiring(DAY(90) - 1), 0);
}

TEST(a_short_lived_token_is_expiring_late_or_never)
{
    begin();
    create("week", DAY(0), DAY(8));
    assert_int_equal(expiring(DAY(6) - 1), 0);
    assert_int_equal(expiring(DAY(6)), 1);
    begin();
    create("day", DAY(0), DAY(1));
    assert_int_equal(expiring(DAY(1) - 1), 0);
    assert_int_equal(r.next_ms[CREDENTIAL_TOKEN], DAY(1));
}

TEST(a_replaced_token_counts_only_while_it_is_used)
{
    begin();
    create("old", DAY(0), DAY(90));
    credential_watch_use_token(w, digests[0], DAY(80) - 1);
    create("new", DAY(80), DAY(170));
    assert_int_equal(expiring(DAY(80)), 0);
    assert_int_equal(r.next_ms[CREDENTIAL_TOKEN], DAY(170));
    credential_watch_use_token(w, digests[0], DAY(81));
    assert_int_equal(expiring(DAY(81) + HOUR), 1);
    assert_true(r.first.replaced);
    assert_int_equal(expiring(DAY(81) + 2 * HOUR), 0);
}

static void connect_as(const char *user, uint64_t begins, uint64_t now)
{
    credential_watch_use_certificate(w, user, begins, begins + DAYS(90), now);
}

TEST(a_certificate_counts_until_it_is_renewed_or_unused)
{
    begin();
    connect_as("web", DAY(0), DAY(80));
    assert_int_equal(expiring(DAY(80)), 1);
    assert_string_equal(r.first.token, "");
    assert_int_equal(r.next_ms[CREDENTIAL_CERTIFICATE], DAY(90));
    assert_int_equal(expiring(DAY(81)), 0);
    connect_as("web", DAY(0), DAY(82));
    connect_as("other", DAY(82), DAY(82) + 1);
    assert_int_equal(expiring(DAY(82) + 1), 1);
    connect_as("web", DAY(82), DAY(82) + 2);
    assert_int_equal(expiring(DAY(82) + 2), 0);
    connect_as("web", DAY(0), DAY(82) + 3); /* one client lacks the new one */
    assert_int_equal(expiring(DAY(82) + 3), 1);
}

TEST(other_certificates_do_not_displace_an_expiring_one)
{
    char name[16];

    begin();
    for (unsigned i = 0; i < 4 * CREDENTIAL_CERTIFICATES_MAX; i++) {
        snprintf(name, sizeof name, "user%u", i);
        if (i == 2 * CREDENTIAL_CERTIFICATES_MAX)
            connect_as("web", DAY(0), DAY(80));
        else if (i % 2)
            connect_as(name, DAY(70), DAY(80));
        else
            credential_watch_use_certificate(w, name, DAY(80), DAY(80) + HOUR,
                                             DAY(80));
    }
    assert_int_equal(expiring(DAY(80)), 1);
    assert_string_equal(r.first.user, "web");
}
