/* SPDX-License-Identifier: MIT */
#include "engine/execute/search_hit.h"

#include "engine/execute/index_vector.h"
#include "engine/execute/prepare.h"
#include "model/record.h"
#include "model/text/entry.h"
#include "model/text/request.h"
#include "model/text/snippet.h"
#include "model/vector/floats.h"

#include <stdlib.h>

void pl_search_hit_store_key(const struct pl_operation *op, uint32_t partition_count, struct pl_bytes key,
                             struct pl_key *out)
{
    struct pl_keyspace space = { PL_KIND_ITEM, op->plan.table->id, partition_count };
    size_t pk_len = pl_key_component_length(key, op->plan.table->keys.partition[0].type);

    pl_key_build(out, &space, pl_bytes(key.data, pk_len), pl_bytes(key.data + pk_len, key.len - pk_len));
}

int pl_search_hit_read(const struct pl_operation *op, struct pl_snapshot *snapshot, uint32_t partition_count,
                       struct pl_hit *hit)
{
    struct pl_bytes record;
    struct pl_key key;
    int rc;

    pl_search_hit_store_key(op, partition_count, hit->key, &key);
    rc = pl_snapshot_get(snapshot, pl_key_view(&key), &record);
    if (rc != 0)
        return rc;
    return pl_record_find(record, hit->key, &hit->item) ? 0 : PL_ENOTFOUND;
}

/* ---- scores ----------------------------------------------------------------------------------------- */

void pl_search_probe_init(const struct pl_operation *op, struct pl_probe *probe)
{
    const struct pl_vector_index *index = op->plan.index->vector;
    struct pl_bytes rest;

    pl_floats_from_list(op->asked.vector->payload, index->dimensions, probe->vector, &rest);
    pl_probe_init(probe, index->dimensions, index->distance);
}

/* Only DynamoDB's API compares doubles. The others keep all digits of a long id. */
bool pl_search_matches(const struct pl_operation *op, struct pl_item item)
{
    return op->plan.filter == NULL ||
           pl_condition_test_in_search(op->plan.filter, &item,
                                       op->asked.params.literals ? NULL : &op->plan.index->keys);
}

bool pl_search_hit_score(const struct pl_operation *op, const struct pl_probe *probe, struct pl_hit *hit)
{
    float vector[PL_VECTOR_DIMENSIONS_MAX];

    if (!pl_search_matches(op, hit->item) || pl_floats_from_indexed(op->plan.index, hit->item, vector) != 0)
        return false;
    hit->score = pl_probe_score(probe, vector);
    hit->rank = probe->distance == PL_DISTANCE_DOT_PRODUCT ? -hit->score : hit->score;
    return true;
}

/* Returns 1 if the item meets the condition, 0 if not, or PL_ENOMEM. */
static int meets_condition(const struct pl_operation *op, struct pl_item item)
{
    struct pl_buf filters = { 0 };
    int rc;

    if (op->plan.filter == NULL)
        return 1;
    pl_text_entry_filters(op->plan.index, PL_TEXT_ALL_FILTERS, item, &filters);
    rc = pl_buf_status(&filters) != 0
             ? PL_ENOMEM
             : pl_condition_test(op->plan.filter, &(struct pl_item){ .bytes = pl_buf_view(&filters) });
    pl_buf_deinit(&filters);
    return rc;
}

static bool rank_after_cursor(const struct pl_text_plan *plan, struct pl_hit *hit)
{
    hit->rank = -hit->score;
    return plan->after.key.len == 0 || pl_hit_compare(hit, &plan->after) > 0;
}

int pl_search_hit_score_text(const struct pl_operation *op, const struct pl_text_statistics *statistics,
                             struct pl_hit *hit)
{
    int rc = meets_condition(op, hit->item);

    if (rc > 0)
        rc = pl_text_score_item(&op->plan.text->query, statistics, hit->item, &hit->score);
    return rc <= 0 ? rc : rank_after_cursor(op->plan.text, hit);
}

int pl_search_hit_complete_text(const struct pl_operation *op, const struct pl_text_statistics *statistics,
                                int64_t units, struct pl_hit *hit)
{
    if (!pl_text_check_phrases(&op->plan.text->query, statistics, hit->item, &units))
        return 0;
    hit->score = pl_score_of_units(units);
    return rank_after_cursor(op->plan.text, hit) ? meets_condition(op, hit->item) : 0;
}

/* ---- what is returned ------------------------------------------------------------------------------- */

static void build_snippet(struct pl_builder *b, const struct pl_snippet *snippet)
{
    pl_builder_begin_list(b);
    for (uint32_t i = 0; i < snippet->count; i++) {
        pl_builder_begin_map(b);
        if (snippet->parts[i].is_match) {
            pl_builder_name(b, pl_str("match"));
            pl_builder_bool(b, true);
        }
        pl_builder_name(b, pl_str("text"));
        pl_builder_string(b, snippet->parts[i].text);
        pl_builder_end(b);
    }
    pl_builder_end(b);
}

