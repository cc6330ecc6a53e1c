/* output.c - the demo's messages, and the addresses that clients need. */
#include <stdarg.h>

#include "client/cli/demo/demo.h"

struct demo_string demo_format(const char *format, ...)
{
    struct demo_string s;
    va_list ap;

    va_start(ap, format);
    vsnprintf(s.text, sizeof s.text, format, ap);
    va_end(ap);
    return s;
}

void demo_say(const struct demo *d, const char *format, ...)
{
    va_list ap;

    fprintf(d->cli->out, "%s: ", d->script ? d->script : "demo");
    va_start(ap, format);
    vfprintf(d->cli->out, format, ap);
    va_end(ap);
    fputc('\n', d->cli->out);
    fflush(d->cli->out);
}

bool demo_fail(const struct demo *d, const char *format, ...)
{
    char text[2 * PATH_MAX];
    va_list ap;

    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    if (d->script)
        fprintf(d->cli->err, "%s: %s\n", d->script, text);
    else
        (void)cli_error(d->cli, EXIT_REFUSED, "demo: %s", text);
    return false;
}

struct demo_string demo_endpoints(const struct demo *d)
{
    struct demo_string list = {""};

    for (unsigned n = 1; n <= d->config.nodes; n++)
        list = demo_format("%s%s127.0.0.1:%u", list.text, n > 1 ? "," : "",
                           demo_port(d, n, DEMO_PORT_CLIENT));
    return list;
}

/* Prints a line that ends in `word`, quoted for a POSIX shell if necessary. */
static void print_command(FILE *f, const char *indent, const char *command,
                          const char *word)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyz0123456789"
                                "ABCDEFGHIJKLMNOPQRSTUVWXYZ/.,:_-";
    const char *quote = word[strspn(word, plain)] ? "'" : "";

    fprintf(f, "%s%s%s", indent, command, quote);
    for (; *word; word++) {
        if (*word == '\'')
            fputs("'\\'", f);
        fputc(*word, f);
    }
    fprintf(f, "%s\n", quote);
}

void demo_print_exports(const struct demo *d, const char *indent, FILE *f)
{
    print_command(f, indent,
                  "export COATCHECK_ENDPOINTS=", demo_endpoints(d).text);
    if (d->cli_dir.text[0])
        print_command(f, indent, "export PATH=\"$PATH\":", d->cli_dir.text);
    if (!d->config.secure && demo_requirepass("_FILE"))
        print_command(f, indent,
                      "export COATCHECK_USER=default COATCHECK_PASSWORD_FILE=",
                      demo_requirepass("_FILE"));
    else if (!d->config.secure && demo_requirepass(""))
        fprintf(f, "%sexport COATCHECK_USER=default COATCHECK_PASSWORD="
                   "\"${COATCHECKD_REQUIREPASS-}\"\n", indent);
    if (!d->config.secure)
        return;
    print_command(f, indent,
                  "export COATCHECK_CA=", demo_path(d, "ca/ca.crt").text);
    print_command(f, indent,
                  "export COATCHECK_USER=admin COATCHECK_PASSWORD_FILE=",
                  demo_path(d, "admin.password").text);
}

void demo_print_addresses(const struct demo *d)
{
    const char *scheme = d->config.secure ? "https" : "http";
    unsigned http = demo_port(d, 1, DEMO_PORT_HTTP);
    FILE *out = d->cli->out;

    fputc('\n', out);
    demo_say(d, "the cluster is running. Endpoints for clients:");
    demo_print_exports(d, "    ", out);
    print_command(out, "", "or set them all with:  . ",
                  demo_path(d, "env").text);
    demo_say(d, "node 1 serves Redis clients on 127.0.0.1:%u, and Sentinel "
                "clients on 127.0.0.1:%u (master name: mymaster)",
             demo_port(d, 1, DEMO_PORT_REDIS),
             demo_port(d, 1, DEMO_PORT_SENTINEL));
    if (!d->config.standalone)
        demo_say(d, "for programs written for a single Redis server, add "
                    "--standalone");
    demo_say(d, "node 1 serves %s://127.0.0.1:%u/metrics, /readyz and /livez; "
                "the port of each further node is 10 higher", scheme, http);
    demo_say(d, "the console is at %s://127.0.0.1:%u/console/", scheme, http);
    if (d->config.secure)
        demo_say(d, "log in as admin, with the password in %s",
                 demo_path(d, "admin.password").text);
    demo_say(d, "try 'coatcheck status'; %slogs are in %s/nN/log",
             d->script ? "stop with deploy/down; " : "", d->dir.text);
    if (d->detach)
        print_command(out, "", "stop it with:  coatcheck demo --stop --dir ",
                      d->dir.text);
}
