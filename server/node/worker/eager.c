/* SPDX-License-Identifier: MIT */
#include "node/worker/eager.h"

#include "engine/records/place.h"
#include "model/table_properties.h"

void pl_eager_begin(struct pl_eager *eager, const struct pl_direct_view *view, struct pl_write_buffer *buffer,
                    struct pl_arena *arena)
{
    eager->view = view;
    eager->buffer = buffer;
    eager->arena = arena;
    eager->is_stopped = eager->awaits_write = false;
    eager->count = 0;
}

static bool stop(struct pl_eager *eager)
{
    eager->is_stopped = true;
    return false;
}

/*
 * Catch up with what the runner has done to its `count` writes. Once it has combined two, they no longer match what is
 * staged.
 */
static bool follow(struct pl_eager *eager, struct pl_operation *writes, uint32_t count)
{
    if (eager->is_stopped || count != eager->buffer->added_count || count > PL_WRITE_BUFFER_UNCOMBINED_MAX ||
        count < eager->count + eager->awaits_write)
        return stop(eager);
    if (eager->awaits_write)
        writes[eager->count++].reply.capacity = eager->awaited_capacity;
    eager->awaits_write = false;
    return true;
}

/* ---- what can be staged ------------------------------------------------------------------------------- */

/*
 * For other tables, the commit does more than a dry run: it asks other groups, migrates, throttles or checks for
 * duplicates.
 */
bool pl_eager_supports(const struct pl_table *table, bool has_other_groups)
{
    uint32_t supported = PL_TABLE_HAS_TTL | PL_TABLE_HAS_STREAM | PL_TABLE_HAS_TRIGGERS |
                         PL_TABLE_HAS_CONDITIONS | PL_TABLE_HAS_DECLARED_TYPES | PL_TABLE_HAS_BEFORE_WRITE |
                         PL_TABLE_HAS_HISTORY | PL_TABLE_NAMES_REGIONS | PL_TABLE_HAS_LOCAL_INDEX;

    /* The one index of a schedule has only its dead letters, so hardly any write of it leaves the group. */
    if (!has_other_groups || (table->is_schedule && table->index_count == 1))
        supported |= PL_TABLE_HAS_GLOBAL_INDEX;
    return pl_table_has_only(table, supported);
}

static bool can_stage(const struct pl_direct_view *view, const struct pl_operation *write)
{
    return pl_direct_view_owns(view, write->plan.partition) &&
           pl_eager_supports(write->plan.table, view->epochs != NULL);
}

static bool is_same_item(const struct pl_operation *a, const struct pl_operation *b)
{
    return a->plan.table == b->plan.table && pl_place_equal(&a->plan.place, &b->plan.place);
}

static bool is_same_collection(const struct pl_operation *a, const struct pl_operation *b)
{
    return a->plan.table == b->plan.table && a->plan.table->collection_id != 0 &&
           pl_bytes_equal(a->plan.pk, b->plan.pk);
}

/*
 * A dry run leaves out the writes of other items. Staging them must not show: their before_write must not run before
 * the commit, and they must not change the room in the request's collection.
 */
static bool can_stage_for(const struct pl_eager *eager, const struct pl_operation *request)
{
    for (uint32_t i = 0; i < eager->buffer->count; i++) {
        const struct pl_operation *write = &eager->buffer->writes[i];

        if (i >= eager->count && !can_stage(eager->view, write))
            return false;
        if (((i >= eager->count && write->plan.table->has_before_write) ||
             is_same_collection(write, request)) &&
            !is_same_item(write, request))
            return false;
    }
    return can_stage(eager->view, request);
}

/* ---- staging ------------------------------------------------------------------------------------------ */

/* The result is that of a dry run, even if the run stops. */
static int stage(struct pl_eager *eager, struct pl_operation *write)
{
    struct pl_staged *staged = &eager->staged[eager->count];
    int rc = eager->view->stage(eager->view->shard, write, eager->count, staged);

    eager->is_stopped = staged->is_last;
    return rc;
}

/* The function is about to see this image. If the run stops later, a second before_write must not make another one. */
static int make_final(struct pl_eager *eager, uint32_t position)
{
    struct pl_operation *write = &eager->buffer->writes[position];
    struct pl_item image = eager->staged[position].image;

    if (write->plan.is_final)
        return 0;
    if (image.bytes.data != NULL && (image.bytes = pl_arena_copy(eager->arena, image.bytes)).data == NULL)
        return PL_ENOMEM;
    write->name = image.bytes.data != NULL ? PL_OP_PUT : PL_OP_DELETE;
    write->asked.item = image;
    write->plan.is_final = true;
    return 0;
}

