/* SPDX-License-Identifier: MIT */
#include "engine/shard/archive/archive.h"

#include "base/text.h"
#include "engine/records/change.h"
#include "engine/shard/applier.h"
#include "engine/shard/archive/archive_log.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/features.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/rebalance.h"

#include <stdlib.h>

enum { CHUNK_BYTES = 1 << 20 };

static uint32_t chunk_bytes_of(const struct pl_archive_call *call)
{
    return call->chunk_bytes != 0 ? call->chunk_bytes : CHUNK_BYTES;
}

/* Whatever the call has read or appended is covered by this stamp. */
static int stamp_and_wait(struct pl_shard *shard, struct pl_archive_call *call, unsigned flags,
                          struct pl_reason *why)
{
    int rc = pl_shard_archive_modules(shard, why);

    if (rc == 0)
        rc = pl_shard_stamp(shard, flags, why);
    if (rc != 0)
        return rc;
    call->phase = PL_ARCHIVE_STAMPED;
    call->batch = pl_shard_gathering(shard)->number;
    call->reply.chunk.at_ms = shard->stamper.last.at_ms;
    pl_shard_force_sync(shard);
    return PL_ARCHIVE_WAITS;
}

static int conclude(struct pl_archive_call *call, enum pl_archive_state state)
{
    call->reply.state = state;
    return 0;
}

/* ---- the database ------------------------------------------------------------------------------------- */

/* The caller frees `*out`, also after a failure. It stays NULL outside a ring. */
static int read_ring(struct pl_shard *shard, struct pl_ring **out, struct pl_reason *why)
{
    struct pl_bytes value;
    int rc = pl_snapshot_get(shard->evaluator.view.snapshot, pl_shard_ring_key(), &value);

    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    *out = malloc(sizeof **out);
    return *out == NULL ? PL_ENOMEM : pl_ring_decode(value, *out, why);
}

static int list_groups(struct pl_shard *shard, struct pl_buf *out, struct pl_reason *why)
{
    struct pl_ring *ring = NULL;
    int rc = read_ring(shard, &ring, why);

    pl_buf_clear(out);
    pl_fields_put(out, PL_META_GROUP, 2);
    for (uint32_t i = 1; rc == 0 && ring != NULL && i < ring->group_count; i++)
        pl_fields_put(out, ring->groups[i].id, 2);
    free(ring);
    return rc != 0 ? rc : pl_buf_status(out);
}

/* Outside a ring, members have the numbers of their nodes. */
static int list_nodes(struct pl_shard *shard, uint16_t id, struct pl_buf *out, struct pl_reason *why)
{
    struct pl_members members = pl_shard_members(shard);
    struct pl_ring *ring = NULL;
    int rc = read_ring(shard, &ring, why);
    const struct pl_ring_group *group = rc == 0 && ring != NULL ? pl_ring_find_group(ring, id) : NULL;

    for (uint32_t i = 0; group != NULL && i < group->replica_count; i++)
        pl_fields_put(out, group->replicas[i].node, 2);
    for (int i = 0; ring == NULL && i < members.voter_count; i++)
        pl_fields_put(out, members.voters[i], 2);
    for (int i = 0; ring == NULL && i < members.learner_count; i++)
        pl_fields_put(out, members.learners[i], 2);
    free(ring);
    return rc != 0 ? rc : pl_buf_status(out);
}

/* The reply gets what is stored, including what is still in flight. */
static int describe(struct pl_shard *shard, struct pl_archive_call *call, struct pl_reason *why)
{
    const struct pl_datadir_facts *facts = pl_datadir_facts(shard->options.dir);
    int64_t now_ms = pl_clock_wall_ms(&shard->options.clock);
    struct pl_archive_reply *reply = &call->reply;
    struct pl_archive_progress progress;
    struct pl_bytes value;
    int rc = pl_write_view_get(&shard->evaluator.view, pl_archive_key(PL_ARCHIVE_PROGRESS), &value);

    memcpy(reply->database, facts->node != 0 ? facts->cluster : facts->id, sizeof reply->database);
    reply->chunk = (struct pl_archive_chunk){ .group = (uint16_t)shard->options.number,
                                              .partition_count = shard->partition_count,
                                              .features = pl_shard_catalog(shard)->features,
                                              .cursor.is_entry = shard->member };
    if (rc == 0 && !pl_archive_progress_read(value, &progress))
        return PL_ECORRUPT;
    if (rc == 0) {
        memcpy(reply->destination, progress.destination.data, progress.destination.len);
        reply->destination[progress.destination.len] = '\0';
        reply->number = progress.number;
        reply->silent_ms = now_ms - progress.heard_ms;
        /* A report from the future must not keep a second archiver standing by until then. */
        if (reply->silent_ms < 0)
            reply->silent_ms = reply->silent_ms < -PL_CLOCK_STEP_MS ? -reply->silent_ms : 0;
    }
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    return shard->is_meta ? list_groups(shard, &reply->groups, why) : 0;
}

