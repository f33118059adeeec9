/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_ARCHIVE_H
#define PL_ENGINE_SHARD_ARCHIVE_H

#include "engine/archive/request.h"
#include "engine/shard/shard.h"

/**
 * A leader's answer to one request of the archiver. The shard keeps nothing between two steps, so a call may be dropped at any time.
 * Each request but INFO and ANNOUNCE ends with a stamp, and is answered when that is synced and applied. So a reply
 * shows nothing that could still be lost, and the log of an idle group reaches the present. Some replies have no stamp, so each
 * request begins with a confirmation of the lead (confirmation.h).
 *
 *     step ─▸ (read_page ─▸ step) ─▸ the stamp ┄▸ step ─▸ the reply
 *
 * Set `request`, and zero the rest. Deinitialize `reply` in the end.
 */
struct pl_archive_call {
    struct pl_archive_request request;
    uint32_t chunk_bytes; /* at which a reply ends; 0: 1 MiB */
    struct pl_archive_reply reply;

    enum { PL_ARCHIVE_NEW, PL_ARCHIVE_READING, PL_ARCHIVE_STAMPED } phase;
    uint64_t term, ticket, batch;
};

enum {
    PL_ARCHIVE_WAITS = 1,  /* take another step after a turn or more */
    PL_ARCHIVE_NEEDS_PAGE, /* call pl_archive_call_read_page(), and then take another step */
};

/**
 * Shard's thread. Returns 0 when the call has its reply, or one of the above. Any failure ends the call, and the request may be
 * repeated. PL_ENOTLEADER.
 */
int pl_shard_step_archive(struct pl_shard *shard, struct pl_archive_call *call, struct pl_reason *why);

/** Any thread, with a snapshot of its own. It may wait for the disk. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_archive_call_read_page(struct pl_archive_call *call, struct pl_snapshot *snapshot);

#endif
