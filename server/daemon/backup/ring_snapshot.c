/* SPDX-License-Identifier: MIT */
#include "daemon/backup/ring_snapshot.h"

#include "daemon/backup/remote_part.h"
#include "node/backup/snapshot_sum.h"

#include <stdlib.h>

enum {
    PATIENCE_MS = 30000,
    CROWDED_MS = 2000, /* the parts of failed attempts keep their places for a moment */
    LAST_ATTEMPT_MS = 5000,
    PAUSE_MS = 5,
    PAUSE_MS_MAX = 500,
    PAUSE_PER_BLOCK = 4, /* so failed attempts hold up writes for a fifth of the time at most */
    LOOK_MS = 250,
    KEEP_MS = 5000,
    VERSION_BYTES = 8,
    POSITION_BYTES = 2,
    GOES_ON = 1, /* a result besides 0 and the errors: answers are awaited */
};

struct part {
    struct part *next;
    struct pl_ring_snapshot *snapshot;
    uint16_t group;
    struct pl_remote_part *remote; /* NULL: it could not be opened */
    enum pl_part_step step;
    bool is_busy;
    uint64_t asked_ms;
    int rc;                               /* of the step */
    const struct pl_node_backup_row *row; /* its answer; NULL: there is none, or it was used */
    uint16_t position;                    /* see pl_backup_read_part() */
};

struct pl_ring_snapshot {
    struct pl_loop *loop;
    const struct pl_link *client;
    struct pl_buf table;
    pl_node_backup_fn done;
    pl_node_report_fn checked; /* in place of `done` */
    void *state;

    uv_timer_t timer;   /* all decisions are made in its callback, so that no other has to be reentrant */
    struct part *parts; /* the meta group's is the first; none: between two attempts */
    enum pl_part_step round;
    uint64_t begun_ms, blocked_ms, resume_ms, pause_ms;
    bool has_lag;  /* a queue of index entries has not caught up */
    bool is_slow;  /* an attempt has taken longer than a short block lasts */
    bool is_asked; /* for a row */
    uint64_t chain;
    struct pl_node_backup_row row;
};

static void advance(uv_timer_t *timer);

static uint64_t now_ms(const struct pl_ring_snapshot *s)
{
    return uv_now(&s->loop->uv);
}

static void advance_in(struct pl_ring_snapshot *s, uint64_t ms)
{
    uv_timer_start(&s->timer, advance, ms, LOOK_MS);
}

static uint32_t partition_count(const struct pl_ring_snapshot *s)
{
    return pl_node_partition_count(s->loop->options.node);
}

static struct pl_route route_of(const struct pl_ring_snapshot *s, uint32_t partition)
{
    return pl_routing_table_route(pl_node_routing(s->loop->options.node), (uint16_t)partition, 0);
}

/* ---- parts -------------------------------------------------------------------------------------------- */

static void answered(void *state, const struct pl_node_backup_row *row)
{
    struct part *part = state;

    part->is_busy = false;
    part->rc = row->rc;
    part->row = row;
    advance_in(part->snapshot, 0);
}

static void ask(struct part *part, enum pl_part_step step)
{
    part->step = step;
    part->asked_ms = now_ms(part->snapshot);
    part->row = NULL;
    part->is_busy = part->rc == 0;
    if (part->is_busy)
        pl_remote_part_run(part->remote, step,
                           step == PL_PART_BLOCK ? part->snapshot->is_slow : part->snapshot->has_lag);
}

static int begin_round(struct pl_ring_snapshot *s, enum pl_part_step step)
{
    s->round = step;
    for (struct part *part = s->parts; part != NULL; part = part->next)
        ask(part, step);
    advance_in(s, 0);
    return GOES_ON;
}

/* Where the group's part is, or would be added. */
static struct part **find_part(struct pl_ring_snapshot *s, uint16_t group)
{
    struct part **at = &s->parts;

    while (*at != NULL && (*at)->group != group)
        at = &(*at)->next;
    return at;
}

