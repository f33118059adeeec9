/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include "storage/store/page.h"
#include "storage/store/run_lookup.h"

#include <sys/mman.h>
#include <unistd.h>

/*
 * Looking up a key in a tree that is larger than the processor's caches is mostly waiting for memory. Each
 * page costs three waits or more: its header, its slots, and a node for each step of the search in it. A
 * single look-up can do nothing else meanwhile. Here several go down the tree side by side: each takes one
 * step and prefetches the memory for its next one.
 *
 * The place that each of them comes to is kept, so that pl_txn_get() need not search again. It holds as long as
 * the snapshot does, whatever is flushed meanwhile: LMDB writes to no page of a snapshot that a reader has, and
 * renewing the reader forgets all places.
 *
 * A damaged page ends a descent early, and then LMDB searches. A damaged value is found by its checksum.
 */
enum { DEPTH_MAX = 32, LINE_BYTES = 64, VALUE_LINES = 5 };

struct descent {
    struct pl_bytes key;
    const uint8_t *page;
    const uint8_t *node; /* NULL: the page is new */
    uint32_t low, high;  /* the nodes that are still possible */
    uint32_t count;      /* of the page's nodes */
    uint32_t depth;
    bool leaf;
    bool exact; /* the last comparison found the key, and so ended the search in its page */
    struct pl_store_place place;
};

/* No checksum covers a page's number, so this reads the file there. It is not inlined because of its buffer. */
__attribute__((noinline)) static bool has_right_number(const struct pl_store *store, const uint8_t *page)
{
    uint8_t copy[4096];
    size_t len = store->page_bytes < sizeof copy ? store->page_bytes : sizeof copy;
    mdb_filehandle_t fd;

    return pl_page_number(page) < store->map_bytes / store->page_bytes &&
           mdb_env_get_fd(store->env, &fd) == 0 &&
           pread(fd, copy, len, (off_t)(pl_page_number(page) * store->page_bytes)) == (ssize_t)len &&
           memcmp(copy, page, len) == 0;
}

/*
 * LMDB does not say where its map is. But every value lies on a page of the map, and a page knows its number.
 * The map cannot move while a reader holds it, and seldom moves in between.
 */
static bool find_map(struct pl_txn *txn)
{
    struct pl_store *store = txn->store;
    struct pl_store_tree *tree = &txn->tree;
    struct pl_bytes value;
    const uint8_t *page;

    if (tree->map != NULL && tree->map_moves == store->map_moves)
        return true;
    if (!store->knows_layout || pl_txn_get_identity(txn, &value) != 0)
        return false;
    page = (const uint8_t *)((uintptr_t)value.data & ~((uintptr_t)store->page_bytes - 1));
    if (!has_right_number(store, page))
        return false;
    tree->page_bytes = store->page_bytes;
    tree->map = page - pl_page_number(page) * store->page_bytes;
    tree->map_moves = store->map_moves;
    tree->txn_id = 0;
    return true;
}

void pl_store_set_read_around(struct pl_store *store, bool is_on)
{
    atomic_store(&store->wants_read_around, is_on);
}

static void advise_map(struct pl_store *store, const uint8_t *map)
{
    bool is_on = atomic_load(&store->wants_read_around);

    if (atomic_exchange(&store->has_read_around, is_on) != is_on)
        (void)madvise((void *)(uintptr_t)map, store->map_bytes, is_on ? MADV_NORMAL : MADV_RANDOM);
}

/*
 * Find the tree that `txn` sees. Its meta page stays as it is until the second commit after it, which cannot
 * have begun while this commit is still the newest.
 */
bool pl_txn_find_tree(struct pl_txn *txn)
{
    struct pl_store_tree *tree = &txn->tree;
    uint64_t txn_id = mdb_txn_id(txn->mdb) - txn->writable;
    const uint8_t *meta;
    MDB_envinfo info;

    if (!find_map(txn))
        return false;
    if (tree->txn_id == txn_id)
        return true;
    advise_map(txn->store, tree->map);
    meta = tree->map + (txn_id & 1) * tree->page_bytes;
    if (!pl_meta_plausible(meta) || pl_meta_txn_id(meta) != txn_id)
        return false;
    tree->last_page = pl_meta_last_page(meta);
    tree->root = pl_meta_tree(meta, PL_META_MAIN_TREE).root;
    tree->depth = pl_meta_tree(meta, PL_META_MAIN_TREE).depth;
    atomic_thread_fence(memory_order_acquire);
    if (tree->last_page >= txn->store->map_bytes / tree->page_bytes ||
        mdb_env_info(txn->store->env, &info) != 0 || info.me_last_txnid != txn_id)
        return false;
    tree->txn_id = txn_id;
    return true;
}

