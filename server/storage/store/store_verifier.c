/* SPDX-License-Identifier: MIT */
#include "storage/store/store_verifier.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/store/dictionaries.h"
#include "storage/store/discards.h"
#include "storage/store/page.h"
#include "storage/store/store.h"

/*
 * A walk down each tree, one page at a time, with the path kept in `levels`:
 *
 *     branches of the main tree   first and by themselves: the few pages that lead to all others
 *     the free tree, whole        its pages, and the pages that it calls free
 *     the main tree, whole
 *
 * `seen` has a bit for every page. So a page that occurs twice is found the second time, and a loop in the
 * file cannot make this walk endless.
 */
#define DEPTH_MAX       32                  /* what LMDB's cursors can hold */
#define UNWRITTEN_MAX   (UINT64_C(1) << 20) /* pages at the end that LMDB took and never wrote: far fewer */
#define TREE_KIND_FLAGS 0x7f                /* the rest are flags of the environment */

enum phase { BRANCHES, FREE_TREE, MAIN_TREE, DONE };

/* A page on the path from the root. Bounds are views into the pages of the levels above. */
struct level {
    uint8_t *page;
    uint64_t number;
    uint32_t next;  /* child to visit */
    uint32_t count; /* of children; 0 in a leaf */
    struct pl_bytes low, high;
    bool has_low, has_high;
};

struct pl_store_verifier {
    const struct pl_disk *disk;
    struct pl_file *file;
    const char *path; /* the file's */
    uint8_t meta[PL_PAGE_META_BYTES];
    uint32_t page_bytes;
    uint64_t last_page;
    uint64_t file_bytes;

    enum phase phase;
    struct pl_page_tree tree; /* the one being walked */
    struct pl_page_tree counted;
    struct level levels[DEPTH_MAX];
    uint32_t depth; /* levels on the path; 0: before the root */

    uint64_t *seen;
    uint64_t *nodes_seen; /* of one page: a bit for every two bytes */
    char *value;          /* a long value, while its checksum is computed */
    size_t value_capacity;
    struct pl_store_verifier_report report;
    struct pl_reason *why;
    const struct pl_store_visitor *visitor; /* may be NULL */
    int visitor_rc;
    struct pl_discards discards; /* their markers come before their keyspaces */
    bool forgives_dictionaries;
    bool has_skipped_damage; /* so the totals cannot agree */
};

/* ---- saying what is wrong ---- */

__attribute__((format(printf, 2, 3))) static int damage(struct pl_store_verifier *verifier,
                                                        const char *format, ...)
{
    char what[256];
    va_list args;

    va_start(args, format);
    vsnprintf(what, sizeof what, format, args);
    va_end(args);
    return pl_reason_set(verifier->why, PL_ECORRUPT, "%s is damaged: %s", verifier->path, what);
}

/* True if the branches above the current page allow it only keys of one discarded keyspace. */
static bool is_discarded(const struct pl_store_verifier *verifier)
{
    const struct level *level = &verifier->levels[verifier->depth - 1];

    return level->has_low && level->has_high && pl_span_of(level->low) == pl_span_of(level->high) &&
           pl_discards_have(&verifier->discards, pl_span_of(level->low));
}

/* `key` is that of the damaged record. If it is empty, the whole current page is damaged. */
static bool is_spare(const struct pl_store_verifier *verifier, struct pl_bytes key)
{
    const struct level *level = &verifier->levels[verifier->depth - 1];

    return verifier->forgives_dictionaries &&
           (pl_dictionaries_own_key(key) ||
            (level->has_low && level->has_high && pl_dictionaries_own_key(level->low) &&
             pl_dictionaries_own_key(level->high)));
}

/* Damage is no failure where nobody reads or writes any more, and nowhere with a visitor. */
static int forgive_record(struct pl_store_verifier *verifier, struct pl_bytes key, int rc)
{
    const struct level *level;

    if (verifier->visitor_rc != 0 || (rc != PL_ECORRUPT && rc != PL_EIO))
        return rc;
    if (is_discarded(verifier) || is_spare(verifier, key)) {
        verifier->has_skipped_damage = true;
        return pl_reason_set(verifier->why, 0, "%s", "");
    }
    if (verifier->visitor == NULL)
        return rc;
    level = &verifier->levels[verifier->depth - 1];
    if (verifier->phase == MAIN_TREE)
        verifier->visitor->damage(verifier->visitor->arg, key.len == 0 && level->has_low ? level->low : key,
                                  pl_reason_text(verifier->why, rc));
    return 0;
}

