/* test_access.c - the user document's encoding, limits and changes. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/proto/access_sample.h"

static const uint8_t digest[ACCESS_DIGEST_BYTES] = {1};

static struct buf with_admin(void)
{
    struct buf d = {0};

    assert_int_equal(sample_put_user(&d, sample_user("root", "admin")),
                     STATUS_OK);
    return d;
}

static void refused(enum status st, enum status wanted, const char *words)
{
    assert_int_equal(st, wanted);
    if (!strstr(sample_why, words))
        fail_msg("'%s' does not say '%s'", sample_why, words);
}

/* Breaks if a newer release cannot read existing stores and backups. */
TEST(the_encoding_is_stable)
{
    static const char bytes[] =
        "\1\1\0\0\1\0\1\0\2\0\0\0\0\0\0\0"
        "\1r\4\1\7\0\0\0\1\0\2ab"
        "\4root\0\0\1\0\0\0\0\0\0\0\1\5admin\0\0";
    const struct access_rule rule = {RIGHT_READ, false, 7, slice_str("ab")};
    struct buf d = with_admin();

    assert_int_equal(sample_put_role(&d, "r", RIGHT_OPERATE, &rule, 1),
                     STATUS_OK);
    assert_int_equal(d.size, sizeof bytes - 1);
    assert_memory_equal(d.data, bytes, d.size);
    buf_release(&d);
}

/* Breaks if a truncated document is accepted, with fewer users. */
TEST(truncated_or_newer_input_is_refused)
{
    struct buf d = with_admin();
    struct access a;

    for (size_t n = 1; n < d.size; n++)
        assert_int_equal(access_decode(slice_of(d.data, n), &a, NULL),
                         STATUS_BAD_MESSAGE);
    buf_u8(&d, 0);
    assert_int_equal(access_decode(buf_slice(&d), &a, NULL),
                     STATUS_BAD_MESSAGE);
    d.size--;
    d.data[1] = 0; /* has users, but requires no login */
    assert_int_equal(access_decode(buf_slice(&d), &a, NULL), STATUS_INVALID);
    d.data[0] = ACCESS_FORMAT_EXTENDED + 1;
    assert_int_equal(access_decode(buf_slice(&d), &a, NULL),
                     STATUS_WRONG_VERSION);
    buf_release(&d);
}

/* Breaks if a user name can forge a log line. */
TEST(names_and_passwords_have_their_form)
{
    static char many[1 << 20];
    const struct slice bad[] = {slice_of("", 0), slice_of("a\0b", 3),
                                slice_str("a\nb"), slice_str("a b"),
                                slice_of(many, 65)};
    struct buf d = with_admin();

    memset(many, 'x', sizeof many);
    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        refused(sample_put_user(&d, (struct access_user){.name = bad[i]}),
                STATUS_INVALID, "1 to 64");
    assert_true(access_name_fits(slice_of(many, 64)));
    assert_null(access_password_fault(slice_of(many, 256)));
    assert_non_null(access_password_fault(slice_of(many, 257)));
    assert_non_null(access_password_fault(slice_of(many, sizeof many)));
    assert_non_null(access_password_fault(bad[0]));
    assert_non_null(access_password_fault(bad[1]));
    buf_release(&d);
}

/* Breaks if a hash with a higher cost can exhaust a node's memory. */
TEST(secrets_are_of_the_known_kinds)
{
    const struct access_secret token = {SECRET_TOKEN, 5, slice_str("ci"),
                                        slice_of(digest, sizeof digest)};
    struct access_user u = sample_user("anna", NULL);
    struct buf d = with_admin();

    u.n_secrets = 1;
    u.secrets[0] = (struct access_secret){.kind = SECRET_PASSWORD,
                                          .hash = slice_str("$y$jFT$a$b")};
    refused(sample_put_user(&d, u), STATUS_INVALID, "default cost");
    u.secrets[0].hash = slice_str("$y$j9T$a$b");
    u.secrets[u.n_secrets++] = token;
    assert_int_equal(sample_put_user(&d, u), STATUS_OK);
    u.secrets[u.n_secrets++] = token;
    refused(sample_put_user(&d, u), STATUS_INVALID, "this label");
    buf_release(&d);
}

/* Breaks if a change can leave no admin to manage users. */
TEST(an_enabled_admin_always_stays)
{
    struct access_user off = sample_user("root", "admin");
    struct buf d = {0};

    off.disabled = true;
    refused(sample_put_user(&d, sample_user("anna", "reader")), STATUS_INVALID,
            "first user");
    d = with_admin();
    refused(sample_put_user(&d, off), STATUS_INVALID, "no enabled admin");
    refused(sample_put_user(&d, sample_user("root", "writer")), STATUS_INVALID,
            "no enabled admin");
    refused(sample_change(&d, ACCESS_USER_REMOVE, slice_str("root")),
            STATUS_INVALID, "no enabled admin");
    refused(sample_change(&d, ACCESS_REPLACE, slice_of("", 0)), STATUS_INVALID,
            "no enabled admin");
    assert_int_equal(sample_put_user(&d, sample_user("anna", "admin")),
                     STATUS_OK);
    assert_int_equal(sample_change(&d, ACCESS_USER_REMOVE, slice_str("root")),
                     STATUS_OK);
    buf_release(&d);
}

