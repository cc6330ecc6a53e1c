/* shell.c - the interactive shell: a line is a command, without "coatcheck".
 *
 * Each line runs in a process of its own, like any command, so that Ctrl-C ends
 * a command and not the shell, and no command can leave something behind in the
 * next one. A script, which nobody types, ends with Ctrl-C. */
#include <editline/readline.h>
#include <errno.h>
#include <fcntl.h>
#include <langinfo.h>
#include <locale.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/file/text_in.h"
#include "client/cli/words.h"

enum { HISTORY_LINES = 1000 };

struct shell {
    struct cli *cli;
    struct words words;
    char keyspace[80]; /* of `use`; "" as the options said */
    bool person;       /* a terminal, with a prompt */
    bool typed;        /* no script: somebody sees an error before going on */
    int code;          /* of the last command */
};

/* ---- one line ---- */

/* argp wants what main() got; it changes no byte of it. */
static char *arg(const char *text)
{
    return (char *)(size_t)text;
}

static void run_child(struct shell *sh)
{
    struct cli cli = {.out = stdout, .err = stderr, .login = sh->cli->login,
                      .out_is_terminal = sh->cli->out_is_terminal,
                      .err_is_terminal = sh->cli->err_is_terminal,
                      .tls = sh->cli->tls, .tls_ca = sh->cli->tls_ca,
                      .tls_cert = sh->cli->tls_cert,
                      .tls_key = sh->cli->tls_key};
    char *argv[WORDS_MAX + 12], timeout[24];
    static const char *const outputs[] = {"table", "json", "raw"};
    int n = 0;

    if (sh->typed)
        signal(SIGINT, SIG_DFL);
    snprintf(timeout, sizeof timeout, "%u", sh->cli->timeout);
    argv[n++] = arg("coatcheck");
    argv[n++] = arg("-e");
    argv[n++] = arg(sh->cli->endpoints);
    argv[n++] = arg("-o");
    argv[n++] = arg(outputs[sh->cli->output]);
    if (sh->cli->timeout_given) { /* else each command has its own */
        argv[n++] = arg("--timeout");
        argv[n++] = timeout;
    }
    cli.keyspace = sh->keyspace[0] ? sh->keyspace : NULL;
    for (unsigned i = 0; i < sh->words.n; i++)
        argv[n++] = word_text(&sh->words, i);
    argv[n] = NULL;
    n = cli_main(&cli, n, argv);
    fflush(stdout);
    _exit(n);
}

/* An interrupt takes effect here when the command has had its last word. */
static void run(struct shell *sh)
{
    sigset_t interrupt, before;
    int status;
    pid_t pid;

    fflush(NULL);
    sigemptyset(&interrupt);
    sigaddset(&interrupt, SIGINT);
    sigprocmask(SIG_BLOCK, &interrupt, &before);
    pid = fork();
    if (!pid) {
        sigprocmask(SIG_SETMASK, &before, NULL);
        run_child(sh);
    }
    if (pid < 0)
        sh->code = cli_error(sh->cli, EXIT_REFUSED, "cannot fork: %s",
                             strerror(errno));
    else if (TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0)
        sh->code = cli_error(sh->cli, EXIT_UNKNOWN,
                             "cannot wait for the command: %s",
                             strerror(errno));
    else
        sh->code = WIFEXITED(status) ? WEXITSTATUS(status)
                                     : 128 + WTERMSIG(status);
    sigprocmask(SIG_SETMASK, &before, NULL);
}

/* A command takes its arguments as main() does: up to a NUL. */
static const char *line_split(struct words *w, struct slice line)
{
    const char *why = words_split(w, line);

    for (unsigned i = 0; !why && i < w->n; i++)
        if (memchr(word(w, i).data, 0, word(w, i).size))
            why = "an argument cannot contain a NUL byte: use --file for such "
                  "a value, or load for such a key";
    return why;
}

