/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_STREAM_WATCH_H
#define PL_NODE_REPLICA_STREAM_WATCH_H

#include <stdint.h>

/**
 * A watch (watch.h) for the reader of one stream, which writes to other tables do not call. All such watches of one stream
 * and one attachment share a single watch of the attachment, so their number does not matter to those writes.
 *
 * It is also called for everything that concerns all streams: new tables, a partition that leaves, a replica that is taken
 * away. Only the attachment's thread uses it. The memory belongs to the caller.
 */
struct pl_attachment;

struct pl_stream_watch {
    void (*notified)(struct pl_stream_watch *watch); /* it may remove this watch, and no other */
    struct pl_stream_watch_group *group;
    struct pl_stream_watch *previous, *next;
};

/** With `stream_id` 0 the watch gets every notification. PL_ENOMEM. */
int pl_stream_watch_add(struct pl_attachment *attachment, uint32_t stream_id, struct pl_stream_watch *watch);
void pl_stream_watch_remove(struct pl_stream_watch *watch);

#endif
