/* SPDX-License-Identifier: MIT */
#include "node/procedure/additions.h"

#include "engine/execute/commit.h"
#include "engine/records/token.h"
#include "model/expr/sum.h"
#include "model/expr/update.h"

#include <stdlib.h>
#include <string.h>

enum { CAPACITY_MIN = 256 };

/* Tokens are trusted for less than their life, because clocks differ and a request takes time. */
enum { TOKEN_TRUST_MS = PL_TOKEN_LIFE_MS - 60 * 1000 };

/* ---- the hash table --------------------------------------------------------------------------------- */

struct pl_addition_entry {
    uint64_t id; /* 0: the entry is free */
    union {
        int64_t made_ms; /* of a guard */
        struct {
            uint32_t
                unmet; /* of an item: 1 + the index in `earlier` of its first mark that may be unmet, or 0 */
            uint32_t taken; /* of an item: its marks with lower numbers exist */
        };
    };
    bool is_marked; /* of an item: it has earlier marks. Of a mark: it exists */
    bool is_met;    /* of a guard or a receipt */
};

struct earlier_mark {
    uint64_t guard_id, receipt_id;
    uint32_t next; /* of the same item, like `unmet` */
};

static struct pl_addition_entry *probe(struct pl_addition_entry *entries, size_t capacity, uint64_t id)
{
    size_t i = id % capacity;

    while (entries[i].id != 0 && entries[i].id != id)
        i = (i + 1) % capacity;
    return &entries[i];
}

/* Make room for `more` calls of entry_of(). The table stays at most half full. */
static int reserve(struct pl_additions *additions, size_t more)
{
    size_t capacity = additions->capacity > 0 ? additions->capacity * 2 : CAPACITY_MIN;
    struct pl_addition_entry *entries;

    if ((additions->entry_count + more) * 2 <= additions->capacity)
        return 0;
    entries = calloc(capacity, sizeof *entries);
    if (entries == NULL)
        return PL_ENOMEM;
    for (size_t i = 0; i < additions->capacity; i++)
        if (additions->entries[i].id != 0)
            *probe(entries, capacity, additions->entries[i].id) = additions->entries[i];
    free(additions->entries);
    additions->entries = entries;
    additions->capacity = capacity;
    return 0;
}

static struct pl_addition_entry *entry_of(struct pl_additions *additions, uint64_t id)
{
    struct pl_addition_entry *entry = probe(additions->entries, additions->capacity, id);

    additions->entry_count += entry->id == 0;
    entry->id = id;
    return entry;
}

/* NULL also for the id 0. The table must have room reserved. */
static struct pl_addition_entry *find(const struct pl_additions *additions, uint64_t id)
{
    struct pl_addition_entry *entry = probe(additions->entries, additions->capacity, id);

    return entry->id != 0 ? entry : NULL;
}

void pl_additions_clear(struct pl_additions *additions)
{
    free(additions->entries);
    additions->entries = NULL;
    pl_buf_deinit(&additions->earlier);
    additions->earlier = (struct pl_buf){ 0 };
    additions->entry_count = additions->capacity = 0;
    additions->room = additions->wanted_count = 0;
    additions->has_earlier = additions->would_repeat = additions->has_added_more = false;
}

int pl_additions_learn(void *state, const struct pl_addition_mark *mark)
{
    struct pl_additions *additions = state;
    struct earlier_mark earlier = { .guard_id = mark->guard_id, .receipt_id = mark->receipt_id };
    struct pl_addition_entry *item;

    if (reserve(additions, 4) != 0)
        return PL_ENOMEM;
    item = entry_of(additions, mark->item_id);
    earlier.next = item->unmet;
    pl_buf_append(&additions->earlier, &earlier, sizeof earlier);
    if (pl_buf_status(&additions->earlier) != 0)
        return PL_ENOMEM;
    item->unmet = (uint32_t)(additions->earlier.len / sizeof earlier);
    item->is_marked = true;
    entry_of(additions, mark->id)->is_marked = true;
    entry_of(additions, mark->guard_id)->made_ms = mark->made_ms;
    if (mark->receipt_id != 0)
        entry_of(additions, mark->receipt_id);
    additions->room -= additions->room > 0;
    additions->has_earlier = true;
    return 0;
}

/* ---- naming an addition ----------------------------------------------------------------------------- */

/* Ids are stored, so this must never change. The result is not 0. */
static uint64_t combine(uint64_t a, uint64_t b)
{
    uint8_t both[16];

    pl_put_le64(both, a);
    pl_put_le64(both + 8, b);
    return pl_key_hash(pl_bytes(both, sizeof both)) | UINT64_C(1) << 63;
}

/* These keep the kinds of ids apart. */
enum { SEED_ITEM = 1, SEED_RECEIPT, SEED_GUARD, SEED_TOKEN, SEED_MARK };

