/* SPDX-License-Identifier: MIT */
#include "engine/execute/lock_table.h"

#include "base/invariant.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { BUCKETS = 4096, ITEM_BUCKETS = 16384 };

/* The entries of the log that are not grants. */
enum { READ_ENDED, READ_BEGUN };

struct pl_lock_table {
    size_t request_count;
    struct pl_lock *buckets[BUCKETS];
    /* Read locks have buckets of their own, so that readers never look at each other. */
    struct pl_lock *item_buckets[2 * ITEM_BUCKETS];

    /* For readers on other threads. */
    atomic_bool is_incomplete;
    atomic_uint write_locks[BUCKETS];
    _Atomic uint32_t position; /* of the newest entry of `log` */
    _Atomic uint64_t log[PL_LOCK_LOG_LENGTH];
};

struct pl_lock_request *pl_lock_request_new(struct pl_bytes keys, struct pl_priority priority)
{
    struct pl_lock_request *request =
        calloc(1, sizeof *request + keys.len / PL_LOCK_KEY_BYTES * sizeof request->locks[0]);
    struct pl_fields in = { .rest = keys };
    struct pl_lock_key key;

    if (request == NULL)
        return NULL;
    request->priority = priority;
    while (pl_lock_key_take(&in, &key))
        request->locks[request->count++] = (struct pl_lock){ .request = request, .key = key };
    return request;
}

struct pl_lock_table *pl_lock_table_new(void)
{
    return calloc(1, sizeof(struct pl_lock_table));
}

bool pl_lock_table_is_empty(const struct pl_lock_table *table)
{
    return table->request_count == 0;
}

/* ---- conflicts ---------------------------------------------------------------------------------------- */

static bool overlap(const struct pl_lock_key *a, const struct pl_lock_key *b)
{
    return a->pk_hash == b->pk_hash &&
           (a->item_hash == b->item_hash || a->item_hash == 0 || b->item_hash == 0);
}

static size_t item_bucket_of(uint64_t pk_hash, uint64_t item_hash, bool is_read)
{
    return (pk_hash + (item_hash >> 1)) % ITEM_BUCKETS * 2 + is_read;
}

/* A walk over the locks that overlap a key. */
struct overlaps {
    struct pl_lock_key key;
    const struct pl_lock *lists[4];
    size_t list_count;
};

static struct overlaps find_overlaps(const struct pl_lock_table *table, struct pl_lock_key key,
                                     bool with_reads)
{
    struct overlaps walk = { .key = key };

    if (key.item_hash == 0)
        walk.lists[walk.list_count++] = table->buckets[key.pk_hash % BUCKETS];
    for (int is_read = 0; key.item_hash != 0 && is_read <= with_reads; is_read++) {
        size_t of_item = item_bucket_of(key.pk_hash, key.item_hash, is_read);
        size_t of_range = item_bucket_of(key.pk_hash, 0, is_read);

        walk.lists[walk.list_count++] = table->item_buckets[of_item];
        if (of_range != of_item)
            walk.lists[walk.list_count++] = table->item_buckets[of_range];
    }
    return walk;
}

/* NULL at the end. */
static const struct pl_lock *next_overlap(struct overlaps *walk)
{
    for (; walk->list_count > 0; walk->list_count--)
        for (const struct pl_lock **list = &walk->lists[walk->list_count - 1], *lock;
             (lock = *list) != NULL;) {
            *list = walk->key.item_hash == 0 ? lock->next : lock->next_of_item;
            if (overlap(&walk->key, &lock->key))
                return lock;
        }
    return NULL;
}

/* All attempts of a transaction, and all runs of a function, have one priority. */
static bool is_own(const struct pl_lock *wanted, const struct pl_lock *other)
{
    const struct pl_priority *own = &wanted->request->priority, *its = &other->request->priority;

    return other->request->is_held && own->time_ms == its->time_ms && own->serial == its->serial;
}

static bool is_own_reservation(const struct pl_lock *wanted, const struct pl_lock *other)
{
    return other->key.mode == PL_LOCK_RESERVE && is_own(wanted, other);
}

static bool is_reserved(const struct pl_lock *wanted, const struct pl_lock_table *table)
{
    struct overlaps walk = find_overlaps(table, wanted->key, false);

    for (const struct pl_lock *other; (other = next_overlap(&walk)) != NULL;)
        if (is_own_reservation(wanted, other))
            return true;
    return false;
}

static bool writes(enum pl_lock_mode mode)
{
    return mode >= PL_LOCK_WRITE;
}

static bool modes_conflict(enum pl_lock_mode wanted, enum pl_lock_mode other, bool other_is_older)
{
    if (other == PL_LOCK_RESERVE)
        return wanted == PL_LOCK_RESERVE || (writes(wanted) && other_is_older);
    if (wanted == PL_LOCK_ADD && other == PL_LOCK_ADD)
        return false;
    return writes(wanted) || writes(other);
}

static bool is_query(const struct pl_lock *lock)
{
    return lock->key.item_hash == 0;
}

