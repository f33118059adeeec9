/* SPDX-License-Identifier: MIT */
#include "cli/transfer/swaps.h"

#include "model/key.h"
#include "model/transaction.h"

#include <stdlib.h>

enum { KEPT_BYTES_MAX = 64 << 20 };

/* ---- the items that wait ---------------------------------------------------------------------------- */

bool pl_swaps_is_duplicate(const char *refusal)
{
    return pl_bytes_has_prefix(pl_str(refusal), pl_str(PL_DUPLICATE_REFUSAL));
}

static struct pl_swap *item_at(struct pl_hash_entry *link)
{
    return pl_container_of(link, struct pl_swap, link);
}

static struct pl_swap *find_newest(const struct pl_swaps *swaps, struct pl_bytes key)
{
    if (swaps->items.count == 0 || key.len == 0)
        return NULL;
    PL_HASH_TABLE_EACH_WITH (at, &swaps->items, pl_key_hash(key))
        if (pl_bytes_equal(item_at(at)->key, key))
            return item_at(at);
    return NULL;
}

/* NULL unless an item with this key is still to be written. */
static struct pl_swap *find(const struct pl_swaps *swaps, struct pl_bytes key)
{
    struct pl_swap *item = find_newest(swaps, key);

    return item != NULL && item->state != PL_SWAP_DONE ? item : NULL;
}

bool pl_swaps_have_seen(const struct pl_swaps *swaps, struct pl_bytes key)
{
    return find_newest(swaps, key) != NULL;
}

static int finish(struct pl_swaps *swaps, struct pl_swap *item, const char *reason, struct pl_reason *why)
{
    item->state = PL_SWAP_DONE;
    return swaps->done(swaps->state, item, reason, why);
}

int pl_swaps_give_up(struct pl_swaps *swaps, struct pl_bytes key, struct pl_reason *why)
{
    struct pl_swap *item = find(swaps, key);

    return item == NULL ? 0 : finish(swaps, item, item->refusal, why);
}

static struct pl_swap *copy_item(struct pl_swaps *swaps, const struct pl_swap *item)
{
    size_t refusal_bytes = strlen(item->refusal) + 1;
    struct pl_swap *copy = pl_arena_alloc(&swaps->arena, sizeof *copy);

    if (copy == NULL)
        return NULL;
    *copy = (struct pl_swap){ .key = pl_arena_copy(&swaps->arena, item->key),
                              .item = pl_arena_copy(&swaps->arena, item->item),
                              .note = pl_arena_copy(&swaps->arena, item->note),
                              .refusal =
                                  pl_arena_copy(&swaps->arena, pl_bytes(item->refusal, refusal_bytes)).data };
    swaps->size_bytes += sizeof *copy + item->key.len + item->item.len + item->note.len + refusal_bytes;
    return copy->key.data != NULL && copy->item.data != NULL && copy->note.data != NULL &&
                   copy->refusal != NULL
               ? copy
               : NULL;
}

int pl_swaps_add(struct pl_swaps *swaps, const struct pl_swap *item, struct pl_reason *why)
{
    struct pl_swap *copy;
    int rc = pl_swaps_give_up(swaps, item->key, why);

    if (rc != 0)
        return rc;
    copy = copy_item(swaps, item);
    if (copy == NULL)
        return PL_ENOMEM;
    pl_hash_table_add(&swaps->items, &copy->link, pl_key_hash(copy->key));
    return 0;
}

bool pl_swaps_are_full(const struct pl_swaps *swaps)
{
    return swaps->size_bytes > KEPT_BYTES_MAX;
}

int pl_swaps_end(struct pl_swaps *swaps, struct pl_reason *why)
{
    int rc = 0;

    for (struct pl_hash_entry *at = swaps->items.oldest; at != NULL && rc == 0; at = at->newer)
        if (item_at(at)->state != PL_SWAP_DONE)
            rc = finish(swaps, item_at(at), item_at(at)->refusal, why);
    pl_hash_table_deinit(&swaps->items);
    pl_arena_deinit(&swaps->arena);
    *swaps = (struct pl_swaps){ .write = swaps->write, .done = swaps->done, .state = swaps->state };
    return rc;
}

