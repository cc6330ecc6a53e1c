/* test_login.c - the library logs in on every connection; uses a real
 * daemon. */
#include "tests/unit/node/shell/with_users.h"

#include "client/engine/engine.h"
#include "client/session.h"

static char error[COAT_ERROR_MAX], endpoint[32];

static struct coat_options options_of(const char *user, const char *password)
{
    struct coat_options o = COAT_OPTIONS;

    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%u", node->port);
    o.endpoints = endpoint;
    o.timeout = 60000;
    o.user = user;
    o.password = password;
    return o;
}

static void is_refused(struct coat_options o, const char *words)
{
    assert_null(coat_connect(&o, error, sizeof error));
    must_say(error, words);
}

static enum coat_status set(struct coat_session *s, const char *key)
{
    return coat_set_wait(s, COAT_STR(key), COAT_STR("v"), NULL, NULL);
}

/* Breaks if a failed login waits for the timeout and gives no useful error. */
TEST(what_is_wrong_is_said_at_once)
{
    struct coat_options o = options_of("anna", NULL);

    is_refused(o, "needs either a password");
    o.password_file = path_of(socket_folder, "none");
    is_refused(o, "none: No such file");
    is_refused(options_of(NULL, "sesame"), "without a user");
    is_refused(options_of("an na", "sesame"), "1 to 64");
    is_refused(options_of("anna", ""), "empty");
    is_refused(options_of(NULL, NULL), "not logged in: this cluster has users");
    is_refused(options_of("anna", "wrong"), "wrong user or password");
    o = options_of("anna", "sesame");
    /* Simulate a program built with an older header, which lacks `user`. */
    o.size = offsetof(struct coat_options, user);
    is_refused(o, "not logged in");
}

/* Breaks if a node restart logs its clients out, or a re-enabled user cannot
 * continue. */
TEST(the_login_is_repeated)
{
    struct coat_options o = options_of("lena", "sesame");
    struct coat_session *s;
    enum coat_status st;

    ADD_USER("lena", "a");
    s = coat_connect(&o, error, sizeof error);
    assert_non_null(s);
    assert_int_equal(set(s, "a:1"), COAT_OK);
    assert_int_equal(set(s, "b"), COAT_DENIED);
    must_say(coat_session_detail(s), "may not write");
    daemon_kill(node);
    daemon_start(node);
    assert_int_equal(set(s, "a:2"), COAT_OK);
    MUST(ADMIN("user", "disable", "lena"));
    /* Accept UNKNOWN too: the write may go out on the connection that the node
     * has just closed. */
    st = set(s, "a:3");
    assert_true(st == COAT_UNAUTHENTICATED || st == COAT_UNKNOWN);
    assert_int_equal(set(s, "a:4"), COAT_UNAUTHENTICATED);
    MUST(ADMIN("user", "enable", "lena"));
    assert_int_equal(set(s, "a:3"), COAT_OK);
    coat_disconnect(s);
}

static void must_log_in_again(struct coat_session *s)
{
    struct link *l;

    while ((l = peer_up_link(session_client(s)->peers))) {
        conn_close(dialer_conn(l->dialer), STATUS_CANCELLED, "by the test");
        while (l->up)
            session_turn(s);
    }
    assert_int_equal(set(s, "a:1"), COAT_OK);
}

/* Breaks if a rotation locks a running client out at any of its steps. */
TEST(the_password_file_is_read_again)
{
    struct coat_options o = options_of("rita", NULL);
    char *path = xstrdup(path_of(socket_folder, "rotated"));
    struct coat_session *s;

    ADD_USER("rita", "a");
    file_put(path, slice_str("sesame\n"));
    o.password_file = path;
    o.connections_per_node = 1;
    s = coat_connect(&o, error, sizeof error);
    assert_non_null(s);
    file_put(path, slice_str(""));
    must_log_in_again(s);
    file_put(path, slice_str("barley\n"));
    must_log_in_again(s);
    MUST(ADMIN("user", "password", "rita", "--new-password-file", path));
    must_log_in_again(s);
    unlink(path);
    must_log_in_again(s);
    coat_disconnect(s);
    free(path);
}

