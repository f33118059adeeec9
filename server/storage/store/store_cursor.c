/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include "base/prefetch.h"
#include "storage/store/page.h"
#include "storage/store/run_list.h"
#include "storage/store/run_walk.h"

#include <stdlib.h>
#include <unistd.h>

/* Of a walk that comes to pages which are not cached. It reads further ahead the longer it lasts. */
struct read_ahead {
    struct pl_cold_sampler sampler;
    uint32_t left;  /* of those that were asked for, how many the walk has not reached */
    uint32_t count; /* to ask for next */
};

/*
 * LMDB finds the place where a walk begins, and the way from one leaf to the next. Within a leaf the neighbours of a node are
 * the next slots of its page, so a reader's cursor takes them from there, and LMDB's own stays behind:
 *
 *     leaf   │ a │ b │ c │ d │ e │          leaf   │ f │ g │ ...
 *              ▴       ▴                             ▴
 *              mdb     at                            mdb is set to `e`, then steps here
 *
 * What does not look as expected is left to LMDB. So is a long value, which has pages of its own.
 */
struct pl_cursor {
    struct pl_store *store;
    MDB_cursor *mdb;
    bool reads_pages;
    bool ahead; /* of `mdb` */

    const uint8_t *page; /* the leaf; NULL: only LMDB knows the place */
    uint32_t at, count;  /* the node there, and how many it has */

    /* Only for prefetching. If these are wrong, the walk is slower, but gives the same records. */
    struct pl_store_slot branch; /* the node that points to `next_leaf` */
    const uint8_t *next_leaf;    /* NULL: not known */
    uint32_t prefetched_bytes;   /* of that leaf */

    struct pl_txn *txn;
    struct read_ahead leaves, values;

    struct pl_run_walk *runs; /* made when it is first needed */
    bool walks_runs;          /* since the last seek */

    struct pl_store_path path; /* while it has a probe, `page` is NULL and LMDB is not used */
};

enum { READ_AHEAD_MIN = 4, READ_AHEAD_MAX = 128 };

/* ---- within a leaf ---- */

static const uint8_t *node_at(const struct pl_cursor *cursor, uint32_t i)
{
    return cursor->page + pl_page_slot(cursor->page, i);
}

/* Which node has `key`, a view into its page? */
static bool find_node(struct pl_cursor *cursor, const uint8_t *key)
{
    for (uint32_t i = 0; i < cursor->count; i++)
        if (node_at(cursor, i) + PL_PAGE_NODE_HEADER_BYTES == key) {
            cursor->at = i;
            return true;
        }
    return false;
}

/* All of its nodes at once: the walk then waits once for memory, and not at each of them. */
static void prefetch_nodes(const struct pl_cursor *cursor)
{
    uint32_t page_bytes = cursor->store->page_bytes, upper = pl_page_upper(cursor->page);

    if (upper < page_bytes)
        pl_prefetch(cursor->page + upper, page_bytes - upper);
}

/* LMDB's cursor has come to `key`. */
static void enter_leaf(struct pl_cursor *cursor, const uint8_t *key)
{
    uint32_t page_bytes = cursor->store->page_bytes;
    const uint8_t *page = (const uint8_t *)((uintptr_t)key & ~((uintptr_t)page_bytes - 1));
    uint16_t lower = pl_page_lower(page);

    if ((pl_page_flags(page) & PL_PAGE_LEAF) == 0 || lower < PL_PAGE_HEADER_BYTES || lower > page_bytes)
        return;
    cursor->page = page;
    cursor->count = (lower - PL_PAGE_HEADER_BYTES) / 2u;
    if (find_node(cursor, key))
        prefetch_nodes(cursor);
    else
        cursor->page = NULL;
}

/* False: LMDB has to make this step. */
static inline bool step_in_leaf(struct pl_cursor *cursor, int by, struct pl_bytes *key,
                                struct pl_bytes *stored)
{
    uint32_t i = cursor->at + (uint32_t)by; /* there is none below 0, which is a large number here */
    const uint8_t *node;
    size_t end, key_len, len;

