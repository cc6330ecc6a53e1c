/* routes.c - see routes.h. */
#include "node/front/http/routes.h"

#include "node/front/http/access.h"

static const struct {
    const char *path;
    enum page page;
} pages[] = {
    {"/livez", PAGE_LIVE},
    {"/readyz", PAGE_READY},
    {"/servingz", PAGE_SERVING},
    {"/metrics", PAGE_METRICS},
};

static enum page refuse(struct http_response *out, unsigned code,
                        const char *why)
{
    *out = (struct http_response){.code = code, .body = slice_str(why)};
    if (code == 405)
        out->fields = "Allow: GET, HEAD\r\n";
    return PAGE_NONE;
}

static enum page find_metrics(const struct node_options *o, const char *peer,
                              const struct http_request *r,
                              struct http_response *refusal)
{
    const char *why = peer ? access_denies_metrics(o, peer) : NULL;
    struct slice groups;

    if (why)
        return refuse(refusal, 403, why);
    if (!http_parameter(r, "groups", &groups) || http_is(groups, "0"))
        return PAGE_METRICS;
    return http_is(groups, "1") ? PAGE_GROUPS
                                : refuse(refusal, 400, "groups must be 0 or 1");
}

enum page routes_find(const struct node_options *o, const char *peer,
                      const struct http_request *r,
                      struct http_response *refusal)
{
    enum page page = PAGE_NONE;

    if (!access_host_is_ours(o, r))
        return refuse(refusal, 421, "this node is not known by that host name: "
                                    "use its address, or add it to http-names");
    if (!access_origin_is_ours(r))
        return refuse(refusal, 403,
                      "requests from another origin are not served");
    for (unsigned i = 0; i < ARRAY_LEN(pages); i++)
        if (!strcmp(r->path, pages[i].path))
            page = pages[i].page;
    if (page == PAGE_NONE)
        return refuse(refusal, 404, "no such page: use /livez, /readyz, "
                                    "/servingz or /metrics");
    if (r->method == HTTP_POST)
        return refuse(refusal, 405, "this page supports only GET and HEAD");
    return page == PAGE_METRICS ? find_metrics(o, peer, r, refusal) : page;
}
