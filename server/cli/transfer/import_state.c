/* SPDX-License-Identifier: MIT */
#include "cli/transfer/import_state.h"

#include "cli/transfer/progress.h"
#include "model/json/writer.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <fts.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#define COUNTS                                                                                               \
    " rows %" PRIu64 " deleted %" PRIu64 " rejected %" PRIu64 " bytes %" PRIu64 " replaced %" PRIu64 "\n"

enum { SAVE_MS = 250, REJECTIONS_SHOWN = 3, MANIFEST_DEPTH_MAX = 3 };

/* ---- opening ---------------------------------------------------------------------------------------- */

static uint64_t mix(uint64_t hash, const char *text)
{
    return text == NULL ? hash : XXH3_64bits_withSeed(text, strlen(text), hash);
}

/* The size and time of a file, or of all manifests or dumped pages in a folder. */
static uint64_t version_of(const char *path)
{
    FTS *walk = fts_open((char *[]){ (char *)path, NULL }, FTS_LOGICAL, NULL);
    uint64_t sum = 0;

    for (FTSENT *entry; walk != NULL && (entry = fts_read(walk)) != NULL;)
        if (entry->fts_info == FTS_F &&
            (entry->fts_level == FTS_ROOTLEVEL || fnmatch("*.json", entry->fts_name, 0) == 0))
            sum += XXH3_64bits_withSeed(&entry->fts_statp->st_mtim, sizeof(struct timespec),
                                        (uint64_t)entry->fts_statp->st_size);
        else if (entry->fts_level == MANIFEST_DEPTH_MAX)
            fts_set(walk, entry, FTS_SKIP);
    if (walk != NULL)
        fts_close(walk);
    return sum;
}

static uint64_t mix_list(uint64_t hash, struct pl_option_list list)
{
    for (size_t i = 0; i < list.count; i++)
        hash = mix(hash, list.values[i]);
    return hash;
}

static uint64_t fingerprint_of(const struct pl_transfer *transfer, uint64_t table_identity)
{
    const struct pl_read_options *options = &transfer->read_options;
    const uint64_t numbers[] = { version_of(transfer->path),
                                 (uint64_t)options->delimiter,
                                 options->decimal,
                                 options->dates,
                                 options->quotes,
                                 options->header_line,
                                 transfer->format,
                                 transfer->is_raw };
    uint64_t hash = XXH3_64bits_withSeed(numbers, sizeof numbers, table_identity);

    hash = mix(hash, transfer->keeps_existing ? "if absent" : NULL);
    hash = mix(hash, transfer->keeps_last_duplicate ? "last duplicate" : NULL);
    hash = mix(hash, options->totals == PL_TOTALS_SKIP ? "no totals" : NULL);
    hash = mix_list(hash, options->date_orders);
    hash = mix_list(mix_list(mix_list(hash, options->types), options->decimals), options->nulls);
    return mix(mix(mix(hash, transfer->table), options->source), options->encoding);
}

static int name_file(char out[PATH_MAX], const char *given, const char *base, const char *extension,
                     struct pl_reason *why)
{
    size_t len = strlen(base);

    while (len > 1 && base[len - 1] == '/')
        len--;
    return given != NULL ? pl_path_format(out, why, "%s", given)
                         : pl_path_format(out, why, "%.*s.%s", (int)len, base, extension);
}

/* False if they are not there, or their rejected rows are gone. */
static bool read_counts(const struct pl_import_state *state, FILE *file, struct pl_import_counts *out)
{
    struct stat facts;

    if (fscanf(file, COUNTS, &out->rows, &out->deleted, &out->rejected, &out->rejected_bytes,
               &out->replaced) != 5)
        return false;
    return out->rejected_bytes == 0 ||
           (stat(state->rejected_path, &facts) == 0 &&
            (!S_ISREG(facts.st_mode) || (uint64_t)facts.st_size >= out->rejected_bytes));
}

static void read_portion(struct pl_import_state *state, FILE *file)
{
    struct pl_import_portion portion = { .before = state->counts };

    if (fscanf(file, "sorted until %" SCNu64 " order %" SCNu32, &portion.end_row, &portion.order) == 2 &&
        read_counts(state, file, &portion.saved) && portion.saved.rows >= portion.before.rows)
        state->portion = portion;
}

