/* test_pipe.c - Unix domain sockets. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "rpc/net/pipe.h"

static uv_loop_t loop;
static char folder[32], path[48], error[LISTENER_ERROR_SIZE];
static unsigned owners;

static void on_accept(struct stream *s, bool owner, void *user UNUSED)
{
    owners += owner;
    s->ops->close(s);
    uv_stop(&loop);
}

static void begin(void)
{
    /* Use /tmp, because socket paths must be short. */
    snprintf(folder, sizeof folder, "/tmp/coat-pipe-XXXXXX");
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/s", folder);
    assert_int_equal(uv_loop_init(&loop), 0);
}

static void end(void)
{
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(rmdir(folder), 0);
}

/* Breaks if other local users can open the socket, or its owner is not
 * recognized. */
TEST(the_socket_is_private_and_is_removed)
{
    struct pipe_listener *l;
    const char *why;
    struct stream *s;
    struct stat st;

    begin();
    assert_null(pipe_connect(&loop, path, &why));
    assert_string_equal(why, "no such file or directory");
    l = pipe_listen(&loop, path, on_accept, NULL, error);
    assert_non_null(l);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    s = pipe_connect(&loop, path, &why);
    assert_non_null(s);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(owners, 1);
    s->ops->close(s);
    pipe_listener_free(l);
    end();
}

/* Breaks if a killed node cannot restart, or a node deletes a live socket or a
 * file. */
TEST(only_a_dead_socket_is_replaced)
{
    struct pipe_listener *l;
    char aside[64];
    FILE *f;

    begin();
    l = pipe_listen(&loop, path, on_accept, NULL, error);
    assert_null(pipe_listen(&loop, path, on_accept, NULL, error));
    assert_non_null(strstr(error, "in use"));
    snprintf(aside, sizeof aside, "%s.left", path);
    assert_int_equal(rename(path, aside), 0);
    pipe_listener_free(l);
    uv_run(&loop, UV_RUN_DEFAULT);
    l = pipe_listen(&loop, aside, on_accept, NULL, error);
    assert_non_null(l);
    pipe_listener_free(l);
    f = fopen(path, "w");
    assert_int_equal(fclose(f), 0);
    assert_null(pipe_listen(&loop, path, on_accept, NULL, error));
    assert_int_equal(unlink(path), 0);
    end();
}

/* Breaks if an address in the cluster map can make nodes open local sockets. */
TEST(only_endpoints_may_be_paths)
{
    struct slice text = slice_str("unix:/run/a:b");
    char back[ADDRESS_MAX + 1];
    struct address a[2];
    unsigned n;

    assert_int_equal(address_parse(text, 7410, a, error), STATUS_INVALID);
    assert_int_equal(address_parse_endpoints(text, a, 2, &n, error), STATUS_OK);
    assert_true(n == 1 && address_is_path(a));
    address_format(a, back);
    assert_string_equal(back, "unix:/run/a:b");
    assert_int_equal(address_parse_endpoints(slice_str("unix:/a,b:1"), a, 2, &n,
                                             error), STATUS_INVALID);
    assert_int_equal(address_parse_endpoints(slice_str("unix:7410"), a, 2, &n,
                                             error), STATUS_OK);
    assert_false(address_is_path(a));
}
