/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include "storage/store/run_lookup.h"
#include "storage/store/runs.h"

#include <stdlib.h>

int pl_store_verify(struct pl_bytes key, struct pl_bytes stored, struct pl_bytes *out)
{
    struct pl_bytes value;

    if (stored.len < PL_STORE_CHECKSUM_BYTES)
        return PL_ECORRUPT;
    value = pl_bytes(stored.data + PL_STORE_CHECKSUM_BYTES, stored.len - PL_STORE_CHECKSUM_BYTES);
    if (pl_get_le64(stored.data) != pl_store_checksum(key, value))
        return PL_ECORRUPT;
    if (out != NULL)
        *out = value;
    return 0;
}

bool pl_store_is_corrupt(const struct pl_store *store)
{
    return atomic_load(&store->finding_count) > 0;
}

struct lookup {
    struct pl_txn *txn;
    struct pl_bytes key, *out;
};

static int ask_lmdb(void *arg)
{
    const struct lookup *l = arg;
    MDB_val k = { .mv_size = l->key.len, .mv_data = (void *)(uintptr_t)l->key.data };
    MDB_val v;
    int rc = mdb_get(l->txn->mdb, l->txn->store->dbi, &k, &v);

    if (rc != 0)
        return pl_store_error_from_mdb(rc);
    return pl_store_verify(l->key, pl_bytes(v.mv_data, v.mv_size), l->out);
}

static int get(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *out)
{
    return pl_guard_run_lmdb(ask_lmdb, &(struct lookup){ txn, key, out });
}

/* False: the tree has the answer. */
static bool get_from_runs(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *out, int *rc)
{
    struct pl_run_record record;

    if (!pl_run_list_takes(txn->runs, key))
        return false;
    *rc = pl_run_lookup(txn->runs, key, &record);
    if (*rc != 0)
        return *rc != PL_ENOTFOUND || !txn->runs->tree_has_items;
    if (record.is_tombstone)
        *rc = PL_ENOTFOUND;
    else if (out != NULL)
        *out = record.value;
    return true;
}

static inline int get_from_tree(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *out)
{
    struct pl_bytes stored;

    switch (pl_txn_prefetched(txn, key, &stored)) {
    case PL_PREFETCHED_FOUND:
        return pl_store_verify(key, stored, out);
    case PL_PREFETCHED_ABSENT:
        return PL_ENOTFOUND;
    case PL_PREFETCHED_DESTROYED:
        return PL_ECORRUPT;
    default:
        return get(txn, key, out);
    }
}

static int look_up(void *arg)
{
    const struct lookup *l = arg;
    int rc;

    if (l->key.len == 0 || l->key.len > PL_STORE_KEY_MAX || pl_store_is_own_key(l->key))
        return PL_ENOTFOUND;
    if (l->txn->runs != NULL && get_from_runs(l->txn, l->key, l->out, &rc))
        return rc;
    return get_from_tree(l->txn, l->key, l->out);
}

int pl_txn_get(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *out)
{
    return pl_store_note_read(txn->store, pl_guard_run(look_up, &(struct lookup){ txn, key, out }));
}

int pl_txn_get_own(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *out)
{
    return get(txn, key, out);
}

static int look_up_own(void *arg)
{
    const struct lookup *l = arg;

    return get_from_tree(l->txn, l->key, l->out);
}

int pl_txn_find_own(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *out)
{
    return pl_store_note_read(txn->store, pl_guard_run(look_up_own, &(struct lookup){ txn, key, out }));
}

int pl_txn_get_identity(struct pl_txn *txn, struct pl_bytes *out)
{
    return pl_txn_get_own(txn, pl_bytes(PL_STORE_IDENTITY_KEY, sizeof PL_STORE_IDENTITY_KEY - 1), out);
}

uint64_t pl_txn_id(const struct pl_txn *txn)
{
    return mdb_txn_id(txn->mdb);
}

static void enlist(struct pl_store *store, struct pl_reader *reader)
{
    pthread_mutex_lock(&store->gate);
    reader->next = store->readers;
    reader->at = &store->readers;
    if (reader->next != NULL)
        reader->next->at = &reader->next;
    store->readers = reader;
    pthread_mutex_unlock(&store->gate);
}

static int open_reader(struct pl_store *store, bool pin, struct pl_reader **out)
{
    struct pl_reader *reader;
    int rc = pl_store_usable(store);

    if (rc != 0)
        return rc;
    reader = calloc(1, sizeof *reader);
    if (reader == NULL)
        return PL_ENOMEM;
    reader->txn.store = store;
    reader->pin = pin;
    atomic_store(&reader->txn_id, PL_STORE_NO_TXN);
    pl_store_enter(store);
    rc = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &reader->txn.mdb);
    if (rc == 0)
        mdb_txn_reset(reader->txn.mdb); /* keeps the slot */
    pl_store_leave(store);
    if (rc != 0) {
        free(reader);
        return pl_store_error_from_mdb(rc);
    }
    enlist(store, reader);
    *out = reader;
    return 0;
}

