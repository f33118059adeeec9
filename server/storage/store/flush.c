/* SPDX-License-Identifier: MIT */
#include "storage/store/flush.h"

#include "storage/store/compression.h"
#include "storage/store/leaf_filler.h"
#include "storage/store/leaf_packer.h"
#include "storage/store/merge.h"
#include "storage/store/page_loader.h"
#include "storage/store/run_writer.h"
#include "storage/store/store_internal.h"
#include "storage/store/write_behind.h"

enum { NODES_AHEAD = 3, RUN_BYTES_MAX = 4 << 20, TIGHT_FACTOR = 4, STAGES_PER_TREE = 16 };
enum { PAGE_BYTES_PER_TABLE_BYTE = 4 }; /* at most, because pages can stay half empty */
enum { PACED_DIRTY_DIVISOR = 4, PACED_TREE_BYTES_MIN = 256 << 20 };

struct flush {
    struct pl_store *store;
    const struct pl_memtable *table;
    uint64_t dirty_bytes_max;
    const struct pl_flush_stages *stages;
    struct pl_flush_progress *progress;
    struct pl_leaf_packer packer;
    uint64_t replaced_bytes, dirty_bytes; /* of the tree's pages, in this call */
    atomic_size_t *done_count;
    struct pl_page_loader loader;
    struct pl_write_behind behind;
    bool is_tight;                       /* the store has runs, and the flush may lack space */
    bool writes_run;                     /* in this pass over the table. The other pass writes the tree */
    const struct pl_memtable_node *node; /* the first that is left */
    size_t count;                        /* of those that are done */
    struct pl_leaf_filler filler;
    struct pl_run_writer run; /* its `runs` is NULL in a store without them */
};

/* One transaction, or as many keys for the run. */
struct round {
    struct pl_txn *txn; /* NULL: no key has needed the tree yet */
    bool is_paced;
    uint64_t tree_bytes, run_bytes;
};

static bool is_for_run(const struct flush *flush, struct pl_bytes key)
{
    return flush->run.runs != NULL && pl_run_list_takes(flush->run.runs->current, key);
}

static int pack_leaves(struct flush *flush, const struct round *round)
{
    int rc = pl_leaf_filler_restore(&flush->filler, round->txn);

    return rc != 0 ? rc
                   : pl_leaf_packer_pack(&flush->packer, round->txn, pl_page_loader_is_on(&flush->loader));
}

static int put_into_tree(struct flush *flush, struct round *round, const struct pl_memtable_entry *entry)
{
    int rc = round->txn == NULL ? pl_txn_begin(flush->store, &round->txn) : 0;

    if (rc != 0)
        return rc;
    pl_page_loader_advance(&flush->loader, round->txn, flush->node, round->is_paced);
    rc = pl_leaf_packer_is_due(&flush->packer, round->txn, entry->key) ? pack_leaves(flush, round) : 0;
    if (rc != 0)
        return rc;
    pl_leaf_packer_add(&flush->packer, round->txn, entry->key);
    round->tree_bytes += entry->key.len + entry->value.len;
    rc = entry->tombstone ? pl_leaf_filler_delete(&flush->filler, round->txn, entry->key)
                          : pl_leaf_filler_put(&flush->filler, round->txn, entry->key, entry->value);
    if (rc == PL_ECORRUPT)
        flush->store->refused_span = flush->store->write_check.has_shrunk_near_damage
                                         ? flush->store->write_check.shrunk_span
                                         : pl_span_of(entry->key);
    return rc;
}

static int flush_node(struct flush *flush, struct round *round)
{
    struct pl_memtable_entry entry;

    pl_memtable_read(flush->node, &entry);
    entry.value = pl_compress(flush->store, &entry);
    if (!flush->writes_run)
        return pl_discards_have(&flush->store->discards, pl_span_of(entry.key))
                   ? 0
                   : put_into_tree(flush, round, &entry);
    round->run_bytes += entry.key.len + entry.value.len;
    return pl_run_writer_add(&flush->run, &(struct pl_run_record){ entry.key, entry.value, entry.tombstone },
                             NULL);
}