/* `why`: what is wrong with the line, or NULL. False: the shell is to end, for
 * the next lines were meant for another keyspace. */
static bool use(struct shell *sh, const char *why)
{
    const struct words *w = &sh->words;

    if (!why && w->n > 2)
        why = "expected only one keyspace";
    else if (!why && w->n == 2 && word(w, 1).size >= sizeof sh->keyspace)
        why = "the keyspace name is too long";
    if (why) {
        sh->code = cli_error(sh->cli, EXIT_USAGE, "use: %s%s", why,
                             sh->typed ? "" : "; stopping the script");
        return sh->typed;
    }
    snprintf(sh->keyspace, sizeof sh->keyspace, "%s",
             w->n == 2 ? word_text(w, 1) : "");
    return true;
}

/* False: the shell is to end. */
static bool line_run(struct shell *sh, struct slice line)
{
    const char *why = line_split(&sh->words, line);
    const struct words *w = &sh->words;

    if (w->n && !strcasecmp(word_text(w, 0), "use")) /* as commands are */
        return use(sh, why);
    if (why) {
        sh->code = cli_error(sh->cli, EXIT_USAGE, "%s", why);
        return true;
    }
    if (!w->n || word_text(w, 0)[0] == '#')
        return true;
    if (word_is(w, 0, "exit") || word_is(w, 0, "quit"))
        return false;
    if (word_is(w, 0, "shell")) {
        sh->code = cli_error(sh->cli, EXIT_USAGE, "already in the shell");
        return true;
    }
    run(sh);
    return true;
}

/* ---- history and completion ---- */

static void history_path(char *path, size_t size)
{
    const char *file = getenv("COATCHECK_HISTORY"), *home = getenv("HOME");

    if (file)
        snprintf(path, size, "%s", file);
    else
        snprintf(path, size, "%s/.coatcheck_history", home ? home : "");
    if (!file && !home)
        path[0] = 0;
}

/* Values may be secrets: only we read it. */
static void history_save(const char *path)
{
    int fd;

    if (!path[0])
        return;
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0)
        close(fd);
    if (fd >= 0)
        write_history(path);
}

static char *complete_command(const char *text, int state)
{
    static unsigned at;
    const char *name;

    if (!state)
        at = 0;
    while ((name = cli_command_name(at++)))
        if (!strncmp(name, text, strlen(text)))
            return strdup(name);
    return NULL;
}

/* The options of the line's command are those that its --help names. */
static struct {
    struct buf help;
    size_t at;
} options;

static void options_of_line(void)
{
    size_t n = strcspn(rl_line_buffer, " \t");
    const char *name;

    buf_clear(&options.help);
    options.at = 0;
    for (unsigned i = 0; (name = cli_command_name(i)); i++)
        if (strlen(name) == n && !memcmp(name, rl_line_buffer, n) &&
            !cli_help(name, &options.help))
            buf_clear(&options.help);
    buf_append(&options.help, "", 1);
}

/* Not those that are mentioned in the text beside. */
static bool begins_line(const char *help, const char *at)
{
    enum { COLUMN = 6 }; /* where argp puts long options */

    return at - help >= COLUMN &&
           (at - help == COLUMN || at[-COLUMN - 1] == '\n');
}

static char *complete_option(const char *text, int state)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz-";
    const char *help, *at;

    if (!state)
        options_of_line();
    help = (const char *)options.help.data;
    while ((at = strstr(help + options.at, "--"))) {
        size_t n = strspn(at, letters);
        options.at = (size_t)(at - help) + n;
        if (begins_line(help, at) && strlen(text) <= n &&
            !strncmp(at, text, strlen(text)))
            return strndup(at, n);
    }
    return NULL;
}

/* The first word is a command; others are known only if they are options. */
static char **complete(const char *text, int start, int end UNUSED)
{
    rl_attempted_completion_over = 1;
    if (!start)
        return rl_completion_matches(text, complete_command);
    return text[0] == '-' ? rl_completion_matches(text, complete_option)
                          : NULL;
}

