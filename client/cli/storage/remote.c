/* remote.c - storage on an rclone remote, through rclone's remote control API.
 *
 * Every operation may be repeated, and is until the timeout has passed. */
#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
#include <uv.h>

#include "client/cli/parse.h"
#include "client/cli/storage/backend.h"
#include "client/cli/storage/rclone_http.h"
#include "client/cli/storage/space.h"

enum {
    TIMEOUT_MS = 60000,
    TIMEOUT_MS_MIN = 1000,
    TIMEOUT_MS_MAX = 3600000,
    /* Before any remote has answered, a failure is probably a wrong setting. */
    FIRST_CONTACT_MS = 3000,
    PAUSE_MS_MAX = 2000,
    UPLOAD_BYTES_PER_MS_MIN = 16,
    FOLDER_TIMEOUTS = 10, /* a whole folder takes many requests */
    JSON_BYTES_MAX = 1 << 30,
    RELOAD_PAUSE_MS = 5000,
    SUSPECT_TRIES = 3,
    URL_BYTES = 2 * PATH_MAX,
    CRYPT_BLOCK_BYTES = 64 << 10,
};

static _Atomic bool contacted;

/* ---- retries ---- */

struct retry {
    uint64_t started_ms;
    unsigned pause_ms;
};

static struct retry retry_begin(void)
{
    return (struct retry){.started_ms = uv_hrtime() / 1000000};
}

/* Pauses and returns true if the operation should be tried again. */
static bool retry_next(struct retry *r, const struct storage *s,
                       enum storage_result result)
{
    unsigned limit_ms = contacted ? s->timeout_ms : FIRST_CONTACT_MS;

    if (result != STORAGE_FAILED) {
        contacted = true;
        return false;
    }
    if (s->flags & STORAGE_NO_RETRIES)
        return false;
    /* Try at least twice: a large transfer may outlast the limit by itself. */
    if (r->pause_ms && uv_hrtime() / 1000000 - r->started_ms >= limit_ms)
        return false;
    r->pause_ms = MIN_OF(2 * r->pause_ms + 50, (unsigned)PAUSE_MS_MAX);
    (void)poll(NULL, 0, (int)r->pause_ms);
    return true;
}

/* ---- single requests ---- */

static json_t *parse_body(const struct rclone_reply *reply)
{
    return json_loadb((const char *)reply->body.data, reply->body.size, 0,
                      NULL);
}

/* rclone also answers 404 if it fails to open a file that exists, but then
 * without a JSON error. */
static enum storage_result failure_of(const struct rclone_reply *reply,
                                      struct storage_error *error)
{
    json_t *body = parse_body(reply);
    const char *text = json_string_value(json_object_get(body, "error"));
    bool missing = text && reply->code == 404;

    if (text)
        storage_fail(error, "%s", missing ? strerror(ENOENT) : text);
    else
        storage_fail(error, "rclone failed with HTTP status %u", reply->code);
    json_decref(body);
    return missing ? STORAGE_MISSING : STORAGE_FAILED;
}

static bool says(const struct storage_error *error, const char *text)
{
    return strcasestr(error->text, text) != NULL;
}

/* The statuses 400 to 409, in the words of both AWS SDKs. */
static bool is_refusal(const struct storage_error *error)
{
    return says(error, "status code: 40") || says(error, "StatusCode: 40") ||
           says(error, "permission denied");
}

/* rclone reads a changed configuration by itself, but only for remotes that are
 * not in its cache. Transfers in progress are not affected. */
static void reload(const struct storage *s, const struct rclone_server *server)
{
    const struct rclone_request request = {
        .path = "fscache/clear", .json = RCLONE_NO_INPUT, .size = 1,
        .idle_ms = s->timeout_ms / 2};
    struct rclone_reply reply = {0};

    if (!rclone_exchange(server, &request, &reply, &(struct storage_error){0}))
        rclone_kill(server);
    buf_release(&reply.bytes);
}

static enum storage_result exchange(const struct storage *s,
                                    const struct rclone_request *request,
                                    struct rclone_reply *reply,
                                    struct storage_error *error)
{
    static _Atomic uint64_t reload_at_ms;
    uint64_t now_ms = uv_hrtime() / 1000000;
    struct rclone_server server;
    enum storage_result result;

