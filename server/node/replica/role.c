/* SPDX-License-Identifier: MIT */
#include "node/replica/role.h"

enum { NODE_BITS = 16, BEHIND_MS_MAX = 10000 };

#define DIGEST_IS_CHANGING UINT64_MAX

void pl_role_init(struct pl_role *role)
{
    *role = (struct pl_role){ 0 };
    pl_watchers_init(&role->watchers);
}

void pl_role_deinit(struct pl_role *role)
{
    pl_watchers_deinit(&role->watchers);
}

/* True when it was another. */
static bool update(atomic_uint_fast64_t *word, uint64_t value)
{
    if (atomic_load(word) == value)
        return false;
    atomic_store(word, value);
    return true;
}

/* The term comes before the entry: who reads them the other way round has a term in which that entry was committed. */
void pl_role_publish(struct pl_role *role, const struct pl_shard_role *now)
{
    bool changed = update(&role->leader, now->term << NODE_BITS | now->leader);

    if (changed && now->leader != 0)
        atomic_store(&role->isolated, false);
    atomic_store(&role->whole, now->whole);
    atomic_store(&role->corrupt, now->corrupt);
    atomic_store(&role->disk_hangs, now->disk_hangs);
    if (now->leader != 0) /* an election neither causes a lag nor ends one */
        atomic_store(&role->lags, now->behind_ms > BEHIND_MS_MAX);
    changed = update(&role->applied_entry, now->applied_entry) || changed;
    if (now->leader != 0 && now->behind_ms != UINT64_MAX && !atomic_load(&role->has_caught_up)) {
        atomic_store(&role->has_caught_up, true);
        pl_role_restore_watermark(role);
    }
    changed = update(&role->lead_term, now->lead_term) || changed;
    if (changed)
        pl_watchers_notify(&role->watchers);
}

void pl_role_set_isolated(struct pl_role *role, bool isolated)
{
    atomic_store(&role->isolated, isolated);
}

bool pl_role_is_isolated(const struct pl_role *role)
{
    return atomic_load(&role->isolated);
}

void pl_role_hear(struct pl_role *role, const struct pl_role_news *news)
{
    atomic_store(&role->is_ring, true);
    atomic_store(&role->is_unfit, news->is_unfit);
    atomic_store(&role->nearby, news->nearby_entry << NODE_BITS | news->nearby);
    if (!update(&role->heard_leader, news->leader.term << NODE_BITS | news->leader.node))
        return;
    if (news->leader.node != 0)
        atomic_store(&role->isolated, false);
    pl_watchers_notify(&role->watchers);
}

void pl_role_retire(struct pl_role *role)
{
    atomic_store(&role->retired, true);
}

void pl_role_clear(struct pl_role *role)
{
    pl_role_acknowledge(role, pl_role_applied(role));
    pl_role_publish(role, &(struct pl_shard_role){ 0 });
    atomic_store(&role->retired, false);
}

bool pl_role_is_whole(const struct pl_role *role)
{
    return atomic_load(&role->whole) && !atomic_load(&role->retired);
}

/* With the term in the high bits, the greater word is the newer one, or the one that names a leader. */
static bool has_missed_leader(uint64_t own, uint64_t heard)
{
    return (uint16_t)heard != 0 && heard > own;
}

struct pl_leader pl_role_leader(const struct pl_role *role)
{
    uint64_t word = atomic_load(&role->leader), heard = atomic_load(&role->heard_leader);

    if (has_missed_leader(word, heard))
        word = heard;
    return (struct pl_leader){ .term = word >> NODE_BITS, .node = (uint16_t)word };
}

uint64_t pl_role_applied(const struct pl_role *role)
{
    return atomic_load(&role->applied_entry);
}

static void raise_to(atomic_uint_fast64_t *word, uint64_t entry)
{
    uint_fast64_t known = atomic_load(word);

    while (known < entry && !atomic_compare_exchange_weak(word, &known, entry))
        continue;
}

void pl_role_acknowledge(struct pl_role *role, uint64_t entry)
{
    raise_to(&role->acknowledged_entry, entry);
    raise_to(&role->keyless_entry, entry);
}

static bool are_known(const struct pl_role_keys *keys)
{
    return keys->tables_digest != 0 && keys->tables_digest != DIGEST_IS_CHANGING;
}

/*
 * A table may be created again with another partition key, and this node may hear of that late. So hashes are compared only if
 * they come from the same tables. Before readers see another digest, all earlier writes count as writes of any key. That
 * includes those of other threads, because each raises `acknowledged_entry` before it looks at the digest.
 */
