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
    struct pl_key start;
    int rc;

    if (walk->last_key.len == 0) {
        pl_key_partition_start(&start, &walk->space, (uint16_t)walk->partition, 0);
        return pl_snapshot_seek_in(snapshot, pl_key_view(&start), PL_KEY_SPACE_BYTES, key, record);
    }
    rc = pl_snapshot_seek_in(snapshot, pl_buf_view(&walk->last_key), PL_KEY_SPACE_BYTES, key, record);
    if (rc == 0 && pl_bytes_equal(*key, pl_buf_view(&walk->last_key)))
        rc = pl_snapshot_next(snapshot, key, record);
    return rc;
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