static int forgive(struct pl_store_verifier *verifier, int rc)
{
    return forgive_record(verifier, pl_str(""), rc);
}

void pl_store_verifier_forgive_dictionaries(struct pl_store_verifier *verifier)
{
    verifier->forgives_dictionaries = true;
}

/* ---- pages ---- */

static int claim(struct pl_store_verifier *verifier, uint64_t number, const char *as)
{
    uint64_t bit = UINT64_C(1) << (number & 63);

    if (number < 2 || number > verifier->last_page)
        return damage(verifier, "page %" PRIu64 " (%s) is none of its %" PRIu64 " pages", number, as,
                      verifier->last_page + 1);
    if ((verifier->seen[number >> 6] & bit) != 0)
        return damage(verifier, "page %" PRIu64 " (%s) is used twice", number, as);
    verifier->seen[number >> 6] |= bit;
    return 0;
}

static int read_at(struct pl_store_verifier *verifier, void *to, size_t len, uint64_t number)
{
    uint64_t offset = number * verifier->page_bytes;
    size_t got = 0;
    int rc;

    if (offset > verifier->file_bytes || len > verifier->file_bytes - offset)
        return damage(verifier, "page %" PRIu64 " lies beyond the end of the file", number);
    rc = pl_disk_read(verifier->disk, verifier->file, to, len, offset, &got, verifier->why);
    if (rc == 0 && got != len)
        return damage(verifier, "page %" PRIu64 " lies beyond the end of the file", number);
    return rc;
}

static bool in_free_tree(const struct pl_store_verifier *verifier)
{
    return verifier->phase == FREE_TREE;
}

/* ---- nodes: where they lie ---- */

/* False when some of these bytes belong to another node already. */
static bool claim_bytes(struct pl_store_verifier *verifier, uint32_t from, uint32_t to)
{
    for (uint32_t at = from / 2; at < to / 2; at++) {
        uint64_t bit = UINT64_C(1) << (at & 63);

        if ((verifier->nodes_seen[at >> 6] & bit) != 0)
            return false;
        verifier->nodes_seen[at >> 6] |= bit;
    }
    return true;
}

static int check_node_place(struct pl_store_verifier *verifier, const struct level *level, uint32_t i,
                            bool leaf, uint32_t *total)
{
    uint32_t at = pl_page_slot(level->page, i);
    const uint8_t *node = level->page + at;
    uint32_t room, bytes;

    if (at < pl_page_upper(level->page) || (at & 1) != 0 ||
        at + PL_PAGE_NODE_HEADER_BYTES > verifier->page_bytes)
        return damage(verifier, "page %" PRIu64 " has node %u at a wrong place", level->number, i);
    room = verifier->page_bytes - at;
    if (leaf && pl_page_node_value_len(node) > room && (pl_page_node_flags(node) & PL_PAGE_NODE_BIG) == 0)
        return damage(verifier, "page %" PRIu64 " has node %u with a value that leaves it", level->number, i);
    bytes = (pl_page_node_bytes(node, leaf) + 1) & ~1u;
    if (bytes > room)
        return damage(verifier, "page %" PRIu64 " has node %u, which leaves it", level->number, i);
    if (!claim_bytes(verifier, at, at + bytes))
        return damage(verifier, "page %" PRIu64 " has node %u on top of another", level->number, i);
    *total += bytes;
    return 0;
}

static int check_layout(struct pl_store_verifier *verifier, const struct level *level, bool leaf,
                        uint32_t *count)
{
    uint32_t lower = pl_page_lower(level->page), upper = pl_page_upper(level->page);
    uint32_t total = 0;
    int rc;

    if (lower < PL_PAGE_HEADER_BYTES || (lower & 1) != 0 || upper < lower || upper > verifier->page_bytes)
        return damage(verifier, "page %" PRIu64 " has impossible bounds", level->number);
    *count = (lower - PL_PAGE_HEADER_BYTES) / 2;
    if (*count < (leaf || in_free_tree(verifier) ? 1u : 2u))
        return damage(verifier, "page %" PRIu64 " has too few nodes", level->number);
    memset(verifier->nodes_seen, 0, verifier->page_bytes / 16);
    for (uint32_t i = 0; i < *count; i++) {
        rc = check_node_place(verifier, level, i, leaf, &total);
        if (rc != 0)
            return rc;
    }
    if (total != verifier->page_bytes - upper)
        return damage(verifier, "page %" PRIu64 " has a hole between its nodes", level->number);
    return 0;
}

