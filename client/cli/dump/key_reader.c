/* key_reader.c - see key_reader.h. */
#include "client/cli/dump/key_reader.h"

#include "client/session.h"

static enum coat_status run(void *arg, const struct coat_bytes *words, size_t n,
                            struct coat_answer **answer)
{
    return coat_run_wait(((struct keys *)arg)->session, words, n, NULL, answer);
}

static enum coat_status look(void *arg, struct slice key, bool value,
                             const struct coat_reply **out)
{
    struct keys *k = arg;
    enum coat_status rv = (value ? coat_get : coat_look)(
        session_client(k->session), COAT_BYTES(key.data, key.size), NULL,
        coat_session_reply, k->session);

    return keys_wait(k, rv, out);
}

static enum coat_status version_of(void *arg, struct slice key, uint64_t *out)
{
    const struct coat_reply *reply;
    enum coat_status rv = look(arg, key, false, &reply);

    *out = rv ? 0 : reply->version;
    return rv == COAT_NOT_FOUND ? COAT_OK : rv;
}

int key_reader_read(struct keys *k, struct collection_dump c, FILE *out)
{
    enum coat_status rv;

    c.run = run;
    c.version = version_of;
    c.look = look;
    c.arg = k;
    rv = collection_rows_write(&c, out);
    if (rv == COAT_BUSY)
        return keys_fail_with(k, "dump", c.key, rv,
                              "cannot dump a long list that keeps changing: "
                              "use `coatcheck backup`");
    if (rv == COAT_WRONG_TYPE)
        return keys_fail_with(k, "dump", c.key, rv,
                              "cannot dump a key whose type keeps changing: "
                              "use `coatcheck backup`");
    if (rv == COAT_IO_ERROR && !strcmp(c.type, "list"))
        return cli_error(k->cli, EXIT_REFUSED,
                         "dump: cannot copy a long list to a temporary file: "
                         "check that TMPDIR is writable and has space");
    return rv ? keys_fail(k, "dump", c.key, rv) : EXIT_DONE;
}