    if (cursor->page == NULL || i >= cursor->count)
        return false;
    node = node_at(cursor, i);
    end = (size_t)(node - cursor->page) + PL_PAGE_NODE_HEADER_BYTES;
    if (end > cursor->store->page_bytes)
        return false;
    key_len = pl_page_node_key_len(node);
    len = pl_page_node_value_len(node);
    if (pl_page_node_flags(node) != 0 || end + key_len + len > cursor->store->page_bytes)
        return false;
    *key = pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES, key_len);
    *stored = pl_bytes(key->data + key_len, len);
    cursor->at = i;
    cursor->ahead = true;
    return true;
}

/* ---- prefetching the next leaf ---- */

/* The leaf that `cursor->branch` points to. NULL: the branch has no more, or is not as expected. */
static const uint8_t *leaf_of_branch(const struct pl_cursor *cursor)
{
    const struct pl_store_tree *tree = &cursor->txn->tree;
    const struct pl_store_slot *branch = &cursor->branch;
    size_t at = branch->index < branch->count ? pl_page_slot(branch->page, branch->index) : tree->page_bytes;

    if (at + PL_PAGE_NODE_HEADER_BYTES > tree->page_bytes ||
        pl_page_node_child(branch->page + at) > tree->last_page)
        return NULL;
    return tree->map + pl_page_node_child(branch->page + at) * tree->page_bytes;
}

/*
 * Set `branch` by a search for the current key. 0: it was found. A damaged branch may lead to a page that nobody has
 * read yet.
 */
static int find_branch(void *arg)
{
    struct pl_cursor *cursor = arg;
    const struct pl_store_tree *tree = &cursor->txn->tree;
    const uint8_t *node = node_at(cursor, cursor->at);
    struct pl_bytes key = pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES, pl_page_node_key_len(node));

    if (!pl_txn_find_tree(cursor->txn) || tree->depth < 2)
        return PL_ENOTFOUND;
    for (uint32_t level = 1; level < tree->depth; level++) {
        uint64_t page = level == 1 ? tree->root : pl_page_node_child(cursor->branch.node);

        if (!pl_store_tree_search(tree, page, key, &cursor->branch) || cursor->branch.is_leaf)
            return PL_ENOTFOUND;
    }
    return 0;
}

/*
 * The cursor stands on the first node of a leaf. So its walk is probably a long one, and will come to the next leaf
 * too.
 */
static void find_next_leaf(struct pl_cursor *cursor)
{
    bool has_branch = cursor->next_leaf == cursor->page || pl_guard_run(find_branch, cursor) == 0;

    cursor->branch.index++;
    cursor->next_leaf = has_branch ? leaf_of_branch(cursor) : NULL;
    cursor->prefetched_bytes = 0;
}

/* A little with each step, because the processor waits when too many loads are under way. */
static inline void prefetch_next_leaf(struct pl_cursor *cursor)
{
    enum { STEP_BYTES = 512 };

    if (cursor->next_leaf == NULL || cursor->prefetched_bytes >= cursor->store->page_bytes)
        return;
    pl_prefetch(cursor->next_leaf + cursor->prefetched_bytes, STEP_BYTES);
    cursor->prefetched_bytes += STEP_BYTES;
}

/* ---- reading ahead ---- */

static void restart_read_ahead(struct pl_cursor *cursor)
{
    cursor->leaves.left = cursor->values.left = 0;
    cursor->leaves.count = READ_AHEAD_MIN;
    cursor->values.count = 1;
}

void pl_cursor_expect_long_walk(struct pl_cursor *cursor)
{
    cursor->leaves.count = READ_AHEAD_MAX;
}

static bool is_due(struct read_ahead *ahead)
{
    if (ahead->left == 0)
        return pl_cold_sampler_is_due(&ahead->sampler);
    ahead->left--;
    return false;
}

static void note_started(struct read_ahead *ahead, uint32_t count)
{
    pl_cold_sampler_note(&ahead->sampler, 1, count);
    if (count == 0)
        return;
    ahead->left = count - 1;
    if (ahead->count < READ_AHEAD_MAX)
        ahead->count *= 2;
}

