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

static int check_nodes(const struct pl_shard *shard, pl_feature_set features, struct pl_reason *why)
{
    const struct pl_feature_check *check = &shard->options.feature_check;
    pl_feature_set added = features & ~pl_shard_catalog(shard)->features;
    struct pl_members members;

    if (added == 0 || check->run == NULL)
        return 0;
    members = pl_shard_members(shard);
    return check->run(check->state, &members, added, why);
}

int pl_shard_check_features(const struct pl_shard *shard, pl_feature_set features, struct pl_reason *why)
{
    return shard->is_meta ? check_nodes(shard, features, why) : 0;
}

bool pl_shard_is_upgraded(const struct pl_shard *shard)
{
    return check_nodes(shard, PL_FEATURE_DEFINITIONS_3, &(struct pl_reason){ 0 }) == 0;
}

/* These end the way back to older releases although nobody has asked for them, so the operator is warned. */
enum { AUTOMATIC_FEATURES = PL_FEATURE_TRIGGER_BACKLOG | PL_FEATURE_HISTORY_GAPS | PL_FEATURE_SHARED_LOCKS };

static void log_feature(const struct pl_shard *shard, pl_feature_set feature)
{
    pl_log(shard->options.logger, (feature & AUTOMATIC_FEATURES) != 0 ? PL_LOG_WARN : PL_LOG_INFO,
           "enabled a feature", "%s: releases without it can no longer open this data directory",
           pl_feature_word(feature));
}

int pl_shard_write_features(struct pl_shard *shard, pl_feature_set features, struct pl_reason *why)
{
    pl_feature_set added = features & ~pl_datadir_features(shard->options.dir);
    int rc = pl_datadir_add_features(shard->options.dir, added, why);

    for (; rc == 0 && added != 0; added &= added - 1)
        log_feature(shard, added & -added);
    return rc;
}

int pl_shard_enable_features(struct pl_shard *shard, const struct pl_catalog *next, struct pl_buf *change,
                             struct pl_reason *why)
{
    int rc;

    if (next->features == pl_shard_catalog(shard)->features)
        return 0;
    rc = pl_shard_check_features(shard, next->features, why);
    if (rc == 0)
        rc = pl_catalog_write_features(next, change);
    return rc != 0 ? rc : pl_shard_write_features(shard, next->features, why);
}

/* PL_EMOVED: another group, or the next leader, has to enable them. */
static int request(struct pl_shard *shard, pl_feature_set features, struct pl_reason *why)
{
    struct pl_buf out = { 0 };
    struct pl_catalog next;

    if ((features & ~pl_shard_catalog(shard)->features) == 0)
        return 0;
    if (!shard->is_meta) {
        pl_group_rpc_write_head(&out, PL_GROUP_RPC_FEATURES, (uint16_t)shard->options.number);
        pl_fields_put(&out, pl_features_lower_half(features), 4);
        if (pl_features_upper_half(features) != 0)
            pl_fields_put(&out, pl_features_upper_half(features), 4);
        pl_rpc_queue_add(&shard->rpcs, PL_META_GROUP, &out);
        return PL_EMOVED;
    }
    if (shard->holds_writes)
        return PL_EMOVED;
    if (pl_catalog_copy(pl_shard_catalog(shard), &next) != 0)
        return PL_ENOMEM;
    next.features |= features;
    return pl_shard_adopt_catalog(shard, 0, &next, &out, PL_JOURNAL_SHRINK, why);
}

bool pl_shard_request_features(struct pl_shard *shard, pl_feature_set features)
{
    return request(shard, features, &(struct pl_reason){ 0 }) == 0;
}

int pl_shard_enable_in_evaluation(struct pl_feature_gate *gate, pl_feature_set features,
                                  struct pl_reason *why)
{
    struct pl_shard *shard = pl_container_of(gate, struct pl_shard, feature_gate);
    int rc;

    if ((features & ~pl_shard_catalog(shard)->features) == 0)
        return 0;
    pl_shard_pin_tables(shard);
    rc = check_nodes(shard, features, why);
    if (rc == 0)
        rc = request(shard, features, why);
    return rc == PL_EINVALID ? PL_EOVERLOAD : rc;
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
