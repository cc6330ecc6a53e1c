/* main.c - the coatcheckd program. */
#include <google/protobuf-c/protobuf-c.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/config.h"
#include "node/front/doors.h"
#include "node/settings.h"
#include "node/shell/failpoint.h"
#include "node/shell/log/log_writer.h"
#include "node/shell/loop.h"
#include "node/shell/resources/threads.h"
#include "node/shell/security/initial_admin.h"
#include "node/shell/security/plaintext_check.h"
#include "node/shell/systemd.h"
#include "proto/auth/password_mark.h"

/* For jemalloc. Memory of 8 MiB and more would go back to the system at once;
 * large values and RocksDB's blocks take it again and again, and each time its
 * pages cost more than what is done with them. So it stays for some seconds, as
 * all other memory does. */
extern const char *malloc_conf;
const char *malloc_conf = "oversize_threshold:0";

static void log_versions(void)
{
    log_info("node_start",
             "version=%s libraft=%s libuv=%s rocksdb=%s protobuf-c=%s",
             COAT_VERSION, COAT_LIBRAFT, uv_version_string(), COAT_ROCKSDB,
             protobuf_c_version());
}

/* Leaves `password` as it is if `path` is empty. */
static bool read_password(const char *setting, const char *path,
                          char password[INITIAL_PASSWORD_SIZE])
{
    const char *fault = path[0] ? initial_admin_password(path, password) : NULL;

    if (fault)
        fprintf(stderr, "coatcheckd: %s: %s: %s\n", setting, path, fault);
    else if (path[0] && password_has_mark(password))
        fprintf(stderr, "coatcheckd: warning: %s: " PASSWORD_MARK_WARNING "\n",
                path);
    return !fault;
}

/* Root can read files that the node cannot. So become the user who runs the
 * node: the last one to start it or, before that, the directory's owner.
 * Returns that user's ID, or 0 if the process stays as it is. */
static uid_t become_owner(const char *data)
{
    char identity[4200], text[4096];
    struct passwd entry, *user = NULL;
    struct stat st;

    snprintf(identity, sizeof identity, "%s/identity", data);
    if (geteuid() || (stat(identity, &st) && stat(data, &st)) || !st.st_uid)
        return 0;
    getpwuid_r(st.st_uid, &entry, text, sizeof text, &user);
    if ((user ? initgroups(user->pw_name, user->pw_gid) : setgroups(0, NULL)) ||
        setgid(user ? user->pw_gid : st.st_gid) || setuid(st.st_uid))
        return 0;
    return st.st_uid;
}

static bool check_security(struct config *c)
{
    const uid_t owner = c->check_only ? become_owner(c->node.data) : 0;
    char error[CERTIFICATES_ERROR_SIZE], unused[INITIAL_PASSWORD_SIZE];

    if (!plaintext_check(&c->node, error) ||
        !certificates_check(&c->node.security, c->check_only, error))
        fprintf(stderr, "coatcheckd: %s\n", error);
    else if (read_password("requirepass-file", c->node.requirepass_file,
                           c->node.requirepass) &&
             (!c->check_only ||
              read_password("initial-admin-password-file",
                            c->node.initial_admin_password_file, unused)))
        return true;
    if (owner)
        fprintf(stderr, "coatcheckd: checked as user %u, who owns %s and must "
                "be able to read the node's files: see docs/how-to/tls.md\n",
                owner, c->node.data);
    return false;
}

int main(int argc, char **argv)
{
    struct threads_choice threads;
    struct config c;
    int rv;

    failpoints_init();
    rv = config_read(argc, argv, &c);
    if (rv)
        return rv;
    if (!check_security(&c))
        return 2;
    if (c.check_only) {
        printf("the settings are valid\n");
        return 0;
    }
    if (systemd_lacks_directory(c.node.data, stderr))
        return 2;
#ifdef __SANITIZE_THREAD__
    /* That of gcc 12 loses a signal that comes as a thread first waits. */
    poll(NULL, 0, 0);
#endif
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN); /* until there is a loop to answer it */
    threads = threads_configure(&c.node);
    log_writer_open(STDERR_FILENO);
    log_writer_use_json(c.log_json);
    log_set(log_writer_line, c.log_level);
    log_versions();
    log_info("threads", "count=%u cores=%u reason=%s", threads.loops,
             threads.cores, threads.reason);
    systemd_starting(SYSTEMD_PATIENCE);
    node_clock_shift();
    if (c.past_clock)
        node_clock_set_back();
    c.node.doors = doors_all;
    c.node.n_doors = FRONTENDS;
    return node_run(&c.node);
}
