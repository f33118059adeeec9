/* SPDX-License-Identifier: MIT */
#include "storage/store/footprint.h"

#include "storage/store/page.h"
#include "storage/store/page_cache.h"
#include "storage/store/run_list.h"
#include "storage/store/store_internal.h"

#include <fcntl.h>
#include <unistd.h>

enum {
    LEAVES_PER_BRANCH = 64,   /* roughly */
    DEPTH_MAX = 32,           /* LMDB's limit */
    JOURNAL_RECORD_BYTES = 8, /* what the journal needs beside a key and its value, roughly */
};

struct walk {
    struct pl_txn *txn;
    struct pl_bytes from, to;
    uint64_t sample_size;
    double leaf_bytes; /* a page, and its share of the branches */
    double stride;     /* so many leaves are represented by one that is read */
    struct pl_footprint sum;
};

/* A key beyond the range is a candidate for `next_span`. Only a damaged page can offer one that is not beyond it. */
static void note_next(struct walk *walk, struct pl_bytes key)
{
    char padded[PL_SPAN_BYTES + 1] = { 0 };
    uint64_t span;

    if (key.len == 0 || pl_bytes_compare(key, walk->to) < 0)
        return;
    memcpy(padded, key.data, key.len < PL_SPAN_BYTES ? key.len : PL_SPAN_BYTES);
    span = pl_span_of(pl_bytes(padded, sizeof padded));
    if (span < walk->sum.next_span)
        walk->sum.next_span = span;
}

/* ---- the tree ---- */

/* A page whose keys may reach beyond the range's beginning, or beyond its end. */
struct visit {
    uint64_t page;
    uint32_t level; /* 1: a leaf */
    bool has_from, has_to;
    double weight; /* the pages that it represents */
};

static uint32_t node_count(const uint8_t *page)
{
    return (pl_page_lower(page) - PL_PAGE_HEADER_BYTES) / 2u;
}

static bool is_as_expected(const struct pl_store_tree *tree, const uint8_t *page, uint16_t flag)
{
    return (pl_page_flags(page) & flag) != 0 && pl_page_lower(page) >= PL_PAGE_HEADER_BYTES + 2 &&
           pl_page_lower(page) <= tree->page_bytes;
}

/* NULL: its header or its key does not fit into the page. */
static const uint8_t *node_of(const struct pl_store_tree *tree, const uint8_t *page, uint32_t index)
{
    size_t at = pl_page_slot(page, index), key_at = at + PL_PAGE_NODE_HEADER_BYTES;

    return key_at > tree->page_bytes || key_at + pl_page_node_key_len(page + at) > tree->page_bytes
               ? NULL
               : page + at;
}

static struct pl_bytes key_of(const uint8_t *node)
{
    return pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES, pl_page_node_key_len(node));
}

/* The pages of a long value. */
static uint64_t overflow_bytes(const struct pl_store_tree *tree, const uint8_t *node)
{
    uint64_t len = PL_PAGE_HEADER_BYTES + (uint64_t)pl_page_node_value_len(node);

    if ((pl_page_node_flags(node) & PL_PAGE_NODE_BIG) == 0)
        return 0;
    return (len + tree->page_bytes - 1) / tree->page_bytes * tree->page_bytes;
}

/* A leaf is divided among its records by their sizes. */
static int add_leaf(struct walk *walk, const uint8_t *page, struct visit visit)
{
    const struct pl_store_tree *tree = &walk->txn->tree;
    uint64_t all_bytes = 0, own_bytes = 0, long_bytes = 0;
    bool is_past = false;

    for (uint32_t i = 0, count = node_count(page); i < count; i++) {
        const uint8_t *node = node_of(tree, page, i);

        if (node == NULL)
            return PL_ECORRUPT;
        all_bytes += pl_page_node_bytes(node, true);
        if (is_past || (visit.has_from && pl_bytes_compare(key_of(node), walk->from) < 0))
            continue;
        is_past = visit.has_to && pl_bytes_compare(key_of(node), walk->to) >= 0;
        if (is_past) {
            note_next(walk, key_of(node));
        } else {
            own_bytes += pl_page_node_bytes(node, true);
            long_bytes += overflow_bytes(tree, node);
        }
    }
    if (own_bytes > 0)
        walk->sum.stored_bytes +=
            visit.weight * (walk->leaf_bytes * (double)own_bytes / (double)all_bytes + (double)long_bytes);
    walk->sum.overflow_bytes += visit.weight * (double)long_bytes;
    walk->sum.overflow_variance +=
        visit.weight * (visit.weight - 1) * (double)long_bytes * (double)long_bytes;
    return 0;
}

