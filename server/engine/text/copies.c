/* SPDX-License-Identifier: MIT */
#include "engine/text/copies.h"

#include "base/timed_wait.h"
#include "engine/records/change.h"

#include <search.h>
#include <stdlib.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum {
    KIND_AT = 2,
    ID_AT = 3,
    NOTES_URGENT_BYTES = 8 << 10, /* fewer wait for the next tick or search */
    NOTES_SPARE_BYTES = 16 << 20, /* beyond the size of their copy, after which a new load is cheaper */
    NOTES_SHARE = 4,              /* all notes together take at most this part of the limit */
    WARNING_PERCENT = 80,
    RELIEF_PERCENT = 70,
    RETRY_MS_MIN = 1000,
    RETRY_FACTOR = 10, /* times as long as the load that has failed */
};

/* A text index of the replica. */
struct listed_index {
    struct pl_list link;
    struct pl_table *table; /* a reference */
    const struct pl_index *index;
    uint64_t digest;
    bool is_by_tenant;
    struct pl_list copies;
    void *by_hash; /* a tree of the same copies */
};

/* Except where it says otherwise, the keeper's lock protects it. */
struct kept_copy {
    struct pl_text_copy copy;
    struct pl_text_keeper *keeper;
    struct pl_text_copies *owner;
    struct listed_index *listed;                     /* NULL: it was dropped */
    struct pl_list in_index, in_use_order, in_queue; /* the last also links the garbage */
    uint32_t holds;
    struct pl_buf notes;
    uint64_t noted_bytes;
    atomic_bool is_dropped;
    _Atomic int64_t bytes;
    bool was_refused;   /* the copy before it did not fit. It never changes */
    bool is_second_try; /* the copy before it did not fit beside replaced texts. It never changes */
    bool goes_first;    /* it has made room for another copy, which must not take its own. It never changes */
    atomic_bool has_garbage;
    uint64_t retry_ns;

    /* Under the copy's lock. */
    uint64_t load_ns;
    size_t taken_bytes; /* what was charged for the copy's own `notes` */
};

struct pl_text_copies {
    struct pl_text_source source;
    struct pl_list indexes;     /* the shard's thread changes it under the lock, and reads it without */
    uint64_t table_bits;        /* see bit_of_table() */
    struct pl_tables *unlisted; /* a reference, if memory was short for one of their indexes */
    bool is_noting, is_urgent;  /* within a batch */
};

static struct kept_copy *kept_of(struct pl_text_copy *copy)
{
    return pl_container_of(copy, struct kept_copy, copy);
}

static void wake(struct pl_text_keeper *keeper)
{
    if (keeper->wake != NULL)
        keeper->wake(keeper->state);
}

/* ---- the life of a copy, under the lock ------------------------------------------------------------- */

static bool charge(void *context, int64_t bytes);

static int compare_hashes(const void *left, const void *right)
{
    uint64_t a = ((const struct kept_copy *)left)->copy.hash,
             b = ((const struct kept_copy *)right)->copy.hash;

    return (a > b) - (a < b);
}

static struct kept_copy *find_copy(const struct listed_index *listed, uint64_t hash)
{
    struct kept_copy wanted, **found;

    wanted.copy.hash = listed->is_by_tenant ? hash : 0;
    found = tfind(&wanted, &listed->by_hash, compare_hashes);
    return found == NULL ? NULL : *found;
}

static void enqueue(struct kept_copy *kept)
{
    struct pl_list *queue = &kept->keeper->queue;

    if (pl_list_is_empty(&kept->in_queue))
        pl_list_append(kept->goes_first && !atomic_load(&kept->copy.is_loaded) ? queue->next : queue,
                       &kept->in_queue);
}

/* A copy that takes half the limit may soon not fit at all, so it counts for the warning. */
static uint64_t evictable_part(const struct kept_copy *kept, int64_t bytes)
{
    return kept->copy.is_of_tenant && (uint64_t)bytes < kept->keeper->limit_bytes / 2 ? (uint64_t)bytes : 0;
}