static int open_part(struct pl_ring_snapshot *s, struct part *part)
{
    struct pl_part_options options = { part->group, s->checked != NULL, pl_buf_view(&s->table) };
    const struct pl_role *role = pl_node_role_in(s->loop->options.node, part->group);
    uint16_t leader;

    if (role == NULL)
        return PL_ENOMEM;
    leader = pl_role_leader(role).node;
    return leader == 0 ? PL_ENOTLEADER
                       : pl_remote_part_open(s->loop, leader, &options, answered, part, &part->remote);
}

/* A part that cannot be opened keeps its failure, which matters only if its group owns a partition. */
static int add_part(struct pl_ring_snapshot *s, uint16_t group)
{
    struct part **at = find_part(s, group);

    if (*at != NULL)
        return 0;
    *at = malloc(sizeof **at);
    if (*at == NULL)
        return PL_ENOMEM;
    **at = (struct part){ .snapshot = s, .group = group };
    (*at)->rc = open_part(s, *at);
    return 0;
}

static void remove_part(struct part **at)
{
    struct part *part = *at;

    *at = part->next;
    pl_remote_part_close(part->remote);
    free(part);
}

static void remove_parts(struct pl_ring_snapshot *s)
{
    while (s->parts != NULL)
        remove_part(&s->parts);
}

static int blame(struct pl_ring_snapshot *s, const struct part *part)
{
    struct pl_reason *why = &s->row.why;
    struct pl_buf missing = { 0 };

    if (part->is_busy)
        return pl_reason_set(why, PL_ECLOSED, "g%u does not answer", part->group);
    if (part->rc == PL_ENOTABLE)
        return pl_reason_set(why, part->rc, "%s", pl_error_sentence(part->rc));
    if (part->rc != PL_ENOTLEADER)
        return pl_reason_set(why, part->rc, "g%u: %s", part->group,
                             pl_reason_text(part->row == NULL ? NULL : &part->row->why, part->rc));
    if (s->round >= PL_PART_SUMMARY)
        return pl_reason_set(why, PL_ECLOSED, "the node with the snapshot of g%u was lost: start again",
                             part->group);
    pl_node_tell_missing(s->loop->options.node, &missing);
    pl_reason_set(why, 0, "g%u has no leader%s%.*s", part->group, missing.len > 0 ? ": " : "",
                  (int)missing.len, missing.len > 0 ? missing.data : "");
    pl_buf_deinit(&missing);
    return PL_ECLOSED;
}

static const struct part *find_busy(const struct pl_ring_snapshot *s)
{
    const struct part *part = s->parts;

    while (part != NULL && !part->is_busy)
        part = part->next;
    return part;
}

/* 0 if all parts have answered well. */
static int check_answers(struct pl_ring_snapshot *s)
{
    for (const struct part *part = s->parts; part != NULL; part = part->next)
        if (part->rc != 0)
            return blame(s, part);
    return find_busy(s) != NULL ? GOES_ON : 0;
}

/* ---- the barrier -------------------------------------------------------------------------------------- */

/* Empty unless it has answered with one (engine/shard/backup/barrier.h). */
static struct pl_bytes claim_of(const struct part *part)
{
    if (part->row == NULL || part->rc != 0 ||
        part->row->json.len != VERSION_BYTES + partition_count(part->snapshot))
        return pl_str("");
    return pl_buf_view(&part->row->json);
}

static bool owns_any(const struct part *part)
{
    struct pl_bytes claim = claim_of(part);

    return claim.len > 0 && memchr(claim.data + VERSION_BYTES, 1, claim.len - VERSION_BYTES) != NULL;
}

static int blame_owner(struct pl_ring_snapshot *s, uint32_t partition)
{
    struct pl_route route = route_of(s, partition);
    const struct part *source = *find_part(s, route.group);
    const struct part *target = route.is_moving ? *find_part(s, route.other) : NULL;

    if (source != NULL && (source->is_busy || source->rc != 0))
        return blame(s, source);
    if (target != NULL && (target->is_busy || target->rc != 0))
        return blame(s, target);
    if (route.is_moving)
        return pl_reason_set(&s->row.why, PL_ECLOSED, "partition %u is between g%u and g%u", partition,
                             route.group, route.other);
    return pl_reason_set(&s->row.why, PL_ECLOSED, "partition %u is moving to or from g%u", partition,
                         route.group);
}