/* A power loss may leave the file empty. Any other file of that name is somebody else's, and is not replaced. */
static int load_progress(struct pl_import_state *state, struct pl_reason *why)
{
    FILE *file = fopen(state->progress_path, "re");
    uint64_t fingerprint;
    struct stat facts;
    int fields = 0;
    bool fits;

    if (file == NULL)
        return 0;
    if (fstat(fileno(file), &facts) == 0 && S_ISREG(facts.st_mode))
        fields = fscanf(file, "perilune import %" SCNx64, &fingerprint);
    fits = fields == 1 && fingerprint == state->fingerprint && read_counts(state, file, &state->counts);
    if (fits)
        read_portion(state, file);
    fclose(file);
    if (fields == 0)
        return pl_reason_set(
            why, PL_EINUSE,
            "%s is not the progress of an import: remove it, or name another file with --progress",
            state->progress_path);
    if (fits) {
        pl_progress_note("going on after row %" PRIu64 "%s; remove %s to start over", state->counts.rows,
                         state->portion.end_row != 0 ? ", without the later rows that are done" : "",
                         state->progress_path);
        return 0;
    }
    pl_progress_note("starting over: the files, the table or the flags have changed since the last attempt");
    state->counts = (struct pl_import_counts){ 0 };
    return 0;
}

static bool is_same_file(const char *path, const struct stat *other)
{
    struct stat file;

    return stat(path, &file) == 0 && file.st_dev == other->st_dev && file.st_ino == other->st_ino;
}

int pl_import_state_open(struct pl_import_state *state, const struct pl_transfer *transfer,
                         uint64_t table_identity, struct pl_reason *why)
{
    struct stat file = { 0 };
    bool resumes;
    int rc;

    *state = (struct pl_import_state){ .saved_ms = pl_progress_now_ms() };
    if (transfer->path != NULL && stat(transfer->path, &file) != 0)
        return pl_file_failed("read", transfer->path, why);
    resumes = pl_path_can_be_read_again(transfer->path);
    rc = name_file(state->rejected_path, transfer->rejected_path, resumes ? transfer->path : transfer->table,
                   "rejected", why);
    if (rc != 0 || !resumes)
        return rc;
    if (is_same_file(state->rejected_path, &file))
        return pl_reason_set(why, PL_EINVALID, "--rejected names the file that is imported");
    state->fingerprint = fingerprint_of(transfer, table_identity);
    rc = name_file(state->progress_path, transfer->progress_path, transfer->path, "progress", why);
    return rc != 0 ? rc : load_progress(state, why);
}

/* ---- rejected rows ---------------------------------------------------------------------------------- */

static int cannot_reject(const struct pl_import_state *state, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EIO,
                         "cannot write rejected rows to %s: %s. Choose another file with --rejected",
                         state->rejected_path, strerror(errno));
}

/* Rename the file to PATH.1, or to the next free number. Whoever is reading it can go on. */
static bool keep_earlier_rows(const char *path)
{
    char kept[PATH_MAX];
    struct stat file;

    if (stat(path, &file) != 0 || file.st_size == 0)
        return true;
    for (unsigned number = 1; pl_path_format(kept, NULL, "%s.%u", path, number) == 0; number++) {
        if (lstat(kept, &file) == 0)
            continue;
        if (rename(path, kept) != 0)
            return false;
        pl_progress_note("the rejected rows of an earlier import are now in %s", kept);
        return true;
    }
    errno = ENAMETOOLONG;
    return false;
}

