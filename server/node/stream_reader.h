/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_READER_H
#define PL_NODE_STREAM_READER_H

#include "node/node.h"
#include "node/stream/feed.h"

/**
 * Reads a table's stream, on an attachment and its thread. TAIL uses it for a connection, and db:tail() for a
 * program. It joins the feed (node/stream/feed.h), the table, and the notification when there is more.
 *
 * A follower may not have the table, the stream or the position yet that a client knows from another node. Then the reader is
 * *pending*: it begins as soon as it can. It fails as its opening would have when this node has caught up, or with PL_ECLOSED
 * when that takes too long.
 */
struct pl_stream_reader;

struct pl_stream_reader_options {
    struct pl_bytes table_name;
    struct pl_bytes from;      /* "oldest", "latest" or a position */
    struct pl_buf *partitions; /* as in struct pl_feed_source; lent until the reader is closed */
    uint64_t watermark;        /* not 0: the reader is pending until the replica has applied this entry */
    /**
     * There may be more to read, or the stream may have ended. Called from within pl_attachment_deliver().
     * NULL: the caller asks when it likes.
     */
    void (*ready)(void *state);
    void *state;
    bool may_be_cold; /* cold records are loaded on another thread, and then `ready` is called */
};

/** PL_ENOTABLE; PL_EINVALID: the table has no stream; PL_ENOTLEADER: the node has no replica; and as pl_feed_open(). */
int pl_stream_reader_open(struct pl_attachment *attachment, const struct pl_stream_reader_options *options,
                          struct pl_stream_reader **out, struct pl_reason *why);
void pl_stream_reader_close(struct pl_stream_reader *reader);

/** The record and its keys are good until this returns. */
typedef int (*pl_stream_reader_give_fn)(void *state, const struct pl_stream_record *record,
                                        struct pl_item keys);

struct pl_stream_reader_progress {
    bool more;    /* there is more to read: at once, unless it `is_cold` */
    bool ended;   /* the stream was switched off, or its table dropped, and all of it has been given */
    bool pending; /* it has not begun yet */
    bool is_cold; /* the next records are cold, so wait for `ready` */
    const char *sentence; /* why a pending reader has failed, until it is closed; else NULL */
};

/** As pl_feed_read(). PL_ENOTLEADER: the replica was retired. Then, as after PL_EMOVED, the position is still good at another node. */
int pl_stream_reader_read(struct pl_stream_reader *reader, pl_stream_reader_give_fn give, void *state,
                          struct pl_stream_reader_progress *progress);

/** The same with each record as JSON (node/stream/record_json.h), good until `give` returns. */
int pl_stream_reader_read_json(struct pl_stream_reader *reader,
                               int (*give)(void *state, struct pl_bytes json), void *state,
                               struct pl_stream_reader_progress *progress);

/** As pl_feed_give_back(). */
void pl_stream_reader_give_back(struct pl_stream_reader *reader, uint16_t partition, uint64_t sequence);

/** Append the position as text; while it is pending, `from`. */
void pl_stream_reader_position(const struct pl_stream_reader *reader, struct pl_buf *out);

#endif