    if (rclone_server(&server, s->timeout_ms / 4, error) != STORAGE_OK)
        return STORAGE_FAILED;
    if (rclone_configuration_changed())
        reload(s, &server);
    if (!rclone_exchange(&server, request, reply, error))
        return STORAGE_FAILED;
    result = reply->code / 100 == 2 ? STORAGE_OK : failure_of(reply, error);
    /* The credentials may be in a file that is not watched. */
    if (result != STORAGE_OK && is_refusal(error) && now_ms >= reload_at_ms) {
        reload_at_ms = now_ms + RELOAD_PAUSE_MS;
        reload(s, &server);
    }
    return result;
}

/* Returns NULL if `input` is NULL. */
static char *format_input(json_t *input)
{
    json_object_set_new(input, "_group", json_string(RCLONE_GROUP));
    return json_dumps(input, JSON_COMPACT);
}

/* Calls a method, and allows it `extra_ms` more than a small request. Takes
 * `input`. On success, gives `*output` unless that is NULL. */
static enum storage_result call(const struct storage *s, const char *method,
                                json_t *input, size_t extra_ms, json_t **output,
                                struct storage_error *error)
{
    char *text = format_input(input);
    const struct rclone_request request = {
        .path = method, .json = text, .size = JSON_BYTES_MAX,
        .idle_ms = s->timeout_ms / 2, .extra_ms = extra_ms};
    struct rclone_reply reply = {0};
    enum storage_result result =
        text ? exchange(s, &request, &reply, error)
             : storage_fail(error, "the path is not valid UTF-8");

    if (result == STORAGE_OK && output && !(*output = parse_body(&reply)))
        result = storage_fail(error, "rclone's reply was cut off");
    buf_release(&reply.bytes);
    json_decref(input);
    free(text);
    return result;
}

static json_t *path_of(const struct storage *s, const char *name)
{
    char *path = storage_join(s->root, name);
    json_t *text = json_string(path);

    free(path);
    return text;
}

/* Lists one level of a folder, or with `deep` all the files below it. */
static enum storage_result list_once(const struct storage *s,
                                     const char *folder, bool deep,
                                     json_t **output,
                                     struct storage_error *error)
{
    /* Times and types would each cost a request per file. */
    json_t *input = json_pack("{ss so s{sb sb sb sb}}", "fs", s->remote,
                              "remote", path_of(s, folder),
                              "opt", "noModTime", true, "noMimeType", true,
                              "recurse", deep, "filesOnly", deep);

    return call(s, "operations/list", input,
                (size_t)FOLDER_TIMEOUTS * s->timeout_ms, output, error);
}

static json_t *own_descriptors(void)
{
    return json_sprintf(":local,copy_links:/proc/%d/fd", (int)getpid());
}

/* ---- puts ---- */

/* Uploads the open file `fd`. rclone reads it through /proc, and so knows its
 * size. A request body would become a multipart upload. */
static enum storage_result upload(const struct storage *s, int fd, size_t size,
                                  const char *name, struct storage_error *error)
{
    json_t *input = json_pack(
        "{so so ss so s{sb}}",
        "srcFs", own_descriptors(),
        "srcRemote", json_sprintf("%d", fd),
        "dstFs", s->remote, "dstRemote", path_of(s, name),
        "_config", "NoCheckDest", true);

    return call(s, "operations/copyfile", input,
                size / UPLOAD_BYTES_PER_MS_MIN, NULL, error);
}

static enum storage_result move(const struct storage *s, const char *from,
                                const char *to, struct storage_error *error)
{
    /* Without IgnoreTimes, a target of the same size and time would stay. */
    json_t *input = json_pack("{ss so ss so s{sb}}",
                              "srcFs", s->remote, "srcRemote", path_of(s, from),
                              "dstFs", s->remote, "dstRemote", path_of(s, to),
                              "_config", "IgnoreTimes", true);

    return call(s, "operations/movefile", input, 0, NULL, error);
}

static enum storage_result remote_put(struct storage *s, const char *name,
                                      const char *temporary, struct slice bytes,
                                      struct storage_error *error)
{
    int fd = memfd_create("upload", MFD_CLOEXEC);
    struct retry retry = retry_begin();
    enum storage_result result;