/* The meta group owns partition 0, so its claim is there once all partitions have an owner. */
static int check_claims(struct pl_ring_snapshot *s)
{
    for (uint32_t p = 0; p < partition_count(s); p++) {
        uint32_t owners = 0;

        for (const struct part *part = s->parts; part != NULL; part = part->next)
            owners += claim_of(part).len > 0 && claim_of(part).data[VERSION_BYTES + p] == 1;
        if (owners != 1)
            return blame_owner(s, p);
    }
    for (const struct part *part = s->parts; part != NULL; part = part->next)
        if (owns_any(part) &&
            (!owns_any(s->parts) || memcmp(claim_of(part).data, claim_of(s->parts).data, VERSION_BYTES) != 0))
            return pl_reason_set(&s->row.why, PL_ECLOSED, "g%u does not have the same tables as g0",
                                 part->group);
    return 0;
}

/* Only the groups know when a move takes effect, so its target is asked too. */
static int begin_probe(struct pl_ring_snapshot *s)
{
    int rc = add_part(s, PL_META_GROUP);

    for (uint32_t p = 0; p < partition_count(s) && rc == 0; p++) {
        struct pl_route route = route_of(s, p);

        rc = add_part(s, route.group);
        if (rc == 0 && route.is_moving)
            rc = add_part(s, route.other);
    }
    return rc != 0 ? pl_reason_set(&s->row.why, rc, "%s", pl_error_sentence(rc))
                   : begin_round(s, PL_PART_PROBE);
}

/* Groups that own nothing are not waited for, and not blocked. */
static int end_probe(struct pl_ring_snapshot *s)
{
    int rc = check_claims(s);

    if (rc != 0)
        return find_busy(s) != NULL ? GOES_ON : rc;
    for (struct part **at = &s->parts; *at != NULL;)
        if (owns_any(*at))
            at = &(*at)->next;
        else
            remove_part(at);
    s->blocked_ms = now_ms(s);
    return begin_round(s, PL_PART_BLOCK);
}

static bool has_lag(const struct pl_ring_snapshot *s)
{
    for (const struct part *part = s->parts; part != NULL; part = part->next)
        if (part->row->json.len != 1 || part->row->json.data[0] != 0)
            return true;
    return false;
}

static int go_on_in_attempt(struct pl_ring_snapshot *s)
{
    int rc;

    if (s->parts == NULL)
        return now_ms(s) < s->resume_ms ? GOES_ON : begin_probe(s);
    if (s->round == PL_PART_PROBE)
        return end_probe(s);
    rc = check_answers(s);
    if (rc == GOES_ON)
        (void)blame(s, find_busy(s)); /* in case the time is up */
    if (rc == 0 && s->round == PL_PART_CATCH_UP)
        s->has_lag = has_lag(s);
    if (rc == 0 && s->round == PL_PART_SNAPSHOT)
        rc = check_claims(s);
    return rc != 0 ? rc : begin_round(s, s->round + 1);
}

static int give_up(struct pl_ring_snapshot *s)
{
    struct pl_reason obstacle = s->row.why;

    return pl_reason_set(&s->row.why, PL_ECLOSED, PL_NO_SNAPSHOT " in %d s: %s. See perilune ring",
                         PATIENCE_MS / 1000, obstacle.text);
}

/* Closing the parts unblocks their groups. */
static void pause_attempts(struct pl_ring_snapshot *s)
{
    uint64_t block_ms = s->round == PL_PART_PROBE ? 0 : now_ms(s) - s->blocked_ms;
    uint64_t ms = s->pause_ms + PAUSE_PER_BLOCK * block_ms;

    s->is_slow = s->is_slow || block_ms >= PL_PART_BLOCK_MS;
    remove_parts(s);
    s->round = PL_PART_PROBE;
    s->pause_ms = 2 * s->pause_ms < PAUSE_MS_MAX ? 2 * s->pause_ms : PAUSE_MS_MAX;
    s->resume_ms = now_ms(s) + ms;
    advance_in(s, ms);
}