static int add_page(struct walk *walk, struct visit visit);

static int add_child(struct walk *walk, const uint8_t *page, uint32_t index, struct visit child)
{
    const uint8_t *node = node_of(&walk->txn->tree, page, index);

    if (node == NULL)
        return PL_ECORRUPT;
    child.page = pl_page_node_child(node);
    return add_page(walk, child);
}

/* These children lie within the range. Evenly spaced ones represent all. */
static int add_sample(struct walk *walk, const uint8_t *page, uint32_t first, uint32_t count,
                      struct visit parent)
{
    double step = walk->stride / parent.weight / (parent.level == 2 ? 1 : LEAVES_PER_BRANCH);
    uint32_t taken = step <= 1 ? count : (uint32_t)((count - 1) / step) + 1;
    struct visit child = { .level = parent.level - 1, .weight = parent.weight * count / taken };
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && i < taken; i++)
        rc = add_child(walk, page, first + (2 * i + 1) * count / (2 * taken), child);
    return rc;
}

static int add_branch(struct walk *walk, const uint8_t *page, struct visit visit)
{
    const struct pl_store_tree *tree = &walk->txn->tree;
    struct pl_store_slot low = { .index = 0 }, high = { .index = node_count(page) - 1 };
    struct visit edge = { .level = visit.level - 1, .weight = visit.weight };
    const uint8_t *after;
    uint32_t first, end;
    int rc = 0;

    if ((visit.has_from && !pl_store_tree_search(tree, visit.page, walk->from, &low)) ||
        (visit.has_to && !pl_store_tree_search(tree, visit.page, walk->to, &high)) || low.index > high.index)
        return PL_ECORRUPT;
    after = high.index + 1 < node_count(page) ? node_of(tree, page, high.index + 1) : NULL;
    if (after != NULL)
        note_next(walk, key_of(after));
    first = low.index + visit.has_from;
    end = high.index + !visit.has_to;
    edge.has_from = visit.has_from;
    if (visit.has_from && first <= end) {
        rc = add_child(walk, page, low.index, edge);
        edge.has_from = false;
    }
    if (rc == 0 && first < end)
        rc = add_sample(walk, page, first, end - first, visit);
    edge.has_to = true;
    return rc != 0 || !visit.has_to ? rc : add_child(walk, page, high.index, edge);
}

/* Samples must not push the clients' pages out of memory, so this leaves the page cache as it finds it. */
static bool copy_page(const struct walk *walk, uint64_t page, uint8_t *copy)
{
    const struct pl_store_tree *tree = &walk->txn->tree;
    off_t offset = (off_t)(page * tree->page_bytes);
    bool is_cold = pl_page_cache_lacks(pl_bytes(tree->map + offset, tree->page_bytes));
    mdb_filehandle_t fd;
    bool is_read;

    if (mdb_env_get_fd(walk->txn->store->env, &fd) != 0)
        return false;
    if (is_cold) /* pread() alone would read ahead */
        (void)posix_fadvise(fd, offset, tree->page_bytes, POSIX_FADV_WILLNEED);
    is_read = pread(fd, copy, tree->page_bytes, offset) == (ssize_t)tree->page_bytes;
    if (is_cold)
        (void)posix_fadvise(fd, offset, tree->page_bytes, POSIX_FADV_DONTNEED);
    return is_read;
}

/* It is not inlined because of its buffer. */
__attribute__((noinline)) static int add_sampled_leaf(struct walk *walk, struct visit visit)
{
    uint8_t copy[PL_PAGE_BYTES_MAX];

    return copy_page(walk, visit.page, copy) && is_as_expected(&walk->txn->tree, copy, PL_PAGE_LEAF)
               ? add_leaf(walk, copy, visit)
               : PL_ECORRUPT;
}

static int add_page(struct walk *walk, struct visit visit)
{
    const struct pl_store_tree *tree = &walk->txn->tree;
    const uint8_t *page;

    if (visit.page > tree->last_page)
        return PL_ECORRUPT;
    if (visit.level == 1 && !visit.has_from && !visit.has_to)
        return add_sampled_leaf(walk, visit);
    page = tree->map + visit.page * tree->page_bytes;
    if (!is_as_expected(tree, page, visit.level == 1 ? PL_PAGE_LEAF : PL_PAGE_BRANCH))
        return PL_ECORRUPT;
    return visit.level == 1 ? add_leaf(walk, page, visit) : add_branch(walk, page, visit);
}

