/* SPDX-License-Identifier: MIT */
#include "node/stream/dead_letters.h"

#include "base/crash.h"
#include "model/json/json.h"
#include "node/stream/overtaken.h"

enum { PURGE_LETTERS_MAX = 500, PURGE_BYTES_MAX = 256 << 10 };

/* A walk over all dead letters, or over a single one. */
struct work {
    struct pl_trigger_context *context;
    struct pl_letter_host *host;
    const struct pl_trigger_source *source; /* the host's */
    struct pl_operation *op;
    bool alone;
    struct pl_span span;
    uint64_t epochs;    /* of the span at the beginning */
    uint16_t partition; /* the next dead letter is at this place or after it */
    uint64_t sequence;
    struct pl_dead_letter letter;
    struct pl_buf bytes; /* a copy of the dead letter, because no snapshot is held while the function runs */
    struct pl_letter_search search;
    uint64_t done, failed, skipped, overtaken;
    struct pl_dead_letter last; /* the place of the last of those */
    struct pl_reason why;       /* the first failure's */
};

static int begin(struct work *work)
{
    struct pl_bytes name = work->op->asked.dead_letter;
    int rc;

    if (work->op->name == PL_OP_REPLAY_DEAD_LETTERS && work->source->trigger.is_omitted)
        return pl_operation_refuse(work->op, PL_EINVALID,
                                   "the table's module omits this trigger: put it back and reload first");
    work->span = pl_run_span(&work->op->asked.run, work->context->partition_count);
    work->alone = name.len > 0;
    if (work->alone && !pl_dead_letter_parse_name(name, &work->partition, &work->sequence))
        return pl_operation_refuse(work->op, PL_EINVALID,
                                   "expected a dead letter's id, as in 12-4711, or ALL");
    rc = pl_dead_letters_start(work->op, &work->partition, &work->sequence);
    return rc != 0 ? rc : pl_trigger_read_epochs(work->context, work->span, &work->epochs);
}

static int copy(struct work *work)
{
    struct pl_dead_letter *letter = &work->letter;

    pl_buf_clear(&work->bytes);
    pl_buf_append_bytes(&work->bytes, letter->record);
    pl_buf_append_bytes(&work->bytes, letter->error);
    if (pl_buf_status(&work->bytes) != 0)
        return PL_ENOMEM;
    letter->record.data = work->bytes.data;
    letter->error.data = work->bytes.data + letter->record.len;
    return 0;
}

/* PL_ENOTFOUND: there are no more. */
static int find(struct work *work)
{
    struct pl_trigger_context *context = work->context;
    uint64_t asked = work->sequence;
    int rc = pl_snapshot_renew(context->snapshot), owner_rc;

    if (rc == 0)
        rc = pl_dead_letter_find(context->snapshot, work->span.last + 1U, work->source->trigger.id,
                                 work->partition, work->sequence, &work->letter);
    if (rc == 0 && work->alone &&
        (work->letter.partition != work->partition || work->letter.sequence != asked))
        rc = PL_ENOTFOUND;
    if (rc == 0)
        rc = copy(work);
    pl_snapshot_reset(context->snapshot);
    owner_rc = pl_trigger_check_epochs(context, work->span, work->epochs);
    if (owner_rc != 0)
        return owner_rc;
    if (rc == 0) {
        work->partition = work->letter.partition;
        work->sequence = work->letter.sequence + 1;
    }
    return rc;
}

/* ---- replaying -------------------------------------------------------------------------------------- */

/* An unordered trigger has declared that the order of its records does not matter. */
static bool keeps_order(const struct work *work)
{
    return !work->op->asked.is_forced && !work->source->trigger.is_unordered;
}

/* 1: the letter is overtaken, and counted. */
static int pass_if_overtaken(struct work *work)
{
    bool is_overtaken = false;
    int rc = keeps_order(work) ? pl_letter_is_overtaken(&work->search, work->context, work->source,
                                                        &work->letter, &is_overtaken)
                               : 0;

    if (rc == 0 && is_overtaken)
        rc = pl_trigger_check_epochs(work->context, work->span, work->epochs);
    if (rc != 0 || !is_overtaken)
        return rc;
    work->last = work->letter;
    work->overtaken++;
    return 1;
}

