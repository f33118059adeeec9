/* SPDX-License-Identifier: MIT */
#include "cli/copy/progress_file.h"

#include "base/text.h"
#include "cli/copy/follow.h"
#include "cli/copy/items.h"
#include "cli/copy/rejections.h"
#include "cli/copy/report.h"
#include "cli/copy/sample.h"
#include "cli/format/output.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/param.h>

enum { FORMAT = 1, FILE_BYTES_MAX = 256 << 20 };

static const char *const phases[] = { "creating", "scanning_source", "scanning_target",
                                      "indexing", "following",       "finished" };

static const char *mode_of(const struct pl_copy_options *options)
{
    if (options->compares)
        return options->follows ? "--follow --repair" : "--repair";
    return !options->follows ? "neither --follow nor --repair"
           : options->scans  ? "--follow"
                             : "--follow --no-scan";
}

/* ---- reading ---------------------------------------------------------------------------------------- */

static int invalid(const struct pl_copy *copy, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EFORMAT, "%s is not a progress file that this version can read",
                         copy->options.progress_path);
}

static int lock(struct pl_copy *copy, struct pl_reason *why)
{
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s.lock", copy->options.progress_path);

    if (rc != 0)
        return rc;
    copy->progress_lock = fopen(path, "ae");
    if (copy->progress_lock == NULL)
        return pl_file_failed("write", path, why);
    if (flock(fileno(copy->progress_lock), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return pl_reason_set(why, PL_EINUSE, "another copy is using %s", copy->options.progress_path);
    return 0;
}

int pl_copy_progress_open(struct pl_copy *copy, struct pl_reason *why)
{
    struct pl_buf text = { 0 };
    int rc;

    if (copy->options.progress_path == NULL)
        return 0;
    rc = lock(copy, why);
    if (rc != 0)
        return rc;
    rc = pl_file_read(copy->options.progress_path, FILE_BYTES_MAX, &text, why);
    if (text.len == 0)
        pl_buf_append_format(&text, "{\"copy_format\":%d,\"tables\":{}}", FORMAT);
    copy->progress = cJSON_ParseWithLength(text.data, text.len);
    pl_buf_deinit(&text);
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    return pl_json_get_number(copy->progress, "copy_format", 0) == FORMAT &&
                   cJSON_IsObject(pl_json_get(copy->progress, "tables"))
               ? 0
               : invalid(copy, why);
}

void pl_copy_progress_close(struct pl_copy *copy)
{
    cJSON_Delete(copy->progress);
    if (copy->progress_lock != NULL)
        fclose(copy->progress_lock);
}

static bool is_set(const cJSON *object, const char *name)
{
    return cJSON_IsTrue(pl_json_get(object, name));
}

static bool has_text(const cJSON *object, const char *name, const char *text)
{
    return strcmp(pl_json_get_text(object, name, ""), text) == 0;
}

static uint64_t natural(const cJSON *object, const char *name)
{
    double number = pl_json_get_number(object, name, 0);

    return number > 0 && number < 0x1p53 ? (uint64_t)number : 0;
}

/* A hash is text, because JSON's numbers have only 53 bits. */
static uint64_t read_hash(const cJSON *object, const char *name)
{
    return strtoull(pl_json_get_text(object, name, ""), NULL, 16);
}

static int read_sampled(struct pl_copy_table *table, const cJSON *saved, struct pl_reason *why)
{
    struct pl_arena arena = { 0 };
    struct pl_copy_row row = { 0 };
    struct pl_copy_sampled *slot = NULL;
    int rc = pl_copy_row_set_key(&row, table, pl_str(pl_json_get_text(saved, "key", "")), &arena, why);

    if (rc == 0)
        slot = pl_copy_sample_claim(table, &row);
    if (slot != NULL)
        slot->digest =
            (struct pl_copy_digest){ read_hash(saved, "hash"), (int64_t)natural(saved, "expiry_s") };
    pl_arena_deinit(&arena);
    return rc == 0 && slot == NULL ? PL_ENOMEM : rc;
}

/* The count can include rejections without a key: those beyond the list's limit, and those of older releases. */
static int read_rejections(struct pl_copy_table *table, const cJSON *saved, struct pl_reason *why)
{
    const cJSON *each = cJSON_GetArrayItem(pl_json_get(saved, "rejections"), 0);
    struct pl_arena arena = { 0 };
    int rc = 0;

    for (; each != NULL && rc == 0; each = each->next) {
        struct pl_copy_row row = { 0 };

        rc = pl_copy_row_set_key(&row, table, pl_str(pl_json_get_text(each, "key", "")), &arena, why);
        if (rc == 0)
            rc = pl_copy_rejections_add(table, &row, is_set(each, "delete"), &(bool){ false });
    }
    pl_arena_deinit(&arena);
    table->rejected_count = MAX(table->rejected_count, natural(saved, "rejected"));
    return rc;
}

static int read_lists(struct pl_copy_table *table, const cJSON *segments, const cJSON *shards)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, segments)
    {
        struct pl_copy_segment *segment = &table->segments[table->segment_count++];

        segment->is_finished = is_set(each, "finished");
        pl_buf_append_bytes(&segment->last_key, pl_str(pl_json_get_text(each, "last_key", "")));
        if (segment->last_key.failed)
            return PL_ENOMEM;
    }
    cJSON_ArrayForEach(each, shards)
    {
        struct pl_copy_shard *shard = pl_copy_follow_add_shard(table, pl_json_get_text(each, "id", ""),
                                                               pl_json_get_text(each, "sequence", ""));

        if (shard == NULL)
            return PL_ENOMEM;
        shard->has_record = is_set(each, "has_record");
        shard->is_finished = is_set(each, "finished");
        pl_text_fill(shard->anchor.sequence, sizeof shard->anchor.sequence,
                     pl_json_get_text(each, "anchor", ""));
        shard->anchor.hash = read_hash(each, "anchor_hash");
    }
    return 0;
}