static int add_tree(struct walk *walk)
{
    const struct pl_store_tree *tree = &walk->txn->tree;
    MDB_stat pages;

    if (!pl_txn_find_tree(walk->txn))
        return PL_EOVERLOAD;
    if (mdb_stat(walk->txn->mdb, walk->txn->store->dbi, &pages) != 0 || pages.ms_leaf_pages == 0 ||
        tree->depth == 0 || tree->depth > DEPTH_MAX)
        return PL_ECORRUPT;
    walk->stride = (double)pages.ms_leaf_pages / (double)walk->sample_size;
    walk->leaf_bytes = tree->page_bytes * (1 + (double)pages.ms_branch_pages / (double)pages.ms_leaf_pages);
    return add_page(walk, (struct visit){ tree->root, tree->depth, true, true, 1 });
}

/* ---- the runs: a block belongs to the range of its first key, as far as the index has that ---- */

static struct pl_bytes hint_of(const struct pl_piece *piece, uint32_t block, char room[PL_PIECE_HINT_BYTES])
{
    pl_put_be64(room, pl_get_le64(pl_piece_entry(piece, block)));
    pl_put_be64(room + 8, pl_get_le64(pl_piece_entry(piece, block) + 8));
    return pl_bytes(room, PL_PIECE_HINT_BYTES);
}

static uint32_t first_block_from(const struct pl_piece *piece, struct pl_bytes key)
{
    uint32_t block = pl_piece_find_block(piece, key);
    char room[PL_PIECE_HINT_BYTES];

    return block + (pl_bytes_compare(hint_of(piece, block, room), key) < 0);
}

static void add_run(struct walk *walk, const struct pl_run *run)
{
    for (uint32_t i = pl_run_find_piece(run, walk->from); i < run->piece_count; i++) {
        const struct pl_piece *piece = run->pieces[i];
        uint32_t first = first_block_from(piece, walk->from), end = first_block_from(piece, walk->to);
        char room[PL_PIECE_HINT_BYTES];

        if (first < end)
            walk->sum.stored_bytes += (double)pl_piece_blocks(piece, first, end).len *
                                      (double)piece->facts.file_bytes / piece->facts.data_bytes;
        if (end < piece->facts.block_count) {
            note_next(walk, hint_of(piece, end, room));
            return;
        }
    }
}

/* ---- all together ---- */

static int add_stored(void *arg)
{
    struct walk *walk = arg;
    const struct pl_run_list *list = walk->txn->runs;

    for (uint32_t i = 0; list != NULL && i < list->count; i++)
        add_run(walk, &list->runs[i]);
    return add_tree(walk);
}

static void add_memtable(struct walk *walk, const struct pl_memtable *table)
{
    const struct pl_memtable_node *node = pl_memtable_seek(table, walk->from);

    for (; node != NULL && pl_bytes_compare(pl_memtable_key(node), walk->to) < 0;
         node = pl_memtable_next(node)) {
        struct pl_memtable_entry entry;

        pl_memtable_read(node, &entry);
        if (!entry.tombstone)
            walk->sum.recent_bytes += (double)(JOURNAL_RECORD_BYTES + entry.key.len + entry.value.len);
    }
    if (node != NULL)
        note_next(walk, pl_memtable_key(node));
}

int pl_txn_footprint(struct pl_txn *txn, struct pl_memtable *const *tables, size_t table_count,
                     struct pl_footprint_range range, struct pl_footprint *out)
{
    struct walk walk = { .txn = txn,
                         .from = range.from,
                         .to = range.to,
                         .sample_size = range.sample_size,
                         .sum.next_span = PL_SPAN_NONE };
    int rc = pl_guard_run(add_stored, &walk);

    if (rc != 0)
        return rc;
    for (size_t i = 0; i < table_count; i++)
        if (tables[i] != NULL)
            add_memtable(&walk, tables[i]);
    *out = walk.sum;
    return 0;
}

struct pl_footprint_totals pl_txn_footprint_totals(struct pl_txn *txn)
{
    MDB_stat pages = { 0 };

    (void)mdb_stat(txn->mdb, txn->store->dbi, &pages);
    return (struct pl_footprint_totals){
        .used_bytes =
            (pages.ms_branch_pages + pages.ms_leaf_pages + pages.ms_overflow_pages) * pages.ms_psize +
            (txn->runs == NULL ? 0 : pl_run_list_bytes(txn->runs)),
        .overflow_bytes = pages.ms_overflow_pages * pages.ms_psize,
        .leaf_count = pages.ms_leaf_pages,
    };
}
