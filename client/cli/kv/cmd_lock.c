/* cmd_lock.c - the commands lock and unlock.
 *
 * With a command behind it `lock` holds the lock while that runs: it keeps it
 * alive, and ends the command if it cannot. The command never outlives it: who
 * ends `lock` ends both, and what the command has started
 * (cmd_lock_keeper.h). */
#include <argp.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/kv/cmd_lock_keeper.h"
#include "client/cli/kv/keys.h"
#include "client/cli/options.h"
#include "client/engine/engine.h"
#include "client/lease.h"
#include "client/session.h"

enum { KEY_WAIT = 300, TTL_DEFAULT = 30000 };

struct lock_args {
    const char *name, *owner;
    uint64_t ttl, wait;
    char **command;
};

static const struct option_row rows[] = {
    {"ttl", "TIME",
     OPTION_NUMBER(lock_args, ttl, parse_lifetime, 10, UINT64_MAX),
     "The lock expires after this time unless renewed (default: 30s)",
     .error = "--ttl must be a time of at least 10ms, with a unit, not '%s'"},
    {"wait", "TIME", OPTION_CASE(KEY_WAIT),
     "Wait in line for up to this time (default: do not wait)"},
    {"owner", "TEXT", OPTION_TEXT(lock_args, owner),
     "The holder's name, shown to other clients (default: host and process)"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct lock_args *a = state->input;

    switch (key) {
    case KEY_WAIT:
        if (strcmp(arg, "0") != 0 && !parse_duration(arg, &a->wait))
            argp_error(state,
                       "--wait must be a time such as 500 or 10s, not '%s'",
                       arg);
        return 0;
    case ARGP_KEY_ARG:
        if (a->name) { /* the command begins */
            a->command = state->argv + state->next - 1;
            state->next = state->argc;
            return 0;
        }
        a->name = arg;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "missing lock name");
        return 0;
    default:
        return options_take(rows, a, key, arg, state);
    }
}

static const struct argp argp = {
    options, take, "NAME [COMMAND [ARGUMENT...]]",
    "Take the lock NAME and print its fencing token; exits with 1 if another "
    "client holds it. With a COMMAND, the lock is held and renewed while the "
    "command runs (the token is in $COATCHECK_TOKEN), then released; the exit "
    "code is the command's.\v"
    "A lock is a key with a deadline: `get NAME` shows its holder. Present the "
    "token with each write that the lock protects: `set KEY VALUE --if-fence "
    "TOKEN`.",
    cli_common, NULL, NULL};

static void default_owner(char *text, size_t size)
{
    char host[64] = "";

    (void)gethostname(host, sizeof host - 1);
    snprintf(text, size, "%s:%ld", host, (long)getpid());
}

static void print_token(struct cli *cli, const char *name, uint64_t token)
{
    json_t *j;

    if (cli->output != OUTPUT_JSON) {
        fprintf(cli->out, "%" PRIu64 "\n", token);
        return;
    }
    j = json_object();
    json_set_bytes(j, "lock", slice_str(name));
    json_object_set_new(j, "token", json_u64(token));
    json_print(j, cli->out);
}

/* A condition on the lock's key did not hold: say what that means. */
static int not_met(struct cli *cli, const char *verb, const char *name,
                   const char *meaning, uint64_t token)
{
    char what[128], detail[128];

    snprintf(what, sizeof what, "%s %.100s", verb, name);
    snprintf(detail, sizeof detail, "%s %" PRIu64, meaning, token);
    return cli_fail(cli, what, COAT_NOT_MET, detail);
}

/* ---- holding it for a command ---- */

/* What we were asked to end with; the command is told, and waited for. (Ctrl-C
 * reaches it by itself.) */
static atomic_int asked;
/* Ends the sleep of wait_child(). Like a lease, it runs during a suspend. */
static int timer;

static void wake_at(uint64_t ms)
{
    const struct itimerspec at = {
        .it_value = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000}};

    (void)timerfd_settime(timer, TFD_TIMER_ABSTIME, &at, NULL);
}

static void on_signal(int number)
{
    if (number == SIGTERM || number == SIGHUP)
        asked = number;
    wake_at(1);
}

enum { SIGNALS = 4 };
static const int signals[SIGNALS] = {SIGINT, SIGTERM, SIGHUP, SIGCHLD};

