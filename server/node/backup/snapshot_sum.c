/* SPDX-License-Identifier: MIT */
#include "node/backup/snapshot_sum.h"

#include "model/base64.h"
#include "model/json/tree.h"
#include "storage/disk/backup_block.h"

enum { FAULTS_MAX = 100 };

static cJSON *parse(struct pl_bytes text)
{
    return cJSON_ParseWithLength(text.data, text.len);
}

/* Unless `rc` is a failure, `json` replaces `sum`. Frees both trees. */
static int conclude(int rc, cJSON *json, cJSON *part, struct pl_buf *sum)
{
    if (rc == 0) {
        pl_buf_clear(sum);
        rc = pl_json_print(json, sum);
    }
    cJSON_Delete(json);
    cJSON_Delete(part);
    return rc;
}

static int add_number(cJSON *sum, const cJSON *part, const char *name)
{
    cJSON *to = pl_json_get(sum, name), *from = pl_json_get(part, name);

    if (!cJSON_IsNumber(to) || !cJSON_IsNumber(from))
        return PL_EIO;
    cJSON_SetNumberHelper(to, to->valuedouble + from->valuedouble);
    return 0;
}

static int move_member(cJSON *to, cJSON *from, const char *name)
{
    cJSON *moved = cJSON_DetachItemFromObjectCaseSensitive(from, name);

    if (cJSON_AddItemToObject(to, name, moved))
        return 0;
    cJSON_Delete(moved);
    return PL_ENOMEM;
}

/* ---- manifests ---------------------------------------------------------------------------------------- */

/* Equal catalogs list their tables in the same order. */
static int add_tables(const cJSON *sum, const cJSON *part)
{
    int rc = 0;

    if (!cJSON_IsArray(sum) || !cJSON_IsArray(part) || cJSON_GetArraySize(sum) != cJSON_GetArraySize(part))
        return PL_EIO;
    for (cJSON *to = sum->child, *from = part->child; to != NULL && from != NULL && rc == 0;
         to = to->next, from = from->next)
        rc = cJSON_Compare(pl_json_get(to, "id"), pl_json_get(from, "id"), true)
                 ? add_number(to, from, "items")
                 : PL_EIO;
    return rc;
}

static bool lists(const cJSON *array, const cJSON *word)
{
    for (const cJSON *at = array->child; at != NULL; at = at->next)
        if (cJSON_Compare(at, word, true))
            return true;
    return false;
}

/* The records of one group can need a feature that those of the others do not. */
static int add_features(cJSON *sum, cJSON *part)
{
    cJSON *to = pl_json_get(sum, "features"), *from = pl_json_get(part, "features");

    if (from == NULL)
        return 0;
    if (to == NULL) {
        cJSON_DeleteItemFromObjectCaseSensitive(sum, "format");
        return move_member(sum, part, "format") != 0 ? PL_ENOMEM : move_member(sum, part, "features");
    }
    for (const cJSON *word = from->child; word != NULL; word = word->next)
        if (!lists(to, word) && !cJSON_AddItemToArray(to, cJSON_Duplicate(word, false)))
            return PL_ENOMEM;
    return 0;
}

int pl_snapshot_sum_manifest(struct pl_buf *sum, struct pl_bytes manifest)
{
    cJSON *json, *part;
    int rc;

    if (sum->len == 0) {
        pl_buf_append_bytes(sum, manifest);
        return pl_buf_status(sum);
    }
    json = parse(pl_buf_view(sum));
    part = parse(manifest);
    rc = add_tables(pl_json_get(json, "tables"), pl_json_get(part, "tables"));
    return conclude(rc != 0 ? rc : add_features(json, part), json, part, sum);
}

/* ---- reports ------------------------------------------------------------------------------------------ */

static int add_faults(cJSON *sum, uint16_t group, const cJSON *part)
{
    if (!cJSON_IsArray(sum) || !cJSON_IsArray(part))
        return PL_EIO;
    for (const cJSON *fault = part->child; fault != NULL && cJSON_GetArraySize(sum) < FAULTS_MAX;
         fault = fault->next) {
        struct pl_reason named;

        if (!cJSON_IsString(fault))
            return PL_EIO;
        pl_reason_set(&named, 0, "g%u: %s", group, fault->valuestring);
        if (!cJSON_AddItemToArray(sum, cJSON_CreateString(named.text)))
            return PL_ENOMEM;
    }
    return 0;
}

static bool is_u32(const cJSON *json)
{
    return json->valuedouble >= 0 && json->valuedouble <= UINT32_MAX;
}

/* Equal catalogs give equal shapes: see pl_index_sums_write(). */
static int add_sums(cJSON *to, const cJSON *from)
{
    int rc = 0;

    if (cJSON_IsNumber(to) && cJSON_IsNumber(from) && is_u32(to) && is_u32(from)) {
        cJSON_SetNumberHelper(to, (uint32_t)to->valuedouble + (uint32_t)from->valuedouble);
        return 0;
    }
    if (to->child == NULL)
        return PL_EIO;
    for (to = to->child, from = from->child; to != NULL && from != NULL && rc == 0;
         to = to->next, from = from->next)
        rc = add_sums(to, from);
    return rc == 0 && to == NULL && from == NULL ? 0 : PL_EIO;
}

static int add_index_sums(cJSON *sum, cJSON *part)
{
    cJSON *to = pl_json_get(sum, "index_sums"), *from = pl_json_get(part, "index_sums");

    if (to == NULL || from == NULL)
        return to != NULL ? PL_EIO : from == NULL ? 0 : move_member(sum, part, "index_sums");
    return add_sums(to, from);
}

