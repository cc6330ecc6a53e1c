/* openapi.c - serves docs/reference/openapi.yaml, which is linked in. */
#include "node/front/http/kv/kv.h"

static const unsigned char text[] = {
#embed "../../../../docs/reference/openapi.yaml"
};

void kv_openapi(struct exchange *x, const struct http_request *r UNUSED)
{
    struct http_response file = {.code = 200, .type = "application/yaml",
                                 .body = slice_of(text, sizeof text)};

    exchange_respond(x, file);
}
