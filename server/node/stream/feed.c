/* SPDX-License-Identifier: MIT */
#include "node/stream/feed.h"

#include "engine/records/ownership.h"

#include <stdlib.h>

enum {
    WALK_RECORDS = 64,
    READ_RECORDS = PL_FEED_RECORDS_MAX - WALK_RECORDS,
    WALK_BYTES = PL_FEED_EXTRA_BYTES
};

struct pl_feed {
    struct pl_feed_source source;
    struct pl_position position; /* all records up to here have been given */
    uint32_t next;               /* the partition where the next read begins, so that all get their turn */
    struct pl_feed_place {
        uint64_t applied; /* when this read began */
        uint32_t epoch; /* in which the group owned it when the feed was opened; 0: the feed leaves it out */
    } places[];
};

/* ---- ownership -------------------------------------------------------------------------------------- */

static int read_ownership(const struct pl_feed *feed, struct pl_ownership *out)
{
    *out = (struct pl_ownership){ .default_epoch = 1 };
    return feed->source.is_member ? pl_ownership_read(feed->source.snapshot, feed->source.group, out) : 0;
}

static int choose_partitions(struct pl_feed *feed)
{
    struct pl_buf *wanted = feed->source.partitions;
    struct pl_ownership ownership;
    int rc = read_ownership(feed, &ownership);

    for (uint32_t p = 0; p < feed->source.partition_count && rc == 0; p++) {
        uint32_t epoch = pl_ownership_epoch(&ownership, p);

        if (wanted != NULL && (p >= wanted->len || wanted->data[p] == 0))
            continue;
        feed->places[p].epoch = epoch;
        if (wanted != NULL)
            wanted->data[p] = (char)(epoch != 0);
        else if (epoch == 0)
            rc = PL_EMOVED;
    }
    return rc;
}

/*
 * A snapshot also shows what is applied after it was renewed, such as the cleanup after a move. So only a look afterwards
 * proves that a partition was whole while it was read. An epoch never comes back.
 */
