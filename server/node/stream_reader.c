/* SPDX-License-Identifier: MIT */
#include "node/stream_reader.h"

#include "base/timed_wait.h"
#include "node/internal.h"
#include "node/replica/stream_watch.h"
#include "node/router/cold_queue.h"
#include "node/stream/record_json.h"

#include <stdlib.h>

/* Of images, in one reading, so that others on the same thread do not wait long. */
enum { READ_BYTES = 256 << 10 };

enum {
    TRANSIT_MS =
        500, /* allowed for the latency of the link; queueing is measured (storage/raft/leader_clock.h) */
    PENDING_MS_MAX = 10000,
};

struct pending {
    struct pl_stream_reader_options options; /* with views into `words` */
    uint64_t since_ns;
    struct pl_reason why;
    char words[];
};

/* Describes the reader's next read to the loader. It outlives a reader that is closed meanwhile. */
struct cold_read {
    struct pl_operation op;
    struct pl_stream_reader *reader; /* NULL: it was closed */
};

struct pl_stream_reader {
    struct pl_stream_watch watch;
    struct pl_attachment *attachment;
    struct pl_node *node;
    struct pl_replica *replica; /* the attachment's; NULL: it was taken away */
    struct pending *pending;    /* NULL: it has begun, and has the next two */
    struct pl_feed *feed;
    struct pl_table *table; /* a reference to the version at the beginning. Its keys never change */
    struct pl_buf keys, json;
    void (*ready)(void *state);
    void *state;
    bool may_be_cold;
    bool
        has_loaded; /* its next read is not checked again, so that it gets on even if pages are evicted at once */
    struct cold_read *cold; /* NULL: none */
};

static void free_cold(struct cold_read *cold)
{
    pl_operation_deinit(&cold->op);
    free(cold);
}

static void loaded(struct pl_operation *op)
{
    struct cold_read *cold = pl_container_of(op, struct cold_read, op);
    struct pl_stream_reader *reader = cold->reader;
    bool has_loaded = op->cold->rc == 0;

    free_cold(cold);
    if (reader == NULL)
        return;
    reader->cold = NULL;
    reader->has_loaded = has_loaded;
    reader->ready(reader->state);
}

static bool load_if_cold(void *state, const struct pl_stream_walk *walk, uint64_t after)
{
    struct pl_stream_reader *reader = state;
    struct pl_router *router = pl_attachment_router(reader->attachment);
    struct cold_read *cold =
        !reader->has_loaded && pl_router_checks_next(router) ? malloc(sizeof *cold) : NULL;

    reader->has_loaded = false;
    if (cold == NULL)
        return false;
    pl_operation_init(&cold->op, PL_OP_RECORDS);
    cold->op.asked.records.id = walk->stream_id;
    cold->op.asked.records.partition = walk->partition;
    cold->op.asked.records.from = PL_RECORDS_AFTER;
    cold->op.asked.records.after = after;
    cold->op.asked.walk.limit = PL_FEED_RECORDS_MAX;
    cold->op.asked.walk.page_bytes = PL_READ_PAGE_BYTES_MAX - READ_BYTES - PL_FEED_EXTRA_BYTES;
    cold->op.resume = loaded;
    cold->reader = reader;
    if (!pl_router_load_if_cold(router, walk->snapshot, &cold->op)) {
        free_cold(cold);
        return false;
    }
    reader->cold = cold;
    pl_attachment_flush_cold(reader->attachment);
    return true;
}

static void notified(struct pl_stream_watch *watch)
{
    struct pl_stream_reader *reader = pl_container_of(watch, struct pl_stream_reader, watch);

    if (pl_attachment_replica(reader->attachment) == NULL)
        reader->replica = NULL;
    reader->ready(reader->state);
}

/* The table of a stream that was closed after it gave the position. The rest of the stream can still be read. */
static struct pl_table *find_closed(const struct pl_tables *tables, struct pl_bytes name,
                                    struct pl_bytes position)
{
    const struct pl_closed_stream *closed = NULL;
    uint32_t stream_id;

    if (pl_position_stream(position, &stream_id))
        closed = pl_tables_find_closed(tables, stream_id);
    return closed != NULL && pl_bytes_equal(closed->table->name, name) ? closed->table : NULL;
}

static int find_table(struct pl_replica *replica, const struct pl_stream_reader_options *options,
                      struct pl_table **out, struct pl_reason *why)
{
    struct pl_bytes name = options->table_name;
    struct pl_tables *tables = pl_replica_tables(replica);
    struct pl_table *table = pl_tables_find(tables, name);
    struct pl_table *closed = find_closed(tables, name, options->from);
    int rc = 0;

    if (closed != NULL)
        *out = pl_table_ref(closed);
    else if (table == NULL)
        rc = pl_reason_set(why, PL_ENOTABLE, "Requested resource not found: Table: %.*s not found",
                           (int)name.len, name.data);
    else if (table->stream_id == 0)
        rc = pl_reason_set(
            why, PL_EINVALID,
            "the table %.*s has no stream: give it one with \"stream\":\"new_and_old_images\" in its "
            "definition (or keys_only, new_image, old_image)",
            (int)name.len, name.data);
    else
        *out = pl_table_ref(table);
    pl_tables_unref(tables);
    return rc;
}