static bool go_to(const struct pl_store_tree *tree, struct descent *d, uint64_t page)
{
    if (page > tree->last_page || d->depth++ == DEPTH_MAX)
        return false;
    d->page = tree->map + page * tree->page_bytes;
    d->node = NULL;
    __builtin_prefetch(d->page);
    __builtin_prefetch(d->page + LINE_BYTES);
    return true;
}

/* False: the page is not as expected. */
static inline bool go_to_node(const struct pl_store_tree *tree, struct descent *d, uint32_t i)
{
    uint16_t at = pl_page_slot(d->page, i);

    if (at < PL_PAGE_HEADER_BYTES || at > tree->page_bytes - PL_PAGE_NODE_HEADER_BYTES)
        return false;
    d->node = d->page + at;
    return true;
}

/* The same, and prefetch it, because other look-ups have their turn before it is compared. */
static bool ask_for(const struct pl_store_tree *tree, struct descent *d, uint32_t i)
{
    if (!go_to_node(tree, d, i))
        return false;
    __builtin_prefetch(d->node);
    return true;
}

/* Nodes lie anywhere in their page, so a damaged one may reach beyond its end. */
static bool fits(const struct pl_store_tree *tree, const struct descent *d)
{
    return (size_t)(d->node - d->page) + PL_PAGE_NODE_HEADER_BYTES + pl_page_node_key_len(d->node) <=
           tree->page_bytes;
}

static struct pl_bytes key_of(const uint8_t *node)
{
    return pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES, pl_page_node_key_len(node));
}

static uint32_t middle(const struct descent *d)
{
    return d->low + (d->high - d->low) / 2;
}

/* The first node of a branch has no key: it leads to all keys before the second node's. */
static bool enter_page(const struct pl_store_tree *tree, struct descent *d)
{
    uint16_t flags = pl_page_flags(d->page), lower = pl_page_lower(d->page);

    if (lower <= PL_PAGE_HEADER_BYTES || lower > tree->page_bytes ||
        (flags & (PL_PAGE_BRANCH | PL_PAGE_LEAF)) == 0)
        return false;
    d->leaf = (flags & PL_PAGE_LEAF) != 0;
    d->low = d->leaf ? 0 : 1;
    d->high = d->count = (lower - PL_PAGE_HEADER_BYTES) / 2u;
    return d->low <= d->high && ask_for(tree, d, d->low < d->high ? middle(d) : 0);
}

/* Prefetch where the node's value begins, and the cache lines after it. */
static void ask_for_value(const struct pl_store_tree *tree, const struct descent *d)
{
    const uint8_t *end = d->page + tree->page_bytes;
    const uint8_t *at = d->node;

    for (int i = 0; i < VALUE_LINES && at < end; i++, at += LINE_BYTES)
        __builtin_prefetch(at);
}

/* Keep the neighbours between which the key is, or would be. */
static void keep_place(const struct pl_store_tree *tree, struct descent *d)
{
    struct pl_store_place place = { 0 };

    if (d->low < d->count && ask_for(tree, d, d->low) && fits(tree, d))
        place.above = d->node;
    if (d->low == 0 || !ask_for(tree, d, d->low - 1) || !fits(tree, d))
        return;
    ask_for_value(tree, d);
    place.at = d->node;
    place.exact = d->exact;
    d->place = place;
}

static bool leave_page(const struct pl_store_tree *tree, struct descent *d)
{
    if (d->leaf) {
        keep_place(tree, d);
        return false;
    }
    return ask_for(tree, d, d->low - 1) && go_to(tree, d, pl_page_node_child(d->node));
}

