/* SPDX-License-Identifier: MIT */
#include "storage/store/rescue.h"

#include "storage/store/codec.h"
#include "storage/store/dictionary_files.h"
#include "storage/store/leaf_search.h"
#include "storage/store/run_list.h"
#include "storage/store/store_internal.h"
#include "storage/store/strays.h"

#include <stdlib.h>

enum { DIRTY_BYTES_MAX = 32 << 20 };

/* ---- losses: kinds u64 ▸ from ▸ to, each with its length ---- */

void pl_rescue_deinit(struct pl_rescue *rescue)
{
    for (struct pl_rescue_source *source; (source = rescue->sources) != NULL;) {
        rescue->sources = source->next;
        pl_buf_deinit(&source->losses);
        pl_buf_deinit(&source->accepted);
        pl_buf_deinit(&source->report);
        free(source);
    }
    pl_buf_deinit(&rescue->report);
    pl_buf_deinit(&rescue->orphans);
    pl_store_close(rescue->strays);
}

static int add_loss(struct pl_buf *losses, struct pl_rescue_loss loss)
{
    pl_fields_put(losses, loss.kinds, 8);
    pl_fields_put_sized(losses, loss.from);
    pl_fields_put_sized(losses, loss.to);
    return pl_buf_status(losses);
}

int pl_rescue_lose_journal(struct pl_rescue_source *source, const char *path)
{
    pl_reason_set(&source->cause, PL_ECORRUPT, "the journal %s is damaged", path);
    pl_buf_append_format(
        &source->report,
        "%s is damaged, and a checkpoint was unfinished. The writes before the damage are saved. "
        "Later writes may be missing, and later transactions may be incomplete\n",
        path);
    return add_loss(&source->losses,
                    (struct pl_rescue_loss){ UINT64_MAX, pl_str(""), pl_str(PL_RUN_LIST_KEY) });
}

bool pl_rescue_take_loss(struct pl_fields *losses, struct pl_rescue_loss *out)
{
    if (!pl_fields_remain(losses))
        return false;
    out->kinds = pl_fields_take_u64(losses);
    out->from = pl_fields_take_sized(losses);
    out->to = pl_fields_take_sized(losses);
    return true;
}

bool pl_rescue_loss_touches(const struct pl_rescue_loss *loss, struct pl_bytes prefix)
{
    return (loss->kinds >> prefix.data[PL_STORE_KIND_AT] & 1) != 0 &&
           pl_bytes_compare(prefix, loss->to) < 0 &&
           (pl_bytes_compare(loss->from, prefix) < 0 || pl_bytes_has_prefix(loss->from, prefix));
}

bool pl_rescue_may_lack(const struct pl_buf *losses, struct pl_bytes prefix)
{
    struct pl_fields rest = { .rest = pl_buf_view(losses) };
    struct pl_rescue_loss loss;

    while (pl_rescue_take_loss(&rest, &loss))
        if (pl_rescue_loss_touches(&loss, prefix))
            return true;
    return false;
}

/* Take the next loss that overlaps `range`, cut to that range. */
static bool take_loss_in(struct pl_fields *losses, struct pl_rescue_loss range, struct pl_rescue_loss *out)
{
    while (pl_rescue_take_loss(losses, out)) {
        out->kinds &= range.kinds;
        if (pl_bytes_compare(out->from, range.from) < 0)
            out->from = range.from;
        if (pl_bytes_compare(out->to, range.to) > 0)
            out->to = range.to;
        if (out->kinds != 0 && pl_bytes_compare(out->from, out->to) < 0)
            return true;
    }
    return false;
}

bool pl_rescue_may_lack_any(const struct pl_buf *losses, struct pl_rescue_loss range)
{
    struct pl_rescue_loss unused;

    return take_loss_in(&(struct pl_fields){ .rest = pl_buf_view(losses) }, range, &unused);
}

void pl_rescue_regain(struct pl_rescue_source *source, uint64_t kinds)
{
    struct pl_fields rest = { .rest = pl_buf_view(&source->losses) };
    struct pl_rescue_loss loss;

    for (size_t at = 0; pl_rescue_take_loss(&rest, &loss); at = source->losses.len - rest.rest.len)
        pl_put_le64(source->losses.data + at, loss.kinds & ~kinds);
}

/* ---- sources ---- */

static int add_source(struct pl_rescue *rescue)
{
    struct pl_rescue_source *source = calloc(1, sizeof *source);

    if (source == NULL)
        return PL_ENOMEM;
    source->next = rescue->sources;
    source->number = source->next == NULL ? 0 : source->next->number + 1;
    rescue->sources = source;
    return 0;
}