/* Count failures of the record or the function. Any other failure ends the walk. */
static int replay_one(struct work *work)
{
    struct pl_reason why = { .text = "" };
    struct pl_crash_context running = { "trigger", work->source->table->name, work->source->trigger.name };
    const struct pl_crash_context *outer = pl_crash_set_context(&running);
    int rc = pl_trigger_replay(work->context, work->source, &work->letter, keeps_order(work), &why);

    pl_crash_set_context(outer);
    if (rc == PL_EINUSE && pass_if_overtaken(work) == 1)
        return 0;
    if (rc != 0 && !pl_trigger_is_failure(rc))
        return pl_operation_refuse(work->op, rc, "%s", pl_reason_text(&why, rc));
    work->last = work->letter;
    if (rc == 0)
        work->done++;
    else if (work->failed++ == 0)
        pl_reason_set(&work->why, rc, "%s", pl_reason_text(&why, rc));
    return 0;
}

static int end_early(struct work *work, const char *cause)
{
    return pl_operation_refuse(work->op, PL_ECLOSED, "%s: %llu were replayed, the others are kept", cause,
                               (unsigned long long)work->done);
}

/* A replay can take hours, so it follows reloads, and ends when nobody wants it any more. */
static int prepare_next(struct work *work)
{
    const atomic_bool *is_abandoned = work->op->is_abandoned;
    struct pl_trigger before = work->source->trigger;
    const struct pl_trigger *now;
    int rc;

    if (work->context->is_ending(work->context->state))
        return end_early(work, "the server ends");
    if (is_abandoned != NULL && atomic_load(is_abandoned))
        return end_early(work, "the client has left");
    rc = work->host->renew(work->host);
    if (rc == PL_ENOTFOUND || rc == PL_ENOTABLE)
        return end_early(work, "the trigger was removed");
    if (rc != 0)
        return rc;
    work->source = work->host->source;
    now = &work->source->trigger;
    if (now->id != before.id || now->deliver != before.deliver || now->is_omitted)
        return end_early(work, "the trigger was replaced or removed");
    return now->paused && !before.paused ? end_early(work, "the trigger was paused") : 0;
}

static int replay(struct work *work)
{
    int rc;

    while ((rc = find(work)) == 0) {
        if (!work->alone && pl_trigger_is_partly_applied(&work->letter)) {
            work->last = work->letter;
            work->skipped++;
            continue;
        }
        rc = pass_if_overtaken(work);
        if (rc == 0)
            rc = replay_one(work);
        if (rc < 0 || work->alone)
            return rc < 0 ? rc : 0;
        rc = prepare_next(work);
        if (rc != 0)
            return rc;
    }
    return rc;
}

/* ---- purging ---------------------------------------------------------------------------------------- */

static int commit(struct work *work, const struct pl_dead_letter *last, uint64_t count)
{
    int rc = count == 0 ? 0 : pl_trigger_change(work->context, work->source, last->partition, NULL);

    if (rc == 0 && count > 0) {
        work->done += count;
        work->last = *last;
    }
    pl_buf_clear(&work->context->effects);
    return rc;
}

static int purge(struct work *work)
{
    struct pl_buf *effects = &work->context->effects;
    struct pl_dead_letter last = { 0 };
    uint64_t count = 0;
    int rc = 0, found;

    pl_buf_clear(effects);
    while ((found = find(work)) == 0 && rc == 0) {
        if (work->letter.partition != last.partition || count == PURGE_LETTERS_MAX ||
            effects->len > PURGE_BYTES_MAX) {
            rc = commit(work, &last, count);
            count = 0;
        }
        if (rc == 0)
            rc = pl_trigger_delete_dead_letter(work->context, work->source, &work->letter);
        last = work->letter;
        count++;
        if (work->alone)
            break;
    }
    if (rc == 0)
        rc = commit(work, &last, count);
    return rc != 0 ? rc : found;
}