/* One step down, or within a page. False: this look-up is as far as it can get. */
static bool step(const struct pl_store_tree *tree, struct descent *d)
{
    int order;

    if (d->node == NULL)
        return enter_page(tree, d);
    if (!fits(tree, d))
        return false;
    if (d->low >= d->high)
        return leave_page(tree, d);
    order = pl_run_compare(key_of(d->node), d->key);
    d->exact = order == 0;
    if (order > 0)
        d->high = middle(d);
    else
        d->low = middle(d) + 1;
    if (order == 0)
        d->high = d->low;
    return d->low >= d->high || ask_for(tree, d, middle(d));
}

static size_t fetch_keys(struct pl_txn *txn, const struct pl_bytes *keys, size_t count)
{
    struct pl_store_range ranges[PL_STORE_PREFETCH_MAX];

    for (size_t i = 0; i < count; i++)
        ranges[i] = (struct pl_store_range){ .key = keys[i] };
    return pl_txn_load(txn, ranges, count);
}

static size_t prefetch(struct pl_txn *txn, const struct pl_bytes *keys, size_t count)
{
    struct descent descents[PL_STORE_PREFETCH_MAX], *going[PL_STORE_PREFETCH_MAX];
    struct pl_bytes in_tree[PL_STORE_PREFETCH_MAX];
    size_t left = 0, found = 0;

    PL_ASSERT(count <= PL_STORE_PREFETCH_MAX && !txn->writable);
    txn->place = txn->place_count = 0;
    if (count == 0 || !pl_txn_find_tree(txn))
        return 0;
    if (pl_cold_sampler_is_due(&txn->sampler))
        pl_cold_sampler_note(&txn->sampler, count, fetch_keys(txn, keys, count));
    if (txn->runs != NULL) {
        count = pl_run_lookup_prefetch(txn->runs, keys, count, in_tree);
        keys = in_tree;
    }
    for (size_t i = 0; i < count; i++) {
        descents[i] = (struct descent){ .key = keys[i] };
        if (go_to(&txn->tree, &descents[i], txn->tree.root))
            going[left++] = &descents[i];
    }
    while (left > 0)
        for (size_t i = 0; i < left;)
            if (step(&txn->tree, going[i]))
                i++;
            else
                going[i] = going[--left];
    for (size_t i = 0; i < count; i++) {
        if (descents[i].place.at != NULL)
            txn->places[txn->place_count++] = descents[i].place;
        found += descents[i].place.exact;
    }
    return found;
}

struct request {
    struct pl_txn *txn;
    const struct pl_bytes *keys;
    size_t count;
};

static int run_prefetch(void *arg)
{
    const struct request *request = arg;

    return (int)prefetch(request->txn, request->keys, request->count);
}

size_t pl_txn_prefetch(struct pl_txn *txn, const struct pl_bytes *keys, size_t count)
{
    int found = pl_guard_run(run_prefetch, &(struct request){ txn, keys, count });

    return found > 0 ? (size_t)found : 0;
}

/* ---- afterwards ------------------------------------------------------------------------------------- */

static bool is_between(const struct pl_store_place *place, struct pl_bytes key)
{
    return place->above != NULL && pl_run_compare(key_of(place->at), key) < 0 &&
           pl_run_compare(key, key_of(place->above)) < 0;
}

/* A long value has pages of its own: LMDB finds those. */
static bool take_value(const struct pl_store_tree *tree, const uint8_t *node, struct pl_bytes *stored)
{
    size_t before =
        ((uintptr_t)node & (tree->page_bytes - 1)) + PL_PAGE_NODE_HEADER_BYTES + pl_page_node_key_len(node);
    size_t len = pl_page_node_value_len(node);

    if (pl_page_node_flags(node) != 0 || len > tree->page_bytes - before)
        return false;
    *stored = pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES + pl_page_node_key_len(node), len);
    return true;
}

static enum pl_prefetched tell(const struct pl_store_tree *tree, const struct pl_store_place *place,
                               struct pl_bytes *stored)
{
    if (!place->exact)
        return PL_PREFETCHED_ABSENT;
    return take_value(tree, place->at, stored) ? PL_PREFETCHED_FOUND : PL_PREFETCHED_NOTHING;
}

