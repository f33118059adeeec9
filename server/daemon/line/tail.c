/* SPDX-License-Identifier: MIT */
#include "daemon/line/tail.h"

#include "protocol/line/line.h"

#include <stdlib.h>

static struct pl_loop *loop_of(const struct pl_tail *tail)
{
    return tail->owner.client->loop;
}

static struct pl_buf *out(struct pl_tail *tail)
{
    return tail->owner.out;
}

static bool is_page(const struct pl_tail *tail)
{
    return tail->owner.page_ended != NULL;
}

/* Does it end after the records up to now? */
static bool is_last(const struct pl_tail *tail)
{
    return is_page(tail) || tail->owner.client->ending;
}

/* ---- beginning and ending --------------------------------------------------------------------------- */

static void enlist(struct pl_tail *tail)
{
    struct pl_loop *loop = loop_of(tail);

    if (tail->listed)
        return;
    tail->listed = true;
    tail->next = NULL;
    if (loop->tailing_last == NULL)
        loop->tailing = tail;
    else
        loop->tailing_last->next = tail;
    loop->tailing_last = tail;
}

static void ready(void *state)
{
    struct pl_tail *tail = state;

    loop_of(tail)->touched = true;
    if (!tail->waits)
        enlist(tail);
}

static void free_tail(struct pl_tail *tail)
{
    pl_buf_deinit(&tail->tag);
    pl_buf_deinit(&tail->table);
    free(tail);
}

/* The node has no replica, or its replica does not have all partitions. */
static bool is_elsewhere(int rc)
{
    return rc == PL_ENOTLEADER || rc == PL_EMOVED;
}

/* A page must have the records of this node's earlier writes, and "latest" must lie after them. */
static uint64_t missing_entry(const struct pl_role *role)
{
    return role == NULL || pl_role_has_own_writes(role) ? 0 : pl_role_watermark(role);
}

/* A replica that has just started may need long to catch up, or have no room for that. */
static bool is_for_leader(const struct pl_loop *loop)
{
    const struct pl_role *role = loop->role;

    if (role == NULL)
        return false;
    if (loop->is_spread || (pl_role_is_ring(role) && !pl_role_is_whole(role)))
        return true;
    return pl_role_awaits_catch_up(role) && pl_role_leader(role).node != 0;
}

static int open_reader(struct pl_tail *tail, struct pl_bytes from, bool is_remote, uint64_t watermark,
                       struct pl_reason *why)
{
    struct pl_stream_reader_options options = { .table_name = pl_buf_view(&tail->table),
                                                .from = from,
                                                .watermark = watermark,
                                                .ready = ready,
                                                .state = tail,
                                                .may_be_cold = true };
    struct pl_attachment *attachment =
        tail->owner.guest != NULL ? tail->owner.guest->attachment : loop_of(tail)->attachment;
    int rc = is_remote ? PL_ENOTLEADER : pl_stream_reader_open(attachment, &options, &tail->reader, why);

    return is_elsewhere(rc)
               ? pl_remote_tail_open(loop_of(tail), &options, tail->reader != NULL, &tail->remote)
               : rc;
}

int pl_tail_begin(const struct pl_tail_owner *owner, struct pl_bytes tag, struct pl_bytes table,
                  struct pl_bytes from, struct pl_reason *why)
{
    struct pl_tail *tail = calloc(1, sizeof *tail);
    const struct pl_role *role = owner->client->loop->role;
    uint64_t watermark = missing_entry(role);
    int rc;

    if (tail == NULL)
        return PL_ENOMEM;
    tail->owner = *owner;
    pl_buf_append_bytes(&tail->tag, tag);
    pl_buf_append_bytes(&tail->table, table);
    rc = pl_buf_status(&tail->tag) != 0 ? PL_ENOMEM : pl_buf_status(&tail->table);
    if (rc == 0)
        rc = open_reader(tail, from, is_for_leader(owner->client->loop), watermark, why);
    if (rc != 0) {
        free_tail(tail);
        return rc;
    }
    tail->opening = tail->remote != NULL || watermark != 0;
    *owner->slot = tail;
    pl_client_hold(owner->client);
    enlist(tail);
    return 0;
}

/*
 * End the tail. While it is on the loop's list it is freed only in its turn, because the list may be in use.
 * May free the connection.
 */
static void leave(struct pl_tail *tail)
{
    struct pl_tail_owner owner = tail->owner;

    if (tail->reader != NULL)
        pl_stream_reader_close(tail->reader);
    else
        pl_remote_tail_close(tail->remote);
    *owner.slot = NULL;
    if (tail->listed)
        tail->over = true;
    else
        free_tail(tail);
    if (owner.page_ended != NULL)
        owner.page_ended(owner.slot);
    pl_client_heard(owner.client);
    pl_client_release(owner.client);
}

/* ---- telling ---------------------------------------------------------------------------------------- */

static int tell_record(void *state, struct pl_bytes json)
{
    struct pl_tail *tail = state;

    pl_line_write_row_of(out(tail), pl_buf_view(&tail->tag), json);
    tail->count++;
    tail->told = false;
    return pl_buf_status(out(tail));
}

/* {"position":".."} with further members, in the loop's scratch buffer. */
static struct pl_bytes position_object(struct pl_tail *tail, bool end, const char *flag)
{
    struct pl_buf *words = &loop_of(tail)->words;