static const struct pl_memtable_node *look_ahead(const struct pl_memtable_node *node)
{
    for (int i = 0; i < NODES_AHEAD; i++)
        node = pl_memtable_next_ahead(node);
    return node;
}

static bool is_in_pass(const struct flush *flush, struct pl_bytes key)
{
    uint8_t kind = key.len > PL_STORE_KIND_AT ? (uint8_t)key.data[PL_STORE_KIND_AT] : 0;

    if (flush->progress->phase == PL_FLUSH_AT_ONCE)
        return is_for_run(flush, key) == flush->writes_run;
    return (kind < 64 && (flush->stages->last_kinds >> kind & 1) != 0) ==
           (flush->progress->phase == PL_FLUSH_LAST_KINDS);
}

/* The first node from `node` on that this pass writes. */
static const struct pl_memtable_node *skip_other_kinds(const void *arg, const struct pl_memtable_node *node)
{
    const struct flush *flush = arg;
    char room[PL_STORE_KIND_AT + 2];

    while (node != NULL && !is_in_pass(flush, pl_memtable_key(node))) {
        struct pl_bytes key = pl_memtable_key(node);

        node =
            pl_store_is_own_key(key) ? NULL : pl_memtable_seek(flush->table, pl_store_next_kind(key, room));
    }
    return node;
}

static void begin_pass(struct flush *flush, const struct pl_memtable_node *first)
{
    flush->node = first;
    flush->loader = (struct pl_page_loader){ .table = flush->table, .skip = skip_other_kinds, .arg = flush };
}

/*
 * A journal's sync waits for the pages that are on their way, and so do the clients' cold reads. So a large or cold flush that nobody
 * waits for sends few at a time.
 */
static bool is_paced(const struct flush *flush)
{
    const struct pl_pacer *pacer = &flush->store->pacer;
    bool is_cold = flush->run.runs == NULL && pl_page_loader_is_on(&flush->loader);

    return (flush->progress->phase == PL_FLUSH_STAGES || is_cold) &&
           pl_store_tree_bytes(flush->store) > PACED_TREE_BYTES_MIN && atomic_load(&pacer->is_on) &&
           !pl_pacer_is_hurried(pacer);
}

/* Neighbours in the order of keys lie anywhere in memory, so the nodes that come next are prefetched. */
static int fill_round(struct flush *flush, struct round *round)
{
    const struct pl_memtable_node *ahead = look_ahead(flush->node);
    uint64_t dirty_bytes_max = flush->dirty_bytes_max / (round->is_paced ? PACED_DIRTY_DIVISOR : 1);
    int rc = 0;

    while (flush->node != NULL && rc == 0 && round->run_bytes < RUN_BYTES_MAX &&
           (round->txn == NULL || flush->is_tight || pl_txn_dirty_bytes(round->txn) < dirty_bytes_max)) {
        if (!is_in_pass(flush, pl_memtable_key(flush->node))) {
            flush->node = skip_other_kinds(flush, flush->node);
            ahead = look_ahead(flush->node);
            continue;
        }
        ahead = pl_memtable_next_ahead(ahead);
        rc = flush_node(flush, round);
        flush->node = pl_memtable_next(flush->node);
        flush->count++;
    }
    if (rc == 0)
        rc = pack_leaves(flush, round);
    if (rc != 0)
        pl_txn_abort(round->txn);
    return rc;
}

/* What a merge replaces during a flush stays until the checkpoint, so a flush that may lack space asks for no extra steps. */
static int write_run(struct flush *flush)
{
    int rc = 0;

    flush->writes_run = true;
    for (begin_pass(flush, pl_memtable_first(flush->table)); flush->node != NULL && rc == 0;) {
        struct round round = { 0 };

        rc = fill_round(flush, &round);
        if (rc == 0 && round.run_bytes > 0)
            rc = pl_merge_catch_up(flush->run.runs, flush->is_tight ? 0 : round.run_bytes, NULL);
        atomic_store_explicit(flush->done_count, flush->count, memory_order_relaxed);
    }
    return rc != 0 ? rc : pl_run_writer_finish(&flush->run, NULL);
}

