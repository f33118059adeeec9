/* SPDX-License-Identifier: MIT */
/*
 * The moves of a cursor that has a probe (store.h). They come to the same pages as LMDB's moves and those within a piece, but ask the
 * kernel before they touch one. Their records only decide what is loaded, so a mistake here can cost time, but changes no result.
 */
#include "storage/store/store_internal.h"

#include "storage/store/page.h"
#include "storage/store/page_cache.h"
#include "storage/store/run_lookup.h"

#include <sys/mman.h>
#include <unistd.h>

enum {
    CHECKED_PAGES_MAX = 256,
    NEIGHBOUR_PAGES =
        12, /* in the walk's direction: a flush writes neighbouring keys into neighbouring pages */
    GUESSED_LEAF_ROWS = 4,
    GUESSED_LEAVES_MAX = 32,
    AHEAD_BYTES_MAX = 256 << 10,
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* `bytes` lie in `file`, which begins on a page. `known` keeps their cached neighbours, which saves most system calls of a walk. */
static bool is_cached(const struct pl_page_probe *probe, struct pl_bytes *known, struct pl_bytes bytes,
                      struct pl_bytes file)
{
    unsigned char present[CHECKED_PAGES_MAX + NEIGHBOUR_PAGES + 1];
    size_t page_bytes, at = (size_t)(bytes.data - file.data), first, end, from, to, low, high;

    if ((uintptr_t)bytes.data >= (uintptr_t)known->data &&
        (uintptr_t)bytes.data + bytes.len <= (uintptr_t)known->data + known->len)
        return true;
    page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    first = at / page_bytes;
    end = smaller((at + bytes.len + page_bytes - 1) / page_bytes, first + CHECKED_PAGES_MAX);
    from = first - smaller(first, probe->is_descending ? NEIGHBOUR_PAGES : 1);
    to =
        smaller(end + (probe->is_descending ? 1 : NEIGHBOUR_PAGES), (file.len + page_bytes - 1) / page_bytes);
    if (mincore((void *)(uintptr_t)(file.data + from * page_bytes), (to - from) * page_bytes, present) != 0)
        return true;
    for (high = first; high < to && (present[high - from] & 1) != 0;)
        high++;
    for (low = first; low > from && (present[low - 1 - from] & 1) != 0;)
        low--;
    *known = pl_bytes(file.data + low * page_bytes, (high - low) * page_bytes);
    return high >= end;
}

static uint64_t ahead_bytes(const struct pl_page_probe *probe)
{
    return smaller(probe->bytes_left, AHEAD_BYTES_MAX);
}

/* ---- pieces ---- */

/* A walk that may wait has started the reads of all its runs before. If it goes further, it reads ahead as any other. */
int pl_page_probe_block(struct pl_piece_cursor *cursor, uint32_t block)
{
    const struct pl_piece *piece = cursor->piece;
    const struct pl_piece_facts *facts = &piece->facts;
    const struct pl_page_probe *probe = cursor->probe;
    uint64_t count;

    if (probe->may_wait || is_cached(probe, &cursor->cached, pl_piece_blocks(piece, block, block + 1),
                                     pl_bytes(piece->map, facts->data_bytes)))
        return 0;
    if (probe->starts_reads && facts->record_count > 0 && facts->data_bytes > 0) {
        count = smaller((uint64_t)probe->rows_left * facts->block_count / facts->record_count,
                        ahead_bytes(probe) * facts->block_count / facts->data_bytes);
        pl_page_cache_request(
            pl_run_lookup_blocks(piece, block, probe->prefix, (uint32_t)count, probe->is_descending));
    }
    return PL_EOVERLOAD;
}

/* ---- the tree ---- */

struct move {
    const struct pl_store_tree *tree;
    struct pl_store_path *path;
    struct pl_page_probe *probe;
    const struct pl_bytes *at; /* of a seek */
    int by;
    struct pl_bytes *key, *value;
};

static struct pl_bytes file_of(const struct pl_store_tree *tree)
{
    return pl_bytes(tree->map, (tree->last_page + 1) * tree->page_bytes);
}

static struct pl_bytes key_of(const uint8_t *node)
{
    return pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES, pl_page_node_key_len(node));
}

