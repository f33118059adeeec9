/* SPDX-License-Identifier: MIT */
#include "cli/copy/follow.h"

#include "base/text.h"
#include "cli/client/json_member.h"
#include "cli/copy/compare.h"
#include "cli/copy/items.h"
#include "cli/copy/sample.h"
#include "cli/copy/schema.h"
#include "cli/copy/write.h"
#include "cli/format/cancel.h"
#include "cli/transfer/progress.h"

#include <stdlib.h>
#include <sys/param.h>
#include <xxhash.h>

enum {
    LISTING_INTERVAL_MS = 10000,
    START_MARGIN_MS = 5 * 60000,   /* the time of a record is only approximate */
    ABSENCE_MAX_MS = 23 * 3600000, /* DynamoDB keeps records for 24 hours */
    SHARDS_AT_ONCE = 64,           /* bounds the keys in memory */
    BACKLOG_BYTES = 128 << 10,     /* after a page of this size, more records are probably waiting */
    ITERATOR_TRIES_MAX = 10,
    DOUBT_MS = 2 * 60000, /* how long a write in doubt gets to arrive */
    DOUBTS_MAX = 10000,
    PAUSE_STEP_MS = 250,
    EXPLANATION_MS = 30000, /* how long the record of a change gets to appear, once the copy has caught up */
};

/* ---- listing shards --------------------------------------------------------------------------------- */

struct pl_copy_shard *pl_copy_follow_add_shard(struct pl_copy_table *table, const char *id,
                                               const char *sequence)
{
    struct pl_copy_shard *shards = reallocarray(table->shards, table->shard_count + 1, sizeof *shards),
                         *shard;

    if (shards == NULL)
        return NULL;
    table->shards = shards;
    shard = &shards[table->shard_count++];
    *shard = (struct pl_copy_shard){ 0 };
    pl_text_fill(shard->id, sizeof shard->id, id);
    pl_text_fill(shard->sequence, sizeof shard->sequence, sequence);
    return shard;
}

static struct pl_copy_shard *find_shard(const struct pl_copy_table *table, const char *id)
{
    for (size_t i = 0; i < table->shard_count; i++)
        if (strcmp(table->shards[i].id, id) == 0)
            return &table->shards[i];
    return NULL;
}

static int note_shards(struct pl_copy_table *table, const cJSON *shards, struct pl_reason *why)
{
    const cJSON *listed;

    if (!cJSON_IsArray(shards))
        return pl_copy_client_malformed(pl_copy_client_of(table, PL_COPY_STREAMS), "Shards", why);
    cJSON_ArrayForEach(listed, shards)
    {
        const cJSON *range = pl_json_get(listed, "SequenceNumberRange");
        const char *id = pl_json_get_text(listed, "ShardId", "");
        struct pl_copy_shard *shard = find_shard(table, id);

        if (shard == NULL) {
            shard =
                pl_copy_follow_add_shard(table, id, pl_json_get_text(range, "StartingSequenceNumber", ""));
            if (shard == NULL)
                return PL_ENOMEM;
            shard->starts_at_horizon = true;
            table->copy->active_ms = pl_progress_now_ms();
        }
        shard->is_listed = true;
        shard->is_closed = pl_json_get_text(range, "EndingSequenceNumber", NULL) != NULL;
    }
    return 0;
}

