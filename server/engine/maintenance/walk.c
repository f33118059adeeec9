/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/walk.h"

void pl_walk_deinit(struct pl_walk *walk)
{
    pl_buf_deinit(&walk->last_key);
    *walk = (struct pl_walk){ 0 };
}

int pl_walk_seek(const struct pl_walk *walk, struct pl_snapshot *snapshot, struct pl_bytes *key,
                 struct pl_bytes *record)
{
    struct pl_bytes from = pl_buf_view(&walk->last_key);
    struct pl_key start;
    int rc;

    if (from.len == 0) {
        pl_key_partition_start(&start, &walk->space, (uint16_t)walk->partition, 0);
        from = pl_key_view(&start);
    }
    rc = pl_snapshot_seek_in(snapshot, from, PL_KEY_SPACE_BYTES, key, record);
    if (rc != 0)
        return rc;
    pl_snapshot_begin_long_walk(snapshot, walk);
    return pl_bytes_equal(*key, pl_buf_view(&walk->last_key)) ? pl_snapshot_next(snapshot, key, record) : 0;
}

int pl_walk_next(const struct pl_walk *walk, struct pl_snapshot *snapshot, struct pl_bytes *key,
                 struct pl_bytes *record)
{
    return pl_snapshot_has_long_walk(snapshot, walk) ? pl_snapshot_next(snapshot, key, record)
                                                     : pl_walk_seek(walk, snapshot, key, record);
}

bool pl_walk_is_in_partition(const struct pl_walk *walk, struct pl_bytes key)
{
    return pl_key_in_partition(key, &walk->space, (uint16_t)walk->partition);
}

int pl_walk_advance(struct pl_walk *walk, struct pl_bytes key)
{
    pl_buf_clear(&walk->last_key);
    pl_buf_append_bytes(&walk->last_key, key);
    return pl_buf_status(&walk->last_key);
}

void pl_walk_restart_partition(struct pl_walk *walk)
{
    pl_buf_clear(&walk->last_key);
}

void pl_walk_next_partition(struct pl_walk *walk)
{
    pl_buf_clear(&walk->last_key);
    walk->partition++;
}

bool pl_walk_is_over(const struct pl_walk *walk)
{
    return walk->partition >= walk->space.partition_count;
}