static bool is_in_walk(const struct move *m, const struct pl_store_slot *slot, uint32_t index)
{
    const uint8_t *node = pl_store_node_at(m->tree, slot, index, 0);

    return node != NULL && pl_page_probe_covers(m->probe, key_of(node));
}

/* Start to read the targets of a page's current node, and of up to `more` nodes that the walk will come to after it. Returns how many. */
static uint32_t read_from(const struct move *m, const struct pl_store_slot *slot, uint64_t more)
{
    int by = m->probe->is_descending ? -1 : 1;
    uint32_t count = 1,
             shift = !slot->is_leaf && by < 0; /* a branch's key divides its child from the one before */

    while (count <= more && is_in_walk(m, slot, slot->index + (uint32_t)by * count + shift))
        count++;
    return pl_store_read_targets(m->tree, slot, slot->index, by, count);
}

/* How many leaves the walk is likely to need after the one that is missing. It assumes that they are like the last one. */
static uint64_t guess_leaves(const struct move *m)
{
    const struct pl_store_slot *last = &m->path->at[1];
    const uint8_t *node = last->page == NULL ? NULL : pl_store_node_at(m->tree, last, 0, 0);
    uint64_t rows = m->probe->rows_left, leaves = ahead_bytes(m->probe) / m->tree->page_bytes;

    if (node == NULL)
        return smaller(smaller(rows / GUESSED_LEAF_ROWS, GUESSED_LEAVES_MAX), leaves);
    if ((pl_page_node_flags(node) & PL_PAGE_NODE_BIG) != 0)
        return 0;
    return smaller((rows - (rows > 0)) / last->count, leaves);
}

/* PL_EOVERLOAD: the walk must not touch this page of the tree. A walk that resumes may first enter the leaf before the missing one again. */
static int admit(const struct move *m, uint32_t level, const uint8_t *page)
{
    struct pl_page_probe *probe = m->probe;
    const struct pl_store_slot *above = &m->path->at[level + 1];

    if (level == m->tree->depth || level > PL_STORE_CHECKED_LEVELS)
        return 0;
    if (probe->started_leaves > 0) {
        probe->started_leaves -= level == 1;
        return 0;
    }
    if (is_cached(m->probe, &m->path->cached, pl_bytes(page, m->tree->page_bytes), file_of(m->tree)))
        return 0;
    if (probe->starts_reads) {
        uint32_t count = read_from(m, above, level == 1 ? guess_leaves(m) : 0);

        if (level == 1)
            probe->started_leaves = probe->may_wait ? count - 1 : count + (m->path->at[1].page != NULL);
    }
    return probe->may_wait ? 0 : PL_EOVERLOAD;
}

/* Come to the first node of a page, or with `by` -1 to its last one. */
static int enter(const struct move *m, uint32_t level, int by)
{
    const struct pl_store_tree *tree = m->tree;
    const struct pl_store_slot *above = &m->path->at[level + 1];
    bool is_root = level == tree->depth;
    const uint8_t *node = is_root ? NULL : pl_store_node_at(tree, above, above->index, 0), *page;
    uint64_t number = is_root ? tree->root : node != NULL ? pl_page_node_child(node) : UINT64_MAX;
    uint32_t count;

    if (number > tree->last_page)
        return PL_ECORRUPT;
    page = tree->map + number * tree->page_bytes;
    if (admit(m, level, page) != 0)
        return PL_EOVERLOAD;
    if (pl_page_lower(page) < PL_PAGE_HEADER_BYTES + 2 || pl_page_lower(page) > tree->page_bytes ||
        (pl_page_flags(page) & (level == 1 ? PL_PAGE_LEAF : PL_PAGE_BRANCH)) == 0)
        return PL_ECORRUPT;
    count = (pl_page_lower(page) - PL_PAGE_HEADER_BYTES) / 2u;
    m->path->at[level] = (struct pl_store_slot){
        .page = page, .index = by > 0 ? 0 : count - 1, .count = count, .is_leaf = level == 1
    };
    return 0;
}