    if (fd < 0 || !storage_write_all(fd, bytes)) {
        result = storage_fail(error, "%s", strerror(errno));
        goto out;
    }
    do {
        result = upload(s, fd, bytes.size, s->needs_rename ? temporary : name,
                        error);
        if (result == STORAGE_OK && s->needs_rename)
            result = move(s, temporary, name, error);
        if (result == STORAGE_FAILED)
            space_note_remote(error->text);
    } while (retry_next(&retry, s, result));
out:
    if (fd >= 0)
        close(fd);
    return result;
}

/* ---- gets ---- */

struct download {
    const struct storage *storage;
    const char *name;
    char *path;
    struct rclone_request request;
    struct rclone_reply reply;
    unsigned suspect; /* failures in a row that point to the file */
};

/* rclone does not say why it cannot serve a file, but why it cannot copy it.
 * The target cannot be created, so nothing is stored. */
static void explain_failed_open(const struct download *d,
                                struct storage_error *error)
{
    static const char prefix[] = "failed to open source object: ";
    json_t *input = json_pack("{ss ss so ss}", "srcFs", d->storage->remote,
                              "srcRemote", d->path, "dstFs", own_descriptors(),
                              "dstRemote", "none");
    struct storage_error why;
    const char *at;

    if (call(d->storage, "operations/copyfile", input, 0, NULL, &why) &&
        (at = strstr(why.text, prefix)))
        storage_fail(error, "%s", at + strlen(prefix));
}

static void blame_crypt(struct storage_error *error)
{
    storage_fail(error, "it is damaged, or the crypt password is wrong");
    error->unreadable = true;
}

/* rclone 1.60 reports damage in a file's last block like a lost connection. */
static bool lacks_last_block(const struct download *d,
                             const struct storage_error *error)
{
    return d->storage->encrypted && d->reply.code / 100 == 2 &&
           says(error, "unexpected EOF") &&
           d->request.offset + d->reply.body.size + CRYPT_BLOCK_BYTES >=
               d->reply.file_size;
}

static enum storage_result get_once(struct download *d,
                                    struct storage_error *error)
{
    struct rclone_reply *reply = &d->reply;
    enum storage_result result =
        exchange(d->storage, &d->request, reply, error);

    if (reply->code && d->request.offset >= reply->file_size) {
        reply->body.size = 0;
        return STORAGE_OK; /* backends differ on a range past the end */
    }
    if (result != STORAGE_FAILED)
        return result;
    if (reply->code == 404)
        explain_failed_open(d, error);
    else if (reply->code / 100 == 2)
        rclone_logged_error(d->path, error);
    if (is_refusal(error) || lacks_last_block(d, error))
        d->suspect++;
    else if (!says(error, "reply was cut off")) /* the log may be late */
        d->suspect = 0;
    error->unreadable =
        says(error, "Object in GLACIER") || says(error, "blob in archive tier");
    if (says(error, "failed to authenticate decrypted block") ||
        says(error, "bad magic string"))
        blame_crypt(error);
    return result;
}

/* The last file that was read. The lock is only tried, since a fork may have
 * left it locked. */
static char witness[URL_BYTES];
static pthread_mutex_t witness_lock = PTHREAD_MUTEX_INITIALIZER;

static void copy_witness(char *to, const char *from)
{
    if (pthread_mutex_trylock(&witness_lock))
        return;
    memcpy(to, from, strlen(from) + 1);
    pthread_mutex_unlock(&witness_lock);
}

/* Returns STORAGE_MISSING if this remote has no witness. */
static enum storage_result read_witness(const struct download *d)
{
    char url[URL_BYTES] = "";
    const struct rclone_request request = {.path = url, .size = 1,
                                           .idle_ms = d->request.idle_ms};
    enum storage_result result = STORAGE_MISSING;
    struct rclone_reply reply = {0};
    struct storage_error ignored;

    copy_witness(url, witness);
    if (!strncmp(url, d->request.path, strlen(d->storage->remote) + 2))
        result = exchange(d->storage, &request, &reply, &ignored);
    buf_release(&reply.bytes);
    return result;
}

/* Returns true if the storage works apart from this file. For a suspect file
 * without a witness, a listing rules out a revoked key. Any other failure has
 * to outlast the retries. */
