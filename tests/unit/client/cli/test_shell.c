/* test_shell.c - the shell: lines as commands. */
#include "tests/unit/test.h"

#include <jansson.h>
#include <termios.h>
#include <time.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

static struct run *shell(const char *input, bool terminal)
{
    return run_cli_input(input, strlen(input), terminal,
                         (const char *const[]){"-e", e, "shell", NULL});
}

TEST(lines_are_commands)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    r = shell("# comment\n\nset k \"a b\"\nget k\nget nope\n", false);
    assert_int_equal(r->code, 1); /* the last command's */
    assert_string_equal(r->out, "ok\na b");
    free(r);
    r = shell("set k 'open\nfly away\nshell\nincr n\nexit\nincr n\n",
              false);
    assert_int_equal(r->code, 0);
    assert_string_equal(r->out, "1\n");
    assert_has(r->err, "quote");
    assert_has(r->err, "fly");
    assert_has(r->err, "already in the shell");
    free(r);
    nodes_stop(t);
}

/* Broken: a script that Notepad saved begins with a command nobody knows. */
TEST(a_script_may_come_from_any_editor)
{
    static const char marked[] = "\xef\xbb\xbfset k v\r\nget k\r\n";
    static const char bytes[] = "set k \xfc\nget k\n"; /* latin1 */
    char wide[2 * sizeof marked] = "\xff\xfe";
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    r = shell(marked, false);
    assert_string_equal(r->out, "ok\nv");
    free(r);
    for (size_t i = 3; i < sizeof marked - 1; i++)
        wide[2 + 2 * (i - 3)] = marked[i];
    r = run_cli_input(wide, 2 + 2 * (sizeof marked - 4), false,
                      (const char *const[]){"-e", e, "shell", NULL});
    assert_string_equal(r->out, "ok\nv");
    free(r);
    r = shell(bytes, false);
    assert_string_equal(r->out, "ok\n\xfc");
    free(r);
    nodes_stop(t);
}

/* Broken: -5 would be an option that nobody knows, as it once was. */
TEST(a_negative_number_is_a_value_here_too)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    r = shell("set n -5\nincr n -2 --timeout 4000\n", false);
    assert_int_equal(r->code, 0);
    assert_string_equal(r->out, "ok\n-7\n");
    free(r);
    r = shell("set n -xyz\n", false);
    assert_int_equal(r->code, 2);
    assert_has(r->err, "option");
    free(r);
    nodes_stop(t);
}

/* Broken: `set "a\x00b" v` would write the key a. */
TEST(a_word_with_a_nul_is_refused_and_not_cut)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    r = shell("set \"a\\x00b\" v\n", false);
    assert_int_equal(r->code, 2);
    assert_has(r->err, "NUL");
    free(r);
    RUN_CODE(1, "-e", e, "get", "a");
    nodes_stop(t);
}

/* Broken: a keyspace would stick to the next session, or not to this one. */
TEST(use_names_a_keyspace)
{
    struct run *r;

    e = closed_port();
    r = shell("use a/b\nget k\n", false);
    assert_int_equal(r->code, 2);
    assert_has(r->err, "keyspace");
    free(r);
}

/* A terminal with a program in it, and what it showed that nobody waited for
 * yet: one read may give more than one wait is for. */
struct screen {
    int terminal;
    char shown[4096];
    size_t n;
};

/* Wait until `text` was shown behind what was waited for before. */
static void wait_shown(struct screen *s, const char *text)
{
    const char *at;
    ssize_t got;

    while (!(at = strstr(s->shown, text))) {
        got = read(s->terminal, s->shown + s->n, sizeof s->shown - 1 - s->n);
        if (got <= 0)
            fail_msg("ended before '%s': %s", text, s->shown);
        s->n += (size_t)got;
        s->shown[s->n] = 0;
    }
    s->n = strlen(at + strlen(text));
    memmove(s->shown, at + strlen(text), s->n + 1);
}

/* The line editor shows its prompt before it takes the terminal: what is typed
 * in between is the kernel's, and so is an interrupt. */
static void wait_editor(const struct screen *s)
{
    struct timespec moment = {.tv_nsec = 1000000};
    struct termios t;

    for (;;) {
        assert_int_equal(tcgetattr(s->terminal, &t), 0);
        if (!(t.c_lflag & ICANON))
            return;
        nanosleep(&moment, NULL);
    }
}

static void type_at_prompt(struct screen *s, const char *text)
{
    wait_shown(s, "coatcheck> ");
    wait_editor(s);
    assert_int_equal(write(s->terminal, text, strlen(text)), strlen(text));
}