static void count_for_copy(struct kept_copy *kept, int64_t bytes)
{
    int64_t before = atomic_fetch_add(&kept->bytes, bytes);

    if (kept->copy.is_of_tenant)
        atomic_fetch_add(&kept->keeper->evictable_bytes,
                         evictable_part(kept, before + bytes) - evictable_part(kept, before));
}

/* NULL: no memory. */
static struct kept_copy *add_copy(struct pl_text_copies *copies, struct listed_index *listed, uint64_t hash)
{
    struct kept_copy *kept = malloc(sizeof *kept);

    if (kept == NULL)
        return NULL;
    *kept = (struct kept_copy){ .copy = { .index = listed->index,
                                          .partition_count = copies->source.partition_count,
                                          .is_of_tenant = listed->is_by_tenant,
                                          .hash = listed->is_by_tenant ? hash : 0,
                                          .budget = { charge, kept } },
                                .keeper = copies->source.keeper,
                                .owner = copies,
                                .listed = listed };
    if (tsearch(kept, &listed->by_hash, compare_hashes) == NULL) {
        free(kept);
        return NULL;
    }
    kept->copy.table = pl_table_ref(listed->table);
    pl_text_copy_init(&kept->copy);
    pl_list_append(&listed->copies, &kept->in_index);
    pl_list_append(listed->is_by_tenant ? &kept->keeper->by_use : &kept->keeper->whole, &kept->in_use_order);
    pl_list_init(&kept->in_queue);
    enqueue(kept);
    atomic_fetch_add(&kept->keeper->used_bytes, sizeof *kept);
    count_for_copy(kept, sizeof *kept);
    return kept;
}

static void count_notes(struct pl_text_keeper *keeper, size_t before, size_t after)
{
    keeper->note_bytes += after - before;
    atomic_fetch_add(&keeper->used_bytes, after - before);
}

static void forget_notes(struct kept_copy *kept)
{
    count_notes(kept->keeper, kept->notes.capacity, 0);
    pl_buf_deinit(&kept->notes);
}

/* Freeing a large copy takes long, so it is never done under the lock. */
static void discard_if_unused(struct kept_copy *kept)
{
    if (kept->listed != NULL || kept->holds > 0)
        return;
    count_notes(kept->keeper, kept->taken_bytes, 0);
    pl_list_append(&kept->keeper->garbage, &kept->in_queue);
}

static void drop(struct kept_copy *kept)
{
    tdelete(kept, &kept->listed->by_hash, compare_hashes);
    kept->listed = NULL;
    atomic_store(&kept->is_dropped, true);
    pl_list_remove(&kept->in_index);
    pl_list_remove(&kept->in_use_order);
    pl_list_remove(&kept->in_queue);
    forget_notes(kept);
    discard_if_unused(kept);
}

/* ---- memory ----------------------------------------------------------------------------------------- */

static bool is_over_limit(const struct pl_text_keeper *keeper)
{
    return atomic_load(&keeper->used_bytes) > keeper->limit_bytes;
}

static void drop_least_used(struct pl_text_keeper *keeper)
{
    PL_LIST_EACH (at, &keeper->by_use) {
        struct kept_copy *kept = pl_container_of(at, struct kept_copy, in_use_order);

        if (kept->holds == 0) {
            drop(kept);
            return;
        }
    }
}

/* Free one copy that was dropped. If there is none and memory is short, drop one first. False: nothing was freed. */
static bool free_one(struct pl_text_keeper *keeper)
{
    struct kept_copy *kept = NULL;

    pthread_mutex_lock(&keeper->lock);
    if (pl_list_is_empty(&keeper->garbage) && is_over_limit(keeper))
        drop_least_used(keeper);
    if (!pl_list_is_empty(&keeper->garbage)) {
        kept = pl_container_of(keeper->garbage.next, struct kept_copy, in_queue);
        pl_list_remove(&kept->in_queue);
    }
    pthread_mutex_unlock(&keeper->lock);
    if (kept == NULL)
        return false;
    pl_text_copy_deinit(&kept->copy);
    charge(kept, -(int64_t)sizeof *kept);
    free(kept);
    return true;
}

