/* SPDX-License-Identifier: MIT */
#include "storage/store/runs.h"

#include "storage/disk/disk_memory.h"
#include "storage/store/page_cache.h"
#include "storage/store/store_internal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    PIECE_BYTES_DEFAULT = 32 << 20,
    PIECE_BYTES_MAX = 512 << 20,
    INDEX_BYTES_AHEAD = 128 << 20, /* at a start */
    PIECES_IN_A_STORE = 512,       /* each takes two maps, and a line of the list that every step writes */
};

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* ---- totals ---- */

/* Pieces that only this list names. */
static uint64_t own_bytes(const struct pl_run_list *list)
{
    uint64_t bytes = 0;

    for (uint32_t r = 0; r < list->count; r++)
        for (uint32_t i = 0; i < list->runs[r].piece_count; i++)
            if (list->runs[r].pieces[i]->list_count == 1)
                bytes += list->runs[r].pieces[i]->facts.file_bytes;
    return bytes;
}

static void make_current(struct pl_runs *runs, struct pl_run_list *list, uint64_t added_bytes)
{
    uint64_t bytes = pl_run_list_bytes(list) + (list->tree_has_items ? pl_store_tree_bytes(runs->store) : 0);

    bytes = larger(runs->piece_bytes_min, bytes / PIECES_IN_A_STORE);
    pthread_mutex_lock(&runs->lock);
    if (runs->current != NULL)
        runs->current->end_txn_id = list->txn_id;
    runs->current = list;
    runs->disk_bytes += added_bytes;
    runs->piece_bytes = bytes < PIECE_BYTES_MAX ? bytes : PIECE_BYTES_MAX;
    pthread_mutex_unlock(&runs->lock);
}

void pl_runs_count_discarded(struct pl_runs *runs)
{
    const struct pl_discards *discards = &runs->store->discards;
    uint64_t bytes = 0;

    for (uint32_t r = 0; r < runs->current->count; r++)
        for (uint32_t i = 0; i < runs->current->runs[r].piece_count; i++) {
            struct pl_piece *piece = runs->current->runs[r].pieces[i];

            if (piece->discards_version != discards->version)
                piece->discarded_bytes = pl_piece_count_discarded(piece, discards);
            piece->discards_version = discards->version;
            bytes += piece->discarded_bytes;
        }
    atomic_store(&runs->discarded_bytes, bytes);
}

/* A merge keeps the piece of each input in which it stands, and writes another. */
static void add_list(const struct pl_runs *runs, struct pl_store_runs *out)
{
    const struct pl_run_list *list = runs->current;
    uint64_t piece_bytes = runs->piece_bytes, dead_bytes = atomic_load(&runs->discarded_bytes);

    out->is_used = true;
    out->count = list->count;
    out->merge_bytes = 2 * piece_bytes;
    for (uint32_t r = 0; r < list->count; r++) {
        const struct pl_run *run = &list->runs[r];

        out->live_bytes += run->bytes;
        dead_bytes += run->dead_bytes;
        if (r + 1 < list->count) {
            out->unmerged_bytes += run->bytes;
            out->merge_bytes += run->bytes < piece_bytes ? run->bytes : piece_bytes;
        }
    }
    out->live_bytes -= dead_bytes < out->live_bytes ? dead_bytes : out->live_bytes;
}

struct pl_store_runs pl_store_runs(struct pl_store *store)
{
    struct pl_runs *runs = store->runs;
    struct pl_store_runs totals = { 0 };
    bool tree_has_items;

    if (!atomic_load(&store->has_runs) || pl_store_usable(store) != 0)
        return totals;
    pthread_mutex_lock(&runs->lock);
    if (runs->current != NULL)
        add_list(runs, &totals);
    tree_has_items = runs->current != NULL && runs->current->tree_has_items;
    totals.disk_bytes = runs->disk_bytes;
    pthread_mutex_unlock(&runs->lock);
    if (tree_has_items)
        totals.unmerged_bytes += pl_store_tree_bytes(store);
    totals.written_bytes = atomic_load(&runs->written_bytes);
    totals.forced_steps = atomic_load(&runs->forced_steps);
    return totals;
}

/* ---- readers ---- */

