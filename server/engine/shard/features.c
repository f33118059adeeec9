/* SPDX-License-Identifier: MIT */
#include "engine/shard/features.h"

#include "base/feature.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"
#include "storage/store/compression.h"

pl_feature_set pl_shard_features(const struct pl_shard *shard)
{
    return pl_shard_catalog(shard)->features | pl_datadir_features(shard->options.dir);
}

int pl_shard_check_features(const struct pl_shard *shard, pl_feature_set features, struct pl_reason *why)
{
    if ((features & PL_FEATURE_NEWEST & ~pl_shard_features(shard)) == 0)
        return 0;
    return pl_reason_set(why, PL_EINVALID, PL_FEATURE_NOT_ENABLED);
}

static void log_features(const struct pl_shard *shard, pl_feature_set added)
{
    if ((added & PL_FEATURES_BASE) != 0)
        pl_log(shard->options.logger, PL_LOG_INFO, "enabled a feature",
               "the base: releases before 0.7.0 can no longer open this data directory");
    for (added &= ~PL_FEATURES_BASE; added != 0; added &= added - 1)
        pl_log(shard->options.logger, PL_LOG_INFO, "enabled a feature",
               "%s: releases without it can no longer open this data directory", pl_feature_word(added));
}

int pl_shard_write_features(struct pl_shard *shard, pl_feature_set features, struct pl_reason *why)
{
    pl_feature_set added = features & ~pl_datadir_features(shard->options.dir);
    int rc = pl_datadir_add_features(shard->options.dir, added, why);

    if (rc == 0)
        log_features(shard, added);
    return rc;
}

int pl_shard_enable_features(struct pl_shard *shard, const struct pl_catalog *next, struct pl_buf *change,
                             struct pl_reason *why)
{
    int rc;

    if (next->features == pl_shard_catalog(shard)->features)
        return 0;
    rc = shard->is_meta ? pl_shard_check_features(shard, next->features, why) : 0;
    if (rc == 0)
        rc = pl_catalog_write_features(next, change);
    return rc != 0 ? rc : pl_shard_write_features(shard, next->features, why);
}

bool pl_shard_request_features(struct pl_shard *shard, pl_feature_set features)
{
    struct pl_buf out = { 0 };
    struct pl_catalog next;

    if ((features & ~pl_shard_catalog(shard)->features) == 0)
        return true;
    if (!shard->is_meta) {
        pl_group_rpc_write_head(&out, PL_GROUP_RPC_FEATURES, (uint16_t)shard->options.number);
        pl_fields_put(&out, pl_features_lower_half(features), 4);
        if (pl_features_upper_half(features) != 0)
            pl_fields_put(&out, pl_features_upper_half(features), 4);
        pl_rpc_queue_add(&shard->rpcs, PL_META_GROUP, &out);
        return false;
    }
    if (shard->holds_writes || pl_catalog_copy(pl_shard_catalog(shard), &next) != 0)
        return false;
    next.features |= features;
    return pl_shard_adopt_catalog(shard, 0, &next, &out, PL_JOURNAL_SHRINK, NULL) == 0;
}

void pl_shard_take_feature_request(struct pl_shard *shard, struct pl_bytes body)
{
    struct pl_fields in = { .rest = body };
    uint32_t lower_half = pl_fields_take_u32(&in);
    uint32_t upper_half = pl_features_has_upper_half(lower_half) ? pl_fields_take_u32(&in) : 0;
    pl_feature_set features = pl_features_join(lower_half, upper_half);

    if (!in.failed && shard->is_meta && (features & ~pl_features_supported()) == 0)
        (void)pl_shard_request_features(shard, features);
}

/* A full disk must not stop a follower or a start. The next catalog change or start tries again. */
static void try_to_record(struct pl_shard *shard, pl_feature_set features)
{
    struct pl_reason why = { 0 };
    int rc = pl_shard_write_features(shard, features, &why);

    if (rc != 0)
        pl_log(shard->options.logger, PL_LOG_WARN, "could not record a feature", "%s",
               pl_reason_text(&why, rc));
}

void pl_shard_record_features(struct pl_shard *shard)
{
    try_to_record(shard, pl_shard_catalog(shard)->features);
}

int pl_shard_open_compression(struct pl_shard *shard)
{
    struct pl_compression_options options = {
        .compresses = shard->options.settings.compress && !shard->options.recovery.store.read_only,
        .partition_count = shard->partition_count,
    };

    if (options.compresses)
        try_to_record(shard, PL_FEATURE_COMPRESSION);
    if ((pl_datadir_features(shard->options.dir) & PL_FEATURE_COMPRESSION) == 0)
        return 0;
    return pl_compression_open(shard->files.store, &options);
}