int pl_reader_open(struct pl_store *store, struct pl_reader **out)
{
    return open_reader(store, false, out);
}

int pl_pin_open(struct pl_store *store, struct pl_reader **out)
{
    return open_reader(store, true, out);
}

void pl_reader_close(struct pl_reader *reader)
{
    struct pl_store *store;

    if (reader == NULL || atomic_load(&reader->txn.store->forked))
        return;
    store = reader->txn.store;
    pl_reader_reset(reader);
    mdb_txn_abort(reader->txn.mdb);
    pthread_mutex_lock(&store->gate);
    *reader->at = reader->next;
    if (reader->next != NULL)
        reader->next->at = reader->at;
    pthread_mutex_unlock(&store->gate);
    free(reader);
}

enum { RENEW_TRIES_MAX = 100 };

/*
 * LMDB notes the newest commit's number and then copies that commit's meta page. Two pages serve all commits
 * in turn. So two commits in between overwrite the page that is being copied. When the number is still the
 * same after the copy, there was none.
 */
static int renew_undisturbed(struct pl_reader *reader)
{
    MDB_envinfo info;
    int rc;

    for (int tries = 0; tries < RENEW_TRIES_MAX; tries++) {
        rc = mdb_txn_renew(reader->txn.mdb);
        if (rc != 0)
            return rc;
        rc = mdb_env_info(reader->txn.store->env, &info);
        if (rc == 0 && info.me_last_txnid == mdb_txn_id(reader->txn.mdb))
            return 0;
        mdb_txn_reset(reader->txn.mdb); /* also on a failure, so that no pages stay held */
        if (rc != 0)
            return rc;
    }
    return mdb_txn_renew(reader->txn.mdb);
}

/* Past the gate. */
static int renew(struct pl_reader *reader)
{
    struct pl_txn *txn = &reader->txn;
    int rc = renew_undisturbed(reader);

    while (rc == 0 && atomic_load(&txn->store->has_runs) &&
           !pl_runs_hold(txn->store->runs, mdb_txn_id(txn->mdb), &txn->runs)) {
        mdb_txn_reset(txn->mdb);
        rc = renew_undisturbed(reader);
    }
    if (rc != 0)
        return pl_store_error_from_mdb(rc);
    reader->active = true;
    reader->txn.place = reader->txn.place_count = 0;
    memset(reader->txn.found, 0, sizeof reader->txn.found);
    atomic_store_explicit(&reader->txn_id, mdb_txn_id(reader->txn.mdb), memory_order_relaxed);
    return 0;
}

int pl_reader_renew(struct pl_reader *reader, struct pl_txn **out)
{
    struct pl_store *store = reader->txn.store;
    int rc = pl_store_usable(store);

    if (rc != 0)
        return rc;
    pl_reader_reset(reader);
    pl_store_enter(store);
    rc = pl_store_usable(store); /* growing may have failed while we waited */
    if (rc == 0)
        rc = renew(reader);
    if (rc != 0) {
        pl_store_leave(store);
        return rc;
    }
    *out = &reader->txn;
    return 0;
}

bool pl_reader_is_usable(const struct pl_reader *reader)
{
    return pl_store_usable(reader->txn.store) == 0;
}

int pl_pin_take(struct pl_reader *pin, uint64_t *txn_id)
{
    struct pl_store *store = pin->txn.store;
    int rc = pl_store_usable(store);

    PL_ASSERT(pin->pin);
    if (rc != 0)
        return rc;
    pl_reader_reset(pin);
    pl_store_enter(store);
    rc = renew(pin);
    pl_store_leave(store); /* it keeps its slot in LMDB's table, but not the map */
    if (rc == 0)
        *txn_id = mdb_txn_id(pin->txn.mdb);
    return rc;
}

void pl_reader_reset(struct pl_reader *reader)
{
    struct pl_store *store = reader->txn.store;

    if (!reader->active || atomic_load_explicit(&store->forked, memory_order_relaxed))
        return;
    mdb_txn_reset(reader->txn.mdb);
    if (reader->txn.runs != NULL)
        pl_runs_release(reader->txn.runs);
    reader->txn.runs = NULL;
    reader->active = false;
    atomic_store_explicit(&reader->txn_id, PL_STORE_NO_TXN, memory_order_relaxed);
    if (!reader->pin)
        pl_store_leave(store);
}
