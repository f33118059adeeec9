/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include "storage/store/page.h"
#include "storage/store/page_cache.h"
#include "storage/store/run_lookup.h"

/*
 * A page that is not in the page cache stops the thread that touches it, so one thread reads one page at a time. Here the
 * tree is walked with care instead: mincore() says whether the next page is there, and madvise() starts to read it without
 * waiting. So many reads are under way before the first of them is waited for.
 *
 * All of this is advice. What is damaged or unexpected ends a look-up, and the real read then finds the same.
 */
enum {
    RUN_PAGES_MAX = 256,
    SAMPLE_ONE_IN = 127,
    CHECKS_FOR_A_COLD_READ = 32, /* so many checks take about as long as one read from an SSD */
    CHECKS_MAX = 1024,
    MANY_COLD_CHECKS = 256,
    TOP_CHECKS_REMEMBERED = 8192,
    WALKED_BYTES_MAX = 1 << 20,
    SYSTEM_PAGE_BYTES_MIN = 4096,
};

void pl_cold_sampler_note(struct pl_cold_sampler *sampler, size_t checked, size_t cold)
{
    size_t earned = sampler->checks_left + cold * CHECKS_FOR_A_COLD_READ;
    size_t left = earned > checked ? earned - checked : 0;

    sampler->checks_left = left < CHECKS_MAX ? (uint32_t)left : CHECKS_MAX;
    sampler->skips_left = left > 0 ? 0 : SAMPLE_ONE_IN;
}

/* ---- pages ---- */

/* Consecutive pages, RUN_PAGES_MAX at most. */
struct run {
    uint64_t first;
    uint32_t count;
};

static void *address_of(const struct pl_store_tree *tree, uint64_t page)
{
    return (void *)(uintptr_t)(tree->map + page * tree->page_bytes);
}

static bool is_in_file(const struct pl_store_tree *tree, struct run run)
{
    return run.count > 0 && run.first <= tree->last_page && run.count - 1 <= tree->last_page - run.first;
}

static struct pl_bytes bytes_of(const struct pl_store_tree *tree, struct run run)
{
    return pl_bytes(address_of(tree, run.first), (size_t)run.count * tree->page_bytes);
}

static bool is_missing(const struct pl_store_tree *tree, struct run run)
{
    return is_in_file(tree, run) && pl_page_cache_lacks(bytes_of(tree, run));
}

static void start_reading(const struct pl_store_tree *tree, struct run run)
{
    if (is_in_file(tree, run))
        pl_page_cache_request(bytes_of(tree, run));
}

static void wait_for(const struct pl_store_tree *tree, struct run run)
{
    for (uint32_t i = 0; i < run.count && is_in_file(tree, run); i++)
        (void)*(const volatile uint8_t *)address_of(tree, run.first + i);
}

/* ---- nodes ---- */

const uint8_t *pl_store_node_at(const struct pl_store_tree *tree, const struct pl_store_slot *slot,
                                uint32_t index, size_t value_bytes)
{
    size_t at, key_at;

    if (index >= slot->count)
        return NULL;
    at = pl_page_slot(slot->page, index);
    key_at = at + PL_PAGE_NODE_HEADER_BYTES;
    if (key_at > tree->page_bytes ||
        key_at + pl_page_node_key_len(slot->page + at) + value_bytes > tree->page_bytes)
        return NULL;
    return slot->page + at;
}

/* The pages that a node points to: a branch's child, or a leaf's long value. None if there is no such node. */
static struct run target_of(const struct pl_store_tree *tree, const struct pl_store_slot *slot,
                            uint32_t index)
{
    const uint8_t *node = pl_store_node_at(tree, slot, index, slot->is_leaf ? sizeof(uint64_t) : 0);
    uint64_t count;

    if (node != NULL && !slot->is_leaf)
        return (struct run){ pl_page_node_child(node), 1 };
    if (node == NULL || (pl_page_node_flags(node) & PL_PAGE_NODE_BIG) == 0)
        return (struct run){ 0 };
    count = (PL_PAGE_HEADER_BYTES - 1 + (uint64_t)pl_page_node_value_len(node)) / tree->page_bytes + 1;
    return (struct run){ pl_get_le64(node + PL_PAGE_NODE_HEADER_BYTES + pl_page_node_key_len(node)),
                         count < RUN_PAGES_MAX ? (uint32_t)count : RUN_PAGES_MAX };
}

