/* SPDX-License-Identifier: MIT */
#include "storage/store/leaf_search.h"

#include "storage/store/page.h"

#include <stdlib.h>

/*
 *     walk the tree ─▸ scan all pages that are not free ─▸ sort their leaves ─▸ visit those
 *
 * If leaves are still missing, they may belong between any two others. So the walk and the intact branches record which leaves
 * are neighbours, and a gap is reported between all other pairs.
 */

/* The numbers of the meta pages, which no leaf can have. */
enum { TREE_START, TREE_END };

struct leaf {
    uint64_t number;
    size_t keys_at; /* in `keys`: its first intact key, and then its last */
    uint16_t first_len, last_len;
};

struct search {
    struct pl_store_verifier_totals totals;
    struct pl_reason cause;
    uint64_t *successors; /* for each page, its neighbour with higher keys; 0: unknown */

    uint64_t reached_count, last_reached; /* leaves of the walk */
    bool has_damage_since;

    struct pl_buf leaves, keys;
    struct leaf current; /* of the scan */
    uint64_t entry_count;
};

static size_t count_leaves(const struct search *search)
{
    return search->leaves.len / sizeof(struct leaf);
}

static const struct leaf *leaf_at(const struct search *search, size_t i)
{
    return (const struct leaf *)(const void *)search->leaves.data + i;
}

/* ---- the walk --------------------------------------------------------------------------------------- */

static int ignore_record(void *arg, struct pl_bytes key, struct pl_bytes value)
{
    (void)arg, (void)key, (void)value;
    return 0;
}

static void note_damage(void *arg, struct pl_bytes least, const char *sentence)
{
    struct search *search = arg;

    (void)least;
    search->has_damage_since = true;
    pl_reason_set(&search->cause, PL_ECORRUPT, "%s", sentence);
}

static void reach(struct search *search, uint64_t number)
{
    if (!search->has_damage_since)
        search->successors[search->last_reached] = number;
    search->last_reached = number;
    search->has_damage_since = false;
}

static void note_reached_page(void *arg, const uint8_t *page, uint32_t node_count)
{
    struct search *search = arg;

    (void)node_count;
    if (pl_page_flags(page) != PL_PAGE_LEAF)
        return;
    reach(search, pl_page_number(page));
    search->reached_count++;
}

/* ---- the scan --------------------------------------------------------------------------------------- */

static void ignore_damage(void *arg, struct pl_bytes least, const char *sentence)
{
    (void)arg, (void)least, (void)sentence;
}

static void note_scanned_page(void *arg, const uint8_t *page, uint32_t node_count)
{
    struct search *search = arg;

    if (pl_page_flags(page) == PL_PAGE_LEAF) {
        search->entry_count += node_count;
        return;
    }
    for (uint32_t i = 1; i < node_count; i++) {
        uint64_t left = pl_page_node_child(page + pl_page_slot(page, i - 1));

        if (left > TREE_END && left < search->totals.page_count && search->successors[left] == 0)
            search->successors[left] = pl_page_node_child(page + pl_page_slot(page, i));
    }
}

static int note_key(void *arg, struct pl_bytes key, struct pl_bytes value)
{
    struct search *search = arg;
    struct leaf *leaf = &search->current;

    (void)value;
    if (leaf->first_len == 0) {
        leaf->first_len = (uint16_t)key.len;
        pl_buf_append_bytes(&search->keys, key);
    }
    search->keys.len -= leaf->last_len;
    leaf->last_len = (uint16_t)key.len;
    pl_buf_append_bytes(&search->keys, key);
    return pl_buf_status(&search->keys);
}

static int scan(struct search *search, struct pl_store_verifier *verifier)
{
    const struct pl_store_visitor visitor = { note_key, ignore_damage, search, note_scanned_page };
    int rc = 0;

    for (uint64_t number = PL_STORE_FIRST_PAGE; rc == 0 && number < search->totals.page_count;) {
        search->current = (struct leaf){ .number = number, .keys_at = search->keys.len };
        rc = pl_store_verifier_visit_page(verifier, &visitor, &number);
        if (search->current.first_len > 0)
            pl_buf_append(&search->leaves, &search->current, sizeof search->current);
    }
    return rc != 0 ? rc : pl_buf_status(&search->leaves);
}

