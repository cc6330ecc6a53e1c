/* resolver.h - a fake getaddrinfo(); include it in one file of a test.
 *
 * "two" resolves to 127.0.0.1 and 127.0.0.2, "late..." and "localhost" to
 * 127.0.0.1, and numeric addresses to themselves. Lookups of "hang..." and
 * "late..." block while the resolver is held. Other names do not exist, and no
 * real name server is queried. */
#ifndef TESTS_UNIT_RPC_RESOLVER_H
#define TESTS_UNIT_RPC_RESOLVER_H

#include <arpa/inet.h>
#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

static pthread_mutex_t resolver_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t resolver_turn = PTHREAD_COND_INITIALIZER;
static bool resolver_held = true;
static char resolver_names[1024][16];
static unsigned resolver_n;
/* The address to which names starting with "late" resolve. If NULL, they do not
 * exist. */
static const char *_Atomic resolver_late = "127.0.0.1";

static inline void resolver_hold(void)
{
    pthread_mutex_lock(&resolver_lock);
    resolver_held = true;
    pthread_mutex_unlock(&resolver_lock);
}

static inline void resolver_let_go(void)
{
    pthread_mutex_lock(&resolver_lock);
    resolver_held = false;
    pthread_cond_broadcast(&resolver_turn);
    pthread_mutex_unlock(&resolver_lock);
}

/* Returns the number of lookups of `name`. */
static inline unsigned resolver_asked(const char *name)
{
    unsigned n = 0;

    pthread_mutex_lock(&resolver_lock);
    for (unsigned i = 0; i < resolver_n; i++)
        n += !strcmp(resolver_names[i], name);
    pthread_mutex_unlock(&resolver_lock);
    return n;
}

static inline struct addrinfo *resolver_address(const char *text,
                                                struct addrinfo *next)
{
    struct addrinfo *a = calloc(1, sizeof *a + sizeof(struct sockaddr_in));
    struct sockaddr_in *at = (struct sockaddr_in *)(a + 1);

    at->sin_family = AF_INET;
    inet_pton(AF_INET, text, &at->sin_addr);
    a->ai_family = AF_INET;
    a->ai_addr = (struct sockaddr *)at;
    a->ai_addrlen = sizeof *at;
    a->ai_next = next;
    return a;
}

int getaddrinfo(const char *name, const char *service,
                const struct addrinfo *hints, struct addrinfo **out)
{
    bool hangs = !strncmp(name, "hang", 4) || !strncmp(name, "late", 4);

    struct in_addr numeric;

    (void)hints;
    pthread_mutex_lock(&resolver_lock);
    if (resolver_n < 1024)
        strncat(resolver_names[resolver_n++], name, 15);
    while (hangs && resolver_held)
        pthread_cond_wait(&resolver_turn, &resolver_lock);
    pthread_mutex_unlock(&resolver_lock);
    if (!strcmp(name, "two"))
        *out = resolver_address("127.0.0.1",
                                resolver_address("127.0.0.2", NULL));
    else if (!strncmp(name, "late", 4) && resolver_late)
        *out = resolver_address(resolver_late, NULL);
    else if (!strcmp(name, "localhost"))
        *out = resolver_address("127.0.0.1", NULL);
    else if (inet_pton(AF_INET, name, &numeric) == 1)
        *out = resolver_address(name, NULL);
    else
        return strncmp(name, "hang", 4) ? EAI_NONAME : EAI_AGAIN;
    ((struct sockaddr_in *)(*out)->ai_addr)->sin_port =
        htons((uint16_t)(service ? strtoul(service, NULL, 10) : 0));
    return 0;
}

void freeaddrinfo(struct addrinfo *list)
{
    while (list) {
        struct addrinfo *next = list->ai_next;
        free(list);
        list = next;
    }
}

#endif