/* A flush writes neighbours into consecutive pages. */
uint32_t pl_store_read_targets(const struct pl_store_tree *tree, const struct pl_store_slot *slot,
                               uint32_t index, int by, uint32_t count)
{
    struct run run = { 0 };
    uint32_t done = 0;

    for (; done < count && index < slot->count; done++, index += (uint32_t)by) {
        struct run next = target_of(tree, slot, index);
        bool is_before = next.first + next.count == run.first;

        if ((!is_before && next.first != run.first + run.count) || run.count + next.count > RUN_PAGES_MAX) {
            start_reading(tree, run);
            run = (struct run){ next.first, 0 };
        } else if (is_before) {
            run.first = next.first;
        }
        run.count += next.count;
    }
    start_reading(tree, run);
    return done;
}

/* ---- one look-up ---- */

struct lookup {
    struct run next;            /* what it needs next. None: it has ended */
    uint32_t level;             /* of that: 1 is a leaf, and 0 a long value */
    struct pl_store_slot above; /* the node that points to it */
};

static struct lookup begin(const struct pl_store_tree *tree)
{
    return (struct lookup){ .next = { tree->root, 1 }, .level = tree->depth };
}

/* This touches the pages of `next`. */
static void descend(const struct pl_store_tree *tree, struct lookup *l, struct pl_bytes key)
{
    uint64_t page = l->next.first;

    l->next = (struct run){ 0 };
    if (l->level == 0 || !pl_store_tree_search(tree, page, key, &l->above))
        return;
    if (!l->above.is_leaf || l->above.exact)
        l->next = target_of(tree, &l->above, l->above.index);
    l->level = l->above.is_leaf ? 0 : l->level - 1;
}

/* Branches are few, and so they are usually cached even if most leaves are not. */
static bool is_next_missing(struct pl_txn *txn, const struct lookup *l)
{
    bool missing;

    if (l->level <= 1)
        return is_missing(&txn->tree, l->next);
    if (l->level > PL_STORE_CHECKED_LEVELS || !pl_cold_sampler_is_due(&txn->branch_sampler))
        return false;
    missing = is_missing(&txn->tree, l->next);
    pl_cold_sampler_note(&txn->branch_sampler, 1, missing);
    return missing;
}

/* True: it has stopped at pages that are not cached. */
static bool descend_to_missing(struct pl_txn *txn, struct lookup *l, struct pl_bytes key)
{
    while (l->next.count > 0 && !is_next_missing(txn, l))
        descend(&txn->tree, l, key);
    return l->next.count > 0;
}

/* ---- pieces ---- */

static bool check_span(void *arg, struct pl_bytes span)
{
    bool *is_cold = arg;

    *is_cold = pl_page_cache_lacks(span);
    return !*is_cold;
}

/* Spans that are on their way from the disk. Any further ones are read too, but nobody waits for them. */
struct spans {
    struct pl_bytes at[2 * PL_STORE_LOAD_MAX];
    size_t count;
};

static bool start_span(void *arg, struct pl_bytes span)
{
    struct spans *spans = arg;

    if (!pl_page_cache_lacks(span))
        return true;
    pl_page_cache_request(span);
    if (spans->count < sizeof spans->at / sizeof spans->at[0])
        spans->at[spans->count++] = span;
    return true;
}

static void touch(struct pl_bytes bytes)
{
    for (size_t at = bytes.len; at > 0; at -= at < SYSTEM_PAGE_BYTES_MIN ? at : SYSTEM_PAGE_BYTES_MIN)
        (void)*(const volatile char *)(bytes.data + at - 1);
    if (bytes.len > 0)
        (void)*(const volatile char *)bytes.data;
}