/* `last_id` is empty before the first page and after the last. Only a listing that begins after the stream's end is final. */
static int list_page(struct pl_copy_table *table, char last_id[PL_COPY_SHARD_TEXT_MAX], struct pl_reason *why)
{
    cJSON *request = cJSON_CreateObject(), *response;
    const cJSON *stream;
    int rc;

    pl_json_add_text(request, "StreamArn", table->stream_arn);
    if (last_id[0] != '\0')
        pl_json_add_text(request, "ExclusiveStartShardId", last_id);
    rc = pl_copy_client_call_tree(pl_copy_client_of(table, PL_COPY_STREAMS), "DescribeStream", request,
                                  &response, why);
    if (rc != 0)
        return rc;
    stream = pl_json_get(response, "StreamDescription");
    if (last_id[0] == '\0')
        table->is_stream_disabled = strcmp(pl_json_get_text(stream, "StreamStatus", ""), "DISABLED") == 0;
    if (strcmp(pl_json_get_text(stream, "StreamStatus", ""), "ENABLING") == 0)
        rc = pl_reason_set(why, PL_EINUSE,
                           "the stream is still being enabled. Run the command again in a moment");
    else
        rc = note_shards(table, pl_json_get(stream, "Shards"), why);
    pl_text_fill(last_id, PL_COPY_SHARD_TEXT_MAX, pl_json_get_text(stream, "LastEvaluatedShardId", ""));
    cJSON_Delete(response);
    return rc;
}

/* An unfinished shard stays even if it is not listed. Reading it shows whether it is really gone. */
static void forget_finished_shards(struct pl_copy_table *table)
{
    size_t count = 0;

    for (size_t i = 0; i < table->shard_count; i++) {
        if (table->shards[i].is_listed || !table->shards[i].is_finished) {
            table->shards[count] = table->shards[i];
            table->shards[count++].is_listed = false;
        }
    }
    table->shard_count = count;
}

static int list_shards(struct pl_copy_table *table, struct pl_reason *why)
{
    char last_id[PL_COPY_SHARD_TEXT_MAX] = "";
    int rc;

    do
        rc = list_page(table, last_id, why);
    while (rc == 0 && last_id[0] != '\0');
    forget_finished_shards(table);
    table->followed_ms = pl_copy_source_now_ms(table->copy);
    table->next_listing_ms = pl_progress_now_ms() + LISTING_INTERVAL_MS;
    table->copy->has_unsaved_progress = true;
    return rc;
}

static const char *latest_arn(const struct pl_copy_table *table)
{
    return pl_json_get_text(table->sides[PL_COPY_SOURCE].description, "LatestStreamArn", table->stream_arn);
}

bool pl_copy_follow_has_stream_ended(const struct pl_copy_table *table)
{
    return !pl_copy_schema_has_stream(table) || strcmp(latest_arn(table), table->stream_arn) != 0;
}

int pl_copy_follow_begin(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc;

    /* A failed cut-over is repaired with the command that it had. */
    if (table->copy->options.compares && !pl_copy_schema_has_stream(table) && latest_arn(table)[0] != '\0')
        return 0;
    if (!pl_copy_schema_has_stream(table) || latest_arn(table)[0] == '\0')
        return pl_reason_set(why, PL_EINVALID,
                             "--follow needs a stream on the source. Enable one with: aws dynamodb "
                             "update-table --endpoint-url %s --table-name %s --stream-specification "
                             "StreamEnabled=true,StreamViewType=KEYS_ONLY",
                             table->copy->endpoints[PL_COPY_SOURCE].url, table->sides[PL_COPY_SOURCE].name);
    pl_text_fill(table->stream_arn, sizeof table->stream_arn, latest_arn(table));
    table->started_ms = pl_copy_source_now_ms(table->copy);
    rc = list_shards(table, why);
    for (size_t i = 0; i < table->shard_count; i++) {
        struct pl_copy_shard *shard = &table->shards[i];

        shard->may_be_trimmed = true;
        shard->is_before_start = table->copy->options.scans;
        shard->is_finished =
            shard->is_closed && table->copy->options.scans; /* the scan will see all of its changes */
    }
    return rc;
}

void pl_copy_follow_stop_skipping(struct pl_copy_table *table)
{
    for (size_t i = 0; i < table->shard_count; i++)
        table->shards[i].is_before_start = table->shards[i].may_be_trimmed = false;
}