static int read_position(struct pl_copy_table *table, const cJSON *saved, struct pl_reason *why)
{
    const cJSON *segments = pl_json_get(saved, "segments"), *in_doubt = pl_json_get(saved, "in_doubt"), *key;
    const cJSON *sample = pl_json_get(saved, "sample");

    while (table->phase < PL_COPY_FINISHED && !has_text(saved, "phase", phases[table->phase]))
        table->phase++;
    if (!has_text(saved, "phase", phases[table->phase]) || cJSON_GetArraySize(segments) == 0 ||
        cJSON_GetArraySize(segments) > PL_COPY_SEGMENTS_MAX)
        return invalid(table->copy, why);
    pl_text_fill(table->stream_arn, sizeof table->stream_arn, pl_json_get_text(saved, "stream_arn", ""));
    table->followed_ms = (int64_t)natural(saved, "followed_ms");
    table->scanned_count = natural(saved, "scanned");
    table->changed_count = natural(saved, "changed");
    table->different_count = natural(saved, "different");
    table->unrepaired_count = natural(saved, "unrepaired");
    table->must_compare = is_set(saved, "must_compare");
    table->may_have_unsaved_writes = !is_set(saved, "ended");
    table->wants_check = true;
    if (read_rejections(table, saved, why) != 0)
        return invalid(table->copy, why);
    cJSON_ArrayForEach(key, sample)
    {
        if (read_sampled(table, key, why) != 0)
            return invalid(table->copy, why);
    }
    cJSON_ArrayForEach(key, in_doubt)
    {
        if (!cJSON_IsString(key) || pl_copy_items_doubt(table, pl_str(key->valuestring), why) != 0)
            return invalid(table->copy, why);
    }
    return read_lists(table, segments, pl_json_get(saved, "shards"));
}

static bool needs_repair(const cJSON *saved)
{
    return is_set(saved, "gap") || is_set(saved, "must_compare") || natural(saved, "rejected") > 0 ||
           natural(saved, "unrepaired") > 0;
}

int pl_copy_progress_resume(struct pl_copy_table *table, struct pl_reason *why)
{
    const struct pl_copy_options *options = &table->copy->options;
    const cJSON *saved =
        pl_json_get(pl_json_get(table->copy->progress, "tables"), table->sides[PL_COPY_TARGET].name);
    bool has_same_mode = has_text(saved, "mode", mode_of(options));

    if (saved == NULL)
        return PL_ENOTFOUND;
    if (!has_text(saved, "source_id", table->sides[PL_COPY_SOURCE].id) ||
        !(has_text(saved, "target_id", table->sides[PL_COPY_TARGET].id) ||
          has_text(saved, "phase", phases[PL_COPY_CREATING])))
        return pl_reason_set(why, PL_EMISMATCH,
                             "%s belongs to other tables, or one of them was deleted since. Check --from and "
                             "--to, or start a new copy with another progress file",
                             options->progress_path);
    table->creates_target = is_set(saved, "creates_target");
    if (options->compares && (!has_same_mode || needs_repair(saved)))
        return PL_ENOTFOUND;
    if (!has_same_mode)
        return pl_reason_set(
            why, PL_EMISMATCH,
            "the copy in %s was started with %s. Resume it in the same way, or use another progress file",
            options->progress_path, pl_json_get_text(saved, "mode", "other flags"));
    if (is_set(saved, "gap"))
        return pl_reason_set(why, PL_ETRIMMED, "an earlier run could not read all of the stream");
    return read_position(table, saved, why);
}

/* ---- writing ---------------------------------------------------------------------------------------- */

static void write_hash(cJSON *object, const char *name, uint64_t hash)
{
    char text[2 * sizeof hash + 1];

    snprintf(text, sizeof text, "%" PRIx64, hash);
    pl_json_add_text(object, name, text);
}