static bool fails_alone(const struct download *d, bool exhausted)
{
    const char *slash = strrchr(d->name, '/');
    enum storage_result result;
    char folder[PATH_MAX];

    if (d->suspect != SUSPECT_TRIES && !exhausted)
        return false;
    result = read_witness(d);
    if (result != STORAGE_MISSING || d->suspect < SUSPECT_TRIES)
        return result == STORAGE_OK;
    snprintf(folder, sizeof folder, "%.*s", slash ? (int)(slash - d->name) : 0,
             d->name);
    return !list_once(d->storage, folder, false, NULL,
                      &(struct storage_error){0});
}

static enum storage_result get_with_retries(struct download *d,
                                            struct storage_error *error)
{
    struct retry retry = retry_begin();
    bool exhausted = false, alone = false;

    /* The file gets another try after fails_alone(): an outage may have ended
     * just before that. */
    do {
        enum storage_result result = get_once(d, error);

        if (result == STORAGE_FAILED && alone &&
            (exhausted || d->suspect > SUSPECT_TRIES)) {
            error->unreadable = true;
            if (lacks_last_block(d, error))
                blame_crypt(error);
        }
        if (result == STORAGE_FAILED && error->unreadable)
            return result;
        exhausted = !retry_next(&retry, d->storage, result);
        if (result != STORAGE_FAILED)
            return result;
        alone = fails_alone(d, exhausted);
    } while (alone || !exhausted);
    return STORAGE_FAILED;
}

static enum storage_result remote_get(struct storage *s, const char *name,
                                      uint64_t offset, size_t size,
                                      struct buf *out,
                                      struct storage_error *error)
{
    char url[URL_BYTES];
    struct download d = {
        .storage = s, .name = name, .path = storage_join(s->root, name),
        .request = {.path = url, .offset = offset, .size = size ? size : 1,
                    .idle_ms = s->timeout_ms / 2}};
    enum storage_result result;

    snprintf(url, sizeof url, "[%s]/%s", s->remote, d.path);
    result = get_with_retries(&d, error);
    if (result == STORAGE_OK) {
        buf_append(out, d.reply.body.data, MIN_OF(d.reply.body.size, size));
        copy_witness(witness, url);
    }
    buf_release(&d.reply.bytes);
    free(d.path);
    return result;
}

/* ---- listings and deletes ---- */

static enum storage_result add_entries(json_t *list, struct buf *out,
                                       struct storage_error *error)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct storage_entry entry;
        const char *name;
        json_int_t size;
        int is_folder;
        if (json_unpack(json_array_get(list, i), "{ss sI sb}", "Name", &name,
                        "Size", &size, "IsDir", &is_folder))
            return storage_fail(error, "rclone's listing is not valid");
        entry = (struct storage_entry){
            .name = xstrdup(name), .is_folder = is_folder,
            .size = is_folder || size < 0 ? 0 : (uint64_t)size};
        buf_append(out, &entry, sizeof entry);
    }
    return STORAGE_OK;
}

/* rclone calls a local folder that it cannot open empty or missing, but does
 * report the error for a file in it. */
static enum storage_result check_access(struct storage *s, const char *folder,
                                        struct storage_error *error)
{
    char *name = storage_join(folder, "probe");
    struct buf byte = {0};
    enum storage_result result = remote_get(s, name, 0, 1, &byte, error);

    buf_release(&byte);
    free(name);
    return result;
}

static enum storage_result remote_list(struct storage *s, const char *folder,
                                       struct buf *out,
                                       struct storage_error *error)
{
    struct retry retry = retry_begin();
    enum storage_result result;
    json_t *output = NULL;

    do {
        result = list_once(s, folder, false, &output, error);
    } while (retry_next(&retry, s, result));
    if (result == STORAGE_OK)
        result = add_entries(json_object_get(output, "list"), out, error);
    if (result != STORAGE_FAILED && !out->size && s->needs_rename)
        result = check_access(s, folder, error);
    json_decref(output);
    return result;
}

static bool folder_is_missing(const struct storage *s, const char *folder)
{
    return list_once(s, folder, false, NULL, &(struct storage_error){0}) ==
           STORAGE_MISSING;
}

/* rclone's purge succeeds even if it could not list the files to delete. */
static enum storage_result check_purged(const struct storage *s,
                                        const char *folder,
                                        struct storage_error *error)
{
    json_t *output = NULL;
    enum storage_result result = list_once(s, folder, true, &output, error);

    if (json_array_size(json_object_get(output, "list")))
        result = storage_fail(error, "some of its files remain");
    json_decref(output);
    return result;
}