static int check_header(struct pl_store_verifier *verifier, const struct level *level, bool leaf)
{
    if (pl_page_number(level->page) != level->number)
        return damage(verifier, "page %" PRIu64 " says that it is page %" PRIu64, level->number,
                      pl_page_number(level->page));
    if (pl_page_flags(level->page) != (leaf ? PL_PAGE_LEAF : PL_PAGE_BRANCH))
        return damage(verifier, "page %" PRIu64 " is of a wrong kind (%u)", level->number,
                      pl_page_flags(level->page));
    return 0;
}

/* ---- keys: what they are, and in which order ---- */

static const uint8_t *node_of(const struct level *level, uint32_t i)
{
    return level->page + pl_page_slot(level->page, i);
}

static struct pl_bytes key_of(const struct level *level, uint32_t i)
{
    const uint8_t *node = node_of(level, i);

    return pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES, pl_page_node_key_len(node));
}

static int compare(const struct pl_store_verifier *verifier, struct pl_bytes a, struct pl_bytes b)
{
    uint64_t x, y;

    if (!in_free_tree(verifier))
        return pl_bytes_compare(a, b);
    x = pl_get_le64(a.data);
    y = pl_get_le64(b.data);
    return x < y ? -1 : x > y;
}

static int check_key(struct pl_store_verifier *verifier, const struct level *level, uint32_t i,
                     uint32_t first)
{
    struct pl_bytes key = key_of(level, i);

    if (in_free_tree(verifier) ? key.len != 8 : key.len == 0 || key.len > PL_STORE_KEY_MAX)
        return damage(verifier, "page %" PRIu64 " has node %u with a key of %zu bytes", level->number, i,
                      key.len);
    if (i > first && compare(verifier, key_of(level, i - 1), key) >= 0)
        return damage(verifier, "page %" PRIu64 " has its keys out of order at node %u", level->number, i);
    if (level->has_low && compare(verifier, key, level->low) < 0)
        return damage(verifier, "page %" PRIu64 " has a key at node %u that belongs before it", level->number,
                      i);
    if (level->has_high && compare(verifier, key, level->high) >= 0)
        return damage(verifier, "page %" PRIu64 " has a key at node %u that belongs after it", level->number,
                      i);
    return 0;
}

/* A branch's first key is never compared: its child holds everything below the second key. */
static int check_keys(struct pl_store_verifier *verifier, const struct level *level, bool leaf,
                      uint32_t count)
{
    uint32_t first = leaf ? 0 : 1;

    for (uint32_t i = first; i < count; i++) {
        int rc = check_key(verifier, level, i, first);

        if (rc != 0)
            return rc;
    }
    return 0;
}

/* ---- values ---- */

static int reserve_value(struct pl_store_verifier *verifier, size_t len)
{
    char *more;

    if (len <= verifier->value_capacity)
        return 0;
    more = realloc(verifier->value, len);
    if (more == NULL)
        return PL_ENOMEM;
    verifier->value = more;
    verifier->value_capacity = len;
    return 0;
}

static int check_run(struct pl_store_verifier *verifier, uint64_t number, uint32_t value_len, uint64_t *run)
{
    uint8_t header[PL_PAGE_HEADER_BYTES];
    uint64_t least =
        ((uint64_t)value_len + PL_PAGE_HEADER_BYTES + verifier->page_bytes - 1) / verifier->page_bytes;
    int rc;

    if (number < 2 || number > verifier->last_page)
        return damage(verifier, "a long value stands at page %" PRIu64 ", which is none of its pages",
                      number);
    rc = read_at(verifier, header, sizeof header, number);
    if (rc != 0)
        return rc;
    *run = pl_page_run(header);
    if (pl_page_number(header) != number || pl_page_flags(header) != PL_PAGE_OVERFLOW)
        return damage(verifier, "page %" PRIu64 " should begin a long value, and does not", number);
    /* A value that was replaced by a shorter one keeps its pages, so there may be more than needed. */
    if (*run < least || *run > verifier->last_page + 1 - number)
        return damage(verifier, "the long value at page %" PRIu64 " has an impossible number of pages",
                      number);
    return 0;
}

