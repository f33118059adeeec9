/* SPDX-License-Identifier: MIT */
#include "engine/outbox/sender.h"

#include "base/hash_table.h"
#include "base/timed_wait.h"
#include "engine/catalog/catalog.h"
#include "engine/outbox/receiver.h"
#include "engine/records/change.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    WINDOW_RECORDS = 256, /* sent, and not acknowledged */
    MESSAGE_BYTES = 1 << 20,
    STEP_MS = 5,
    REMOVE_MS = 50, /* a batch of its own would delay the next client's write, so removals are collected */
    REMOVE_RECORDS_MAX = 4096,
    KEEP_MS = 2000, /* under load, so that the next record replaces the last, or one change removes many */
    KEPT_BYTES_MAX = PL_OUTBOX_BYTES_MAX / 16, /* for one target */
    TIMEOUT_MS = 50,
    TIMEOUT_DOUBLINGS_MAX = 4,
    AGE_STEP_MS = 10, /* records that are queued within this time share a struct mark */
};

struct wait {
    struct wait *next;
    struct pl_outbox_waiter *waiter;
    uint64_t number, since_ns;
};

/* When the record with this number was queued. */
struct mark {
    uint64_t number, at_ns;
};

struct queue {
    struct pl_hash_entry link;
    struct queue *next_touched, *next_active;
    struct pl_outbox_pair pair;
    uint64_t removed, acknowledged, sent, drawn;
    uint64_t gate;
    uint64_t catalog_version, covered; /* the records up to `covered` were made with no newer catalog */
    uint64_t bytes;
    uint64_t advanced_ns; /* when a record was last acknowledged, or it got its first */
    uint64_t keep_ns;     /* until then, acknowledged records may stay */
    uint64_t timeout_ns;  /* of what was sent; 0: no answer is expected */
    uint16_t asked;       /* the group that it was sent to */
    uint8_t timeouts;     /* in a row */
    bool is_probing;      /* no records are sent until the target answers */
    bool is_lagging, is_touched, is_active;
    bool
        is_own; /* this replica leads, and its group owns the source. Otherwise the queue is kept only for its waits */
    struct wait *waits, **waits_end;
    uint32_t limited_waits; /* those with `limit_ms` */
    uint64_t oldest_ns;     /* when the oldest record that is not acknowledged was queued */
    uint64_t marked_ns;     /* the time of the newest mark, or `oldest_ns` */
    struct pl_buf
        marks; /* of later records, at most one for each. Without memory for them, the age is too high */
};

struct pl_outbox {
    struct pl_rpc_queue *rpcs;
    struct pl_hash_table queues;
    struct queue *touched;
    struct queue *active; /* each step visits these. The others only have acknowledged records to remove */
    struct pl_outbox_stats stats;
    bool has_news;
    bool has_grown; /* a record was queued since the last removals */
    uint64_t stepped_batch, step_ns, remove_ns;
    uint8_t silent_groups[(UINT16_MAX + 1) / 8]; /* a bit for each that has not answered an overdue queue */
    uint64_t queued_bytes[];                     /* by target */
};

struct pl_outbox *pl_outbox_new(struct pl_rpc_queue *rpcs, uint32_t partition_count)
{
    struct pl_outbox *outbox = calloc(1, sizeof *outbox + partition_count * sizeof outbox->queued_bytes[0]);

    if (outbox == NULL)
        return NULL;
    outbox->rpcs = rpcs;
    return outbox;
}

static struct queue *queue_at(struct pl_hash_entry *link)
{
    return pl_container_of(link, struct queue, link);
}

static void end_wait(struct pl_outbox *outbox, struct queue *queue, struct wait **at,
                     const struct pl_leader_turn *turn)
{
    struct wait *wait = *at;
    struct pl_outbox_waiter *waiter = wait->waiter;

    *at = wait->next;
    if (*at == NULL)
        queue->waits_end = at;
    queue->limited_waits -= waiter->limit_ms != 0;
    outbox->stats.waits--;
    free(wait);
    if (--waiter->pending == 0)
        waiter->done(waiter, turn);
}

