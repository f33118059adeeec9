/* SPDX-License-Identifier: MIT */
#include "storage/store/write_check.h"

#include "storage/store/leaf_put.h"
#include "storage/store/page.h"
#include "storage/store/store_internal.h"

enum { SLOT_BYTES = 2, PAGE_NUMBER_BYTES = 8 };

/* ---- pages ---- */

static uint32_t count_of(const uint8_t *page)
{
    return (uint32_t)(pl_page_lower(page) - PL_PAGE_HEADER_BYTES) / SLOT_BYTES;
}

static const uint8_t *node_of(const uint8_t *page, uint32_t i)
{
    return page + pl_page_slot(page, i);
}

static struct pl_bytes key_of(const uint8_t *page, uint32_t i)
{
    return pl_bytes(node_of(page, i) + PL_PAGE_NODE_HEADER_BYTES, pl_page_node_key_len(node_of(page, i)));
}

static uint32_t used_bytes_of(const struct pl_store_tree *tree, const uint8_t *page)
{
    return tree->page_bytes - pl_page_upper(page) + SLOT_BYTES * count_of(page);
}

static int64_t even(size_t bytes)
{
    return (int64_t)(bytes + bytes % 2);
}

bool pl_write_check_page(const struct pl_store_tree *tree, const uint8_t *page, uint16_t flags)
{
    uint32_t lower = pl_page_lower(page), upper = pl_page_upper(page), page_bytes = tree->page_bytes;
    bool is_leaf = flags == PL_PAGE_LEAF;
    int64_t total = 0;

    if (pl_page_number(page) != (uint64_t)(page - tree->map) / page_bytes || pl_page_flags(page) != flags ||
        lower < PL_PAGE_HEADER_BYTES + SLOT_BYTES || lower % 2 != 0 || lower > upper || upper > page_bytes)
        return false;
    for (uint32_t i = 0, count = count_of(page); i < count; i++) {
        uint32_t at = pl_page_slot(page, i);

        if (at < upper || at + PL_PAGE_NODE_HEADER_BYTES > page_bytes ||
            (is_leaf && pl_page_node_flags(page + at) > PL_PAGE_NODE_BIG) ||
            pl_page_node_bytes(page + at, is_leaf) > page_bytes - at)
            return false;
        total += even(pl_page_node_bytes(page + at, is_leaf));
    }
    return total == page_bytes - upper;
}

/* LMDB frees as many pages as the header of a long value says. */
static bool can_free_value(const struct pl_store_tree *tree, const uint8_t *node)
{
    const uint8_t *page;
    uint64_t number;

    if (pl_page_node_flags(node) != PL_PAGE_NODE_BIG)
        return true;
    number = pl_get_le64(node + PL_PAGE_NODE_HEADER_BYTES + pl_page_node_key_len(node));
    if (number > tree->last_page)
        return false;
    page = tree->map + number * tree->page_bytes;
    return pl_page_number(page) == number && pl_page_flags(page) == PL_PAGE_OVERFLOW &&
           pl_page_run(page) > 0 && pl_page_run(page) <= tree->last_page + 1 - number;
}