static void signals_catch(struct sigaction *before)
{
    struct sigaction action = {.sa_handler = on_signal};

    asked = 0;
    for (unsigned i = 0; i < SIGNALS; i++)
        sigaction(signals[i], &action, &before[i]);
}

static void signals_restore(const struct sigaction *before)
{
    for (unsigned i = 0; i < SIGNALS; i++)
        sigaction(signals[i], &before[i], NULL);
}

struct start {
    char **command;
    uint64_t token;
    /* What our signals did when we were started. The command gets that, not
     * what we made of it; SIGPIPE is ignored by main(). */
    struct sigaction before[SIGNALS];
};

static void become_command(const void *arg, const sigset_t *mask)
{
    const struct start *s = arg;
    char **command = s->command, text[24];

    snprintf(text, sizeof text, "%" PRIu64, s->token);
    signals_restore(s->before);
    signal(SIGPIPE, SIG_DFL);
    sigprocmask(SIG_SETMASK, mask, NULL);
    setenv("COATCHECK_TOKEN", text, 1);
    execvp(command[0], command);
    fprintf(stderr, "coatcheck: lock: cannot run %s: %s\n", command[0],
            strerror(errno));
    _exit(127);
}

/* Wait for the child, until then by lease_now(). True: it has ended. */
static bool wait_child(pid_t pid, uint64_t until, int *status)
{
    struct pollfd expired = {.fd = timer, .events = POLLIN};
    sigset_t mask;

    sigprocmask(SIG_BLOCK, NULL, &mask);
    sigdelset(&mask, SIGCHLD); /* our parent may have blocked it */
    while (lease_now() < until) {
        int number;
        wake_at(until); /* before the checks, so that no signal is missed */
        if (waitpid(pid, status, WNOHANG) == pid)
            return true;
        number = atomic_exchange(&asked, 0); /* one may come at any moment */
        if (number)
            kill(pid, number);
        (void)ppoll(&expired, 1, NULL, &mask);
    }
    return false;
}

/* Keep the lock, which is ours until `*until` (0: nobody knows). False: it is
 * not any more, or may not be. An answer is not waited for beyond that: the
 * command would run on without the lock. */
static bool keep(struct keys *k, const struct lock_args *a, uint64_t token,
                 uint64_t *until)
{
    struct settings *settings = &session_client(k->session)->settings;
    uint64_t now = lease_now(), end = lease_end(now, a->ttl);
    uint64_t last = *until ? *until : end;
    enum coat_status rv;

    settings->timeout = MS(MIN_OF(last > now ? last - now : 1,
                                  (uint64_t)k->cli->timeout));
    rv = coat_lock_keep(k->session, COAT_STR(a->name), token, a->ttl);
    settings->timeout = MS(k->cli->timeout);
    if (rv == COAT_OK)
        *until = end;
    return rv != COAT_NOT_MET && lease_now() < *until;
}