bool pl_runs_hold(struct pl_runs *runs, uint64_t txn_id, struct pl_run_list **out)
{
    struct pl_run_list *list;
    bool is_found;

    pthread_mutex_lock(&runs->lock);
    list = runs->newest;
    while (list != NULL && list->txn_id > txn_id)
        list = list->older;
    is_found = list != NULL ? txn_id < list->end_txn_id : txn_id < runs->first_txn_id;
    if (is_found && list != NULL)
        atomic_fetch_add_explicit(&list->reader_count, 1, memory_order_relaxed);
    pthread_mutex_unlock(&runs->lock);
    if (is_found)
        *out = list;
    return is_found;
}

/* With the lock. NULL: every former list is held. */
static struct pl_run_list **find_garbage(struct pl_runs *runs)
{
    for (struct pl_run_list **at = &runs->newest; *at != NULL; at = &(*at)->older)
        if (*at != runs->current && atomic_load_explicit(&(*at)->reader_count, memory_order_acquire) == 0)
            return at;
    return NULL;
}

bool pl_runs_have_garbage(struct pl_runs *runs)
{
    bool is_found;

    pthread_mutex_lock(&runs->lock);
    is_found = find_garbage(runs) != NULL;
    pthread_mutex_unlock(&runs->lock);
    return is_found;
}

static struct pl_run_list *take_garbage(struct pl_runs *runs)
{
    struct pl_run_list **at, *list = NULL;

    pthread_mutex_lock(&runs->lock);
    at = find_garbage(runs);
    if (at != NULL) {
        list = *at;
        *at = list->older;
        runs->disk_bytes -= own_bytes(list);
    }
    pthread_mutex_unlock(&runs->lock);
    return list;
}

void pl_runs_collect_garbage(struct pl_runs *runs)
{
    if (pl_store_usable(runs->store) != 0)
        return; /* after fork(), the files are the parent's */
    for (struct pl_run_list *list = take_garbage(runs); list != NULL; list = take_garbage(runs))
        pl_run_list_free(list, &runs->folder);
}

/* ---- commits ---- */

/* Before its commit, so that a reader which sees the commit finds the list. */
static void publish(struct pl_runs *runs, struct pl_run_list *list, uint64_t txn_id)
{
    list->txn_id = txn_id;
    list->end_txn_id = UINT64_MAX;
    pthread_mutex_lock(&runs->lock);
    list->older = runs->newest;
    runs->newest = list;
    if (runs->current == NULL)
        runs->first_txn_id = txn_id;
    pthread_mutex_unlock(&runs->lock);
    atomic_store(&runs->store->has_runs, true);
}

static void withdraw(struct pl_runs *runs)
{
    pthread_mutex_lock(&runs->lock);
    runs->newest = runs->newest->older;
    if (runs->current == NULL)
        runs->first_txn_id = UINT64_MAX;
    pthread_mutex_unlock(&runs->lock);
}

static int put_list(struct pl_txn *txn, const struct pl_run_list *list)
{
    struct pl_buf stored = { 0 };
    int rc;

    pl_run_list_write(list, &stored);
    rc = pl_buf_status(&stored);
    if (rc == 0)
        rc = pl_txn_put_own(txn, pl_str(PL_RUN_LIST_KEY), pl_buf_view(&stored));
    pl_buf_deinit(&stored);
    return rc;
}

static int commit(struct pl_runs *runs, struct pl_txn *txn, struct pl_run_list *next, bool has_new_names,
                  struct pl_reason *why)
{
    int rc = has_new_names && pl_disk_sync_names(runs->folder.disk, runs->names, why) != 0 ? PL_EIO : 0;

    if (rc == 0)
        rc = put_list(txn, next);
    if (rc != 0) {
        pl_txn_abort(txn);
        return rc;
    }
    publish(runs, next, pl_txn_id(txn));
    rc = pl_txn_commit(txn);
    if (rc != 0)
        withdraw(runs);
    return rc;
}

int pl_runs_commit(struct pl_runs *runs, struct pl_txn *txn, struct pl_run_list *next, struct pl_reason *why)
{
    uint64_t added_bytes = own_bytes(next);
    int rc;

    next->next_number = runs->next_number;
    rc = commit(runs, txn, next, added_bytes > 0, why);
    if (rc != 0) {
        pl_run_list_free(next, &runs->folder);
        return rc;
    }
    atomic_fetch_add(&runs->written_bytes, added_bytes);
    make_current(runs, next, added_bytes);
    pl_runs_count_discarded(runs);
    return 0;
}