/* The next step leaves the leaf. */
static void read_leaves_ahead(struct pl_cursor *cursor, int by)
{
    const uint8_t *node = node_at(cursor, cursor->at);
    struct pl_bytes key = pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES, pl_page_node_key_len(node));

    if (is_due(&cursor->leaves))
        note_started(&cursor->leaves, pl_txn_read_leaves_ahead(cursor->txn, key, by, cursor->leaves.count));
}

/* The next step comes to a long value, in node `index` of the leaf. */
static void read_values_ahead(struct pl_cursor *cursor, uint32_t index, int by)
{
    struct pl_store_slot slot = {
        .page = cursor->page, .index = index, .count = cursor->count, .is_leaf = true
    };

    if (is_due(&cursor->values))
        note_started(&cursor->values, pl_txn_read_values_ahead(cursor->txn, slot, by, cursor->values.count));
}

/* ---- cursors ---- */

int pl_cursor_open(struct pl_txn *txn, struct pl_cursor **out)
{
    struct pl_cursor *cursor = calloc(1, sizeof *cursor);
    int rc;

    if (cursor == NULL)
        return PL_ENOMEM;
    cursor->store = txn->store;
    cursor->txn = txn;
    /* A map begins on a page of the system's, so only pages that are no longer are found by their address. */
    cursor->reads_pages = txn->store->knows_layout && !txn->writable &&
                          txn->store->page_bytes <= (unsigned long)sysconf(_SC_PAGESIZE);
    rc = mdb_cursor_open(txn->mdb, txn->store->dbi, &cursor->mdb);
    if (rc != 0) {
        free(cursor);
        return pl_store_error_from_mdb(rc);
    }
    *out = cursor;
    return 0;
}

int pl_cursor_renew(struct pl_cursor *cursor, struct pl_txn *txn)
{
    cursor->txn = txn;
    cursor->walks_runs = false;
    cursor->page = cursor->next_leaf = NULL;
    cursor->ahead = false;
    return pl_store_error_from_mdb(mdb_cursor_renew(txn->mdb, cursor->mdb));
}

void pl_cursor_set_probe(struct pl_cursor *cursor, struct pl_page_probe *probe)
{
    cursor->path.probe = probe;
    cursor->page = cursor->next_leaf = NULL;
    cursor->ahead = cursor->walks_runs = false;
}

const struct pl_page_probe *pl_cursor_probe(const struct pl_cursor *cursor)
{
    return cursor->path.probe;
}

void pl_cursor_close(struct pl_cursor *cursor)
{
    if (cursor == NULL || atomic_load(&cursor->store->forked))
        return;
    pl_run_walk_free(cursor->runs);
    mdb_cursor_close(cursor->mdb);
    free(cursor);
}

/* ---- steps ---- */

static int give(struct pl_cursor *cursor, struct pl_bytes found, struct pl_bytes stored, struct pl_bytes *key,
                struct pl_bytes *value)
{
    int rc;

    if (pl_store_is_own_key(found))
        return PL_ENOTFOUND;
    rc = pl_store_note_read(cursor->store, pl_store_verify(found, stored, value));
    if (rc == 0 && key != NULL)
        *key = found;
    return rc;
}

static int arrive(struct pl_cursor *cursor, int rc, const MDB_val *k, const MDB_val *v, struct pl_bytes *key,
                  struct pl_bytes *value)
{
    cursor->page = NULL;
    cursor->ahead = false;
    if (rc != 0)
        return pl_store_error_from_mdb(rc);
    if (cursor->reads_pages)
        enter_leaf(cursor, k->mv_data);
    return give(cursor, pl_bytes(k->mv_data, k->mv_size), pl_bytes(v->mv_data, v->mv_size), key, value);
}

static int seek_up(struct pl_cursor *cursor, struct pl_bytes at_least, struct pl_bytes *key,
                   struct pl_bytes *value)
{
    MDB_val k = { .mv_size = at_least.len, .mv_data = (void *)(uintptr_t)at_least.data };
    MDB_val v;