struct pl_rescue_source *pl_rescue_find_source(const struct pl_rescue *rescue, const struct pl_store *copy)
{
    struct pl_rescue_source *source = rescue == NULL ? NULL : rescue->sources;

    while (source != NULL && source->copy != copy)
        source = source->next;
    return source;
}

int pl_rescue_accept(struct pl_rescue *rescue, struct pl_rescue_source *source, struct pl_rescue_loss range)
{
    struct pl_fields losses = { .rest = pl_buf_view(&source->losses) };
    struct pl_rescue_loss loss;
    int rc = pl_buf_status(&source->report);

    while (rc == 0 && take_loss_in(&losses, range, &loss)) {
        if (source->accepted.len == 0) {
            rescue->cause = source->cause;
            pl_buf_append_bytes(&rescue->report, pl_buf_view(&source->report));
        }
        rc = add_loss(&source->accepted, loss);
    }
    return rc;
}

bool pl_rescue_has_losses(const struct pl_rescue *rescue)
{
    for (const struct pl_rescue_source *source = rescue->sources; source != NULL; source = source->next)
        if (source->accepted.len > 0)
            return true;
    return false;
}

/* ---- the copy ---- */

/* A place between two keys. */
struct bound {
    size_t len;
    char bytes[PL_STORE_KEY_MAX + 1];
};

struct copy {
    struct pl_rescue *rescue;
    struct pl_rescue_source *source;
    struct pl_store *store;
    struct pl_txn *txn;           /* NULL after a failure */
    struct pl_run_list *list;     /* of the original; NULL: none was found yet */
    const struct pl_piece *piece; /* that is being read; NULL: the tree */
    struct bound next;            /* all keys below it are done, in the tree or in this run */
    bool is_in_gap;               /* records from `next` on were unreadable */
    bool may_lack_dictionaries;
};

static struct pl_bytes view_of(const struct bound *bound)
{
    return pl_bytes(bound->bytes, bound->len);
}

static void set_after(struct bound *bound, struct pl_bytes key)
{
    memcpy(bound->bytes, key.data, key.len);
    bound->bytes[key.len] = 0;
    bound->len = key.len + 1;
}

static int write_record(struct copy *copy, const struct pl_run_record *record)
{
    int rc = record->is_tombstone ? pl_txn_delete(copy->txn, record->key)
                                  : pl_txn_put(copy->txn, record->key, record->value);

    if (rc != 0 || pl_txn_dirty_bytes(copy->txn) < DIRTY_BYTES_MAX)
        return rc == PL_ENOTFOUND ? 0 : rc;
    rc = pl_txn_commit(copy->txn);
    copy->txn = NULL;
    return rc != 0 ? rc : pl_txn_begin(copy->store, &copy->txn);
}

/* ---- gaps ---- */

static void open_gap(struct copy *copy, const char *sentence)
{
    copy->is_in_gap = true;
    pl_reason_set(&copy->source->cause, PL_ECORRUPT, "%s", sentence);
}

/*
 * The metadata ends where the items of partition 0 begin. A damaged key could be anything, but it is not taken for metadata if both
 * its place and its length say otherwise. The layout of its page has confirmed the length.
 */
static void open_tree_gap(void *arg, struct pl_bytes least, const char *sentence)
{
    struct copy *copy = arg;
    const struct bound items = { PL_STORE_KIND_AT + 1,
                                 { [PL_STORE_KIND_AT] = (char)copy->rescue->item_kind } };

    if (!copy->is_in_gap && least.len > PL_SPAN_BYTES + 1 && pl_bytes_compare(least, view_of(&items)) > 0 &&
        pl_bytes_compare(view_of(&copy->next), view_of(&items)) < 0)
        copy->next = items;
    open_gap(copy, sentence);
}

/* The copy's key that `next` has just passed. */
static struct pl_bytes passed_key(const struct copy *copy)
{
    return pl_bytes(copy->next.bytes, copy->next.len - 1);
}

static int pass_key(struct copy *copy, struct pl_bytes *value)
{
    struct pl_cursor *cursor;
    struct pl_bytes key;
    int rc = pl_cursor_open(copy->txn, &cursor);

    if (rc != 0)
        return rc;
    rc = pl_cursor_seek(cursor, view_of(&copy->next), &key, value);
    if (rc == 0)
        set_after(&copy->next, key);
    pl_cursor_close(cursor);
    return rc;
}