/* A read under way waits for nobody, so it causes no deadlock, and nobody needs to die. It only sets `*meets_read`. */
static enum pl_lock_verdict check_lock(const struct pl_lock *wanted, const struct pl_lock_table *table,
                                       bool *meets_read)
{
    const struct pl_lock_request *request = wanted->request;
    bool passes_waiters = request->is_plain_read || ((!request->holds_nothing || request->has_reservation) &&
                                                     is_reserved(wanted, table));
    struct overlaps walk = find_overlaps(table, wanted->key, writes(wanted->key.mode));
    enum pl_lock_verdict verdict = PL_LOCK_FREE;

    for (const struct pl_lock *other; (other = next_overlap(&walk)) != NULL;) {
        bool is_older = pl_priority_is_older(other->request->priority, request->priority);
        bool has_precedence =
            is_older && (!passes_waiters || (is_query(wanted) && other->request->awaits_reads));

        if (!modes_conflict(wanted->key.mode, other->key.mode, is_older))
            continue;
        if (other->request->is_reading) {
            if (is_query(other) ? request->is_prepare : wanted->key.mode == PL_LOCK_ADD && has_precedence)
                *meets_read = true;
            continue;
        }
        if (request->passes_own_reads && other->key.mode == PL_LOCK_READ && is_own(wanted, other))
            continue;
        if (other->request->is_held ? is_own_reservation(wanted, other) : !has_precedence)
            continue;
        other->request->is_awaited = true;
        if (request->holds_nothing)
            return PL_LOCK_WAIT;
        if (is_older)
            return PL_LOCK_DIE;
        verdict = PL_LOCK_WAIT;
    }
    return verdict;
}

enum pl_lock_verdict pl_lock_table_check(const struct pl_lock_table *table, struct pl_lock_request *request)
{
    enum pl_lock_verdict worst = PL_LOCK_FREE;
    bool meets_read = false;

    for (const struct pl_lock *lock = request->locks; lock < request->locks + request->count; lock++) {
        enum pl_lock_verdict verdict = check_lock(lock, table, &meets_read);

        worst = verdict > worst ? verdict : worst;
    }
    request->awaits_reads = worst == PL_LOCK_FREE && meets_read;
    return request->awaits_reads ? PL_LOCK_WAIT : worst;
}

static bool is_held(const struct pl_lock_table *table, const struct pl_place *place, enum pl_lock_mode least)
{
    struct overlaps walk = find_overlaps(table, pl_lock_key_of(place, PL_LOCK_WRITE), least == PL_LOCK_READ);

    for (const struct pl_lock *other; (other = next_overlap(&walk)) != NULL;)
        if (other->request->is_held && other->key.mode >= least)
            return true;
    return false;
}

bool pl_lock_table_holds(const struct pl_lock_table *table, const struct pl_place *place)
{
    return is_held(table, place, PL_LOCK_READ);
}

bool pl_lock_table_is_written(const struct pl_lock_table *table, const struct pl_place *place)
{
    return is_held(table, place, PL_LOCK_WRITE);
}

uint32_t pl_lock_table_count_sharers(const struct pl_lock_table *table, const struct pl_place *place)
{
    struct overlaps walk = find_overlaps(table, pl_lock_key_of(place, PL_LOCK_ADD), false);
    uint32_t count = 0;

    for (const struct pl_lock *other; (other = next_overlap(&walk)) != NULL;)
        count += other->request->is_held && other->key.mode == PL_LOCK_ADD;
    return count;
}

/* ---- adding and removing ------------------------------------------------------------------------------ */

/* The upper half stands for the partition key, and is never 0. */
static uint64_t grant_of(struct pl_lock_key key)
{
    return (key.pk_hash | 1) << 32 | (uint32_t)key.item_hash;
}

static uint32_t append_to_log(struct pl_lock_table *table, uint64_t entry)
{
    uint32_t position = atomic_load(&table->position) + 1;

    atomic_store(&table->log[position % PL_LOCK_LOG_LENGTH], entry);
    atomic_store(&table->position, position);
    return position;
}

static void link_lock(struct pl_lock_table *table, struct pl_lock *lock)
{
    bool is_read = lock->key.mode == PL_LOCK_READ;

    lock->item_at = &table->item_buckets[item_bucket_of(lock->key.pk_hash, lock->key.item_hash, is_read)];
    lock->next_of_item = *lock->item_at;
    if (lock->next_of_item != NULL)
        lock->next_of_item->item_at = &lock->next_of_item;
    *lock->item_at = lock;
    if (is_read)
        return;
    lock->at = &table->buckets[lock->key.pk_hash % BUCKETS];
    lock->next = *lock->at;
    if (lock->next != NULL)
        lock->next->at = &lock->next;
    *lock->at = lock;
}

/* Reservations only prevent starvation, so older writers pass them. */
static bool conflicts_with_holder(const struct pl_lock_table *table, const struct pl_lock_request *request)
{
    for (const struct pl_lock *lock = request->locks; lock < request->locks + request->count; lock++) {
        struct overlaps walk = find_overlaps(table, lock->key, writes(lock->key.mode));

        for (const struct pl_lock *other; (other = next_overlap(&walk)) != NULL;)
            if (other->request->is_held && lock->key.mode != PL_LOCK_RESERVE &&
                other->key.mode != PL_LOCK_RESERVE && modes_conflict(lock->key.mode, other->key.mode, true) &&
                !(is_own(lock, other) && (lock->key.mode == PL_LOCK_READ || other->key.mode == PL_LOCK_READ)))
                return true;
    }
    return false;
}

