/* SPDX-License-Identifier: MIT */
#include "node/procedure/guesses.h"

enum { PROBES = 8 };

void pl_guesses_deinit(struct pl_guesses *guesses)
{
    for (uint32_t i = 0; i < PL_GUESSES_MAX; i++)
        pl_buf_deinit(&guesses->all[i].bytes);
}

static uint64_t hash_of(struct pl_call_site site, struct pl_bytes table)
{
    return pl_key_hash(site.file) + pl_key_hash(table) + site.line;
}

/* The guess with this hash, or else the one to replace. */
static struct pl_guess *find(struct pl_guesses *guesses, uint64_t hash)
{
    for (uint32_t i = 0; i < PROBES; i++) {
        struct pl_guess *guess = &guesses->all[(hash + i) % PL_GUESSES_MAX];

        if (guess->hash == hash || guess->hash == 0)
            return guess;
    }
    return &guesses->all[(hash + guesses->evictions++ % PROBES) % PL_GUESSES_MAX];
}

void pl_guesses_note(struct pl_guesses *guesses, struct pl_call_site site, struct pl_bytes table,
                     struct pl_item item)
{
    uint64_t hash = hash_of(site, table);
    struct pl_guess *guess = find(guesses, hash);

    if (item.bytes.len > PL_GUESS_BYTES_MAX)
        return;
    guess->hash = hash;
    guess->size_bytes = item.size_bytes;
    pl_buf_clear(&guess->bytes);
    pl_buf_append_bytes(&guess->bytes, item.bytes);
}

struct pl_item pl_guesses_get(struct pl_guesses *guesses, struct pl_call_site site, struct pl_bytes table)
{
    uint64_t hash = hash_of(site, table);
    const struct pl_guess *guess = find(guesses, hash);

    if (guess->hash != hash || guess->bytes.len == 0)
        return (struct pl_item){ 0 };
    return (struct pl_item){ pl_buf_view(&guess->bytes), guess->size_bytes };
}