/* The tables are described after the listing, because deleting a table or replacing its stream also disables the stream. */
static int list_again(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc;

    if (pl_copy_source_now_ms(table->copy) - table->followed_ms > ABSENCE_MAX_MS)
        return pl_reason_set(why, PL_ETRIMMED, "the stream was last read more than 23 hours ago");
    rc = list_shards(table, why);
    if (rc == PL_ENOTFOUND)
        return pl_reason_set(why, PL_ETRIMMED, "the stream %s no longer exists", table->stream_arn);
    if (rc == 0)
        rc = pl_copy_schema_describe(table, PL_COPY_SOURCE, why);
    if (rc == 0 && strcmp(latest_arn(table), table->stream_arn) != 0)
        return pl_reason_set(why, PL_ETRIMMED, "the table now has another stream");
    return rc != 0 ? rc : pl_copy_schema_describe(table, PL_COPY_TARGET, why);
}

/* ---- reading a shard -------------------------------------------------------------------------------- */

struct page {
    struct pl_copy_shard *shard;
    struct pl_copy_rows keys;
    int64_t oldest_ms; /* the time of its first record; 0: it has none */
    struct pl_copy_anchor last;
    size_t bytes;
    bool may_be_unapplied; /* a consistent get may lack the writes of its records */
};

struct reading {
    struct pl_copy_table *table;
    struct page pages[SHARDS_AT_ONCE];
    size_t count;
};

/* A shard that has had no record resumes at its starting number, because TRIM_HORIZON would hide a gap. */
static int get_iterator(const struct pl_copy_table *table, struct pl_copy_shard *shard,
                        struct pl_copy_client *client, struct pl_reason *why)
{
    bool has_number = !shard->starts_at_horizon && shard->sequence[0] != '\0';
    cJSON *request = cJSON_CreateObject();
    int rc;

    pl_json_add_text(request, "StreamArn", table->stream_arn);
    pl_json_add_text(request, "ShardId", shard->id);
    pl_json_add_text(request, "ShardIteratorType",
                     !has_number         ? "TRIM_HORIZON"
                     : shard->has_record ? "AFTER_SEQUENCE_NUMBER"
                                         : "AT_SEQUENCE_NUMBER");
    if (has_number)
        pl_json_add_text(request, "SequenceNumber", shard->sequence);
    rc = pl_copy_client_call_tree(client, "GetShardIterator", request, NULL, why);
    if (rc != 0)
        return rc;
    pl_buf_append_bytes(&shard->iterator, pl_copy_client_member(client, "ShardIterator"));
    return shard->iterator.len > 0 ? 0 : pl_copy_client_malformed(client, "ShardIterator", why);
}

static int get_records(const struct pl_copy_table *table, struct pl_copy_shard *shard, bool wants_one,
                       struct pl_copy_client *client, struct pl_reason *why)
{
    int rc = PL_EMOVED;

    for (int i = 0; i < ITERATOR_TRIES_MAX && (rc == PL_EMOVED || shard->starts_at_horizon); i++) {
        rc = shard->iterator.len > 0 ? 0 : get_iterator(table, shard, client, why);
        if (rc == 0) {
            pl_buf_append_format(&client->request, "{\"ShardIterator\":%.*s%s}", (int)shard->iterator.len,
                                 shard->iterator.data, wants_one ? ",\"Limit\":1" : "");
            rc = pl_copy_client_call(client, "GetRecords", why);
        }
        pl_buf_deinit(&shard->iterator);
        shard->starts_at_horizon = rc == PL_ETRIMMED && shard->may_be_trimmed;
    }
    return rc;
}

/* 0: it is no number. */
static double time_of(struct pl_bytes seconds)
{
    char text[64] = "";

    if (seconds.len > 0 && seconds.len < sizeof text)
        memcpy(text, seconds.data, seconds.len);
    return strtod(text, NULL) * 1000;
}

