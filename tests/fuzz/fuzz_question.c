/* fuzz_question.c - what the Redis doors of other nodes send, any bytes. */
#include <stdlib.h>

#include "node/front/redis/pubsub/broadcast_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* An answer is added to one that says nothing; a question is answered. */
static void tally_for(const struct question *q, struct buf *tally)
{
    struct reader r = reader_of(q->body);
    struct question_row row;

    if (question_is_answer(q->kind)) {
        tally_begin(tally, &(struct question){
            .kind = q->kind == QUESTION_NAMES ? QUESTION_CHANNELS
                                              : QUESTION_PUBLISH, .n = q->n});
        if (!tally_merge(tally, q))
            abort();
        return;
    }
    tally_begin(tally, q);
    for (uint32_t i = 0; question_next(&r, &row); i++) {
        channels_are_of_keys(row.space, row.name);
        if (q->kind == QUESTION_CHANNELS)
            tally_name(tally, row.name);
        else
            tally_count(tally, i, 1);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct question q, answer;
    struct buf tally = {0};

    if (question_decode(slice_of(data, size), &q) != STATUS_OK)
        return 0;
    tally_for(&q, &tally);
    if (question_decode(buf_slice(&tally), &answer) != STATUS_OK ||
        (answer.n != q.n && !answer.cut))
        abort();
    buf_release(&tally);
    return 0;
}