static int add_snippets(const struct pl_operation *op, struct pl_hit *hit, struct pl_arena *scratch,
                        struct pl_buf *bytes)
{
    const struct pl_asked_text *text = op->asked.text;
    struct pl_snippet snippet;
    struct pl_builder b;
    int rc;

    pl_buf_clear(bytes);
    pl_builder_init(&b, bytes, scratch);
    pl_builder_begin_item(&b);
    for (uint32_t i = 0; i < text->snippet_count; i++) {
        rc = pl_text_snippet(&op->plan.text->query, hit->item, text->snippets[i], scratch, &snippet);
        if (rc != 0)
            return rc;
        pl_builder_name(&b, text->snippets[i]);
        build_snippet(&b, &snippet);
    }
    pl_builder_end(&b);
    rc = pl_builder_finish_item(&b, &hit->snippets, NULL);
    if (rc != 0)
        return rc;
    hit->snippets.bytes = pl_arena_copy(scratch, hit->snippets.bytes);
    return hit->snippets.bytes.data == NULL ? PL_ENOMEM : 0;
}

/* DynamoDB's API charges for the whole entry, which a projection would hide. */
static int note_entry_bytes(const struct pl_operation *op, struct pl_hit *hit, struct pl_arena *scratch,
                            struct pl_buf *bytes)
{
    if (op->asked.text != NULL || op->asked.report == PL_CAPACITY_NONE || op->asked.params.literals)
        return 0;
    return pl_hit_set_entry_bytes(hit, pl_vector_projected_bytes(op->plan.table, op->plan.index, hit->item),
                                  scratch, bytes);
}

int pl_search_hit_project(const struct pl_operation *op, struct pl_hit *hit, struct pl_arena *scratch,
                          struct pl_buf *bytes)
{
    struct pl_bytes rest = hit->item.bytes, name;
    struct pl_value value;
    struct pl_builder b;
    int rc = op->asked.text != NULL && op->asked.text->snippet_count > 0
                 ? add_snippets(op, hit, scratch, bytes)
                 : note_entry_bytes(op, hit, scratch, bytes);

    if (rc != 0)
        return rc;
    pl_buf_clear(bytes);
    if (op->plan.projection != NULL)
        return pl_projection_apply(op->plan.projection, hit->item, scratch, bytes, &hit->item);
    if (op->asked.text != NULL)
        return 0;
    pl_builder_init(&b, bytes, scratch);
    pl_builder_begin_item(&b);
    while (pl_attribute_take(&rest, &name, &value)) {
        if (!pl_prepare_search_returns(op, name))
            continue;
        pl_builder_name(&b, name);
        pl_builder_value(&b, value);
    }
    pl_builder_end(&b);
    return pl_builder_finish_item(&b, &hit->item, NULL);
}

/* ---- the best hits ---------------------------------------------------------------------------------- */

static size_t size_of(const struct pl_hit *hit)
{
    return hit->key.len + hit->item.bytes.len + hit->snippets.bytes.len;
}

static char *move_to(char *to, struct pl_bytes *bytes)
{
    if (bytes->len > 0)
        memcpy(to, bytes->data, bytes->len);
    bytes->data = to;
    return to + bytes->len;
}

bool pl_best_hits_would_take(const struct pl_best_hits *best, const struct pl_hit *hit)
{
    return best->count < best->wanted || pl_hit_compare(hit, &best->all[best->count - 1]) < 0;
}

int pl_best_hits_offer(struct pl_best_hits *best, const struct pl_operation *op, struct pl_hit hit)
{
    uint32_t position;
    char *copy;
    int rc;

    if (!pl_best_hits_would_take(best, &hit))
        return 0;
    pl_arena_reset(&best->arena);
    rc = pl_search_hit_project(op, &hit, &best->arena, &best->bytes);
    copy = rc != 0 ? NULL : malloc(size_of(&hit));
    if (copy == NULL)
        return rc != 0 ? rc : PL_ENOMEM;
    move_to(move_to(move_to(copy, &hit.key), &hit.item.bytes), &hit.snippets.bytes);
    if (best->count == best->wanted)
        free((char *)best->all[--best->count].key.data);
    for (position = best->count++; position > 0 && pl_hit_compare(&hit, &best->all[position - 1]) < 0;
         position--)
        best->all[position] = best->all[position - 1];
    best->all[position] = hit;
    return 0;
}

size_t pl_best_hits_bytes(const struct pl_best_hits *best)
{
    size_t bytes = best->bytes.capacity;

    for (uint32_t i = 0; i < best->count; i++)
        bytes += size_of(&best->all[i]);
    return bytes;
}

void pl_best_hits_clear(struct pl_best_hits *best)
{
    while (best->count > 0)
        free((char *)best->all[--best->count].key.data);
    pl_buf_deinit(&best->bytes);
    pl_arena_deinit(&best->arena);
}