/* The number of the page's nodes that are not above `key`. Those before `low` count without a look. */
static uint32_t count_up_to(const uint8_t *page, uint32_t low, struct pl_bytes key)
{
    uint32_t high = count_of(page);

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (pl_bytes_compare(key_of(page, middle), key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- paths ---- */

/* Go to the page that the level above names. */
static bool enter(const struct pl_store_tree *tree, struct pl_tree_path *path, uint32_t level)
{
    uint64_t number =
        level == 0 ? tree->root : pl_page_node_child(node_of(path->pages[level - 1], path->slots[level - 1]));
    const uint8_t *page;

    if (number > tree->last_page)
        return false;
    page = tree->map + number * tree->page_bytes;
    if (page != path->pages[level] &&
        !pl_write_check_page(tree, page, level + 1 == tree->depth ? PL_PAGE_LEAF : PL_PAGE_BRANCH))
        return false;
    path->pages[level] = page;
    return true;
}

static void set_limits(const struct pl_store_tree *tree, struct pl_tree_path *path)
{
    path->low = path->high = pl_str("");
    for (uint32_t level = 0; level + 1 < tree->depth; level++) {
        if (path->slots[level] > 0)
            path->low = key_of(path->pages[level], path->slots[level]);
        if (path->slots[level] + 1 < count_of(path->pages[level]))
            path->high = key_of(path->pages[level], path->slots[level] + 1);
    }
}

static bool find_leaf(const struct pl_store_tree *tree, struct pl_write_check *check, struct pl_bytes key)
{
    struct pl_tree_path *path = &check->path;

    if (check->leaf != NULL && (path->high.len == 0 || pl_bytes_compare(key, path->high) < 0) &&
        pl_bytes_compare(path->low, key) <= 0)
        return true;
    check->leaf = NULL;
    for (uint32_t level = 0; level < tree->depth; level++) {
        if (!enter(tree, path, level))
            return false;
        if (level + 1 < tree->depth)
            path->slots[level] = count_up_to(path->pages[level], 1, key) - 1;
    }
    set_limits(tree, path);
    check->leaf = path->pages[tree->depth - 1];
    return true;
}

/* Move `by` 1 or -1, until the leaves that were entered have `bytes` of records, or the tree ends. */
static bool pass_leaves(const struct pl_store_tree *tree, struct pl_tree_path *path, int by, int64_t bytes)
{
    while (bytes > 0) {
        uint32_t level = tree->depth - 1;

        /* There is no slot below 0, which is a large number here. */
        while (level > 0 && path->slots[level - 1] + (uint32_t)by >= count_of(path->pages[level - 1]))
            level--;
        if (level == 0)
            break;
        for (path->slots[level - 1] += (uint32_t)by; level < tree->depth; level++) {
            if (!enter(tree, path, level))
                return false;
            path->slots[level] = by > 0 ? 0 : count_of(path->pages[level]) - 1;
        }
        bytes -= used_bytes_of(tree, path->pages[tree->depth - 1]);
    }
    set_limits(tree, path);
    return true;
}

/* ---- writes ---- */

struct write {
    const struct pl_store_tree *tree;
    struct pl_write_check *check;
    struct pl_bytes key;
    int64_t node_bytes; /* with its slot; 0: a delete */
};

/* Returns true if no write can have changed the path's leaf before. */
static bool mark_changed(struct pl_write_check *check, const struct pl_tree_path *path)
{
    bool was_unchanged = !check->has_written || pl_bytes_compare(path->low, check->changed_low) > 0;

    if (was_unchanged)
        check->changed_low = path->low;
    check->has_written = true;
    return was_unchanged;
}

/*
 * A leaf merges with one neighbour after the other until it is a quarter full, and the last of them adds half a page at most. So no
 * merge gets beyond these leaves, unless their own records are deleted, which checks further ones.
 */
static int check_neighbours(void *arg)
{
    const struct write *write = arg;

    for (int by = 1; by >= -1; by -= 2) {
        struct pl_tree_path path = write->check->path;

        if (!pass_leaves(write->tree, &path, by, (int64_t)write->tree->page_bytes / 4 * 3))
            return PL_ECORRUPT;
        (void)mark_changed(write->check, &path);
        if (pl_bytes_compare(path.low, write->check->merged_low) > 0)
            write->check->merged_low = path.low;
    }
    return 0;
}

static void count_leaf(const struct pl_store_tree *tree, struct pl_write_check *check)
{
    const uint8_t *parent = tree->depth < 2 ? NULL : check->path.pages[tree->depth - 2];
    uint32_t slot = parent == NULL ? 0 : check->path.slots[tree->depth - 2];

    check->totals.leaves++;
    check->totals.leaf_bytes += used_bytes_of(tree, check->leaf);
    if (check->written_parent != NULL)
        check->totals.skipped_leaves +=
            (int64_t)slot - check->written_slot - 1 +
            (parent == check->written_parent ? 0 : count_of(check->written_parent));
    check->written_parent = parent;
    check->written_slot = slot;
}

/* The write replaces a node of `old_bytes`. */
static void estimate_fill(const struct write *write, int64_t old_bytes)
{
    struct pl_write_check *check = write->check;

    check->totals.leaf_bytes += write->node_bytes - old_bytes;
    if (check->written_leaf != check->leaf) {
        count_leaf(write->tree, check);
        check->written_leaf = check->leaf;
        check->neighbours = PL_NEIGHBOURS_UNKNOWN;
        check->used_bytes = mark_changed(check, &check->path) ? used_bytes_of(write->tree, check->leaf) : 0;
    } else if (pl_bytes_compare(write->key, pl_bytes(check->written_key, check->written_key_len)) <= 0) {
        check->used_bytes = 0; /* the node may be one of this transaction */
    }
    memcpy(check->written_key, write->key.data, write->key.len);
    check->written_key_len = write->key.len;
    if (check->used_bytes > 0)
        check->used_bytes += write->node_bytes - old_bytes;
    if (check->used_bytes > check->used_bytes_max)
        check->used_bytes = 0; /* it is split */
}

static int check_write(void *arg)
{
    const struct write *write = arg;
    struct pl_write_check *check = write->check;
    bool is_put = write->node_bytes > 0;
    int64_t old_bytes = 0;
    uint32_t count;

    if (!find_leaf(write->tree, check, write->key))
        return PL_ECORRUPT;
    count = count_up_to(check->leaf, 0, write->key);
    if (count > 0 && pl_bytes_equal(key_of(check->leaf, count - 1), write->key)) {
        if (!can_free_value(write->tree, node_of(check->leaf, count - 1)))
            return PL_ECORRUPT;
        old_bytes = even(pl_page_node_bytes(node_of(check->leaf, count - 1), true)) + SLOT_BYTES;
        if (pl_page_node_flags(node_of(check->leaf, count - 1)) == PL_PAGE_NODE_BIG)
            check->totals.value_bytes += pl_page_node_value_len(node_of(check->leaf, count - 1));
    }
    estimate_fill(write, old_bytes);
    if (check->used_bytes >= write->tree->page_bytes / 4 || (is_put && write->node_bytes >= old_bytes))
        return 0;
    check->used_bytes = 0; /* it may get records of its neighbours */
    if (check->neighbours == PL_NEIGHBOURS_UNKNOWN)
        check->neighbours =
            pl_guard_run(check_neighbours, arg) == 0 ? PL_NEIGHBOURS_SOUND : PL_NEIGHBOURS_DAMAGED;
    if (check->neighbours == PL_NEIGHBOURS_SOUND && !check->has_shrunk_near_damage)
        return 0;
    if (!is_put)
        return PL_ECORRUPT;
    if (!check->has_shrunk_near_damage)
        check->shrunk_span = pl_span_of(write->key);
    check->has_shrunk_near_damage = true;
    return 0;
}

static int check_step(void *arg)
{
    const struct write *write = arg;
    struct pl_write_check *check = write->check;
    struct pl_tree_path path;

    if (!find_leaf(write->tree, check, write->key))
        return PL_ECORRUPT;
    if (pl_bytes_compare(write->key, key_of(check->leaf, count_of(check->leaf) - 1)) < 0)
        return 0;
    if (check->path.high.len > 0 && pl_bytes_compare(check->path.high, check->merged_low) > 0)
        return PL_ENOTFOUND;
    path = check->path;
    return pass_leaves(write->tree, &path, 1, 1) ? 0 : PL_ECORRUPT;
}

struct range {
    struct write write; /* of the first key */
    struct pl_bytes last;
    int64_t leaves_max;
    int64_t value_bytes_left;
};

static int64_t value_bytes_of(const uint8_t *leaf)
{
    int64_t bytes = 0;

    for (uint32_t i = 0; i < count_of(leaf); i++)
        if (pl_page_node_flags(node_of(leaf, i)) == PL_PAGE_NODE_BIG)
            bytes += pl_page_node_value_len(node_of(leaf, i));
    return bytes;
}

static bool can_free_values(const struct pl_store_tree *tree, const uint8_t *leaf)
{
    for (uint32_t i = 0; i < count_of(leaf); i++)
        if (!can_free_value(tree, node_of(leaf, i)))
            return false;
    return true;
}

/* Earlier writes may have emptied the neighbours, but then they have checked those beyond. */
static int check_range(void *arg)
{
    struct range *range = arg;
    const struct pl_store_tree *tree = range->write.tree;
    struct pl_write_check *check = range->write.check;

    if (!find_leaf(tree, check, range->write.key) || check_neighbours(&range->write) != 0)
        return PL_ECORRUPT;
    check->leaf = NULL;
    check->used_bytes = 0;
    for (int64_t i = 0; i < range->leaves_max; i++) {
        range->value_bytes_left -= value_bytes_of(check->path.pages[tree->depth - 1]);
        if (range->value_bytes_left < 0)
            return PL_ELIMIT; /* before a page of each value is read */
        if (!can_free_values(tree, check->path.pages[tree->depth - 1]))
            return PL_ECORRUPT;
        if (check->path.high.len == 0 || pl_bytes_compare(range->last, check->path.high) < 0)
            return check_neighbours(&range->write);
        if (!pass_leaves(tree, &check->path, 1, 1))
            return PL_ECORRUPT;
    }
    return PL_ELIMIT;
}

static int run(int (*body)(void *arg), struct pl_txn *txn, struct pl_bytes key, int64_t node_bytes)
{
    struct write write = { &txn->tree, &txn->store->write_check, key, node_bytes };

    if (key.len > PL_STORE_KEY_MAX)
        return pl_store_note_read(txn->store, PL_ECORRUPT); /* only a damaged page has such a key */
    return write.check->is_on ? pl_store_note_read(txn->store, pl_guard_run(body, &write)) : 0;
}

static int find_tree(void *txn)
{
    return pl_txn_find_tree(txn) ? 0 : PL_ENOTFOUND;
}

void pl_write_check_begin(struct pl_txn *txn)
{
    bool is_on =
        pl_guard_run(find_tree, txn) == 0 && txn->tree.depth > 0 && txn->tree.depth <= PL_TREE_DEPTH_MAX;

    txn->store->write_check =
        (struct pl_write_check){ .is_on = is_on,
                                 .used_bytes_max = txn->store->page_bytes - PL_PAGE_HEADER_BYTES -
                                                   pl_leaf_put_margin_bytes(txn->store) };
}

/* A value gets pages of its own unless two such nodes fit into a leaf. */
int64_t pl_write_check_node_bytes(const struct pl_store *store, size_t key_len, size_t stored_len)
{
    size_t head_bytes = SLOT_BYTES + PL_PAGE_NODE_HEADER_BYTES + key_len;
    bool is_long = head_bytes + stored_len > (store->page_bytes - PL_PAGE_HEADER_BYTES) / 2;

    return even(head_bytes + (is_long ? PAGE_NUMBER_BYTES : stored_len));
}

int pl_write_check_put(struct pl_txn *txn, struct pl_bytes key, size_t stored_len)
{
    return run(check_write, txn, key, pl_write_check_node_bytes(txn->store, key.len, stored_len));
}

bool pl_write_check_range(struct pl_txn *txn, struct pl_bytes first, struct pl_bytes last, int64_t leaves_max,
                          int64_t value_bytes_max)
{
    struct pl_write_check *check = &txn->store->write_check;
    struct range range = { { &txn->tree, check, first, 0 }, last, leaves_max, value_bytes_max };

    return check->is_on && !check->has_shrunk_near_damage && pl_guard_run(check_range, &range) == 0;
}

int pl_write_check_delete(struct pl_txn *txn, struct pl_bytes key)
{
    return run(check_write, txn, key, 0);
}

int pl_write_check_step(struct pl_txn *txn, struct pl_bytes key)
{
    return run(check_step, txn, key, 0);
}