/* ---- writing them ----------------------------------------------------------------------------------- */

/*
 * A depth-first search for strongly connected components. The stack is divided into groups of items that wait for each
 * other, and each group waits for the one above it. The top group is tried as a transaction.
 */
struct search {
    struct pl_swaps *swaps;
    struct pl_swap *
        *stack; /* each item knows where its group starts, but only the last of a group is kept up to date */
    size_t depth, capacity;
    struct pl_swap_refusal refusal;
};

static int push(struct search *s, struct pl_swap *item)
{
    if (s->depth == s->capacity) {
        struct pl_swap **stack = reallocarray(s->stack, 2 * s->depth + 16, sizeof(struct pl_swap *));

        if (stack == NULL)
            return PL_ENOMEM;
        s->stack = stack;
        s->capacity = 2 * s->depth + 16;
    }
    item->state = PL_SWAP_TRIED;
    item->position = item->group_start = s->depth;
    s->stack[s->depth++] = item;
    return 0;
}

static int pop_group(struct search *s, bool is_written, struct pl_reason *why)
{
    const char *reason = s->refusal.reason.text;
    size_t start = s->stack[s->depth - 1]->group_start, end = s->depth;
    int rc = 0;

    s->depth = start;
    for (struct pl_swap **item = s->stack + start; item < s->stack + end && rc == 0; item++)
        rc = finish(s->swaps, *item, is_written ? NULL : reason[0] != '\0' ? reason : (*item)->refusal, why);
    return rc;
}

static int write_group(struct search *s, struct pl_swap *const *items, size_t count, struct pl_reason *why)
{
    size_t size_bytes = 0;

    s->refusal.reason.text[0] = '\0';
    pl_buf_clear(&s->refusal.holder);
    for (size_t i = 0; i < count; i++)
        size_bytes += items[i]->item.len;
    if (count == 1 || (count <= PL_TRANSACTION_CHILDREN_MAX && size_bytes <= PL_TRANSACTION_BYTES_MAX))
        return s->swaps->write(s->swaps->state, items, count, &s->refusal, why);
    return pl_reason_set(
        &s->refusal.reason, PL_EREJECTED,
        "%zu items need each other's values in a unique index. That cycle is too long for a "
        "transaction, which takes %d items and %d MB: give one of the stored items an unused "
        "value, and try again",
        count, PL_TRANSACTION_CHILDREN_MAX, PL_TRANSACTION_BYTES_MAX >> 20);
}

/* Each step pushes an item, joins groups, or pops one. So the steps are fewer than three for each item. */
static int step(struct search *s, struct pl_reason *why)
{
    struct pl_swap *top = s->stack[s->depth - 1], *holder;
    int rc = write_group(s, s->stack + top->group_start, s->depth - top->group_start, why);

    if (rc != PL_EREJECTED)
        return rc != 0 ? rc : pop_group(s, true, why);
    if (pl_buf_status(&s->refusal.holder) != 0)
        return PL_ENOMEM;
    holder = find(s->swaps, pl_buf_view(&s->refusal.holder));
    if (holder == NULL || (holder->state == PL_SWAP_TRIED && holder->position >= top->group_start))
        return pop_group(s, false, why); /* the holder keeps the value */
    holder->is_stored = true;
    if (holder->state == PL_SWAP_WAITING)
        return push(s, holder);
    while (top->group_start > holder->position)
        top->group_start = s->stack[top->group_start - 1]->group_start;
    return 0;
}

int pl_swaps_write(struct pl_swaps *swaps, struct pl_reason *why)
{
    struct search s = { .swaps = swaps };
    int rc = 0;

    for (struct pl_hash_entry *at = swaps->items.oldest; at != NULL && rc == 0; at = at->newer) {
        struct pl_swap *item = item_at(at);

        if (item->state == PL_SWAP_WAITING)
            rc = push(&s, item);
        while (rc == 0 && s.depth > 0)
            rc = step(&s, why);
    }
    pl_buf_deinit(&s.refusal.holder);
    free(s.stack);
    return rc;
}
