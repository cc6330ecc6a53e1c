/* write_back.c - see write_back.h. */
#include "client/cli/rescue/write_back.h"

#include <inttypes.h>

#include "client/cli/dump/loader/load_partial.h"
#include "client/cli/dump/loader/loader.h"
#include "client/cli/rescue/staging.h"

#define FAILED "failed.jsonl"

enum { PRINTED_MAX = 20 };

/* In the journal, the key and the detail with its NUL follow. */
struct entry {
    uint64_t line;
    uint32_t key_size, detail_size, status, collection;
};

struct job {
    struct cli *cli;
    const struct workspace *workspace;
    struct write_back_counts *counts;
    struct keys keys;
    FILE *journal, *failed, *dump;
    struct buf texts; /* of the last entry read */
};

/* ---- the journal ---- */

static void journal_write(const struct loaded_key *k, void *journal)
{
    const struct entry e = {k->line, (uint32_t)k->key.size,
                            (uint32_t)strlen(k->detail) + 1, k->status,
                            k->collection};

    fwrite(&e, sizeof e, 1, journal);
    fwrite(k->key.data, e.key_size, 1, journal);
    fwrite(k->detail, e.detail_size, 1, journal);
}

static bool journal_read(struct job *j, struct loaded_key *k)
{
    struct entry e;
    size_t size;

    if (!fread(&e, sizeof e, 1, j->journal))
        return false;
    size = (size_t)e.key_size + e.detail_size;
    buf_clear(&j->texts);
    if (!fread(buf_grow(&j->texts, size), size, 1, j->journal))
        return false;
    *k = (struct loaded_key){slice_of(j->texts.data, e.key_size), e.line,
                             e.collection, (enum coat_status)e.status,
                             (const char *)j->texts.data + e.key_size};
    return true;
}

/* Replaces the last entry read by one of the same size. */
static int journal_replace(struct job *j, const struct loaded_key *k)
{
    if (fseeko(j->journal, -(off_t)(sizeof(struct entry) + j->texts.size),
               SEEK_CUR))
        return workspace_report_unwritten(j->cli);
    journal_write(k, j->journal);
    return fflush(j->journal) ? workspace_report_unwritten(j->cli) : 0;
}

/* Ends a pass whose exit code is `code`, and checks the files for errors. */
static int end_pass(struct job *j, int code)
{
    if (!code && (fseeko(j->journal, 0, SEEK_SET) || ferror(j->journal) ||
                  fflush(j->failed) || ferror(j->failed)))
        return workspace_report_unwritten(j->cli);
    return code;
}

/* ---- the passes ---- */

static void report_failed(struct job *j, const struct loaded_key *k)
{
    json_t *row = key_object(k->key, k->status, 0);

    json_set_bytes(row, "detail", slice_str(k->detail));
    json_print_line(row, j->failed);
    if (j->counts->failed++ < PRINTED_MAX)
        load_report_key(j->cli, "restore", k->key, k->status, k->detail,
                        k->collection ? "it may now be incomplete or absent"
                                      : "");
}

static int retry_refused(struct job *j, struct staging *s)
{
    struct loaded_key k;
    int code = 0;

    while (!code && journal_read(j, &k)) {
        /* The dump is valid, so a Redis error means a conflict. */
        if (k.collection &&
            (k.status == COAT_INVALID || load_was_overtaken(k.detail))) {
            code = staging_replace(s, &k);
            if (!code)
                code = journal_replace(j, &k);
        }
        if (k.status)
            report_failed(j, &k);
    }
    return code;
}

/* Merges the journal with a scan. Both are in key order. */
static int count_present(struct job *j)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    struct coat_entry e = {.key = COAT_STR("")};
    struct coat_scan *scan = NULL;
    struct loaded_key k;
    enum coat_status rv;

    o.flags = COAT_KEYS_ONLY;
    rv = coat_scan_open(j->keys.session, &o, &scan);
    while (journal_read(j, &k)) {
        while (!rv &&
               slice_compare(slice_of(e.key.data, e.key.size), k.key) < 0)
            rv = coat_scan_next(scan, &e);
        if (k.status)
            continue;
        if (!rv && slice_equal(slice_of(e.key.data, e.key.size), k.key))
            j->counts->keys++;
        else
            j->counts->vanished++;
    }
    coat_scan_close(scan);
    return !rv || rv == COAT_NOT_FOUND
               ? 0
               : cli_fail(j->cli, "restore: checking the written keys", rv,
                          coat_session_detail(j->keys.session));
}

static int run_passes(struct job *j, const char *dump, struct load_step step)
{
    struct write_back_counts *n = j->counts;
    struct staging staging = {&j->keys, j->workspace, step, j->dump, 0};
    int code;

    if (!keys_open_lasting_pinned(&j->keys, j->cli))
        return EXIT_USAGE;
    staging_clean(&staging); /* first, because it counts toward the limits */
    step.on_key = journal_write;
    step.user = j->journal;
    code = end_pass(j, load_keyspace(j->cli, dump, &step));
    *n = (struct write_back_counts){.expired = step.expired,
                                    .expired_fields = step.expired_fields};
    if (!code)
        code = end_pass(j, retry_refused(j, &staging));
    if (!code)
        code = end_pass(j, count_present(j));
    keys_close(&j->keys);
    if (!code && n->failed)
        (void)cli_error(j->cli, EXIT_REFUSED, "restore: %" PRIu64 " key%s "
                        "could not be restored: see %s", n->failed,
                        n->failed == 1 ? "" : "s",
                        workspace_path(j->workspace, FAILED).text);
    return code;
}

int write_back(struct cli *cli, const struct workspace *w,
               struct load_step step, struct write_back_counts *out)
{
    const struct workspace_path dump = workspace_path(w, WRITE_BACK_DUMP);
    struct job j = {.cli = cli, .workspace = w, .counts = out,
                    .journal = fopen(workspace_path(w, "journal").text, "w+e"),
                    .failed = fopen(workspace_path(w, FAILED).text, "we"),
                    .dump = fopen(dump.text, "re")};
    FILE *files[] = {j.journal, j.failed, j.dump};
    const int code = j.journal && j.failed && j.dump
                         ? run_passes(&j, dump.text, step)
                         : workspace_report_unwritten(cli);

    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (files[i])
            fclose(files[i]);
    buf_release(&j.texts);
    return code;
}
