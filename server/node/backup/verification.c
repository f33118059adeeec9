/* SPDX-License-Identifier: MIT */
#include "node/backup/verification.h"

#include <cjson/cJSON.h>

int pl_verification_copy(struct pl_verification *verification, struct pl_replica *replica)
{
    struct pl_verify *verify = &verification->verify;

    verify->tables = verification->tables = pl_replica_tables(replica);
    verify->partition_count = pl_datadir_facts(replica->dir)->partition_count;
    verify->ownership = &verification->ownership;
    verify->sentences = &verification->sentences;
    return pl_counters_copy(replica->counters, &verify->counters);
}

/* A database that has always had one group reports none of this. */
static bool add_groups(struct pl_verification *verification, bool has_groups, cJSON *json)
{
    const struct pl_verify *verify = &verification->verify;
    struct pl_buf sums = { 0 };
    bool is_added = true;

    if (has_groups || verify->transit.locks > 0)
        is_added = cJSON_AddNumberToObject(json, "locks", (double)verify->transit.locks) != NULL &&
                   cJSON_AddNumberToObject(json, "commits", (double)verify->transit.commits) != NULL &&
                   cJSON_AddNumberToObject(json, "queued_entries", (double)verify->transit.queued) != NULL;
    if (verify->skips_indexes)
        is_added = is_added && cJSON_AddStringToObject(json, "skipped", "global indexes") != NULL;
    if (verification->sums.len > 0) {
        pl_buf_append_format(&sums, "{%.*s}", (int)verification->sums.len - 1, verification->sums.data);
        pl_buf_append_byte(&sums, '\0');
        is_added = is_added && !sums.failed && cJSON_AddRawToObject(json, "index_sums", sums.data) != NULL;
    }
    pl_buf_deinit(&sums);
    return is_added && !verification->sums.failed;
}

/* Each line of the sentences becomes a JSON string. */
static char *report_json(struct pl_verification *verification, bool has_groups)
{
    const struct pl_verify *verify = &verification->verify;
    cJSON *json = cJSON_CreateObject(), *faults;
    char *text = NULL;

    if (cJSON_AddBoolToObject(json, "ok", verify->faults == 0) != NULL &&
        cJSON_AddNumberToObject(json, "tables", verify->tables->count) != NULL &&
        cJSON_AddNumberToObject(json, "items", (double)verify->items) != NULL &&
        cJSON_AddNumberToObject(json, "index_entries", (double)verify->entries) != NULL &&
        cJSON_AddNumberToObject(json, "expiries", (double)verify->expiries) != NULL &&
        cJSON_AddNumberToObject(json, "stream_records", (double)verify->stream_records) != NULL &&
        cJSON_AddNumberToObject(json, "size_bytes", (double)verify->size_bytes) != NULL &&
        add_groups(verification, has_groups, json) &&
        cJSON_AddNumberToObject(json, "fault_count", (double)verify->faults) != NULL &&
        (faults = cJSON_AddArrayToObject(json, "faults")) != NULL) {
        char *line = verification->sentences.data,
             *end = line == NULL ? NULL : line + verification->sentences.len;

        while (line < end) {
            char *newline = memchr(line, '\n', (size_t)(end - line));

            *newline = '\0';
            cJSON_AddItemToArray(faults, cJSON_CreateString(line));
            line = newline + 1;
        }
        text = cJSON_PrintUnformatted(json);
    }
    cJSON_Delete(json);
    return text;
}

int pl_verification_run(struct pl_verification *verification, const struct pl_replica *replica,
                        bool needs_all, struct pl_buf *report)
{
    int rc = pl_ownership_read(verification->verify.snapshot, replica->group, &verification->ownership);
    char *text;

    if (rc == 0 && needs_all && !pl_ownership_is_complete(&verification->ownership))
        return PL_EMOVED;
    if (rc == 0)
        rc = pl_verify(&verification->verify);
    if (rc == 0 && needs_all && pl_transit_is_unsettled(verification->verify.transit))
        return PL_EMOVED;
    if (rc != 0)
        return rc;
    text = report_json(verification, !needs_all);
    if (text == NULL)
        return PL_ENOMEM;
    pl_buf_append_bytes(report, pl_str(text));
    cJSON_free(text);
    return pl_buf_status(report);
}

void pl_verification_deinit(struct pl_verification *verification)
{
    pl_counters_free(verification->verify.counters);
    pl_tables_unref(verification->tables);
    pl_snapshot_close(verification->verify.snapshot);
    pl_buf_deinit(&verification->sentences);
    pl_buf_deinit(&verification->sums);
}
