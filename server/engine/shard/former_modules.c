/* SPDX-License-Identifier: MIT */
#include "engine/shard/former_modules.h"

#include "base/fields.h"
#include "base/timestamp.h"
#include "engine/records/change.h"
#include "engine/script/modules/pack.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"

constexpr size_t SET_BYTES = 16;
constexpr size_t SETS_MAX = 1000;

/* Append the remembered sets other than `hash` to `others`, which may be NULL. `*replaced_ms` stays unless `hash` is among them. */
static int read_sets(struct pl_shard *shard, uint64_t hash, int64_t *replaced_ms, struct pl_buf *others)
{
    struct pl_bytes record;
    int rc = pl_shard_renew_view(shard);

    if (rc == 0)
        rc = pl_write_view_get(&shard->evaluator.view, pl_catalog_former_modules_key(), &record);
    for (size_t at = 0; rc == 0 && at + SET_BYTES <= record.len; at += SET_BYTES)
        if (pl_get_le64(record.data + at) == hash)
            *replaced_ms = (int64_t)pl_get_le64(record.data + at + 8);
        else if (others != NULL && record.len - at < SETS_MAX * SET_BYTES)
            pl_buf_append(others, record.data + at, SET_BYTES);
    pl_shard_drop_view(shard);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_shard_check_files(struct pl_shard *shard, struct pl_bytes packed, struct pl_files_history files,
                         struct pl_reason *why)
{
    uint64_t present = pl_shard_catalog(shard)->modules_hash, hash = pl_pack_hash(packed);
    char replaced[PL_TIMESTAMP_BYTES];
    int64_t replaced_ms = INT64_MIN;
    int rc;

    /* Files that were the present set have changed since, although a renamed file keeps its old time. */
    if (hash == present || files.previous_hash == present || pl_pack_is_empty(packed))
        return 0;
    rc = read_sets(shard, hash, &replaced_ms, NULL);
    if (rc != 0 || files.modified_ms > replaced_ms)
        return rc;
    pl_timestamp_format(replaced_ms, replaced);
    return pl_reason_set(
        why, PL_EINVALID,
        "this node's files are the modules that the cluster replaced at %s, so RELOAD would undo that: "
        "update them, or ask the node that has the new files. To go back on purpose, send RELOAD FORCE",
        replaced);
}

int pl_shard_retire_modules(struct pl_shard *shard, struct pl_buf *change)
{
    uint64_t hash = pl_shard_catalog(shard)->modules_hash;
    struct pl_buf sets = { 0 };
    int64_t unused;
    int rc = read_sets(shard, hash, &unused, &sets);

    pl_fields_put(&sets, hash, 8);
    pl_fields_put(&sets, (uint64_t)pl_clock_wall_ms(&shard->options.clock), 8);
    if (rc == 0)
        rc = pl_buf_status(&sets);
    if (rc == 0)
        pl_change_put(change, pl_catalog_former_modules_key(), pl_buf_view(&sets));
    pl_buf_deinit(&sets);
    return rc != 0 ? rc : pl_buf_status(change);
}