    restart_read_ahead(cursor);
    /* LMDB has no empty key, and nothing sorts before the first. */
    return arrive(cursor, mdb_cursor_get(cursor->mdb, &k, &v, at_least.len == 0 ? MDB_FIRST : MDB_SET_RANGE),
                  &k, &v, key, value);
}

static int seek_down(struct pl_cursor *cursor, struct pl_bytes below, struct pl_bytes *key,
                     struct pl_bytes *value)
{
    MDB_val k = { .mv_size = below.len, .mv_data = (void *)(uintptr_t)below.data };
    MDB_val v;
    int rc;

    if (below.len == 0)
        return PL_ENOTFOUND;
    restart_read_ahead(cursor);
    rc = mdb_cursor_get(cursor->mdb, &k, &v, MDB_SET_RANGE);
    if (rc == 0 || rc == MDB_NOTFOUND)
        rc = mdb_cursor_get(cursor->mdb, &k, &v, rc == 0 ? MDB_PREV : MDB_LAST);
    while (rc == 0 && pl_store_is_own_key(pl_bytes(k.mv_data, k.mv_size)))
        rc = mdb_cursor_get(cursor->mdb, &k, &v, MDB_PREV);
    return arrive(cursor, rc, &k, &v, key, value);
}

/* A seek or step that may come to another page. */
struct move {
    struct pl_cursor *cursor;
    int by;
    struct pl_bytes *key, *value, at;
};

/* LMDB begins a seek at the page where its cursor stands, so that must not remain a damaged one. */
static int run_move(int (*body)(void *arg), struct move *move)
{
    struct pl_cursor *cursor = move->cursor;
    int rc = pl_guard_run_lmdb(body, move);

    if (rc == PL_ECORRUPT) {
        cursor->page = NULL;
        cursor->ahead = false;
        (void)mdb_cursor_renew(cursor->txn->mdb, cursor->mdb);
    }
    return pl_store_note_read(cursor->store, rc);
}

static int seek_in_tree(void *arg)
{
    const struct move *m = arg;
    struct pl_bytes unused;

    /* Only a store that is known to be damaged pays for a second search. */
    if (pl_store_is_corrupt(m->cursor->store) && m->at.len > 0 &&
        pl_txn_prefetched(m->cursor->txn, m->at, &unused) == PL_PREFETCHED_DESTROYED)
        return PL_ECORRUPT;
    return (m->by > 0 ? seek_up : seek_down)(m->cursor, m->at, m->key, m->value);
}

int pl_cursor_seek_tree(struct pl_cursor *cursor, struct pl_bytes at, int by, struct pl_bytes *key,
                        struct pl_bytes *value)
{
    if (cursor->path.probe != NULL)
        return pl_page_probe_move(cursor->txn, &cursor->path, &at, by, key, value);
    return run_move(seek_in_tree, &(struct move){ cursor, by, key, value, at });
}

/* LMDB's cursor comes to the node that the last step gave. It is in the same leaf, so that takes no search in the tree. */
static int catch_up(struct pl_cursor *cursor)
{
    const uint8_t *node;
    MDB_val k, v;

    if (!cursor->ahead)
        return 0;
    node = node_at(cursor, cursor->at);
    k = (MDB_val){ pl_page_node_key_len(node), (void *)(uintptr_t)(node + PL_PAGE_NODE_HEADER_BYTES) };
    cursor->ahead = false;
    return mdb_cursor_get(cursor->mdb, &k, &v, MDB_SET);
}

static int step_by_lmdb(void *arg)
{
    const struct move *move = arg;
    struct pl_cursor *cursor = move->cursor;
    MDB_val k, v;
    int by = move->by, rc;

    if (cursor->page != NULL && cursor->at + (uint32_t)by < cursor->count)
        read_values_ahead(cursor, cursor->at + (uint32_t)by, by);
    else if (cursor->page != NULL)
        read_leaves_ahead(cursor, by);
    rc = catch_up(cursor);
    if (rc == 0)
        rc = mdb_cursor_get(cursor->mdb, &k, &v, by > 0 ? MDB_NEXT : MDB_PREV);
    return arrive(cursor, rc, &k, &v, move->key, move->value);
}

