/* SPDX-License-Identifier: MIT */
#include "engine/records/front.h"

#include <stdlib.h>

static void set_key(struct pl_key *to, struct pl_bytes key)
{
    PL_ASSERT(key.len <= sizeof to->bytes);
    memcpy(to->bytes, key.data, key.len);
    to->len = (uint16_t)key.len;
}

static bool is_before(struct pl_bytes key, const struct pl_key *bound)
{
    return pl_bytes_compare(key, pl_key_view(bound)) < 0;
}

/* The keys of one collection share their keyspace's id, and the hash that follows it. */
static struct pl_front **slot_of(struct pl_fronts *fronts, struct pl_bytes key)
{
    uint8_t mixed = (uint8_t)(key.data[PL_KEY_SPACE_BYTES - 1] ^ key.data[PL_KEY_PREFIX_BYTES - 1]);

    return &fronts->slots[mixed % PL_FRONT_SLOTS];
}

void pl_fronts_forget(struct pl_fronts *fronts)
{
    for (size_t i = 0; i < PL_FRONT_SLOTS; i++) {
        free(fronts->slots[i]);
        fronts->slots[i] = NULL;
    }
}

void pl_fronts_note_put(struct pl_fronts *fronts, struct pl_bytes key)
{
    struct pl_front *front = key.len < PL_KEY_PREFIX_BYTES ? NULL : *slot_of(fronts, key);

    if (front == NULL || !pl_bytes_has_prefix(key, pl_key_view(&front->prefix)))
        return;
    if (is_before(key, &front->first) && !is_before(key, &front->from))
        set_key(&front->first, key);
    if (!front->may_have_puts || is_before(key, &front->lowest_put))
        pl_front_set_lowest_put(front, &key);
}

struct pl_front *pl_fronts_get(struct pl_fronts *fronts, struct pl_bytes prefix)
{
    struct pl_front **slot = slot_of(fronts, prefix);

    if (*slot != NULL && pl_bytes_equal(pl_key_view(&(*slot)->prefix), prefix))
        return *slot;
    if (*slot == NULL && (*slot = malloc(sizeof **slot)) == NULL)
        return NULL;
    set_key(&(*slot)->prefix, prefix);
    set_key(&(*slot)->from, prefix);
    set_key(&(*slot)->first, prefix);
    pl_front_set_lowest_put(*slot, &prefix);
    return *slot;
}

bool pl_fronts_skip(struct pl_fronts *fronts, struct pl_bytes prefix, struct pl_key *start)
{
    const struct pl_front *front = *slot_of(fronts, prefix);

    if (front == NULL || !pl_bytes_equal(pl_key_view(&front->prefix), prefix) ||
        is_before(pl_key_view(start), &front->from) || !is_before(pl_key_view(start), &front->first))
        return false;
    set_key(start, pl_key_view(&front->first));
    return true;
}

bool pl_front_enter(struct pl_front *front, struct pl_bytes start)
{
    bool is_past = pl_bytes_compare(start, pl_key_view(&front->first)) > 0;

    /* A later page of a query must not replace what is known about the front. */
    if (is_past && is_before(pl_key_view(&front->from), &front->first))
        return false;
    if (is_past || is_before(start, &front->from)) {
        set_key(&front->from, start);
        set_key(&front->first, start);
    }
    return true;
}

/* If no record follows, any key will do as `first`. This one lies after nearly all that the collection can have. */
void pl_front_set_first(struct pl_front *front, const struct pl_bytes *key)
{
    set_key(&front->first, key != NULL ? *key : pl_key_view(&front->prefix));
    if (key == NULL)
        front->first.bytes[front->first.len++] = UINT8_MAX;
}

void pl_front_set_lowest_put(struct pl_front *front, const struct pl_bytes *key)
{
    front->may_have_puts = key != NULL;
    if (key != NULL)
        set_key(&front->lowest_put, *key);
}

bool pl_front_may_have_put(const struct pl_front *front, const struct pl_bytes *key)
{
    return front->may_have_puts && (key == NULL || !is_before(*key, &front->lowest_put));
}
