/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

/*
 * LMDB's file never shrinks. But its free list names the pages that each commit has given up, and those that no reader and no pin can
 * see are not read again before they are written. Their disk space can go back to the file system.
 */

enum {
    FREE_LIST_DBI = 0,
    HURRIED_HOLES = 256, /* that a step punches even while somebody waits, or it might never get to any */
    HOLE_COST_BYTES = 16 << 10 /* for the pacer, because each changes the file's metadata */
};

/* A line is `pid thread transaction`, with a dash for a reader that holds nothing. An unknown line may hide a reader, so it is a failure. */
static int note_reader(const char *line, void *arg)
{
    uint64_t *oldest = arg, txn_id;
    char word[24], extra, *end;

    if (strcmp(line, "    pid     thread     txnid\n") == 0 || strcmp(line, "(no active readers)\n") == 0)
        return 0;
    if (sscanf(line, "%*d %*x %23s %c", word, &extra) != 1)
        return -1;
    txn_id = strtoull(word, &end, 10);
    if (*end != '\0')
        return strcmp(word, "-") == 0 ? 0 : -1;
    *oldest = txn_id < *oldest ? txn_id : *oldest;
    return 0;
}

/* From LMDB's own table, which also has readers that are just beginning. 0: it is not known. */
static uint64_t oldest_txn_id(struct pl_store *store)
{
    MDB_envinfo info;
    uint64_t oldest;

    if (mdb_env_info(store->env, &info) != 0)
        return 0;
    oldest = info.me_last_txnid;
    return mdb_reader_list(store->env, note_reader, &oldest) < 0 ? 0 : oldest;
}

bool pl_store_has_new_free_pages(struct pl_store *store)
{
    return store->punched_txn_id != UINT64_MAX && pl_store_usable(store) == 0 &&
           oldest_txn_id(store) > store->punched_txn_id;
}

struct free_walk {
    bool (*visit)(void *arg, const MDB_val *key, const MDB_val *entry);
    void *arg;
    MDB_cursor_op first;
    MDB_cursor *cursor;
};

static int walk_free_list(void *arg)
{
    const struct free_walk *walk = arg;
    MDB_val k, v;

    for (MDB_cursor_op op = walk->first; mdb_cursor_get(walk->cursor, &k, &v, op) == 0; op = MDB_NEXT)
        if (!walk->visit(walk->arg, &k, &v))
            return PL_ECORRUPT;
    return 0;
}

static bool run_free_walk(struct pl_store *store, struct free_walk walk)
{
    bool is_sound = false;
    MDB_txn *txn;

    if (!store->knows_layout || mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn) != 0)
        return false;
    if (mdb_cursor_open(txn, FREE_LIST_DBI, &walk.cursor) == 0) {
        is_sound = pl_guard_run_lmdb(walk_free_list, &walk) == 0;
        mdb_cursor_close(walk.cursor);
    }
    mdb_txn_abort(txn);
    return is_sound;
}

bool pl_store_each_free(struct pl_store *store,
                        bool (*visit)(void *arg, const MDB_val *key, const MDB_val *entry), void *arg)
{
    return run_free_walk(store, (struct free_walk){ visit, arg, MDB_FIRST });
}

struct freed {
    uint64_t page_count; /* of the file */
    bool is_impossible;
};

/* The numbers follow their count in descending order. Pages 0 and 1 are the meta pages. */
static bool check_freed(void *arg, const MDB_val *key, const MDB_val *entry)
{
    struct freed *freed = arg;
    const uint8_t *numbers = entry->mv_data;
    uint64_t count = entry->mv_size < 8 ? 0 : pl_get_le64(numbers);

    (void)key;
    if (count > 0 && count < entry->mv_size / 8)
        freed->is_impossible =
            pl_get_le64(numbers + 8) >= freed->page_count || pl_get_le64(numbers + 8 * count) < 2;
    return true;
}

bool pl_store_has_freed_impossible_page(struct pl_store *store)
{
    struct freed freed = { .page_count = pl_store_used_bytes(store) / store->page_bytes };

    (void)run_free_walk(store, (struct free_walk){ check_freed, &freed, MDB_LAST });
    return freed.is_impossible;
}

/* What the commits up to `txn_id` have given up. */
struct pages {
    uint64_t txn_id;
    uint64_t *bits;
    uint64_t count;
};

static bool has_page(const struct pages *pages, uint64_t page)
{
    return page < pages->count && (pages->bits[page / 64] >> page % 64 & 1) != 0;
}

/* An entry is a count, and then that many pages, which descend. No checksum covers it, so all that can be checked is. */
static bool add_entry(struct pages *pages, const MDB_val *entry)
{
    const char *numbers = entry->mv_data;
    uint64_t count = entry->mv_size < 8 ? UINT64_MAX : pl_get_le64(numbers), before = pages->count;

    if (count >= entry->mv_size / 8)
        return false;
    for (uint64_t i = 1; i <= count; i++) {
        uint64_t page = pl_get_le64(numbers + 8 * i);

        if (page < 2 || page >= before || has_page(pages, page))
            return false;
        pages->bits[page / 64] |= UINT64_C(1) << page % 64;
        before = page;
    }
    return true;
}

static bool add_if_unseen(void *arg, const MDB_val *key, const MDB_val *entry)
{
    struct pages *pages = arg;

    return key->mv_size == 8 && (pl_get_le64(key->mv_data) > pages->txn_id || add_entry(pages, entry));
}

static int punch(struct pl_store *store, int fd, uint64_t first, uint64_t end)
{
    off_t from = (off_t)(first * store->page_bytes), to = (off_t)(end * store->page_bytes);

    if (fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, from, to - from) != 0)
        return errno;
    pl_pacer_spend(&store->pacer, HOLE_COST_BYTES);
    return 0;
}

/* 0 or an errno. EINTR: the pacer is hurried. */
static int punch_pages(struct pl_store *store, const struct pages *pages)
{
    mdb_filehandle_t fd;
    int rc = mdb_env_get_fd(store->env, &fd);

    for (uint64_t page = store->punch_from, holes = 0; page < pages->count && rc == 0;) {
        uint64_t first = store->punch_from = page;

        while (has_page(pages, page) && (page - first) * store->page_bytes < PL_PACER_FREE_BYTES)
            page++;
        if (page == first)
            page++;
        else
            rc = ++holes > HURRIED_HOLES && pl_pacer_is_hurried(&store->pacer)
                     ? EINTR
                     : punch(store, fd, first, page);
    }
    return rc;
}

void pl_store_punch_holes(struct pl_store *store)
{
    uint64_t txn_id = oldest_txn_id(store);
    struct pages pages = { .txn_id = txn_id, .count = pl_store_used_bytes(store) / store->page_bytes };
    int rc = 0;

    if (store->punch_from == 0)
        store->punching_txn_id = txn_id;
    pages.bits = calloc(pages.count / 64 + 1, sizeof *pages.bits);
    if (pages.bits != NULL && pl_store_each_free(store, add_if_unseen, &pages))
        rc = punch_pages(store, &pages);
    free(pages.bits);
    pl_store_keep_headroom(store, 0); /* deletes can no longer count on the free pages */
    if (rc == EINTR)
        return;
    store->punch_from = 0;
    store->punched_txn_id = rc == EOPNOTSUPP || rc == ENOSYS ? UINT64_MAX : store->punching_txn_id;
}