/* Breaks if one user's password is sent for another user. */
TEST(the_environment_names_user_and_password)
{
    struct coat_options o = options_of(NULL, NULL);
    struct coat_session *s;

    setenv("COATCHECK_USER", "anna", 1);
    setenv("COATCHECK_PASSWORD_FILE", sesame, 1);
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    s = coat_connect(&o, error, sizeof error);
    assert_non_null(s);
    coat_disconnect(s);
    o = options_of("root", NULL);
    assert_int_equal(coat_options_from_env(&o, error, sizeof error), COAT_OK);
    assert_string_equal(o.user, "root");
    assert_null(o.password_file);
    unsetenv("COATCHECK_USER");
    unsetenv("COATCHECK_PASSWORD_FILE");
}

/* ---- lost replies for users with limited permissions ---- */

/* The user vera may read "r:*", write "w:*", and do both to "a:*". The hash tag
 * puts a key in the slot that scripts without keys use. */
#define KEY(prefix) COAT_STR(prefix ":{eval}")

static struct coat_session *connect_as(const char *user)
{
    struct coat_options o = options_of(user, "sesame");
    struct coat_session *s;

    /* Time out before the client forgets an abandoned write, which would hide a
     * failure to cancel it. */
    o.timeout = 20000;
    o.connections_per_node = 1;
    s = coat_connect(&o, error, sizeof error);
    assert_non_null(s);
    return s;
}

static int start(void **state)
{
    start_with_users(state);
    MUST(ADMIN("role", "add", "v", "--read", "default/r:", "--write",
               "default/w:", "--read-write", "default/a:"));
    ADD_USER("vera", "v");
    return 0;
}

struct ending {
    bool done;
    enum coat_status status;
};

static void on_end(const struct coat_reply *reply, void *user)
{
    *(struct ending *)user = (struct ending){true, reply->status};
}

static enum coat_status ended(struct coat_session *s, const struct ending *e)
{
    while (!e->done)
        session_turn(s);
    return e->status;
}

enum write_kind {
    SCRIPT_THAT_READS, SCRIPT_OF_A_READ_KEY, SCRIPT_WITHOUT_KEYS, GETS,
    COMPARES_A_READ_KEY, STORES_A_READ_KEY, SETS_IF_ABSENT, WRITE_KINDS
};

static enum coat_status run(struct coat_client *c, const char *const *texts,
                            struct ending *e)
{
    struct coat_bytes words[4];
    size_t n = 0;

    for (; n < ARRAY_LEN(words) && texts[n]; n++)
        words[n] = COAT_STR(texts[n]);
    return coat_run(c, words, n, NULL, on_end, e);
}

/* Submits one write of the given kind. Writes that increment a counter use
 * "a:{eval}". */
static void submit(struct coat_client *c, enum write_kind write_kind,
                   struct ending *e)
{
    static const char count[] = "return redis.call('incr', 'a:{eval}')";
    static const char *const lines[WRITE_KINDS][4] = {
        [SCRIPT_THAT_READS] = {"EVAL_RO", "return 1", "1", "r:{eval}"},
        [SCRIPT_OF_A_READ_KEY] = {"EVAL", count, "1", "r:{eval}"},
        [SCRIPT_WITHOUT_KEYS] = {"EVAL", count, "0"},
        [STORES_A_READ_KEY] = {"SORT", "r:{eval}", "STORE", "w:{eval}"}};
    const struct coat_write absent = {.flags = COAT_IF_ABSENT};
    struct coat_transaction *x = coat_transaction_new();
    enum coat_status rv;

    *e = (struct ending){0};
    if (write_kind == GETS) {
        coat_transaction_get(x, KEY("r"));
    } else {
        coat_transaction_if_version(x, KEY("r"), COAT_EQUAL, 0);
        coat_transaction_incr(x, KEY("a"), 1, NULL);
    }
    if (lines[write_kind][0])
        rv = run(c, lines[write_kind], e);
    else if (write_kind == SETS_IF_ABSENT)
        rv = coat_set_with(c, KEY("w"), COAT_STR("v"), &absent, NULL, on_end,
                           e);
    else
        rv = coat_transact(c, x, NULL, on_end, e);
    assert_int_equal(rv, COAT_OK);
    coat_transaction_free(x);
}