/*
 * Search a whole page: `low` becomes the number of its nodes that are not above the key. False: it is not as expected.
 * Most of a look-up's instructions are in this loop, so it keeps its state in variables, and checks the nodes itself.
 */
static bool search_page(const struct pl_store_tree *tree, struct descent *d)
{
    const uint8_t *page = d->page;
    const struct pl_bytes key = d->key;
    const size_t last_node_at = tree->page_bytes - PL_PAGE_NODE_HEADER_BYTES;
    uint32_t low = d->low, high = d->high;

    while (low < high) {
        uint32_t i = (low + high) / 2;
        size_t at = pl_page_slot(page, i);
        int order;

        if (at < PL_PAGE_HEADER_BYTES || at > last_node_at ||
            at + pl_page_node_key_len(page + at) > last_node_at)
            return false;
        order = pl_run_compare(key_of(page + at), key);
        if (order == 0) {
            d->low = i + 1;
            d->exact = true;
            return true;
        }
        if (order > 0)
            high = i;
        else
            low = i + 1;
    }
    d->low = low;
    d->exact = false;
    return true;
}

/* False: the page has no node that is not above the key, or is not as expected. */
static inline bool find_in_page(const struct pl_store_tree *tree, struct descent *d, uint64_t page)
{
    return go_to(tree, d, page) && enter_page(tree, d) && search_page(tree, d) && d->low > 0 &&
           go_to_node(tree, d, d->low - 1) && fits(tree, d);
}

bool pl_store_tree_search(const struct pl_store_tree *tree, uint64_t page, struct pl_bytes key,
                          struct pl_store_slot *out)
{
    struct descent d = { .key = key };

    if (!find_in_page(tree, &d, page))
        return false;
    *out = (struct pl_store_slot){ d.page, d.node, d.low - 1, d.count, d.leaf, d.exact };
    return true;
}

/* Down to the leaf: `node` is then its last one that is not above the key. False: LMDB has to search. */
static bool go_down(const struct pl_store_tree *tree, struct descent *d)
{
    uint64_t page = tree->root;

    while (find_in_page(tree, d, page)) {
        if (d->leaf)
            return true;
        page = pl_page_node_child(d->node);
    }
    return false;
}

/* Keys of one keyspace differ at their end. */
static const uint8_t **slot_of_found(struct pl_txn *txn, struct pl_bytes key)
{
    uint64_t end = key.len < sizeof end ? 0 : pl_get_le64(key.data + key.len - sizeof end);

    return &txn->found[end * UINT64_C(0x9E3779B97F4A7C15) >> (64 - PL_STORE_FOUND_BITS)];
}

/*
 * A key that nobody has looked for ahead. This takes half as long as LMDB's way, which suits any tree. A procedure
 * often writes what it has just read, so the node is remembered, for as long as the places are.
 */
static enum pl_prefetched search(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *stored)
{
    const uint8_t **found = slot_of_found(txn, key);
    struct descent d = { .key = key };

    if (*found != NULL && pl_bytes_equal(key_of(*found), key))
        return tell(&txn->tree, &(struct pl_store_place){ .at = *found, .exact = true }, stored);
    if (!pl_txn_find_tree(txn) || !go_down(&txn->tree, &d))
        return d.page != NULL && (pl_page_flags(d.page) & (PL_PAGE_BRANCH | PL_PAGE_LEAF)) == 0
                   ? PL_PREFETCHED_DESTROYED
                   : PL_PREFETCHED_NOTHING;
    if (d.exact)
        *found = d.node;
    return tell(&txn->tree, &(struct pl_store_place){ .at = d.node, .exact = d.exact }, stored);
}

enum pl_prefetched pl_txn_prefetched(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *stored)
{
    /* Keys are asked for in the same order. Some are left out, and others may come in between. */
    for (size_t i = txn->place; i < txn->place_count; i++) {
        const struct pl_store_place *place = &txn->places[i];

        if (place->exact ? !pl_bytes_equal(key_of(place->at), key) : !is_between(place, key))
            continue;
        txn->place = i + 1;
        return tell(&txn->tree, place, stored);
    }
    return txn->writable ? PL_PREFETCHED_NOTHING : search(txn, key, stored);
}
