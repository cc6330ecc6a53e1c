/* careless_host.c - uses the library in a process that makes life hard for it.
 *
 *     careless_host ENDPOINTS CASE
 *
 * Exits with 0 if the library has behaved. */
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <coatcheck.h>

static struct coat_options options = COAT_OPTIONS;
static char error[COAT_ERROR_MAX];

static void close_standard_streams(void)
{
    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        close(fd);
}

static bool writes(struct coat_session *s)
{
    bool wrote = s && !coat_set_wait(s, COAT_STR("host"), COAT_STR("1"), NULL,
                                     NULL);

    coat_disconnect(s);
    return wrote;
}

static bool connects_and_writes(void)
{
    return writes(coat_connect(&options, error, sizeof error));
}

static bool closed_streams(void)
{
    struct coat_loop *loop;

    close_standard_streams();
    loop = coat_loop_new(error, sizeof error);
    if (!loop || coat_loop_free(loop))
        return false;
    close_standard_streams();
    return connects_and_writes() && write(STDOUT_FILENO, "x", 1) < 0 &&
           errno == EBADF;
}

static void on_set(const struct coat_reply *reply, void *status)
{
    *(int *)status = (int)reply->status;
}

/* The host's output must not reach a socket. Closes its client twice. */
static bool streams_closed_later(void)
{
    struct coat_loop *loop = coat_loop_new(error, sizeof error);
    struct coat_client *c =
        coat_loop_client_new(loop, &options, error, sizeof error);
    int status = -1;
    bool apart;

    close_standard_streams();
    if (coat_set(c, COAT_STR("host"), COAT_STR("1"), NULL, on_set, &status))
        return false;
    while (status < 0 && !coat_loop_process(loop))
        usleep(1000);
    apart = write(STDOUT_FILENO, "x", 1) < 0 && errno == EBADF;
    coat_client_close(c, NULL, NULL);
    coat_client_close(c, NULL, NULL);
    while (coat_loop_free(loop) == COAT_BUSY && !coat_loop_process(loop))
        usleep(1000);
    return apart && status == COAT_OK;
}

/* Allows one more descriptor after each failure, starting with none. */
static bool few_descriptors(void)
{
    struct rlimit limit, usual;
    int first = open("/", O_PATH);

    close(first);
    getrlimit(RLIMIT_NOFILE, &usual);
    limit = usual;
    options.timeout = 30;
    for (int spare = 0; spare < 12; spare++) {
        limit.rlim_cur = first + spare;
        setrlimit(RLIMIT_NOFILE, &limit);
        if (!connects_and_writes() && !spare && !strstr(error, "open files"))
            return false;
    }
    setrlimit(RLIMIT_NOFILE, &usual);
    options.timeout = 60000;
    return connects_and_writes();
}

static bool daemon_child(void)
{
    struct coat_session *s = coat_connect(&options, error, sizeof error);
    const struct coat_bytes pop[] = {COAT_STR("BLPOP"), COAT_STR("host:none"),
                                     COAT_STR("0")};
    int status;

    if (!s)
        return false;
    if (!fork()) {
        close_standard_streams();
        _exit(coat_run_wait(s, pop, 3, NULL, NULL) != COAT_CLOSED ||
              !connects_and_writes());
    }
    return wait(&status) > 0 && !status && writes(s);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        bool (*run)(void);
    } cases[] = {{"closed_streams", closed_streams},
                 {"streams_closed_later", streams_closed_later},
                 {"few_descriptors", few_descriptors},
                 {"daemon_child", daemon_child}};

    if (coat_options_from_env(&options, error, sizeof error))
        return 2;
    options.endpoints = argv[1];
    options.timeout = 60000;
    for (size_t i = 0; argc == 3 && i < sizeof cases / sizeof *cases; i++)
        if (!strcmp(argv[2], cases[i].name))
            return !cases[i].run();
    return 2;
}