static void prompt_format(const struct shell *sh, char *text, size_t size)
{
    snprintf(text, size, "coatcheck%s%s> ", sh->keyspace[0] ? " " : "",
             sh->keyspace);
}

static bool interrupted;

static int on_interrupt(int count UNUSED, int key UNUSED)
{
    interrupted = true;
    rl_done = 1;
    return 0;
}

/* The editor's settings are as new for each line. */
static int no_interrupt_signal(void)
{
    (void)rl_parse_and_bind("setty -d -intr intr=");
    return 0;
}

/* While a line is edited, an interrupt is a key in its place among others: of
 * a signal that comes when the editor is between two keys it takes no notice.
 */
static void take_interrupt_as_key(void)
{
    enum { CONTROL_C = 3 };

    rl_add_defun("coatcheck-interrupt", on_interrupt, CONTROL_C);
    rl_pre_input_hook = no_interrupt_signal;
}

/* Without one the editor drops every letter beyond ASCII. Only letters: numbers
 * are read and written the same everywhere. */
static void letters_begin(void)
{
    if (!setlocale(LC_CTYPE, "") || strcmp(nl_langinfo(CODESET), "UTF-8") != 0)
        (void)setlocale(LC_CTYPE, "C.UTF-8");
}

static void talk(struct shell *sh)
{
    char path[4096], prompt[128], *line;

    letters_begin();
    rl_readline_name = "coatcheck";
    rl_attempted_completion_function = complete;
    using_history();
    stifle_history(HISTORY_LINES);
    history_path(path, sizeof path);
    if (path[0])
        (void)read_history(path);
    take_interrupt_as_key();
    for (bool go_on = true; go_on;) {
        prompt_format(sh, prompt, sizeof prompt);
        interrupted = false;
        line = readline(prompt);
        if (interrupted) { /* drops the line, not the shell */
            free(line);
            fputc('\n', sh->cli->out);
            continue;
        }
        if (!line) {
            fputc('\n', sh->cli->out);
            break;
        }
        if (line[strspn(line, " \t")])
            add_history(line);
        go_on = line_run(sh, slice_str(line));
        free(line);
    }
    history_save(path);
    buf_release(&options.help);
}

static void read_lines(struct shell *sh)
{
    struct text_in in;
    struct slice line;
    bool go_on = true;

    text_in_open(&in, dup(STDIN_FILENO), NULL);
    in.as_is = true; /* keys and values are any bytes */
    while (go_on && text_in_line(&in, &line)) {
        go_on = line_run(sh, line);
        text_in_take(&in, line.size);
    }
    if (in.why[0])
        sh->code = cli_error(sh->cli, EXIT_USAGE, "standard input: %s",
                             in.why);
    text_in_close(&in);
}

int cmd_shell(struct cli *cli, int argc, char **argv)
{
    static const struct argp argp = {
        NULL, NULL, "",
        "Read commands from standard input, one per line, without "
        "\"coatcheck\"; on a terminal with history and completion. Quote words "
        "that contain spaces. Additional commands: use [KEYSPACE], exit. The "
        "exit code is the last command's.",
        cli_common, NULL, NULL};
    struct shell sh = {.cli = cli};
    void (*before)(int) = SIG_DFL;

    if (cli_parse(cli, &argp, argc, argv, NULL))
        return EXIT_USAGE;
    if (cli->keyspace)
        snprintf(sh.keyspace, sizeof sh.keyspace, "%s", cli->keyspace);
    sh.typed = isatty(STDIN_FILENO);
    sh.person = sh.typed && cli->out_is_terminal;
    if (sh.typed)
        before = signal(SIGINT, SIG_IGN);
    if (sh.person)
        talk(&sh);
    else
        read_lines(&sh);
    if (sh.typed)
        signal(SIGINT, before);
    words_release(&sh.words);
    return sh.code;
}