static int read_long_value(struct pl_store_verifier *verifier, const uint8_t *node, struct pl_bytes *out)
{
    uint64_t number = pl_get_le64(node + PL_PAGE_NODE_HEADER_BYTES + pl_page_node_key_len(node));
    uint32_t len = pl_page_node_value_len(node);
    uint64_t run = 0;
    int rc = check_run(verifier, number, len, &run);

    for (uint64_t i = 0; rc == 0 && i < run; i++)
        rc = claim(verifier, number + i, "of a long value");
    if (rc != 0)
        return rc;
    if (number * verifier->page_bytes + PL_PAGE_HEADER_BYTES + len > verifier->file_bytes)
        return damage(verifier, "the long value at page %" PRIu64 " lies beyond the end of the file", number);
    rc = reserve_value(verifier, (size_t)PL_PAGE_HEADER_BYTES + len);
    if (rc == 0)
        rc = read_at(verifier, verifier->value, (size_t)PL_PAGE_HEADER_BYTES + len, number);
    if (rc != 0)
        return rc;
    verifier->counted.overflow_pages += run;
    verifier->report.overflow_pages += run;
    *out = pl_bytes(verifier->value + PL_PAGE_HEADER_BYTES, len);
    return 0;
}

static int check_checksum(struct pl_store_verifier *verifier, const struct level *level, uint32_t i,
                          struct pl_bytes value)
{
    struct pl_bytes own;

    if (value.len < PL_STORE_CHECKSUM_BYTES)
        return damage(verifier, "page %" PRIu64 " has node %u with a value too short for its checksum",
                      level->number, i);
    own = pl_bytes(value.data + PL_STORE_CHECKSUM_BYTES, value.len - PL_STORE_CHECKSUM_BYTES);
    if (pl_get_le64(value.data) != pl_store_checksum(key_of(level, i), own))
        return damage(verifier, "page %" PRIu64 " has node %u with a value that fails its checksum",
                      level->number, i);
    if (pl_discard_is_marker(key_of(level, i)) &&
        pl_discards_set(&verifier->discards, key_of(level, i), false) != 0)
        return PL_ENOMEM;
    verifier->report.entry_count++;
    verifier->report.value_bytes += own.len;
    if (verifier->visitor != NULL)
        verifier->visitor_rc = verifier->visitor->record(verifier->visitor->arg, key_of(level, i), own);
    return verifier->visitor_rc;
}

/*
 * An entry has a transaction's number as its key. Its value is how many pages that transaction gave back, and
 * which, the last one first.
 */
static int check_free_list(struct pl_store_verifier *verifier, const struct level *level, uint32_t i,
                           struct pl_bytes value)
{
    uint64_t count, before = UINT64_MAX;

    if (value.len < 8 || value.len % 8 != 0 || pl_get_le64(value.data) > value.len / 8 - 1)
        return damage(verifier, "page %" PRIu64 " has node %u with a free list of a wrong length",
                      level->number, i);
    if (pl_get_le64(key_of(level, i).data) > verifier->report.txn_id)
        return damage(verifier, "page %" PRIu64 " has a free list of a transaction yet to come",
                      level->number);
    count = pl_get_le64(value.data);
    for (uint64_t at = 1; at <= count; at++) {
        uint64_t number = pl_get_le64(value.data + 8 * at);
        int rc;

        if (number >= before)
            return damage(verifier, "page %" PRIu64 " has node %u with a free list out of order",
                          level->number, i);
        rc = claim(verifier, number, "free");
        if (rc != 0)
            return rc;
        before = number;
    }
    verifier->report.free_pages += count;
    return 0;
}

static int check_value(struct pl_store_verifier *verifier, const struct level *level, uint32_t i)
{
    const uint8_t *node = node_of(level, i);
    struct pl_bytes value;
    int rc;

    if ((pl_page_node_flags(node) & ~PL_PAGE_NODE_BIG) != 0)
        return damage(verifier, "page %" PRIu64 " has node %u of a wrong kind", level->number, i);
    if ((pl_page_node_flags(node) & PL_PAGE_NODE_BIG) != 0) {
        rc = read_long_value(verifier, node, &value);
        if (rc != 0)
            return rc;
    } else {
        value = pl_bytes(node + PL_PAGE_NODE_HEADER_BYTES + pl_page_node_key_len(node),
                         pl_page_node_value_len(node));
    }
    verifier->counted.entries++;
    return in_free_tree(verifier) ? check_free_list(verifier, level, i, value)
                                  : check_checksum(verifier, level, i, value);
}

/* ---- the walk ---- */

