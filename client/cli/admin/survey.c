/* survey.c - see survey.h. */
#include "client/cli/admin/survey.h"

#include <stdlib.h>
#include <uv.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/admin/meta_request.h"
#include "proto/codec/codec.h"
#include "proto/outdated.h"
#include "rpc/types.h"

enum {
    LEADERS_BYTES_MAX = 64 * 1024,
    GRACE_PARTS = 10, /* of the timeout: for newer maps, once there is one */
    STATUS_GRACE_MIN_MS = 1000,
    RAISE_POLL_MS = 100,
};

/* ---- the map ---- */

/* OK, WRONG_CLUSTER */
static enum status take_map(struct survey *s, const struct map_reply *m)
{
    struct cluster_map *map;

    if (map_decode(m->map, &map))
        return STATUS_OK;
    s->raising |= m->raises;
    for (unsigned i = 0; i < m->n_leaders; i++)
        s->uninformed |= !m->leaders[i].node;
    if (s->map && memcmp(s->map->cluster, map->cluster, ID_BYTES) != 0) {
        map_free(map);
        return STATUS_WRONG_CLUSTER;
    }
    if (s->map && s->map->epoch >= map->epoch) {
        map_free(map);
        return STATUS_OK;
    }
    map_free(s->map);
    free(s->leaders);
    s->map = map;
    s->clock_ms = m->clock_ms;
    s->leaders = xcalloc(map->n_groups, sizeof *s->leaders);
    for (unsigned i = 0; i < m->n_leaders; i++) {
        const struct map_group *g = map_group_find(map, m->leaders[i].group);
        if (g)
            s->leaders[g - map->groups] = m->leaders[i].node;
    }
    return STATUS_OK;
}

/* OK, NOT_INITIALISED, or what went wrong. */
static enum status read_map(struct survey *s, const struct ask *a)
{
    struct map_reply m;
    struct arena arena;
    enum status rv = a->status;

    if (rv)
        return rv;
    arena_init(&arena, NULL, 0, LEADERS_BYTES_MAX);
    rv = map_reply_decode(buf_slice(&a->reply), &arena, &m);
    if (!rv)
        rv = m.status;
    if (!rv)
        rv = take_map(s, &m);
    arena_release(&arena);
    return rv;
}

static bool has_map(const struct ask *a)
{
    struct survey s = {0};
    bool has = !read_map(&s, a) && s.map;

    map_free(s.map);
    free(s.leaders);
    return has;
}

static bool is_denied(const struct ask *a)
{
    return a->status == STATUS_DENIED || a->status == STATUS_UNAUTHENTICATED;
}

static void note_mute(struct survey *s, const struct address *a)
{
    char asked[ADDRESS_MAX + 1];

    address_format(a, asked);
    for (unsigned i = 0; i < s->n_nodes; i++)
        s->nodes[i].mute |= !strcmp(s->nodes[i].text, asked);
}

static void add_node(struct survey *s, const char *text,
                     const struct map_node *in_map)
{
    struct survey_node *n = &s->nodes[s->n_nodes];
    char error[ADDRESS_ERROR_SIZE];

    snprintf(n->text, sizeof n->text, "%s", text);
    n->in_map = in_map;
    if (!in_map && address_is_path(&s->socket))
        n->address = s->socket;
    if (in_map && !strncmp(text, "moved/", strlen("moved/"))) {
        n->address = (struct address){0};
        s->n_nodes++;
        return;
    }
    if (address_is_path(&n->address) ||
        !address_parse(slice_str(text), 7410, &n->address, error))
        s->n_nodes++;
}

static int refuse_mixed(struct cli *cli, const struct address *a,
                        const struct address *b)
{
    char x[ADDRESS_MAX + 1], y[ADDRESS_MAX + 1];

    address_format(a, x);
    address_format(b, y);
    return cli_error(cli, EXIT_REFUSED, "the endpoints %s and %s belong to "
                     "different clusters: see `coatcheck -e ENDPOINT status` "
                     "for each, and list the nodes of only one cluster", x, y);
}

/* Append the endpoints that the user has named, if they are missing. */
static unsigned add_origin(const struct cli *cli, struct address *addresses,
                           unsigned n)
{
    struct address named[CLI_NODES_MAX];
    struct cli origin = *cli;
    unsigned n_named;

    origin.endpoints = cli->origin.endpoints;
    if (!cli_endpoints(&origin, named, &n_named))
        return n;
    if (address_is_path(named) && !access(named->host, F_OK))
        n = 0; /* its user has no rights elsewhere */
    for (unsigned i = 0; i < n_named; i++) {
        unsigned k = 0;
        while (k < n && !address_equal(&addresses[k], &named[i]))
            k++;
        if (k == n)
            addresses[n++] = named[i];
    }
    return n;
}