/* Sets `page->last`, the row's key, and the record's time in milliseconds. */
static int parse_record(const struct pl_copy_table *table, struct page *page, struct pl_bytes record,
                        struct pl_copy_client *client, struct pl_copy_row *row, double *at_ms,
                        struct pl_reason *why)
{
    struct pl_bytes change = pl_json_member_find(record, "dynamodb", &client->arena), keys, sequence, event;
    int rc;

    if (change.len == 0)
        return pl_copy_client_malformed(client, "Records", why);
    keys = pl_json_member_find(change, "Keys", &client->arena);
    sequence = pl_json_member_find(change, "SequenceNumber", &client->arena);
    if (keys.len == 0 || !pl_bytes_has_prefix(sequence, pl_str("\"")) ||
        sequence.len > sizeof page->last.sequence)
        return pl_copy_client_malformed(client, "Records", why);
    rc = pl_copy_row_set_key(row, table, keys, &page->keys.arena, why);
    if (rc != 0)
        return rc;
    event = pl_json_member_find(record, "eventName", &client->arena);
    row->lacks_removal =
        pl_bytes_equal(event, pl_str("\"INSERT\"")) || pl_bytes_equal(event, pl_str("\"MODIFY\""));
    *at_ms = time_of(pl_json_member_find(change, "ApproximateCreationDateTime", &client->arena));
    snprintf(page->last.sequence, sizeof page->last.sequence, "%.*s", (int)sequence.len - 2,
             sequence.data + 1);
    page->last.hash = XXH3_64bits_withSeed(row->canonical_key.data, row->canonical_key.len,
                                           XXH3_64bits(at_ms, sizeof *at_ms));
    return 0;
}

static int read_record(const struct pl_copy_table *table, struct page *page, struct pl_bytes record,
                       struct pl_copy_client *client, struct pl_reason *why)
{
    int64_t now_ms = pl_copy_source_now_ms(table->copy), at_ms;
    struct pl_copy_shard *shard = page->shard;
    struct pl_copy_row row = { 0 };
    double stated_ms = 0;
    int rc = parse_record(table, page, record, client, &row, &stated_ms, why);

    if (rc != 0)
        return rc;
    memcpy(shard->sequence, page->last.sequence, sizeof shard->sequence);
    shard->has_record = true;
    /* A record without a plausible time counts as new, so it is never skipped. */
    at_ms = stated_ms >= 1 && stated_ms < (double)now_ms ? (int64_t)stated_ms : now_ms;
    if (page->oldest_ms == 0)
        page->oldest_ms = at_ms;
    if (shard->is_before_start && at_ms < table->started_ms - START_MARGIN_MS)
        return 0;
    shard->is_before_start = shard->may_be_trimmed = false;
    return pl_copy_rows_add(&page->keys, &row);
}

/* Perilune numbers its shards from 0, where DynamoDB has a time. Unlike a header, that passes through every proxy. */
static bool is_of_perilune(const struct pl_copy_shard *shard)
{
    return pl_bytes_has_prefix(pl_str(shard->id), pl_str("shardId-000000000000000")) &&
           strlen(shard->id) == strlen("shardId-00000000000000000000-00000000");
}