void pl_outbox_free(struct pl_outbox *outbox)
{
    if (outbox == NULL)
        return;
    PL_HASH_TABLE_EACH (at, &outbox->queues) {
        struct queue *queue = queue_at(at);

        while (queue->waits != NULL)
            end_wait(outbox, queue, &queue->waits, NULL);
        pl_buf_deinit(&queue->marks);
        free(queue);
    }
    pl_hash_table_deinit(&outbox->queues);
    free(outbox);
}

struct pl_outbox_stats pl_outbox_stats(const struct pl_outbox *outbox)
{
    return outbox->stats;
}

/* ---- the queues in memory ----------------------------------------------------------------------------- */

/* No two pairs have the same hash. */
static uint64_t hash_of(struct pl_outbox_pair pair)
{
    return (uint64_t)pair.source << 16 | pair.target;
}

static struct queue *find(const struct pl_outbox *outbox, struct pl_outbox_pair pair)
{
    struct pl_hash_entry *link = pl_hash_table_find(&outbox->queues, hash_of(pair));

    return link != NULL ? queue_at(link) : NULL;
}

static uint64_t acknowledged(void *state, struct pl_outbox_pair pair)
{
    const struct queue *queue = find(state, pair);

    return queue != NULL ? queue->acknowledged : 0;
}

struct pl_outbox_routes pl_outbox_routes(struct pl_outbox *outbox, const uint32_t *epochs)
{
    return (struct pl_outbox_routes){
        .epochs = epochs, .queued_bytes = outbox->queued_bytes, .acknowledged = acknowledged, .state = outbox
    };
}

static void activate(struct pl_outbox *outbox, struct queue *queue)
{
    if (queue->is_active)
        return;
    queue->is_active = true;
    queue->next_active = outbox->active;
    outbox->active = queue;
}

/* NULL: no memory. */
static struct queue *find_or_add(struct pl_outbox *outbox, struct pl_outbox_pair pair)
{
    struct queue *queue = find(outbox, pair);

    if (queue != NULL || (queue = malloc(sizeof *queue)) == NULL)
        return queue;
    *queue = (struct queue){ .pair = pair, .waits_end = &queue->waits };
    pl_hash_table_add(&outbox->queues, &queue->link, hash_of(pair));
    outbox->stats.queues++;
    return queue;
}

static void set_bytes(struct pl_outbox *outbox, struct queue *queue, uint64_t bytes)
{
    outbox->queued_bytes[queue->pair.target] += bytes - queue->bytes;
    queue->bytes = bytes;
}

/* All that the queue holds counts as queued now. */
static void restart_clocks(struct queue *queue, uint64_t now_ns)
{
    queue->advanced_ns = queue->oldest_ns = queue->marked_ns = now_ns;
    pl_buf_clear(&queue->marks);
}

static void mark_next_record(struct queue *queue, uint64_t now_ns)
{
    struct mark mark = { queue->drawn + 1, now_ns };

    if (now_ns - queue->marked_ns < AGE_STEP_MS * PL_MS_NS)
        return;
    queue->marked_ns = now_ns;
    pl_buf_append(&queue->marks, &mark, sizeof mark);
}

static void drop_acknowledged_marks(struct queue *queue)
{
    struct mark mark;
    size_t at = 0;

    for (; at < queue->marks.len; at += sizeof mark) {
        memcpy(&mark, queue->marks.data + at, sizeof mark);
        if (mark.number > queue->acknowledged + 1)
            break;
        queue->oldest_ns = mark.at_ns;
    }
    if (at > 0)
        pl_buf_consume(&queue->marks, at);
}

static void adopt(struct pl_outbox *outbox, struct queue *queue, const struct pl_outbox_head *head,
                  uint64_t now_ns)
{
    queue->removed = queue->acknowledged = queue->sent = head->removed;
    queue->drawn = head->drawn;
    queue->gate = queue->covered = queue->timeout_ns = queue->keep_ns = 0;
    restart_clocks(queue, now_ns);
    queue->is_own = true;
    set_bytes(outbox, queue, head->bytes);
    activate(outbox, queue);
}

