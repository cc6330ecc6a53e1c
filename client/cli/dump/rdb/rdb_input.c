/* rdb_input.c - see rdb_input.h. */
#include "client/cli/dump/rdb/rdb_input.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/dump/document.h"
#include "client/cli/file/temp_file.h"
#include "client/cli/words.h"
#include "proto/backup/copy_item.h"
#include "proto/op/operation.h"
#include "proto/op/sparse_string.h"
#include "proto/rdb/bloom.h"
#include "proto/rdb/rdb_writer.h"

enum {
    /* These two limits must match those in node/machine. */
    GROUP_OR_CONSUMER_MAX = 2000,
    LIBRARY_CODE_MAX = 1 << 20,

    COMMAND_RESERVE = 256, /* for RESTORE's options and the payload's frame */
    KEY_SHOWN_MAX = 100,
};

/* ---- bytes ---- */

static bool write_all(int fd, struct slice bytes)
{
    for (size_t done = 0; done < bytes.size;) {
        ssize_t n = write(fd, bytes.data + done, bytes.size - done);

        if (n < 0 && errno != EINTR)
            return false;
        done += n > 0 ? (size_t)n : 0;
    }
    return true;
}

static struct slice next_chunk(void *arg)
{
    struct rdb_input *in = arg;
    struct text_in *t = in->text;
    struct slice chunk;

    if (t->at == t->text.size && !text_in_more(t))
        return slice_str("");
    chunk = text_in_text(t);
    t->at = t->text.size;
    if (!in->copying || write_all(in->copy, chunk))
        return chunk;
    snprintf(t->why, sizeof t->why,
             "cannot copy the input to a temporary file (see TMPDIR): %s",
             strerror(errno));
    return slice_str("");
}

static void start_pass(struct rdb_input *in)
{
    rdb_file_release(&in->file);
    in->file = (struct rdb_file){.parser.in = rdb_in_of(slice_str(""))};
    in->file.parser.in.next_chunk = next_chunk;
    in->file.parser.in.arg = in;
    in->file.parser.value_max = LARGE_VALUE_BYTES_MAX;
    in->file.parser.in_pieces = true;
}

static int open_copy(struct rdb_input *in)
{
    in->copy = temp_file_open();
    if (in->copy < 0)
        return cli_error(in->cli, EXIT_USAGE,
                         "load: cannot create a copy of the input in %s: %s; "
                         "set TMPDIR, or load a regular file",
                         temp_file_folder(), strerror(errno));
    in->copying = true;
    return EXIT_DONE;
}

int rdb_input_open(struct rdb_input *in, struct cli *cli,
                   const struct load_args *args, struct text_in *text)
{
    struct stat st;

    *in = (struct rdb_input){.cli = cli, .args = args, .text = text,
                             .copy = -1, .steps = VALUE_LIMIT_STEPS_MAX};
    start_pass(in);
    if (!fstat(text->fd, &st) && S_ISREG(st.st_mode) &&
        lseek(text->fd, 0, SEEK_CUR) == (off_t)text->offset) {
        in->size = (uint64_t)st.st_size;
        return EXIT_DONE;
    }
    return args->dry_run ? EXIT_DONE : open_copy(in);
}

int rdb_input_rewind(struct rdb_input *in)
{
    int fd = fcntl(in->copying ? in->copy : in->text->fd, F_DUPFD_CLOEXEC, 0);

    if (in->copying)
        in->size = rdb_offset(&in->file.parser.in);
    in->copying = false;
    text_in_close(in->text);
    text_in_open(in->text, fd, NULL);
    start_pass(in);
    if (fd < 0 || lseek(fd, 0, SEEK_SET) != 0)
        return cli_error(in->cli, EXIT_USAGE, "load: cannot read %s again: %s",
                         in->args->path, strerror(errno));
    return EXIT_DONE;
}

void rdb_input_close(struct rdb_input *in)
{
    rdb_file_release(&in->file);
    if (in->copy >= 0)
        close(in->copy);
}

/* ---- records ---- */

const char *rdb_input_keyspace(const struct rdb_input *in, uint64_t database,
                               char room[KEYSPACE_NAME_MAX + 1])
{
    if (in->cli->keyspace)
        return in->cli->keyspace;
    if (database >= RDB_INPUT_DATABASES)
        return NULL;
    snprintf(room, KEYSPACE_NAME_MAX + 1, "db%" PRIu64, database);
    return database ? room : "default";
}