/* Equal keys have equal bytes (model/item.h). `keys` may be NULL if the part has only a key, and no whole item. */
static uint64_t hash_key(uint64_t seed, const struct pl_operation *part, const struct pl_key_schema *keys)
{
    uint64_t hash = combine(seed, pl_key_hash(part->asked.table_name));
    struct pl_bytes rest = part->asked.item.bytes, name;
    struct pl_value value;

    while (pl_attribute_take(&rest, &name, &value))
        if (keys == NULL || pl_key_schema_has(keys, name))
            hash = combine(hash, pl_key_hash(value.whole));
    return hash;
}

static uint64_t hash_path(uint64_t hash, const struct pl_path *path)
{
    for (const struct pl_path_step *step = path->steps; step < path->steps + path->step_count; step++)
        hash = combine(hash, step->is_index ? step->index : pl_key_hash(step->name));
    return hash;
}

static uint64_t hash_condition(uint64_t hash, const struct pl_expr_node *node)
{
    if (node->kind == PL_EXPR_NODE_PATH)
        return hash_path(hash, node->path);
    hash = combine(hash, pl_key_hash(node->kind == PL_EXPR_NODE_VALUE ? node->value.whole : node->text));
    for (uint32_t i = 0; i < node->child_count; i++)
        hash = hash_condition(hash, node->children[i]);
    return hash;
}

/*
 * A mark's own id is the first free number among the marks of its item. So if two workers run the same record, their
 * next marks collide, whichever paths they have taken.
 */
static uint64_t free_mark_id(struct pl_additions *additions, uint64_t item_id)
{
    struct pl_addition_entry *item = entry_of(additions, item_id);

    for (;; item->taken++) {
        uint64_t id = combine(combine(SEED_MARK, item_id), item->taken);

        if (!entry_of(additions, id)->is_marked)
            return id;
    }
}

void pl_additions_note_marks(struct pl_additions *additions, bool are_stored)
{
    for (uint32_t i = 0; i < additions->wanted_count; i++)
        entry_of(additions, additions->wanted[i].id)->is_marked = are_stored;
    if (are_stored)
        additions->room -= additions->wanted_count;
    else
        additions->room += additions->wanted_count;
}

/* ---- meeting earlier marks -------------------------------------------------------------------------- */

/* True if an earlier mark has this guard or receipt. */
static bool meet(struct pl_additions *additions, uint64_t id)
{
    struct pl_addition_entry *entry = find(additions, id);

    if (entry != NULL)
        entry->is_met = true;
    return entry != NULL;
}

void pl_additions_note_reads(struct pl_additions *additions, struct pl_operation *request)
{
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(request, &count);

    for (uint32_t i = 0; i < count && additions->has_earlier; i++)
        if (parts[i].name == PL_OP_GET && parts[i].reply.has_item)
            meet(additions, hash_key(SEED_RECEIPT, &parts[i], NULL));
}

static bool is_met(const struct pl_additions *additions, uint64_t id)
{
    const struct pl_addition_entry *entry = find(additions, id);

    return entry != NULL && entry->is_met;
}

static bool has_unmet_mark(const struct pl_additions *additions, struct pl_addition_entry *item)
{
    while (item->unmet != 0) {
        struct earlier_mark mark;

        memcpy(&mark, additions->earlier.data + (item->unmet - 1) * sizeof mark, sizeof mark);
        if (!is_met(additions, mark.guard_id) && !is_met(additions, mark.receipt_id))
            return true;
        item->unmet = mark.next;
    }
    return false;
}

/* Meet the earlier marks that are like `mark`. True if an earlier attempt may have stored its addition. */
static bool may_repeat(struct pl_additions *additions, const struct pl_addition_mark *mark)
{
    struct pl_addition_entry *item = find(additions, mark->item_id);
    bool same_guard, same_receipt;

    if (item == NULL || !item->is_marked)
        return false;
    same_guard = meet(additions, mark->guard_id);
    same_receipt = meet(additions, mark->receipt_id);
    return same_guard || same_receipt || has_unmet_mark(additions, item);
}

/* For a request with a token: true if that was sent so recently that the shard will not store the request again. */
static bool is_stopped_by_token(const struct pl_additions *additions, const struct pl_addition_mark *mark)
{
    const struct pl_addition_entry *earlier = find(additions, mark->guard_id);

    return earlier != NULL && mark->made_ms - earlier->made_ms < TOKEN_TRUST_MS;
}

/* ---- checking a request ----------------------------------------------------------------------------- */

/*
 * Whether the write changes what its own condition tests. This decides only whether a failed run is retried, and no
 * guarantee rests on it. A bound such as `Stock > 0` is no guard: a retry would mistake its refusal for news.
 */
static bool has_guard(const struct pl_operation *write)
{
    const struct pl_condition *condition = write->plan.condition;

    if (condition == NULL)
        return false;
    switch (write->name) {
    case PL_OP_PUT:
        return !pl_condition_test(condition, &write->asked.item);
    case PL_OP_DELETE:
        return !pl_condition_test(condition, NULL);
    case PL_OP_UPDATE:
        return pl_update_is_guarded(write->plan.update, &write->asked.item, condition);
    default:
        return false;
    }
}