static int check_leaf(struct pl_store_verifier *verifier, struct level *level, uint32_t count)
{
    level->count = 0;
    verifier->counted.leaf_pages++;
    verifier->report.leaf_pages++;
    for (uint32_t i = 0; i < count; i++) {
        int rc = forgive_record(verifier, key_of(level, i), check_value(verifier, level, i));

        if (rc != 0)
            return rc;
    }
    return 0;
}

static void count_branch(struct pl_store_verifier *verifier, struct level *level, uint32_t count)
{
    level->count = count;
    if (verifier->phase == BRANCHES && verifier->depth + 1 >= verifier->tree.depth)
        level->count = 0; /* its children are leaves, which are checked later */
    verifier->counted.branch_pages++;
    if (verifier->phase != BRANCHES)
        verifier->report.branch_pages++;
}

/* Check the page of the last level, whose number and bounds are set. */
static int visit(struct pl_store_verifier *verifier)
{
    struct level *level = &verifier->levels[verifier->depth - 1];
    bool leaf = verifier->depth == verifier->tree.depth;
    uint32_t count = 0;
    int rc;

    rc = claim(verifier, level->number, leaf ? "a leaf" : "a branch");
    if (rc == 0 && level->page == NULL) {
        level->page = malloc(verifier->page_bytes);
        rc = level->page != NULL ? 0 : PL_ENOMEM;
    }
    if (rc == 0)
        rc = read_at(verifier, level->page, verifier->page_bytes, level->number);
    if (rc == 0)
        rc = check_header(verifier, level, leaf);
    if (rc == 0)
        rc = check_layout(verifier, level, leaf, &count);
    if (rc == 0)
        rc = check_keys(verifier, level, leaf, count);
    level->next = level->count = 0;
    if (rc != 0)
        return forgive(verifier, rc);
    if (verifier->phase == MAIN_TREE && verifier->visitor != NULL && verifier->visitor->page != NULL)
        verifier->visitor->page(verifier->visitor->arg, level->page, count);
    if (leaf)
        return check_leaf(verifier, level, count);
    count_branch(verifier, level, count);
    return 0;
}

static void descend(struct pl_store_verifier *verifier)
{
    struct level *above = &verifier->levels[verifier->depth - 1];
    struct level *below = &verifier->levels[verifier->depth];
    uint32_t i = above->next++;
    uint32_t total = (pl_page_lower(above->page) - PL_PAGE_HEADER_BYTES) / 2u;

    below->number = pl_page_node_child(node_of(above, i));
    below->has_low = i > 0 || above->has_low;
    below->low = i > 0 ? key_of(above, i) : above->low;
    below->has_high = i + 1 < total || above->has_high;
    below->high = i + 1 < total ? key_of(above, i + 1) : above->high;
    verifier->depth++;
}

static int check_totals(struct pl_store_verifier *verifier)
{
    const struct pl_page_tree *said = &verifier->tree, *counted = &verifier->counted;

    if (said->branch_pages != counted->branch_pages)
        return damage(verifier, "it has %" PRIu64 " branch pages and says %" PRIu64, counted->branch_pages,
                      said->branch_pages);
    if (verifier->phase == BRANCHES)
        return 0;
    if (said->leaf_pages != counted->leaf_pages || said->overflow_pages != counted->overflow_pages)
        return damage(verifier,
                      "it has %" PRIu64 " leaf and %" PRIu64 " long value pages, and says %" PRIu64
                      " and %" PRIu64,
                      counted->leaf_pages, counted->overflow_pages, said->leaf_pages, said->overflow_pages);
    if (said->entries != counted->entries)
        return damage(verifier, "it has %" PRIu64 " entries and says %" PRIu64, counted->entries,
                      said->entries);
    return 0;
}

static void count_lost(struct pl_store_verifier *verifier)
{
    uint64_t seen = 2; /* the meta pages */

    for (uint64_t i = 0; i <= verifier->last_page >> 6; i++)
        seen += (uint64_t)__builtin_popcountll(verifier->seen[i]);
    verifier->report.lost_pages = verifier->last_page + 1 - seen;
}

static size_t seen_bytes(const struct pl_store_verifier *verifier)
{
    return (size_t)((verifier->last_page >> 6) + 1) * sizeof *verifier->seen;
}

