/* text_in.h - a file's text as UTF-8, however somebody saved it.
 *
 * A byte-order mark tells UTF-8, UTF-16 and UTF-32, zeros beside the first
 * letters UTF-16 without one; gzip is unpacked. What is no UTF-8 then is
 * refused, by line: nobody can know which of the old code pages it is, so the
 * caller has to say (`encoding`, any name that iconv has). Who takes any bytes
 * sets `as_is` after opening it.
 *
 * Lines end with a line feed, with carriage return and line feed, or, if the
 * first one does, with a carriage return alone. */
#ifndef CLIENT_CLI_FILE_TEXT_IN_H
#define CLIENT_CLI_FILE_TEXT_IN_H

#include <iconv.h>

#include "proto/base/bytes.h"

enum {
    TEXT_IN_PIECE = 64 * 1024,
    TEXT_IN_MAX = 800 << 20, /* a value of 128 MiB, each byte as \u00xx */
};

struct text_in {
    int fd;
    /* If it is set: called before each read, to do other work until `fd` has
     * something. False: no more is read. */
    bool (*await)(void *arg, int fd);
    void *arg;
    uint64_t offset; /* read so far */
    struct z_stream_s *gzip; /* NULL: it is not packed */
    struct buf packed;
    bool member;     /* in the middle of what gzip packed */
    iconv_t decoder;
    bool decodes;    /* the decoder is open */
    bool ended;      /* the file; what was read is still to be taken */
    bool checked;    /* it is known whether it is packed, and its encoding */
    const char *encoding;
    bool as_is;      /* what tells no encoding is taken byte by byte */
    bool is_rdb;     /* an RDB file: no text, and taken byte by byte */
    struct buf raw;  /* read and not decoded yet */
    struct buf text; /* decoded; `at`: taken up to there */
    size_t at;
    char end;        /* of a line; 0: not seen yet */
    uint64_t line;   /* that begins at `at`, from 1 */
    char why[200];   /* "" unless it cannot be read */
};

/* Takes `fd`. `encoding`: NULL for what the file itself tells; borrowed. */
void text_in_open(struct text_in *t, int fd, const char *encoding);
void text_in_close(struct text_in *t);

/* What was read and not taken; valid until the next text_in_more(). */
static inline struct slice text_in_text(const struct text_in *t)
{
    return slice_of(t->text.data + t->at, t->text.size - t->at);
}

/* Read on, at least twice as much as text_in_text() had, so that who looks
 * through it from the beginning again does so seldom. False: nothing more came,
 * the text ends or (t->why) cannot be read. */
bool text_in_more(struct text_in *t);

/* `size` bytes of the text are done with. */
void text_in_take(struct text_in *t, size_t size);

/* The next line with its end (the last one may have none); taken with
 * text_in_take(). False: there is none, or it cannot be read. */
bool text_in_line(struct text_in *t, struct slice *line);

#endif