static int go_on_in_barrier(struct pl_ring_snapshot *s)
{
    int rc = go_on_in_attempt(s);

    if (s->round == PL_PART_SUMMARY)
        return rc;
    if (rc == PL_ECORRUPT)
        return rc;
    if (rc == PL_EOVERLOAD && s->round == PL_PART_PROBE && now_ms(s) - s->begun_ms >= CROWDED_MS)
        return pl_reason_set(&s->row.why, rc, PL_TOO_MANY_BACKUPS);
    if (now_ms(s) - s->begun_ms >= PATIENCE_MS + (rc < 0 ? 0 : LAST_ATTEMPT_MS))
        return give_up(s);
    if (rc < 0)
        pause_attempts(s);
    return GOES_ON;
}

/* ---- reading ------------------------------------------------------------------------------------------ */

static int refuse_answer(struct pl_ring_snapshot *s, const struct part *part)
{
    return pl_reason_set(&s->row.why, PL_EIO,
                         "the answer of g%u cannot be read: check that all nodes run the same build",
                         part->group);
}

static int sum_summaries(struct pl_ring_snapshot *s)
{
    struct pl_buf *sum = &s->row.json;

    for (struct part *part = s->parts; part != NULL; part = part->next) {
        struct pl_bytes json = pl_buf_view(&part->row->json);
        int rc = s->checked != NULL ? pl_snapshot_sum_report(sum, part->group, json)
                                    : pl_snapshot_sum_manifest(sum, json);

        if (rc == PL_EIO || json.len == 0 || memchr(json.data, '\n', json.len) != NULL)
            return refuse_answer(s, part);
        if (rc != 0)
            return rc;
        part->row = NULL;
    }
    s->chain = pl_snapshot_sum_chain(pl_buf_view(sum));
    s->round = PL_PART_READ;
    return s->checked != NULL ? pl_snapshot_sum_compare_indexes(sum) : 0;
}

/* GOES_ON if there were no records. */
static int take_records(struct pl_ring_snapshot *s, struct part **at)
{
    struct part *part = *at;
    const struct pl_node_backup_row *row = part->row;
    int rc = GOES_ON;

    if (row->json.len < POSITION_BYTES)
        return refuse_answer(s, part);
    part->row = NULL;
    part->position = pl_get_le16(row->json.data);
    if (row->json.len > POSITION_BYTES)
        rc = pl_snapshot_sum_block(pl_bytes(row->json.data + POSITION_BYTES, row->json.len - POSITION_BYTES),
                                   &s->chain, &s->row.json);
    if (row->last)
        remove_part(at);
    return rc;
}

/* Of two parts at the same partition, one is the meta group's with only jobs' records, which come after the items. */
static void ask_next_part(struct pl_ring_snapshot *s)
{
    struct part *next = s->parts;

    for (struct part *part = s->parts; part != NULL; part = part->next)
        if (part->position <= next->position)
            next = part;
    for (struct part *part = s->parts; part != NULL; part = part->next)
        if (part == next || now_ms(s) - part->asked_ms >= KEEP_MS)
            ask(part, part == next ? PL_PART_READ : PL_PART_KEEP);
}

/* A slow client may ask for no row for longer than a node keeps an idle part. */
static void keep_parts(struct pl_ring_snapshot *s)
{
    for (struct part *part = s->parts; part != NULL; part = part->next)
        if (!part->is_busy && part->rc == 0 && now_ms(s) - part->asked_ms >= KEEP_MS) {
            ask(part, PL_PART_KEEP);
            s->loop->touched = true;
        }
}

