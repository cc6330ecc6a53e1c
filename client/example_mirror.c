/* example_mirror.c - keeps a local copy of all keys with a prefix up to date.
 *
 *     cc example_mirror.c -o mirror $(pkg-config --cflags --libs coatcheck)
 *     ./mirror 127.0.0.1:7410 session:
 *
 * A snapshot scan loads the copy, and a watch continues at that scan's
 * position, so no change is missed or repeated. After an outage, the watch
 * resumes from its cursor. If the next changes are gone, or the cluster was
 * rolled back, the copy is loaded again.
 *
 * The program prints the copy whenever the changes pause. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <coatcheck.h>

enum { QUIET_MS = 200 };

/* ---- the copy: a list is enough here ---- */

struct item {
    struct item *next;
    size_t key_size, value_size;
    char bytes[]; /* the key, then the value */
};

static void remove_key(struct item **copy, struct coat_bytes key)
{
    for (struct item *i; (i = *copy); copy = &i->next)
        if (i->key_size == key.size && !memcmp(i->bytes, key.data, key.size)) {
            *copy = i->next;
            free(i);
            return;
        }
}

static void add_key(struct item **copy, struct coat_bytes key,
                    struct coat_bytes value)
{
    struct item *i = malloc(sizeof *i + key.size + value.size);

    if (!i)
        abort();
    *i = (struct item){*copy, key.size, value.size};
    memcpy(i->bytes, key.data, key.size);
    if (value.size)
        memcpy(i->bytes + key.size, value.data, value.size);
    *copy = i;
}

static void clear(struct item **copy)
{
    for (struct item *i; (i = *copy); free(i))
        *copy = i->next;
}

static void print(const struct item *copy)
{
    for (const struct item *i = copy; i; i = i->next)
        printf("%.*s=%.*s\n", (int)i->key_size, i->bytes, (int)i->value_size,
               i->bytes + i->key_size);
    printf("--\n");
    fflush(stdout);
}

/* ---- loading and following ---- */

struct mirror {
    struct coat_session *session;
    struct coat_bytes prefix;
    struct item *copy;
    char *cursor; /* where the watch continues; NULL: the copy must be loaded */
};

static enum coat_status load(struct mirror *m)
{
    struct coat_scan_options options = COAT_SCAN_OPTIONS;
    struct coat_entry entry;
    struct coat_scan *scan;
    enum coat_status rv;

    clear(&m->copy);
    options.prefix = m->prefix;
    options.flags = COAT_SNAPSHOT | COAT_POSITION;
    rv = coat_scan_open(m->session, &options, &scan);
    while (!rv && !(rv = coat_scan_next(scan, &entry)))
        add_key(&m->copy, entry.key, entry.value);
    if (rv == COAT_NOT_FOUND) { /* the end of the scan */
        m->cursor = coat_scan_position(scan);
        fprintf(stderr, "loaded\n");
        rv = COAT_OK;
    }
    coat_scan_close(scan);
    return rv;
}

/* Applies changes until the watch fails. */
static enum coat_status follow(struct mirror *m)
{
    struct coat_watch_options options = COAT_WATCH_OPTIONS;
    struct coat_watch *watch;
    struct coat_event event;
    enum coat_status rv;
    int changed = 1;

    options.prefix = m->prefix;
    options.cursor = m->cursor;
    rv = coat_watch_open(m->session, &options, &watch);
    if (rv)
        return rv;
    while (!rv || rv == COAT_TIMEOUT) { /* TIMEOUT: nothing has changed */
        rv = coat_watch_next(watch, QUIET_MS, &event);
        if (!rv)
            remove_key(&m->copy, event.key);
        if (!rv && event.kind == COAT_EVENT_PUT)
            add_key(&m->copy, event.key, event.value);
        if (rv == COAT_TIMEOUT && changed)
            print(m->copy);
        changed = !rv;
    }
    free(m->cursor);
    m->cursor = coat_watch_cursor(watch);
    coat_watch_close(watch);
    return rv;
}

int main(int argc, char **argv)
{
    struct coat_options options = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];
    struct mirror m = {0};

    if (argc != 3) {
        fprintf(stderr, "usage: %s ENDPOINTS PREFIX\n", argv[0]);
        return 2;
    }
    options.endpoints = argv[1];
    m.prefix = COAT_STR(argv[2]);
    m.session = coat_connect(&options, error, sizeof error);
    if (!m.session) {
        fprintf(stderr, "cannot connect: %s\n", error);
        return 1;
    }
    for (;;) {
        enum coat_status rv = m.cursor ? follow(&m) : load(&m);

        if (!rv)
            continue;
        fprintf(stderr, "%s: %s\n", coat_status_name(rv),
                coat_session_detail(m.session));
        if (rv == COAT_COMPACTED || rv == COAT_WRONG_CLUSTER) {
            free(m.cursor);
            m.cursor = NULL;
        } else if (coat_status_retry(rv) == COAT_RETRY_NO) {
            break;
        }
        nanosleep(&(struct timespec){.tv_sec = 1}, NULL);
    }
    free(m.cursor);
    clear(&m.copy);
    coat_disconnect(m.session);
    return 1;
}