/* Nobody knows whether a backfill has queued what is there, so all of it is gated. */
static int load_queue(struct pl_outbox *outbox, struct pl_outbox_pair pair, struct pl_bytes value,
                      uint64_t now_ns)
{
    struct pl_outbox_head head;
    struct queue *queue;
    int rc = pl_outbox_read_head(value, &head);

    if (rc != 0 || (head.drawn == head.removed && find(outbox, pair) == NULL))
        return rc;
    queue = find_or_add(outbox, pair);
    if (queue == NULL)
        return PL_ENOMEM;
    adopt(outbox, queue, &head, now_ns);
    queue->gate = queue->drawn;
    outbox->has_news = outbox->stats.is_gated = outbox->stats.is_delivering = true;
    return 0;
}

int pl_outbox_load(struct pl_outbox *outbox, const struct pl_leader_turn *turn, uint16_t partition)
{
    struct pl_outbox_pair pair = { .source = partition };
    int rc = 0;

    PL_HASH_TABLE_EACH (at, &outbox->queues)
        if (queue_at(at)->pair.target == partition)
            activate(outbox, queue_at(at)); /* see deliver_here() */
    for (; rc == 0 && pair.target < turn->writer.partition_count; pair.target++) {
        uint8_t first[PL_OUTBOX_KEY_BYTES];
        struct pl_bytes key, value;

        rc = pl_snapshot_seek_in(turn->writer.view->snapshot, pl_outbox_key(first, pair, 0),
                                 PL_KEY_KIND_BYTES, &key, &value);
        if (rc == 0 && (!pl_outbox_read_head_key(key, &pair) || pair.source != partition))
            break;
        if (rc == 0)
            rc = pair.target < turn->writer.partition_count ? load_queue(outbox, pair, value, turn->now_ns)
                                                            : PL_ECORRUPT;
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static bool take_head(struct pl_bytes *change, struct pl_outbox_pair *pair, struct pl_outbox_head *head)
{
    struct pl_effect effect;

    while (pl_change_take(change, &effect) == 1)
        if (effect.kind == PL_EFFECT_PUT && pl_outbox_read_head_key(effect.key, pair) &&
            pl_outbox_read_head(effect.value, head) == 0)
            return true;
    return false;
}

/* The heads of a partition that is moving here are not this group's yet. */
int pl_outbox_reserve(struct pl_outbox *outbox, const uint32_t *epochs, struct pl_bytes change)
{
    struct pl_outbox_pair pair;
    struct pl_outbox_head head;

    while (take_head(&change, &pair, &head)) {
        struct queue *queue;

        if (epochs != NULL && epochs[pair.source] == 0)
            continue;
        queue = find_or_add(outbox, pair);
        if (queue == NULL)
            return PL_ENOMEM;
        if (!queue->is_own)
            adopt(outbox, queue, &(struct pl_outbox_head){ .drawn = head.removed, .removed = head.removed },
                  0);
    }
    return 0;
}

static void touch(struct pl_outbox *outbox, struct queue *queue)
{
    if (queue->is_touched)
        return;
    queue->is_touched = true;
    queue->next_touched = outbox->touched;
    outbox->touched = queue;
}

void pl_outbox_note(struct pl_outbox *outbox, struct pl_bytes change, uint64_t now_ns)
{
    struct pl_outbox_pair pair;
    struct pl_outbox_head head;

    while (take_head(&change, &pair, &head)) {
        struct queue *queue = find(outbox, pair);

        if (queue == NULL || !queue->is_own)
            continue;
        set_bytes(outbox, queue, head.bytes);
        activate(outbox, queue);
        if (queue->removed == queue->drawn || head.removed > queue->removed)
            queue->keep_ns = now_ns + KEEP_MS * PL_MS_NS;
        queue->removed = head.removed;
        if (head.drawn <= queue->drawn)
            continue;
        outbox->has_grown = true;
        if (queue->acknowledged == queue->drawn)
            restart_clocks(queue, now_ns);
        else
            mark_next_record(queue, now_ns);
        queue->drawn = head.drawn;
        outbox->stats.is_delivering = outbox->stats.is_delivering || !queue->is_lagging;
        touch(outbox, queue);
    }
}

void pl_outbox_give_up(struct pl_outbox *outbox, uint32_t source)
{
    PL_HASH_TABLE_EACH (at, &outbox->queues) {
        struct queue *queue = queue_at(at);

        if (source != PL_OUTBOX_ALL && queue->pair.source != source)
            continue;
        queue->is_own = false;
        activate(outbox, queue);
        set_bytes(outbox, queue, 0);
    }
    if (source == PL_OUTBOX_ALL)
        memset(outbox->silent_groups, 0, sizeof outbox->silent_groups);
    outbox->has_news = true;
}

/* ---- waiting ------------------------------------------------------------------------------------------ */

void pl_outbox_begin(struct pl_outbox *outbox)
{
    for (; outbox->touched != NULL; outbox->touched = outbox->touched->next_touched)
        outbox->touched->is_touched = false;
}

void pl_outbox_touch(struct pl_outbox *outbox, uint32_t source)
{
    PL_HASH_TABLE_EACH (at, &outbox->queues) {
        struct queue *queue = queue_at(at);

        if (queue->is_own && (source == PL_OUTBOX_ALL || queue->pair.source == source))
            touch(outbox, queue);
    }
}

bool pl_outbox_is_touched(const struct pl_outbox *outbox)
{
    return outbox->touched != NULL;
}

/* Without memory the reply goes out early, as it does for a lagging queue. */
bool pl_outbox_await(struct pl_outbox *outbox, struct pl_outbox_waiter *waiter, uint64_t now_ns)
{
    for (struct queue *queue = outbox->touched; queue != NULL; queue = queue->next_touched) {
        struct wait *wait =
            queue->is_lagging || queue->acknowledged >= queue->drawn ? NULL : malloc(sizeof *wait);

        if (wait == NULL)
            continue;
        *wait = (struct wait){ .waiter = waiter, .number = queue->drawn, .since_ns = now_ns };
        *queue->waits_end = wait;
        queue->waits_end = &wait->next;
        queue->limited_waits += waiter->limit_ms != 0;
        waiter->pending++;
        outbox->stats.waits++;
    }
    return waiter->pending > 0;
}

void pl_outbox_gate(struct pl_outbox *outbox)
{
    for (struct queue *queue = outbox->touched; queue != NULL; queue = queue->next_touched) {
        queue->gate = queue->drawn;
        outbox->stats.is_gated = true;
    }
}

static bool is_moot(const struct wait *wait, const struct pl_leader_turn *turn)
{
    return wait->waiter->op != NULL ? wait->waiter->op->reply.rc != 0 : turn->term == 0;
}

static void end_waits(struct pl_outbox *outbox, struct queue *queue, const struct pl_leader_turn *turn)
{
    if (queue->acknowledged >= queue->drawn)
        queue->is_lagging = false;
    else if (queue->is_own && pl_leader_turn_is_overdue(turn, queue->advanced_ns))
        queue->is_lagging = true;
    while (queue->waits != NULL) {
        const struct wait *wait = queue->waits;
        bool is_late = wait->number > queue->acknowledged;

        if (is_late && pl_leader_turn_is_overdue(turn, wait->since_ns))
            queue->is_lagging = true;
        else if (is_late && !queue->is_lagging && !is_moot(wait, turn))
            return;
        end_wait(outbox, queue, &queue->waits, turn);
    }
}

/* These may be behind a wait without a limit. */
static void end_limited_waits(struct pl_outbox *outbox, struct queue *queue,
                              const struct pl_leader_turn *turn)
{
    for (struct wait **at = &queue->waits; queue->limited_waits > 0 && *at != NULL;) {
        uint64_t limit_ms = (*at)->waiter->limit_ms;

        if (limit_ms != 0 && turn->now_ns >= (*at)->since_ns + limit_ms * PL_MS_NS)
            end_wait(outbox, queue, at, turn);
        else
            at = &(*at)->next;
    }
}

/* ---- sending ------------------------------------------------------------------------------------------ */

static void begin_delivery(struct pl_outbox *outbox, const struct queue *queue)
{
    struct pl_buf *message = &outbox->rpcs->message;

    pl_fields_put(message, queue->pair.source, 2);
    pl_fields_put(message, queue->pair.target, 2);
    pl_fields_put(message, queue->catalog_version, 8);
    pl_fields_put(message, queue->sent + 1, 8);
}

static void end_delivery(struct pl_outbox *outbox, struct queue *queue, const struct pl_leader_turn *turn)
{
    queue->asked = pl_rpc_queue_owner(outbox->rpcs, turn->writer.epochs, queue->pair.target);
    pl_rpc_queue_send(outbox->rpcs, queue->asked, PL_MESSAGE_DELIVER, 0);
    if (queue->timeout_ns == 0)
        queue->timeout_ns = turn->now_ns + (TIMEOUT_MS * PL_MS_NS << queue->timeouts);
}

static void probe(struct pl_outbox *outbox, struct queue *queue, const struct pl_leader_turn *turn)
{
    queue->is_probing = true;
    begin_delivery(outbox, queue);
    end_delivery(outbox, queue, turn);
}

/*
 * The target refuses records until it has their catalog. So they keep their version when they are sent again, and later ones wait
 * for them. Otherwise a target that follows a series of schema changes could be too late for every repetition.
 */
static void cover_records(struct queue *queue, uint64_t catalog_version)
{
    if (catalog_version != queue->catalog_version && queue->acknowledged < queue->covered)
        return;
    queue->catalog_version = catalog_version;
    queue->covered = queue->drawn;
}

/* The snapshot has only what is applied, and only that may be told to another group. */
static void send_records(struct pl_outbox *outbox, struct queue *queue, const struct pl_leader_turn *turn)
{
    struct pl_write_view applied = { .snapshot = turn->writer.view->snapshot };
    struct pl_buf *message = &outbox->rpcs->message;

    cover_records(queue, turn->writer.catalog->tables->catalog_version);
    while (queue->sent < queue->covered && queue->sent - queue->acknowledged < WINDOW_RECORDS &&
           message->len < MESSAGE_BYTES) {
        struct pl_bytes record;

        if (pl_outbox_get_record(&applied, queue->pair, queue->sent + 1, &record) != 0)
            break;
        if (message->len == 0)
            begin_delivery(outbox, queue);
        pl_fields_put_sized(message, record);
        queue->sent++;
    }
    if (message->len > 0 || message->failed)
        end_delivery(outbox, queue, turn);
}

/* There is a queue for each pair of partitions, and they must not each take 3 s to find out that a group is down. */
static void time_out(struct pl_outbox *outbox, struct queue *queue, const struct pl_leader_turn *turn)
{
    uint8_t *silent = &outbox->silent_groups[queue->asked / 8], bit = (uint8_t)(1U << queue->asked % 8);

    if (queue->is_own && queue->is_probing && pl_leader_turn_is_overdue(turn, queue->advanced_ns))
        *silent |= bit;
    queue->is_lagging = queue->is_lagging || (*silent & bit) != 0;
    pl_rpc_queue_doubt(outbox->rpcs, queue->pair.target, queue->asked);
    queue->timeout_ns = 0;
    queue->timeouts += queue->timeouts < TIMEOUT_DOUBLINGS_MAX;
    probe(outbox, queue, turn);
}

void pl_outbox_hear(struct pl_outbox *outbox, const struct pl_leader_turn *turn, uint16_t from,
                    struct pl_bytes body)
{
    struct pl_fields in = { .rest = body };
    struct pl_outbox_pair pair;
    struct queue *queue;
    uint64_t last;
    bool is_owner;

    pair.source = pl_fields_take_u16(&in);
    pair.target = pl_fields_take_u16(&in);
    is_owner = pl_fields_take_bool(&in);
    last = pl_fields_take_u64(&in);
    outbox->silent_groups[from / 8] &= (uint8_t)~(1U << from % 8);
    queue = in.failed ? NULL : find(outbox, pair);
    if (queue == NULL)
        return;
    if (!is_owner) {
        if (from == queue->asked && queue->timeout_ns != 0)
            queue->timeout_ns = turn->now_ns;
        queue->timeouts = 0;
        return;
    }
    last = last < queue->drawn ? last : queue->drawn;
    if (last > queue->acknowledged) {
        queue->acknowledged = last;
        drop_acknowledged_marks(queue);
        queue->advanced_ns = turn->now_ns;
        queue->timeouts = 0;
        queue->timeout_ns = last < queue->sent ? turn->now_ns + TIMEOUT_MS * PL_MS_NS : 0;
        outbox->has_news = true;
        if (queue->is_probing && last < queue->sent)
            return; /* the link is slow, and the rest may be on its way. Only an answer without progress shows a loss */
    }
    if (queue->is_probing || queue->sent < queue->acknowledged)
        queue->sent = queue->acknowledged;
    if (queue->is_probing && queue->is_own)
        queue->timeout_ns = 0;
    queue->is_probing = false;
    outbox->has_news = true;
}

/* ---- removing ----------------------------------------------------------------------------------------- */

/* Delete the records up to `last`, or the first of them. A failure leaves them for the next time. */
static void remove_records(struct queue *queue, struct pl_leader_turn *turn, uint64_t last)
{
    struct pl_buf *change = &turn->writer.evaluator->change;
    uint64_t end = MIN(last, queue->removed + REMOVE_RECORDS_MAX);

    pl_buf_clear(change);
    if (pl_outbox_remove(turn->writer.view, queue->pair, end, change) == 0 && change->len > 0)
        (void)turn->writer.append(&turn->writer, queue->pair.source, pl_buf_view(change), PL_JOURNAL_SHRINK);
}

/* The target ignores a record that comes again, so keeping one costs only its memory. */
static bool is_due_for_removal(const struct pl_outbox *outbox, const struct queue *queue, uint64_t now_ns)
{
    return queue->is_own && queue->removed < queue->acknowledged &&
           (!outbox->has_grown || now_ns >= queue->keep_ns ||
            outbox->queued_bytes[queue->pair.target] >= KEPT_BYTES_MAX);
}

static void remove_acknowledged(struct pl_outbox *outbox, struct pl_leader_turn *turn)
{
    PL_HASH_TABLE_EACH (at, &outbox->queues) {
        struct queue *queue = queue_at(at);

        if (is_due_for_removal(outbox, queue, turn->now_ns) && turn->may_write(turn))
            remove_records(queue, turn, queue->acknowledged);
    }
    outbox->has_grown = false;
    outbox->remove_ns = turn->now_ns + REMOVE_MS * PL_MS_NS;
}

/* The group has got the other partition too. Its writes go directly once the queue is empty, so that is emptied at once. */
static void deliver_here(struct queue *queue, struct pl_leader_turn *turn)
{
    uint64_t last;

    if (!turn->may_write(turn) || pl_inbox_get(turn->writer.view, queue->pair, &last) != 0)
        return;
    for (; last < queue->drawn && turn->may_write(turn); last++) {
        struct pl_bytes record;

        if (pl_outbox_get_record(turn->writer.view, queue->pair, last + 1, &record) != 0 ||
            pl_outbox_apply(turn, queue->pair, last + 1, record) != 0)
            break;
    }
    remove_records(queue, turn, last);
}

/* ---- a step ------------------------------------------------------------------------------------------- */

/* The next leader removes what it has delivered, and this replica applies that. */
static void follow_store(struct queue *queue, const struct pl_leader_turn *turn)
{
    struct pl_outbox_head head;

    if (pl_outbox_get_head(turn->writer.view, queue->pair, &head) == 0 && head.removed > queue->acknowledged)
        queue->acknowledged = head.removed;
}

/* When the records are not this leader's to send, a probe shows when they have arrived. */
static void advance(struct pl_outbox *outbox, struct queue *queue, struct pl_leader_turn *turn)
{
    bool is_here = queue->is_own && pl_writer_owns(&turn->writer, queue->pair.target);

    if (is_here && queue->removed < queue->drawn)
        deliver_here(queue, turn);
    if (queue->acknowledged >= queue->drawn)
        queue->timeout_ns = 0;
    else if (queue->timeout_ns != 0 && turn->now_ns >= queue->timeout_ns)
        time_out(outbox, queue, turn);
    else if (queue->is_own && !is_here && !queue->is_probing && queue->sent >= queue->removed)
        send_records(outbox, queue, turn);
    else if (queue->timeout_ns == 0 && (!queue->is_own || !is_here || queue->removed == queue->drawn))
        probe(outbox, queue, turn);
}

/* A record may have been queued after the turn has read the clock. */
static uint64_t ms_since(uint64_t then_ns, uint64_t now_ns)
{
    return now_ns > then_ns ? (now_ns - then_ns) / PL_MS_NS : 0;
}

static void count(struct pl_outbox_stats *stats, const struct queue *queue, uint64_t now_ns)
{
    uint64_t lag_ms = ms_since(queue->advanced_ns, now_ns);
    uint64_t age_ms = ms_since(queue->oldest_ns, now_ns);

    if (!queue->is_own || queue->acknowledged >= queue->drawn)
        return;
    stats->is_gated = stats->is_gated || queue->acknowledged < queue->gate;
    stats->is_lagging = stats->is_lagging || queue->is_lagging;
    stats->is_delivering = stats->is_delivering || !queue->is_lagging;
    stats->records += queue->drawn - queue->acknowledged;
    stats->bytes += queue->bytes;
    stats->lag_ms = lag_ms > stats->lag_ms ? lag_ms : stats->lag_ms;
    stats->age_ms = age_ms > stats->age_ms ? age_ms : stats->age_ms;
}

static bool is_over(const struct queue *queue)
{
    return queue->waits == NULL &&
           (!queue->is_own || (queue->removed == queue->drawn && queue->acknowledged == queue->drawn));
}

static bool needs_steps(const struct queue *queue, const struct pl_leader_turn *turn)
{
    return !is_over(queue) && (queue->waits != NULL || queue->acknowledged < queue->drawn ||
                               pl_writer_owns(&turn->writer, queue->pair.target));
}

static void forget(struct pl_outbox *outbox, struct queue *queue)
{
    pl_hash_table_remove(&outbox->queues, &queue->link);
    outbox->stats.queues--;
    pl_buf_deinit(&queue->marks);
    free(queue);
}

/* A step may append, and so activate queues. Those that are still to come in this step are active already. */
static void step_queues(struct pl_outbox *outbox, struct pl_leader_turn *turn)
{
    struct queue *queue = outbox->active, *next;

    for (outbox->active = NULL; queue != NULL; queue = next) {
        next = queue->next_active;
        if (turn->term == 0)
            follow_store(queue, turn);
        else if (!is_over(queue))
            advance(outbox, queue, turn);
        end_waits(outbox, queue, turn);
        end_limited_waits(outbox, queue, turn);
        count(&outbox->stats, queue, turn->now_ns);
        queue->is_active = false;
        if (needs_steps(queue, turn))
            activate(outbox, queue);
        else if (is_over(queue))
            forget(outbox, queue);
    }
}

void pl_outbox_step(struct pl_outbox *outbox, struct pl_leader_turn *turn)
{
    if (!outbox->has_news && turn->applied_batch == outbox->stepped_batch && turn->now_ns < outbox->step_ns)
        return;
    outbox->has_news = false;
    outbox->stepped_batch = turn->applied_batch;
    outbox->step_ns = turn->now_ns + STEP_MS * PL_MS_NS;
    if (turn->term != 0 && turn->now_ns >= outbox->remove_ns)
        remove_acknowledged(outbox, turn);
    outbox->stats = (struct pl_outbox_stats){ .queues = outbox->stats.queues, .waits = outbox->stats.waits };
    pl_outbox_begin(outbox);
    step_queues(outbox, turn);
}
