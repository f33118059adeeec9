/* SPDX-License-Identifier: MIT */
#include "ring_archive.h"

enum { NEW_BASE_ROUNDS = 40 };

static void open_window(struct ring_archive *archive)
{
    struct ring_window *window = calloc(1, sizeof *window);

    if (window == NULL)
        abort();
    window->older = archive->window;
    archive->window = window;
}

void ring_archive_begin(struct ring *ring, const char *folder)
{
    struct ring_archive *archive = calloc(1, sizeof *archive);

    if (archive == NULL)
        abort();
    open_window(archive);
    archive->folder = folder;
    archive->due_ms = ring_chance(ring, 2) == 0 ? 0 : ring_chance(ring, 1500);
    archive->pause_ms = 1 + (uint32_t)ring_chance(ring, 400);
    archive->chunk_bytes = 2000 + (uint32_t)ring_chance(ring, 20000);
    for (uint16_t i = 1; i <= ring->machines.count; i++)
        ring->machines.at[i].skew_ms = (int64_t)ring_chance(ring, RING_SKEW_MS_MAX);
    ring->archive = archive;
}

/* ---- what comes next ---------------------------------------------------------------------------------- */

static void ask(struct ring_archive *archive, enum ring_archive_step step, uint16_t group)
{
    static const enum pl_archive_action actions[] = {
        [RING_ARCHIVE_LIST] = PL_ARCHIVE_INFO, [RING_ARCHIVE_START] = PL_ARCHIVE_START,
        [RING_ARCHIVE_PAGE] = PL_ARCHIVE_PAGE, [RING_ARCHIVE_LOG] = PL_ARCHIVE_LOG,
        [RING_ARCHIVE_INFO] = PL_ARCHIVE_INFO, [RING_ARCHIVE_DONE] = PL_ARCHIVE_DONE,
    };

    archive->step = step;
    archive->group = group;
    archive->call.request = (struct pl_archive_request){ .action = actions[step],
                                                         .group = group,
                                                         .destination = "simulator",
                                                         .wants_heads = true,
                                                         .cursor = archive->groups[group].cursor,
                                                         .number = archive->number,
                                                         .through_ms = archive->groups[group].through_ms };
}

/* The listed group after the present one. RING_NOBODY: there is none. */
static uint16_t next_group(const struct ring_archive *archive)
{
    uint16_t group = archive->group + 1;

    while (group < RING_GROUPS_MAX && !archive->groups[group].is_listed)
        group++;
    return group;
}

static void begin_base(struct ring *ring, bool is_continued)
{
    struct ring_archive *archive = ring->archive;

    open_window(archive);
    archive->is_continued = is_continued;
    if (is_continued)
        pl_buf_append_bytes(&archive->window->log, pl_buf_view(&archive->window->older->log));
    else
        memset(archive->groups, 0, sizeof archive->groups);
    ask(archive, RING_ARCHIVE_LIST, PL_META_GROUP);
}

static void commit(struct ring_archive *archive)
{
    archive->number++;
    archive->window->through_ms = INT64_MAX;
    for (struct ring_archived *at = archive->groups; at < archive->groups + RING_GROUPS_MAX; at++) {
        if (at->is_listed && at->through_ms < archive->window->through_ms)
            archive->window->through_ms = at->through_ms;
        at->is_read = false;
    }
    ask(archive, RING_ARCHIVE_DONE, PL_META_GROUP);
}

/* False: all are read in this round. */
static bool read_next_log(struct ring_archive *archive)
{
    for (int group = 0; group < RING_GROUPS_MAX; group++) {
        struct ring_archived *at = &archive->groups[group];

        if (!at->is_listed || at->is_read)
            continue;
        if (!at->has_cursor)
            *at = (struct ring_archived){ true, true, false, pl_archive_cursor_of_new_group() };
        ask(archive, RING_ARCHIVE_LOG, (uint16_t)group);
        return true;
    }
    return false;
}

static void go_on(struct ring *ring)
{
    struct ring_archive *archive = ring->archive;
    uint16_t next = next_group(archive);

    if (archive->step == RING_ARCHIVE_LOG) {
        if (!read_next_log(archive))
            ask(archive, RING_ARCHIVE_INFO, PL_META_GROUP);
    } else if (archive->step == RING_ARCHIVE_INFO) {
        if (!read_next_log(archive))
            commit(archive);
    } else if (archive->step != RING_ARCHIVE_LIST && next != RING_NOBODY) {
        ask(archive, archive->step, next);
    } else if (archive->step != RING_ARCHIVE_DONE) {
        ask(archive, archive->step + 1, PL_META_GROUP);
    } else {
        archive->due_ms = ring->machines.now_ms + ring_chance(ring, archive->pause_ms);
        ask(archive, RING_ARCHIVE_LOG, PL_META_GROUP);
        if (ring_chance(ring, NEW_BASE_ROUNDS) == 0)
            begin_base(ring, true);
    }
}

/* ---- replies ------------------------------------------------------------------------------------------ */

static void keep_chunk(const struct pl_archive_reply *reply, struct pl_buf *to)
{
    size_t begun = pl_fields_begin_sized(to);

    pl_archive_reply_write_chunk(reply, to);
    pl_fields_end_sized(to, begun);
}