/* Breaks if users inherit the rights of a new role that reuses a name. */
TEST(a_role_stays_while_it_is_used)
{
    struct buf d = with_admin();

    refused(sample_put_user(&d, sample_user("anna", "r")), STATUS_NOT_FOUND,
            "no such role");
    assert_int_equal(sample_put_role(&d, "r", 0, NULL, 0), STATUS_OK);
    assert_int_equal(sample_put_user(&d, sample_user("anna", "r")), STATUS_OK);
    refused(sample_change(&d, ACCESS_ROLE_REMOVE, slice_str("r")),
            STATUS_INVALID, "assigned to users");
    refused(sample_change(&d, ACCESS_ROLE_REMOVE, slice_str("reader")),
            STATUS_INVALID, "built-in");
    refused(sample_put_role(&d, "reader", RIGHT_ADMIN, NULL, 0), STATUS_INVALID,
            "built in");
    assert_int_equal(sample_put_user(&d, sample_user("anna", NULL)), STATUS_OK);
    assert_int_equal(sample_change(&d, ACCESS_ROLE_REMOVE, slice_str("r")),
                     STATUS_OK);
    buf_release(&d);
}

static uint64_t created(const struct buf *d, const char *name)
{
    struct access a;
    uint64_t epoch;

    assert_int_equal(access_decode(buf_slice(d), &a, NULL), STATUS_OK);
    epoch = access_user_find(&a, slice_str(name))->created;
    access_release(&a);
    return epoch;
}

/* Breaks if a delayed duplicate undoes a newer change, or a removed user's
 * connection is valid for a new user with the same name. */
TEST(changes_are_for_one_epoch)
{
    const struct access_change late = {ACCESS_USER_REMOVE, 1,
                                       slice_str("anna")};
    struct buf d = with_admin(), after = {0};

    assert_int_equal(sample_put_user(&d, sample_user("anna", NULL)), STATUS_OK);
    assert_int_equal(sample_put_user(&d, sample_user("anna", NULL)), STATUS_OK);
    assert_int_equal(access_epoch(buf_slice(&d)), 2);
    assert_int_equal(access_change_apply(buf_slice(&d), &late, 9, &after, NULL),
                     STATUS_BUSY);
    assert_int_equal(sample_put_user(&d, sample_user("anna", "reader")),
                     STATUS_OK);
    assert_int_equal(created(&d, "anna"), 2);
    assert_int_equal(sample_change(&d, ACCESS_USER_REMOVE, late.body),
                     STATUS_OK);
    assert_int_equal(sample_put_user(&d, sample_user("anna", NULL)), STATUS_OK);
    assert_int_equal(created(&d, "anna"), 5);
    buf_release(&d);
}

/* Breaks if the document grows until no node can send it. */
TEST(nothing_grows_without_bound)
{
    static char names[ACCESS_USERS_MAX][8];
    struct access a = {.epoch = 1, .guarded = true,
                       .n_users = ACCESS_USERS_MAX};
    struct access_secret ticket = {SECRET_TOKEN, 5, slice_str("join")};
    struct buf d = {0}, row = {0};

    a.users = xcalloc(a.n_users, sizeof *a.users);
    for (unsigned i = 0; i < a.n_users; i++) {
        snprintf(names[i], sizeof names[i], "u%04u", i);
        a.users[i] = sample_user(names[i], "admin");
    }
    access_encode(&a, &d);
    access_release(&a);
    refused(sample_put_user(&d, sample_user("more", NULL)), STATUS_TOO_LARGE,
            "4096 users");
    buf_release(&d);
    for (unsigned i = 0; i <= ACCESS_TICKETS_MAX; i++) {
        uint8_t bytes[ACCESS_DIGEST_BYTES] = {(uint8_t)i};
        ticket.hash = slice_of(bytes, sizeof bytes);
        buf_clear(&row);
        access_secret_encode(&ticket, &row);
        assert_int_equal(sample_change(&d, ACCESS_TICKET, buf_slice(&row)),
                         STATUS_OK);
    }
    assert_int_equal(access_decode(buf_slice(&d), &a, NULL), STATUS_OK);
    assert_int_equal(a.n_tickets, ACCESS_TICKETS_MAX);
    assert_int_equal(a.tickets[0].hash.data[0], 1);
    access_release(&a);
    buf_release(&d);
    buf_release(&row);
}
