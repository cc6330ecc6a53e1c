/* outcomes.c - counts each request for data once, as its client experienced it.
 *
 * The Redis frontend counts the commands of /redis. Such a request is counted
 * here only if it fails before they run. */
#include "node/front/http/server.h"

#define KEYS "/v1/kv"

void http_outcome_begin(struct exchange *x)
{
    x->timed = x->route && (x->route->kind == ROUTE_REDIS ||
                            !strcmp(x->route->path, "/v1/json/*") ||
                            !strcmp(x->route->path, "/v1/txn") ||
                            !strncmp(x->route->path, KEYS, strlen(KEYS)));
    if (x->timed)
        x->began_us = (uint32_t)node_now_us().us;
}

static enum meter_kind kind_of(const struct exchange *x)
{
    if (x->method != HTTP_GET && x->method != HTTP_HEAD)
        return METER_WRITE;
    return strcmp(x->route->path, KEYS) ? METER_READ : METER_SCAN;
}

static enum meter_outcome outcome_of(unsigned code, const char *error)
{
    if (!error)
        return code >= 500 ? METER_FAILED : METER_OK;
    for (unsigned st = 0; st < METER_STATUSES; st++)
        if (!strcmp(error, status_name(st)) && code != 408 && code != 429)
            return meter_outcome_of(st);
    return code >= 500 ? METER_FAILED : METER_REJECTED;
}

static uint32_t elapsed_us(const struct exchange *x)
{
    return (uint32_t)node_now_us().us - x->began_us;
}

void http_outcome_end(struct exchange *x, unsigned code, const char *error)
{
    if (x->timed && x->route && (error || x->route->kind != ROUTE_REDIS))
        meter_client(&x->server->l->meter, FRONTEND_HTTP, kind_of(x),
                     outcome_of(code, error), elapsed_us(x));
    x->timed = false;
}

void http_outcome_abandoned(struct exchange *x)
{
    if (x->timed && elapsed_us(x) >= METER_ABANDONED_US)
        http_outcome_end(x, 504, NULL);
    x->timed = false;
}