void pl_role_acknowledge_keys(struct pl_role *role, const struct pl_role_keys *keys, uint64_t entry)
{
    uint_fast64_t digest;

    raise_to(&role->acknowledged_entry, entry);
    digest = atomic_load(&role->keys_digest);
    if (are_known(keys) && digest == keys->tables_digest) {
        for (uint32_t i = 0; i < keys->count; i++)
            raise_to(&role->key_entries[keys->hashes[i] % PL_ROLE_KEY_SLOTS], entry);
    } else if (are_known(keys) && digest != DIGEST_IS_CHANGING &&
               atomic_compare_exchange_strong(&role->keys_digest, &digest, DIGEST_IS_CHANGING)) {
        raise_to(&role->keyless_entry, atomic_load(&role->acknowledged_entry));
        atomic_store(&role->keys_digest, keys->tables_digest);
    } else {
        raise_to(&role->keyless_entry, entry);
    }
}

void pl_role_cover_crossings(struct pl_role *role, uint64_t crossings, uint64_t index_crossings)
{
    raise_to(&role->crossings, crossings);
    raise_to(&role->index_crossings, index_crossings);
}

bool pl_role_has_watermark(const struct pl_role *role)
{
    return atomic_load(&role->has_watermark);
}

void pl_role_restore_watermark(struct pl_role *role)
{
    atomic_store(&role->has_watermark, true);
}

bool pl_role_awaits_catch_up(const struct pl_role *role)
{
    return !atomic_load(&role->has_caught_up) && !pl_role_is_isolated(role);
}

static uint64_t at_least(uint64_t entry, const atomic_uint_fast64_t *word)
{
    uint64_t other = atomic_load(word);

    return entry > other ? entry : other;
}

uint64_t pl_role_watermark(const struct pl_role *role)
{
    return at_least(pl_role_applied(role), &role->acknowledged_entry);
}

uint64_t pl_role_watermark_of(const struct pl_role *role, const struct pl_role_keys *keys)
{
    uint64_t watermark;

    if (!are_known(keys) || keys->tables_digest != atomic_load(&role->keys_digest))
        return pl_role_watermark(role);
    watermark = at_least(pl_role_applied(role), &role->keyless_entry);
    for (uint32_t i = 0; i < keys->count; i++)
        watermark = at_least(watermark, &role->key_entries[keys->hashes[i] % PL_ROLE_KEY_SLOTS]);
    return watermark;
}

void pl_role_acknowledge_tables(struct pl_role *role, uint64_t entry)
{
    raise_to(&role->tables_entry, entry);
}

bool pl_role_knows_tables(const struct pl_role *role)
{
    uint64_t acknowledged = atomic_load(&role->tables_entry);

    return pl_role_is_whole(role) && pl_role_applied(role) >= acknowledged;
}

bool pl_role_is_corrupt(const struct pl_role *role)
{
    return atomic_load(&role->corrupt);
}

bool pl_role_is_following(const struct pl_role *role)
{
    return (uint16_t)atomic_load(&role->leader) != 0 && pl_role_lead_term(role) == 0 &&
           !atomic_load(&role->disk_hangs);
}

bool pl_role_has_own_writes(const struct pl_role *role)
{
    uint64_t acknowledged = atomic_load(&role->acknowledged_entry);

    return pl_role_applied(role) >= acknowledged && !pl_role_awaits_catch_up(role);
}

/* A replica that does not hear a leader that its node hears may have been taken out of the group. */
static bool is_reliable(const struct pl_role *role)
{
    return atomic_load(&role->has_caught_up) && !atomic_load(&role->lags) && !pl_role_is_corrupt(role) &&
           !has_missed_leader(atomic_load(&role->leader), atomic_load(&role->heard_leader));
}

bool pl_role_serves_reads(const struct pl_role *role)
{
    return pl_role_serves_read(role, atomic_load(&role->acknowledged_entry));
}

bool pl_role_serves_read(const struct pl_role *role, uint64_t watermark)
{
    return pl_role_is_whole(role) && watermark <= pl_role_applied(role) &&
           (is_reliable(role) || pl_role_is_isolated(role));
}

bool pl_role_serves_others(const struct pl_role *role, uint64_t watermark)
{
    return pl_role_is_whole(role) && pl_role_applied(role) >= watermark &&
           (pl_role_lead_term(role) != 0 || (is_reliable(role) && pl_role_leader(role).node != 0));
}

uint16_t pl_role_nearby(const struct pl_role *role, uint64_t *applied_entry)
{
    uint64_t word = atomic_load(&role->nearby);

    *applied_entry = word >> NODE_BITS;
    return (uint16_t)word;
}
