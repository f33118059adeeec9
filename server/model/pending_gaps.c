/* SPDX-License-Identifier: MIT */
#include "model/pending_gaps.h"

enum { GAP_BYTES = (PL_GAP_LIST_BYTES_MAX - 1) / PL_GAP_LIST_MAX, TIME_BITS = 48 };

size_t pl_gap_list_encode(const struct pl_gap_list *list, uint8_t out[PL_GAP_LIST_BYTES_MAX])
{
    uint8_t *at = out + 1;

    out[0] = (uint8_t)list->count;
    for (uint32_t i = 0; i < list->count; i++, at += GAP_BYTES) {
        pl_put_le32(at, list->each[i].history_id);
        pl_put_le64(at + 4, (uint64_t)list->each[i].gap.after_ms);
        pl_put_le64(at + 12, (uint64_t)list->each[i].gap.before_ms);
    }
    return (size_t)(at - out);
}

struct pl_gap_list pl_gap_list_decode(struct pl_bytes bytes)
{
    struct pl_gap_list list = { .count = bytes.len == 0 ? 0 : (uint8_t)bytes.data[0] };

    if (list.count > PL_GAP_LIST_MAX || bytes.len < 1 + (size_t)list.count * GAP_BYTES)
        return (struct pl_gap_list){ 0 };
    for (size_t i = 0; i < list.count; i++) {
        const char *at = bytes.data + 1 + i * GAP_BYTES;
        uint64_t after_ms = pl_get_le64(at + 4), before_ms = pl_get_le64(at + 12);

        if ((after_ms | before_ms) >> TIME_BITS != 0)
            return (struct pl_gap_list){ 0 };
        list.each[i] = (struct pl_pending_gap){ pl_get_le32(at), { (int64_t)after_ms, (int64_t)before_ms } };
    }
    return list;
}

static bool is_about(const struct pl_pending_gap *pending, const struct pl_table *table)
{
    return table->recovery_days != 0 &&
           (pending->history_id == 0 || pending->history_id == table->history.id);
}

bool pl_pending_gap_of(const struct pl_pending_gap *pending, const struct pl_table *table,
                       struct pl_history_gap *out)
{
    *out = pending->gap;
    if (out->after_ms < table->history.since_ms)
        out->after_ms = table->history.since_ms;
    return is_about(pending, table) && out->after_ms + 1 < out->before_ms;
}

/* Tables without the history may be older than it is. Ids only grow, so a later id shows that the history has ended. */
static bool is_stored(const struct pl_pending_gap *pending, const struct pl_tables *tables)
{
    const struct pl_table *table;
    bool is_known = false;

    for (uint32_t i = 0; tables != NULL && (table = pl_tables_stored_at(tables, i)) != NULL; i++) {
        struct pl_table_history history = table->history;
        struct pl_history_gap gap;

        if (pl_pending_gap_of(pending, table, &gap) && pl_recovery_add_gap(&history, gap))
            return false;
        is_known = is_known || is_about(pending, table) ||
                   (pending->history_id != 0 &&
                    (table->id > pending->history_id || history.id > pending->history_id));
    }
    return is_known;
}

static void add(struct pl_gap_list *list, struct pl_pending_gap added)
{
    struct pl_pending_gap *at = list->each;

    while (at < list->each + list->count && at->history_id != added.history_id && at->history_id != 0)
        at++;
    if (at == list->each + PL_GAP_LIST_MAX) {
        (--at)->history_id = 0;
    } else if (at == list->each + list->count) {
        *at = added;
        list->count++;
    }
    if (added.gap.after_ms < at->gap.after_ms)
        at->gap.after_ms = added.gap.after_ms;
    if (added.gap.before_ms > at->gap.before_ms)
        at->gap.before_ms = added.gap.before_ms;
}

void pl_pending_gaps_init(struct pl_pending_gaps *pending)
{
    pthread_mutex_init(&pending->lock, NULL);
    pending->list = (struct pl_gap_list){ 0 };
    pending->spell = (struct pl_slow_spell){ 0 };
    pending->added = NULL;
}

void pl_pending_gaps_deinit(struct pl_pending_gaps *pending)
{
    pthread_mutex_destroy(&pending->lock);
}