static enum storage_result remote_remove(struct storage *s, const char *name,
                                         bool is_folder,
                                         struct storage_error *error)
{
    size_t extra_ms = is_folder ? FOLDER_TIMEOUTS * s->timeout_ms : 0;
    struct retry retry = retry_begin();
    enum storage_result result;

    do {
        result = call(
            s, is_folder ? "operations/purge" : "operations/deletefile",
            json_pack("{ss so}", "fs", s->remote, "remote", path_of(s, name)),
            extra_ms, NULL, error);
        if (result == STORAGE_OK && is_folder)
            result = check_purged(s, name, error);
        /* Some backends report a missing folder like any other failure. */
        if (result == STORAGE_FAILED && is_folder && s->needs_rename &&
            folder_is_missing(s, name))
            result = STORAGE_MISSING;
    } while (retry_next(&retry, s, result));
    if (result == STORAGE_MISSING && is_folder && s->needs_rename)
        result = check_access(s, name, error);
    return result;
}

/* ---- opening ---- */

static enum storage_result read_timeout(struct storage *s,
                                        struct storage_error *error)
{
    const char *text = getenv("COATCHECK_STORAGE_TIMEOUT");
    uint64_t ms = TIMEOUT_MS;

    if (text && *text &&
        (!parse_duration(text, &ms) || ms < TIMEOUT_MS_MIN ||
         ms > TIMEOUT_MS_MAX))
        return storage_fail(error, "COATCHECK_STORAGE_TIMEOUT must be between "
                            "1s and 1h, not '%.50s'", text);
    s->timeout_ms = (unsigned)ms;
    return STORAGE_OK;
}

/* Sets s->root to `path` without its empty and "." segments. */
static enum storage_result set_root(struct storage *s, const char *path,
                                    struct storage_error *error)
{
    struct buf root = {0};

    while (*(path += strspn(path, "/"))) {
        struct slice segment = slice_of(path, strcspn(path, "/"));
        path += segment.size;
        if (slice_equal(segment, slice_str(".")))
            continue;
        if (slice_equal(segment, slice_str(".."))) {
            buf_release(&root);
            return storage_fail(error, "a remote path cannot contain '..'");
        }
        if (root.size)
            buf_u8(&root, '/');
        buf_append(&root, segment.data, segment.size);
    }
    buf_u8(&root, 0);
    s->root = (char *)root.data;
    return STORAGE_OK;
}

static enum storage_result read_features(struct storage *s,
                                         struct storage_error *error)
{
    int has_buckets = false, can_move = false;
    struct retry retry = retry_begin();
    enum storage_result result;
    const char *title = "";
    json_t *info = NULL;

    do {
        result = call(s, "operations/fsinfo",
                      json_pack("{ss}", "fs", s->remote), 0, &info, error);
        /* A longer message is about a remote that this one wraps. */
        if (result != STORAGE_OK &&
            (strstr(error->text, "didn't find section") == error->text ||
             strstr(error->text, "config name ") == error->text)) {
            storage_fail(error, "`rclone listremotes` does not list this "
                         "remote");
            return STORAGE_MISSING;
        }
    } while (result != STORAGE_OK && retry_next(&retry, s, STORAGE_FAILED));
    if (result != STORAGE_OK)
        return STORAGE_FAILED;
    if (json_unpack(info, "{ss s{sb sb}}", "String", &title, "Features",
                    "BucketBased", &has_buckets, "Move", &can_move))
        result = storage_fail(error, "rclone does not describe the remote");
    s->encrypted = strstr(title, "Encrypted drive") == title;
    s->needs_rename = can_move && !has_buckets;
    json_decref(info);
    return result;
}

enum storage_result remote_open(struct storage *s, struct storage_error *error)
{
    static const struct storage_backend backend = {remote_put, remote_get,
                                                   remote_list, remote_remove};
    size_t length = strcspn(s->location, ":") + 1;
    enum storage_result result = read_timeout(s, error);
    struct rclone_server server;

    s->backend = &backend;
    s->remote = xstrdup(s->location);
    s->remote[length + (s->location[length] == '/')] = 0;
    if (result == STORAGE_OK)
        result = rclone_server(&server, s->timeout_ms / 4, error);
    if (result == STORAGE_OK)
        result = read_features(s, error);
    return result == STORAGE_OK ? set_root(s, s->location + length, error)
                                : result;
}
