/* SPDX-License-Identifier: MIT */
#include "engine/shard/upgrade.h"

#include "engine/shard/accepted_code.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/features.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/modules.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/upgrade/base.h"
#include "engine/upgrade/terms.h"
#include "model/json/writer.h"

static pl_feature_set missing_features(const struct pl_shard *shard)
{
    return pl_upgrade_missing_features(pl_shard_catalog(shard), pl_datadir_features(shard->options.dir));
}

static bool is_new_database(const struct pl_shard *shard)
{
    const struct pl_catalog *catalog = pl_shard_catalog(shard);

    return catalog->features == 0 && catalog->next_id == 1 &&
           (missing_features(shard) & PL_FEATURE_NEWEST) != 0;
}

/* The rules come with the features, so that no node sees one without the other. */
static int enable_missing_features(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_buf change = { 0 };
    struct pl_catalog next;
    int rc = pl_catalog_copy(pl_shard_catalog(shard), &next);

    if (rc != 0)
        return rc;
    next.features |= missing_features(shard);
    rc = pl_upgrade_add_inherited_rules(pl_shard_script(shard), pl_clock_wall_ms(&shard->options.clock),
                                        &next, &change, why);
    if (rc == 0 && is_new_database(shard)) /* so that its first modules are checked, however late they come */
        rc = pl_shard_accept_code(shard, pl_shard_script(shard), &change);
    return pl_shard_adopt_catalog(shard, rc, &next, &change, PL_JOURNAL_SHRINK, why);
}

static void renew_terms(struct pl_shard *shard)
{
    struct pl_buf change = { 0 };
    struct pl_catalog next;
    int rc = pl_catalog_copy(pl_shard_catalog(shard), &next);

    if (rc != 0)
        return;
    rc = pl_upgrade_renew_terms(pl_shard_script(shard), shard->options.logger, next.next_id, &next, &change);
    (void)pl_shard_adopt_catalog(shard, rc, &next, &change, PL_JOURNAL_SHRINK, NULL);
}

static bool may_change_catalog(const struct pl_shard *shard)
{
    return shard->options.upgrades_data && shard->is_meta && pl_shard_leads(shard) && !shard->holds_writes &&
           pl_shard_check_writable(shard) == 0 && pl_shard_check_space(shard) == 0 &&
           (!shard->member || pl_shard_has_modules(shard));
}

void pl_shard_watch_old_data(struct pl_shard *shard)
{
    if (!may_change_catalog(shard))
        return;
    if (missing_features(shard) != 0)
        (void)enable_missing_features(shard, &(struct pl_reason){ 0 });
    if (pl_upgrade_has_old_terms(pl_shard_catalog(shard), pl_shard_script(shard)))
        renew_terms(shard);
}

void pl_shard_begin_with_base(struct pl_shard *shard)
{
    pl_shard_watch_old_data(shard);
    if (may_change_catalog(shard) && (pl_shard_features(shard) & PL_FEATURE_NEWEST) == 0)
        pl_log(shard->options.logger, PL_LOG_INFO, "the upgrade is not finished",
               "run perilune upgrade once all nodes have this release, and you will not go back");
}

/* ---- UPGRADE ------------------------------------------------------------------------------------------ */

static int check_nodes(const struct pl_shard *shard, struct pl_reason *why)
{
    const struct pl_feature_check *check = &shard->options.feature_check;
    struct pl_members members;

    if (check->run == NULL)
        return 0;
    members = pl_shard_members(shard);
    return check->run(check->state, &members, PL_FEATURE_NEWEST, why);
}

/* Once the directory has the feature, the older release is refused here. So after a crash, this node's next lead finishes the work. */
static int enable_newest(struct pl_shard *shard, struct pl_reason *why)
{
    int rc = check_nodes(shard, why);

    if (rc == 0)
        rc = pl_shard_check_groups(shard, why);
    if (rc == 0)
        rc = pl_shard_check_space(shard);
    if (rc == 0)
        rc = pl_shard_write_features(shard, PL_FEATURES_BASE | PL_FEATURE_NEWEST, why);
    return rc != 0 ? rc : enable_missing_features(shard, why);
}

int pl_shard_upgrade(struct pl_shard *shard, struct pl_operation *op)
{
    pl_feature_set added = PL_FEATURE_NEWEST & ~pl_shard_catalog(shard)->features;
    struct pl_json_writer w = { .out = &op->bytes };
    int rc = !shard->is_meta ? PL_EMOVED : added != 0 ? enable_newest(shard, pl_operation_why(op)) : 0;

    if (rc != 0)
        return rc;
    pl_buf_clear(&op->bytes);
    pl_json_begin_object(&w, NULL);
    pl_features_write_json(added, pl_json_begin_value(&w, "enabled"));
    pl_json_end_object(&w);
    op->reply.text = pl_buf_view(&op->bytes);
    return pl_buf_status(&op->bytes);
}