static void free_all_garbage(struct pl_text_keeper *keeper)
{
    while (free_one(keeper))
        continue;
}

static bool charge(void *context, int64_t bytes)
{
    struct kept_copy *kept = context;
    struct pl_text_keeper *keeper = kept->keeper;

    atomic_fetch_add(&keeper->used_bytes, (uint64_t)bytes);
    while (bytes > 0 && is_over_limit(keeper)) {
        if (!free_one(keeper)) {
            atomic_fetch_sub(&keeper->used_bytes, (uint64_t)bytes);
            return false;
        }
    }
    count_for_copy(kept, bytes);
    return true;
}

static uint64_t needed_bytes(const struct pl_text_keeper *keeper)
{
    uint64_t used = atomic_load(&keeper->used_bytes), evictable = atomic_load(&keeper->evictable_bytes);

    return used > evictable ? used - evictable : 0;
}

static bool needs_compaction(const struct kept_copy *kept)
{
    uint64_t needed = needed_bytes(kept->keeper), limit = kept->keeper->limit_bytes;

    return pl_inverted_needs_compaction(kept->copy.inverted, limit > needed ? limit - needed : 0);
}

static void watch_memory(struct pl_text_keeper *keeper)
{
    uint64_t percent = needed_bytes(keeper) * 100 / keeper->limit_bytes;

    if (percent < RELIEF_PERCENT)
        atomic_store(&keeper->has_warned, false);
    else if (percent >= WARNING_PERCENT && !atomic_exchange(&keeper->has_warned, true))
        pl_log(keeper->logger, PL_LOG_WARN, "text indexes are short of memory",
               "they take %llu %% of %llu MB: raise --text-memory-mb before searches become slow or fail",
               (unsigned long long)percent, (unsigned long long)(keeper->limit_bytes >> 20));
}

uint64_t pl_text_keeper_bytes(const struct pl_text_keeper *keeper)
{
    return atomic_load(&keeper->used_bytes);
}

uint64_t pl_text_keeper_evictable_bytes(const struct pl_text_keeper *keeper)
{
    return atomic_load(&keeper->evictable_bytes);
}

/* ---- working on a copy, with its write lock --------------------------------------------------------- */

static void exchange_notes(struct kept_copy *kept)
{
    pthread_mutex_lock(&kept->keeper->lock);
    count_notes(kept->keeper, kept->taken_bytes, 0);
    kept->copy.notes = kept->notes;
    kept->taken_bytes = kept->notes.capacity;
    kept->notes = (struct pl_buf){ 0 };
    pthread_mutex_unlock(&kept->keeper->lock);
}

/* Under the lock: replace a copy by one that is loaded again. NULL: no memory. */
static struct kept_copy *replace(struct kept_copy *kept)
{
    struct listed_index *listed = kept->listed;

    drop(kept);
    return add_copy(kept->owner, listed, kept->copy.hash);
}

/* Under the lock. False: no other copy has garbage. Those of single partition keys were evicted already. */
static bool replace_others_with_garbage(const struct kept_copy *kept)
{
    bool has_replaced = false;

    PL_LIST_EACH (at, &kept->keeper->whole) {
        struct kept_copy *other = pl_container_of(at, struct kept_copy, in_use_order);

        if (other == kept || !atomic_load(&other->has_garbage))
            continue;
        has_replaced = true;
        other = replace(other);
        if (other != NULL) {
            other->goes_first = true;
            pl_list_remove(&other->in_queue);
            enqueue(other);
        }
    }
    return has_replaced;
}

/* The copy has run out of memory. True: it may fit without garbage, so a new copy has taken its place. */
static bool load_again(struct kept_copy *kept)
{
    bool is_loaded = atomic_load(&kept->copy.is_loaded), may_fit = false;
    struct kept_copy *next;

    pthread_mutex_lock(&kept->keeper->lock);
    if (kept->listed != NULL && (is_loaded || !(kept->is_second_try || kept->was_refused)))
        may_fit = replace_others_with_garbage(kept) || is_loaded;
    if (may_fit && (next = replace(kept)) != NULL)
        next->is_second_try = true;
    pthread_mutex_unlock(&kept->keeper->lock);
    if (may_fit) {
        pl_text_copy_fail(&kept->copy, PL_ECONFLICT);
        wake(kept->keeper);
    }
    return may_fit;
}