/* PL_ENOTFOUND only if an intact part of the filter says so. */
static int ask_filter(void *arg)
{
    const struct copy *copy = arg;

    return copy->piece->map != NULL &&
                   pl_filter_ask(&copy->piece->filter, pl_filter_hash(passed_key(copy))) == PL_FILTER_NO
               ? PL_ENOTFOUND
               : 0;
}

static int delete_older(struct copy *copy, struct pl_bytes to)
{
    int rc = 0;

    while (rc == 0 && (rc = pass_key(copy, NULL)) == 0 && pl_bytes_compare(passed_key(copy), to) < 0)
        if (pl_run_list_takes(copy->list, passed_key(copy)) && pl_guard_run(ask_filter, copy) != PL_ENOTFOUND)
            rc = write_record(copy, &(struct pl_run_record){ .key = passed_key(copy), .is_tombstone = true });
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int close_gap(struct copy *copy, struct pl_bytes to)
{
    bool is_loss = copy->is_in_gap && pl_bytes_compare(view_of(&copy->next), to) < 0;

    copy->is_in_gap = false;
    copy->may_lack_dictionaries |= is_loss && pl_store_is_own_key(to);
    if (!is_loss || pl_store_is_own_key(view_of(&copy->next)))
        return 0;
    if (add_loss(&copy->source->losses,
                 (struct pl_rescue_loss){ copy->piece == NULL ? UINT64_MAX : copy->list->kinds,
                                          view_of(&copy->next), to }) != 0)
        return PL_ENOMEM;
    return copy->piece == NULL ? 0 : delete_older(copy, to);
}

/* ---- the tree and the runs ---- */

static int take_record(struct copy *copy, const struct pl_run_record *record)
{
    bool is_merged =
        pl_bytes_compare(record->key, view_of(&copy->next)) < 0; /* so it lies below the run's `from` */
    int rc = close_gap(copy, record->key);

    if (rc != 0 || is_merged)
        return rc;
    set_after(&copy->next, record->key);
    return pl_store_is_own_key(record->key) ? pl_dictionary_rescue(copy->txn, record->key, record->value)
                                            : write_record(copy, record);
}

static int take_from_tree(void *arg, struct pl_bytes key, struct pl_bytes value)
{
    struct copy *copy = arg;
    int rc = take_record(copy, &(struct pl_run_record){ key, value });

    return rc == 0 && pl_bytes_equal(key, pl_str(PL_RUN_LIST_KEY)) ? pl_run_list_read(value, &copy->list)
                                                                   : rc;
}

static int copy_blocks(struct copy *copy, const char *sentence)
{
    struct pl_piece_cursor cursor = { .piece = copy->piece };

    for (uint32_t block = 0; block < copy->piece->facts.block_count; block++) {
        int rc = pl_piece_seek_block(&cursor, block);

        for (; rc == 0; rc = pl_piece_step(&cursor, 1)) {
            block = cursor.block + 1; /* where the next step may fail */
            rc = take_record(copy, &cursor.record);
            if (rc != 0)
                return rc;
        }
        if (rc == PL_ENOTFOUND)
            break;
        open_gap(copy, sentence);
    }
    return 0;
}

static int copy_piece(struct copy *copy, struct pl_piece *piece, const struct pl_piece_folder *folder)
{
    struct pl_reason why = { 0 };
    char path[PATH_MAX];
    struct bound end;
    int rc = pl_piece_open(piece, folder, &why);

    copy->piece = piece;
    if (rc == 0) {
        pl_reason_set(&why, PL_ECORRUPT, "%s is damaged", pl_piece_path(folder, piece->facts.number, path));
        rc = copy_blocks(copy, why.text);
    } else if (rc == PL_ECORRUPT || rc == PL_EIO) {
        open_gap(copy, why.text);
        rc = 0;
    }
    set_after(&end, pl_piece_last_key(piece));
    if (rc == 0)
        rc = close_gap(copy, view_of(&end));
    copy->next = end;
    return rc;
}

static int copy_runs(struct copy *copy, const struct pl_piece_folder *folder)
{
    int rc = 0;

    for (uint32_t r = copy->list->count; r-- > 0;) {
        const struct pl_run *run = &copy->list->runs[r];

        copy->next.len = run->from.len;
        memcpy(copy->next.bytes, run->from.bytes, run->from.len);
        for (uint32_t i = 0; i < run->piece_count && rc == 0; i++)
            rc = copy_piece(copy, run->pieces[i], folder);
    }
    return rc;
}

/* Only the list says which pieces count, and which are newer. Any of them may have replaced the items of the tree. */
static int lose_runs(struct copy *copy, const char *path)
{
    struct pl_rescue *rescue = copy->rescue;
    struct pl_rescue_source *source = copy->source;
    int rc = add_loss(&source->losses,
                      (struct pl_rescue_loss){ rescue->run_kinds, pl_str(""), pl_str(PL_RUN_LIST_KEY) });

    pl_buf_append_format(
        &source->report,
        "%s has lost its list of sorted runs, without which old values cannot be told from new ones. "
        "Of its items, only those in the journal are saved: take the others from an earlier backup\n",
        path);
    pl_txn_close_cursor(copy->txn);
    return rc != 0 ? rc
                   : pl_txn_delete_kinds(copy->txn, &(struct pl_run_list){ .kinds = rescue->run_kinds },
                                         pl_str(""), NULL);
}

/* ---- lost dictionaries ---- */

static int lose_span(struct copy *copy, uint64_t span)
{
    char from[PL_SPAN_BYTES + 1], to[PL_SPAN_BYTES + 1];

    return add_loss(&copy->source->losses,
                    (struct pl_rescue_loss){ UINT64_MAX, pl_span_start(span, from),
                                             pl_bytes(pl_span_start(span + 1, to).data, PL_SPAN_BYTES) });
}

/* Delete the values whose dictionary has lost all its copies. */
static int delete_undecodable(struct copy *copy, const struct pl_piece_folder *folder)
{
    struct pl_dictionary_id id, intact = { 0 }, lost = { 0 };
    uint64_t lost_span = PL_SPAN_NONE;
    struct pl_bytes value;
    int rc = 0;

    copy->next.len = 0;
    while (rc == 0 && (rc = pass_key(copy, &value)) == 0) {
        if (!pl_codec_find_dictionary(passed_key(copy), value, &id) || memcmp(&id, &intact, sizeof id) == 0)
            continue;
        rc = memcmp(&id, &lost, sizeof id) == 0 ? PL_ENOTFOUND
                                                : pl_dictionary_file_restore(copy->txn, folder, id);
        if (rc != PL_ENOTFOUND) {
            intact = id;
            continue;
        }
        lost = id;
        rc = pl_span_of(passed_key(copy)) == lost_span ? 0 : lose_span(copy, pl_span_of(passed_key(copy)));
        lost_span = pl_span_of(passed_key(copy));
        if (rc == 0)
            rc = write_record(copy, &(struct pl_run_record){ .key = passed_key(copy), .is_tombstone = true });
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* ---- the whole ---- */

int pl_rescue_copy(struct pl_rescue *rescue, const char *path, const struct pl_checkpoint_facts *facts,
                   const struct pl_store_run_options *options, struct pl_store *to, struct pl_reason *why)
{
    const struct pl_piece_folder folder = { options->disk, path, pl_filter_hash(options->identity) };
    struct copy copy = { .rescue = rescue, .store = to };
    struct pl_stray_search strays = { .rescue = rescue, .folder = &folder, .facts = facts };
    bool is_searched = true;
    int rc = add_source(rescue);

    if (rc != 0)
        return rc;
    strays.source = copy.source = rescue->sources;
    rc = pl_txn_begin(to, &copy.txn);
    if (rc == 0)
        rc = pl_leaf_search_visit(options->disk, path, facts,
                                  &(struct pl_store_visitor){ take_from_tree, open_tree_gap, &copy },
                                  &is_searched, &copy.source->cause, why);
    /* The list is the tree's last record. */
    strays.in_pieces = copy.is_in_gap && copy.list == NULL && options->may_have_pieces;
    strays.in_tree = strays.in_pieces || !is_searched;
    if (rc == 0 && strays.in_pieces)
        rc = lose_runs(&copy, path);
    if (rc == 0)
        rc = close_gap(&copy, pl_str(PL_RUN_LIST_KEY));
    if (rc == 0 && copy.list != NULL)
        rc = copy_runs(&copy, &folder);
    pl_run_list_free(copy.list, NULL);
    if (rc == 0 && copy.may_lack_dictionaries && options->may_be_compressed)
        rc = delete_undecodable(&copy, &folder);
    if (rc == 0 && strays.in_tree && rescue->item_kind != 0 && copy.source->losses.len > 0) {
        strays.copy = copy.txn;
        rc = pl_strays_collect(&strays, why);
    }
    if (copy.source->cause.text[0] != '\0')
        rescue->cause = copy.source->cause;
    if (rc == 0)
        rc = pl_txn_put_identity(copy.txn, options->identity);
    if (rc == 0)
        return pl_txn_commit(copy.txn);
    pl_txn_abort(copy.txn);
    return rc;
}
