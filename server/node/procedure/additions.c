/* SPDX-License-Identifier: MIT */
#include "node/procedure/additions.h"

#include "engine/execute/commit.h"
#include "engine/records/token.h"
#include "model/expr/sum.h"

#include <stdlib.h>

enum { CAPACITY_MIN = 256 };

/* Tokens are trusted for less than their life, because clocks differ and a request takes time. */
enum { TOKEN_TRUST_MS = PL_TOKEN_LIFE_MS - 60 * 1000 };

/* ---- the hash table --------------------------------------------------------------------------------- */

struct pl_addition_entry {
    uint64_t id;   /* 0: the entry is free */
    int64_t value; /* of a mark, when it was made; otherwise a count */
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

static const struct pl_addition_entry *find(const struct pl_additions *additions, uint64_t id)
{
    const struct pl_addition_entry *entry = probe(additions->entries, additions->capacity, id);

    return entry->id != 0 ? entry : NULL;
}

void pl_additions_clear(struct pl_additions *additions)
{
    free(additions->entries);
    additions->entries = NULL;
    additions->entry_count = additions->capacity = 0;
    additions->room = additions->wanted_count = 0;
    additions->has_earlier = additions->would_repeat = false;
}

int pl_additions_learn(void *state, const struct pl_addition_mark *mark)
{
    struct pl_additions *additions = state;
    const uint64_t ids[] = { mark->id, mark->site_id, mark->token_id };
    size_t count = mark->token_id != 0 ? 3 : 2;

    if (reserve(additions, count) != 0)
        return PL_ENOMEM;
    for (size_t i = 0; i < count; i++)
        entry_of(additions, ids[i])->value = mark->made_ms;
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

/* The id of the next addition among those that `counter` counts. */
static uint64_t next_id(struct pl_additions *additions, uint64_t counter)
{
    return combine(counter, (uint64_t)++entry_of(additions, counter)->value);
}

/* Equal keys have equal bytes (model/item.h), so the table's schema is not needed. */
static struct pl_addition_mark name_addition(struct pl_additions *additions,
                                             const struct pl_operation *update, struct pl_call_site site)
{
    uint64_t item = combine(pl_key_hash(update->asked.table_name), pl_key_hash(update->asked.item.bytes));
    uint64_t line = combine(pl_key_hash(site.file), site.line);

    return (struct pl_addition_mark){ .id = next_id(additions, item),
                                      .site_id = next_id(additions, combine(item, line)) };
}

static struct pl_bytes token_of(const struct pl_operation *request)
{
    return request->name == PL_OP_TRANSACT_WRITE ? request->asked.token : (struct pl_bytes){ 0 };
}

/* True if the marked addition was sent with the same token, so recently that the shard will not store it again. */
static bool is_stopped_by_token(const struct pl_additions *additions, const struct pl_addition_mark *mark)
{
    const struct pl_addition_entry *earlier = mark->token_id != 0 ? find(additions, mark->token_id) : NULL;

    return earlier != NULL && mark->made_ms - earlier->value < TOKEN_TRUST_MS;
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

/* A part that is invalid neither adds nor guards, because its request will fail. */
static int parse_part(const struct pl_operation *part, bool *adds, bool *guards)
{
    struct pl_operation parsed;
    int rc;

    pl_operation_init(&parsed, part->name);
    parsed.asked = part->asked;
    rc = pl_operation_parse(&parsed);
    *adds = rc == 0 && pl_update_accumulates(parsed.plan.update);
    *guards = rc == 0 && has_guard(&parsed);
    pl_operation_deinit(&parsed);
    return rc == PL_ENOMEM ? rc : 0;
}

int pl_additions_check(struct pl_additions *additions, struct pl_operation *request, struct pl_call_site site,
                       int64_t now_ms, struct pl_addition_check *out)
{
    struct pl_bytes token = token_of(request);
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(request, &count);

    *out = (struct pl_addition_check){ .is_guarded = token.data != NULL };
    additions->wanted_count = 0;
    if ((request->name != PL_OP_UPDATE && request->name != PL_OP_TRANSACT_WRITE) ||
        count > PL_TRANSACTION_CHILDREN_MAX)
        return 0;
    for (uint32_t i = 0; i < count; i++) {
        struct pl_addition_mark mark;
        bool adds, guards;

        if (parse_part(&parts[i], &adds, &guards) != 0 || (adds && reserve(additions, 2) != 0))
            return PL_ENOMEM;
        out->is_guarded = out->is_guarded || guards;
        if (!adds)
            continue;
        out->adds = true;
        mark = name_addition(additions, &parts[i], site);
        mark.token_id = token.data != NULL ? combine(mark.id, pl_key_hash(token)) : 0;
        mark.made_ms = now_ms;
        if (find(additions, mark.id) == NULL && find(additions, mark.site_id) == NULL)
            additions->wanted[additions->wanted_count++] = mark;
        else if (!is_stopped_by_token(additions, &mark))
            out->is_marked = true;
    }
    return 0;
}