struct request {
    struct pl_txn *txn;
    const struct pl_store_range *ranges;
    size_t count;
};

/* Most keys share these few pages, so they need no system call each time. */
static bool is_top_missing(struct pl_txn *txn, struct run page)
{
    uint32_t *known = &txn->cached_tops[page.first % (sizeof txn->cached_tops / sizeof *known)];

    if (++txn->top_check_count % TOP_CHECKS_REMEMBERED == 0)
        memset(txn->cached_tops, 0, sizeof txn->cached_tops);
    if (*known != (uint32_t)page.first && !is_missing(&txn->tree, page))
        *known = (uint32_t)page.first;
    return *known != (uint32_t)page.first;
}

/*
 * A rare cold key often has a cold branch too, which a sample would miss. While many keys are cold, lookups keep their branches in the
 * cache, and a second system call for each would lower the rate by a twentieth.
 */
static bool is_tree_cold(struct pl_txn *txn, struct pl_bytes key)
{
    struct lookup l = begin(&txn->tree);

    if (txn->leaf_sampler.checks_left > MANY_COLD_CHECKS)
        return descend_to_missing(txn, &l, key);
    for (; l.next.count > 0; descend(&txn->tree, &l, key))
        if (l.level <= PL_STORE_CHECKED_LEVELS ? is_missing(&txn->tree, l.next) : is_top_missing(txn, l.next))
            return true;
    return false;
}

/* Returns 1 if the first range is cold. */
static int check_range(void *arg)
{
    const struct request *request = arg;
    const struct pl_store_range *range = request->ranges;
    struct pl_txn *txn = request->txn;
    bool is_cold = false;

    if (txn->runs != NULL && (!pl_run_lookup_spans(txn->runs, range, check_span, &is_cold) || is_cold))
        return is_cold;
    if (!pl_txn_find_tree(txn))
        return 0;
    is_cold = is_tree_cold(txn, range->key);
    pl_cold_sampler_note(&txn->leaf_sampler, 1, is_cold);
    return is_cold;
}

bool pl_txn_is_cold(struct pl_txn *txn, const struct pl_store_range *range)
{
    return pl_guard_run(check_range, &(struct request){ txn, range, 1 }) == 1;
}

/* ---- many look-ups ---- */

/* How many more of the branch's leaves a walk may reach. A node's key divides its leaf from the one before. */
static uint32_t count_leaves(const struct pl_store_tree *tree, const struct pl_store_slot *branch,
                             const struct pl_store_range *range)
{
    uint32_t count = 0;

    for (; count < range->leaves_max; count++) {
        const uint8_t *node = pl_store_node_at(
            tree, branch, range->is_descending ? branch->index - count : branch->index + count + 1, 0);

        if (node == NULL ||
            !pl_bytes_has_prefix(pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES, pl_page_node_key_len(node)),
                                 pl_bytes(range->key.data, range->prefix_len)))
            break;
    }
    return count;
}

static void start_lookup(const struct pl_store_tree *tree, const struct lookup *l,
                         const struct pl_store_range *range)
{
    if (l->level == 1 && l->above.page != NULL)
        pl_store_read_targets(tree, &l->above, l->above.index, range->is_descending ? -1 : 1,
                              1 + count_leaves(tree, &l->above, range));
    else
        start_reading(tree, l->next);
}

/* The cursor reads ahead by itself. */
static void walk(struct pl_txn *txn, const struct pl_store_range *range)
{
    struct pl_bytes prefix = pl_bytes(range->key.data, range->prefix_len), key, value;
    struct pl_cursor *cursor;
    size_t bytes = 0;
    int rc;

    if (pl_cursor_open(txn, &cursor) != 0)
        return;
    rc = pl_cursor_seek_in(cursor, range->key, prefix.len, &key, &value);
    for (uint32_t left = range->walked_keys;
         rc == 0 && left > 0 && bytes < WALKED_BYTES_MAX && pl_bytes_has_prefix(key, prefix); left--) {
        touch(value);
        bytes += value.len;
        rc = pl_cursor_next(cursor, &key, &value);
    }
    pl_cursor_close(cursor);
}

