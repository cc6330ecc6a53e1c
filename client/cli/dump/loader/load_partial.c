/* load_partial.c - see load_partial.h. */
#include "client/cli/dump/loader/load_partial.h"

#include <signal.h>

void load_partial_add(struct load_partial *p, struct slice key)
{
    struct reader r = reader_of(buf_slice(&p->keys));

    if (!key.size)
        return;
    while (reader_left(&r))
        if (slice_equal(reader_bytes(&r, reader_u32(&r)), key))
            return;
    buf_u32(&p->keys, (uint32_t)key.size);
    buf_append(&p->keys, key.data, key.size);
    p->n++;
}

void load_partial_name(struct cli *cli, enum exit_code code, struct slice key)
{
    (void)cli_error(cli, code, "load: the key \"%.*s\" may be incomplete, and "
                    "its old content may be lost: load it again",
                    (int)key.size, (const char *)key.data);
}

void load_partial_report(const struct load_partial *p, struct cli *cli,
                         enum exit_code code)
{
    struct reader r = reader_of(buf_slice(&p->keys));

    while (reader_left(&r))
        load_partial_name(cli, code, reader_bytes(&r, reader_u32(&r)));
}

void load_partial_release(struct load_partial *p)
{
    buf_release(&p->keys);
    p->n = 0;
}

void load_report_key(struct cli *cli, const char *what, struct slice key,
                     enum coat_status status, const char *detail,
                     const char *advice)
{
    struct buf text = {0};

    buf_append(&text, what, strlen(what));
    buf_append(&text, ": key \"", 7);
    for (size_t i = 0; i < key.size; i++) /* other bytes are escaped later */
        if (key.data[i])
            buf_u8(&text, key.data[i]);
        else
            buf_append(&text, "\\0", 2);
    buf_append(&text, "\"", 2);
    (void)cli_fail_advising(cli, (char *)text.data, status, detail, advice);
    buf_release(&text);
}

static const int signals[] = {SIGINT, SIGTERM};
static struct sigaction before[ARRAY_LEN(signals)];
static volatile sig_atomic_t caught;
static bool catching;

static void on_signal(int number)
{
    caught = number;
}

void load_catch_signals(void)
{
    const struct sigaction action = {.sa_handler = on_signal,
                                     .sa_flags = SA_RESETHAND | SA_RESTART};

    catching = true;
    for (unsigned i = 0; i < ARRAY_LEN(signals); i++) {
        (void)sigaction(signals[i], NULL, &before[i]);
        if (before[i].sa_handler != SIG_IGN)
            (void)sigaction(signals[i], &action, NULL);
    }
}

void load_release_signals(void)
{
    int number = caught;

    for (unsigned i = 0; catching && i < ARRAY_LEN(signals); i++)
        (void)sigaction(signals[i], &before[i], NULL);
    catching = false;
    caught = 0;
    if (number)
        (void)raise(number);
}

bool load_interrupted(void)
{
    return caught;
}