/* ---- START, DONE and OFF ------------------------------------------------------------------------------ */

/* Takes `change`. */
static int append(struct pl_shard *shard, struct pl_buf *change, struct pl_reason *why)
{
    int rc = pl_buf_status(change);

    if (rc == 0)
        rc = pl_shard_append_placement(shard, pl_buf_view(change), why);
    pl_buf_deinit(change);
    return rc;
}

static int store_progress(struct pl_shard *shard, const struct pl_archive_request *request,
                          int64_t through_ms, struct pl_reason *why)
{
    struct pl_archive_progress progress = { .number = request->number,
                                            .through_ms = through_ms,
                                            .heard_ms = pl_clock_wall_ms(&shard->options.clock),
                                            .cursor = request->cursor,
                                            .destination = pl_str(request->destination) };
    struct pl_buf change = { 0 };

    pl_archive_progress_put(&progress, &change);
    return append(shard, &change, why);
}

static bool is_taken(const struct pl_archive_call *call)
{
    return call->reply.destination[0] != '\0' &&
           strcmp(call->reply.destination, call->request.destination) != 0;
}

static int start(struct pl_shard *shard, struct pl_archive_call *call, struct pl_reason *why)
{
    int rc;

    if (is_taken(call))
        return conclude(call, PL_ARCHIVE_IS_TAKEN);
    if (!pl_shard_request_features(shard, PL_FEATURE_ARCHIVE))
        return PL_ARCHIVE_WAITS;
    rc = pl_shard_start_stamps(shard, why);
    if (rc == 0 && call->reply.destination[0] == '\0') {
        /* Only the meta group begins a timeline. Another group may join one that has a base. */
        int64_t through_ms = shard->is_meta ? PL_ARCHIVE_NOTHING_MS : pl_clock_wall_ms(&shard->options.clock);

        rc = store_progress(shard, &call->request, through_ms, why);
        if (rc == 0)
            pl_log(shard->options.logger, PL_LOG_INFO, "the archive has started", "group=%u destination=%s",
                   shard->options.number, call->request.destination);
    }
    return rc != 0 ? rc : stamp_and_wait(shard, call, PL_STAMP_CLOSES, why);
}

/* A new group gets its destination with the first DONE. */
static int note_done(struct pl_shard *shard, struct pl_archive_call *call, struct pl_reason *why)
{
    int rc;

    if (is_taken(call))
        return conclude(call, PL_ARCHIVE_IS_TAKEN);
    if (call->request.number < call->reply.number)
        return conclude(call, PL_ARCHIVE_IS_STALE);
    rc = store_progress(shard, &call->request, call->request.through_ms, why);
    if (rc != 0)
        return rc;
    shard->stamper.archived_ms = call->request.through_ms;
    return stamp_and_wait(shard, call, PL_STAMP_CLOSES, why);
}

/* A group of a ring that has no stamp yet gets the last one too, so that a late RPC does not start it. */
static int stop(struct pl_shard *shard, struct pl_archive_call *call, struct pl_reason *why)
{
    struct pl_buf change = { 0 };
    int rc;

    shard->awaits_archiver = false;
    if (!shard->is_stamping && (pl_shard_features(shard) & PL_FEATURE_ARCHIVE) == 0)
        return 0;
    if (shard->is_stamping)
        pl_log(shard->options.logger, PL_LOG_INFO, "the archive was turned off", "group=%u",
               shard->options.number);
    rc = pl_shard_start_stamps(shard, why);
    pl_change_delete(&change, pl_archive_key(PL_ARCHIVE_PROGRESS));
    if (rc == 0)
        rc = append(shard, &change, why);
    pl_buf_deinit(&change);
    return rc != 0 ? rc : stamp_and_wait(shard, call, PL_STAMP_OFF, why);
}

/* ---- PAGE --------------------------------------------------------------------------------------------- */

static int read_heads(struct pl_shard *shard, struct pl_archive_reply *reply)
{
    const struct pl_applied *applied = pl_shard_applied(shard);
    struct pl_heads heads = pl_shard_heads(shard);
    struct pl_stamp stamp = { 0 };
    struct pl_bytes value;
    int rc = pl_snapshot_get(shard->evaluator.view.snapshot, pl_archive_key(PL_ARCHIVE_STAMP), &value);

    if (rc == 0 && !pl_stamp_read(value, &stamp))
        return PL_ECORRUPT;
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    reply->chunk.kind = PL_ARCHIVE_CHUNK_HEADS;
    reply->chunk.cursor.next = shard->member ? applied->entry + 1 : applied->position;
    reply->chunk.cursor.stamp_id = stamp.id;
    reply->has_more = true;
    return pl_heads_pack(&heads, &reply->body);
}