static int begin_phase(struct pl_store_verifier *verifier, enum phase phase)
{
    bool is_free_tree = phase == FREE_TREE;

    if (verifier->phase == BRANCHES && phase != BRANCHES)
        memset(verifier->seen, 0, seen_bytes(verifier));
    verifier->phase = phase;
    verifier->depth = 0;
    verifier->counted = (struct pl_page_tree){ 0 };
    if (phase == DONE) {
        count_lost(verifier);
        return 0;
    }
    verifier->tree = pl_meta_tree(verifier->meta, is_free_tree ? PL_META_FREE_TREE : PL_META_MAIN_TREE);
    if (is_free_tree ? (verifier->tree.flags & TREE_KIND_FLAGS) != PL_TREE_INTEGER_KEYS
                     : verifier->tree.flags != 0)
        return damage(verifier, "a tree is of a wrong kind");
    if (verifier->tree.depth > DEPTH_MAX ||
        (verifier->tree.depth == 0) != (verifier->tree.root == PL_PAGE_NONE))
        return damage(verifier, "a tree has an impossible depth of %u", verifier->tree.depth);
    return 0;
}

static int enter_root(struct pl_store_verifier *verifier)
{
    struct level *root = &verifier->levels[0];

    root->number = verifier->tree.root;
    root->has_low = root->has_high = false;
    verifier->depth = 1;
    return visit(verifier);
}

static bool is_empty(const struct pl_store_verifier *verifier)
{
    return verifier->tree.depth == 0 || (verifier->phase == BRANCHES && verifier->tree.depth == 1);
}

static int end_phase(struct pl_store_verifier *verifier)
{
    int rc = verifier->visitor != NULL || verifier->has_skipped_damage ? 0 : check_totals(verifier);

    return rc != 0 ? rc : begin_phase(verifier, verifier->phase + 1);
}

/* One page, or the end of a phase. */
static int advance(struct pl_store_verifier *verifier)
{
    if (verifier->depth == 0)
        return is_empty(verifier) ? end_phase(verifier) : enter_root(verifier);
    while (verifier->depth > 0) {
        struct level *level = &verifier->levels[verifier->depth - 1];

        if (level->next < level->count) {
            descend(verifier);
            return visit(verifier);
        }
        verifier->depth--;
    }
    return end_phase(verifier);
}

int pl_store_verifier_step(struct pl_store_verifier *verifier, uint64_t pages, struct pl_reason *why)
{
    int rc = 0;

    verifier->why = why;
    while (rc == 0 && pages-- > 0 && verifier->phase != DONE)
        rc = advance(verifier);
    verifier->why = NULL;
    return rc;
}

bool pl_store_verifier_done(const struct pl_store_verifier *verifier)
{
    return verifier->phase == DONE;
}

const struct pl_store_verifier_report *pl_store_verifier_report(const struct pl_store_verifier *verifier)
{
    return &verifier->report;
}

/* ---- opening ---- */

static bool is_page_size(uint32_t bytes)
{
    return bytes >= PL_PAGE_BYTES_MIN && bytes <= PL_PAGE_BYTES_MAX && (bytes & (bytes - 1)) == 0;
}

/* LMDB uses the newer of the two, and requires that both are meta pages. */
static int learn_meta(struct pl_store_verifier *verifier)
{
    uint8_t other[PL_PAGE_META_BYTES];
    int rc;

    verifier->page_bytes = PL_PAGE_BYTES_MIN;
    rc = read_at(verifier, verifier->meta, sizeof verifier->meta, 0);
    if (rc != 0)
        return rc;
    if (!pl_meta_plausible(verifier->meta) || !is_page_size(pl_meta_page_bytes(verifier->meta)))
        return damage(verifier, "its first page is no meta page");
    verifier->page_bytes = pl_meta_page_bytes(verifier->meta);
    rc = read_at(verifier, other, sizeof other, 1);
    if (rc != 0)
        return rc;
    if (!pl_meta_plausible(other) || pl_meta_page_bytes(other) != verifier->page_bytes)
        return damage(verifier, "its second page is no meta page");
    if (pl_meta_txn_id(other) > pl_meta_txn_id(verifier->meta))
        memcpy(verifier->meta, other, sizeof other);
    return 0;
}

static int take_facts(struct pl_store_verifier *verifier, const struct pl_checkpoint_facts *facts)
{
    const uint8_t *const meta[2] = { facts->meta[0], facts->meta[1] };

    memcpy(verifier->meta, meta[pl_meta_txn_id(meta[1]) > pl_meta_txn_id(meta[0])], sizeof verifier->meta);
    verifier->page_bytes = facts->page_bytes;
    if (verifier->visitor == NULL && (facts->last_page + 1) * facts->page_bytes > verifier->file_bytes)
        return damage(verifier, "it has %" PRIu64 " bytes, too few for %" PRIu64 " pages",
                      verifier->file_bytes, facts->last_page + 1);
    return 0;
}