static const char *cause_of(int failure)
{
    return failure == PL_ELIMIT ? "it does not fit into its memory: raise --text-memory-mb"
                                : pl_error_sentence(failure);
}

/* The copy stays listed without its index, so that its searches fail at once for a while. */
static void fail(struct kept_copy *kept, int rc)
{
    struct pl_text_keeper *keeper = kept->keeper;
    uint64_t retry_ns =
        pl_clock_monotonic_ns(&keeper->clock) + RETRY_MS_MIN * PL_MS_NS + RETRY_FACTOR * kept->load_ns;

    if (!kept->was_refused || atomic_load(&kept->copy.is_loaded))
        pl_log(keeper->logger, PL_LOG_WARN, "a text index cannot be searched", "%.*s/%.*s: %s",
               NAME(kept->copy.table->name), NAME(kept->copy.index->name), cause_of(rc));
    pthread_mutex_lock(&keeper->lock);
    kept->retry_ns = retry_ns;
    atomic_store(&kept->has_garbage, false);
    atomic_store(&kept->copy.failure, rc);
    forget_notes(kept);
    count_notes(keeper, kept->taken_bytes, 0);
    kept->taken_bytes = 0;
    pthread_mutex_unlock(&keeper->lock);
    pl_text_copy_fail(&kept->copy, rc);
}

static int load(struct kept_copy *kept, const struct pl_search_slice *slice)
{
    const struct pl_clock *clock = &kept->keeper->clock;
    uint64_t began_ns = pl_clock_monotonic_ns(clock);
    int rc = pl_snapshot_renew(slice->snapshot);

    if (rc == 0)
        rc = pl_text_copy_load(&kept->copy, slice->snapshot, clock, slice->until_ns);
    kept->load_ns += pl_clock_monotonic_ns(clock) - began_ns;
    return rc;
}

/* The snapshot is renewed after the notes were taken, so it has their writes. */
static int apply_notes(struct kept_copy *kept, const struct pl_search_slice *slice)
{
    struct pl_text_copy *copy = &kept->copy;
    int rc;

    if (copy->notes.len == 0)
        exchange_notes(kept);
    if (copy->notes.len == 0)
        return 0;
    rc = pl_snapshot_renew(slice->snapshot);
    if (rc == 0)
        rc =
            pl_text_copy_apply(copy, slice->snapshot, &kept->keeper->clock, slice->until_ns, slice->is_brief);
    if (rc == 0 && copy->notes.len == 0)
        exchange_notes(kept);
    return rc;
}

/* True: it has more work. */
static bool work_on(struct kept_copy *kept, const struct pl_search_slice *slice, bool may_compact)
{
    struct pl_text_copy *copy = &kept->copy;
    int rc;

    if (atomic_load(&copy->failure) != 0)
        return false;
    if (!atomic_load(&copy->is_loaded))
        rc = load(kept, slice);
    else if (may_compact && needs_compaction(kept))
        rc = pl_text_copy_compact(copy);
    else
        rc = atomic_load(&copy->is_compacting) ? 0 : apply_notes(kept, slice);
    if (rc != 0) {
        if (rc != PL_ELIMIT || !load_again(kept))
            fail(kept, rc);
        return false;
    }
    atomic_store(&kept->has_garbage, pl_inverted_has_garbage(copy->inverted));
    return !atomic_load(&copy->is_loaded) || copy->notes.len > 0 || needs_compaction(kept);
}

/* ---- the keeper ------------------------------------------------------------------------------------- */

void pl_text_keeper_init(struct pl_text_keeper *keeper)
{
    pthread_mutex_init(&keeper->lock, NULL);
    pthread_cond_init(&keeper->rested, NULL);
    pl_list_init(&keeper->by_use);
    pl_list_init(&keeper->whole);
    pl_list_init(&keeper->queue);
    pl_list_init(&keeper->garbage);
}