int pl_cursor_step_tree(struct pl_cursor *cursor, int by, struct pl_bytes *key, struct pl_bytes *value)
{
    struct pl_bytes found, stored;

    if (step_in_leaf(cursor, by, &found, &stored))
        return give(cursor, found, stored, key, value);
    if (cursor->path.probe != NULL)
        return pl_page_probe_move(cursor->txn, &cursor->path, NULL, by, key, value);
    return run_move(step_by_lmdb, &(struct move){ cursor, by, key, value });
}

/* ---- the tree alone, or with the runs ---- */

static int seek(struct pl_cursor *cursor, struct pl_bytes at, size_t prefix_len, int by, struct pl_bytes *key,
                struct pl_bytes *value)
{
    const struct pl_run_list *list = cursor->txn->runs;

    cursor->walks_runs = false;
    if (list == NULL || (prefix_len > PL_STORE_KIND_AT && !pl_run_list_takes(list, at)))
        return pl_cursor_seek_tree(cursor, at, by, key, value);
    if (cursor->runs == NULL)
        cursor->runs = pl_run_walk_new(cursor);
    if (cursor->runs == NULL)
        return PL_ENOMEM;
    cursor->walks_runs = true;
    return pl_run_walk_seek(cursor->runs, cursor->txn, at, prefix_len, by, key, value);
}

int pl_cursor_seek(struct pl_cursor *cursor, struct pl_bytes at_least, struct pl_bytes *key,
                   struct pl_bytes *value)
{
    return seek(cursor, at_least, 0, 1, key, value);
}

int pl_cursor_seek_before(struct pl_cursor *cursor, struct pl_bytes below, struct pl_bytes *key,
                          struct pl_bytes *value)
{
    return seek(cursor, below, 0, -1, key, value);
}

int pl_cursor_seek_in(struct pl_cursor *cursor, struct pl_bytes at_least, size_t prefix_len,
                      struct pl_bytes *key, struct pl_bytes *value)
{
    return seek(cursor, at_least, prefix_len, 1, key, value);
}

int pl_cursor_seek_before_in(struct pl_cursor *cursor, struct pl_bytes below, size_t prefix_len,
                             struct pl_bytes *key, struct pl_bytes *value)
{
    return seek(cursor, below, prefix_len, -1, key, value);
}

int pl_cursor_next(struct pl_cursor *cursor, struct pl_bytes *key, struct pl_bytes *value)
{
    return cursor->walks_runs ? pl_run_walk_step(cursor->runs, 1, key, value)
                              : pl_cursor_step_tree(cursor, 1, key, value);
}

size_t pl_cursor_next_many(struct pl_cursor *cursor, struct pl_bytes prefix, struct pl_bytes below,
                           struct pl_store_record *out, size_t count_max)
{
    struct pl_bytes stored;
    size_t count = 0;

    if (cursor->walks_runs || cursor->page == NULL)
        return 0;
    if (cursor->at == 0)
        find_next_leaf(cursor);
    for (; count < count_max && step_in_leaf(cursor, 1, &out[count].key, &stored); count++) {
        struct pl_bytes key = out[count].key;

        if (!pl_bytes_has_prefix(key, prefix) || (below.len > 0 && pl_bytes_compare(key, below) >= 0) ||
            pl_store_verify(key, stored, &out[count].value) != 0) {
            cursor->at--;
            break;
        }
        prefetch_next_leaf(cursor);
    }
    return count;
}

int pl_cursor_prev(struct pl_cursor *cursor, struct pl_bytes *key, struct pl_bytes *value)
{
    return cursor->walks_runs ? pl_run_walk_step(cursor->runs, -1, key, value)
                              : pl_cursor_step_tree(cursor, -1, key, value);
}