/* ---- the result ------------------------------------------------------------------------------------- */

static struct pl_bytes first_key(const struct search *search, const struct leaf *leaf)
{
    return pl_bytes(search->keys.data + leaf->keys_at, leaf->first_len);
}

static struct pl_bytes last_key(const struct search *search, const struct leaf *leaf)
{
    return pl_bytes(search->keys.data + leaf->keys_at + leaf->first_len, leaf->last_len);
}

static int compare_leaves(const void *a, const void *b, void *search)
{
    return pl_bytes_compare(first_key(search, a), first_key(search, b));
}

/* PL_ECORRUPT: an old leaf is among them, as after a write that the disk has lost. */
static int sort_leaves(struct search *search)
{
    size_t count = count_leaves(search);

    if (count > search->totals.leaf_count ||
        (count == search->totals.leaf_count && search->entry_count != search->totals.entry_count))
        return PL_ECORRUPT;
    qsort_r(search->leaves.data, count, sizeof(struct leaf), compare_leaves, search);
    for (size_t i = 1; i < count; i++)
        if (pl_bytes_compare(last_key(search, leaf_at(search, i - 1)),
                             first_key(search, leaf_at(search, i))) >= 0)
            return PL_ECORRUPT;
    return 0;
}

/* PL_ENOTFOUND: the root leads to all intact leaves. PL_ECORRUPT, PL_EIO: there is no proof. */
static int find_leaves(struct search *search, const struct pl_disk *disk, const char *path,
                       const struct pl_checkpoint_facts *facts)
{
    const struct pl_store_visitor walk = { ignore_record, note_damage, search, note_reached_page };
    struct pl_store_verifier *verifier;
    int rc = pl_store_verifier_open_pages(disk, path, facts, &search->totals, &verifier, NULL);

    if (rc != 0)
        return rc;
    search->successors = calloc(search->totals.page_count, sizeof *search->successors);
    rc = search->successors == NULL ? PL_ENOMEM : pl_store_visit_file(disk, path, facts, &walk, NULL);
    if (rc == 0 && search->cause.text[0] != '\0' && search->reached_count < search->totals.leaf_count) {
        reach(search, TREE_END);
        rc = scan(search, verifier);
    }
    pl_store_verifier_close(verifier);
    if (rc != 0)
        return rc;
    return count_leaves(search) > search->reached_count ? sort_leaves(search) : PL_ENOTFOUND;
}

static int visit_leaves(const struct search *search, struct pl_store_verifier *verifier,
                        const struct pl_store_visitor *visitor)
{
    size_t count = count_leaves(search);
    uint64_t previous = TREE_START;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i <= count; i++) {
        uint64_t number = i < count ? leaf_at(search, i)->number : TREE_END;

        if (count < search->totals.leaf_count && search->successors[previous] != number)
            visitor->damage(visitor->arg, pl_str(""), search->cause.text);
        previous = number;
        if (i < count)
            rc = pl_store_verifier_visit_page(verifier, visitor, &number);
    }
    return rc;
}

int pl_leaf_search_visit(const struct pl_disk *disk, const char *path,
                         const struct pl_checkpoint_facts *facts, const struct pl_store_visitor *visitor,
                         bool *is_searched, struct pl_reason *cause, struct pl_reason *why)
{
    struct pl_store_verifier *verifier = NULL;
    struct search search = { 0 };
    int rc = find_leaves(&search, disk, path, facts);

    *is_searched = rc == 0 || rc == PL_ENOTFOUND;
    if (rc == 0) {
        *cause = search.cause;
        rc = pl_store_verifier_open_pages(disk, path, facts, &search.totals, &verifier, why);
        if (rc == 0)
            rc = visit_leaves(&search, verifier, visitor);
    } else if (rc != PL_ENOMEM) {
        rc = pl_store_visit_file(disk, path, facts, visitor, why);
    }
    pl_store_verifier_close(verifier);
    pl_buf_deinit(&search.leaves);
    pl_buf_deinit(&search.keys);
    free(search.successors);
    return rc;
}