struct pl_gap_list pl_pending_gaps_list(struct pl_pending_gaps *pending)
{
    struct pl_gap_list list = { 0 };

    if (pending != NULL) {
        pthread_mutex_lock(&pending->lock);
        list = pending->list;
        pthread_mutex_unlock(&pending->lock);
    }
    return list;
}

void pl_pending_gaps_add(struct pl_pending_gaps *pending, struct pl_pending_gap added)
{
    if (pending == NULL)
        return;
    if (added.gap.after_ms < 0)
        added.gap.after_ms = 0;
    pthread_mutex_lock(&pending->lock);
    add(&pending->list, added);
    pthread_mutex_unlock(&pending->lock);
    if (pending->added != NULL)
        pending->added(pending);
}

static void add_unstored(struct pl_gap_list *to, const struct pl_gap_list *from,
                         const struct pl_tables *tables)
{
    for (uint32_t i = 0; i < from->count; i++)
        if (!is_stored(&from->each[i], tables))
            add(to, from->each[i]);
}

void pl_pending_gaps_update(struct pl_pending_gaps *pending, const struct pl_gap_list *more,
                            const struct pl_tables *tables)
{
    struct pl_gap_list kept = { 0 };

    pthread_mutex_lock(&pending->lock);
    add_unstored(&kept, &pending->list, tables);
    add_unstored(&kept, more, tables);
    pending->list = kept;
    pthread_mutex_unlock(&pending->lock);
}

void pl_pending_gaps_add_spell(struct pl_pending_gaps *pending, struct pl_slow_spell added)
{
    if (pending == NULL)
        return;
    pthread_mutex_lock(&pending->lock);
    if (pending->spell.until_ms != 0 && pending->spell.after_ms < added.after_ms)
        added.after_ms = pending->spell.after_ms;
    added.lag_ms += pending->spell.lag_ms;
    if (added.lag_ms > PL_LAG_MS_UNKNOWN)
        added.lag_ms = PL_LAG_MS_UNKNOWN;
    pending->spell = added;
    pthread_mutex_unlock(&pending->lock);
    if (pending->added != NULL)
        pending->added(pending);
}

static bool is_spell(struct pl_slow_spell spell)
{
    return spell.until_ms != 0 &&
           (uint64_t)(spell.after_ms | spell.until_ms | spell.lag_ms) >> TIME_BITS == 0;
}

void pl_pending_gaps_hear_spell(struct pl_pending_gaps *pending, struct pl_slow_spell told, int64_t now_ms)
{
    struct pl_slow_spell *own = &pending->spell;

    if (!is_spell(told) || now_ms >= told.until_ms)
        return;
    pthread_mutex_lock(&pending->lock);
    if (now_ms >= own->until_ms)
        *own = told;
    own->after_ms = told.after_ms < own->after_ms ? told.after_ms : own->after_ms;
    own->until_ms = told.until_ms > own->until_ms ? told.until_ms : own->until_ms;
    own->lag_ms = told.lag_ms > own->lag_ms ? told.lag_ms : own->lag_ms;
    pthread_mutex_unlock(&pending->lock);
}

struct pl_slow_spell pl_pending_gaps_spell(struct pl_pending_gaps *pending, int64_t now_ms)
{
    struct pl_slow_spell spell = { 0 };

    if (pending != NULL) {
        pthread_mutex_lock(&pending->lock);
        if (now_ms >= pending->spell.until_ms)
            pending->spell = spell;
        spell = pending->spell;
        pthread_mutex_unlock(&pending->lock);
    }
    return spell;
}

void pl_pending_gaps_inherit_spell(struct pl_pending_gaps *pending, struct pl_slow_spell spell,
                                   int64_t now_ms)
{
    struct pl_history_gap gap = { spell.after_ms, now_ms };

    if (!is_spell(spell))
        return;
    if (spell.until_ms + spell.lag_ms < now_ms)
        gap.before_ms = spell.until_ms + spell.lag_ms;
    if (gap.after_ms + 1 < gap.before_ms)
        pl_pending_gaps_add(pending, (struct pl_pending_gap){ .gap = gap });
    pl_pending_gaps_add_spell(pending, spell);
}