/* Only a missing NextShardIterator ends a shard. That last page can have records, and an empty page proves nothing. */
static int read_shard(void *state, size_t index, struct pl_copy_worker *worker, struct pl_reason *why)
{
    struct reading *reading = state;
    struct page *page = &reading->pages[index];
    struct pl_copy_shard *shard = page->shard;
    struct pl_copy_client *client = &worker->clients[PL_COPY_STREAMS];
    struct pl_bytes records, record;
    int rc = get_records(reading->table, shard, false, client, why);

    if (rc == PL_ENOTFOUND && shard->may_be_trimmed && shard->is_closed) {
        shard->is_finished = true;
        return 0;
    }
    if (rc == PL_ETRIMMED || rc == PL_ENOTFOUND)
        return pl_reason_set(why, PL_ETRIMMED, "the shard %s was %s before it was read", shard->id,
                             rc == PL_ETRIMMED ? "trimmed" : "deleted");
    if (rc == PL_EREJECTED)
        return PL_ETRIMMED; /* the position is not in this stream, as after a restore */
    if (rc != 0)
        return rc;
    records = pl_copy_client_member(client, "Records");
    if (!pl_bytes_has_prefix(records, pl_str("[")))
        return pl_copy_client_malformed(client, "Records", why);
    page->bytes = records.len;
    while (rc == 0 && pl_json_element_take(&records, &record))
        rc = read_record(reading->table, page, record, client, why);
    page->may_be_unapplied = page->keys.count > 0 && is_of_perilune(shard) &&
                             pl_copy_client_member(client, "PeriluneApplied").len == 0;
    if (page->oldest_ms == 0 && !shard->is_closed)
        shard->may_be_trimmed = false;
    pl_buf_append_bytes(&shard->iterator, pl_copy_client_member(client, "NextShardIterator"));
    shard->is_finished = shard->iterator.len == 0;
    pl_http_client_reset(&client->http); /* or every worker would hold a page */
    return rc != 0 ? rc : pl_buf_status(&shard->iterator);
}

/* ---- reading anchors again --------------------------------------------------------------------------- */

/* Leaves the record at the shard's anchor in `page->last`. An empty page proves nothing, so it reads several. */
static int read_anchor(void *state, size_t index, struct pl_copy_worker *worker, struct pl_reason *why)
{
    struct reading *reading = state;
    struct page *page = &reading->pages[index];
    struct pl_copy_client *client = &worker->clients[PL_COPY_STREAMS];
    struct pl_copy_shard probe = { 0 };
    int rc = 0;

    memcpy(probe.id, page->shard->id, sizeof probe.id);
    memcpy(probe.sequence, page->shard->anchor.sequence, sizeof probe.sequence);
    for (int i = 0; i < ITERATOR_TRIES_MAX && rc == 0 && (i == 0 || probe.iterator.len > 0); i++) {
        struct pl_bytes records, record;

        rc = get_records(reading->table, &probe, true, client, why);
        records = pl_copy_client_member(client, "Records");
        if (rc == 0 && pl_json_element_take(&records, &record))
            rc = parse_record(reading->table, page, record, client, &(struct pl_copy_row){ 0 },
                              &(double){ 0 }, why);
        else if (rc == 0)
            pl_buf_append_bytes(&probe.iterator, pl_copy_client_member(client, "NextShardIterator"));
    }
    pl_buf_deinit(&probe.iterator);
    if (rc == PL_ETRIMMED || rc == PL_ENOTFOUND)
        page->last = page->shard->anchor; /* if that is a gap, reading the shard finds it */
    return rc == PL_ETRIMMED || rc == PL_ENOTFOUND || rc == PL_EREJECTED ? 0 : rc;
}

int pl_copy_follow_find_last_records(struct pl_copy_table *table, bool *out, struct pl_reason *why)
{
    struct pl_copy *copy = table->copy;
    struct reading reading = { .table = table };
    int rc;

    for (size_t i = table->shard_count; i-- > 0 && reading.count < SHARDS_AT_ONCE;)
        if (table->shards[i].anchor.sequence[0] != '\0')
            reading.pages[reading.count++].shard = &table->shards[i];
    rc = pl_copy_workers_run(&copy->workers, (size_t)2 * copy->options.segment_count, reading.count,
                             read_anchor, &reading, why);
    *out = true;
    for (struct page *page = reading.pages; page < reading.pages + reading.count; page++) {
        *out &= page->last.hash == page->shard->anchor.hash;
        pl_copy_rows_deinit(&page->keys);
    }
    return rc;
}

/* ---- refreshing keys -------------------------------------------------------------------------------- */