    pl_buf_clear(words);
    pl_buf_append_byte(words, '{');
    if (end)
        pl_buf_append_format(words, "\"count\":%llu,", (unsigned long long)tail->count);
    if (flag != NULL)
        pl_buf_append_format(words, "\"%s\":true,", flag);
    pl_buf_append_bytes(words, pl_str("\"position\":\""));
    if (tail->reader != NULL)
        pl_stream_reader_position(tail->reader, words);
    else
        pl_remote_tail_position(tail->remote, words);
    pl_buf_append_bytes(words, pl_str("\"}"));
    return pl_buf_view(words);
}

/* Without memory the connection is closed: an incomplete line must not look complete. */
static void tell(struct pl_tail *tail, void (*write)(struct pl_buf *, struct pl_bytes, struct pl_bytes),
                 struct pl_bytes object)
{
    if (pl_buf_status(&loop_of(tail)->words) != 0)
        out(tail)->failed = true;
    write(out(tail), pl_buf_view(&tail->tag), object);
    tail->told = true;
    pl_client_mark_dirty(tail->owner.client);
}

/* `flag` names a member that says why, or is NULL. */
static void end(struct pl_tail *tail, const char *flag)
{
    if (pl_client_is_open(tail->owner.client))
        tell(tail, pl_line_write_end_of, position_object(tail, true, flag));
    leave(tail);
}

void pl_tail_end(struct pl_tail *tail)
{
    end(tail, NULL);
}

static void end_opening(struct pl_tail *tail)
{
    if (tail->opening)
        pl_client_defer(tail->owner.client);
    tail->opening = false;
}

static void fail(struct pl_tail *tail, int rc, const char *sentence)
{
    struct pl_reason why = { .text = "" };

    if (sentence != NULL)
        pl_reason_set(&why, rc, "%s", sentence);
    else if (rc == PL_ETRIMMED)
        pl_reason_set(&why, rc, "records that were not told yet are kept no longer: start from oldest");
    pl_line_write_error(out(tail), pl_buf_view(&tail->tag), rc, &why);
    end_opening(tail);
    pl_client_mark_dirty(tail->owner.client);
    leave(tail);
}

/* ---- reading on ------------------------------------------------------------------------------------- */

/* Limits the memory for a client that reads more slowly than records are written. */
static bool has_room(const struct pl_tail *tail)
{
    return pl_link_unsent(&tail->owner.client->link) < loop_of(tail)->options.unsent_bytes_max;
}

/* The replica was retired or has lost a partition, so the leaders are read from the same position. */
static int move_to_leaders(struct pl_tail *tail)
{
    struct pl_buf position = { 0 };
    int rc;

    pl_stream_reader_position(tail->reader, &position);
    rc = pl_buf_status(&position) != 0 ? PL_ENOMEM : open_reader(tail, pl_buf_view(&position), true, 0, NULL);
    pl_buf_deinit(&position);
    if (rc != 0)
        return rc;
    pl_stream_reader_close(tail->reader);
    tail->reader = NULL;
    return 0;
}

static int read_records(struct pl_tail *tail, struct pl_stream_reader_progress *progress)
{
    int rc = tail->reader == NULL ? 0 : pl_stream_reader_read_json(tail->reader, tell_record, tail, progress);

    if (is_elsewhere(rc))
        rc = move_to_leaders(tail);
    if (rc == 0 && tail->reader == NULL)
        rc = pl_remote_tail_read_json(tail->remote, is_last(tail), tell_record, tail, progress);
    if (!progress->pending)
        end_opening(tail);
    return rc;
}

/* A page ends with the read that fills it. */
enum { PAGE_BYTES = 256 * 1024 };

static void read_on(struct pl_tail *tail)
{
    struct pl_stream_reader_progress progress = { 0 };
    uint64_t before = tail->count;
    int rc = read_records(tail, &progress);

    if (rc == 0 && (progress.pending || progress.is_cold) && tail->count == before)
        return;
    if (tail->count > before)
        pl_client_mark_dirty(tail->owner.client);
    if (rc == 0 && !progress.ended && !tail->told && !is_page(tail))
        tell(tail, pl_line_write_row_of, position_object(tail, false, NULL));
    if (rc != 0)
        fail(tail, rc, progress.sentence);
    else if (progress.ended)
        end(tail, "ended");
    else if (progress.more && is_page(tail) && out(tail)->len >= PAGE_BYTES)
        end(tail, "more");
    else if (progress.more && !progress.is_cold)
        enlist(tail);
    else if (is_last(tail) && !progress.pending && !progress.is_cold)
        end(tail, NULL);
}

void pl_tail_go_on(struct pl_tail *tail)
{
    tail->listed = false;
    if (tail->over) {
        free_tail(tail);
        return;
    }
    if (!pl_client_is_open(tail->owner.client))
        return; /* its END is on its way */
    tail->waits = !has_room(tail);
    if (!tail->waits)
        read_on(tail);
}

void pl_tail_resume(struct pl_tail *tail)
{
    struct pl_client *client = tail->owner.client;

    if (client->gone)
        leave(tail);
    else if (client->ending || (tail->waits && has_room(tail)))
        enlist(tail);
}

void pl_tail_tick(struct pl_tail *tail, uint64_t now_ms)
{
    const struct pl_role *role = loop_of(tail)->role;

    if (tail->remote != NULL)
        ready(tail);
    else if (role == NULL || !pl_role_is_isolated(role))
        tail->cut_ms = 0;
    else if (tail->cut_ms == 0)
        tail->cut_ms = now_ms;
    else if (now_ms >= tail->cut_ms + PL_TAIL_WAIT_MS_MAX && !tail->listed && !tail->waits &&
             pl_client_is_open(tail->owner.client))
        fail(tail, PL_ECLOSED, PL_TAIL_CUT_OFF);
}