static bool has_passed(uint64_t deadline)
{
    struct timespec t;

    clock_gettime(CLOCK_REALTIME, &t);
    return deadline <=
           (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static const char *key_misfit(const struct rdb_input *in)
{
    const struct rdb_file *f = &in->file;

    if (!f->text.size)
        return "the key is empty";
    if (f->deadline > OPERATION_EXPIRE_MAX)
        return "its deadline is later than 2^60 ms";
    if (f->database >= RDB_INPUT_DATABASES && !in->cli->keyspace)
        return "there are only the databases 0 to 15 (load this one with "
               "--database and -k)";
    return NULL;
}

bool rdb_input_next(struct rdb_input *in)
{
    struct rdb_file *f = &in->file;
    const struct load_args *a = in->args;

    for (;;) {
        in->in_key = in->expired = false;
        if (!rdb_file_next(f))
            return false;
        if (f->kind == RDB_RECORD_LIBRARY && f->text.size > LIBRARY_CODE_MAX)
            f->unsupported = "it is larger than 1 MiB";
        if (f->kind != RDB_RECORD_KEY)
            return true;
        in->in_key = true;
        if (!a->one_database || f->database == a->database)
            break;
        if (!rdb_file_value(f, NULL, NULL))
            return false;
    }
    in->expired = f->deadline && !a->past && has_passed(f->deadline);
    if (!f->unsupported)
        f->unsupported = key_misfit(in);
    return true;
}

unsigned rdb_item_steps(const struct rdb_file *f, const struct rdb_item *item)
{
    const size_t size = MAX_OF(item->name.size, item->value.size);
    const size_t command = f->type == RDB_STRING || f->type == RDB_JSON
                               ? 0
                               : rdb_item_bytes_max(f->type, item) +
                                     f->text.size + COMMAND_RESERVE;
    unsigned steps = size ? (unsigned)((size - 1) / VALUE_BYTES_MAX) : 0;

    while (command > VALUE_BYTES_MAX + value_limit_room(steps))
        steps++;
    return steps;
}

static const char *item_misfit(struct rdb_input *in,
                               const struct rdb_item *item)
{
    struct rdb_file *f = &in->file;
    enum rdb_type type = f->type;
    const unsigned steps = rdb_item_steps(f, item);

    if (type == RDB_JSON)
        return document_error(item->value, f->parser.text);
    if (type == RDB_STREAM && item->name.size > GROUP_OR_CONSUMER_MAX)
        return "a group or consumer has a name of more than 2,000 bytes";
    if (steps <= in->steps)
        return NULL;
    if (steps > VALUE_LIMIT_STEPS_MAX)
        return "it has an element above the highest `coatcheck value-limit`";
    snprintf(f->parser.text, sizeof f->parser.text,
             "it has a value or element that needs `coatcheck value-limit "
             "%uM`", (steps + 1) * (VALUE_BYTES_MAX >> 20));
    return f->parser.text;
}

static bool check_item(void *arg, const struct rdb_item *item)
{
    struct rdb_input *in = arg;

    in->file.parser.unsupported = item_misfit(in, item);
    return in->file.parser.unsupported || in->visit(in->arg, item);
}

bool rdb_input_value(struct rdb_input *in, rdb_visit *visit, void *arg)
{
    in->visit = visit;
    in->arg = arg;
    return rdb_file_value(&in->file, visit ? check_item : NULL, in);
}

/* ---- messages ---- */

void rdb_key_name(struct slice key, uint64_t database, char text[RDB_NAME_SIZE])
{
    FILE *f = fmemopen(text, RDB_NAME_SIZE, "w");

    if (!f)
        out_of_memory(RDB_NAME_SIZE);
    fputs("key \"", f);
    text_escape(slice_of(key.data, MIN_OF(key.size, (size_t)KEY_SHOWN_MAX)), f);
    fprintf(f, "%s\" in database %" PRIu64,
            key.size > KEY_SHOWN_MAX ? "..." : "", database);
    fclose(f);
}

static int complain_at(const struct rdb_input *in, enum exit_code code,
                       uint64_t offset, const char *why, const char *more)
{
    const struct rdb_file *f = &in->file;
    char name[RDB_NAME_SIZE] = "";

    if (in->in_key && f->text.size)
        rdb_key_name(buf_slice(&f->text), f->database, name);
    else if (f->kind == RDB_RECORD_LIBRARY)
        snprintf(name, sizeof name, "a function library");
    return cli_error(in->cli, code, "load: %s: offset %" PRIu64 "%s%s: %s%s%s",
                     in->args->path, offset, name[0] ? ", " : "", name, why,
                     more[0] ? "; " : "", more);
}

int rdb_input_report(const struct rdb_input *in, enum exit_code code,
                     const char *why)
{
    return complain_at(in, code, in->file.offset, why, "");
}

int rdb_input_result(const struct rdb_input *in, const char *consequence)
{
    const struct rdb_in *bytes = &in->file.parser.in;
    const char *why = in->text->why[0]                ? in->text->why
                      : bytes->error == rdb_truncated ? "the file is truncated"
                                                      : bytes->error;

    return why ? complain_at(in, EXIT_USAGE, rdb_offset(bytes), why,
                             consequence)
               : EXIT_DONE;
}