/* Each group counts all tables, so that number is not summed. */
static int add_report(cJSON *sum, uint16_t group, cJSON *part)
{
    cJSON *ok = pl_json_get(sum, "ok"), *tables = pl_json_get(sum, "tables");
    int rc = ok == NULL || tables == NULL
                 ? PL_EIO
                 : add_faults(pl_json_get(sum, "faults"), group, pl_json_get(part, "faults"));

    if (rc != 0)
        return rc;
    if (!cJSON_IsTrue(pl_json_get(part, "ok")))
        ok->type = cJSON_False;
    if (cJSON_GetNumberValue(pl_json_get(part, "tables")) > tables->valuedouble)
        cJSON_SetNumberHelper(tables, cJSON_GetNumberValue(pl_json_get(part, "tables")));
    for (const cJSON *each = sum->child; each != NULL && rc == 0; each = each->next)
        if (cJSON_IsNumber(each) && each != tables)
            rc = add_number(sum, part, each->string);
    if (rc == 0 && pl_json_get(part, "skipped") != NULL && pl_json_get(sum, "skipped") == NULL)
        rc = move_member(sum, part, "skipped");
    return rc != 0 ? rc : add_index_sums(sum, part);
}

int pl_snapshot_sum_report(struct pl_buf *sum, uint16_t group, struct pl_bytes report)
{
    static const char nothing[] = "{\"ok\":true,\"tables\":0,\"items\":0,\"index_entries\":0,\"expiries\":0,"
                                  "\"stream_records\":0,\"size_bytes\":0,\"locks\":0,\"commits\":0,"
                                  "\"queued_entries\":0,\"fault_count\":0,\"faults\":[]}";
    cJSON *json = parse(sum->len == 0 ? pl_str(nothing) : pl_buf_view(sum)), *part = parse(report);

    return conclude(add_report(json, group, part), json, part, sum);
}

static int add_fault(cJSON *report, const char *fault)
{
    cJSON *count = pl_json_get(report, "fault_count"), *faults = pl_json_get(report, "faults");

    pl_json_get(report, "ok")->type = cJSON_False;
    cJSON_SetNumberHelper(count, count->valuedouble + 1);
    if (cJSON_GetArraySize(faults) >= FAULTS_MAX)
        return 0;
    return cJSON_AddItemToArray(faults, cJSON_CreateString(fault)) ? 0 : PL_ENOMEM;
}

int pl_snapshot_sum_fault(struct pl_buf *sum, const char *fault)
{
    cJSON *json = parse(pl_buf_view(sum));

    return conclude(json == NULL ? PL_ENOMEM : add_fault(json, fault), json, NULL, sum);
}

int pl_snapshot_sum_omission(struct pl_buf *sum, const char *omission)
{
    static const char warning[] = "the check is incomplete: repeat it when all replicas can be compared";
    cJSON *json = parse(pl_buf_view(sum)), *all = pl_json_get(json, "not_compared");
    bool is_added;

    if (all == NULL && json != NULL) {
        all = cJSON_AddArrayToObject(json, "not_compared");
        if (cJSON_AddStringToObject(json, "warning", warning) == NULL)
            all = NULL;
    }
    is_added = all != NULL && (cJSON_GetArraySize(all) >= FAULTS_MAX ||
                               cJSON_AddItemToArray(all, cJSON_CreateString(omission)));
    return conclude(is_added ? 0 : PL_ENOMEM, json, NULL, sum);
}

static int add_difference(cJSON *report, const char *index, uint32_t partition)
{
    struct pl_reason fault;

    pl_reason_set(&fault, 0, "%s: the entries in partition %u differ from their items", index, partition);
    return add_fault(report, fault.text);
}

/* `sums` are those of one partition. */
static bool are_even(const cJSON *sums)
{
    enum { ENTRY_LANES = 2, UNLISTED_LANE = 4 };
    int count = cJSON_GetArraySize(sums);

    if (cJSON_IsNumber(sums))
        return sums->valuedouble == 0;
    if (count > UNLISTED_LANE && cJSON_GetArrayItem(sums, UNLISTED_LANE)->valuedouble != 0)
        count = ENTRY_LANES;
    for (const cJSON *lane = sums->child; count-- > 0; lane = lane->next)
        if (lane->valuedouble != 0)
            return false;
    return true;
}

int pl_snapshot_sum_compare_indexes(struct pl_buf *sum)
{
    cJSON *json = parse(pl_buf_view(sum)),
          *sums = cJSON_DetachItemFromObjectCaseSensitive(json, "index_sums");
    int rc = json == NULL ? PL_ENOMEM : 0;

    for (const cJSON *index = cJSON_IsObject(sums) ? sums->child : NULL; index != NULL; index = index->next) {
        uint32_t partition = 0;

        for (const cJSON *each = index->child; each != NULL && rc == 0; each = each->next, partition++)
            rc = are_even(each) ? 0 : add_difference(json, index->string, partition);
    }
    return conclude(rc, json, sums, sum);
}

/* ---- blocks ------------------------------------------------------------------------------------------- */

uint64_t pl_snapshot_sum_chain(struct pl_bytes manifest)
{
    return pl_backup_chain_begin(manifest);
}

int pl_snapshot_sum_block(struct pl_bytes records, uint64_t *chain, struct pl_buf *json)
{
    static const char header[PL_BACKUP_HEADER_BYTES];
    struct pl_buf block = { 0 };
    int rc;

    pl_buf_append(&block, header, sizeof header);
    pl_buf_append_bytes(&block, records);
    rc = pl_buf_status(&block);
    if (rc == 0) {
        pl_backup_block_seal(&block, chain);
        pl_buf_clear(json);
        pl_buf_append_byte(json, '"');
        pl_base64_write(json, pl_buf_view(&block));
        pl_buf_append_byte(json, '"');
    }
    pl_buf_deinit(&block);
    return rc != 0 ? rc : pl_buf_status(json);
}