static int begin(struct pl_stream_reader *reader, const struct pl_stream_reader_options *options,
                 struct pl_reason *why)
{
    struct pl_table *table = NULL;
    struct pl_feed_source source;
    int rc = find_table(reader->replica, options, &table, why);

    if (rc == 0)
        rc = pl_attachment_feed_source(reader->attachment, &source);
    source.partitions = options->partitions;
    source.is_cold = reader->may_be_cold ? load_if_cold : NULL;
    source.state = reader;
    if (rc == 0)
        rc = pl_feed_open(&source, table->stream_id, options->from, &reader->feed, why);
    if (rc == 0)
        reader->table = table;
    else
        pl_table_unref(table);
    return rc;
}

/* ---- on a replica that may lag ---------------------------------------------------------------------- */

/*
 * True if the replica has applied all that was committed at `since_ns`. A leader knows that once a majority has answered a later
 * heartbeat. Its clock only puts the two in order, so a pause does no harm.
 */
static bool has_caught_up(struct pl_replica *replica, uint64_t since_ns)
{
    struct pl_shard_stats stats = pl_driver_stats(replica->driver);

    if (stats.leads)
        return stats.confirmed_ns > since_ns + PL_MS_NS;
    return stats.current_ns > since_ns + TRANSIT_MS * PL_MS_NS && pl_role_has_own_writes(replica->role);
}

/* Could a newer state give another result? */
static bool may_be_early(int rc, struct pl_bytes from)
{
    uint32_t stream_id;

    return (rc == PL_ENOTABLE || rc == PL_EINVALID) &&
           (pl_bytes_equal(from, pl_str("oldest")) || pl_bytes_equal(from, pl_str("latest")) ||
            pl_position_stream(from, &stream_id));
}

static int begin_pending(struct pl_stream_reader *reader, const struct pl_stream_reader_options *options,
                         struct pl_reason *why)
{
    struct pl_bytes name = options->table_name, from = options->from;
    struct pending *pending = calloc(1, sizeof *pending + name.len + from.len);

    if (pending == NULL)
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    pending->options.table_name = pl_bytes(memcpy(pending->words, name.data, name.len), name.len);
    pending->options.from = pl_bytes(memcpy(pending->words + name.len, from.data, from.len), from.len);
    pending->options.partitions = options->partitions;
    pending->options.watermark = options->watermark;
    pending->since_ns = pl_clock_monotonic_ns(&reader->node->options.clock);
    reader->pending = pending;
    atomic_fetch_add(&reader->node->pending_readers, 1);
    return 0;
}

static void end_pending(struct pl_stream_reader *reader)
{
    atomic_fetch_sub(&reader->node->pending_readers, 1);
    free(reader->pending);
    reader->pending = NULL;
}

/* 0: it has begun, or is still pending. */
static int try_again(struct pl_stream_reader *reader)
{
    struct pending *pending = reader->pending;
    bool caught_up =
        pl_lead_is_sole(reader->replica->lead) || has_caught_up(reader->replica, pending->since_ns);
    int rc;

    pending->why.text[0] = '\0';
    if (pl_role_applied(reader->replica->role) >= pending->options.watermark &&
        !pl_role_awaits_catch_up(reader->replica->role)) {
        rc = begin(reader, &pending->options, &pending->why);
        if (rc == 0)
            end_pending(reader);
        if (rc == 0 || caught_up || !may_be_early(rc, pending->options.from))
            return rc;
    }
    if (pl_clock_monotonic_ns(&reader->node->options.clock) - pending->since_ns < PENDING_MS_MAX * PL_MS_NS)
        return 0;
    return pl_reason_set(&pending->why, PL_ECLOSED,
                         "this node does not have that stream or position, and is behind its cluster or has "
                         "no leader: try again, or ask another node");
}

/* ---- opening, reading, closing ---------------------------------------------------------------------- */

int pl_stream_reader_open(struct pl_attachment *attachment, const struct pl_stream_reader_options *options,
                          struct pl_stream_reader **out, struct pl_reason *why)
{
    struct pl_replica *replica = pl_attachment_replica(attachment);
    struct pl_stream_reader *reader = replica == NULL ? NULL : calloc(1, sizeof *reader);
    bool newest = replica != NULL && pl_lead_is_sole(replica->lead);
    int rc;

