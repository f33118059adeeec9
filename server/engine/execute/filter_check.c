/* SPDX-License-Identifier: MIT */
#include "engine/execute/filter_check.h"

#include "engine/records/outbox.h"
#include "engine/records/ownership.h"
#include "model/filter_check.h"
#include "model/record.h"

enum { QUEUE_RECORDS_MAX = 4096 }; /* that one answer searches, while the thread's other clients wait */

/* ---- the rule --------------------------------------------------------------------------------------- */

/* A `project` does not see the null of an optional attribute, so it cannot return it. */
static bool is_unseen(const struct pl_table *table, struct pl_bytes name, struct pl_item entry,
                      const struct pl_item *item)
{
    struct pl_value value;

    if (pl_item_find(entry, name, &value))
        return false;
    return item == NULL ||
           (pl_item_find(*item, name, &value) &&
            (value.type != PL_TYPE_NULL || !pl_declared_types_is_optional(table->attributes, name)));
}

const struct pl_bytes *pl_filter_check_find_unseen(const struct pl_operation *op, struct pl_item entry,
                                                   const struct pl_item *item)
{
    struct pl_path_list paths = pl_condition_paths(op->plan.filter);

    for (uint32_t i = 0; i < paths.count; i++)
        if (is_unseen(op->plan.table, paths.paths[i]->steps[0].name, entry, item))
            return &paths.paths[i]->steps[0].name;
    return NULL;
}

static int refuse(struct pl_operation *op, struct pl_bytes name, struct pl_bytes index)
{
    return pl_operation_refuse(
        op, PL_EINVALID,
        "the filter tests %.*s, which an item has, but its entry in the index %.*s lacks: "
        "return that attribute from project",
        (int)pl_bytes_shortened(name, PL_KEY_ATTRIBUTE_NAME_MAX).len, name.data, (int)index.len, index.data);
}

int pl_read_check_filter(struct pl_operation *op, struct pl_read_row row)
{
    const struct pl_bytes *name = pl_filter_check_find_unseen(op, row.entry, &row.item);

    return name == NULL ? 0 : refuse(op, *name, op->plan.index->name);
}

/* Of the groups that own anything, only group 0 can lack the record. */
int pl_filter_check_owns(struct pl_snapshot *snapshot, uint16_t partition)
{
    struct pl_ownership ownership;
    int rc = pl_ownership_read(snapshot, 0, &ownership);

    return rc != 0 ? rc : pl_ownership_epoch(&ownership, partition) != 0;
}

/* ---- the entry's group ------------------------------------------------------------------------------ */

int pl_filter_check_queue(const struct pl_read_context *context, const struct pl_checked_entry *entry,
                          const struct pl_place *item)
{
    struct pl_write_view view = { .snapshot = context->snapshot,
                                  .inflight = context->overlay != NULL ? context->overlay->inflight : NULL };
    struct pl_outbox_pair pair = { pl_get_be16(item->key.data), pl_get_be16(entry->place.key.data) };
    struct pl_outbox_head head;
    int rc = pl_outbox_get_head(&view, pair, &head);

    return rc == 0 && head.drawn > head.removed ? PL_EMOVED : rc;
}

static int append_item_key(struct pl_read_context *context, const struct pl_table *table,
                           struct pl_item entry, struct pl_buf *out)
{
    struct pl_bytes in = entry.bytes, name;
    struct pl_builder b;
    struct pl_value value;
    struct pl_item key;
    int rc;

    pl_buf_clear(&context->row_bytes);
    pl_builder_init(&b, &context->row_bytes, &context->scratch);
    pl_builder_begin_item(&b);
    while (pl_attribute_take(&in, &name, &value)) {
        if (!pl_key_schema_has(&table->keys, name))
            continue;
        pl_builder_name(&b, name);
        pl_builder_value(&b, value);
    }
    pl_builder_end(&b);
    rc = pl_builder_finish_item(&b, &key, NULL);
    if (rc == 0)
        pl_fields_put_sized(out, key.bytes);
    return rc;
}

