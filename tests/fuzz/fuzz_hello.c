/* fuzz_hello.c - the first frame of a connection between nodes, any bytes. */
#include <stdlib.h>

#include "node/core/peer/hello.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hello h, again;
    struct buf b = {0}, c = {0};
    const char *why;

    if (hello_decode(slice_of(data, size), &h) != STATUS_OK)
        return 0;
    hello_encode(&h, &b);
    /* An earlier release says less; a later one may say more: that is not
     * looked at. */
    if (hello_decode(buf_slice(&b), &again) != STATUS_OK)
        abort();
    hello_encode(&again, &c);
    if (!slice_equal(buf_slice(&b), buf_slice(&c)))
        abort();
    buf_release(&c);
    if (hello_check(&h, NULL, 1, &why) !=
        (hello_level(h.knows) ? STATUS_NOT_INITIALISED : STATUS_WRONG_VERSION))
        abort();
    buf_release(&b);
    return 0;
}