static int prepare(struct pl_store_verifier *verifier)
{
    verifier->last_page = pl_meta_last_page(verifier->meta);
    verifier->report.txn_id = pl_meta_txn_id(verifier->meta);
    verifier->report.page_count = verifier->last_page + 1;
    if (verifier->last_page < 1 ||
        verifier->last_page > verifier->file_bytes / verifier->page_bytes + UNWRITTEN_MAX)
        return damage(verifier, "it has %" PRIu64 " bytes, too few for the %" PRIu64 " pages it speaks of",
                      verifier->file_bytes, verifier->last_page);
    verifier->seen = calloc(1, seen_bytes(verifier));
    verifier->nodes_seen = calloc(1, verifier->page_bytes / 16);
    if (verifier->seen == NULL || verifier->nodes_seen == NULL)
        return PL_ENOMEM;
    return begin_phase(verifier, BRANCHES);
}

static int open_steps(struct pl_store_verifier *verifier, const char *path,
                      const struct pl_checkpoint_facts *facts)
{
    int rc = pl_disk_open(verifier->disk, path, PL_DISK_READ, &verifier->file, verifier->why);

    if (rc != 0)
        return rc;
    verifier->path = verifier->file->path;
    rc = pl_disk_size(verifier->disk, verifier->file, &verifier->file_bytes, verifier->why);
    if (rc == 0)
        rc = facts != NULL ? take_facts(verifier, facts) : learn_meta(verifier);
    return rc == 0 ? prepare(verifier) : rc;
}

static int open_verifier(const struct pl_disk *disk, const char *path,
                         const struct pl_checkpoint_facts *facts, const struct pl_store_visitor *visitor,
                         struct pl_store_verifier **out, struct pl_reason *why)
{
    struct pl_store_verifier *verifier = calloc(1, sizeof *verifier);
    int rc;

    if (verifier == NULL)
        return PL_ENOMEM;
    verifier->disk = disk;
    verifier->visitor = visitor;
    verifier->why = why;
    rc = open_steps(verifier, path, facts);
    verifier->why = NULL;
    if (rc != 0) {
        pl_store_verifier_close(verifier);
        return rc;
    }
    *out = verifier;
    return 0;
}

int pl_store_verifier_open(const struct pl_disk *disk, const char *path,
                           const struct pl_checkpoint_facts *facts, struct pl_store_verifier **out,
                           struct pl_reason *why)
{
    return open_verifier(disk, path, facts, NULL, out, why);
}

void pl_store_verifier_close(struct pl_store_verifier *verifier)
{
    if (verifier == NULL)
        return;
    for (int i = 0; i < DEPTH_MAX; i++)
        free(verifier->levels[i].page);
    pl_discards_deinit(&verifier->discards);
    free(verifier->value);
    free(verifier->nodes_seen);
    free(verifier->seen);
    pl_disk_close(verifier->disk, verifier->file);
    free(verifier);
}

/* The other checks would take a sound file of another format for a damaged one. */
static int check_format(const struct pl_disk *disk, const char *path, const struct pl_checkpoint_facts *facts,
                        struct pl_reason *why)
{
    uint8_t metas[2][PL_PAGE_META_BYTES] = { 0 };
    struct pl_file *file;
    size_t got;
    int rc = pl_disk_open(disk, path, PL_DISK_READ, &file, why);

    if (rc != 0)
        return rc;
    for (uint64_t i = 0; rc == 0 && i < 2; i++)
        rc = pl_disk_read(disk, file, metas[i], sizeof metas[i], i * facts->page_bytes, &got, why);
    pl_disk_close(disk, file);
    return rc != 0 ? rc : pl_checkpoint_check_format(path, metas[0], metas[1], why);
}

int pl_store_verify_file(const struct pl_disk *disk, const char *path,
                         const struct pl_checkpoint_facts *facts, struct pl_store_verifier_report *report,
                         struct pl_reason *why)
{
    struct pl_store_verifier *verifier;
    int rc = facts == NULL ? 0 : check_format(disk, path, facts, why);