/* As read_map(), and remember the endpoint. */
static enum status read_entry(struct survey *s, const struct ask *a)
{
    uint64_t epoch = s->map ? s->map->epoch : 0;
    enum status rv = read_map(s, a);
    unsigned at = s->n_entries;

    if (rv || !s->map)
        return rv;
    s->entries = xrealloc(s->entries, ++s->n_entries * sizeof *s->entries);
    if (at && s->map->epoch > epoch) {
        s->entries[at] = s->entries[0];
        at = 0;
    }
    s->entries[at] = (struct survey_entry){a->address, a->answered_by};
    return STATUS_OK;
}

static int ask_endpoints(struct cli *cli, struct survey *s)
{
    struct address addresses[2 * CLI_NODES_MAX];
    struct ask *asks;
    enum status answered = STATUS_CONNECTION;
    bool advertised =
        cli->origin.endpoints && cli->origin.endpoints != cli->endpoints;
    unsigned n, first = 0;
    int code = 0;

    *s = (struct survey){.tls = cli->secure};
    arena_init(&s->arena, NULL, 0, SIZE_MAX);
    if (!cli_endpoints(cli, addresses, &n))
        return EXIT_USAGE;
    if (advertised)
        n = add_origin(cli, addresses, n);
    if (address_is_path(addresses))
        s->socket = addresses[0];
    asks = xcalloc(n, sizeof *asks);
    for (unsigned i = 0; i < n; i++)
        asks[i] = (struct ask){
            .address = addresses[i], .type = MESSAGE_MAP, .tls = cli->secure,
            .cluster = advertised ? cli->origin.cluster : NULL};
    ask_any(asks, n, MS(cli->timeout), has_map,
            MS(cli->timeout / GRACE_PARTS));
    for (unsigned i = 0; i < n; i++) {
        enum status rv;
        first = s->map ? first : i;
        rv = read_entry(s, &asks[i]);
        if (rv == STATUS_WRONG_CLUSTER && !code)
            code = refuse_mixed(cli, &addresses[first], &addresses[i]);
        if (rv == STATUS_OK || rv == STATUS_NOT_INITIALISED)
            answered = STATUS_OK;
    }
    if (answered) {
        char what[256];
        const struct ask *a = asks;
        for (unsigned i = 0; i < n; i++)
            a = is_denied(&asks[i]) ? &asks[i] : a;
        snprintf(what, sizeof what, "%s %s",
                 is_denied(a) ? "refused at" : "no answer from",
                 cli->endpoints);
        code = cli_fail(cli, what, (enum coat_status)a->status, a->detail);
    }
    s->nodes = xcalloc(s->map ? s->map->n_nodes : n, sizeof *s->nodes);
    for (unsigned i = 0; s->map && i < s->map->n_nodes; i++)
        add_node(s, s->map->nodes[i].client_address, &s->map->nodes[i]);
    for (unsigned i = 0; !s->map && i < n; i++) {
        char text[ADDRESS_MAX + 1];
        address_format(&addresses[i], text);
        add_node(s, text, NULL);
    }
    for (unsigned i = 0; i < n; i++)
        if (asks[i].status == STATUS_TIMEOUT)
            note_mute(s, &asks[i].address);
    if (s->map && !advertised) {
        cli->origin.endpoints = cli->endpoints;
        memcpy(cli->origin.cluster, s->map->cluster, ID_BYTES);
    }
    ask_release(asks, n);
    free(asks);
    return code;
}

int survey_map(struct cli *cli, struct survey *s)
{
    const uint64_t end = meta_request_now() + cli->timeout;

    for (;;) {
        const int code = ask_endpoints(cli, s);

        if (code || !s->map || s->map->level >= SERVING_LEVEL_MIN ||
            cli->any_level)
            return code;
        if (!s->raising)
            return cli_fail(cli, cli->endpoints, COAT_WRONG_VERSION,
                            DETAIL_OUTDATED);
        if (meta_request_now() >= end)
            return cli_fail(cli, cli->endpoints, COAT_UNAVAILABLE,
                            DETAIL_RAISING);
        survey_release(s);
        meta_request_pause(RAISE_POLL_MS);
    }
}

void survey_adopt(struct survey *s, struct cluster_map *map)
{
    const struct survey old = *s;

    s->map = map;
    s->leaders = xcalloc(map->n_groups, sizeof *s->leaders);
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = map_group_find(old.map, map->groups[i].id);
        if (g)
            s->leaders[i] = old.leaders[g - old.map->groups];
    }
    s->nodes = xcalloc(map->n_nodes, sizeof *s->nodes);
    s->n_nodes = 0;
    for (unsigned i = 0; i < map->n_nodes; i++)
        add_node(s, map->nodes[i].client_address, &map->nodes[i]);
    for (unsigned i = 0; i < old.n_nodes; i++)
        if (old.nodes[i].mute)
            note_mute(s, &old.nodes[i].address);
    map_free(old.map);
    free(old.leaders);
    free(old.nodes);
}