/* *ended: false if the command may still run. */
static int hold(struct keys *k, const struct lock_args *a, uint64_t token,
                bool *ended)
{
    struct start start = {.command = a->command, .token = token};
    uint64_t until = 0;
    int status = 0, code = EXIT_DONE;
    pid_t pid;

    *ended = true;
    /* Taking it may have taken long: from here on the time is known. */
    if (!keep(k, a, token, &until))
        return cli_error(k->cli, EXIT_NOT_FOUND,
                         "lock %s: the lock was lost before the command "
                         "started; increase --ttl",
                         a->name);
    timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    if (timer < 0)
        return cli_error(k->cli, EXIT_REFUSED,
                         "lock: cannot create a timer: %s", strerror(errno));
    signals_catch(start.before);
    pid = keeper_start(become_command, &start);
    if (pid < 0)
        code = cli_error(k->cli, EXIT_REFUSED, "lock: cannot fork: %s",
                         strerror(errno));
    while (!code && !wait_child(pid, MIN_OF(until, lease_now() + a->ttl / 4),
                                &status)) {
        if (keep(k, a, token, &until))
            continue;
        keeper_end(pid);
        code = cli_error(k->cli, EXIT_NOT_FOUND,
                         "lock %s: the lock was lost; terminating the command",
                         a->name);
        (void)wait_child(pid, UINT64_MAX, &status);
    }
    signals_restore(start.before);
    close(timer);
    *ended = WIFEXITED(status); /* else somebody has killed the keeper */
    if (code)
        return code;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* ---- waiting for it ---- */

static struct coat_session *waiting;

static void on_signal_while_waiting(int number)
{
    asked = number;
    coat_session_cancel(waiting);
}

/* A signal that ends the process first ends the wait, so that no lock remains.
 * The same signal again ends it at once. */
static enum coat_status acquire(struct keys *k, const struct lock_args *a,
                                const char *owner, uint64_t *token)
{
    const struct sigaction action = {.sa_handler = on_signal_while_waiting,
                                     .sa_flags = (int)SA_RESETHAND};
    struct sigaction before[SIGNALS];
    enum coat_status rv;

    asked = 0;
    waiting = k->session;
    for (unsigned i = 0; i < SIGNALS; i++) {
        sigaction(signals[i], NULL, &before[i]);
        if (signals[i] != SIGCHLD && before[i].sa_handler == SIG_DFL)
            sigaction(signals[i], &action, NULL);
    }
    rv = coat_lock_wait(k->session, COAT_STR(a->name), COAT_STR(owner), a->ttl,
                        a->wait, token);
    signals_restore(before);
    if (!asked)
        return rv;
    coat_session_resume(k->session);
    if (!rv)
        (void)coat_unlock(k->session, COAT_STR(a->name), *token);
    raise(asked);
    return COAT_CANCELLED;
}

int cmd_lock(struct cli *cli, int argc, char **argv)
{
    struct lock_args a = {.ttl = TTL_DEFAULT};
    char owner[96];
    struct keys k;
    uint64_t token = 0;
    enum coat_status rv;
    int code = EXIT_DONE;

    if (cli_parse_in(&argp, argc, argv, ARGP_IN_ORDER, &a) ||
        !keys_open_lasting(&k, cli))
        return EXIT_USAGE;
    default_owner(owner, sizeof owner);
    rv = acquire(&k, &a, a.owner ? a.owner : owner, &token);
    if (rv == COAT_NOT_MET && token) {
        code = not_met(cli, "lock", a.name,
                       "another client holds it (use get to see which, or "
                       "--wait to wait); its token is", token);
    } else if (rv) {
        code = keys_fail(&k, "lock", slice_str(a.name), rv);
    } else if (a.command) {
        bool ended;
        code = hold(&k, &a, token, &ended);
        if (ended) /* else it expires */
            (void)coat_unlock(k.session, COAT_STR(a.name), token);
    } else {
        print_token(cli, a.name, token);
    }
    keys_close(&k);
    return code;
}

/* ---- unlock ---- */

struct unlock_args {
    const char *name;
    uint64_t token;
};

static error_t unlock_take(int key, char *arg, struct argp_state *state)
{
    struct unlock_args *a = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (state->arg_num == 0)
            a->name = arg;
        else if (state->arg_num > 1 || !parse_u64(arg, &a->token))
            argp_error(state, "expected a lock name and its token");
        return 0;
    case ARGP_KEY_END:
        if (!a->token)
            argp_error(state, "expected a lock name and its token");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp unlock_argp = {
    NULL, unlock_take, "NAME TOKEN",
    "Release the lock NAME; exits with 1 if it is no longer held with that "
    "token.", cli_common, NULL, NULL};

int cmd_unlock(struct cli *cli, int argc, char **argv)
{
    struct unlock_args a = {0};
    struct keys k;
    enum coat_status rv;
    int code = EXIT_DONE;

    if (cli_parse(cli, &unlock_argp, argc, argv, &a) ||
        !keys_open(&k, cli))
        return EXIT_USAGE;
    rv = coat_unlock(k.session, COAT_STR(a.name), a.token);
    if (rv == COAT_NOT_MET)
        code = not_met(cli, "unlock", a.name,
                       "it is no longer held with token", a.token);
    else if (rv)
        code = keys_fail(&k, "unlock", slice_str(a.name), rv);
    else if (cli->output == OUTPUT_JSON)
        print_token(cli, a.name, a.token);
    else if (cli->output == OUTPUT_TABLE)
        fprintf(cli->out, "ok\n");
    keys_close(&k);
    return code;
}