static int go_on_reading(struct pl_ring_snapshot *s)
{
    int rc = check_answers(s);

    if (rc != 0 || s->round == PL_PART_SUMMARY)
        return rc != 0 ? rc : sum_summaries(s);
    for (struct part **at = &s->parts; *at != NULL; at = &(*at)->next)
        if ((*at)->step == PL_PART_READ && (*at)->row != NULL) {
            rc = take_records(s, at);
            if (rc != GOES_ON)
                return rc;
            break;
        }
    s->row.last = s->parts == NULL;
    if (s->row.last)
        return pl_snapshot_sum_block(pl_str(""), &s->chain, &s->row.json);
    ask_next_part(s);
    return GOES_ON;
}

/* ---- the interface ------------------------------------------------------------------------------------ */

static void deliver(struct pl_ring_snapshot *s, int rc)
{
    s->row.rc = rc;
    s->is_asked = false;
    if (s->checked == NULL) {
        s->done(s->state, &s->row);
        return;
    }
    s->checked(s->state, rc, rc == 0 ? pl_buf_view(&s->row.json) : pl_str(pl_reason_text(&s->row.why, rc)));
    pl_ring_snapshot_close(s);
}

static void advance(uv_timer_t *timer)
{
    struct pl_ring_snapshot *s = pl_container_of(timer, struct pl_ring_snapshot, timer);
    int rc;

    if (!s->is_asked) {
        if (s->round == PL_PART_READ && !s->loop->stopping)
            keep_parts(s);
        return;
    }
    s->loop->touched = true;
    if (s->round >= PL_PART_SUMMARY)
        s->row.why.text[0] = '\0';
    if (s->client->closing || s->loop->stopping)
        rc = pl_reason_set(&s->row.why, PL_ECLOSED, "%s", pl_error_sentence(PL_ECLOSED));
    else
        rc = s->round < PL_PART_SUMMARY ? go_on_in_barrier(s) : go_on_reading(s);
    if (rc != GOES_ON)
        deliver(s, rc);
}

bool pl_ring_snapshot_is_needed(const struct pl_loop *loop)
{
    return loop->role != NULL && atomic_load(&pl_node_routing(loop->options.node)->is_spread);
}

int pl_ring_snapshot_open(struct pl_loop *loop, const struct pl_link *client, struct pl_bytes table,
                          pl_node_backup_fn done, void *state, struct pl_ring_snapshot **out)
{
    struct pl_ring_snapshot *s = malloc(sizeof *s);

    if (s == NULL)
        return PL_ENOMEM;
    *s = (struct pl_ring_snapshot){ .loop = loop,
                                    .client = client,
                                    .done = done,
                                    .state = state,
                                    .begun_ms = uv_now(&loop->uv),
                                    .pause_ms = PAUSE_MS };
    uv_timer_init(&loop->uv, &s->timer);
    loop->scatters++; /* which keeps the loop and its ports open */
    pl_buf_append_bytes(&s->table, table);
    if (pl_buf_status(&s->table) != 0) {
        pl_ring_snapshot_close(s);
        return PL_ENOMEM;
    }
    *out = s;
    return 0;
}

void pl_ring_snapshot_read(struct pl_ring_snapshot *s)
{
    s->is_asked = true;
    advance_in(s, 0);
}

static void closed(uv_handle_t *timer)
{
    struct pl_ring_snapshot *s = pl_container_of((uv_timer_t *)timer, struct pl_ring_snapshot, timer);

    pl_buf_deinit(&s->table);
    pl_buf_deinit(&s->row.json);
    free(s);
}

void pl_ring_snapshot_close(struct pl_ring_snapshot *s)
{
    if (s == NULL)
        return;
    remove_parts(s);
    s->loop->scatters--;
    s->loop->touched = true;
    uv_close((uv_handle_t *)&s->timer, closed);
}

int pl_ring_snapshot_check(struct pl_loop *loop, const struct pl_link *client, pl_node_report_fn done,
                           void *state)
{
    struct pl_ring_snapshot *s;
    int rc = pl_ring_snapshot_open(loop, client, pl_str(""), NULL, state, &s);

    if (rc != 0)
        return rc;
    s->checked = done;
    pl_ring_snapshot_read(s);
    return 0;
}