void pl_text_keeper_deinit(struct pl_text_keeper *keeper)
{
    free_all_garbage(keeper);
    pthread_mutex_destroy(&keeper->lock);
    pthread_cond_destroy(&keeper->rested);
}

/* NULL: the queue is empty. */
static struct kept_copy *take_from_queue(struct pl_text_keeper *keeper)
{
    struct kept_copy *kept = NULL;

    pthread_mutex_lock(&keeper->lock);
    if (!pl_list_is_empty(&keeper->queue)) {
        kept = pl_container_of(keeper->queue.next, struct kept_copy, in_queue);
        pl_list_remove(&kept->in_queue);
        kept->holds++;
        keeper->working = kept->owner;
    }
    pthread_mutex_unlock(&keeper->lock);
    return kept;
}

static void work_in_background(struct kept_copy *kept, uint64_t until_ns)
{
    struct pl_text_keeper *keeper = kept->keeper;
    struct pl_search_slice slice = { .until_ns = until_ns };
    int rc = pl_snapshot_open(kept->owner->source.state, &slice.snapshot);
    bool has_more;

    pthread_rwlock_wrlock(&kept->copy.lock);
    if (rc != 0)
        fail(kept, rc);
    has_more = work_on(kept, &slice, true);
    pthread_rwlock_unlock(&kept->copy.lock);
    pl_snapshot_close(slice.snapshot);

    pthread_mutex_lock(&keeper->lock);
    if (kept->listed != NULL && (has_more || kept->notes.len > 0))
        enqueue(kept);
    kept->holds--;
    discard_if_unused(kept);
    keeper->working = NULL;
    pthread_cond_broadcast(&keeper->rested);
    pthread_mutex_unlock(&keeper->lock);
}

bool pl_text_keeper_work(struct pl_text_keeper *keeper, uint64_t time_ns)
{
    uint64_t until_ns = pl_clock_monotonic_ns(&keeper->clock) + time_ns;

    do {
        struct kept_copy *kept;

        if (free_one(keeper))
            continue;
        kept = take_from_queue(keeper);
        if (kept == NULL)
            return false;
        work_in_background(kept, until_ns);
    } while (pl_clock_monotonic_ns(&keeper->clock) < until_ns);
    return true;
}

/* ---- a replica's indexes ---------------------------------------------------------------------------- */

static struct listed_index *find_index(const struct pl_text_copies *copies, uint32_t table_id,
                                       uint64_t digest)
{
    PL_LIST_EACH (at, &copies->indexes) {
        struct listed_index *listed = pl_container_of(at, struct listed_index, link);

        if (listed->table->id == table_id && listed->digest == digest)
            return listed;
    }
    return NULL;
}

/* With these bits, most writes to other tables need no walk over the indexes. */
static uint64_t bit_of_table(uint32_t id)
{
    return UINT64_C(1) << id % 64;
}

static void unlist(struct listed_index *listed)
{
    PL_LIST_EACH (at, &listed->copies)
        drop(pl_container_of(at, struct kept_copy, in_index));
    pl_list_remove(&listed->link);
    pl_table_unref(listed->table);
    free(listed);
}

/* False: no memory. */
static bool list(struct pl_text_copies *copies, struct pl_table *table, const struct pl_index *index)
{
    uint64_t digest = pl_text_index_digest(index);
    struct listed_index *listed;

    copies->table_bits |= bit_of_table(table->id);
    if (find_index(copies, table->id, digest) != NULL)
        return true;
    listed = malloc(sizeof *listed);
    if (listed == NULL)
        return false;
    *listed = (struct listed_index){ .table = pl_table_ref(table),
                                     .index = index,
                                     .digest = digest,
                                     .is_by_tenant =
                                         pl_key_schema_has(&index->keys, table->keys.partition[0].name) };
    pl_list_init(&listed->copies);
    pl_list_append(&copies->indexes, &listed->link);
    return true;
}

