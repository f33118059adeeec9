/* SPDX-License-Identifier: MIT */
#include "storage/store/page_loader.h"

#include "storage/store/page.h"
#include "storage/store/page_cache.h"
#include "storage/store/store_internal.h"

#include <sys/resource.h>

enum level { VALUES, LEAVES, BRANCHES }; /* the branches above those are few, and stay cached */

enum {
    LEAD_PAGES = 64, /* of each lane, before the one below it */
    PACED_LEAD_PAGES = 8,
    FIRST_CHECK_KEYS = 4,
    CHECK_KEYS = 32,
    ON_KEYS = 1024, /* after a read. Requesting so many cached pages takes about as long as a few faults */
    STEPS_BEFORE_SEEK = 8,
    RUN_BYTES_MAX = 128 << 10, /* the kernel may cut a longer request */
};

_Static_assert(PL_PAGE_LOADER_LEVELS *LEAD_PAGES <= PL_PAGE_LOADER_PAGES_MAX,
               "a lane's ring holds its pages");

/* ---- pages ---- */

/* Consecutive pages, which one call requests. A flush often writes neighbouring leaves into such pages. */
struct run {
    uint64_t first, count;
};

/* This does not ask which pages are cached, because that costs as much as requesting them. */
static void request(const struct pl_store_tree *tree, struct run run)
{
    if (run.count > 0)
        pl_page_cache_request(
            pl_bytes(tree->map + run.first * tree->page_bytes, run.count * tree->page_bytes));
}

static void add_page(const struct pl_store_tree *tree, struct run *run, uint64_t page)
{
    if (page > tree->last_page)
        return;
    if (page != run->first + run->count || run->count * tree->page_bytes >= RUN_BYTES_MAX) {
        request(tree, *run);
        *run = (struct run){ page, 0 };
    }
    run->count++;
}

/* The key of the node after the slot's. Empty if there is none, or if it does not fit into the page. */
static struct pl_bytes next_key(const struct pl_store_tree *tree, const struct pl_store_slot *slot)
{
    size_t at = slot->index + 1 < slot->count ? pl_page_slot(slot->page, slot->index + 1) : tree->page_bytes;
    size_t key_at = at + PL_PAGE_NODE_HEADER_BYTES;

    if (key_at > tree->page_bytes || key_at + pl_page_node_key_len(slot->page + at) > tree->page_bytes)
        return pl_str("");
    return pl_bytes(slot->page + key_at, pl_page_node_key_len(slot->page + at));
}

/* The branch or leaf for `key`, or PL_PAGE_NONE. It is not touched. Its keys end before `high`, unless that is empty. */
static uint64_t find_page(const struct pl_store_tree *tree, struct pl_bytes key, enum level level,
                          struct pl_bytes *high)
{
    uint64_t page = tree->root;
    struct pl_store_slot slot;

    *high = pl_str("");
    for (uint32_t depth = tree->depth; depth > level; depth--) {
        if (!pl_store_tree_search(tree, page, key, &slot) || slot.is_leaf)
            return PL_PAGE_NONE;
        if (next_key(tree, &slot).len > 0)
            *high = next_key(tree, &slot);
        page = pl_page_node_child(slot.node);
    }
    return page;
}

/* The first page of the key's long value, or PL_PAGE_NONE. A write that replaces the value needs none of the others. */
static uint64_t find_value(const struct pl_store_tree *tree, struct pl_bytes key)
{
    struct pl_store_slot slot;
    struct pl_bytes high;
    size_t at;

    if (!pl_store_tree_search(tree, find_page(tree, key, LEAVES, &high), key, &slot) || !slot.is_leaf ||
        !slot.exact || pl_page_node_flags(slot.node) != PL_PAGE_NODE_BIG)
        return PL_PAGE_NONE;
    at = (size_t)(slot.node - slot.page) + PL_PAGE_NODE_HEADER_BYTES + key.len;
    return at + sizeof(uint64_t) <= tree->page_bytes ? pl_get_le64(slot.page + at) : PL_PAGE_NONE;
}

/* ---- lanes ---- */

struct advance {
    struct pl_page_loader *loader;
    const struct pl_store_tree *tree;
    enum level level;
    uint32_t pages_max;
};

static bool is_below(const struct pl_memtable_node *node, struct pl_bytes key)
{
    return node != NULL && pl_bytes_compare(pl_memtable_key(node), key) < 0;
}

/* The first node after `node` that is not below `high`. */
static const struct pl_memtable_node *pass_page(const struct pl_memtable *table,
                                                const struct pl_memtable_node *node, struct pl_bytes high)
{
    for (int i = 0; i < STEPS_BEFORE_SEEK; i++) {
        node = pl_memtable_next(node);
        if (!is_below(node, high))
            return node;
    }
    return pl_memtable_seek(table, high);
}