/* A snapshot reads the newest values. So the number holds for the entry only if that is unchanged afterwards. 0 always holds. */
static int find_applied(struct pl_snapshot *snapshot, const struct pl_checked_entry *entry, uint16_t source,
                        uint64_t *out)
{
    struct pl_outbox_pair pair = { source, pl_get_be16(entry->place.key.data) };
    struct pl_bytes newest;
    int rc = pl_inbox_get(&(struct pl_write_view){ .snapshot = snapshot }, pair, out);

    if (rc == 0)
        rc = pl_snapshot_get(snapshot, entry->place.key, &newest);
    if (rc != 0 || !pl_bytes_equal(newest, entry->record))
        *out = 0;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int append_question(struct pl_snapshot *snapshot, const struct pl_operation *op,
                           const struct pl_checked_entry *entry, uint16_t source, struct pl_buf *out)
{
    struct pl_path_list paths = pl_condition_paths(op->plan.filter);
    uint64_t applied;
    size_t begun;
    int rc = find_applied(snapshot, entry, source, &applied);

    if (rc != 0)
        return rc;
    begun = pl_fields_begin_sized(out);
    pl_fields_put_sized(out, op->plan.index->name);
    pl_fields_put_sized(out, entry->place.key);
    pl_fields_put_sized(out, entry->place.full);
    pl_fields_put(out, applied, 8);
    for (uint32_t i = 0; i < paths.count; i++)
        if (is_unseen(op->plan.table, paths.paths[i]->steps[0].name, entry->item, NULL))
            pl_fields_put_sized(out, paths.paths[i]->steps[0].name);
    pl_fields_end_sized(out, begun);
    return pl_buf_status(out);
}

int pl_filter_check_ask(struct pl_read_context *context, const struct pl_operation *op,
                        const struct pl_checked_entry *entry, const struct pl_place *item,
                        struct pl_buf *questions)
{
    int rc;

    if (op->asked.run.epochs.len == 0)
        return PL_EMOVED;
    rc = append_item_key(context, op->plan.table, entry->item, questions);
    return rc != 0 ? rc
                   : append_question(context->snapshot, op, entry, pl_get_be16(item->key.data), questions);
}

int pl_filter_check_end(struct pl_operation *op, struct pl_buf *questions, int rc)
{
    if (rc == 0 && questions->len > 0) {
        op->reply.text = pl_arena_copy(&op->arena, pl_buf_view(questions));
        rc = op->reply.text.data == NULL ? PL_ENOMEM : 0;
    }
    pl_buf_deinit(questions);
    return rc;
}

/* ---- the item's group ------------------------------------------------------------------------------- */

struct question {
    struct pl_bytes index;
    struct pl_place place;
    uint64_t applied;
    struct pl_bytes names;
    struct pl_outbox_pair pair;
};

static bool read_question(const struct pl_operation *get, struct question *out)
{
    struct pl_fields in = { .rest = pl_filter_check_question(get) };

    out->index = pl_fields_take_sized(&in);
    out->place.key = pl_fields_take_sized(&in);
    out->place.full = pl_fields_take_sized(&in);
    out->applied = pl_fields_take_u64(&in);
    out->names = in.rest;
    if (in.failed || out->place.key.len < PL_KEY_PREFIX_BYTES)
        return false;
    out->pair = (struct pl_outbox_pair){ get->plan.partition, pl_get_be16(out->place.key.data) };
    return true;
}

static bool find_name(const struct pl_operation *get, const struct question *question, struct pl_item entry,
                      struct pl_item item, struct pl_bytes *out)
{
    for (struct pl_fields in = { .rest = question->names }; pl_fields_remain(&in);) {
        *out = pl_fields_take_sized(&in);
        if (!in.failed && is_unseen(get->plan.table, *out, entry, &item))
            return true;
    }
    return false;
}

static int get_item(struct pl_snapshot *snapshot, const struct pl_operation *get, struct pl_item *out)
{
    return pl_place_get(&get->plan.place, &(struct pl_write_view){ .snapshot = snapshot }, out);
}

/* The last change of the entry in a record of the queue. */
static bool find_in_record(const struct question *question, struct pl_bytes record,
                           struct pl_outbox_entry *out)
{
    struct pl_fields in = { .rest = record };
    struct pl_outbox_entry entry;
    bool is_found = false;

    (void)pl_fields_take_u32(&in);
    while (pl_outbox_take_entry(&in, &entry)) {
        if (!pl_bytes_equal(entry.place.key, question->place.key) ||
            (entry.place.full.len > 0 && !pl_bytes_equal(entry.place.full, question->place.full)))
            continue;
        *out = entry;
        is_found = true;
    }
    return is_found;
}

/* The newest change of the entry up to the number `drawn`. It leaves `out` alone if the walk has seen that. PL_ECONFLICT: unknown. */
static int find_queued(struct pl_snapshot *snapshot, const struct question *question, uint64_t drawn,
                       struct pl_outbox_entry *out)
{
    struct pl_write_view view = { .snapshot = snapshot };

    for (uint64_t number = drawn; number > question->applied; number--) {
        struct pl_bytes record;
        int rc = drawn - number < QUEUE_RECORDS_MAX
                     ? pl_outbox_get_record(&view, question->pair, number, &record)
                     : PL_ENOTFOUND;

        if (rc != 0)
            return rc == PL_ENOTFOUND ? PL_ECONFLICT : rc;
        if (find_in_record(question, record, out))
            break;
    }
    return 0;
}

/* The entry that belongs to `item`, which was read after `before`. If the group has gained the entry, its writes pass no queue. */
static int find_entry(struct pl_snapshot *snapshot, const struct question *question,
                      const struct pl_outbox_head *before, struct pl_outbox_entry *out)
{
    struct pl_outbox_head after;
    int rc = pl_outbox_get_head(&(struct pl_write_view){ .snapshot = snapshot }, question->pair, &after);

    if (rc == 0)
        rc = pl_filter_check_owns(snapshot, question->pair.target);
    if (rc != 0 || after.drawn != before->drawn)
        return rc < 0 ? rc : PL_ECONFLICT;
    return find_queued(snapshot, question, after.drawn, out);
}

int pl_filter_check_answer(struct pl_snapshot *snapshot, struct pl_operation *get)
{
    /* An empty item stands for the entry that the walk has seen, which lacks all the names. */
    struct pl_outbox_entry entry = { .has_item = true, .item.bytes = pl_str("") };
    struct pl_outbox_head head;
    struct question question;
    struct pl_bytes name;
    struct pl_item item;
    int rc;

    if (!read_question(get, &question))
        return pl_operation_refuse(get, PL_EIO, "another node's question about an index entry is malformed");
    rc = pl_outbox_get_head(&(struct pl_write_view){ .snapshot = snapshot }, question.pair, &head);
    if (rc == 0)
        rc = get_item(snapshot, get, &item);
    if (rc != 0 || !find_name(get, &question, entry.item, item, &name))
        return rc == PL_ENOTFOUND ? 0 : rc;
    rc = find_entry(snapshot, &question, &head, &entry);
    if (rc != 0 || !entry.has_item || !find_name(get, &question, entry.item, item, &name))
        return rc;
    return refuse(get, name, question.index);
}

bool pl_read_filters_computed(const struct pl_operation *op)
{
    return op->plan.filter != NULL && op->plan.index != NULL &&
           op->plan.index->projection == PL_PROJECT_FUNCTION &&
           (!op->plan.walk.fetches_item || op->asked.walk.filters_entries);
}