static int commit_round(struct flush *flush, const struct round *round)
{
    if (flush->node == NULL && flush->run.runs != NULL)
        return pl_run_writer_commit(&flush->run, round->txn, NULL);
    return round->txn == NULL ? 0 : pl_txn_commit(round->txn);
}

static int write_round(struct flush *flush)
{
    const struct pl_write_totals *totals = &flush->store->write_check.totals;
    struct round round = { .is_paced = is_paced(flush) };
    int rc = fill_round(flush, &round);
    uint64_t cold_bytes = 0;

    if (rc == 0 && round.txn != NULL) {
        if (round.is_paced && pl_page_loader_is_on(&flush->loader))
            cold_bytes = (uint64_t)totals->leaves * flush->store->page_bytes;
        flush->replaced_bytes += (uint64_t)(totals->leaves * flush->store->page_bytes + totals->value_bytes);
        flush->dirty_bytes += pl_txn_dirty_bytes(round.txn);
    }
    if (rc == 0)
        rc = commit_round(flush, &round);
    if (rc != 0)
        return rc;
    atomic_store_explicit(flush->done_count, flush->count, memory_order_relaxed);
    flush->store->is_partly_flushed = flush->node != NULL || flush->progress->phase == PL_FLUSH_STAGES;
    if (flush->node != NULL) {
        pl_write_behind_add(&flush->behind, round.is_paced);
        pl_pacer_spend_cold(&flush->store->pacer, round.tree_bytes, cold_bytes);
    }
    return 0;
}

static int write_tree(struct flush *flush)
{
    int rc = 0;

    flush->writes_run = false;
    for (begin_pass(flush, pl_memtable_first(flush->table)); flush->node != NULL && rc == 0;)
        rc = write_round(flush);
    return rc;
}

/* ---- stages ---- */

static uint64_t stage_bytes(const struct flush *flush)
{
    return flush->dirty_bytes_max / 4 + pl_store_tree_bytes(flush->store) / STAGES_PER_TREE;
}

/* Each key may lie in another leaf. */
static bool needs_stages(const struct flush *flush)
{
    uint64_t bytes =
        pl_memtable_count(flush->table) * flush->store->page_bytes + pl_memtable_size_bytes(flush->table);

    return flush->stages != NULL && flush->run.runs == NULL && bytes > stage_bytes(flush) &&
           pl_store_tree_bytes(flush->store) > stage_bytes(flush);
}

static int put_mark(const struct flush *flush)
{
    struct pl_txn *txn;
    int rc = pl_txn_begin(flush->store, &txn);

    if (rc != 0)
        return rc;
    rc = pl_txn_put(txn, flush->stages->mark_key, flush->stages->mark_value);
    if (rc == 0)
        return pl_txn_commit(txn);
    pl_txn_abort(txn);
    return rc;
}

/* After a failure, the next call goes on from the last commit. So once the last kinds have begun, no stage ends before the flush does. */
static int write_stage(struct flush *flush)
{
    struct pl_flush_progress *progress = flush->progress;
    uint64_t bytes = stage_bytes(flush);

    /* LMDB does not reuse what the pinned commit itself has freed, so a stage should have several. */
    if (flush->dirty_bytes_max > bytes)
        flush->dirty_bytes_max = bytes;
    flush->count = atomic_load_explicit(flush->done_count, memory_order_relaxed);
    for (begin_pass(flush, progress->next); flush->node != NULL; progress->next = flush->node) {
        int rc;

        if (progress->phase == PL_FLUSH_STAGES && flush->replaced_bytes >= bytes &&
            flush->dirty_bytes >= bytes)
            return flush->stages->mark_key.len == 0 ? 0 : put_mark(flush);
        rc = write_round(flush);
        if (rc != 0)
            return rc;
        if (flush->node == NULL && progress->phase == PL_FLUSH_STAGES) {
            progress->phase = PL_FLUSH_LAST_KINDS;
            begin_pass(flush, pl_memtable_first(flush->table));
        }
    }
    return 0;
}

