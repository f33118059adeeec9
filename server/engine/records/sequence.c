/* SPDX-License-Identifier: MIT */
#include "engine/records/sequence.h"

#include "model/key.h"

#include <stdlib.h>

int pl_sequences_init(struct pl_sequences *sequences, uint32_t partition_count)
{
    *sequences = (struct pl_sequences){ 0 };
    sequences->at = calloc(partition_count, sizeof *sequences->at);
    sequences->partition_count = sequences->at == NULL ? 0 : partition_count;
    return sequences->at == NULL ? PL_ENOMEM : 0;
}

void pl_sequences_deinit(struct pl_sequences *sequences)
{
    free(sequences->at);
    *sequences = (struct pl_sequences){ 0 };
}

uint64_t pl_sequences_draw(struct pl_sequences *sequences, uint16_t partition)
{
    struct pl_sequence *at = &sequences->at[partition];

    if (at->drawn < at->floor)
        at->drawn = at->floor;
    return ++at->drawn;
}

/* There is one thread that raises them. */
static void raise_to(atomic_uint_fast64_t *applied, uint64_t sequence)
{
    if (sequence > atomic_load_explicit(applied, memory_order_relaxed))
        atomic_store_explicit(applied, sequence, memory_order_release);
}

static void apply(struct pl_sequence *at, uint64_t sequence)
{
    if (sequence > at->drawn)
        at->drawn = sequence;
    raise_to(&at->applied, sequence);
}

/* Nobody knows any more whose records they were. */
void pl_sequences_restore(struct pl_sequences *sequences, uint16_t partition, uint64_t sequence)
{
    struct pl_sequence *at = &sequences->at[partition];

    apply(at, sequence);
    for (uint32_t i = 0; i < PL_SEQUENCE_GROUPS; i++)
        raise_to(&at->grouped[i], sequence);
    pl_sequences_announce(sequences);
}

bool pl_sequence_is_in(struct pl_bytes key)
{
    return key.len == 2 + 1 + 4 + 8 && (key.data[2] == PL_KIND_STREAM || key.data[2] == PL_KIND_CHANGED ||
                                        key.data[2] == PL_KIND_HISTORY);
}

/* The number 0 is no record: it says how far the stream is trimmed. */
static void note(struct pl_sequence *at, uint32_t stream_id, uint64_t sequence)
{
    apply(at, sequence);
    raise_to(&at->grouped[stream_id % PL_SEQUENCE_GROUPS], sequence);
    if (sequence == 0)
        atomic_fetch_add_explicit(&at->trims, 1, memory_order_release);
}

bool pl_sequences_note(struct pl_sequences *sequences, struct pl_bytes key)
{
    atomic_uint *news;
    uint16_t partition;

    if (!pl_sequence_is_in(key))
        return false;
    partition = pl_get_be16(key.data);
    if (partition < sequences->partition_count)
        note(&sequences->at[partition], pl_get_be32(key.data + 3), pl_get_be64(key.data + 7));
    news = &sequences->news[pl_get_be32(key.data + 3) % PL_SEQUENCE_NEWS_SLOTS];
    atomic_store_explicit(news, atomic_load_explicit(news, memory_order_relaxed) + 1, memory_order_release);
    return true;
}

void pl_sequences_rewind(struct pl_sequences *sequences)
{
    for (uint32_t p = 0; p < sequences->partition_count; p++)
        sequences->at[p].drawn = pl_sequences_applied(sequences, (uint16_t)p);
}

uint64_t pl_sequences_applied(const struct pl_sequences *sequences, uint16_t partition)
{
    return atomic_load_explicit(&((struct pl_sequences *)sequences)->at[partition].applied,
                                memory_order_acquire);
}

uint64_t pl_sequences_applied_of(const struct pl_sequences *sequences, uint16_t partition, uint32_t stream_id)
{
    struct pl_sequence *at = &((struct pl_sequences *)sequences)->at[partition];

    return atomic_load_explicit(&at->grouped[stream_id % PL_SEQUENCE_GROUPS], memory_order_acquire);
}

uint32_t pl_sequences_news(const struct pl_sequences *sequences, uint32_t stream_id)
{
    return atomic_load(&sequences->news[stream_id % PL_SEQUENCE_NEWS_SLOTS]) +
           atomic_load(&sequences->news_for_all);
}

void pl_sequences_announce(struct pl_sequences *sequences)
{
    atomic_fetch_add(&sequences->news_for_all, 1);
}

uint64_t pl_sequences_trims(const struct pl_sequences *sequences, uint16_t partition)
{
    return atomic_load_explicit(&((struct pl_sequences *)sequences)->at[partition].trims,
                                memory_order_acquire);
}

void pl_sequences_suspend(struct pl_sequences *sequences, bool suspended)
{
    atomic_store(&sequences->suspended, suspended);
    pl_sequences_announce(sequences);
}

bool pl_sequences_are_suspended(const struct pl_sequences *sequences)
{
    return atomic_load(&((struct pl_sequences *)sequences)->suspended);
}