int pl_archive_call_read_page(struct pl_archive_call *call, struct pl_snapshot *snapshot)
{
    struct pl_archive_reply *reply = &call->reply;
    struct pl_state_transfer_request request = { .kind = PL_STATE_TRANSFER_PAGE,
                                                 .bytes = chunk_bytes_of(call),
                                                 .after = pl_key_view(&call->request.after) };
    struct pl_state_transfer_answer page;
    struct pl_bytes key = request.after, value;
    int rc = pl_state_transfer_read_page(snapshot, &request, 0, pl_heads_is_in, &reply->body);

    if (rc != 0)
        return rc;
    if (!pl_state_transfer_read_answer(pl_buf_view(&reply->body), &page))
        return PL_ECORRUPT;
    while ((rc = pl_state_transfer_take_record(&page.records, &key, &value)) == 1)
        continue;
    reply->chunk.kind = PL_ARCHIVE_CHUNK_PAGE;
    reply->has_more = !page.last;
    reply->after.len = (uint16_t)key.len;
    memcpy(reply->after.bytes, key.data, key.len);
    return rc;
}

static int begin_page(struct pl_shard *shard, struct pl_archive_call *call, struct pl_reason *why)
{
    int rc;

    if (!call->request.wants_heads) {
        call->phase = PL_ARCHIVE_READING;
        return PL_ARCHIVE_NEEDS_PAGE;
    }
    rc = read_heads(shard, &call->reply);
    return rc != 0 ? rc : stamp_and_wait(shard, call, PL_STAMP_CLOSES, why);
}

/* ---- the steps ---------------------------------------------------------------------------------------- */

/* The archiver may find a new group before any other group has told it a time. */
static int start_new_group(struct pl_shard *shard, const struct pl_archive_request *request)
{
    bool is_new = request->action == PL_ARCHIVE_LOG && request->cursor.stamp_id == 0;

    return is_new ? pl_shard_hear_stamp(shard, 1) : 0;
}

static int begin(struct pl_shard *shard, struct pl_archive_call *call, struct pl_reason *why)
{
    enum pl_archive_action action = call->request.action;
    int rc = describe(shard, call, why);

    if (rc != 0 || action == PL_ARCHIVE_INFO)
        return rc;
    if (action == PL_ARCHIVE_ANNOUNCE) {
        shard->awaits_archiver = call->reply.destination[0] == '\0';
        return 0;
    }
    if (action == PL_ARCHIVE_START)
        return start(shard, call, why);
    if (action == PL_ARCHIVE_OFF)
        return stop(shard, call, why);
    rc = start_new_group(shard, &call->request);
    if (rc != 0)
        return rc;
    if (!shard->is_stamping)
        return conclude(call, PL_ARCHIVE_IS_OFF);
    if (action == PL_ARCHIVE_DONE)
        return note_done(shard, call, why);
    return action == PL_ARCHIVE_PAGE ? begin_page(shard, call, why)
                                     : stamp_and_wait(shard, call, PL_STAMP_CLOSES, why);
}

static int step(struct pl_shard *shard, struct pl_archive_call *call, struct pl_reason *why)
{
    if (!pl_shard_is_confirmed(shard, call->ticket))
        return PL_ARCHIVE_WAITS;
    if (call->request.addressee == PL_ARCHIVE_TO_META)
        return list_nodes(shard, call->request.group, &call->reply.groups, why);
    if (call->phase == PL_ARCHIVE_STAMPED) {
        if (call->batch > pl_shard_applied_batch(shard))
            return PL_ARCHIVE_WAITS;
        return call->request.action == PL_ARCHIVE_LOG
                   ? pl_shard_read_log(shard, call->request.cursor, chunk_bytes_of(call), &call->reply, why)
                   : 0;
    }
    if (!pl_shard_is_in_office(shard) ||
        (call->request.action != PL_ARCHIVE_INFO && !pl_shard_pipeline_has_room(shard)))
        return PL_ARCHIVE_WAITS;
    if (call->phase == PL_ARCHIVE_NEW)
        return begin(shard, call, why);
    return shard->is_stamping ? stamp_and_wait(shard, call, PL_STAMP_CLOSES, why)
                              : conclude(call, PL_ARCHIVE_IS_OFF);
}

int pl_shard_step_archive(struct pl_shard *shard, struct pl_archive_call *call, struct pl_reason *why)
{
    int rc;

    if (call->request.addressee == PL_ARCHIVE_TO_REPLICA)
        return pl_shard_read_replica_log(shard, call->request.cursor, chunk_bytes_of(call), &call->reply,
                                         why);
    if (call->phase == PL_ARCHIVE_NEW)
        call->term = pl_shard_lead_term(shard);
    if (call->ticket == 0)
        call->ticket = pl_group_take_ticket(shard->group);
    if (!pl_shard_leads(shard) || call->term != pl_shard_lead_term(shard))
        return PL_ENOTLEADER;
    pl_shard_drop_view(shard);
    rc = pl_shard_check_writable(shard);
    if (rc == 0)
        rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = step(shard, call, why);
    pl_shard_drop_view(shard);
    return rc;
}