/* There is no node below 0, which is a large number here. */
static int step(const struct move *m, int by)
{
    struct pl_store_slot *at = m->path->at;
    uint32_t level = 1;
    int rc = 0;

    while (level <= m->tree->depth && at[level].index + (uint32_t)by >= at[level].count)
        level++;
    if (level > m->tree->depth)
        return PL_ENOTFOUND;
    at[level].index += (uint32_t)by;
    while (rc == 0 && --level > 0)
        rc = enter(m, level, by);
    return rc;
}

/* As in LMDB, a seek downwards first comes to the key's own place. */
static int seek(const struct move *m)
{
    const struct pl_store_tree *tree = m->tree;
    struct pl_store_slot *at = m->path->at;
    bool is_below = false;
    int rc;

    at[1].page = NULL;
    m->path->cached = pl_bytes(NULL, 0);
    for (uint32_t level = tree->depth; level > 0; level--) {
        rc = enter(m, level, 1);
        if (rc != 0)
            return rc;
        is_below = pl_store_tree_search(tree, (uint64_t)(at[level].page - tree->map) / tree->page_bytes,
                                        *m->at, &at[level]) &&
                   !at[level].exact;
    }
    rc = is_below ? step(m, 1) : 0;
    return rc == 0 && m->by < 0 ? step(m, -1) : rc;
}

static int find_long_value(const struct move *m, const uint8_t *node, struct pl_bytes *out)
{
    struct pl_bytes file = file_of(m->tree), key = key_of(node);
    uint64_t page = pl_get_le64(key.data + key.len), len = pl_page_node_value_len(node);
    uint64_t at = page * m->tree->page_bytes + PL_PAGE_HEADER_BYTES;

    if (page > m->tree->last_page || len == 0 || len > file.len - at)
        return PL_ECORRUPT;
    *out = pl_bytes(file.data + at, len);
    if (is_cached(m->probe, &m->path->cached, *out, file))
        return 0;
    if (m->probe->starts_reads)
        read_from(m, &m->path->at[1],
                  smaller(m->probe->rows_left - (m->probe->rows_left > 0), ahead_bytes(m->probe) / len));
    return m->probe->may_wait ? 0 : PL_EOVERLOAD;
}

static int give(const struct move *m)
{
    const struct pl_store_slot *leaf = &m->path->at[1];
    const uint8_t *node = pl_store_node_at(m->tree, leaf, leaf->index, 0);
    struct pl_bytes stored;
    bool is_long;
    int rc;

    if (node == NULL)
        return PL_ECORRUPT;
    is_long = (pl_page_node_flags(node) & PL_PAGE_NODE_BIG) != 0;
    if (pl_store_node_at(m->tree, leaf, leaf->index,
                         is_long ? sizeof(uint64_t) : pl_page_node_value_len(node)) == NULL)
        return PL_ECORRUPT;
    *m->key = key_of(node);
    if (pl_store_is_own_key(*m->key))
        return PL_ENOTFOUND;
    stored = pl_bytes(m->key->data + m->key->len, pl_page_node_value_len(node));
    rc = is_long ? find_long_value(m, node, &stored) : 0;
    return rc != 0 ? rc : pl_store_verify(*m->key, stored, m->value);
}

static int run_move(void *arg)
{
    const struct move *m = arg;
    int rc = m->at != NULL ? seek(m) : step(m, m->by);

    return rc != 0 ? rc : give(m);
}

int pl_page_probe_move(struct pl_txn *txn, struct pl_store_path *path, const struct pl_bytes *at, int by,
                       struct pl_bytes *key, struct pl_bytes *value)
{
    if (at != NULL &&
        (!pl_txn_find_tree(txn) || txn->tree.depth == 0 || txn->tree.depth > PL_STORE_DEPTH_MAX ||
         (uintptr_t)txn->tree.map % (uintptr_t)sysconf(_SC_PAGESIZE) != 0))
        return PL_ENOTFOUND;
    return pl_guard_run(run_move, &(struct move){ &txn->tree, path, path->probe, at, by, key, value });
}