/* ---- the reply -------------------------------------------------------------------------------------- */

#define SKIPPED_WARNING                                                                                      \
    "partly applied dead letters were skipped, because a replay would repeat their additions: replay or "    \
    "purge each by its id"
#define OVERTAKEN_WARNING                                                                                    \
    "overtaken dead letters were kept, because the trigger has handled a later record of their item: purge " \
    "them, or replay them with FORCE if the order does not matter"

static int answer(struct work *work)
{
    struct pl_operation *op = work->op;
    struct pl_buf *out = &op->reply_bytes;

    op->reply.count = work->done;
    pl_buf_clear(out);
    pl_buf_append_format(out,
                         op->name == PL_OP_PURGE_DEAD_LETTERS ? "{\"purged\":%llu" : "{\"replayed\":%llu",
                         (unsigned long long)work->done);
    if (op->name == PL_OP_REPLAY_DEAD_LETTERS)
        pl_buf_append_format(out, ",\"failed\":%llu", (unsigned long long)work->failed);
    if (work->failed > 0) {
        pl_buf_append_bytes(out, pl_str(",\"error\":"));
        pl_json_write_string(out, pl_str(work->why.text));
    }
    if (work->skipped > 0)
        pl_buf_append_format(out, ",\"skipped\":%llu", (unsigned long long)work->skipped);
    if (work->overtaken > 0)
        pl_buf_append_format(out, ",\"overtaken\":%llu", (unsigned long long)work->overtaken);
    if (work->skipped + work->overtaken > 0)
        pl_buf_append_format(out, ",\"warning\":\"%s\"",
                             work->skipped > 0 ? SKIPPED_WARNING : OVERTAKEN_WARNING);
    pl_buf_append_byte(out, '}');
    op->reply.text = pl_buf_view(out);
    return pl_buf_status(out);
}

/* The reply's text needs the operation's buffer afterwards. */
static int name_last(struct work *work)
{
    struct pl_operation *op = work->op;
    char name[PL_DEAD_LETTER_NAME_BYTES];
    int rc;

    pl_dead_letter_name(&work->last, name);
    rc = pl_dead_letters_set_last_key(op, pl_str(name));
    if (rc != 0)
        return rc;
    op->reply.last_key.bytes = pl_arena_copy(&op->arena, op->reply.last_key.bytes);
    return op->reply.last_key.bytes.data == NULL ? PL_ENOMEM : 0;
}

/* Another node leads, or has led meanwhile. The request may be sent on as it is only if nothing of it was done. */
static int interrupt(struct work *work, int rc)
{
    if (work->done + work->failed == 0)
        return rc == PL_EMOVED ? PL_EMOVED : PL_ENOTLEADER;
    if (work->op->asked.run.epochs.len > 0)
        return name_last(work);
    return pl_operation_refuse(
        work->op, PL_ECLOSED, "the leader has changed: %llu were %s, ask again for the others",
        (unsigned long long)work->done, work->op->name == PL_OP_PURGE_DEAD_LETTERS ? "purged" : "replayed");
}

void pl_dead_letters_run(struct pl_trigger_context *context, struct pl_letter_host *host,
                         struct pl_operation *op)
{
    struct work work = { .context = context, .host = host, .source = host->source, .op = op };
    int rc = begin(&work);

    if (rc == 0)
        rc = op->name == PL_OP_PURGE_DEAD_LETTERS ? purge(&work) : replay(&work);
    if (rc == PL_ENOTFOUND && work.alone && work.done + work.failed == 0)
        pl_operation_refuse(op, rc, "there is no dead letter %.*s", (int)op->asked.dead_letter.len,
                            op->asked.dead_letter.data);
    else if (rc == PL_ENOTFOUND)
        rc = 0;
    else if (rc == PL_ENOTLEADER || rc == PL_EINUSE || rc == PL_EMOVED)
        rc = interrupt(&work, rc);
    op->reply.rc = rc == 0 ? answer(&work) : rc;
    pl_letter_search_deinit(&work.search);
    pl_buf_deinit(&work.bytes);
}