static int refresh(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count, struct pl_reason *why)
{
    int rc;

    table->changed_count += count;
    /* Until a repair has compared everything, the target may have the only copy of an item. */
    if (table->copy->options.compares && table->phase < PL_COPY_INDEXING)
        return pl_copy_compare_refresh(table, rows, count, why);
    rc = pl_copy_items_look_up(table, PL_COPY_SOURCE, rows, count, why);
    return rc != 0 ? rc : pl_copy_write(table, rows, count, why);
}

static int compare_keys(const void *a, const void *b)
{
    const struct pl_copy_row *left = a, *right = b;

    return pl_bytes_compare(left->canonical_key, right->canonical_key);
}

static int refresh_distinct(struct pl_copy_table *table, struct pl_copy_rows *keys, struct pl_reason *why)
{
    size_t count = 1;

    if (keys->count == 0)
        return 0;
    qsort(keys->all, keys->count, sizeof *keys->all, compare_keys);
    for (size_t i = 1; i < keys->count; i++) {
        if (compare_keys(&keys->all[count - 1], &keys->all[i]) != 0)
            keys->all[count++] = keys->all[i];
        else
            keys->all[count - 1].lacks_removal &= keys->all[i].lacks_removal;
    }
    return pl_copy_items_slice(table, keys->all, count, refresh, why);
}

static int refresh_pages(struct reading *reading, struct pl_reason *why)
{
    struct pl_copy_rows *keys = &reading->pages[0].keys;
    int rc = 0;

    for (size_t i = 1; i < reading->count; i++)
        for (size_t at = 0; at < reading->pages[i].keys.count && rc == 0; at++)
            rc = pl_copy_rows_add(keys, &reading->pages[i].keys.all[at]);
    for (size_t i = 0; i < reading->count; i++)
        reading->table->reads_in_transactions |= reading->pages[i].may_be_unapplied;
    if (rc == 0)
        rc = refresh_distinct(reading->table, keys, why);
    reading->table->reads_in_transactions = false;
    return rc;
}

bool pl_copy_follow_awaits_writes(const struct pl_copy_table *table, uint64_t at_ms)
{
    return table->in_doubt.count > 0 && table->phase != PL_COPY_FINISHED &&
           at_ms < table->doubted_ms + DOUBT_MS;
}

void pl_copy_follow_announce_wait(struct pl_copy_table *table)
{
    if (!pl_copy_follow_awaits_writes(table, pl_progress_now_ms()) ||
        table->announced_doubt_ms == table->doubted_ms)
        return;
    table->announced_doubt_ms = table->doubted_ms;
    pl_progress_note("%s: waiting up to two minutes, because a failed write may still arrive",
                     table->sides[PL_COPY_SOURCE].name);
}

int pl_copy_follow_resolve_doubts(struct pl_copy_table *table, struct pl_reason *why)
{
    struct pl_copy_rows keys = table->in_doubt;
    int rc;

    if (keys.count == 0 || table->phase == PL_COPY_FINISHED ||
        pl_copy_follow_awaits_writes(table, pl_progress_now_ms()))
        return 0;
    if (!pl_copy_follows(table)) {
        pl_copy_rows_deinit(&table->in_doubt);
        return 0;
    }
    pl_progress_note("%s: copying some items again, because a failed write may have arrived late",
                     table->sides[PL_COPY_SOURCE].name);
    /* These keys have no record that shows a delete. That is safe only while the source does not look restored. */
    pl_copy_sample_give_up(table);
    for (size_t i = 0; i < keys.count; i++)
        keys.all[i].lacks_removal = table->must_compare;
    table->in_doubt = (struct pl_copy_rows){ 0 };
    table->copy->has_unsaved_progress = true;
    rc = refresh_distinct(table, &keys, why);
    pl_copy_rows_deinit(&keys);
    return rc;
}