static bool is_in(const struct pl_tables *tables, const struct listed_index *listed)
{
    const struct pl_table *table = pl_tables_find_id(tables, listed->table->id);
    const struct pl_index *index = table == NULL ? NULL : pl_table_any_index(table, listed->index->name);

    return index != NULL && index->text != NULL && pl_text_index_digest(index) == listed->digest;
}

static void collect_garbage(struct pl_text_keeper *keeper)
{
    if (keeper->wake == NULL)
        free_all_garbage(keeper);
    wake(keeper);
}

void pl_text_copies_follow(struct pl_text_copies *copies, struct pl_tables *tables)
{
    struct pl_text_keeper *keeper = copies->source.keeper;
    struct pl_tables *unlisted = copies->unlisted;
    bool has_dropped = false, has_all = true;

    if (keeper == NULL)
        return;
    pthread_mutex_lock(&keeper->lock);
    PL_LIST_EACH (at, &copies->indexes) {
        if (is_in(tables, pl_container_of(at, struct listed_index, link)))
            continue;
        unlist(pl_container_of(at, struct listed_index, link));
        has_dropped = true;
    }
    copies->table_bits = 0;
    for (uint32_t t = 0; t < tables->count; t++)
        for (uint32_t i = 0; i < tables->tables[t]->text_index_count; i++)
            has_all &= list(copies, tables->tables[t], &tables->tables[t]->text_indexes[i]);
    pthread_mutex_unlock(&keeper->lock);
    copies->unlisted = has_all ? NULL : pl_tables_ref(tables);
    pl_tables_unref(unlisted);
    if (has_dropped)
        collect_garbage(keeper);
}

struct pl_text_copies *pl_text_copies_new(const struct pl_text_source *source)
{
    struct pl_text_copies *copies = calloc(1, sizeof *copies);

    if (copies == NULL)
        return NULL;
    copies->source = *source;
    pl_list_init(&copies->indexes);
    return copies;
}

void pl_text_copies_free(struct pl_text_copies *copies)
{
    struct pl_text_keeper *keeper = copies == NULL ? NULL : copies->source.keeper;

    if (keeper != NULL) {
        pthread_mutex_lock(&keeper->lock);
        PL_LIST_EACH (at, &copies->indexes)
            unlist(pl_container_of(at, struct listed_index, link));
        while (keeper->working == copies)
            pthread_cond_wait(&keeper->rested, &keeper->lock);
        pthread_mutex_unlock(&keeper->lock);
        free_all_garbage(keeper);
        pl_tables_unref(copies->unlisted);
    }
    free(copies);
}

const struct pl_text_source *pl_text_copies_source(const struct pl_text_copies *copies)
{
    return &copies->source;
}

void pl_text_copies_report_failures(struct pl_text_copies *copies,
                                    void (*report)(void *state, const struct pl_text_copy *copy,
                                                   const char *cause),
                                    void *state)
{
    if (copies->source.keeper == NULL)
        return;
    pthread_mutex_lock(&copies->source.keeper->lock);
    PL_LIST_EACH (at, &copies->indexes) {
        struct listed_index *listed = pl_container_of(at, struct listed_index, link);

        PL_LIST_EACH (each, &listed->copies) {
            const struct kept_copy *kept = pl_container_of(each, struct kept_copy, in_index);
            int failure = atomic_load(&kept->copy.failure);

            if (failure != 0 || (kept->was_refused && !atomic_load(&kept->copy.is_loaded))) {
                report(state, &kept->copy, cause_of(failure != 0 ? failure : PL_ELIMIT));
                break;
            }
        }
    }
    pthread_mutex_unlock(&copies->source.keeper->lock);
}

/* ---- writes ----------------------------------------------------------------------------------------- */

static bool may_cover(const struct pl_text_copies *copies, struct pl_bytes key)
{
    return key.len > PL_KEY_HEAD_BYTES && key.data[KIND_AT] == PL_KIND_ITEM &&
           (copies->table_bits & bit_of_table(pl_get_be32(key.data + ID_AT))) != 0;
}

bool pl_text_copies_may_cover(const struct pl_text_copies *copies, const struct pl_memtable_entry *entries,
                              size_t count)
{
    for (size_t i = 0; i < count && copies->table_bits != 0; i++)
        if (may_cover(copies, entries[i].key))
            return true;
    return false;
}