    if (reader == NULL)
        return replica == NULL ? PL_ENOTLEADER : PL_ENOMEM;
    reader->replica = replica;
    reader->attachment = attachment;
    reader->node = pl_attachment_node(attachment);
    reader->ready = options->ready;
    reader->state = options->state;
    reader->may_be_cold = options->may_be_cold;
    reader->watch.notified = notified;
    rc = options->watermark != 0 ? 0 : begin(reader, options, why);
    if (options->watermark != 0 || (!newest && may_be_early(rc, options->from)))
        rc = begin_pending(reader, options, why);
    if (rc == 0 && reader->ready != NULL) /* a pending reader does not know its stream yet */
        rc = pl_stream_watch_add(attachment, reader->table != NULL ? reader->table->stream_id : 0,
                                 &reader->watch);
    if (rc != 0) {
        pl_stream_reader_close(reader);
        return rc;
    }
    *out = reader;
    return 0;
}

void pl_stream_reader_close(struct pl_stream_reader *reader)
{
    if (reader->watch.group != NULL)
        pl_stream_watch_remove(&reader->watch);
    if (reader->pending != NULL)
        end_pending(reader);
    if (reader->cold != NULL)
        reader->cold->reader = NULL;
    pl_feed_close(reader->feed);
    pl_table_unref(reader->table);
    pl_buf_deinit(&reader->keys);
    pl_buf_deinit(&reader->json);
    free(reader);
}

/*
 * Tables are published after earlier writes were applied. So when they show the stream as closed, all its
 * records are there.
 */
static bool has_ended(struct pl_stream_reader *reader)
{
    struct pl_tables *tables = pl_replica_tables(reader->replica);
    const struct pl_table *table = pl_tables_find_id(tables, reader->table->id);
    bool ended = table == NULL || table->stream_id != reader->table->stream_id;

    pl_tables_unref(tables);
    return ended;
}

struct giving {
    struct pl_stream_reader *reader;
    pl_stream_reader_give_fn give;
    int (*give_json)(void *state, struct pl_bytes json);
    void *state;
};

static int give_record(void *arg, const struct pl_stream_record *record)
{
    struct giving *giving = arg;
    struct pl_stream_reader *reader = giving->reader;
    struct pl_item keys;
    int rc;

    pl_buf_clear(&reader->keys);
    rc = pl_stream_record_keys(record, &reader->table->keys, &reader->keys, &keys);
    return rc != 0 ? rc : giving->give(giving->state, record, keys);
}

static int give_as_json(void *arg, const struct pl_stream_record *record)
{
    struct giving *giving = arg;
    struct pl_stream_reader *reader = giving->reader;

    pl_buf_clear(&reader->json);
    pl_stream_record_write_json(&reader->json, record, &reader->table->keys, &reader->keys);
    if (pl_buf_status(&reader->json) != 0 || pl_buf_status(&reader->keys) != 0)
        return PL_ENOMEM;
    return giving->give_json(giving->state, pl_buf_view(&reader->json));
}

/* While the state is copied there are no tables, though no stream has ended. A copy may begin or end during the call. */
static int read_feed(struct giving *giving, pl_feed_give_fn give, struct pl_stream_reader_progress *progress)
{
    const struct pl_sequences *sequences = giving->reader->replica->sequences;
    bool ended = !pl_sequences_are_suspended(sequences) && has_ended(giving->reader);
    int rc = giving->reader->cold != NULL
                 ? 0
                 : pl_feed_read(giving->reader->feed, READ_BYTES, give, giving, &progress->more);

    progress->is_cold = giving->reader->cold != NULL;
    progress->more |= progress->is_cold;
    progress->ended = rc == 0 && ended && !progress->more && !pl_sequences_are_suspended(sequences);
    return rc;
}

static int read_on(struct giving *giving, pl_feed_give_fn give, struct pl_stream_reader_progress *progress)
{
    struct pl_stream_reader *reader = giving->reader;
    int rc;

    if (reader->replica == NULL)
        return PL_ENOTLEADER;
    rc = reader->pending != NULL ? try_again(reader) : 0;
    *progress = (struct pl_stream_reader_progress){ .pending = reader->pending != NULL };
    if (rc != 0)
        progress->sentence = pl_reason_text(&reader->pending->why, rc);
    return progress->pending ? rc : read_feed(giving, give, progress);
}

int pl_stream_reader_read(struct pl_stream_reader *reader, pl_stream_reader_give_fn give, void *state,
                          struct pl_stream_reader_progress *progress)
{
    struct giving giving = { .reader = reader, .give = give, .state = state };

    return read_on(&giving, give_record, progress);
}

int pl_stream_reader_read_json(struct pl_stream_reader *reader,
                               int (*give)(void *state, struct pl_bytes json), void *state,
                               struct pl_stream_reader_progress *progress)
{
    struct giving giving = { .reader = reader, .give_json = give, .state = state };

    return read_on(&giving, give_as_json, progress);
}

void pl_stream_reader_give_back(struct pl_stream_reader *reader, uint16_t partition, uint64_t sequence)
{
    pl_feed_give_back(reader->feed, partition, sequence);
}

void pl_stream_reader_position(const struct pl_stream_reader *reader, struct pl_buf *out)
{
    if (reader->pending != NULL)
        pl_buf_append_bytes(out, reader->pending->options.from);
    else
        pl_feed_position(reader->feed, out);
}
