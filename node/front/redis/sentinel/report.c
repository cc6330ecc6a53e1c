/* report.c - see report.h. */
#include "node/front/redis/sentinel/report.h"

#include "node/front/redis/sentinel/assignments.h"

enum { HAS_ASSIGNMENTS = 0x80 };

void sentinel_report_encode(const struct sentinel_report *r, struct buf *out)
{
    size_t assigned = r->assignments.size / SENTINEL_ASSIGNMENT_BYTES;
    char address[ADDRESS_MAX + 1];

    address_format(&r->address, address);
    buf_u8(out, SENTINEL_REPORT_KIND);
    buf_u8(out, (uint8_t)(r->state | (assigned ? HAS_ASSIGNMENTS : 0)));
    buf_u8(out, (uint8_t)strlen(address));
    buf_append(out, address, strlen(address));
    buf_u64(out, r->names_digest);
    buf_u16(out, (uint16_t)r->n_heard);
    for (unsigned i = 0; i < r->n_heard; i++) {
        buf_u32(out, r->heard[i].node);
        buf_u8(out, (uint8_t)r->heard[i].state);
    }
    if (assigned) {
        buf_u16(out, (uint16_t)assigned);
        buf_append(out, r->assignments.data, r->assignments.size);
    }
}

static enum sentinel_state check_state(struct reader *r, int state)
{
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
    size_t assigned;
    uint8_t state;

    if (reader_u8(&r) != SENTINEL_REPORT_KIND)
        return STATUS_BAD_MESSAGE;
    state = reader_u8(&r);
    out->state = check_state(&r, state & ~HAS_ASSIGNMENTS);
    address = reader_bytes(&r, reader_u8(&r));
    out->names_digest = reader_u64(&r);
    out->n_heard = reader_u16(&r);
    if (out->n_heard > NODE_COUNT_MAX)
        return STATUS_BAD_MESSAGE;
    for (unsigned i = 0; i < out->n_heard; i++) {
        out->heard[i].node = reader_u32(&r);
        out->heard[i].state = check_state(&r, reader_u8(&r));
    }
    assigned = state & HAS_ASSIGNMENTS ? reader_u16(&r) : 0;
    out->assignments = reader_bytes(&r, assigned * SENTINEL_ASSIGNMENT_BYTES);
    *names = reader_bytes(&r, reader_left(&r));
    if (r.failed || !sentinel_names_check(*names) ||
        address_parse(address, 0, &out->address, error) != STATUS_OK)
        return STATUS_BAD_MESSAGE;
    return STATUS_OK;
}