static int64_t oldest_of(const struct reading *reading)
{
    int64_t oldest_ms = 0;

    for (const struct page *page = reading->pages; page < reading->pages + reading->count; page++)
        if (page->oldest_ms != 0 && (oldest_ms == 0 || page->oldest_ms < oldest_ms))
            oldest_ms = page->oldest_ms;
    return oldest_ms;
}

/* After an outage the old anchors stay until they are checked, because the new records may be of a restored stream. */
static void move_anchors(struct reading *reading)
{
    for (struct page *page = reading->pages; page < reading->pages + reading->count; page++)
        if (page->last.sequence[0] != '\0' &&
            (page->shard->anchor.sequence[0] == '\0' || !pl_copy_sample_is_check_due(reading->table)))
            page->shard->anchor = page->last;
}

/* Raises `*lag_ms` to the age of the oldest record. */
static int follow_shards(struct reading *reading, int64_t *lag_ms, struct pl_reason *why)
{
    struct pl_copy *copy = reading->table->copy;
    int rc = pl_copy_workers_run(&copy->workers, (size_t)2 * copy->options.segment_count, reading->count,
                                 read_shard, reading, why);

    move_anchors(reading);
    reading->table->copying_since_ms = oldest_of(reading);
    if (rc == 0)
        rc = refresh_pages(reading, why);
    reading->table->copying_since_ms = 0;
    for (struct page *page = reading->pages; page < reading->pages + reading->count; page++) {
        if (page->oldest_ms != 0)
            *lag_ms = MAX(*lag_ms, pl_copy_source_now_ms(copy) - page->oldest_ms);
        else if (page->shard->is_closed && !page->shard->is_finished)
            *lag_ms = MAX(*lag_ms, reading->table->lag_ms); /* an empty page does not end a backlog */
        if (page->oldest_ms != 0 || page->shard->is_closed || page->shard->is_finished) {
            copy->active_ms = pl_progress_now_ms();
            copy->has_unsaved_progress = true;
        }
        if (page->shard->is_finished)
            reading->table->next_listing_ms = 0; /* it has children, or the stream has ended */
        copy->has_backlog |= page->bytes >= BACKLOG_BYTES;
        pl_copy_rows_deinit(&page->keys);
    }
    return rc;
}

int pl_copy_follow_step(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc = pl_progress_now_ms() >= table->next_listing_ms ? list_again(table, why) : 0;
    int64_t lag_ms = 0;

    for (size_t next = 0; next < table->shard_count && rc == 0;) {
        struct reading reading = { .table = table };

        for (; next < table->shard_count && reading.count < SHARDS_AT_ONCE; next++)
            if (!table->shards[next].is_finished)
                reading.pages[reading.count++].shard = &table->shards[next];
        rc = follow_shards(&reading, &lag_ms, why);
    }
    table->lag_ms = lag_ms;
    if (rc == 0 && lag_ms < EXPLANATION_MS / 2 && pl_progress_now_ms() - table->checked_ms > EXPLANATION_MS)
        pl_copy_sample_give_up(table);
    /* New writes could keep adding keys in doubt, so they pause once there are many. */
    while (rc == 0 && table->in_doubt.count >= DOUBTS_MAX &&
           pl_copy_follow_awaits_writes(table, pl_progress_now_ms())) {
        pl_copy_follow_announce_wait(table);
        pl_cancel_sleep(PAUSE_STEP_MS);
        rc = pl_cancel_was_requested() ? PL_ECANCELLED : 0;
    }
    if (rc == 0 && (table->in_doubt.count >= DOUBTS_MAX || !pl_copy_sample_has_unexplained(table)))
        rc = pl_copy_follow_resolve_doubts(table, why);
    return rc;
}

bool pl_copy_follow_is_finished(const struct pl_copy_table *table)
{
    for (size_t i = 0; i < table->shard_count; i++)
        if (!table->shards[i].is_finished)
            return false;
    return table->is_stream_disabled && table->next_listing_ms != 0;
}