static void give_up(struct coat_session *s, enum write_kind write_kind)
{
    struct coat_client *c = session_client(s);
    struct ending e;

    submit(c, write_kind, &e);
    engine_finish(c, peer_up_link(c->peers)->sent.last,
                  &(struct outcome){.status = STATUS_UNKNOWN});
    assert_int_equal(e.status, COAT_UNKNOWN);
}

/* Breaks if the user may not send the no-op that cancels an abandoned write.
 * After one UNKNOWN, all writes to that slot would time out for a minute. */
TEST(any_user_cancels_abandoned_writes)
{
    for (enum write_kind write_kind = 0; write_kind < WRITE_KINDS;
         write_kind++) {
        struct coat_session *s = connect_as("vera");
        give_up(s, write_kind);
        assert_int_equal(set(s, "w:{eval}"), COAT_OK);
        assert_int_equal(session_client(s)->given_ups.count, 0);
        coat_disconnect(s);
    }
}

/* Loses the replies to the submitted writes. If `arrives` is set, the node
 * still executes them. */
static void lose(struct coat_client *c, bool arrives)
{
    struct link *l = peer_up_link(c->peers);

    if (!arrives) {
        conn_close(dialer_conn(l->dialer), STATUS_CANCELLED, "by the test");
        return;
    }
    for (struct request *r = l->sent.first, *next; r; r = next) {
        next = r->next;
        if (!request_is_write(r))
            continue;
        (void)calls_take(&c->calls, r->id);
        assert_int_equal(calls_add(&c->calls, r->deadline, r, &r->id), 0);
        order_doubt(&c->order, &r->order);
        engine_ready(c, r);
    }
}

static void lose_a_pipeline(enum write_kind write_kind, bool arrives)
{
    bool counts = write_kind == SCRIPT_OF_A_READ_KEY ||
                  write_kind == SCRIPT_WITHOUT_KEYS ||
                  write_kind == COMPARES_A_READ_KEY;
    struct coat_session *s = connect_as("vera");
    struct coat_value n = {0};
    struct ending e[3];

    assert_int_equal(coat_set_wait(s, KEY("a"), COAT_STR("0"), NULL, NULL), 0);
    assert_in_range(coat_delete_wait(s, KEY("w"), NULL, NULL), COAT_OK,
                    COAT_NOT_FOUND);
    for (unsigned i = 0; i < ARRAY_LEN(e); i++)
        submit(session_client(s), write_kind, &e[i]);
    lose(session_client(s), arrives);
    for (unsigned i = 0; i < ARRAY_LEN(e); i++)
        assert_int_equal(ended(s, &e[i]), i && write_kind == SETS_IF_ABSENT
                                              ? COAT_NOT_MET
                                              : COAT_OK);
    assert_int_equal(coat_get_wait(s, KEY("a"), NULL, &n), COAT_OK);
    assert_memory_equal(n.data, counts ? "3" : "0", 1);
    coat_value_release(&n);
    coat_disconnect(s);
}

/* Breaks if pipelined writes end as UNKNOWN after a failover, or execute
 * twice. */
TEST(any_user_learns_what_became_of_a_pipeline)
{
    for (enum write_kind write_kind = 0; write_kind < WRITE_KINDS;
         write_kind++) {
        lose_a_pipeline(write_kind, false);
        lose_a_pipeline(write_kind, true);
    }
}

/* Breaks if the no-op that cancels an abandoned write is retried after a
 * permanent refusal, so that later writes time out without explanation. */
TEST(what_cannot_be_settled_is_said_at_once)
{
    struct coat_session *s;

    ADD_USER("olga", "v");
    s = connect_as("olga");
    give_up(s, SETS_IF_ABSENT);
    MUST(ADMIN("user", "revoke", "olga", "v"));
    assert_int_equal(set(s, "w:{eval}"), COAT_DENIED);
    must_say(coat_session_detail(s), "an earlier write");
    MUST(ADMIN("user", "grant", "olga", "v"));
    assert_int_equal(set(s, "w:{eval}"), COAT_OK);
    coat_disconnect(s);
}

TEST_GROUP(start, stop_with_users)