static void write_sample(cJSON *sample, const struct pl_copy_table *table)
{
    for (const struct pl_copy_sampled *slot = table->sample; slot < table->sample + PL_COPY_SAMPLE_SLOTS;
         slot++) {
        cJSON *saved;

        if (slot->key.len == 0)
            continue;
        saved = pl_json_add_object(sample, NULL);
        pl_json_add_bytes(saved, "key", pl_buf_view(&slot->key));
        write_hash(saved, "hash", slot->digest.hash);
        if (slot->digest.expiry_s > 0)
            pl_json_add_number(saved, "expiry_s", (double)slot->digest.expiry_s);
    }
}

static void write_rejections(cJSON *array, const struct pl_copy_rejections *rejections)
{
    for (size_t i = 0; i < rejections->count; i++) {
        cJSON *saved = pl_json_add_object(array, NULL);

        pl_json_add_bytes(saved, "key", rejections->all[i].key);
        pl_json_add_if_true(saved, "delete", rejections->all[i].is_delete);
    }
}

static void write_lists(cJSON *saved, const struct pl_copy_table *table)
{
    cJSON *segments = pl_json_add_array(saved, "segments"), *shards = pl_json_add_array(saved, "shards");
    cJSON *in_doubt = pl_json_add_array(saved, "in_doubt");

    for (size_t i = 0; i < table->in_doubt.count; i++)
        pl_json_add_bytes(in_doubt, NULL, table->in_doubt.all[i].key);
    for (size_t i = 0; i < table->segment_count; i++) {
        cJSON *segment = pl_json_add_object(segments, NULL);

        pl_json_add_if_true(segment, "finished", table->segments[i].is_finished);
        if (table->segments[i].last_key.len > 0)
            pl_json_add_bytes(segment, "last_key", pl_buf_view(&table->segments[i].last_key));
    }
    for (size_t i = 0; i < table->shard_count; i++) {
        cJSON *shard = pl_json_add_object(shards, NULL);

        pl_json_add_text(shard, "id", table->shards[i].id);
        pl_json_add_text(shard, "sequence", table->shards[i].sequence);
        pl_json_add_if_true(shard, "has_record", table->shards[i].has_record);
        pl_json_add_if_true(shard, "finished", table->shards[i].is_finished);
        pl_json_add_text(shard, "anchor", table->shards[i].anchor.sequence);
        write_hash(shard, "anchor_hash", table->shards[i].anchor.hash);
    }
}

static void write_position(cJSON *saved, const struct pl_copy_table *table)
{
    pl_json_add_text(saved, "source_id", table->sides[PL_COPY_SOURCE].id);
    pl_json_add_text(saved, "target_id", table->sides[PL_COPY_TARGET].id);
    pl_json_add_text(saved, "mode", mode_of(&table->copy->options));
    pl_json_add_text(saved, "phase", phases[table->phase]);
    pl_json_add_if_true(saved, "creates_target", table->creates_target);
    pl_json_add_if_true(saved, "gap", table->has_gap);
    pl_json_add_if_true(saved, "must_compare", table->must_compare);
    pl_json_add_if_true(saved, "ended", table->copy->has_ended);
    pl_json_add_text(saved, "stream_arn", table->stream_arn);
    pl_json_add_number(saved, "followed_ms", (double)table->followed_ms);
    pl_json_add_number(saved, "scanned", (double)table->scanned_count);
    pl_json_add_number(saved, "changed", (double)table->changed_count);
    pl_json_add_number(saved, "rejected", (double)table->rejected_count);
    pl_json_add_number(saved, "different", (double)table->different_count);
    pl_json_add_number(saved, "unrepaired", (double)table->unrepaired_count);
    write_lists(saved, table);
    write_rejections(pl_json_add_array(saved, "rejections"), &table->rejections);
    write_sample(pl_json_add_array(saved, "sample"), table);
}

int pl_copy_progress_save(struct pl_copy *copy, struct pl_reason *why)
{
    cJSON *tables = pl_json_get(copy->progress, "tables");
    struct pl_output output;
    int rc = 0;

    copy->has_unsaved_progress = false;
    if (tables == NULL)
        return 0;
    for (struct pl_copy_table *table = copy->tables; table < copy->tables + copy->table_count && rc == 0;
         table++) {
        cJSON_DeleteItemFromObjectCaseSensitive(tables, table->sides[PL_COPY_TARGET].name);
        write_position(pl_json_add_object(tables, table->sides[PL_COPY_TARGET].name), table);
        rc = pl_copy_report_sync(table, why);
    }
    if (rc == 0)
        rc = pl_output_open(&output, copy->options.progress_path, why);
    return rc != 0 ? rc : pl_output_close(&output, pl_json_print(copy->progress, &output.pending), why);
}
