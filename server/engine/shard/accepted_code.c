/* SPDX-License-Identifier: MIT */
#include "engine/shard/accepted_code.h"

#include "base/fields.h"
#include "engine/records/change.h"
#include "engine/script/modules/pack.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"

static int put_hashes(const struct pl_lua_files *files, struct pl_buf *out)
{
    for (uint32_t i = 0; i < files->count; i++) {
        if (!files->all[i].is_top_level)
            continue;
        pl_fields_put(out, files->all[i].text_hash, 8);
        pl_fields_put(out, files->all[i].code_hash, 8);
    }
    return pl_buf_status(out);
}

/* PL_ENOTFOUND: there is none. */
static int read_record(struct pl_shard *shard, struct pl_buf *hashes)
{
    struct pl_bytes record;
    int rc = pl_shard_renew_view(shard);

    if (rc == 0)
        rc = pl_write_view_get(&shard->evaluator.view, pl_catalog_accepted_key(), &record);
    if (rc == 0)
        pl_buf_append_bytes(hashes, record);
    pl_shard_drop_view(shard);
    return rc != 0 ? rc : pl_buf_status(hashes);
}

/* From the stored texts, because this node may have failed to load them. */
static int hash_cluster_modules(struct pl_shard *shard, struct pl_buf *hashes)
{
    struct pl_lua_files files = { 0 };
    struct pl_buf packed = { 0 };
    int rc = pl_shard_read_modules(shard, &packed);

    if (rc == 0)
        rc = pl_pack_read_files(pl_buf_view(&packed), &files);
    if (rc == 0)
        rc = put_hashes(&files, hashes);
    pl_lua_files_deinit(&files);
    pl_buf_deinit(&packed);
    return rc;
}

static bool has_hash(struct pl_bytes hashes, uint64_t hash)
{
    for (size_t at = 0; at + 8 <= hashes.len; at += 8)
        if (pl_get_le64(hashes.data + at) == hash)
            return true;
    return false;
}

int pl_shard_check_code(struct pl_shard *shard, const struct pl_script *script, struct pl_reason *why)
{
    const struct pl_findings *findings = pl_script_findings(script);
    struct pl_buf accepted = { 0 };
    int rc;

    if (pl_findings_count(findings) == 0)
        return 0;
    rc = pl_shard_catalog(shard)->modules_hash != 0 && shard->member ? hash_cluster_modules(shard, &accepted)
                                                                     : read_record(shard, &accepted);
    for (size_t i = 0; rc == 0 && i < pl_findings_count(findings); i++)
        if (!has_hash(pl_buf_view(&accepted), pl_findings_at(findings, i)->hash))
            rc = pl_reason_set(why, PL_ECONFIG, "%s", pl_findings_at(findings, i)->message.text);
    pl_buf_deinit(&accepted);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* A full disk must not stop a start. The older record then still has all code with findings. */
int pl_shard_accept_code(struct pl_shard *shard, const struct pl_script *script, struct pl_buf *change)
{
    struct pl_buf stored = { 0 }, hashes = { 0 };
    int rc;

    if (shard->member || shard->options.recovery.store.read_only || pl_shard_check_space(shard) != 0)
        return 0;
    rc = script == NULL ? 0 : put_hashes(pl_script_files(script), &hashes);
    if (rc == 0)
        rc = read_record(shard, &stored);
    if (rc == PL_ENOTFOUND || (rc == 0 && !pl_bytes_equal(pl_buf_view(&stored), pl_buf_view(&hashes)))) {
        pl_change_put(change, pl_catalog_accepted_key(), pl_buf_view(&hashes));
        rc = pl_buf_status(change);
    }
    pl_buf_deinit(&stored);
    pl_buf_deinit(&hashes);
    return rc;
}

void pl_shard_log_findings(const struct pl_script *script, const struct pl_logger *logger)
{
    const struct pl_findings *findings = pl_script_findings(script);

    for (size_t i = 0; i < pl_findings_count(findings); i++)
        pl_log(logger, PL_LOG_WARN, "a module must be corrected with its next edit", "%s",
               pl_findings_at(findings, i)->message.text);
}