/* A write cannot fail or wait for a copy. So one whose notes do not fit is dropped, and loaded again. */
static void note_key(struct pl_text_copies *copies, struct kept_copy *kept, struct pl_bytes key)
{
    struct pl_text_keeper *keeper = kept->keeper;
    size_t capacity = kept->notes.capacity, len = kept->notes.len;

    pl_text_copy_note(&kept->notes, key);
    kept->noted_bytes += kept->notes.len - len;
    enqueue(kept);
    if (kept->notes.capacity == capacity && pl_buf_status(&kept->notes) == 0)
        return;
    count_notes(keeper, capacity, kept->notes.capacity);
    copies->is_urgent |= keeper->note_bytes > NOTES_URGENT_BYTES;
    if (pl_buf_status(&kept->notes) != 0 || keeper->note_bytes > keeper->limit_bytes / NOTES_SHARE ||
        (int64_t)kept->notes.len > atomic_load(&kept->bytes) + NOTES_SPARE_BYTES)
        drop(kept);
}

/* The lock is taken even if there is no copy yet. One that is added during the batch would miss its writes. */
static void note_item(struct pl_text_copies *copies, struct pl_bytes key)
{
    PL_LIST_EACH (at, &copies->indexes) {
        const struct listed_index *listed = pl_container_of(at, struct listed_index, link);
        struct kept_copy *kept;

        if (listed->table->id != pl_get_be32(key.data + ID_AT))
            continue;
        if (!copies->is_noting)
            pthread_mutex_lock(&copies->source.keeper->lock);
        copies->is_noting = true;
        kept = find_copy(listed, pl_get_be64(key.data + PL_KEY_SPACE_BYTES));
        if (kept != NULL && atomic_load(&kept->copy.failure) == 0)
            note_key(copies, kept, key);
    }
}

void pl_text_copies_note(struct pl_text_copies *copies, struct pl_bytes change)
{
    struct pl_effect effect;

    while (pl_change_take(&change, &effect) == 1)
        if (effect.kind != PL_EFFECT_COUNT && may_cover(copies, effect.key))
            note_item(copies, effect.key);
}

void pl_text_copies_end_batch(struct pl_text_copies *copies)
{
    if (!copies->is_noting)
        return;
    pthread_mutex_unlock(&copies->source.keeper->lock);
    if (copies->is_urgent)
        wake(copies->source.keeper);
    copies->is_noting = copies->is_urgent = false;
}

static void begin_background_work(struct pl_text_copies *copies)
{
    struct pl_text_keeper *keeper = copies->source.keeper;
    bool has_work;

    pthread_mutex_lock(&keeper->lock);
    PL_LIST_EACH (at, &copies->indexes) {
        struct listed_index *listed = pl_container_of(at, struct listed_index, link);

        if (keeper->wake != NULL && !listed->is_by_tenant && pl_list_is_empty(&listed->copies))
            (void)add_copy(copies, listed, 0);
    }
    has_work = !pl_list_is_empty(&keeper->queue) || !pl_list_is_empty(&keeper->garbage);
    pthread_mutex_unlock(&keeper->lock);
    if (has_work)
        collect_garbage(keeper);
}

void pl_text_copies_tick(struct pl_text_copies *copies)
{
    if (!pl_list_is_empty(&copies->indexes)) {
        begin_background_work(copies);
        watch_memory(copies->source.keeper);
    }
    if (copies->unlisted != NULL)
        pl_text_copies_follow(copies, copies->unlisted);
}

/* ---- searches --------------------------------------------------------------------------------------- */

/* NULL: no memory. */
static struct kept_copy *find_or_add(struct pl_text_copies *copies, struct listed_index *listed,
                                     uint64_t hash)
{
    struct kept_copy *kept = find_copy(listed, hash);
    int failure = kept == NULL ? 0 : atomic_load(&kept->copy.failure);

    if (kept != NULL && (failure == 0 || pl_clock_monotonic_ns(&kept->keeper->clock) < kept->retry_ns))
        return kept;
    kept = kept != NULL ? replace(kept) : add_copy(copies, listed, hash);
    if (kept != NULL)
        kept->was_refused = failure == PL_ELIMIT;
    return kept;
}