/* A grant is logged last, so a reader that has noted a position after it also finds the lock. */
void pl_lock_table_add(struct pl_lock_table *table, struct pl_lock_request *request)
{
    if (request->is_held && pl_checks_costly_invariants())
        PL_ASSERT(!conflicts_with_holder(table, request));
    for (struct pl_lock *lock = request->locks; lock < request->locks + request->count; lock++) {
        link_lock(table, lock);
        if (request->is_held && writes(lock->key.mode))
            atomic_fetch_add(&table->write_locks[lock->key.pk_hash % BUCKETS], 1);
        if (request->is_held && lock->key.mode == PL_LOCK_ADD)
            append_to_log(table, grant_of(lock->key));
        if (request->is_held && lock->key.mode == PL_LOCK_WRITE) /* this entry matches no get */
            append_to_log(table, grant_of((struct pl_lock_key){ .pk_hash = lock->key.pk_hash }));
    }
    table->request_count++;
}

void pl_lock_table_remove(struct pl_lock_table *table, struct pl_lock_request *request)
{
    for (struct pl_lock *lock = request->locks; lock < request->locks + request->count; lock++) {
        *lock->item_at = lock->next_of_item;
        if (lock->next_of_item != NULL)
            lock->next_of_item->item_at = lock->item_at;
        if (lock->key.mode == PL_LOCK_READ)
            continue;
        *lock->at = lock->next;
        if (lock->next != NULL)
            lock->next->at = lock->at;
    }
    PL_ASSERT(table->request_count > 0);
    table->request_count--;
}

/* ---- readers ------------------------------------------------------------------------------------------ */

void pl_lock_table_admit_readers(struct pl_lock_table *table, const struct pl_lock_request *request)
{
    for (const struct pl_lock *lock = request->locks; lock < request->locks + request->count; lock++)
        if (writes(lock->key.mode)) {
            unsigned before = atomic_fetch_sub(&table->write_locks[lock->key.pk_hash % BUCKETS], 1);

            PL_ASSERT(before > 0);
        }
}

void pl_lock_table_set_incomplete(struct pl_lock_table *table, bool is_incomplete)
{
    atomic_store(&table->is_incomplete, is_incomplete);
}

bool pl_lock_table_may_block(const struct pl_lock_table *table, uint64_t pk_hash)
{
    return atomic_load(&table->is_incomplete) || atomic_load(&table->write_locks[pk_hash % BUCKETS]) > 0;
}

uint32_t pl_lock_table_position(const struct pl_lock_table *table)
{
    return atomic_load(&table->position);
}

/* The last look at the position shows whether entries were overwritten before they were compared. */
bool pl_lock_table_was_granted(const struct pl_lock_table *table, uint32_t position, struct pl_lock_key key)
{
    uint32_t count = atomic_load(&table->position) - position;
    unsigned ignored_bits = key.item_hash == 0 ? 32 : 0;

    for (uint32_t i = 1; i <= count && i < PL_LOCK_LOG_LENGTH; i++)
        if ((atomic_load(&table->log[(position + i) % PL_LOCK_LOG_LENGTH]) ^ grant_of(key)) >> ignored_bits ==
            0)
            return true;
    return atomic_load(&table->position) - position >= PL_LOCK_LOG_LENGTH;
}

uint32_t pl_lock_table_begin_read(struct pl_lock_table *table, struct pl_lock_request *request)
{
    request->is_reading = true;
    pl_lock_table_add(table, request);
    return append_to_log(table, READ_BEGUN);
}

void pl_lock_table_end_read(const struct pl_lock_table *table, uint32_t position)
{
    _Atomic uint64_t *entry = &((struct pl_lock_table *)table)->log[position % PL_LOCK_LOG_LENGTH];
    uint64_t expected = READ_BEGUN;

    atomic_compare_exchange_strong(entry, &expected, READ_ENDED);
}

bool pl_lock_table_is_reading(const struct pl_lock_table *table, uint32_t position)
{
    return atomic_load(&table->log[position % PL_LOCK_LOG_LENGTH]) == READ_BEGUN;
}

bool pl_lock_table_find_writer(const struct pl_lock_table *table, struct pl_priority *limit)
{
    const struct pl_priority *youngest = NULL;

    for (size_t i = 0; i < BUCKETS; i++)
        for (const struct pl_lock *lock = table->buckets[i]; lock != NULL; lock = lock->next) {
            const struct pl_priority *priority = &lock->request->priority;

            if (lock->request->is_held && writes(lock->key.mode) &&
                !pl_priority_is_older(*limit, *priority) &&
                (youngest == NULL || pl_priority_is_older(*youngest, *priority)))
                youngest = priority;
        }
    if (youngest != NULL)
        *limit = *youngest;
    return youngest != NULL;
}