/* ---- the whole flush ---- */

/*
 * Merges free nothing without a checkpoint, and half a flush allows none. So the run comes first, and on a tight disk the tree gets only
 * one commit. A flush that lacks space has then changed nothing.
 */
static int write_all(void *arg)
{
    struct flush *flush = arg;
    bool is_first = flush->progress->phase == PL_FLUSH_UNDECIDED;
    int rc = is_first ? pl_compression_begin_flush(flush->store, flush->table) : 0;

    if (rc != 0)
        return rc;
    if (is_first)
        *flush->progress = needs_stages(flush) ? (struct pl_flush_progress){ PL_FLUSH_STAGES,
                                                                             pl_memtable_first(flush->table) }
                                               : (struct pl_flush_progress){ PL_FLUSH_AT_ONCE, NULL };
    if (flush->progress->phase != PL_FLUSH_AT_ONCE)
        return write_stage(flush);
    rc = flush->run.runs == NULL ? 0 : write_run(flush);
    return rc != 0 ? rc : write_tree(flush);
}

static bool may_lack_space(struct pl_store *store, const struct pl_memtable *table)
{
    struct pl_store_room room;

    return pl_store_room(store, &room) != 0 || room.low ||
           room.disk_free_bytes < TIGHT_FACTOR * pl_memtable_size_bytes(table);
}

static int flush_all(struct flush flush)
{
    struct pl_store *store = flush.store;
    const struct pl_memtable *table = flush.table;
    int rc;

    if (store->runs != NULL && store->runs->current != NULL) {
        pl_runs_collect_garbage(store->runs);
        flush.run = (struct pl_run_writer){ .runs = store->runs, .piece_bytes = store->runs->piece_bytes };
        flush.is_tight = may_lack_space(store, table);
    }
    pl_store_grow_ahead(store, PAGE_BYTES_PER_TABLE_BYTE * pl_memtable_size_bytes(table));
    pl_write_behind_init(&flush.behind, store);
    rc = pl_store_guard_write(store, write_all, &flush);
    if (rc == 0 && flush.progress->next == NULL)
        pl_compression_end_flush(store);
    if (rc == 0 && flush.run.runs != NULL)
        pl_run_gaps_note_flush(&store->runs->gaps, store->runs->current, table);
    pl_leaf_packer_deinit(&flush.packer);
    pl_leaf_filler_deinit(&flush.filler);
    if (flush.run.runs != NULL)
        pl_run_writer_deinit(&flush.run);
    return pl_write_behind_deinit(&flush.behind) != 0 ? PL_EIO : rc;
}

/* The headroom lies behind the tree's end, where neither a piece nor a page in a hole can use it. */
static bool needs_headroom_released(struct pl_store *store)
{
    struct pl_store_room room;

    return pl_store_runs(store).is_used ||
           (pl_store_room(store, &room) == 0 && room.tree_disk_bytes < room.file_bytes);
}

int pl_flush(struct pl_store *store, const struct pl_memtable *table, uint64_t dirty_bytes_max,
             const struct pl_flush_stages *stages, struct pl_flush_progress *progress,
             atomic_size_t *done_count)
{
    struct flush flush = { .store = store,
                           .table = table,
                           .dirty_bytes_max = dirty_bytes_max,
                           .stages = stages,
                           .progress = progress,
                           .done_count = done_count };
    int rc = pl_store_usable(store);

    if (rc == 0)
        rc = pl_store_add_discards(store, table);
    if (rc == 0)
        rc = flush_all(flush);
    if (rc != PL_EFULL || !needs_headroom_released(store))
        return rc;
    if (pl_store_runs(store).is_used && pl_store_has_new_free_pages(store))
        pl_store_punch_holes(store);
    pl_store_spend_headroom(store);
    return flush_all(flush);
}

uint64_t pl_flush_refused_span(const struct pl_store *store)
{
    return store->refused_span;
}