int survey_endpoints(struct cli *cli, struct survey *s)
{
    struct address addresses[CLI_NODES_MAX];
    char text[ADDRESS_MAX + 1];
    unsigned n;

    *s = (struct survey){.tls = cli->secure};
    arena_init(&s->arena, NULL, 0, SIZE_MAX);
    if (!cli_endpoints(cli, addresses, &n))
        return EXIT_USAGE;
    if (address_is_path(addresses))
        s->socket = addresses[0];
    s->nodes = xcalloc(n, sizeof *s->nodes);
    for (unsigned i = 0; i < n; i++) {
        address_format(&addresses[i], text);
        add_node(s, text, NULL);
    }
    return 0;
}

/* ---- the nodes ---- */

void survey_addresses(const struct survey *s, unsigned max, struct buf *out)
{
    for (unsigned i = 0, n = 0; i < s->n_nodes && n < max; i++) {
        if (!s->nodes[i].address.host[0])
            continue;
        if (n++)
            buf_u8(out, ',');
        buf_append(out, s->nodes[i].text, strlen(s->nodes[i].text));
    }
}

struct ask survey_ask(const struct survey *s, const struct survey_node *n,
                      uint16_t type)
{
    struct ask a = {.address = n->address, .tls = s->tls, .type = type};

    if (!n->in_map || !s->n_entries)
        return a;
    a.cluster = s->map->cluster;
    a.node = n->in_map->id;
    a.via = s->entries[0].address;
    for (unsigned i = 0; i < s->n_entries; i++)
        if (s->entries[i].node == a.node)
            a.via = s->entries[i].address;
    return a;
}

static void read_node(struct survey *s, struct survey_node *n, struct ask *a)
{
    /* The arena keeps the texts; lists of the status live there, too. */
    uint8_t *bytes = arena_alloc(&s->arena, a->reply.size);

    if (!bytes)
        abort();
    snprintf(n->trouble, sizeof n->trouble, "%s",
             a->detail[0] ? a->detail : status_text(a->status));
    if (a->status)
        return;
    memcpy(bytes, a->reply.data, a->reply.size);
    survey_read(s, n, slice_of(bytes, a->reply.size));
}

bool survey_await_callers(uint64_t uptime_ms)
{
    enum { CALLED_MS = PEER_REDIAL_MS + 200 };

    if (uptime_ms < CALLED_MS)
        uv_sleep((unsigned)(CALLED_MS - uptime_ms));
    return uptime_ms < CALLED_MS;
}

bool survey_has_alarm(const struct survey_node *n, enum alarm alarm)
{
    const struct node_health *h = &n->status.health;

    for (unsigned i = 0; n->answered && i < h->n_alarms; i++)
        if (slice_equal(h->alarms[i].name, slice_str(alarm_kinds[alarm].name)))
            return true;
    return false;
}

static bool reports_node_down(const struct ask *a)
{
    struct survey s = {0};
    struct survey_node n = {0};
    bool down;

    arena_init(&s.arena, NULL, 0, SIZE_MAX);
    survey_read(&s, &n, buf_slice(&a->reply));
    down = survey_has_alarm(&n, ALARM_NODE_DOWN);
    survey_release(&s);
    return down;
}

static void ask_nodes(struct cli *cli, struct survey *s, ask_suffices *suffices)
{
    uint64_t grace = cli->timeout / GRACE_PARTS;
    struct ask *asks = xcalloc(s->n_nodes, sizeof *asks);
    struct buf question = {0};

    status_request_encode(&(struct status_request){.claims = s->claims},
                          &question);
    for (unsigned i = 0; i < s->n_nodes; i++) {
        asks[i] = survey_ask(s, &s->nodes[i], MESSAGE_STATUS);
        asks[i].payload = buf_slice(&question);
    }
    ask_any(asks, s->n_nodes, MS(cli->timeout), suffices,
            MS(MAX_OF(grace, (uint64_t)STATUS_GRACE_MIN_MS)));
    for (unsigned i = 0; i < s->n_nodes; i++)
        read_node(s, &s->nodes[i], &asks[i]);
    for (unsigned i = 0; i < s->n_nodes && !cli->denied; i++) {
        cli->denied = is_denied(&asks[i]);
        if (cli->denied)
            cli_fail(cli, "reading node status",
                     (enum coat_status)asks[i].status,
                     asks[i].detail);
    }
    ask_release(asks, s->n_nodes);
    buf_release(&question);
    free(asks);
}

void survey_nodes(struct cli *cli, struct survey *s)
{
    ask_nodes(cli, s, NULL);
}

void survey_nodes_promptly(struct cli *cli, struct survey *s)
{
    ask_nodes(cli, s, reports_node_down);
}
