/* openapi.c - serves docs/reference/openapi.yaml, which is linked in. */
#include "node/front/http/kv/kv.h"

__asm__(".pushsection .rodata\n"
        ".globl kv_openapi_text\n"
        "kv_openapi_text:\n"
        ".incbin \"" OPENAPI_FILE "\"\n"
        ".byte 0\n"
        ".popsection");
extern const char kv_openapi_text[];

void kv_openapi(struct exchange *x, const struct http_request *r UNUSED)
{
    struct http_response file = {.code = 200, .type = "application/yaml",
                                 .body = slice_str(kv_openapi_text)};

    exchange_respond(x, file);
}
