/* SPDX-License-Identifier: MIT */
#include "node/backup/verification.h"

#include "model/json/tree.h"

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
static void add_groups(struct pl_verification *verification, bool has_groups, cJSON *json)
{
    const struct pl_verify *verify = &verification->verify;
    struct pl_buf sums = { 0 };

    if (has_groups || verify->transit.locks > 0) {
        pl_json_add_number(json, "locks", verify->transit.locks);
        pl_json_add_number(json, "commits", verify->transit.commits);
        pl_json_add_number(json, "queued_entries", verify->transit.queued);
    }
    if (verify->skips_indexes)
        pl_json_add_text(json, "skipped", "global indexes");
    if (verification->sums.failed) {
        pl_json_fail(json);
    } else if (verification->sums.len > 0) {
        pl_buf_append_format(&sums, "{%.*s}", (int)verification->sums.len - 1, verification->sums.data);
        pl_json_add_raw(json, "index_sums", &sums);
    }
    pl_buf_deinit(&sums);
}

/* Each line of the sentences becomes a JSON string. */
static int write_report(struct pl_verification *verification, bool has_groups, struct pl_buf *out)
{
    const struct pl_verify *verify = &verification->verify;
    const char *line = verification->sentences.data,
               *end = line == NULL ? NULL : line + verification->sentences.len;
    cJSON *json = cJSON_CreateObject(), *faults;

    pl_json_add_bool(json, "ok", verify->faults == 0);
    pl_json_add_number(json, "tables", verify->tables->count);
    pl_json_add_number(json, "items", verify->items);
    pl_json_add_number(json, "index_entries", verify->entries);
    pl_json_add_number(json, "expiries", verify->expiries);
    pl_json_add_number(json, "stream_records", verify->stream_records);
    pl_json_add_number(json, "size_bytes", verify->size_bytes);
    add_groups(verification, has_groups, json);
    pl_json_add_number(json, "fault_count", verify->faults);
    faults = pl_json_add_array(json, "faults");
    while (line < end) {
        const char *newline = memchr(line, '\n', (size_t)(end - line));

        pl_json_add_bytes(faults, NULL, pl_bytes(line, (size_t)(newline - line)));
        line = newline + 1;
    }
    return pl_json_print_and_delete(json, out);
}

int pl_verification_run(struct pl_verification *verification, const struct pl_replica *replica,
                        bool needs_all, struct pl_buf *report)
{
    int rc = pl_ownership_read(verification->verify.snapshot, replica->group, &verification->ownership);

    if (rc == 0 && needs_all && !pl_ownership_is_complete(&verification->ownership))
        return PL_EMOVED;
    if (rc == 0)
        rc = pl_verify(&verification->verify);
    if (rc == 0 && needs_all && pl_transit_is_unsettled(verification->verify.transit))
        return PL_EMOVED;
    return rc != 0 ? rc : write_report(verification, !needs_all, report);
}

void pl_verification_deinit(struct pl_verification *verification)
{
    pl_counters_free(verification->verify.counters);
    pl_tables_unref(verification->tables);
    pl_snapshot_close(verification->verify.snapshot);
    pl_buf_deinit(&verification->sentences);
    pl_buf_deinit(&verification->sums);
}