/* In the lane of values, each key counts as a page. So it never passes the lane of leaves. */
static int fill_lane(void *arg)
{
    const struct advance *advance = arg;
    struct pl_page_loader *loader = advance->loader;
    struct pl_page_loader_lane *lane = &loader->lanes[advance->level];
    struct run run = { 0 };

    while (lane->next != NULL && lane->requested_count - lane->reached_count < advance->pages_max) {
        const struct pl_memtable_node *node = lane->next;
        struct pl_bytes key = pl_memtable_key(node), high;

        lane->needed_by[lane->requested_count++ % PL_PAGE_LOADER_PAGES_MAX] = node;
        if (advance->level == VALUES) {
            add_page(advance->tree, &run, find_value(advance->tree, key));
            node = pl_memtable_next(node);
        } else {
            add_page(advance->tree, &run, find_page(advance->tree, key, advance->level, &high));
            node = high.len == 0 ? NULL : pass_page(loader->table, node, high);
        }
        lane->next = loader->skip(loader->arg, node);
    }
    request(advance->tree, run);
    return 0;
}

/* Returns the number of requested pages that only keys after `key` need. */
static uint32_t reach(struct pl_page_loader_lane *lane, struct pl_bytes key)
{
    while (lane->reached_count != lane->requested_count &&
           pl_bytes_compare(pl_memtable_key(lane->needed_by[lane->reached_count % PL_PAGE_LOADER_PAGES_MAX]),
                            key) <= 0)
        lane->reached_count++;
    return lane->requested_count - lane->reached_count;
}

/* A lane is filled several pages at a time, so that consecutive ones share a request. */
static void advance_lane(struct pl_page_loader *loader, struct pl_txn *txn, enum level level,
                         const struct pl_memtable_node *node, uint32_t lead_pages)
{
    struct advance advance = { loader, &txn->tree, level, (level + 1) * lead_pages };
    struct pl_page_loader_lane *lane = &loader->lanes[level];

    if (lane->next == NULL || reach(lane, pl_memtable_key(node)) + lead_pages / 2 > advance.pages_max)
        return;
    if (is_below(lane->next, pl_memtable_key(node)))
        lane->next = node; /* the lane was off, or the flush has left keys out */
    if (pl_guard_run(fill_lane, &advance) != 0)
        lane->next = NULL;
}

/* ---- the interface ---- */

/* A fault shows the first read. Later ones cause few faults, but they count as input. */
static void check_disk_reads(struct pl_page_loader *loader)
{
    struct rusage usage;

    if (getrusage(RUSAGE_THREAD, &usage) != 0)
        return;
    if (loader->key_count > 0 && usage.ru_majflt + usage.ru_inblock != loader->disk_read_count)
        loader->on_until_count = loader->key_count + ON_KEYS;
    loader->disk_read_count = usage.ru_majflt + usage.ru_inblock;
}

void pl_page_loader_advance(struct pl_page_loader *loader, struct pl_txn *txn,
                            const struct pl_memtable_node *node, bool is_paced)
{
    uint32_t lead_pages = is_paced ? PACED_LEAD_PAGES : LEAD_PAGES;
    const struct pl_write_check *check = &txn->store->write_check;

    if (loader->key_count == 0)
        loader->lanes[VALUES].next = loader->lanes[LEAVES].next = loader->lanes[BRANCHES].next = node;
    if (loader->key_count % CHECK_KEYS == 0 || loader->key_count == FIRST_CHECK_KEYS)
        check_disk_reads(loader);
    loader->key_count++;
    if (!pl_page_loader_is_on(loader) || !check->is_on)
        return;
    loader->has_long_values = loader->has_long_values || check->totals.value_bytes > 0;
    advance_lane(loader, txn, BRANCHES, node, lead_pages);
    advance_lane(loader, txn, LEAVES, node, lead_pages);
    if (loader->has_long_values)
        advance_lane(loader, txn, VALUES, node, lead_pages);
}

struct range {
    const struct pl_store_tree *tree;
    struct pl_bytes first, last;
    int64_t leaves_max;
};

static int request_range(void *arg)
{
    const struct range *range = arg;
    struct pl_bytes key = range->first;
    struct run run = { 0 };

    for (int64_t i = 0; i < range->leaves_max && key.len > 0 && pl_bytes_compare(key, range->last) <= 0; i++)
        add_page(range->tree, &run, find_page(range->tree, key, LEAVES, &key));
    request(range->tree, run);
    return 0;
}

void pl_page_loader_request_range(struct pl_txn *txn, struct pl_bytes first, struct pl_bytes last,
                                  int64_t leaves_max)
{
    if (txn->store->write_check.is_on)
        (void)pl_guard_run(request_range, &(struct range){ &txn->tree, first, last, leaves_max });
}