static int check_owner(const struct pl_feed *feed, uint32_t first, uint32_t end)
{
    struct pl_ownership ownership;
    int rc = read_ownership(feed, &ownership);

    for (uint32_t p = first; p < end && rc == 0; p++)
        if (feed->places[p].epoch != 0 && feed->places[p].epoch != pl_ownership_epoch(&ownership, p))
            rc = PL_EMOVED;
    return rc;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

static struct pl_stream_walk walk_of(const struct pl_feed *feed, uint32_t p)
{
    return (struct pl_stream_walk){ .snapshot = feed->source.snapshot,
                                    .stream_id = feed->position.stream_id,
                                    .partition = (uint16_t)p };
}

static int begin_latest(struct pl_feed *feed)
{
    for (uint32_t p = 0; p < feed->source.partition_count; p++)
        feed->position.seen[p] = pl_sequences_applied(feed->source.sequences, (uint16_t)p);
    return 0;
}

static int begin_oldest(struct pl_feed *feed)
{
    int rc = 0;

    for (uint32_t p = 0; p < feed->source.partition_count && rc == 0; p++) {
        struct pl_stream_walk walk = walk_of(feed, p);

        if (feed->places[p].epoch != 0)
            rc = pl_stream_trimmed(&walk, &feed->position.seen[p]);
    }
    return rc != 0 ? rc : check_owner(feed, 0, feed->source.partition_count);
}

/*
 * The applied sequence numbers never fall. So a higher position comes from another database, or the disk has
 * lost data, or this is a follower that lags: then the caller tries again.
 */
static int check_place(struct pl_feed *feed, uint32_t p, struct pl_reason *why)
{
    struct pl_stream_walk walk = walk_of(feed, p);
    uint64_t gone;
    int rc = pl_stream_trimmed(&walk, &gone);

    if (rc == 0 && gone > feed->position.seen[p])
        return pl_reason_set(why, PL_ETRIMMED,
                             "records after that position are kept no longer: start from oldest");
    if (rc == 0 && feed->position.seen[p] > pl_sequences_applied(feed->source.sequences, (uint16_t)p))
        return pl_reason_set(
            why, PL_EINVALID,
            "the position is ahead of the stream: it comes from another data directory, or from "
            "writes that were lost; start from oldest");
    return rc;
}

static int begin_after(struct pl_feed *feed, struct pl_bytes text, struct pl_reason *why)
{
    uint32_t stream_id = feed->position.stream_id;
    int rc = pl_position_read(text, &feed->position);

    if (rc == PL_EINVALID)
        return pl_reason_set(why, rc, "expected oldest, latest or a position that TAIL gave, found '%.*s'",
                             (int)pl_bytes_shortened(text, 64).len, text.data);
    if (rc == PL_ENOTFOUND || (rc == 0 && feed->position.stream_id != stream_id))
        return pl_reason_set(
            why, PL_EINVALID,
            "the position is of another stream, as when the stream was switched off and on again, or "
            "the table was made anew: start from oldest");
    for (uint32_t p = 0; p < feed->source.partition_count && rc == 0; p++)
        if (feed->places[p].epoch != 0)
            rc = check_place(feed, p, why);
    return rc;
}

/* Ownership is read first: a group has applied a partition's last sequence by the time it owns it. */
static int begin(struct pl_feed *feed, struct pl_bytes from, struct pl_reason *why)
{
    int rc = pl_snapshot_renew(feed->source.snapshot);

    if (rc == 0)
        rc = choose_partitions(feed);
    if (rc != 0)
        return rc;
    if (pl_bytes_equal(from, pl_str("latest")))
        return begin_latest(feed);
    return pl_bytes_equal(from, pl_str("oldest")) ? begin_oldest(feed) : begin_after(feed, from, why);
}

int pl_feed_open(const struct pl_feed_source *source, uint32_t stream_id, struct pl_bytes from,
                 struct pl_feed **out, struct pl_reason *why)
{
    uint32_t count = source->partition_count;
    struct pl_feed *feed = calloc(1, sizeof *feed + count * (sizeof feed->places[0] + sizeof(uint64_t)));
    int rc;

    if (feed == NULL)
        return PL_ENOMEM;
    feed->source = *source;
    feed->position = (struct pl_position){ stream_id, count, (uint64_t *)&feed->places[count] };
    if (why != NULL)
        why->text[0] = '\0';
    rc = begin(feed, from, why);
    pl_snapshot_reset(source->snapshot);
    if (rc != 0) {
        free(feed);
        return rc;
    }
    *out = feed;
    return 0;
}

void pl_feed_close(struct pl_feed *feed)
{
    free(feed);
}

void pl_feed_position(const struct pl_feed *feed, struct pl_buf *out)
{
    pl_position_write(&feed->position, out);
}

/* ---- reading ---------------------------------------------------------------------------------------- */

/* One call of pl_feed_read(). */
struct reading {
    struct pl_feed *feed;
    size_t records_left, bytes_left;
    pl_feed_give_fn give;
    void *state;
};

static bool is_over(const struct reading *reading)
{
    return reading->records_left == 0 || reading->bytes_left == 0;
}

static size_t bytes_of(const struct pl_stream_record *record)
{
    return record->keys.bytes.len + record->new.bytes.len + record->old.bytes.len;
}

static int give_one(struct reading *reading, uint64_t *seen, const struct pl_stream_record *record)
{
    size_t len = bytes_of(record);
    int rc = reading->give(reading->state, record);

    if (rc != 0)
        return rc;
    *seen = record->sequence;
    reading->records_left--;
    reading->bytes_left -= len < reading->bytes_left ? len : reading->bytes_left;
    return 0;
}

/*
 * The next records of a partition, as views. PL_ENOTFOUND: it ends after these. Records that are being
 * applied right now wait for the next call, so that no position is ever beyond what is known to be applied.
 */
static int gather(const struct pl_stream_walk *walk, uint64_t seen, uint64_t applied,
                  struct pl_stream_record *records, size_t *count)
{
    int rc = pl_stream_seek(walk, seen + 1, &records[0]);
    size_t bytes = 0;

    *count = 0;
    while (rc == 0 && records[*count].sequence <= applied) {
        bytes += bytes_of(&records[*count]);
        if (++*count == WALK_RECORDS || bytes >= WALK_BYTES)
            return 0;
        rc = pl_stream_next(walk, &records[*count]);
    }
    return rc != 0 ? rc : PL_ENOTFOUND;
}

/*
 * Records are deleted during the walk, the oldest first. How far they are trimmed is written before. So
 * asking for that after the walk shows whether the walk has a gap. Only then are the records given.
 */
static int read_some(struct reading *reading, uint32_t p, bool *ended)
{
    struct pl_stream_record records[WALK_RECORDS];
    struct pl_feed *feed = reading->feed;
    struct pl_stream_walk walk = walk_of(feed, p);
    uint64_t gone, *seen = &feed->position.seen[p];
    size_t count, given = 0;
    int found = gather(&walk, *seen, feed->places[p].applied, records, &count), rc;

    if (found != 0 && found != PL_ENOTFOUND && count == 0)
        return found;
    rc = pl_stream_trimmed(&walk, &gone);
    if (rc == 0)
        rc = check_owner(feed, p, p + 1);
    if (rc == 0 && gone > *seen)
        rc = PL_ETRIMMED;
    while (rc == 0 && given < count && !is_over(reading))
        rc = give_one(reading, seen, &records[given++]);
    *ended = rc == 0 && given == count && found == PL_ENOTFOUND;
    return rc != 0 || given < count || found == PL_ENOTFOUND ? rc : found;
}

static bool is_behind_in(const struct pl_feed *feed, uint32_t p)
{
    return feed->places[p].epoch != 0 && feed->places[p].applied > feed->position.seen[p];
}

static bool is_cold_in(const struct pl_feed *feed, uint32_t p)
{
    struct pl_stream_walk walk = walk_of(feed, p);

    return feed->source.is_cold != NULL &&
           feed->source.is_cold(feed->source.state, &walk, feed->position.seen[p]);
}

static int read_partition(struct reading *reading, uint32_t p)
{
    struct pl_feed *feed = reading->feed;
    bool ended = false;
    int rc = 0;

    while (rc == 0 && !ended && !is_over(reading))
        rc = read_some(reading, p, &ended);
    /* The sequence numbers up to there are gaps, or of other streams. */
    if (ended && is_behind_in(feed, p))
        feed->position.seen[p] = feed->places[p].applied;
    return rc;
}

/* Ask before the snapshot is renewed: then the snapshot has all of it. */
static void note_applied(struct pl_feed *feed)
{
    for (uint32_t p = 0; p < feed->source.partition_count; p++)
        feed->places[p].applied = pl_sequences_applied(feed->source.sequences, (uint16_t)p);
}

static bool is_behind(const struct pl_feed *feed)
{
    for (uint32_t p = 0; p < feed->source.partition_count; p++)
        if (is_behind_in(feed, p))
            return true;
    return false;
}

int pl_feed_read(struct pl_feed *feed, size_t bytes_max, pl_feed_give_fn give, void *state, bool *more)
{
    struct reading reading = { feed, READ_RECORDS, bytes_max, give, state };
    uint32_t count = feed->source.partition_count;
    int rc;

    *more = false;
    note_applied(feed);
    if (pl_sequences_are_suspended(feed->source.sequences) || (!feed->source.is_member && !is_behind(feed)))
        return 0;
    rc = pl_snapshot_renew(feed->source.snapshot);
    if (rc == 0)
        rc = check_owner(feed, 0, count); /* a partition without new records here may have them elsewhere */
    for (uint32_t i = 0; i < count && rc == 0 && !is_over(&reading); i++) {
        uint32_t p = feed->next;

        if (is_behind_in(feed, p) && is_cold_in(feed, p))
            break;
        feed->next = (p + 1) % count;
        if (is_behind_in(feed, p))
            rc = read_partition(&reading, p);
    }
    pl_snapshot_reset(feed->source.snapshot);
    *more = rc == 0 && is_behind(feed);
    return rc;
}

void pl_feed_give_back(struct pl_feed *feed, uint16_t partition, uint64_t sequence)
{
    if (feed->position.seen[partition] >= sequence)
        feed->position.seen[partition] = sequence - 1;
}