static bool only_tests_absence(const struct pl_expr_node *node)
{
    if (node->kind != PL_EXPR_NODE_AND && node->kind != PL_EXPR_NODE_OR)
        return node->kind == PL_EXPR_NODE_CALL && node->function == PL_EXPR_FUNCTION_ATTRIBUTE_NOT_EXISTS;
    for (uint32_t i = 0; i < node->child_count; i++)
        if (!only_tests_absence(node->children[i]))
            return false;
    return true;
}

/* `write` must have a guard. */
static bool creates_receipt(const struct pl_operation *write)
{
    return only_tests_absence(pl_condition_root(write->plan.condition)) &&
           !pl_condition_test(write->plan.condition, &write->asked.item);
}

/* What the parts of a request have in common. */
struct guards {
    uint64_t sum; /* of their hashes, because the order of the parts can differ in a retry */
    uint64_t receipt_id;
    uint32_t count, receipt_count;
};

static void note_guard(struct guards *guards, const struct pl_tables *tables,
                       const struct pl_operation *write)
{
    const struct pl_table *table =
        write->name == PL_OP_PUT ? pl_tables_find(tables, write->asked.table_name) : NULL;
    uint64_t key = hash_key(SEED_RECEIPT, write, table != NULL ? &table->keys : NULL);

    guards->sum += hash_condition(key, pl_condition_root(write->plan.condition));
    guards->count++;
    if (creates_receipt(write))
        guards->receipt_id = guards->receipt_count++ == 0 ? key : 0;
}

/* Begin a mark, whose `guard_id` has only the paths so far. A request that adds twice to an item will fail. */
static void note_addition(struct pl_additions *additions, const struct pl_operation *write)
{
    const struct pl_update *update = write->plan.update;
    struct pl_addition_mark mark = { .item_id = hash_key(SEED_ITEM, write, NULL), .guard_id = SEED_GUARD };

    for (uint32_t i = 0; i < additions->wanted_count; i++)
        if (additions->wanted[i].item_id == mark.item_id)
            return;
    for (uint32_t i = 0; i < update->action_count; i++)
        mark.guard_id = hash_path(mark.guard_id, update->targets[i].path);
    additions->wanted[additions->wanted_count++] = mark;
}

/* A part that is invalid neither adds nor guards, because its request will fail. */
static int parse_part(struct pl_additions *additions, const struct pl_tables *tables,
                      const struct pl_operation *part, bool appends, struct guards *guards)
{
    struct pl_operation parsed;
    int rc;

    pl_operation_init(&parsed, part->name);
    parsed.asked = part->asked;
    parsed.plan.update = part->plan.update; /* a simple one may have no text */
    rc = pl_operation_parse(&parsed);
    if (rc == 0 && (appends || pl_update_accumulates(parsed.plan.update)))
        note_addition(additions, &parsed);
    if (rc == 0 && has_guard(&parsed))
        note_guard(guards, tables, &parsed);
    pl_operation_deinit(&parsed);
    return rc == PL_ENOMEM ? rc : 0;
}

int pl_additions_check(struct pl_additions *additions, const struct pl_tables *tables,
                       struct pl_operation *request, const bool *appends, int64_t now_ms,
                       struct pl_addition_check *out)
{
    struct pl_bytes token =
        request->name == PL_OP_TRANSACT_WRITE ? request->asked.token : (struct pl_bytes){ 0 };
    struct guards guards = { 0 };
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(request, &count);

    *out = (struct pl_addition_check){ 0 };
    additions->wanted_count = 0;
    if ((request->name != PL_OP_UPDATE && request->name != PL_OP_TRANSACT_WRITE) ||
        count > PL_TRANSACTION_CHILDREN_MAX)
        return 0;
    for (uint32_t i = 0; i < count; i++)
        if (parse_part(additions, tables, &parts[i], appends[i], &guards) != 0)
            return PL_ENOMEM;
    count = additions->wanted_count;
    additions->wanted_count = 0;
    out->adds = count > 0;
    out->is_guarded = token.data != NULL || guards.count > 0;
    for (uint32_t i = 0; i < count; i++) {
        struct pl_addition_mark mark = additions->wanted[i];
        uint64_t guard =
            token.data != NULL ? combine(SEED_TOKEN, pl_key_hash(token)) : combine(mark.guard_id, guards.sum);

        if (reserve(additions, 2) != 0)
            return PL_ENOMEM;
        mark.guard_id = combine(mark.item_id, guard);
        mark.receipt_id = guards.receipt_id;
        mark.made_ms = now_ms;
        if (!may_repeat(additions, &mark)) {
            mark.id = free_mark_id(additions, mark.item_id);
            additions->wanted[additions->wanted_count++] = mark;
            out->adds_more = out->adds_more || entry_of(additions, mark.item_id)->is_marked;
        } else if (token.data == NULL || !is_stopped_by_token(additions, &mark)) {
            out->is_marked = true;
        }
    }
    return 0;
}