static pid_t shell_start(struct screen *s, const char *locale)
{
    const char *nobody = closed_port();
    pid_t child = forkpty(&s->terminal, NULL, NULL, NULL);

    assert_true(child >= 0);
    if (!child) {
        setenv("COATCHECK_HISTORY", "", 1);
        setenv("TERM", "dumb", 1);
        setenv("LC_ALL", locale, 1);
        execl(COATCHECK, COATCHECK, "-e", nobody, (char *)NULL);
        _exit(127);
    }
    return child;
}

/* Broken: Tschüß would be stored as Tsch. */
TEST(letters_beyond_ascii_are_kept)
{
    static const char *const locales[] = {"C", "C.UTF-8", "no_SUCH"};

    for (unsigned i = 0; i < ARRAY_LEN(locales); i++) {
        struct screen s = {0};
        int status;
        pid_t child = shell_start(&s, locales[i]);
        type_at_prompt(&s, "Tsch\xc3\xbc\xc3\x9f\n");
        wait_shown(&s, "unknown command 'Tsch\xc3\xbc\xc3\x9f'");
        type_at_prompt(&s, "exit\n");
        assert_int_equal(waitpid(child, &status, 0), child);
        close(s.terminal);
    }
}

/* Broken: who thinks better of a line would be thrown out. */
TEST(an_interrupt_at_the_prompt_drops_the_line_only)
{
    struct screen s = {0};
    int status;
    pid_t child = shell_start(&s, "C.UTF-8");

    type_at_prompt(&s, "del everything");
    wait_shown(&s, "everything");
    assert_int_equal(write(s.terminal, "\003", 1), 1);
    type_at_prompt(&s, "fly\n");
    wait_shown(&s, "unknown command 'fly'");
    type_at_prompt(&s, "exit\n");
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 2); /* the last command's */
    close(s.terminal);
}

TEST(no_command_and_no_terminal_is_a_mistake)
{
    RUN_CODE(2, "-e", closed_port());
}

/* Broken: Ctrl-C would only skip a line of a script. */
TEST(an_interrupt_ends_a_script)
{
    struct nodes *t = nodes_start(1);

    e = t->f.endpoints;
    /* As a terminal does it: to all of the process group. */
    EXPECT_SCRIPT(128 + SIGINT, "",
                  "printf '%s\\n' \"lock l sh -c 'kill -INT 0'\" 'set k v' | "
                  "setsid env --default-signal=INT \"$0\" -e $1 shell");
    EXPECT(1, "", "mget", "k", "l");
    nodes_stop(t);
}

/* Broken: the rest of a script would change the keys of another keyspace. */
TEST(a_script_ends_at_a_use_that_is_refused)
{
    static const char *const names[] = {
        "two words", "'open", "\"a\\x00\"",
        ("0123456789012345678901234567890123456789"
         "0123456789012345678901234567890123456789")};
    struct nodes *t = nodes_start(1);
    char script[200];
    struct run *r;

    e = t->f.endpoints;
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        snprintf(script, sizeof script, " use %s\nset k v\n", names[i]);
        r = shell(script, false);
        assert_string_equal(r->out, "");
        assert_int_equal(r->code, 2);
        assert_one_line(r->err);
        free(r);
    }
    r = shell("use a\nuse\nuse a\nuse \"\"\nset k v\n", false);
    assert_string_equal(r->out, "ok\n");
    free(r);
    nodes_stop(t);
}

/* The time that the write of a `load` in the shell says it has, in ms. */
static uint64_t patience_of_load(const char *options)
{
    struct nodes *t = nodes_prepare(1);
    const struct fake_node *n = &t->f.nodes[0];
    char script[1024];
    uint64_t ms;
    FILE *f;

    t->f.nodes[0].mode = FAKE_HOLD;
    snprintf(script, sizeof script,
             "exec 3<<E\nkey,value\nk,v\nE\n"
             "echo load /dev/fd/3 | '%s' -e %.40s %s shell 2>/dev/null",
             COATCHECK, t->f.endpoints, options);
    f = popen(script, "r"); /* NOLINT(bugprone-command-processor) */
    assert_non_null(f);
    while (!n->n_held)
        uv_run(&t->loop, UV_RUN_ONCE);
    ms = n->held[0].header.remaining.ms;
    t->f.nodes[0].mode = FAKE_SERVE;
    fake_release(&t->f.nodes[0], false);
    fake_thread_start(&t->f);
    assert_int_equal(pclose(f), 0);
    nodes_stop(t);
    return ms;
}

/* Broken: in the shell load and recover would give up after 5 s. */
TEST(a_command_keeps_its_own_timeout)
{
    assert_in_range(patience_of_load(""), 20001, 60000);
    assert_in_range(patience_of_load("--timeout 20000"), 5001, 20000);
}