/* Only the owner may read the file, because its source may be protected by a folder, or be a pipe. */
static bool open_rejected(struct pl_import_state *state)
{
    char path[PATH_MAX];
    bool is_regular = pl_file_resolve(state->rejected_path, path);
    int fd;

    if (is_regular && state->counts.rejected_bytes == 0 && !keep_earlier_rows(path))
        return false;
    fd = open(state->rejected_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    state->rejected = fdopen(fd, "a");
    if (state->rejected == NULL) {
        close(fd);
        return false;
    }
    if (!is_regular)
        return true;
    (void)fchmod(fd, 0600); /* not every file system has permissions */
    /* Rows that were rejected after the last saved progress will be rejected again. */
    return ftruncate(fd, (off_t)state->counts.rejected_bytes) == 0;
}

/* Bytes that are no UTF-8 are written as a binary value, so that nothing of a row is lost. */
static void put_text_or_binary(struct pl_json_writer *w, const char *name, struct pl_bytes text)
{
    pl_json_write_value(
        pl_json_begin_value(w, name), PL_JSON_PLAIN,
        (struct pl_value){ .type = pl_bytes_is_utf8(text) ? PL_TYPE_S : PL_TYPE_B, .payload = text });
}

static int reject(struct pl_import_state *state, const struct pl_row *row, struct pl_reason *why)
{
    struct pl_buf *line = &state->line;
    struct pl_json_writer w = { .out = line };

    if (state->counts.rejected < REJECTIONS_SHOWN)
        pl_progress_note("%s:%" PRIu64 ": %s", row->file, row->line, row->reason);
    pl_buf_clear(line);
    pl_json_begin_object(&w, NULL);
    pl_json_put_uint(&w, "line", row->line);
    put_text_or_binary(&w, "reason", pl_str(row->reason));
    put_text_or_binary(&w, "file", pl_str(row->file));
    if (state->header.len > 0)
        put_text_or_binary(&w, "header", pl_buf_view(&state->header));
    put_text_or_binary(&w, "row", row->text);
    if (row->is_truncated)
        pl_json_put_bool(&w, "truncated", true);
    pl_json_end_object(&w);
    pl_buf_append_byte(line, '\n');
    if (pl_buf_status(line) != 0)
        return PL_ENOMEM;
    if ((state->rejected == NULL && !open_rejected(state)) ||
        fwrite(line->data, line->len, 1, state->rejected) != 1 || fflush(state->rejected) != 0)
        return cannot_reject(state, why);
    state->counts.rejected_bytes += line->len;
    state->counts.rejected++;
    return 0;
}

/* ---- progress --------------------------------------------------------------------------------------- */

static void write_counts(FILE *file, const struct pl_import_counts *counts)
{
    fprintf(file, COUNTS, counts->rows, counts->deleted, counts->rejected, counts->rejected_bytes,
            counts->replaced);
}

/* Until a resumed import has sorted its portion again, that stays as it was saved. */
static void write_lines(FILE *file, const struct pl_import_state *state)
{
    const struct pl_import_portion *portion = &state->portion;
    bool has_portion =
        state->is_in_portion || (portion->end_row != 0 && portion->before.rows == state->counts.rows);

    fprintf(file, "perilune import %" PRIx64, state->fingerprint);
    write_counts(file, has_portion ? &portion->before : &state->counts);
    if (!has_portion)
        return;
    fprintf(file, "sorted until %" PRIu64 " order %" PRIu32, portion->end_row, portion->order);
    write_counts(file, state->is_in_portion ? &state->counts : &portion->saved);
}

/* It needs no sync: older progress only makes the next attempt repeat more rows. */
static bool write_progress(const struct pl_import_state *state)
{
    char path[PATH_MAX];
    FILE *file =
        pl_path_format(path, NULL, "%s.unfinished", state->progress_path) == 0 ? fopen(path, "we") : NULL;

    if (file == NULL)
        return false;
    write_lines(file, state);
    if (fclose(file) == 0 && rename(path, state->progress_path) == 0)
        return true;
    unlink(path);
    return false;
}

static void save_progress(struct pl_import_state *state)
{
    state->saved_ms = pl_progress_now_ms();
    if (state->progress_path[0] == '\0' || state->deferred_count > 0 || state->is_tentative ||
        write_progress(state))
        return;
    pl_progress_note("cannot write %s: %s. To be able to resume, choose another file with --progress",
                     state->progress_path, strerror(errno));
    unlink(state->progress_path);
    state->progress_path[0] = '\0';
}

int pl_import_state_add(struct pl_import_state *state, const struct pl_row *row, struct pl_reason *why)
{
    int rc = row->kind == PL_ROW_REJECTED ? reject(state, row, why) : 0;

    if (rc != 0)
        return rc;
    state->counts.rows++;
    state->counts.replaced += row->has_replaced;
    state->counts.deleted += row->kind == PL_ROW_DELETE;
    if (pl_progress_now_ms() - state->saved_ms >= SAVE_MS)
        save_progress(state);
    return 0;
}

void pl_import_state_defer(struct pl_import_state *state)
{
    state->counts.rows++;
    state->deferred_count++;
}

int pl_import_state_add_deferred(struct pl_import_state *state, const struct pl_row *row,
                                 struct pl_reason *why)
{
    int rc = row->kind == PL_ROW_REJECTED ? reject(state, row, why) : 0;

    state->counts.replaced += row->has_replaced;
    state->deferred_count -= rc == 0;
    return rc;
}

uint64_t pl_import_state_begin_portion(struct pl_import_state *state, uint64_t end_row, uint32_t order)
{
    struct pl_import_portion *portion = &state->portion;

    if (portion->end_row == end_row && portion->order == order && portion->before.rows == state->counts.rows)
        state->counts = portion->saved;
    else
        *portion = (struct pl_import_portion){ end_row, order, .before = state->counts };
    state->is_in_portion = true;
    return state->counts.rows - portion->before.rows;
}

void pl_import_state_end_portion(struct pl_import_state *state)
{
    state->portion = (struct pl_import_portion){ 0 };
    state->is_in_portion = false;
}

int pl_import_state_close(struct pl_import_state *state, int rc, struct pl_reason *why)
{
    if (state->rejected != NULL && fclose(state->rejected) != 0 && rc == 0)
        rc = cannot_reject(state, why);
    if (rc != 0 && state->counts.rows > 0)
        save_progress(state);
    if (rc == 0 && state->progress_path[0] != '\0')
        unlink(state->progress_path);
    pl_buf_deinit(&state->line);
    pl_buf_deinit(&state->header);
    return rc;
}