static int open_folder(struct pl_runs *runs, struct pl_reason *why)
{
    return runs->names != NULL ? 0
                               : pl_disk_open_dir(runs->folder.disk, runs->folder_path, &runs->names, why);
}

int pl_store_begin_runs(struct pl_store *store, uint64_t kinds, struct pl_reason *why)
{
    struct pl_runs *runs = store->runs;
    struct pl_run_list *list;
    struct pl_txn *txn;
    int rc;

    if (runs->current != NULL)
        return 0;
    if (open_folder(runs, why) != 0)
        return PL_ENOMEM; /* descriptors may be short, and nothing has changed yet */
    list = pl_run_list_copy(NULL);
    rc = list == NULL ? PL_ENOMEM : pl_txn_begin(store, &txn);
    if (rc != 0) {
        pl_run_list_free(list, NULL);
        return rc;
    }
    list->kinds = kinds;
    list->tree_has_items = true;
    return pl_runs_commit(runs, txn, list, why);
}

/* ---- the start ---- */

static int read_list(struct pl_store *store, struct pl_run_list **out, struct pl_reason *why)
{
    struct pl_reader *reader;
    struct pl_bytes stored;
    struct pl_txn *txn;
    int rc = pl_reader_open(store, &reader);

    if (rc != 0)
        return rc;
    rc = pl_reader_renew(reader, &txn);
    if (rc == 0)
        rc = pl_txn_get_own(txn, pl_str(PL_RUN_LIST_KEY), &stored);
    if (rc == 0)
        rc = pl_run_list_read(stored, out);
    pl_reader_close(reader);
    if (rc == PL_ECORRUPT)
        pl_reason_set(why, rc, "%s has a damaged list of runs", store->path);
    return rc;
}

static int open_pieces(struct pl_runs *runs, struct pl_reason *why)
{
    const struct pl_run_list *list = runs->current;
    int rc = open_folder(runs, why);

    for (uint32_t r = 0; r < list->count; r++)
        for (uint32_t i = 0; i < list->runs[r].piece_count && rc == 0; i++)
            rc = pl_piece_open(list->runs[r].pieces[i], &runs->folder, why);
    return rc;
}

/* A request that needs a filter or an index stops its thread while they are read. Those of the newest runs are needed most. */
static void read_indexes_ahead(const struct pl_run_list *list)
{
    uint64_t bytes = 0;

    for (uint32_t r = 0; r < list->count; r++)
        for (uint32_t i = 0; i < list->runs[r].piece_count && bytes < INDEX_BYTES_AHEAD; i++) {
            const struct pl_piece *piece = list->runs[r].pieces[i];
            struct pl_bytes index = pl_bytes(piece->map + piece->facts.data_bytes,
                                             piece->facts.file_bytes - piece->facts.data_bytes);

            pl_page_cache_request(index);
            bytes += index.len;
        }
}

static bool is_listed(const struct pl_run_list *list, uint64_t number)
{
    for (uint32_t r = 0; list != NULL && r < list->count; r++)
        for (uint32_t i = 0; i < list->runs[r].piece_count; i++)
            if (list->runs[r].pieces[i]->facts.number == number)
                return true;
    return false;
}

static bool is_piece(struct pl_bytes name, const char *store_name, uint64_t *number)
{
    size_t len = strlen(store_name);
    int end = 0;

    return pl_bytes_has_prefix(name, pl_str(store_name)) &&
           sscanf(name.data + len, PL_PIECE_NAME_INFIX "%18" SCNu64 "%n", number, &end) == 1 &&
           len + (size_t)end == name.len;
}

/* Flushes and merges after the checkpoint have left them. */
static int remove_unlisted(struct pl_runs *runs, struct pl_reason *why)
{
    const char *slash = strrchr(runs->store->path, '/');
    struct pl_names names = { 0 };
    uint64_t number;
    int rc = pl_disk_list(runs->folder.disk, runs->folder_path, &names, why);

    for (size_t i = 0; i < names.count; i++) {
        if (!is_piece(pl_str(names.names[i]), slash == NULL ? runs->store->path : slash + 1, &number))
            continue;
        runs->next_number = larger(runs->next_number, number + 1);
        if (!is_listed(runs->current, number))
            pl_piece_remove(&runs->folder, number);
    }
    pl_names_deinit(&names);
    return rc;
}

