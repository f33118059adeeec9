/* SPDX-License-Identifier: MIT */
#include "load/mix.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { SCAN_ITEMS_MAX = 100, AUTHOR_MESSAGES = 40, WEIGHT_MAX = 1000000 };

/* Each selects a permutation. The load of messages takes a further one for each turn of the chats. */
enum { ORDER_OF_POPULARITY, ORDER_OF_ITEMS, ORDER_OF_CHATS };

const char *const mix_kind_names[MIX_KINDS] = {
    [MIX_GET] = "get",
    [MIX_PUT] = "put",
    [MIX_INSERT] = "insert",
    [MIX_SCAN] = "scan",
    [MIX_TRANSFER] = "transfer",
    [MIX_PEEK] = "peek",
    [MIX_APPEND] = "append",
    [MIX_NEWEST] = "newest",
    [MIX_LOAD_ITEMS] = "load-items",
    [MIX_LOAD_ITEMS_SORTED] = "load-items-sorted",
    [MIX_LOAD_MESSAGES] = "load-messages",
};

bool mix_is_for_messages(enum mix_kind kind)
{
    return kind == MIX_APPEND || kind == MIX_NEWEST || kind == MIX_LOAD_MESSAGES;
}

static enum mix_kind first_kind(const struct mix *mix)
{
    enum mix_kind kind = 0;

    while (kind < MIX_KINDS - 1 && mix->weights[kind] == 0)
        kind++;
    return kind;
}

static enum mix_kind kind_named(const char *name, size_t len)
{
    enum mix_kind kind = 0;

    while (kind < MIX_KINDS &&
           (strlen(mix_kind_names[kind]) != len || memcmp(mix_kind_names[kind], name, len) != 0))
        kind++;
    return kind;
}

static bool can_add(const struct mix *mix, enum mix_kind kind)
{
    enum mix_kind first = first_kind(mix);

    return mix->weight_sum == 0 ||
           (mix->weights[kind] == 0 && kind < MIX_LOAD_ITEMS && first < MIX_LOAD_ITEMS &&
            mix_is_for_messages(kind) == mix_is_for_messages(first));
}

bool mix_parse(struct mix *mix, const char *text)
{
    for (char *end;; text = end + 1) {
        size_t len = strcspn(text, "=");
        enum mix_kind kind = kind_named(text, len);
        unsigned long weight;

        if (kind == MIX_KINDS || text[len] != '=' || !can_add(mix, kind))
            return false;
        weight = strtoul(text + len + 1, &end, 10);
        if (weight == 0 || weight > WEIGHT_MAX)
            return false;
        mix->weights[kind] = (uint32_t)weight;
        mix->weight_sum += (uint32_t)weight;
        if (*end != ',')
            return *end == '\0';
    }
}

static uint64_t key_count(const struct mix *mix)
{
    return mix_is_for_messages(first_kind(mix)) ? mix->rows / MIX_CHAT_MESSAGES : mix->rows;
}

bool mix_start(struct mix *mix, uint64_t seed)
{
    struct timespec now;

    if (mix->rows % MIX_PARTITION_ITEMS != 0 || key_count(mix) < MIX_HOT_KEYS)
        return false;
    zipf_init(&mix->zipf, key_count(mix));
    mix->random = mix_hash(seed);
    /* No run makes a million new rows a second, so these numbers are higher than those of all earlier runs. */
    clock_gettime(CLOCK_REALTIME, &now);
    mix->next_new = (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
    return true;
}

uint64_t mix_load_requests(const struct mix *mix)
{
    return first_kind(mix) >= MIX_LOAD_ITEMS ? mix->rows / MIX_BATCH_ROWS : 0;
}

/* The finalizer of SplitMix64. */
uint64_t mix_hash(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static uint64_t draw(struct mix *mix)
{
    return mix_hash(mix->random++);
}

/* A permutation of the numbers below `count`: a Feistel network, repeated until its result is in range. */
static uint64_t scatter(uint64_t number, uint64_t count, uint64_t order)
{
    unsigned half_bits = 1;

    while (UINT64_C(1) << 2 * half_bits < count)
        half_bits++;
    do {
        uint64_t mask = (UINT64_C(1) << half_bits) - 1, left = number >> half_bits, right = number & mask;

        for (uint64_t round = 0; round < 4; round++) {
            uint64_t next = left ^ (mix_hash(right + ((4 * order + round) << 40)) & mask);

            left = right;
            right = next;
        }
        number = left << half_bits | right;
    } while (number >= count);
    return number;
}

/* Popular keys are scattered over the table, so that they share no pages. */
static uint64_t draw_key(struct mix *mix)
{
    uint64_t count = key_count(mix), random = draw(mix);

    if (draw(mix) % 100 < mix->hot_percent)
        return scatter(random % MIX_HOT_KEYS, count, ORDER_OF_POPULARITY);
    return mix->is_zipf ? scatter(zipf_rank(&mix->zipf, random), count, ORDER_OF_POPULARITY) : random % count;
}

static enum mix_kind draw_kind(struct mix *mix)
{
    enum mix_kind kind = 0;

    for (uint64_t rest = draw(mix) % mix->weight_sum; rest >= mix->weights[kind]; kind++)
        rest -= mix->weights[kind];
    return kind;
}

static struct mix_row message(const struct mix *mix, uint64_t chat, uint64_t number)
{
    return (struct mix_row){ chat, number, mix_hash(number) % (mix->rows / AUTHOR_MESSAGES) };
}

static struct mix_row loaded_row(const struct mix *mix, enum mix_kind kind, uint64_t number)
{
    uint64_t count = key_count(mix);

    if (kind == MIX_LOAD_MESSAGES)
        return message(mix, scatter(number % count, count, ORDER_OF_CHATS + number / count), number);
    return (struct mix_row){ .key =
                                 kind == MIX_LOAD_ITEMS ? scatter(number, count, ORDER_OF_ITEMS) : number };
}

void mix_draw(struct mix *mix, uint64_t serial, struct mix_request *request)
{
    struct mix_row *first = &request->rows[0];

    request->kind = draw_kind(mix);
    request->count = 1;
    first->key = draw_key(mix);
    switch (request->kind) {
    case MIX_INSERT:
        /* These keys are scattered as the loaded ones are, and lie above all of those. */
        first->key = mix->rows + (mix_hash(mix->next_new++) >> 24);
        break;
    case MIX_SCAN:
        request->count = 1 + (uint32_t)(draw(mix) % SCAN_ITEMS_MAX);
        if (first->key % MIX_PARTITION_ITEMS + request->count > MIX_PARTITION_ITEMS)
            first->key -= request->count;
        break;
    case MIX_TRANSFER:
        do
            request->rows[1].key = draw_key(mix);
        while (request->rows[1].key == first->key);
        break;
    case MIX_APPEND:
        *first = message(mix, first->key, mix->next_new++);
        break;
    case MIX_NEWEST:
        request->count = MIX_NEWEST_MESSAGES;
        break;
    case MIX_LOAD_ITEMS:
    case MIX_LOAD_ITEMS_SORTED:
    case MIX_LOAD_MESSAGES:
        request->count = MIX_BATCH_ROWS;
        for (uint32_t i = 0; i < MIX_BATCH_ROWS; i++)
            request->rows[i] = loaded_row(mix, request->kind, serial * MIX_BATCH_ROWS + i);
        break;
    default:
        break;
    }
}