static size_t finish_lookups(struct pl_txn *txn, const struct pl_store_range *ranges, struct lookup *lookups,
                             size_t count)
{
    const struct pl_store_tree *tree = &txn->tree;

    for (size_t reads = 0, started;; reads += started) {
        started = 0;
        for (size_t i = 0; i < count; i++)
            if (descend_to_missing(txn, &lookups[i], ranges[i].key)) {
                start_lookup(tree, &lookups[i], &ranges[i]);
                started++;
            }
        if (started == 0)
            return reads;
        for (size_t i = 0; i < count; i++)
            if (lookups[i].next.count > 0) {
                wait_for(tree, lookups[i].next);
                descend(tree, &lookups[i], ranges[i].key);
            }
    }
}

/* Each run's filter says maybe to one absent key in a hundred. Then the block that was loaded lacks the key, and an older run has it. */
static void pass_false_positives(const struct pl_run_list *list, const struct pl_store_range *ranges,
                                 size_t count)
{
    struct pl_run_record unused;

    for (size_t i = 0; i < count; i++)
        if (ranges[i].prefix_len == 0 && pl_run_list_takes(list, ranges[i].key) &&
            pl_run_lookup_is_ambiguous(list, ranges[i].key))
            (void)pl_run_lookup(list, ranges[i].key, &unused);
}

static size_t load(struct pl_txn *txn, const struct pl_store_range *ranges, size_t count)
{
    struct lookup lookups[PL_STORE_LOAD_MAX];
    struct spans spans;
    size_t reads;

    PL_ASSERT(count <= PL_STORE_LOAD_MAX);
    if (!pl_txn_find_tree(txn))
        return 0;
    spans.count = 0;
    for (size_t i = 0; i < count; i++) {
        bool needs_tree = txn->runs == NULL || pl_run_lookup_spans(txn->runs, &ranges[i], start_span, &spans);

        lookups[i] = needs_tree ? begin(&txn->tree) : (struct lookup){ 0 };
        if (ranges[i].walked_keys > 0)
            walk(txn, &ranges[i]);
    }
    reads = finish_lookups(txn, ranges, lookups, count);
    for (size_t i = 0; i < spans.count; i++)
        touch(spans.at[i]);
    if (spans.count > 0 && txn->runs->count > 1)
        pass_false_positives(txn->runs, ranges, count);
    return reads + spans.count;
}

static int run_load(void *arg)
{
    const struct request *request = arg;

    return (int)load(request->txn, request->ranges, request->count);
}

size_t pl_txn_load(struct pl_txn *txn, const struct pl_store_range *ranges, size_t count)
{
    int reads = pl_guard_run(run_load, &(struct request){ txn, ranges, count });

    return reads > 0 ? (size_t)reads : 0;
}

/* ---- ahead of a walk ---- */

static uint32_t read_ahead(const struct pl_store_tree *tree, const struct pl_store_slot *slot, uint32_t index,
                           int by, uint32_t count)
{
    return is_missing(tree, target_of(tree, slot, index))
               ? pl_store_read_targets(tree, slot, index, by, count)
               : 0;
}

uint32_t pl_txn_read_leaves_ahead(struct pl_txn *txn, struct pl_bytes key, int by, uint32_t count)
{
    struct lookup l;

    if (!pl_txn_find_tree(txn))
        return 0;
    l = begin(&txn->tree);
    while (l.next.count > 0 && l.level > 1)
        descend(&txn->tree, &l, key);
    return l.level == 1 ? read_ahead(&txn->tree, &l.above, l.above.index + (uint32_t)by, by, count) : 0;
}

uint32_t pl_txn_read_values_ahead(struct pl_txn *txn, struct pl_store_slot slot, int by, uint32_t count)
{
    return pl_txn_find_tree(txn) ? read_ahead(&txn->tree, &slot, slot.index, by, count) : 0;
}