static struct pl_runs *new_runs(struct pl_store *store, const struct pl_store_run_options *options)
{
    const char *slash = strrchr(store->path, '/');
    struct pl_runs *runs = calloc(1, sizeof *runs);

    if (runs == NULL)
        return NULL;
    pthread_mutex_init(&runs->lock, NULL);
    pl_run_gaps_init(&runs->gaps);
    runs->store = store;
    runs->folder = (struct pl_piece_folder){ options->disk, store->path, pl_filter_hash(options->identity),
                                             &store->pacer };
    runs->folder_path = slash == NULL ? strdup(".") : strndup(store->path, (size_t)(slash - store->path));
    runs->piece_bytes_min = options->piece_bytes != 0 ? options->piece_bytes : PIECE_BYTES_DEFAULT;
    runs->first_txn_id = UINT64_MAX;
    if (runs->folder_path != NULL)
        return runs;
    pl_runs_free(runs);
    return NULL;
}

static int open_runs(struct pl_store *store, const struct pl_store_run_options *options,
                     struct pl_reason *why)
{
    struct pl_run_list *list;
    int rc;

    store->runs = new_runs(store, options);
    rc = store->runs == NULL ? PL_ENOMEM : read_list(store, &list, why);
    if (rc == PL_ENOTFOUND)
        return options->may_have_pieces ? remove_unlisted(store->runs, why) : 0;
    if (rc != 0)
        return rc;
    store->runs->next_number = list->next_number;
    publish(store->runs, list, 0);
    make_current(store->runs, list, pl_run_list_bytes(list));
    rc = open_pieces(store->runs, why);
    if (rc != 0)
        return rc;
    read_indexes_ahead(list);
    return remove_unlisted(store->runs, why);
}

int pl_store_open_runs(struct pl_store *store, const struct pl_store_run_options *options,
                       struct pl_reason *why)
{
    int rc = open_runs(store, options, why);

    return rc != 0 ? rc : pl_store_load_discards(store);
}

void pl_runs_free(struct pl_runs *runs)
{
    if (runs == NULL)
        return;
    for (struct pl_run_list *list = runs->newest, *older; list != NULL; list = older) {
        older = list->older;
        pl_run_list_free(list, NULL);
    }
    pl_disk_close(runs->folder.disk, runs->names);
    pthread_mutex_destroy(&runs->lock);
    pl_run_gaps_deinit(&runs->gaps);
    free(runs->folder_path);
    free(runs);
}

/* ---- checking ---- */

static int verify_name(const char *path, struct pl_reason *why)
{
    if (access(path, F_OK) == 0 || errno != ENOENT)
        return 0;
    return pl_reason_set(
        why, PL_ECORRUPT,
        "%s is missing: make a backup before the server stops, because it cannot start again", path);
}

/* Without its tree the whole directory may just have been moved, so that alone does not mark the store as corrupt. */
int pl_txn_verify_names(struct pl_txn *txn, struct pl_reason *why)
{
    const struct pl_runs *runs = txn->store->runs;
    const struct pl_run_list *list = txn->runs;
    char path[PATH_MAX];
    int rc = runs == NULL || pl_disk_is_memory(runs->folder.disk) ? 0 : verify_name(txn->store->path, why);

    for (uint32_t r = 0; list != NULL && r < list->count; r++)
        for (uint32_t i = 0; i < list->runs[r].piece_count && rc == 0; i++)
            rc = pl_store_note_read(
                txn->store,
                verify_name(pl_piece_path(&runs->folder, list->runs[r].pieces[i]->facts.number, path), why));
    return rc;
}

int pl_txn_verify_pieces(struct pl_txn *txn, struct pl_reason *why)
{
    const struct pl_run_list *list = txn->runs;

    for (uint32_t r = 0; list != NULL && r < list->count; r++)
        for (uint32_t i = 0; i < list->runs[r].piece_count; i++)
            if (!pl_piece_is_intact(list->runs[r].pieces[i]))
                return pl_reason_set(why, pl_store_note_read(txn->store, PL_ECORRUPT),
                                     "%s" PL_PIECE_NAME_INFIX "%" PRIu64 " is damaged: it fails a checksum",
                                     txn->store->path, list->runs[r].pieces[i]->facts.number);
    return 0;
}
