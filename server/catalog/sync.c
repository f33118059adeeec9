/* SPDX-License-Identifier: MIT */
#include "catalog/sync.h"

#include "model/key.h"
#include "partition/change.h"

static struct pl_bytes prefix(void)
{
    static const char bytes[] = { 0, 0, PL_KIND_CATALOG };

    return pl_bytes(bytes, sizeof bytes);
}

struct cursor {
    struct pl_snapshot *snapshot;
    struct pl_bytes key, value;
    int rc; /* PL_ENOTFOUND: it is behind the last record */
};

static void settle(struct cursor *at)
{
    if (at->rc == 0 && pl_bytes_equal(at->key, pl_catalog_bookmark_key()))
        at->rc = pl_snapshot_next(at->snapshot, &at->key, &at->value);
    if (at->rc == 0 && !pl_bytes_has_prefix(at->key, prefix()))
        at->rc = PL_ENOTFOUND;
}

static struct cursor first_record(struct pl_snapshot *snapshot)
{
    struct cursor at = { .snapshot = snapshot };

    at.rc = pl_snapshot_seek(snapshot, prefix(), &at.key, &at.value);
    settle(&at);
    return at;
}

static void advance(struct cursor *at)
{
    at->rc = pl_snapshot_next(at->snapshot, &at->key, &at->value);
    settle(at);
}

int pl_catalog_pack(struct pl_snapshot *snapshot, struct pl_buf *out)
{
    struct cursor at;

    for (at = first_record(snapshot); at.rc == 0; advance(&at))
        pl_change_put(out, at.key, at.value);
    return at.rc == PL_ENOTFOUND ? pl_buf_status(out) : at.rc;
}

/* Both sides are in the order of their keys. */
static void merge(struct cursor *old, const struct pl_effect *new, struct pl_buf *change)
{
    bool has_key;

    for (; old->rc == 0 && pl_bytes_compare(old->key, new->key) < 0; advance(old))
        pl_change_delete(change, old->key);
    has_key = old->rc == 0 && pl_bytes_equal(old->key, new->key);
    if (!has_key || !pl_bytes_equal(old->value, new->value))
        pl_change_put(change, new->key, new->value);
    if (has_key)
        advance(old);
}

int pl_catalog_sync(struct pl_bytes packed, struct pl_snapshot *snapshot, struct pl_catalog *next,
                    struct pl_buf *change, struct pl_reason *why)
{
    struct cursor old = first_record(snapshot);
    struct pl_effect effect;
    int rc;

    while ((rc = pl_change_take(&packed, &effect)) == 1) {
        if (effect.kind != PL_EFFECT_PUT || !pl_bytes_has_prefix(effect.key, prefix()))
            return PL_ECORRUPT;
        rc = pl_catalog_load_record(next, effect.key, effect.value, why);
        if (rc != 0)
            return rc;
        merge(&old, &effect, change);
    }
    for (; old.rc == 0; advance(&old))
        pl_change_delete(change, old.key);
    return rc != 0 ? rc : old.rc == PL_ENOTFOUND ? pl_buf_status(change) : old.rc;
}