    if (rc == 0)
        rc = pl_store_verifier_open(disk, path, facts, &verifier, why);
    if (rc != 0)
        return rc;
    rc = pl_store_verifier_step(verifier, UINT64_MAX, why);
    if (rc == 0 && report != NULL)
        *report = *pl_store_verifier_report(verifier);
    pl_store_verifier_close(verifier);
    return rc;
}

int pl_store_visit_file(const struct pl_disk *disk, const char *path, const struct pl_checkpoint_facts *facts,
                        const struct pl_store_visitor *visitor, struct pl_reason *why)
{
    struct pl_store_verifier *verifier;
    int rc = open_verifier(disk, path, facts, visitor, &verifier, why);

    if (rc != 0)
        return rc;
    rc = pl_store_verifier_step(verifier, UINT64_MAX, &(struct pl_reason){ 0 });
    pl_store_verifier_close(verifier);
    return rc;
}

/* ---- pages without their tree ---- */

/* A page that is neither free nor in a tree could be an old leaf. */
static int claim_free_pages(struct pl_store_verifier *verifier)
{
    const struct pl_page_tree *tree = &verifier->tree;
    int rc = begin_phase(verifier, FREE_TREE);

    while (rc == 0 && verifier->phase == FREE_TREE)
        rc = advance(verifier);
    if (rc != 0)
        return rc;
    count_lost(verifier);
    if (verifier->report.lost_pages != tree->branch_pages + tree->leaf_pages + tree->overflow_pages)
        return damage(verifier, "its free list does not have all pages that are not in use");
    return 0;
}

int pl_store_verifier_open_all_pages(const struct pl_disk *disk, const char *path,
                                     const struct pl_checkpoint_facts *facts,
                                     struct pl_store_verifier_totals *totals, struct pl_store_verifier **out,
                                     struct pl_reason *why)
{
    int rc = open_verifier(disk, path, facts, &(struct pl_store_visitor){ 0 }, out, why);

    if (rc != 0)
        return rc;
    (*out)->visitor = NULL; /* the file may be cut, but no damage to the free list is forgiven */
    *totals = (struct pl_store_verifier_totals){ (*out)->last_page + 1, (*out)->tree.leaf_pages,
                                                 (*out)->tree.entries };
    return 0;
}

int pl_store_verifier_open_pages(const struct pl_disk *disk, const char *path,
                                 const struct pl_checkpoint_facts *facts,
                                 struct pl_store_verifier_totals *totals, struct pl_store_verifier **out,
                                 struct pl_reason *why)
{
    struct pl_store_verifier *verifier;
    int rc = pl_store_verifier_open_all_pages(disk, path, facts, totals, &verifier, why);

    if (rc != 0)
        return rc;
    verifier->why = why;
    rc = claim_free_pages(verifier);
    verifier->why = NULL;
    if (rc != 0) {
        pl_store_verifier_close(verifier);
        return rc;
    }
    *out = verifier;
    return 0;
}

/* The further pages of a long value hold users' bytes, which may look like a leaf. So `*span` covers them. */
static int visit_alone(struct pl_store_verifier *verifier, uint64_t number, uint64_t *span)
{
    uint8_t header[PL_PAGE_HEADER_BYTES] = { 0 };
    int rc = (verifier->seen[number >> 6] >> (number & 63) & 1) != 0
                 ? damage(verifier, "page %" PRIu64 " is used twice", number)
                 : read_at(verifier, header, sizeof header, number);

    if (rc != 0)
        return forgive(verifier, rc);
    if (pl_page_number(header) != number || pl_page_flags(header) == PL_PAGE_OVERFLOW) {
        if (pl_page_number(header) == number && pl_page_run(header) > 0 &&
            pl_page_run(header) <= verifier->tree.overflow_pages)
            *span = pl_page_run(header);
        return forgive(verifier, damage(verifier, "page %" PRIu64 " is no leaf or branch", number));
    }
    verifier->tree.root = number;
    verifier->tree.depth = pl_page_flags(header) == PL_PAGE_LEAF ? 1 : 2;
    return enter_root(verifier);
}

int pl_store_verifier_visit_page(struct pl_store_verifier *verifier, const struct pl_store_visitor *visitor,
                                 uint64_t *number)
{
    struct pl_reason why = { 0 };
    uint64_t span = 1;
    int rc;

    verifier->visitor = visitor;
    verifier->why = &why;
    verifier->depth = 1;
    rc = visit_alone(verifier, *number, &span);
    verifier->visitor = NULL;
    verifier->why = NULL;
    *number += span;
    return rc;
}