int pl_text_copies_hold(struct pl_text_copies *copies, const struct pl_table *table,
                        const struct pl_index *index, struct pl_bytes tenant, struct pl_text_hold *out)
{
    struct pl_text_keeper *keeper = copies->source.keeper;
    uint64_t digest = pl_text_index_digest(index), hash = pl_key_hash(tenant);
    struct listed_index *listed;
    struct kept_copy *kept;

    pthread_mutex_lock(&keeper->lock);
    listed = find_index(copies, table->id, digest);
    kept = listed == NULL ? NULL : find_or_add(copies, listed, hash);
    if (kept != NULL) {
        kept->holds++;
        *out = (struct pl_text_hold){ .copy = &kept->copy, .noted_bytes = kept->noted_bytes };
        pl_list_remove(&kept->in_use_order);
        pl_list_append(listed->is_by_tenant ? &keeper->by_use : &keeper->whole, &kept->in_use_order);
    }
    pthread_mutex_unlock(&keeper->lock);
    return listed == NULL ? PL_ENOTFOUND : kept == NULL ? PL_ENOMEM : 0;
}

void pl_text_copies_release(struct pl_text_copies *copies, struct pl_text_hold *hold)
{
    struct pl_text_keeper *keeper = copies->source.keeper;
    bool has_garbage;

    if (hold->copy == NULL)
        return;
    pthread_mutex_lock(&keeper->lock);
    kept_of(hold->copy)->holds--;
    discard_if_unused(kept_of(hold->copy));
    has_garbage = !pl_list_is_empty(&keeper->garbage);
    pthread_mutex_unlock(&keeper->lock);
    hold->copy = NULL;
    if (has_garbage)
        collect_garbage(keeper);
}

/*
 * Long work is left to the keeper, so that the searches which wait for it take no time from others. Most partition keys load in one
 * slice. A copy that has not fitted before is unlikely to fit now, so its searches do not wait.
 */
static int leave_to_keeper(struct pl_text_hold *hold, const struct pl_search_slice *slice)
{
    struct pl_text_copy *copy = hold->copy;

    if (atomic_load(&copy->is_loaded))
        return atomic_load(&copy->is_compacting) ? PL_TEXT_WAITS : 0;
    if (!copy->is_of_tenant || hold->has_helped)
        return kept_of(copy)->was_refused ? PL_ELIMIT : PL_TEXT_WAITS;
    hold->has_helped = !slice->is_brief;
    return slice->is_brief ? PL_TEXT_BLOCKED : 0;
}

int pl_text_copies_catch_up(struct pl_text_copies *copies, struct pl_text_hold *hold,
                            const struct pl_search_slice *slice)
{
    struct pl_text_copy *copy = hold->copy;
    bool is_alone = copies->source.keeper->wake == NULL;
    int rc = atomic_load(&copy->failure);
    uint64_t applied_bytes;

    if (rc != 0)
        return rc;
    if (atomic_load(&copy->is_loaded) && !atomic_load(&copy->is_compacting) &&
        atomic_load(&copy->applied_bytes) >= hold->noted_bytes)
        return PL_TEXT_DONE;
    if (atomic_load(&kept_of(copy)->is_dropped))
        return PL_ECONFLICT;
    rc = is_alone ? 0 : leave_to_keeper(hold, slice);
    if (rc != 0)
        return rc;
    if ((slice->is_brief ? pthread_rwlock_trywrlock(&copy->lock) : pthread_rwlock_wrlock(&copy->lock)) != 0)
        return PL_TEXT_BLOCKED;
    applied_bytes = atomic_load(&copy->applied_bytes);
    work_on(kept_of(copy), slice, is_alone);
    pthread_rwlock_unlock(&copy->lock);
    return slice->is_brief && atomic_load(&copy->applied_bytes) == applied_bytes ? PL_TEXT_BLOCKED
                                                                                 : PL_TEXT_MORE;
}
