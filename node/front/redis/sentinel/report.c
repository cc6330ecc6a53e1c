/* report.c - see report.h. */
#include "node/front/redis/sentinel/report.h"

#include "node/front/redis/sentinel/names.h"

void sentinel_report_encode(const struct sentinel_report *r, struct buf *out)
{
    char address[ADDRESS_MAX + 1];

    address_format(&r->address, address);
    buf_u8(out, SENTINEL_REPORT_KIND);
    buf_u8(out, (uint8_t)r->state);
    buf_u8(out, (uint8_t)strlen(address));
    buf_append(out, address, strlen(address));
    buf_u64(out, r->names_digest);
    buf_u16(out, (uint16_t)r->n_heard);
    for (unsigned i = 0; i < r->n_heard; i++) {
        buf_u32(out, r->heard[i].node);
        buf_u8(out, (uint8_t)r->heard[i].state);
    }
}

static enum sentinel_state read_state(struct reader *r)
{
    uint8_t state = reader_u8(r);

    r->failed |= state < SENTINEL_DOWN || state > SENTINEL_ESTABLISHED;
    return (enum sentinel_state)state;
}

enum status sentinel_report_decode(struct slice bytes,
                                   struct sentinel_report *out,
                                   struct slice *names)
{
    struct reader r = reader_of(bytes);
    char error[ADDRESS_ERROR_SIZE];
    struct slice address;

    if (reader_u8(&r) != SENTINEL_REPORT_KIND)
        return STATUS_BAD_MESSAGE;
    out->state = read_state(&r);
    address = reader_bytes(&r, reader_u8(&r));
    out->names_digest = reader_u64(&r);
    out->n_heard = reader_u16(&r);
    if (out->n_heard > NODE_COUNT_MAX)
        return STATUS_BAD_MESSAGE;
    for (unsigned i = 0; i < out->n_heard; i++) {
        out->heard[i].node = reader_u32(&r);
        out->heard[i].state = read_state(&r);
    }
    *names = reader_bytes(&r, reader_left(&r));
    if (r.failed || !sentinel_names_check(*names) ||
        address_parse(address, 0, &out->address, error) != STATUS_OK)
        return STATUS_BAD_MESSAGE;
    return STATUS_OK;
}