/* What is staged of one item. */
struct history {
    bool is_known;
    struct pl_item stored, image;
};

static void note(struct history *history, const struct pl_staged *staged)
{
    if (!history->is_known)
        history->stored = staged->stored;
    history->is_known = true;
    history->image = staged->image;
}

/*
 * Stage the whole buffer, and make the writes of the request's item final. If one of those fails, return its error,
 * and give `explained` the message unless that is NULL. The failure of another write only stops the run, and is left
 * to the commit.
 */
static int stage_buffer(struct pl_eager *eager, const struct pl_operation *request, struct history *history,
                        struct pl_operation *explained)
{
    for (uint32_t i = 0; i < eager->buffer->count && !eager->is_stopped; i++) {
        struct pl_operation *write = &eager->buffer->writes[i];
        int rc = i < eager->count ? 0 : stage(eager, write);

        eager->count += i == eager->count;
        eager->is_stopped |= rc != 0;
        if (!is_same_item(write, request)) {
            if (rc != 0)
                write->reply = (struct pl_reply){ 0 };
            continue;
        }
        note(history, &eager->staged[i]);
        if (rc != 0 && explained == NULL)
            write->reply = (struct pl_reply){ 0 };
        else if (rc != 0 || (rc = make_final(eager, i)) != 0)
            return explained == NULL
                       ? rc
                       : pl_commit_explain(write, write->asked.site, rc, pl_operation_why(explained));
    }
    return 0;
}

/* ---- requests ----------------------------------------------------------------------------------------- */

/*
 * A dry run follows, which would stage the same writes. Only that can report a refusal without running before_write
 * again.
 */
bool pl_eager_find_stored(struct pl_eager *eager, const struct pl_operation *get, struct pl_item *out)
{
    struct pl_write_buffer *buffer = eager->buffer;
    struct history history = { 0 };

    if (eager->is_stopped || buffer->count == 0 || get->plan.table->has_before_write ||
        !pl_write_buffer_has_item(buffer, &get->plan.place))
        return false;
    if (!follow(eager, buffer->writes, buffer->count) || !can_stage_for(eager, get) ||
        stage_buffer(eager, get, &history, NULL) != 0 || eager->is_stopped)
        return stop(eager);
    *out = history.stored;
    return true;
}

static int answer_get(struct pl_operation *get, struct pl_item image)
{
    get->reply.has_item = image.bytes.data != NULL;
    if (!get->reply.has_item)
        return 0;
    if (get->plan.projection != NULL)
        return pl_projection_apply(get->plan.projection, image, &get->arena, &get->reply_bytes,
                                   &get->reply.item);
    get->reply.item = image;
    return 0;
}

static int stage_request(struct pl_eager *eager, struct pl_dry_run *dry_run, struct history *history)
{
    struct pl_operation *write = dry_run->request;
    int rc = stage(eager, write);

    note(history, &eager->staged[eager->count]);
    if (rc != 0)
        return rc;
    dry_run->images[0] = history->image;
    eager->awaits_write = true;
    eager->awaited_capacity = write->reply.capacity;
    return pl_capacity_keep(&eager->awaited_capacity, eager->arena);
}

bool pl_eager_dry_run(struct pl_eager *eager, struct pl_operation *op, int *rc)
{
    struct pl_dry_run *dry_run = op->plan.commit->dry_run;
    struct pl_operation *request = dry_run->request;
    struct history history = { 0 };

    if (request->name > PL_OP_DELETE || !follow(eager, eager->buffer->writes, eager->buffer->count) ||
        !can_stage_for(eager, request))
        return stop(eager);
    *rc = stage_buffer(eager, request, &history, op);
    if (*rc == 0 && (eager->is_stopped || (request->name == PL_OP_GET && !history.is_known)))
        return stop(eager);
    if (*rc == 0)
        request->reply.rc = request->name == PL_OP_GET ? answer_get(request, history.image)
                                                       : stage_request(eager, dry_run, &history);
    if (request->reply.rc != 0 && request->reply.rc != PL_ECONDITION)
        request->reply.has_item = false;
    if (request->name != PL_OP_GET ||
        request->plan.read_set == NULL) /* otherwise the get itself has added it */
        pl_read_set_add_item(dry_run->read_set, &request->plan.place,
                             history.stored.bytes.data != NULL ? &history.stored : NULL);
    return true;
}

bool pl_eager_end(struct pl_eager *eager, struct pl_operation *call)
{
    return follow(eager, call->children, call->child_count) && eager->count > 0;
}