static void take_groups(struct ring_archive *archive, struct pl_bytes groups)
{
    for (int group = 0; group < RING_GROUPS_MAX; group++)
        archive->groups[group].is_listed = false;
    for (size_t at = 0; at < groups.len; at += 2)
        archive->groups[pl_get_le16(groups.data + at)].is_listed = true;
}

static void take_page(struct ring_archive *archive, const struct pl_archive_reply *reply)
{
    struct ring_archived *group = &archive->groups[archive->group];

    keep_chunk(reply, &archive->window->pages);
    if (reply->chunk.at_ms > archive->window->from_ms)
        archive->window->from_ms = reply->chunk.at_ms;
    if (reply->chunk.kind == PL_ARCHIVE_CHUNK_HEADS && !(archive->is_continued && group->has_cursor)) {
        group->has_cursor = true;
        group->cursor = reply->chunk.cursor;
    }
    archive->call.request.wants_heads = false;
    archive->call.request.after = reply->after;
}

static void take_log(struct ring_archive *archive, const struct pl_archive_reply *reply)
{
    struct ring_archived *group = &archive->groups[archive->group];

    keep_chunk(reply, &archive->window->log);
    archive->call.request.cursor = group->cursor = reply->cursor;
    group->through_ms = reply->through_ms;
    group->is_read = !reply->has_more;
}

static void take_reply(struct ring *ring, const struct pl_archive_reply *reply)
{
    struct ring_archive *archive = ring->archive;
    enum pl_archive_action action = archive->call.request.action;

    if (reply->state == PL_ARCHIVE_IS_TRIMMED) {
        ring->events[RING_ARCHIVE_GAPS]++;
        begin_base(ring, false);
        return;
    }
    if (reply->state != PL_ARCHIVE_IS_OK || reply->unsure_to_ms != 0) {
        RING_FAIL(ring, "g%u answers request %d of the archiver with state %d", archive->group, action,
                  reply->state);
        return;
    }
    if (action == PL_ARCHIVE_INFO)
        take_groups(archive, pl_buf_view(&reply->groups));
    else if (action == PL_ARCHIVE_PAGE)
        take_page(archive, reply);
    else if (action == PL_ARCHIVE_LOG)
        take_log(archive, reply);
    if (!reply->has_more)
        go_on(ring);
}

static void take_gone(struct ring *ring)
{
    struct ring_archive *archive = ring->archive;

    archive->groups[archive->group].is_listed = false;
    if (archive->step <= RING_ARCHIVE_PAGE)
        begin_base(ring, archive->is_continued);
    else
        go_on(ring);
}

/* ---- time --------------------------------------------------------------------------------------------- */

static void take_sample(struct ring *ring)
{
    struct ring_sample *sample = &ring->archive->samples[ring->machines.now_ms / RING_SAMPLE_MS];

    sample->request_count = ring->history.count;
    for (int r = 0; r < RING_REGISTERS; r++)
        sample->versions[r] = ring->history.registers[r].version;
}

static int step(struct ring_archive *archive, struct replica *leader)
{
    int rc = pl_shard_step_archive(leader->shard, &archive->call, NULL);

    leader->is_woken = true;
    if (rc != PL_ARCHIVE_NEEDS_PAGE)
        return rc;
    rc = pl_archive_call_read_page(&archive->call, leader->copied);
    return rc != 0 ? rc : PL_ARCHIVE_WAITS;
}

void ring_archive_pass_ms(struct ring *ring)
{
    struct ring_archive *archive = ring->archive;
    struct replica *leader = ring_find_leader(ring, archive->group);
    bool is_gone =
        archive->group != PL_META_GROUP && pl_ring_find_group(&ring->newest, archive->group) == NULL;
    int rc = PL_ARCHIVE_WAITS;

    if (ring->machines.now_ms % RING_SAMPLE_MS == 0)
        take_sample(ring);
    if (ring->machines.now_ms < archive->due_ms)
        return;
    archive->call.chunk_bytes = archive->chunk_bytes;
    if (is_gone)
        take_gone(ring);
    else if (leader == NULL || (rc = step(archive, leader)) == PL_ARCHIVE_WAITS)
        return;
    else if (rc == 0)
        take_reply(ring, &archive->call.reply);
    else if (rc != PL_ENOTLEADER && rc != PL_EFULL && rc != PL_EREADONLY && !leader->machine->disk.full)
        RING_FAIL(ring, "the archiver gets %s from g%u", pl_error_sentence(rc), archive->group);
    pl_archive_reply_deinit(&archive->call.reply);
    archive->call = (struct pl_archive_call){ .request = archive->call.request };
}

bool ring_archive_has_reached(const struct ring *ring, uint64_t now_ms)
{
    const struct ring_archive *archive = ring->archive;

    return archive->window->through_ms >= archive->window->from_ms &&
           archive->window->through_ms >= ring->machines.wall_ms + (int64_t)now_ms;
}

void ring_archive_end(struct ring *ring)
{
    for (struct ring_window *window; (window = ring->archive->window) != NULL; free(window)) {
        ring->archive->window = window->older;
        ring_restore_check(ring, window);
        pl_buf_deinit(&window->pages);
        pl_buf_deinit(&window->log);
    }
    pl_archive_reply_deinit(&ring->archive->call.reply);
    free(ring->archive);
    ring->archive = NULL;
}
