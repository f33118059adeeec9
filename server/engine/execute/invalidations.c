/* SPDX-License-Identifier: MIT */
#include "engine/execute/invalidations.h"

#include "base/timed_wait.h"
#include "engine/execute/lock.h"
#include "engine/records/change.h"

#include <pthread.h>
#include <stdlib.h>

enum { UNREAD_MS = 60000, KIND_AT = 2 };

struct pl_invalidations {
    atomic_uint is_watched;
    uint32_t capacity;

    pthread_mutex_t lock;
    struct pl_scope *scopes; /* NULL unless it is watched */
    struct pl_invalidations_position end;
    uint64_t read_ns;
    bool wants_notice, owes_notice;
};

struct pl_invalidations *pl_invalidations_new(uint32_t capacity)
{
    struct pl_invalidations *invalidations = calloc(1, sizeof *invalidations);

    if (invalidations == NULL)
        return NULL;
    invalidations->capacity = capacity;
    pthread_mutex_init(&invalidations->lock, NULL);
    return invalidations;
}

void pl_invalidations_free(struct pl_invalidations *invalidations)
{
    if (invalidations == NULL)
        return;
    pthread_mutex_destroy(&invalidations->lock);
    free(invalidations->scopes);
    free(invalidations);
}

/* ---- the shard's thread ---- */

/* An addition, unlike a load, is ordered after the batch's publication. So a first reader that is missed here sees the batch. */
bool pl_invalidations_begin(struct pl_invalidations *invalidations)
{
    if (atomic_fetch_add(&invalidations->is_watched, 0) == 0)
        return false;
    pthread_mutex_lock(&invalidations->lock);
    return true;
}

static void append(struct pl_invalidations *invalidations, struct pl_scope scope)
{
    invalidations->scopes[invalidations->end.count++ & (invalidations->capacity - 1)] = scope;
    invalidations->owes_notice = invalidations->wants_notice;
}

/* A transaction may be acknowledged before its locks are resolved. Until then, fills of its items wait. */
static void append_locked_items(struct pl_invalidations *invalidations, const struct pl_effect *effect)
{
    struct pl_lock_record record;
    struct pl_fields intents = { 0 };
    struct pl_intent intent;

    if (pl_lock_record_read(effect->key, effect->value, &record) == 0)
        intents.rest = record.intents;
    while (pl_intent_take(&intents, &intent))
        if (!intent.is_claim)
            append(invalidations, pl_scope_of_item(intent.table_id, intent.pk, intent.tail));
}

void pl_invalidations_add(struct pl_invalidations *invalidations, struct pl_bytes change)
{
    struct pl_effect effect;

    while (pl_change_take(&change, &effect) == 1) {
        if (effect.kind == PL_EFFECT_COUNT || effect.key.len < PL_KEY_PREFIX_BYTES)
            continue;
        if (effect.key.data[KIND_AT] == PL_KIND_ITEM || effect.key.data[KIND_AT] == PL_KIND_GLOBAL_INDEX)
            append(invalidations, pl_scope_of_store_key(effect.key));
        else if (effect.key.data[KIND_AT] == PL_KIND_LOCK && effect.kind == PL_EFFECT_PUT)
            append_locked_items(invalidations, &effect);
    }
}

bool pl_invalidations_end(struct pl_invalidations *invalidations)
{
    bool notifies = invalidations->owes_notice;

    if (notifies)
        invalidations->wants_notice = invalidations->owes_notice = false;
    pthread_mutex_unlock(&invalidations->lock);
    return notifies;
}

void pl_invalidations_tick(struct pl_invalidations *invalidations, uint64_t now_ns)
{
    if (atomic_load(&invalidations->is_watched) == 0)
        return;
    pthread_mutex_lock(&invalidations->lock);
    if (now_ns > invalidations->read_ns && pl_timed_wait_passed(now_ns, invalidations->read_ns, UNREAD_MS)) {
        atomic_store(&invalidations->is_watched, 0);
        free(invalidations->scopes);
        invalidations->scopes = NULL;
    }
    pthread_mutex_unlock(&invalidations->lock);
}

/* ---- readers ---- */

static int create_buffer(struct pl_invalidations *invalidations, const struct pl_random *random)
{
    invalidations->scopes = malloc(invalidations->capacity * sizeof *invalidations->scopes);
    if (invalidations->scopes == NULL)
        return PL_ENOMEM;
    invalidations->end = (struct pl_invalidations_position){ .buffer = pl_random_next(random) | 1 };
    atomic_exchange(&invalidations->is_watched, 1);
    return 0;
}

static void copy_out(struct pl_invalidations *invalidations, struct pl_invalidations_read *read,
                     struct pl_buf *out)
{
    struct pl_invalidations_position *at = &read->position, end = invalidations->end;
    uint64_t left;

    read->has_gap = at->buffer != end.buffer || end.count - at->count > invalidations->capacity;
    if (read->has_gap)
        *at = end;
    left = end.count - at->count;
    invalidations->wants_notice |= left == 0 && read->wants_notice;
    read->has_more = left > read->count_max;
    if (read->has_more)
        left = read->count_max;
    while (left > 0) {
        uint64_t first = at->count & (invalidations->capacity - 1);
        uint64_t count = left < invalidations->capacity - first ? left : invalidations->capacity - first;

        pl_buf_append(out, &invalidations->scopes[first], count * sizeof(struct pl_scope));
        at->count += count;
        left -= count;
    }
}

int pl_invalidations_read(struct pl_invalidations *invalidations, struct pl_invalidations_read *read,
                          struct pl_buf *out)
{
    int rc = 0;

    pthread_mutex_lock(&invalidations->lock);
    invalidations->read_ns = read->now_ns;
    if (invalidations->scopes == NULL)
        rc = create_buffer(invalidations, read->random);
    if (rc == 0)
        copy_out(invalidations, read, out);
    pthread_mutex_unlock(&invalidations->lock);
    return rc != 0 ? rc : pl_buf_status(out);
}
