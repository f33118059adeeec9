/* SPDX-License-Identifier: MIT */
#include "engine/shard/load.h"

#include "engine/records/change.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/dispatch.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/pipeline.h"
#include "model/table_properties.h"

#include <stdlib.h>

enum {
    STAGE = 1,                    /* the overlay's only batch */
    CHANGE_BYTES_MAX = 256 << 10, /* the put that passes this is the change's last */
    COUNT_SLOTS = 64,
};

struct count {
    bool is_used;
    uint16_t partition;
    uint32_t id;
    int64_t items, size_bytes;
};

struct pl_load {
    struct pl_shard *shard;
    struct pl_operation_queue puts;
    struct pl_inflight *staged; /* their effects, which later puts must see */
    struct pl_arena arena;      /* of what is staged */
    struct pl_buf change;
    struct count counts[COUNT_SLOTS]; /* sums that are not in `change` yet */
    bool lacks_effects;               /* memory ran out */
};

struct pl_load *pl_load_new(struct pl_shard *shard)
{
    struct pl_load *load = calloc(1, sizeof *load);

    if (load == NULL || pl_inflight_new(shard->seed, &load->staged) != 0) {
        free(load);
        return NULL;
    }
    load->shard = shard;
    return load;
}

void pl_load_free(struct pl_load *load)
{
    if (load == NULL)
        return;
    PL_ASSERT(load->puts.first == NULL);
    pl_inflight_free(load->staged);
    pl_arena_deinit(&load->arena);
    pl_buf_deinit(&load->change);
    free(load);
}

/* ---- staging ---------------------------------------------------------------------------------------- */

static void write_count(struct pl_load *load, struct count *count)
{
    if (count->is_used)
        pl_change_count(&load->change, count->partition, count->id, count->items, count->size_bytes);
    count->is_used = false;
}

static void add_count(struct pl_load *load, const struct pl_effect *effect)
{
    struct count *count = &load->counts[(effect->partition + 17 * effect->id) % COUNT_SLOTS];

    if (!count->is_used || count->partition != effect->partition || count->id != effect->id) {
        write_count(load, count);
        *count = (struct count){ .is_used = true, .partition = effect->partition, .id = effect->id };
    }
    count->items += effect->items;
    count->size_bytes += effect->size_bytes;
}

static int stage(struct pl_load *load, struct pl_bytes change)
{
    struct pl_bytes rest = pl_arena_copy(&load->arena, change);
    int rc = rest.data == NULL ? PL_ENOMEM : 0;

    while (rc == 0 && rest.len > 0) {
        const char *begin = rest.data;
        struct pl_effect effect;

        if (pl_change_take(&rest, &effect) != 1)
            return PL_ECORRUPT;
        if (effect.kind == PL_EFFECT_COUNT) {
            add_count(load, &effect);
            continue;
        }
        pl_buf_append(&load->change, begin, (size_t)(rest.data - begin));
        if (!pl_sequence_is_in(effect.key))
            rc = pl_inflight_set(load->staged, STAGE, effect.key, effect.value,
                                 effect.kind == PL_EFFECT_DELETE);
    }
    return rc;
}

/* Other tables run Lua, which must not run twice, or their writes need more than pl_evaluate() does. */
bool pl_load_supports(const struct pl_table *table)
{
    uint32_t supported = PL_TABLE_HAS_TTL | PL_TABLE_HAS_STREAM | PL_TABLE_HAS_TRIGGERS |
                         PL_TABLE_HAS_CONDITIONS | PL_TABLE_HAS_DECLARED_TYPES | PL_TABLE_HAS_HISTORY |
                         PL_TABLE_NAMES_REGIONS | PL_TABLE_HAS_LOCAL_INDEX | PL_TABLE_HAS_GLOBAL_INDEX |
                         PL_TABLE_HAS_VECTOR_INDEX;

    return pl_table_has_only(table, supported);
}

static bool may_join(struct pl_shard *shard, struct pl_operation *op)
{
    return op->name == PL_OP_PUT && op->plan.condition == NULL && op->asked.condition_name.len == 0 &&
           !shard->member && !shard->holds_writes &&
           (op->features & ~pl_shard_catalog(shard)->features) == 0 &&
           pl_shard_check_writable_for(shard, op) == 0 && pl_shard_check_space(shard) == 0 &&
           op->plan.table == pl_tables_find_id(pl_shard_catalog(shard)->tables, op->plan.table->id) &&
           pl_load_supports(op->plan.table) && pl_shard_renew_view(shard) == 0;
}

bool pl_load_add(struct pl_load *load, struct pl_operation *op)
{
    struct pl_evaluator *evaluator = &load->shard->evaluator;
    struct pl_write_view under;

    if (!may_join(load->shard, op)) {
        pl_load_commit(load);
        return false;
    }
    under = evaluator->view;
    evaluator->view.inflight = load->staged;
    evaluator->view.under = &under;
    if (pl_evaluate(evaluator, op, op->plan.table, NULL) != 0)
        op->reply.has_item = false;
    evaluator->view = under;
    if (evaluator->change.len > 0 && stage(load, pl_buf_view(&evaluator->change)) != 0)
        load->lacks_effects = true;
    pl_operation_queue_push(&load->puts, op);
    if (load->lacks_effects || load->change.len > CHANGE_BYTES_MAX)
        pl_load_commit(load);
    return true;
}

/* ---- committing ------------------------------------------------------------------------------------- */

static bool append(struct pl_load *load)
{
    struct pl_reason why = { 0 };

    for (struct count *count = load->counts; count < load->counts + COUNT_SLOTS; count++)
        write_count(load, count);
    if (load->lacks_effects || pl_buf_status(&load->change) != 0)
        return false;
    return load->change.len == 0 || pl_shard_append(load->shard, load->puts.first->plan.partition,
                                                    pl_buf_view(&load->change), PL_JOURNAL_GROW, &why) == 0;
}

/* A full journal may still take the first puts, and the others get the error that they would have got alone. */
static void evaluate_alone(struct pl_shard *shard, struct pl_operation *op)
{
    op->reply = (struct pl_reply){ 0 };
    pl_shard_evaluate(shard, op, pl_shard_check_writable_for(shard, op));
}

void pl_load_commit(struct pl_load *load)
{
    struct pl_shard *shard = load->shard;
    bool is_appended;

    if (load->puts.first == NULL)
        return;
    is_appended = append(load);
    while (load->puts.first != NULL) {
        struct pl_operation *op = pl_operation_queue_pop(&load->puts);

        if (is_appended) {
            shard->stats.writes++;
            pl_shard_finish_when_durable(shard, op);
        } else {
            evaluate_alone(shard, op);
        }
    }
    pl_inflight_clear(load->staged);
    pl_arena_reset(&load->arena);
    if (load->change.capacity > 4 * CHANGE_BYTES_MAX)
        pl_buf_deinit(&load->change);
    pl_buf_clear(&load->change);
    load->lacks_effects = false;
}
